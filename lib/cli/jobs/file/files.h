// Crontabs in the file system: what cron concludes from their paths and owners, and their changes.
#ifndef HOLDFAST_CLI_JOBS_FILE_FILES_H_
#define HOLDFAST_CLI_JOBS_FILE_FILES_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

inline constexpr std::size_t kMostJobsFileMib = 8;

bool IsFolder(const std::string& path);

// Returns the stamp of a file, or those of a folder's files that are not hidden.
absl::StatusOr<FileStamps> StampsAt(const std::string& path);

// Returns the file's name in a spool folder, or "" if it is not in one.
std::string SpoolName(const std::string& path);

// Returns the user whose crontab this is, or "" if it is not in a spool folder.
std::string SpoolUser(const std::string& path);

// Returns the existing user after whom a file in a spool folder is named, or "". For a link, the
// name of its target counts too.
std::string SpoolNamesake(const std::string& path);

// Whether the file is root's, and no link of another user leads to it.
bool BelongsToRoot(const std::string& path);

struct IgnoredEntry {
  std::string text;
  bool may_have_jobs = false;  // False if its name shows that it is not meant to be read.
};

// Returns why this entry of a folder is not read, if so.
std::optional<IgnoredEntry> WhyIgnored(const std::string& path);

// Whether the entry is switched off by a link to /dev/null.
bool IsMasked(const std::string& path);

// Rejects an entry of a folder that is no regular file, or that other users can write, as cron
// does: they could run commands as root.
absl::Status CheckFolderEntry(const std::string& path);

// Returns a warning if this process is root, and another user can change what it reads from this
// file or folder. Otherwise the result is "".
std::string WritersWarning(const std::string& path);

// Returns the format in which cron reads a crontab at this path, or kAuto.
JobsFormat CrontabFormatAt(const std::string& path, bool in_folder);

// Writes each generated name into a comment above its job, and changes no other byte. Each file is
// replaced atomically.
absl::Status WriteNames(const JobsFile& read);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_FILES_H_

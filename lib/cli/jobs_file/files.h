// Crontabs in the file system: what cron concludes from their paths and owners, and their changes.
#ifndef HOLDFAST_CLI_JOBS_FILE_FILES_H_
#define HOLDFAST_CLI_JOBS_FILE_FILES_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "cli/jobs_file/jobs.h"

namespace holdfast::cli {

inline constexpr std::size_t kMostJobsFileMib = 8;

bool IsFolder(const std::string& path);

// Returns the stamp of a file, or those of a folder's files that are not hidden.
absl::StatusOr<FileStamps> StampsAt(const std::string& path);

// Returns the user whose crontab this is, or "" if it is not in a spool folder.
std::string SpoolUser(const std::string& path);

// Returns why cron does not read this file of a folder, or "".
std::string WhyIgnored(const std::string& path);

// Returns a symbolic link of another user that this entry of a folder is or leads through, or "".
// The path of the folder itself is left to WritersWarning().
std::string LinkOfOtherUser(const std::string& path);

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

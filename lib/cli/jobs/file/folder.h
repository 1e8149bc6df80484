// Joins the crontabs of a folder into one set of jobs.
#ifndef HOLDFAST_CLI_JOBS_FILE_FOLDER_H_
#define HOLDFAST_CLI_JOBS_FILE_FOLDER_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

using ReadFolderEntry = std::function<absl::StatusOr<JobsFile>(const std::string& path)>;

// Reads those of `entries` that cron would read. A file with an error keeps its `previous` jobs.
// If it has none, and the error is that of a single job, its other jobs are loaded.
JobsFile ReadJobsFolder(const FileStamps& entries, const std::vector<Job>& previous,
                        const ReadFolderEntry& read);

// Returns the error for a job whose name `owner` has too. `effect` says what follows from that.
absl::Status NameIsTaken(const Job& job, const Job& owner, const char* effect);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_FOLDER_H_

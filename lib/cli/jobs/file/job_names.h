// Names for the jobs of a crontab. They name the jobs' locks, so they must stay the same on all
// hosts and in all versions.
#ifndef HOLDFAST_CLI_JOBS_FILE_JOB_NAMES_H_
#define HOLDFAST_CLI_JOBS_FILE_JOB_NAMES_H_

#include <string>
#include <string_view>
#include <vector>

#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// Returns the name of the program that a line for the shell is about. Returns "job" if there is
// none, or if the word that looks like one may be an argument, as in `$PING KEY` or `7z KEY`.
std::string ProgramOf(std::string_view line);

// Gives each job without a name one such as "backup.sh-1a2b3c4d". The hash is that of the user, the
// command and the input. If jobs would share a name, their times count too, then their variables,
// and at last their order.
void NameJobs(std::vector<Job>& jobs);

// Whether a further variable would change the name that NameJobs() has given to the job.
bool NameCoversVariables(const Job& job);

// Returns a generated name that also covers the name of the job's file, but not its folder.
std::string NameWithFile(const Job& job);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_JOB_NAMES_H_

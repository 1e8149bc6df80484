// The two halves of Client::ListJobs, for a caller that reads the jobs often. Only the first half
// scans the servers' keys. `done` may be called at once, or later on the client's strand.
#ifndef HOLDFAST_JOBS_ADMIN_JOBS_H_
#define HOLDFAST_JOBS_ADMIN_JOBS_H_

#include <set>
#include <string>

#include "holdfast/detail/admin_calls.h"

namespace holdfast::admin {

void ListJobNames(const Client& client, detail::AdminDone<std::set<std::string>> done);

// A name that the nodes do not know gets an empty record.
void ReadJobs(const Client& client, std::set<std::string> names, detail::AdminDone<JobList> done);

}  // namespace holdfast::admin

#endif  // HOLDFAST_JOBS_ADMIN_JOBS_H_

#include "cli/jobs/file/files.h"

#include <linux/limits.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cli/common/process.h"
#include "config/tree.h"
#include "net/output.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

std::string StampOf(const std::string& path) {
  struct stat info{};
  struct stat link{};
  if (stat(path.c_str(), &info) != 0 || lstat(path.c_str(), &link) != 0) return "";
  return absl::StrCat(info.st_ino, " ", info.st_size, " ", info.st_ctim.tv_sec, " ",
                      info.st_ctim.tv_nsec, " ", link.st_uid);
}

std::filesystem::path FullPath(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::absolute(path, ignored).lexically_normal();
}

std::filesystem::path TargetOf(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::canonical(path, ignored);
}

bool HasAccount(const std::string& user) { return getpwnam(user.c_str()) != nullptr; }

// Returns the folders, symbolic links and file that the kernel visits to open `path`, in order.
std::vector<std::filesystem::path> StepsTo(const std::filesystem::path& path) {
  constexpr int kMostLinks = 40;  // Linux follows no more.
  std::error_code error;
  const std::filesystem::path full = std::filesystem::absolute(path, error);
  std::deque<std::filesystem::path> names(full.begin(), full.end());
  std::vector<std::filesystem::path> steps;
  std::filesystem::path reached;  // It contains no link.
  int links = 0;
  while (!names.empty() && links < kMostLinks) {
    const std::filesystem::path step = (reached / names.front()).lexically_normal();
    names.pop_front();
    steps.push_back(step);
    if (std::filesystem::is_symlink(step, error)) {
      const std::filesystem::path target = std::filesystem::read_symlink(step, error);
      names.insert(names.begin(), target.begin(), target.end());
      ++links;
    } else {
      reached = step;
    }
  }
  return steps;
}

bool IsLinkOfOtherUser(const std::filesystem::path& path) {
  struct stat info{};
  if (lstat(path.c_str(), &info) != 0 || !S_ISLNK(info.st_mode)) return false;
  return info.st_uid != 0 && info.st_uid != geteuid();
}

// Returns a symbolic link of another user that this entry of a folder is or leads through, or "".
// The path of the folder itself is left to WritersWarning().
std::string LinkOfOtherUser(const std::string& path) {
  if (IsLinkOfOtherUser(path)) return path;
  std::error_code ignored;
  const std::filesystem::path entry = std::filesystem::absolute(path, ignored);
  const std::vector<std::filesystem::path> steps =
      StepsTo(TargetOf(entry.parent_path()) / entry.filename());
  const auto link = std::ranges::find_if(steps, IsLinkOfOtherUser);
  return link == steps.end() ? "" : link->string();
}

// Whether crontab(1), an editor or a package manager gives this name to a copy or a note.
bool IsNameOfLeftover(const std::string& name) {
  constexpr std::string_view kEndings[] = {"~",     ".bak",    ".new",     ".old",
                                           ".orig", ".rpmnew", ".rpmorig", ".rpmsave",
                                           ".save", ".swp",    ".tmp"};
  const auto ends_name = [&name](std::string_view ending) { return name.ends_with(ending); };
  return name.starts_with("tmp.") || name.starts_with('#') || name == "cron.update" ||
         name.contains(".dpkg-") || std::ranges::any_of(kEndings, ends_name);
}

// cronie, the cron of RHEL and Fedora, runs every file of cron.d but these.
bool IsSkippedByCronie(const std::string& name) {
  return name.starts_with('#') || name.ends_with('~') || name.ends_with(".rpmnew") ||
         name.ends_with(".rpmorig") || name.ends_with(".rpmsave");
}

// chmod and chown follow a link, whose target may need its mode and owner for another purpose.
std::string Remedy(const std::string& path, const char* for_no_link) {
  std::error_code ignored;
  const std::filesystem::path name = path.substr(0, path.find_last_not_of('/') + 1);
  if (!std::filesystem::is_symlink(name, ignored)) return for_no_link;
  return absl::StrCat("it is a link to ", TargetOf(path).string(),
                      ", so link to something that only root can change");
}

// Kubernetes mounts a ConfigMap read-only, in a folder with the mode 777.
bool IsMountedReadOnly(const std::filesystem::path& path) {
  return access(path.c_str(), W_OK) != 0 && errno == EROFS;
}

// In a folder with the sticky bit, such as /tmp, users can replace only their own files.
bool ModeLetsOthersWrite(mode_t mode) {
  const bool is_sticky_folder = S_ISDIR(mode) && (mode & S_ISVTX) != 0;
  return (mode & (S_IWGRP | S_IWOTH)) != 0 && !is_sticky_folder;
}

bool IsFolderThatOthersWrite(const std::filesystem::path& path) {
  struct stat info{};
  if (lstat(path.c_str(), &info) != 0 || !S_ISDIR(info.st_mode)) return false;
  return (ModeLetsOthersWrite(info.st_mode) || info.st_uid != 0) && !IsMountedReadOnly(path);
}

// Returns how a user other than root can change the file or folder, and the remedy, or "".
std::string HowOthersWrite(const std::string& path) {
  const std::vector<std::filesystem::path> steps = StepsTo(path);
  if (const auto link = std::ranges::find_if(steps, IsLinkOfOtherUser); link != steps.end()) {
    return absl::StrCat("the link ", link->string(), " belongs to another user; use chown -h root");
  }
  struct stat info{};
  if (stat(path.c_str(), &info) != 0 || IsMountedReadOnly(path)) return "";
  if (ModeLetsOthersWrite(info.st_mode)) return Remedy(path, "run chmod go-w on it");
  const bool may_be_of_user = info.st_uid != 0 || S_ISDIR(info.st_mode);
  if (may_be_of_user && !SpoolUser(path).empty()) return "";  // The jobs run as their owner.
  if (info.st_uid != 0) return "it belongs to another user; " + Remedy(path, "chown it to root");
  const auto folder = std::ranges::find_if(steps, IsFolderThatOthersWrite);
  if (folder == steps.end()) return "";
  return absl::StrCat("move it out of ", folder->string(),
                      ", or let only root write that directory");
}

std::string WithNames(const std::string& text, const std::map<int, std::string>& names) {
  const char* const line_end = text.contains("\r\n") ? "\r\n" : "\n";
  std::string result(text.starts_with(config::kByteOrderMark) ? config::kByteOrderMark : "");
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text.substr(result.size()), '\n')) {
    if (++number > 1) result += '\n';
    if (names.contains(number)) {
      absl::StrAppend(&result, "# holdfast: name=", names.at(number), line_end);
    }
    absl::StrAppend(&result, line);
  }
  return result;
}

// Extended attributes include the ACL and the SELinux label, which cron checks.
bool CopyAttributes(const char* from, int to) {
  fremovexattr(to, "system.posix_acl_access");  // Inherited from the folder.
  std::string names(XATTR_LIST_MAX, '\0'), value(XATTR_SIZE_MAX, '\0');
  const ssize_t end = listxattr(from, names.data(), names.size());
  if (end < 0) return errno == ENOTSUP;
  names.resize(end);
  for (const absl::string_view name : absl::StrSplit(names, '\0', absl::SkipEmpty())) {
    const ssize_t size = getxattr(from, name.data(), value.data(), value.size());
    if (size < 0 || fsetxattr(to, name.data(), value.data(), size, 0) != 0) return false;
  }
  return true;
}

absl::Status ReplaceCrontab(const std::string& path, const std::string& text,
                            const std::string& stamp) {
  const std::filesystem::path target = TargetOf(path);
  const auto failure = [&](const char* step) {
    return SystemError(absl::StrCat(path, " is unchanged: cannot ", step));
  };
  struct stat info{};
  if (stat(target.c_str(), &info) != 0 || access(target.c_str(), W_OK) != 0) {
    return failure("write it");
  }
  if (info.st_nlink > 1) {
    return config::ConfigError(
        path, "its other hard links would keep the old text; make them symbolic links");
  }
  std::string copy = target.parent_path() / ".holdfast-XXXXXX";  // cron ignores hidden files.
  const net::UniqueFd file(mkstemp(copy.data()));
  if (!file) return failure("create a copy in its directory");
  net::WriteAll(file.get(), text);
  absl::Status status;
  if (lseek(file.get(), 0, SEEK_CUR) != std::ssize(text) || fsync(file.get()) != 0) {
    status = failure("write its copy");
  } else if (fchown(file.get(), info.st_uid, info.st_gid) != 0 ||
             !CopyAttributes(target.c_str(), file.get()) ||
             fchmod(file.get(), info.st_mode & ALLPERMS) != 0) {
    status = failure("keep its owner and permissions");
  } else if (StampOf(path) != stamp) {
    status = config::ConfigError(path, "the file was edited meanwhile; try again");
  } else if (rename(copy.c_str(), target.c_str()) != 0) {
    status = failure("replace it");
  }
  if (!status.ok()) unlink(copy.c_str());
  return status;
}

}  // namespace

bool IsFolder(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

absl::StatusOr<FileStamps> StampsAt(const std::string& path) {
  if (!IsFolder(path)) return FileStamps{{path, StampOf(path)}};
  FileStamps stamps;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; at != end; at.increment(error)) {
    const std::filesystem::path& file = at->path();
    if (!file.filename().string().starts_with('.') && !IsFolder(file)) stamps[file] = StampOf(file);
  }
  if (error) return absl::ErrnoToStatus(error.value(), path);
  return stamps;
}

std::string SpoolName(const std::string& path) {
  for (const std::filesystem::path& each : {FullPath(path), TargetOf(path)}) {
    if (each.string().contains(core::kSpoolFolder)) return each.filename();
  }
  return "";
}

std::string SpoolUser(const std::string& path) {
  std::string name = SpoolName(path);
  // Root may install the crontab of any user. Others cannot choose one by the file's name.
  struct stat info{};
  if (name.empty() || stat(path.c_str(), &info) != 0 || info.st_uid == 0) return name;
  const passwd* const owner = getpwuid(info.st_uid);
  return owner != nullptr ? owner->pw_name : absl::StrCat(info.st_uid);
}

std::string SpoolNamesake(const std::string& path) {
  for (const std::string& name : {SpoolName(path), SpoolName(TargetOf(path))}) {
    if (!name.empty() && HasAccount(name)) return name;
  }
  return "";
}

bool BelongsToRoot(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 && info.st_uid == 0 && LinkOfOtherUser(path).empty();
}

std::optional<IgnoredEntry> WhyIgnored(const std::string& path) {
  const std::string name = FullPath(path).filename();
  const std::string user = SpoolUser(path);
  const auto is_allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-'; };
  if (user.empty() && !std::ranges::all_of(name, is_allowed)) {
    if (IsSkippedByCronie(name)) return IgnoredEntry{"ignored, as by cron: it is a backup copy"};
    return IgnoredEntry{
        "ignored, because its name may have only letters, digits, _ and -. Only Debian's cron "
        "skips such a file too; to run its jobs, rename it"};
  }
  const bool lacks_account = !user.empty() && !HasAccount(name);
  const bool may_have_jobs = !lacks_account || !IsNameOfLeftover(name);
  if (const std::string link = LinkOfOtherUser(path); !link.empty()) {
    return IgnoredEntry{
        absl::StrCat("ignored, because ", link == path ? "this link" : "the link " + link,
                     " belongs to another user, who can point it at any file; use chown -h root"),
        may_have_jobs};
  }
  if (user.empty() || IsMasked(path)) return std::nullopt;
  if (lacks_account) {
    return IgnoredEntry{absl::StrCat("ignored, as by cron: there is no user '", name, "'"),
                        may_have_jobs};
  }
  if (user == name) return std::nullopt;
  return IgnoredEntry{"ignored, as by cron: it must have its owner's name", may_have_jobs};
}

bool IsMasked(const std::string& path) {
  struct stat info{};
  struct stat null{};
  if (stat(path.c_str(), &info) != 0 || stat("/dev/null", &null) != 0) return false;
  return S_ISCHR(info.st_mode) && info.st_rdev == null.st_rdev;
}

absl::Status CheckFolderEntry(const std::string& path) {
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return absl::ErrnoToStatus(errno, path);
  if (!S_ISREG(info.st_mode)) return config::ConfigError(path, "not a regular file");
  if (ModeLetsOthersWrite(info.st_mode)) {
    return config::ConfigError(
        path, "others can write the file; " + Remedy(path, "run chmod go-w on it"));
  }
  if (info.st_uid == 0 || info.st_uid == geteuid() || !SpoolUser(path).empty()) {
    return absl::OkStatus();
  }
  return config::ConfigError(
      path, "the file belongs to another user; " + Remedy(path, "chown it to root"));
}

std::string WritersWarning(const std::string& path) {
  if (geteuid() != 0) return "";
  const std::string how = HowOthersWrite(path);
  if (how.empty()) return "";
  const char* const threat = IsFolder(path) ? "change which files this directory has"
                                            : "write this file, and so run commands by it";
  return absl::StrCat(path, ": others can ", threat, ": ", how);
}

JobsFormat CrontabFormatAt(const std::string& path, bool in_folder) {
  if (!SpoolUser(path).empty()) return JobsFormat::kCrontab;
  const std::filesystem::path full = FullPath(path), folder = full.parent_path();
  const bool has_users = full == "/etc/crontab" || folder == "/etc/cron.d" ||
                         (in_folder && folder.filename() == "cron.d");
  return has_users ? JobsFormat::kSystemCrontab : JobsFormat::kAuto;
}

absl::Status WriteNames(const JobsFile& read) {
  std::map<std::string, std::map<int, std::string>> files;
  for (const Job& job : read.jobs) {
    if (job.has_generated_name) files[job.file][job.line] = job.name;
  }
  for (const auto& [path, names] : files) {
    ASSIGN_OR_RETURN(const std::string old, config::ReadConfigText(path, kMostJobsFileMib));
    const std::string text = WithNames(old, names);
    if (text.size() > kMostJobsFileMib << 20) {
      return config::ConfigError(path, "the names would make it too large; split the file");
    }
    RETURN_IF_ERROR(ReplaceCrontab(path, text, read.stamps.at(path)));
  }
  return absl::OkStatus();
}

}  // namespace holdfast::cli

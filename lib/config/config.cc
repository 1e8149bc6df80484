#include "holdfast/config.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>

#include "base/text.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast {

namespace detail {

absl::StatusOr<std::string> ReadConfigText(const std::string& path) {
  // O_NONBLOCK: opening a pipe would wait for its other end.
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return absl::ErrnoToStatus(errno, path);
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(fdopen(descriptor, "r"), &std::fclose);
  struct stat info {};
  if (fstat(descriptor, &info) != 0) return absl::ErrnoToStatus(errno, path);
  if (!S_ISREG(info.st_mode)) return ConfigError(path, "not a regular file");
  // One byte more than a file may have, so that a larger one is refused for its size.
  std::string text((std::size_t{1} << 20) + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (std::ferror(file.get()) != 0) return absl::ErrnoToStatus(errno, path);
  return text;
}

}  // namespace detail

namespace {

using detail::ConfigError;
using detail::ConfigValue;

// Returns the part of `file` that has the options: all of it, or a section that names a Redis
// server, as a data source of LoopBack does. `choice` is the name of the section.
absl::StatusOr<const ConfigValue*> FindOptions(const ConfigValue& file, const std::string& name,
                                               const std::string& choice) {
  const ConfigValue* found = nullptr;
  std::vector<std::string> names;
  bool has_connectors = false;
  for (const ConfigValue& section : file.children) {
    has_connectors = has_connectors || section.Has("connector");
    // Holdfast's own files have a `cache`.
    if (section.key == "cache" || !detail::NamesRedis(section)) continue;
    names.push_back("'" + detail::ShownKey(section.key) + "'");
    if (section.key == choice || (choice.empty() && has_connectors)) found = &section;
  }
  // Any other file belongs to an application, and may have a section for Redis.
  const bool is_ours = file.Has("nodes") || file.Has("cluster") || detail::FindTool(file);
  if (choice.empty() && !has_connectors && (names.empty() || is_ours)) return &file;
  if (names.empty()) return ConfigError(name, "no data source with the connector redis", file.line);
  if (found != nullptr && (!choice.empty() || names.size() == 1)) return found;
  std::string problem = "no section is chosen";
  if (!choice.empty()) problem = "no Redis server in '" + detail::ShownKey(choice) + "'";
  return ConfigError(name, problem + "; " + name + "#NAME chooses one of " + core::Joined(names));
}

absl::StatusOr<Config> ParseText(std::string_view text, const std::string& name,
                                 const std::string& choice) {
  const auto file = detail::ParseConfigTree(text, name);
  if (!file.ok()) return file.status();
  if (file->kind != ConfigValue::kMap) {
    return ConfigError(name, "must be a map of keys and values", file->line);
  }
  const auto options = FindOptions(*file, name, choice);
  if (!options.ok()) return options.status();
  detail::ReadFile* const tool = detail::FindTool(**options);
  detail::ConfigReader reader(name, tool != nullptr);
  Config config;
  (tool == nullptr ? &detail::ReadOwn : tool)(**options, reader, config);
  if (!reader.status().ok()) return reader.status();
  config.notices = reader.notices();
  // A file without nodes is complete, because variables may name them.
  if (config.locks.nodes.empty() && config.locks.clusters.empty()) return config;
  const absl::Status checked = core::CheckClient(config.locks);
  if (!checked.ok()) return ConfigError(name, detail::MessageOf(checked));
  return config;
}

}  // namespace

absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& name) {
  const std::size_t end = std::min(name.rfind('#'), name.size());
  return ParseText(text, name.substr(0, end), name.substr(std::min(end + 1, name.size())));
}

absl::StatusOr<Config> ReadConfigFile(const std::string& path) {
  auto text = detail::ReadConfigText(path);
  if (text.ok()) return ParseText(*text, path, "");
  const std::size_t end = path.rfind('#');
  if (end == path.npos || !absl::IsNotFound(text.status())) return text.status();
  text = detail::ReadConfigText(path.substr(0, end));
  return text.ok() ? ParseConfig(*text, path) : text.status();
}

}  // namespace holdfast

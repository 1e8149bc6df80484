#include "holdfast/config.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "config/file.h"
#include "config/format.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast {

namespace detail {
namespace {

// Returns, for messages, the path of a file that cannot be opened. Users also pass a URL or the
// contents of a file in the place of a path, and both may hold a password.
std::string ShownPath(const std::string& path) {
  const auto has = [&](const char* text) { return path.find(text) != path.npos; };
  if (has("://") && path.find_first_of(" \n\",;") == path.npos) {
    return MaskUrl(path) + " (a URL, but the path of a file is needed)";
  }
  const bool like_path = path.find_first_of("/.") == 0 && !has("://");
  if ((has(":") && !like_path) || has("\n") ||
      absl::StrContains(absl::AsciiStrToLower(path), "password=")) {
    return "the given file (its name is not shown, because it looks like settings, not a path)";
  }
  return path;
}

// `info` is of the open file, because the path may lead to another one by now.
FileOrigin OriginOf(const std::string& path, const struct stat& info) {
  FileOrigin origin = {.folder = std::filesystem::path(path).parent_path(), .distrust = ""};
  const char* const rule = "a command is taken only from a file that others cannot write, and ";
  if (info.st_uid != 0 && info.st_uid != geteuid()) {
    origin.distrust = absl::StrCat(rule, "this file belongs to another user (uid ", info.st_uid,
                                   "): chown it to root or to this user, and chmod go-w it");
  } else if ((info.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    origin.distrust = absl::StrCat(rule, "they can write this file: run chmod go-w ", path);
  }
  return origin;
}

}  // namespace

absl::StatusOr<std::string> ReadConfigText(const std::string& path, std::size_t most_mib,
                                           FileOrigin* origin) {
  // O_NONBLOCK: opening a pipe would wait for its other end.
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) {
    const int error = errno;
    return absl::ErrnoToStatus(error, ShownPath(path));
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(fdopen(descriptor, "r"), &std::fclose);
  struct stat info {};
  if (fstat(descriptor, &info) != 0) return absl::ErrnoToStatus(errno, path);
  if (!S_ISREG(info.st_mode)) return ConfigError(path, "not a regular file");
  if (origin != nullptr) *origin = OriginOf(path, info);
  // One byte more than a file may have, so that a larger one is refused for its size.
  const std::size_t most = (most_mib << 20) + 1;
  std::string text;
  while (text.size() < most && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0) {
    const std::size_t size = text.size();
    text.resize(std::min(size + (64 << 10), most));
    text.resize(size + std::fread(&text[size], 1, text.size() - size, file.get()));
  }
  if (std::ferror(file.get()) != 0) return absl::ErrnoToStatus(errno, path);
  return text;
}

}  // namespace detail

namespace {

using detail::ConfigError;
using detail::ConfigValue;
using detail::FileConfig;

// Returns the part of `file` that has the options: all of it, or a section that names a Redis
// server, as a data source of LoopBack does. `choice` is the name of the section.
absl::StatusOr<const ConfigValue*> FindOptions(const ConfigValue& file, const std::string& name,
                                               const std::string& choice, ConfigFormat format) {
  const ConfigValue* found = nullptr;
  std::vector<std::string> names;
  bool has_connectors = false;
  for (const ConfigValue& section : file.children) {
    has_connectors = has_connectors || section.Has("connector");
    // Holdfast's own files have these sections.
    const bool own =
        section.key == "cache" || (section.key == "sentinel" && section.Has("sentinels"));
    if (own || !detail::NamesRedis(section)) continue;
    names.push_back("'" + detail::ShownKey(section.key) + "'");
    if (section.key == choice || (choice.empty() && has_connectors)) found = &section;
  }
  // Any other file belongs to an application, and may have a section for Redis.
  const bool is_ours = file.Has("nodes") || file.Has("cluster") ||
                       (file.Has("sentinel") && file.Find("sentinel")->Has("sentinels")) ||
                       format == ConfigFormat::kHoldfast ||
                       detail::GuessFormat(file) != ConfigFormat::kHoldfast;
  if (choice.empty() && !has_connectors && (names.empty() || is_ours)) return &file;
  if (names.empty()) return ConfigError(name, "no data source with the connector redis", file.line);
  if (found != nullptr && (!choice.empty() || names.size() == 1)) return found;
  std::string problem = "no section is chosen";
  if (!choice.empty()) problem = "no Redis server in '" + detail::ShownKey(choice) + "'";
  return ConfigError(name, problem + "; " + name + "#NAME chooses one of " + core::Joined(names));
}

absl::StatusOr<FileConfig> ParseText(std::string_view text, const std::string& name,
                                     const std::string& choice, ConfigFormat format,
                                     const detail::Overrides& overrides,
                                     const detail::FileOrigin& origin) {
  const auto file = detail::ParseConfigTree(text, name);
  if (!file.ok()) return file.status();
  if (file->kind != ConfigValue::kMap) {
    return ConfigError(name, "must be a map of keys and values", file->line);
  }
  const auto options = FindOptions(*file, name, choice, format);
  if (!options.ok()) return options.status();
  const bool guessed = format == ConfigFormat::kAuto;
  if (guessed) format = detail::GuessFormat(**options);
  const bool of_tool = format != ConfigFormat::kHoldfast;
  detail::ConfigReader reader(name, of_tool, origin);
  Config config;
  detail::ReaderOf(format)(**options, reader, config);
  if (guessed) detail::CheckGuess(**options, overrides, reader);
  if (guessed) detail::NoticeBareAddress(**options, overrides.in_code, reader);
  if (!reader.status().ok()) return reader.status();
  config.notices = reader.notices();
  // A file without nodes is complete, because variables may name them.
  if (core::NamedVoters(config.locks) > 0) {
    const absl::Status checked = core::CheckClient(config.locks);
    if (!checked.ok()) return ConfigError(name, detail::MessageOf(checked));
  }
  const bool by_default = of_tool && !config.locks.nodes.empty() && !reader.has_read_address();
  return FileConfig{std::move(config), by_default};
}

absl::StatusOr<Config> ConfigOf(absl::StatusOr<FileConfig> file) {
  if (!file.ok()) return file.status();
  return std::move(file->config);
}

}  // namespace

absl::StatusOr<FileConfig> detail::LoadConfigFile(const std::string& path, ConfigFormat format,
                                                  const Overrides& overrides) {
  FileOrigin origin;
  const auto whole = ReadConfigText(path, 1, &origin);
  if (whole.ok()) return ParseText(*whole, path, "", format, overrides, origin);
  const std::size_t end = path.rfind('#');
  if (end == path.npos || !absl::IsNotFound(whole.status())) return whole.status();
  const std::string name = path.substr(0, end);
  const auto text = ReadConfigText(name, 1, &origin);
  if (text.ok()) return ParseText(*text, name, path.substr(end + 1), format, overrides, origin);
  // If the '#' is part of a password, only the whole text can be masked.
  return ShownPath(path) == path ? text.status() : whole.status();
}

absl::StatusOr<Config> detail::ParseConfigInCode(std::string_view text) {
  return ConfigOf(ParseText(text, "configuration", "", ConfigFormat::kAuto, {.in_code = true}, {}));
}

absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& name,
                                   ConfigFormat format) {
  const std::size_t end = std::min(name.rfind('#'), name.size());
  const std::string choice = name.substr(std::min(end + 1, name.size()));
  return ConfigOf(ParseText(text, name.substr(0, end), choice, format, {}, {}));
}

absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& name) {
  return ParseConfig(text, name, ConfigFormat::kAuto);
}

absl::StatusOr<Config> ReadConfigFile(const std::string& path, ConfigFormat format) {
  return ConfigOf(detail::LoadConfigFile(path, format, {}));
}

absl::StatusOr<Config> ReadConfigFile(const std::string& path) {
  return ReadConfigFile(path, ConfigFormat::kAuto);
}

}  // namespace holdfast

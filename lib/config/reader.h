// Reads maps of a configuration file into options. Tables say which keys there are, and where their
// values go.
#ifndef HOLDFAST_CONFIG_READER_H_
#define HOLDFAST_CONFIG_READER_H_

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <variant>

#include "base/remedies.h"
#include "config/tree.h"

namespace holdfast::config {

class ConfigReader;
struct Row;
using Table = std::vector<Row>;  // Is read in its order, whatever the order of the file.
using Reading = std::function<void(const ConfigValue& value, ConfigReader& reader)>;

// The `low` of a text that must be printable ASCII without spaces.
inline constexpr std::int64_t kWord = 1;

// A key, and where its value goes: to a variable, to a function, or by the rows of a map. Without
// any of these the setting has no effect here, which the user is told.
struct Row {
  std::string_view key;
  std::variant<std::monostate, std::string*, std::vector<std::string>*, bool*, double*, int*,
               std::uint16_t*, std::size_t*, std::chrono::milliseconds*, Reading, Table>
      to = {};
  // Bounds of a number, or of a time in milliseconds. A text with a `high` has at most as many
  // bytes, and no control characters.
  std::int64_t low = 0;
  std::int64_t high = 0;
};

// Reads a number as JavaScript does: 3 may be written as 3.0, and as `3 // optional`, where YAML
// has no comment.
std::optional<std::int64_t> WholeNumber(const ConfigValue& value);

// Reads true and false in the spellings of YAML, such as True, with or without quotes.
std::optional<bool> FlagOf(const ConfigValue& value);

Table Join(std::initializer_list<Table> tables);
// Returns rows for keys that are alike. Without `to` they have no effect.
Table Alike(std::initializer_list<std::string_view> keys, const decltype(Row::to)& to = {});

Reading Refuse(std::string why, std::string_view accepted = "");  // Reports `why` for other values.
Reading Opposite(bool& option);                                   // The flag says the opposite.
void Skip(const ConfigValue& value, ConfigReader& reader);        // The key is read elsewhere.

// Reads a time that needs its unit in any format, because "300" could mean seconds. 0 needs none.
Reading WithUnit(const Row& row);

// Reports a value of a file that begins with a curly quotation mark, which YAML takes for a letter.
// This is for parts of a lock's key, which the mark would change without any error.
void CheckQuotes(const ConfigValue& value, ConfigReader& reader);

std::string TimeBounds(const Row& row);  // Such as "10ms to 24h".

// The part of Holdfast that uses a configuration. Some keys and defaults depend on it.
enum class Consumer {
  kLibrary,   // The C++ library.
  kProgram,   // It has no cache, and ignores the section `lock`.
  kPackages,  // C, Node and Python. They have no cache, and extend each lock by default.
};

// What flags and variables say. A file need only be valid and unambiguous together with them.
struct Overrides {
  bool names_servers = false;     // They name servers, which may rank below those of the file.
  bool replaces_servers = false;  // Their servers rank above those of the file.
  bool names_data_server = false;
  bool key_prefix = false;
  std::optional<std::chrono::milliseconds> max_ttl = {};
  // A time without a unit is in milliseconds, as in a JavaScript object. Otherwise it is an error,
  // unless the key belongs to another tool.
  bool numbers_are_milliseconds = false;
  bool accepts_guess = false;    // The detected format counts as named.
  bool trusts_failover = false;  // The value of `trustFailover`, unless the file has that key.
  Consumer consumer = Consumer::kLibrary;

  // For a file that does not decide where the locks are.
  static Overrides All(std::chrono::milliseconds max_ttl = std::chrono::days(1)) {
    return {.names_servers = true,
            .replaces_servers = true,
            .names_data_server = true,
            .key_prefix = true,
            .max_ttl = max_ttl,
            .numbers_are_milliseconds = true,
            .consumer = Consumer::kProgram};
  }

  // The bound of a file's TTLs. A lower `max_ttl` than the file's own does not invalidate the file.
  std::int64_t TtlBound(std::chrono::milliseconds of_file) const {
    return std::max(of_file, max_ttl.value_or(of_file)).count();
  }
};

// Reads one file, and collects what is to be told about it.
class ConfigReader {
 public:
  // `name` stands for the file in messages. In a file `of_other_tool`, plain numbers are
  // milliseconds. Null, "" and port 0 count as not set there, because generators write them.
  ConfigReader(std::string name, bool of_other_tool, FileOrigin origin = {},
               Overrides overrides = {});

  const FileOrigin& origin() const { return origin_; }
  const Overrides& overrides() const { return overrides_; }

  // Reads `map`, which may be null, and reports keys that are not in `table`. `what` is for
  // messages, as in "unknown key 'x' in a LoopBack data source". `remedies` are for an unknown key
  // that resembles no known one.
  void Read(const ConfigValue* map, const std::string& what, const Table& table,
            const core::Remedies& remedies = {});

  // Reads `value` to where `row` says. After an error the target is as before.
  void Put(const ConfigValue& value, const Row& row);

  // As Put, for one of Holdfast's own settings in the file of another tool, which gives it no unit.
  void PutOwnSetting(const ConfigValue& value, const Row& row);

  // Reports an error as "key: why" at the line of `value`. The value is not shown, because it may
  // be a secret.
  void Report(const ConfigValue& value, const std::string& why,
              const core::Remedies& remedies = {});
  // Reports an error of the core at the line of `value`, unless `status` is OK.
  void Report(const ConfigValue& value, const absl::Status& status);
  // Adds to `Config::notices`.
  void Notice(const ConfigValue& value, const std::string& text);

  // Whether a host, port, path or url has been read.
  bool has_read_address() const { return has_read_address_; }

  // The first entry that has no effect, but asks for TLS.
  const std::optional<ConfigValue>& ignored_tls() const { return ignored_tls_; }

  // The error that comes first in the file, and `Config::notices`.
  const absl::Status& status() const { return status_; }
  std::vector<std::string> notices() const;

 private:
  void NoticeUnusedKey(const ConfigValue& entry);
  std::string AtLine(int line, const std::string& text) const;

  const std::string name_;
  const bool of_other_tool_;
  const FileOrigin origin_;
  const Overrides overrides_;
  bool has_read_address_ = false;
  std::optional<ConfigValue> ignored_tls_;
  int line_ = 0;  // Of the error.
  absl::Status status_;
  std::vector<std::string> notices_;
  // For the packages these share one notice, because another library's options have dozens.
  std::vector<std::string> unused_keys_;
  int line_of_unused_keys_ = 0;
};

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_READER_H_

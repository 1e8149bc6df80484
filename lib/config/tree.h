// The contents of a YAML or JSON text, with the line of each value.
#ifndef HOLDFAST_CONFIG_TREE_H_
#define HOLDFAST_CONFIG_TREE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace holdfast::config {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
inline constexpr std::string_view kNoBreakSpace = "\xC2\xA0";
inline constexpr char kNoBreakSpaceError[] =
    "a no-break space (U+00A0); replace it with a plain space";

struct ConfigValue {
  enum Kind { kNull, kText, kList, kMap };
  // A comment after a text without quotes: "a # b", or "a #b".
  enum class Comment : std::uint8_t { kNone, kSpaced, kTight };

  Kind kind = kNull;
  int line = 0;          // Counted from 1; in a map, the line of the key.
  std::string key = {};  // Set for the entries of a map.
  std::string text = {};
  bool quoted = false;   // Quoted values are texts, even "true".
  bool is_json = false;  // Set for the root of a file in JSON.
  // What YAML has taken from the front: the '!' of "! a", the '&' of "&>a b", or '~' for null.
  char eaten = '\0';
  Comment comment = Comment::kNone;
  std::vector<ConfigValue> children = {};  // Entries of a list, or of a map with unique keys.

  bool is_in_file() const { return line != 0; }  // Otherwise it is from a flag or a variable.
  // Returns the entry of this map, or null.
  const ConfigValue* Find(std::string_view wanted) const;
  // Whether this map has the entry with another value than null.
  bool Has(std::string_view wanted) const;
};

// Returns the one document in `text`, which must not be empty. JSON may have comments.
absl::StatusOr<ConfigValue> ParseConfigTree(std::string_view text, const std::string& name,
                                            std::size_t most_mib = 1);

// Where a text comes from.
struct FileOrigin {
  std::string folder = {};  // For relative paths. Empty: the working directory.
  // Why no command may be taken from the text. Empty if others cannot write it.
  std::string distrust =
      "a command is taken only from a file that others cannot write, and this text is no file: "
      "use ReadConfigFile, or PasswordFromCommand in code";
};

// Returns at most the first `most_mib` MiB of a file plus one byte, so that a larger file can be
// detected. Errors: the errors of open(2), and kInvalidArgument if `path` is not a regular file.
absl::StatusOr<std::string> ReadConfigText(const std::string& path, std::size_t most_mib = 1,
                                           FileOrigin* origin = nullptr);

// Returns the text of the file `name` without a byte order mark, and with \n as its line end.
// Errors: kInvalidArgument unless it is UTF-8 with LF or CRLF, and has no other control character
//   than the tab. A line for which `is_prose` returns true may have another 8-bit encoding.
absl::StatusOr<std::string> PlainText(std::string_view text, const std::string& name,
                                      bool (*is_prose)(std::string_view line) = nullptr);

// Returns the part of `key` that looks like a key, for messages. The rest may be a secret, as in
// "password:secret" without the space.
std::string ShownKey(std::string_view key);

// Returns the ShownKey of a map's entry in quotes. A key without a value is not shown, because it
// may be the rest of a secret, as in {password: se,cret}.
std::string ShownEntry(const ConfigValue& entry);

// "name:line: message" as kInvalidArgument. Without a line it is "name: message".
absl::Status ConfigError(const std::string& name, const std::string& message, int line = 0);
// The same for an error of the core, whose remedies are kept.
absl::Status ConfigError(const std::string& name, const absl::Status& error, int line = 0);

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

}  // namespace holdfast::config

#endif  // HOLDFAST_CONFIG_TREE_H_

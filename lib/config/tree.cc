#include "config/tree.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "yaml-cpp/eventhandler.h"
#include "yaml-cpp/exceptions.h"
#include "yaml-cpp/parser.h"

namespace holdfast::detail {
namespace {

using YAML::anchor_t;
using YAML::Mark;
using Style = YAML::EmitterStyle::value;

// Returns the size of the comment at the front of `text`, or 0.
std::size_t CommentSize(std::string_view text) {
  if (text.starts_with("//")) return std::min(text.find_first_of("\r\n"), text.size());
  if (text.starts_with("/*")) return std::min(text.find("*/", 2), text.size() - 2) + 2;
  return 0;
}

// Returns the number in an escape such as \u00e9 at the front of `text`, or 0.
std::uint32_t CodeOf(std::string_view text) {
  std::uint32_t code = 0;
  const std::string_view digits = text.starts_with("\\u") ? text.substr(2, 4) : "";
  std::from_chars(digits.data(), digits.data() + digits.size(), code, 16);
  return code;
}

// Copies the escape at the front of `text`, and returns its size. JSON writes an emoji as a
// surrogate pair of two escapes, and YAML as one.
std::size_t CopyEscape(std::string_view text, std::string& yaml) {
  const std::uint32_t high = CodeOf(text), low = CodeOf(text.substr(std::min(text.size(), 6UL)));
  if (high >> 10 == 0xD800 >> 10 && low >> 10 == 0xDC00 >> 10) {
    const std::uint32_t code = 0x10000 + ((high & 0x3FF) << 10) + (low & 0x3FF);
    absl::StrAppend(&yaml, "\\U", absl::Hex(code, absl::kZeroPad8));
    return 12;
  }
  yaml += text.substr(0, 2);
  return std::min(text.size(), 2UL);
}

// Copies the front of `text`, where a word may begin outside of quotes. Returns its size.
std::size_t CopyFront(std::string_view text, bool json, std::string& yaml) {
  const bool in_url = yaml.ends_with(':') && !yaml.ends_with("\":");
  const std::size_t comment = json && !in_url ? CommentSize(text) : 0;
  const std::size_t variable = json && text.starts_with("${") ? text.find('}') + 1 : 0;
  const bool no_break_space = text.starts_with("\xC2\xA0");
  if (comment != 0) {
    yaml.append(static_cast<std::size_t>(std::count(&text[0], &text[0] + comment, '\n')), '\n');
  } else if (variable != 0) {
    yaml.append("\"").append(text.substr(0, variable)).append("\"");
  } else {
    yaml += no_break_space ? ' ' : text.front();
  }
  return std::max<std::size_t>({comment, variable, no_break_space ? 2UL : 1UL});
}

bool IsJson(std::string_view text) {
  const std::size_t start = std::min(text.find_first_not_of(" \t\r\n\xEF\xBB\xBF"), text.size());
  return text.substr(start, 1).find_first_of("{[\"/") == 0;
}

// Writes what only JSON has in the words of YAML, line by line: comments, emoji, and ${NAME}
// without quotes. Makes no-break spaces between words plain.
std::string ToYaml(std::string_view text, bool json) {
  constexpr std::string_view kBetweenWords = " \t\r\n:,[]{}\"'";
  std::string yaml;
  char quote = '\0';  // What ends the text that the loop is in.
  while (!text.empty()) {
    const char c = text.front();
    const bool may_begin = yaml.empty() || kBetweenWords.find(yaml.back()) != kBetweenWords.npos;
    std::size_t size = 1;
    if (quote == '"' && c == '\\') {
      size = CopyEscape(text, yaml);
    } else if (quote != '\0' || (may_begin && (c == '"' || c == '\''))) {
      quote = quote == '\0' ? c : quote == c ? '\0' : quote;
      yaml += c;
    } else if (may_begin) {
      size = CopyFront(text, json, yaml);
    } else {
      yaml += c;
    }
    text.remove_prefix(size);
  }
  return yaml;
}

// Thrown by the handler of the parser's events, which cannot stop the parser in another way.
struct TreeError {
  int line;
  std::string message;
};

void CheckKey(const ConfigValue& key) {
  const auto begins = [&](const char* text) { return !key.quoted && key.text.starts_with(text); };
  if (key.kind != ConfigValue::kText) throw TreeError{key.line, "a key must be a text"};
  if (begins("//") || begins("/*")) throw TreeError{key.line, "a comment of YAML begins with '#'"};
  if (begins("\xE2\x80\x9C")) throw TreeError{key.line, "a curly quotation mark; write \" instead"};
}

// Returns the entries of a map whose keys and values take turns in `parts`.
std::vector<ConfigValue> JoinEntries(std::vector<ConfigValue> parts) {
  std::vector<ConfigValue> entries;
  std::map<std::string, int> lines;
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    const ConfigValue& key = parts[i];
    CheckKey(key);
    ConfigValue& entry = entries.emplace_back(std::move(parts[i + 1]));
    entry.key = key.text;
    entry.line = key.line;
    const auto [first, is_new] = lines.emplace(key.text, key.line);
    if (!is_new) {
      throw TreeError{key.line, "key " + ShownEntry(entry) + " is given twice (also in line " +
                                    std::to_string(first->second) + ")"};
    }
  }
  return entries;
}

class TreeBuilder : public YAML::EventHandler {
 public:
  const std::vector<ConfigValue>& documents() const { return open_.front().children; }

  void OnDocumentStart(const Mark& mark) override {
    if (documents().empty()) return;
    throw TreeError{mark.line + 1, "a second document begins; there must be one only"};
  }
  void OnDocumentEnd() override {}
  void OnNull(const Mark& mark, anchor_t) override {
    Begin(mark, "", ConfigValue::kNull);
    End();
  }
  // A short text with aliases could stand for a huge tree.
  void OnAlias(const Mark& mark, anchor_t) override {
    throw TreeError{mark.line + 1,
                    "aliases are not supported (a text that begins with '*' must stand in quotes)"};
  }
  void OnScalar(const Mark& mark, const std::string& tag, anchor_t,
                const std::string& text) override {
    Begin(mark, tag, ConfigValue::kText).text = text;
    End();
  }
  void OnSequenceStart(const Mark& mark, const std::string& tag, anchor_t, Style) override {
    Begin(mark, tag, ConfigValue::kList);
  }
  void OnSequenceEnd() override { End(); }
  void OnMapStart(const Mark& mark, const std::string& tag, anchor_t, Style) override {
    Begin(mark, tag, ConfigValue::kMap);
  }
  void OnMapEnd() override {
    open_.back().children = JoinEntries(std::move(open_.back().children));
    End();
  }

 private:
  ConfigValue& Begin(const Mark& mark, const std::string& tag, ConfigValue::Kind kind) {
    // The parser reports "?" and "!" for values without a tag.
    if (tag.size() > 1) {
      throw TreeError{mark.line + 1,
                      "tags, such as !!str, are not supported (a text that begins with '!' must "
                      "stand in quotes)"};
    }
    if (open_.size() > 32 && kind > ConfigValue::kText) {
      throw TreeError{mark.line + 1, "nested more than 32 levels deep"};
    }
    return open_.emplace_back(
        ConfigValue{.kind = kind, .line = mark.line + 1, .quoted = tag == "!"});
  }
  void End() {
    ConfigValue value = std::move(open_.back());
    open_.pop_back();
    open_.back().children.push_back(std::move(value));
  }

  // The list of documents, and in it the values that have not ended yet.
  std::vector<ConfigValue> open_ = {{.kind = ConfigValue::kList}};
};

}  // namespace

const ConfigValue* ConfigValue::Find(std::string_view wanted) const {
  const auto entry = std::find_if(children.begin(), children.end(),
                                  [&](const ConfigValue& child) { return child.key == wanted; });
  return kind != kMap || entry == children.end() ? nullptr : &*entry;
}

bool ConfigValue::Has(std::string_view wanted) const {
  const ConfigValue* const found = Find(wanted);
  return found != nullptr && found->kind != kNull;
}

absl::StatusOr<ConfigValue> ParseConfigTree(std::string_view text, const std::string& name) {
  if (text.size() > std::size_t{1} << 20) return ConfigError(name, "larger than 1 MiB");
  const absl::Status readable = CheckCharacters(text, name);
  if (!readable.ok()) return readable;
  try {
    const bool json = IsJson(text);
    std::istringstream stream(ToYaml(text, json));
    YAML::Parser parser(stream);
    TreeBuilder builder;
    while (parser.HandleNextDocument(builder)) {
    }
    if (builder.documents().empty() || builder.documents().front().kind == ConfigValue::kNull) {
      return ConfigError(name, "the file is empty", 1);
    }
    ConfigValue root = builder.documents().front();
    root.is_json = json;
    return root;
  } catch (const TreeError& error) {
    return ConfigError(name, error.message, error.line);
  } catch (const YAML::Exception& error) {
    // The parser quotes the file after a colon, which may be part of a secret.
    std::string message = "not YAML: " + error.msg.substr(0, error.msg.find(':'));
    if (text.find("module.exports") != text.npos) message += " (this is JavaScript, not JSON)";
    if (text.starts_with("```")) message += " (``` belongs to a page, not to the file)";
    if (text.find(":\n\t") != text.npos) message += " (lines are indented with spaces, not tabs)";
    return ConfigError(name, message, error.mark.line + 1);
  }
}

absl::Status CheckCharacters(std::string_view text, const std::string& name) {
  // PowerShell writes FF FE in front of UTF-16.
  if (text.starts_with('\xFF') || text.substr(0, 2).find('\0') != text.npos) {
    return ConfigError(name, "this file is UTF-16; save it as UTF-8", 1);
  }
  int line = 1;
  int missing = 0;  // How many bytes the last character still needs.
  for (const char& c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool continues = (byte & 0xC0) == 0x80;
    if (continues != (missing > 0) || byte == 0xC0 || byte == 0xC1 || byte > 0xF4) {
      return ConfigError(name, "a character that is not UTF-8", line);
    }
    missing = continues ? missing - 1 : byte < 0xC0 ? 0 : byte < 0xE0 ? 1 : byte < 0xF0 ? 2 : 3;
    if (absl::ascii_iscntrl(byte) && c != '\n' && c != '\r' && c != '\t' && c != '\x7f') {
      return ConfigError(name, "control character " + core::Printable({&c, 1}), line);
    }
    line += c == '\n' ? 1 : 0;
  }
  return missing == 0 ? absl::OkStatus() : ConfigError(name, "a character that is not UTF-8", line);
}

std::string ShownKey(std::string_view key) {
  // Without a scheme, what precedes an '@' may begin with the password.
  if (key.find('@') != key.npos && key.find("://") > key.find('@')) return "...";
  const auto end = std::find_if_not(key.begin(), key.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.' || c == '$';
  });
  const auto size = static_cast<std::size_t>(std::min<std::ptrdiff_t>(end - key.begin(), 40));
  return std::string(key.substr(0, size)) + (size < key.size() ? "..." : "");
}

std::string ShownEntry(const ConfigValue& entry) {
  return entry.kind == ConfigValue::kNull ? "without a value" : "'" + ShownKey(entry.key) + "'";
}

absl::Status ConfigError(const std::string& name, const std::string& message, int line) {
  const std::string place = line == 0 ? "" : ":" + std::to_string(line);
  return core::InvalidArgument(name + place + ": " + message);
}

}  // namespace holdfast::detail

#include "config/tree.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "yaml-cpp/eventhandler.h"
#include "yaml-cpp/exceptions.h"
#include "yaml-cpp/parser.h"

namespace holdfast::config {
namespace {

// Stands for the backslashes of a surrogate pair. A file cannot have this character.
constexpr char kHiddenBackslash = '\x01';
constexpr std::size_t kPairSize = 12;

constexpr std::string_view kBetweenWords = " \t\n:,[]{}\"'";

// Returns the size of the comment at the front of `text`, or 0.
std::size_t CommentSize(std::string_view text) {
  if (text.starts_with("//")) return std::min(text.find('\n'), text.size());
  if (text.starts_with("/*")) return std::min(text.find("*/", 2), text.size() - 2) + 2;
  return 0;
}

// Returns the character of a surrogate pair such as \ud83d\ude00 at the front of `text`, or 0.
std::uint32_t PairedCode(std::string_view text, char backslash) {
  if (text.size() < kPairSize) return 0;
  const auto code_at = [&](std::size_t at) {
    std::uint32_t code = 0;
    if (text[at] == backslash && text[at + 1] == 'u') {
      std::from_chars(&text[at + 2], &text[at + 2] + 4, code, 16);
    }
    return code;
  };
  const std::uint32_t high = code_at(0), low = code_at(kPairSize / 2);
  if (high >> 10 != 0xD800 >> 10 || low >> 10 != 0xDC00 >> 10) return 0;
  return 0x10000 + ((high & 0x3FF) << 10) + (low & 0x3FF);
}

// The parser refuses the surrogate pairs by which JSON writes an emoji. Only the parser knows which
// pairs stand in double quotes, so all are hidden.
void HideSurrogates(std::string& yaml) {
  for (std::size_t at = 0; (at = yaml.find('\\', at)) != yaml.npos; at += 2) {
    if (PairedCode(std::string_view(yaml).substr(at), '\\') == 0) continue;
    yaml[at] = yaml[at + kPairSize / 2] = kHiddenBackslash;
  }
}

// Copies the front of `text`, where a word may begin outside of quotes. Returns its size.
std::size_t CopyFront(std::string_view text, std::string& yaml) {
  const bool in_url = yaml.ends_with(':') && !yaml.ends_with("\":");
  const std::size_t comment = in_url ? 0 : CommentSize(text);
  const std::size_t variable = text.starts_with("${") ? text.find('}') + 1 : 0;
  if (comment != 0) {
    yaml.append(static_cast<std::size_t>(std::count(&text[0], &text[0] + comment, '\n')), '\n');
  } else if (variable != 0) {
    yaml.append("\"").append(text.substr(0, variable)).append("\"");
  } else {
    yaml += text.front();
  }
  return std::max<std::size_t>({comment, variable, 1});
}

bool IsJson(std::string_view text) {
  const std::size_t start = std::min(text.find_first_not_of(" \t\n"), text.size());
  return text.substr(start, 1).find_first_of("{[\"/") == 0;
}

// Writes what only JSON has in the words of YAML, line by line: comments, and ${NAME} without
// quotes.
std::string JsonAsYaml(std::string_view text) {
  std::string yaml;
  char quote = '\0';  // What ends the text that the loop is in.
  while (!text.empty()) {
    const char c = text.front();
    const bool may_begin = yaml.empty() || kBetweenWords.contains(yaml.back());
    std::size_t size = 1;
    if (quote == '"' && c == '\\') {
      size = std::min(text.size(), 2UL);
      yaml += text.substr(0, size);
    } else if (quote != '\0') {
      if (c == quote) quote = '\0';
      yaml += c;
    } else if (may_begin && (c == '"' || c == '\'')) {
      quote = c;
      yaml += c;
    } else if (may_begin) {
      size = CopyFront(text, yaml);
    } else {
      yaml += c;
    }
    text.remove_prefix(size);
  }
  return yaml;
}

// Returns a parsed text with its hidden surrogate pairs: decoded in double quotes, else as typed.
std::string WithSurrogates(std::string text, bool in_double_quotes) {
  if (!text.contains(kHiddenBackslash)) return text;
  std::string result;
  for (std::string_view rest = text; !rest.empty();) {
    const std::uint32_t code = PairedCode(rest, kHiddenBackslash);
    if (code == 0) {
      result += rest.front();
    } else if (in_double_quotes) {
      result += static_cast<char>(0xF0 | code >> 18);
      for (const int shift : {12, 6, 0}) result += static_cast<char>(0x80 | (code >> shift & 0x3F));
    } else {
      result.append("\\").append(rest.substr(1, 5)).append("\\").append(rest.substr(7, 5));
    }
    rest.remove_prefix(code == 0 ? 1 : kPairSize);
  }
  return result;
}

using YAML::anchor_t;
using YAML::Mark;
using Style = YAML::EmitterStyle::value;

// Thrown by the handler of the parser's events, which cannot stop the parser in another way.
struct TreeError {
  int line;
  std::string message;
};

void CheckKey(const ConfigValue& key) {
  const auto begins = [&](const char* text) { return !key.quoted && key.text.starts_with(text); };
  if (key.kind != ConfigValue::kText) throw TreeError{key.line, "a key must be a text"};
  if (begins("//") || begins("/*")) throw TreeError{key.line, "a comment of YAML begins with '#'"};
  // It would become part of the name of a job, or of a key that is ignored.
  if (begins("\xE2\x80\x9C")) throw TreeError{key.line, "a curly quotation mark; write \" instead"};
}

// Returns the entries of a map whose keys and values take turns in `parts`.
std::vector<ConfigValue> JoinEntries(std::vector<ConfigValue> parts) {
  std::vector<ConfigValue> entries;
  entries.reserve(parts.size() / 2);
  std::map<std::string_view, int> lines;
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

// To YAML, a no-break space is a letter. In place of a blank, it would silently change a key or a
// value, such as the prefix of the locks. It may stand inside a word, or in a command's quotes.
bool HasNoBreakSpaceAsBlank(std::string_view line) {
  for (std::size_t at = 0; (at = line.find(kNoBreakSpace, at)) != line.npos; ++at) {
    const std::string_view before = line.substr(0, at);
    const std::string_view after = line.substr(at + kNoBreakSpace.size());
    const auto is_open = [&](char quote) { return std::ranges::count(before, quote) % 2 == 1; };
    if (is_open('"') || is_open('\'')) continue;
    if (before.empty() || kBetweenWords.contains(before.back())) return true;
    if (after.empty() || after.starts_with('#')) return true;
  }
  return false;
}

void CheckBlanks(const std::string& unquoted, int line) {
  for (const absl::string_view each : absl::StrSplit(unquoted, '\n')) {
    if (HasNoBreakSpaceAsBlank(core::ToStd(each))) throw TreeError{line, kNoBreakSpaceError};
    ++line;
  }
}

// `typed` is the file from the start of a value.
char EatenFront(std::string_view typed, ConfigValue::Kind kind) {
  if (typed.starts_with('~')) return kind == ConfigValue::kNull ? '~' : '\0';
  if (typed.starts_with('!')) return '!';
  // A name after the '&' is meant as an anchor.
  const bool is_sign = typed.size() > 1 && !absl::ascii_isalnum(typed[1]) && typed[1] != '_';
  return typed.starts_with('&') && is_sign ? '&' : '\0';
}

// `typed` begins with `text`, which has no quotes, but may be folded from several lines.
ConfigValue::Comment CommentAfter(std::string_view typed, std::string_view text) {
  std::size_t at = 0;
  for (const char c : text) {
    if (c == ' ' || c == '\t' || c == '\n') continue;
    at = typed.find_first_not_of(" \t\n", at);
    if (at == typed.npos || typed[at] != c) return ConfigValue::Comment::kNone;
    ++at;
  }
  at = typed.find_first_not_of(" \t", at);
  if (at == typed.npos || typed[at] != '#') return ConfigValue::Comment::kNone;
  at = typed.find_first_not_of('#', at);
  const bool tight = at != typed.npos && !absl::ascii_isspace(typed[at]);
  return tight ? ConfigValue::Comment::kTight : ConfigValue::Comment::kSpaced;
}

// The parser takes the end of the file for a closing quotation mark.
bool IsUnclosed(std::string_view typed) {
  if (!typed.starts_with('"') && !typed.starts_with('\'')) return false;
  for (std::size_t at = 1; at < typed.size(); ++at) {
    if (typed.substr(at, 2) == "''" || (typed[0] == '"' && typed[at] == '\\')) {
      ++at;
    } else if (typed[at] == typed[0]) {
      return false;
    }
  }
  return true;
}

class TreeBuilder : public YAML::EventHandler {
 public:
  explicit TreeBuilder(std::string_view yaml) : yaml_(yaml) {}

  std::vector<ConfigValue>& documents() { return open_.front().children; }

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
    ConfigValue& value = Begin(mark, tag, ConfigValue::kText);
    const std::string_view typed = From(mark);
    if (IsUnclosed(typed)) throw TreeError{value.line, "the closing quotation mark is missing"};
    const bool is_block = typed.starts_with('|') || typed.starts_with('>');
    if (is_block || !value.quoted) CheckBlanks(text, is_block ? value.line + 1 : value.line);
    value.text = WithSurrogates(text, typed.starts_with('"'));
    if (!value.quoted) value.comment = CommentAfter(typed, text);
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
  std::string_view From(const Mark& mark) const {
    return yaml_.substr(std::min(static_cast<std::size_t>(mark.pos), yaml_.size()));
  }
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
    return open_.emplace_back(ConfigValue{.kind = kind,
                                          .line = mark.line + 1,
                                          .quoted = tag == "!",
                                          .eaten = EatenFront(From(mark), kind)});
  }
  void End() {
    ConfigValue value = std::move(open_.back());
    open_.pop_back();
    open_.back().children.push_back(std::move(value));
  }

  const std::string_view yaml_;
  // The list of documents, and in it the values that have not ended yet.
  std::vector<ConfigValue> open_ = {{.kind = ConfigValue::kList}};
};

absl::Status SyntaxError(const YAML::Exception& error, const std::string& yaml, bool json,
                         const std::string& name) {
  const int line = error.mark.line + 1;
  // The parser often stumbles over a no-break space only in the next line.
  const std::vector<absl::string_view> lines = absl::StrSplit(yaml, '\n');
  for (int each = std::max(line - 1, 1); each <= line && each <= std::ssize(lines); ++each) {
    if (HasNoBreakSpaceAsBlank(core::ToStd(lines[each - 1]))) {
      return ConfigError(name, kNoBreakSpaceError, each);
    }
  }
  // The parser quotes the file after a colon, and the file may have secrets.
  const std::string problem = error.msg.substr(0, error.msg.find(':'));
  if (json) return ConfigError(name, "not JSON: " + problem, line);
  return ConfigError(name,
                     "not YAML: " + problem +
                         "; indent with plain spaces, and put texts "
                         "with special characters in single quotes",
                     line);
}

// Returns why `line`, which lacks its line end, is not text, with the remedy, or "".
std::string WhyNoText(std::string_view line, bool is_prose) {
  constexpr char kSave[] = "; save the file as UTF-8 text with LF or CRLF line ends";
  while (!line.empty()) {
    const auto [code, bytes] = core::FirstCharacter(line);
    // A carriage return or a null byte may hide the lines after it, even in prose.
    if (line.front() == '\r') {
      return absl::StrCat("a carriage return (CR) without a line feed", kSave);
    }
    if (line.front() == '\0') return absl::StrCat("a null byte", kSave);
    if (!is_prose && bytes == 0) return absl::StrCat("a character that is not UTF-8", kSave);
    if (!is_prose && code < ' ' && code != '\t') {
      return "control character " + core::Visible(line.substr(0, 1)) + "; remove it";
    }
    line.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return "";
}

}  // namespace

const ConfigValue* ConfigValue::Find(std::string_view wanted) const {
  const auto entry =
      std::ranges::find_if(children, [&](const ConfigValue& child) { return child.key == wanted; });
  return kind != kMap || entry == children.end() ? nullptr : &*entry;
}

bool ConfigValue::Has(std::string_view wanted) const {
  const ConfigValue* const found = Find(wanted);
  return found != nullptr && found->kind != kNull;
}

absl::StatusOr<ConfigValue> ParseConfigTree(std::string_view text, const std::string& name,
                                            std::size_t most_mib) {
  if (text.size() > most_mib << 20) {
    return ConfigError(name, absl::StrCat("larger than ", most_mib, " MiB"));
  }
  ASSIGN_OR_RETURN(std::string yaml, PlainText(text, name));
  const bool json = IsJson(yaml);
  if (json) yaml = JsonAsYaml(yaml);
  HideSurrogates(yaml);
  try {
    std::istringstream stream(yaml);
    YAML::Parser parser(stream);
    TreeBuilder builder(yaml);
    while (parser.HandleNextDocument(builder)) {
    }
    if (builder.documents().empty() || builder.documents().front().kind == ConfigValue::kNull) {
      return ConfigError(name, "the file is empty", 1);
    }
    ConfigValue root = std::move(builder.documents().front());
    root.is_json = json;
    return root;
  } catch (const TreeError& error) {
    return ConfigError(name, error.message, error.line);
  } catch (const YAML::Exception& error) {
    return SyntaxError(error, yaml, json, name);
  }
}

absl::StatusOr<std::string> PlainText(std::string_view text, const std::string& name,
                                      bool (*is_prose)(std::string_view line)) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::string plain;
  int number = 0;
  for (const absl::string_view whole : absl::StrSplit(core::ToAbsl(text), '\n')) {
    const std::string_view line = core::ToStd(absl::StripSuffix(whole, "\r"));
    if (++number > 1) plain += '\n';
    plain += line;
    const std::string why = WhyNoText(line, is_prose != nullptr && is_prose(line));
    if (!why.empty()) return ConfigError(name, why, number);
  }
  return plain;
}

std::string ShownKey(std::string_view key) {
  // Without a scheme, what precedes an '@' may begin with the password.
  if (key.contains('@') && key.find("://") > key.find('@')) return "...";
  const auto end = std::ranges::find_if_not(key, [](char c) {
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

absl::Status ConfigError(const std::string& name, const absl::Status& error, int line) {
  const core::Remedies remedies = core::RemediesOf(error);
  const std::string problem = core::WithoutRemedies(MessageOf(error), remedies);
  return core::WithRemedies(ConfigError(name, problem, line), remedies);
}

}  // namespace holdfast::config

#include "config/tree.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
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

// Returns the size of the comment at the front of `text`, or 0.
std::size_t CommentSize(std::string_view text) {
  if (text.starts_with("//")) return std::min(text.find_first_of("\r\n"), text.size());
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

// Only the parser knows which pairs stand in double quotes, so all are hidden.
void HideSurrogates(std::string& yaml) {
  for (std::size_t at = 0; (at = yaml.find('\\', at)) != yaml.npos; at += 2) {
    if (PairedCode(std::string_view(yaml).substr(at), '\\') == 0) continue;
    yaml[at] = yaml[at + kPairSize / 2] = kHiddenBackslash;
  }
}

// Copies the front of `text`, where a word may begin outside of quotes. Returns its size.
std::size_t CopyFront(std::string_view text, bool json, std::string& yaml) {
  const bool in_url = yaml.ends_with(':') && !yaml.ends_with("\":");
  const std::size_t comment = json && !in_url ? CommentSize(text) : 0;
  const std::size_t variable = json && text.starts_with("${") ? text.find('}') + 1 : 0;
  const bool no_break_space = text.starts_with(kNoBreakSpace);
  if (comment != 0) {
    yaml.append(static_cast<std::size_t>(std::count(&text[0], &text[0] + comment, '\n')), '\n');
  } else if (variable != 0) {
    yaml.append("\"").append(text.substr(0, variable)).append("\"");
  } else {
    yaml += no_break_space ? ' ' : text.front();
  }
  return std::max<std::size_t>({comment, variable, no_break_space ? 2UL : 1UL});
}

std::string NeedsQuotes(std::string_view front) {
  return "texts that begin with " + std::string(front) + " need quotes";
}

// `before` is the line of the error up to its place, and `rest` is the file from there.
std::string CauseInYaml(const std::string& problem, std::string_view before,
                        std::string_view rest) {
  namespace said = YAML::ErrorMsg;
  const auto is = [&](auto... messages) { return (problem.starts_with(messages) || ...); };
  if (is(said::ALIAS_NOT_FOUND, said::CHAR_IN_ALIAS, said::UNKNOWN_ANCHOR)) {
    return NeedsQuotes("*") + ", and aliases are not supported";
  }
  if (is(said::ANCHOR_NOT_FOUND, said::CHAR_IN_ANCHOR)) return NeedsQuotes("&");
  if (is(said::CHAR_IN_BLOCK, said::ZERO_INDENT_IN_BLOCK)) return NeedsQuotes("> or |");
  if (is(said::UNKNOWN_TOKEN) && rest.substr(0, 1).find_first_of("@`%>|") == 0) {
    return NeedsQuotes(rest.substr(0, 1));
  }
  if (is(said::UNKNOWN_TOKEN) && rest.starts_with('?')) {
    return "in brackets, a URL with parameters needs quotes";
  }
  if (is(said::INVALID_ESCAPE, said::INVALID_HEX)) {
    return "a backslash in double quotes begins an escape; use single quotes";
  }
  if (is(said::END_OF_MAP_FLOW, said::END_OF_SEQ_FLOW, said::FLOW_END)) {
    return "a bracket or a comma is missing, or a text with one of ,[]{} needs quotes";
  }
  const bool in_value = before.find(": ") != before.npos;
  if (is(said::MAP_VALUE)) {
    return in_value ? "texts with a colon before a blank or at their end need quotes"
                    : "check the indentation, and the colon and blank after the key above";
  }
  if (is(said::BLOCK_ENTRY) && in_value) return NeedsQuotes("-");
  if (is(said::MAP_KEY) && in_value) return NeedsQuotes("?");
  if (!is(said::END_OF_MAP, said::END_OF_SEQ)) return "";
  if (before.find_first_not_of(' ') == before.npos) return "check the indentation of this line";
  return "the line goes on after a closing quotation mark or bracket; put the whole text in quotes";
}

bool IsJson(std::string_view text) {
  const std::size_t start = std::min(text.find_first_not_of(" \t\r\n\xEF\xBB\xBF"), text.size());
  return text.substr(start, 1).find_first_of("{[\"/") == 0;
}

// Writes what only JSON has in the words of YAML, line by line: comments, and ${NAME} without
// quotes. Makes no-break spaces between words plain. Hides the surrogate pairs of escapes by which
// JSON writes an emoji, because the parser refuses them.
std::string ToYaml(std::string_view text, bool json) {
  constexpr std::string_view kBetweenWords = " \t\r\n:,[]{}\"'";
  std::string yaml;
  char quote = '\0';  // What ends the text that the loop is in.
  while (!text.empty()) {
    const char c = text.front();
    const bool may_begin = yaml.empty() || kBetweenWords.find(yaml.back()) != kBetweenWords.npos;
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
      size = CopyFront(text, json, yaml);
    } else {
      yaml += c;
    }
    text.remove_prefix(size);
  }
  HideSurrogates(yaml);
  return yaml;
}

// Returns a parsed text with its hidden surrogate pairs: decoded in double quotes, else as typed.
std::string WithSurrogates(std::string text, bool in_double_quotes) {
  if (text.find(kHiddenBackslash) == text.npos) return text;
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

// Returns the parser's message, and the cause if it is known. Shows nothing of the file, which may
// have secrets.
std::string SyntaxMessage(const YAML::Exception& error, std::string_view yaml, bool json) {
  const std::size_t at = std::min(static_cast<std::size_t>(error.mark.pos), yaml.size());
  const std::size_t start = yaml.substr(0, at).rfind('\n') + 1;
  const std::string_view line = yaml.substr(start);
  const bool has_tab = line.substr(0, line.find_first_not_of(" \t")).find('\t') != line.npos;
  std::string cause;
  if (yaml.starts_with("module.exports") || yaml.find("\nmodule.exports") != yaml.npos) {
    cause = "this is JavaScript, not JSON";
  } else if (yaml.starts_with("```")) {
    cause = "``` belongs to a page, not to the file";
  } else if (!json) {
    cause = has_tab ? "lines are indented with spaces, not tabs"
                    : CauseInYaml(error.msg, line.substr(0, at - start), yaml.substr(at));
  }
  // The parser quotes the file after a colon.
  const std::string message = "not YAML: " + error.msg.substr(0, error.msg.find(':'));
  return cause.empty() ? message : message + " (" + cause + ")";
}

using YAML::anchor_t;
using YAML::Mark;
using Style = YAML::EmitterStyle::value;

constexpr char kLoneCr[] =
    "a line ends with a carriage return (CR) alone; save the file with LF or CRLF line ends";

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
    if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
    at = typed.find_first_not_of(" \t\r\n", at);
    if (at == typed.npos || typed[at] != c) return ConfigValue::Comment::kNone;
    ++at;
  }
  at = typed.find_first_not_of(" \t", at);
  if (at == typed.npos || typed[at] != '#') return ConfigValue::Comment::kNone;
  const bool tight = at + 1 < typed.size() && !absl::ascii_isspace(typed[at + 1]);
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

// The parser takes a file with such line ends for a single line.
bool HasCrLineEnds(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  return text.find('\r') != text.npos && text.find('\n') == text.npos;
}

// Returns the line of the first carriage return that is followed by more text, or 0.
int LineOfLoneCr(std::string_view text) {
  for (std::size_t at = text.find('\r'); at != text.npos; at = text.find('\r', at)) {
    ++at;
    if (at == text.size() || text[at] == '\n' || text[at] == '\r') continue;
    return 1 + static_cast<int>(std::ranges::count(text.substr(0, at), '\n'));
  }
  return 0;
}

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

absl::StatusOr<ConfigValue> ParseConfigTree(std::string_view text, const std::string& name,
                                            std::size_t most_mib) {
  if (text.size() > most_mib << 20) {
    return ConfigError(name, absl::StrCat("larger than ", most_mib, " MiB"));
  }
  RETURN_IF_ERROR(CheckCharacters(text, name));
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  const bool json = IsJson(text);
  std::string lines(text);
  if (HasCrLineEnds(text)) {
    if (!json) return ConfigError(name, kLoneCr, 1);
    std::ranges::replace(lines, '\r', '\n');  // White space in JSON, which also ends comments.
  }
  const auto error_at = [&](const std::string& message, int line) {
    const int of_cr = LineOfLoneCr(lines);
    if (of_cr == 0 || of_cr > line) return ConfigError(name, message, line);
    return ConfigError(name, kLoneCr, of_cr);
  };
  const std::string yaml = ToYaml(lines, json);
  try {
    std::istringstream stream(yaml);
    YAML::Parser parser(stream);
    TreeBuilder builder(yaml);
    while (parser.HandleNextDocument(builder)) {
    }
    if (builder.documents().empty() || builder.documents().front().kind == ConfigValue::kNull) {
      return error_at("the file is empty", 1);
    }
    ConfigValue root = std::move(builder.documents().front());
    root.is_json = json;
    return root;
  } catch (const TreeError& error) {
    return error_at(error.message, error.line);
  } catch (const YAML::Exception& error) {
    return error_at(SyntaxMessage(error, yaml, json), error.mark.line + 1);
  }
}

absl::Status CheckCharacters(std::string_view text, const std::string& name, int line) {
  // PowerShell writes FF FE in front of UTF-16.
  const bool has_mark = text.starts_with('\xFF') || text.starts_with("\xFE\xFF");
  if (line == 1 && (has_mark || text.substr(0, 2).find('\0') != text.npos)) {
    return ConfigError(name, "this file is UTF-16; save it as UTF-8", 1);
  }
  while (!text.empty()) {
    const auto [code, bytes] = core::FirstCharacter(text);
    if (bytes == 0) return ConfigError(name, "a character that is not UTF-8", line);
    if (code < ' ' && code != '\n' && code != '\r' && code != '\t') {
      return ConfigError(name, "control character " + core::Visible(text.substr(0, 1)), line);
    }
    line += code == '\n' ? 1 : 0;
    text.remove_prefix(bytes);
  }
  return absl::OkStatus();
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

}  // namespace holdfast::config

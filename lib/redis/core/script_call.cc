#include "redis/core/script_call.h"

#include <array>

namespace holdfast::core {

std::string Script::Text() const {
  std::string text;
  for (const std::uint16_t position : order) text += pieces[position];
  return text;
}

void ScriptCall::Clear(const Script& script, bool with_text) {
  script_ = &script;
  with_text_ = with_text;
  is_wrapped_ = false;
  key_count_ = 0;
  argument_count_ = 0;
  keys_.Clear();
  arguments_.Clear();
  of_server_.Clear();
  of_server_at_ = 0;
}

void ScriptCall::Keys(std::size_t count, std::string_view written) {
  key_count_ += count;
  keys_.AddWritten(written);
}

void ScriptCall::ArgumentsOfServer(std::int64_t first, std::string_view second) {
  if (of_server_.empty()) {
    argument_count_ += 2;
    of_server_at_ = arguments_.size();
  }
  of_server_.Clear();
  of_server_.AddNumber(first);
  of_server_.Add(second);
}

void ScriptCall::AppendTo(std::string& out) const {
  const Digits key_count(static_cast<std::int64_t>(key_count_));
  const std::string text = with_text_ ? sent_script().Text() : std::string();
  const std::string_view script = with_text_ ? text : sent_script().sha1;
  const std::array<std::string_view, 3> head = {with_text_ ? "EVAL" : "EVALSHA", script,
                                                key_count.view()};
  const std::string_view arguments = arguments_.text();
  AppendCount(out, head.size() + key_count_ + argument_count_);
  AppendArguments(out, head);
  out.append(keys_.text());
  out.append(arguments.substr(0, of_server_at_));
  out.append(of_server_.text());
  out.append(arguments.substr(of_server_at_));
}

}  // namespace holdfast::core

// Reads commands as a server does.
#ifndef HOLDFAST_TESTS_SUPPORT_REQUEST_PARSER_H_
#define HOLDFAST_TESTS_SUPPORT_REQUEST_PARSER_H_

#include "support/standard.h"

namespace holdfast::testing {

using Argv = std::vector<std::string>;

// Cuts a stream of RESP commands (arrays of bulk strings), arriving in pieces, into commands.
class RequestParser {
 public:
  void Feed(std::string_view bytes) { buffer_.append(bytes); }

  // Returns the next complete command. Malformed input is a client bug and aborts the program.
  std::optional<Argv> Next();

 private:
  // Parses the line "<mark><number>\r\n" at `at`, and advances `at` past the line.
  std::optional<std::size_t> Header(char mark, std::size_t& at) const;

  std::string buffer_;
};

inline std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

// Where one message of a RESP stream ends.

// The size of the first request or reply in `bytes`, or nullopt if the message is incomplete.
std::optional<std::size_t> RespMessageSize(std::string_view bytes);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_REQUEST_PARSER_H_

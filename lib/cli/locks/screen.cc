#include "cli/locks/screen.h"

#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/report.h"

namespace holdfast::cli {
namespace {

// The second page, no cursor, no wrapping of lines; and all of that back.
constexpr char kEnter[] = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr char kLeave[] = "\x1b[?7h\x1b[?25h\x1b[?1049l";

constexpr char kHome[] = "\x1b[H";
constexpr char kClearLine[] = "\x1b[K";
constexpr char kClearBelow[] = "\x1b[J";

winsize SizeOfTerminal() {
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0) {
    size.ws_row = 24;
    size.ws_col = 80;
  }
  return size;
}

// The terminal may be gone. Then there is nothing to restore.
void Send(const char* text) {
  std::fputs(text, stdout);
  std::fflush(stdout);
}

}  // namespace

std::string CutLine(const std::string& line, std::size_t columns) {
  std::size_t characters = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool continues = (static_cast<unsigned char>(line[i]) & 0xC0U) == 0x80U;
    if (!continues && ++characters > columns) return line.substr(0, i);
  }
  return line;
}

void Screen::Enter() {
  if (entered_) return;
  entered_ = true;
  has_input_ = tcgetattr(STDIN_FILENO, &before_) == 0;
  if (has_input_) {
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ICANON);
    tcsetattr(STDIN_FILENO, TCSANOW, &silent);
  }
  Send(kEnter);
}

void Screen::Leave() {
  if (!entered_) return;
  entered_ = false;
  Send(kLeave);
  if (has_input_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);  // Drops what was typed.
}

std::size_t Screen::Height() { return SizeOfTerminal().ws_row; }

bool Screen::Draw(const std::vector<std::string>& lines) {
  const winsize size = SizeOfTerminal();
  std::string text = kHome;
  const std::size_t count = std::min<std::size_t>(lines.size(), size.ws_row);
  for (std::size_t i = 0; i < count; ++i) {
    absl::StrAppend(&text, i == 0 ? "" : "\r\n", CutLine(Printable(lines[i]), size.ws_col),
                    kClearLine);
  }
  return PrintVerbatim(text + kClearBelow);
}

}  // namespace holdfast::cli

// An interactive bash or zsh on a pseudo-terminal, with the completion of holdfast.
#ifndef HOLDFAST_TESTS_CLI_TERMINAL_SHELL_H_
#define HOLDFAST_TESTS_CLI_TERMINAL_SHELL_H_

#include <stdlib.h>

#include "cli/manual.h"
#include "net/system.h"

namespace holdfast::testing {

// In this shell, `holdfast` is a function that only records its arguments. The completion starts
// the real program, by way of timeout(1).
class TerminalShell {
 public:
  // `shell` is "bash" or "zsh". It works in `folder`. The PATH in `env` must have the program.
  TerminalShell(const std::string& shell, const std::string& folder, Words env)
      : terminal_(posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC)) {
    std::array<char, 64> device{};
    EXPECT_EQ(unlockpt(terminal_.get()), 0);
    EXPECT_EQ(ptsname_r(terminal_.get(), device.data(), device.size()), 0);
    std::ofstream(home_.File(".zshrc"))
        << (shell == "zsh" ? "bindkey -e; autoload -U compinit; compinit -u -D\n" : "")
        << "source '" << manual::PathOf("scripts/completion/holdfast." + shell) << "'\n"
        << "holdfast() { printf '%s\\0' \"$@\" >~/new; mv ~/new ~/words; }\n"
        << "unset HISTFILE; PS1='ready> '; cd '" << folder << "'\n";
    env.insert(env.end(), {"HOME=" + home_.path(), "TERM=vt100", "ZDOTDIR=" + home_.path(),
                           "INPUTRC=/dev/null"});
    const std::string command = shell == "zsh" ? "zsh -d -i" : "bash --rcfile ~/.zshrc -i";
    process_.emplace(
        Words{"sh", "-c", "exec setsid -c " + command + " <>\"$0\" >&0 2>&0", device.data()}, env);
  }

  // Types `keys` and Enter at the next prompt. Returns the arguments that `holdfast` gets.
  Words Enter(const std::string& keys) {
    // Before the prompt, the terminal itself would edit the line.
    EXPECT_TRUE(Eventually([&] { return ReadScreen().find("ready> ") != std::string::npos; }));
    screen_.clear();
    const std::string line = keys + "; echo do''ne\n";
    EXPECT_EQ(write(terminal_.get(), line.data(), line.size()), std::ssize(line));
    EXPECT_TRUE(Eventually([&] { return ReadScreen().find("done\r\n") != std::string::npos; }))
        << screen_;
    shown_ = screen_;
    screen_.erase(0, screen_.find("done\r\n"));
    Words words;
    std::ifstream file(home_.File("words"));
    for (std::string word; std::getline(file, word, '\0');) words.push_back(word);
    std::filesystem::remove(home_.File("words"));
    return words;
  }

  // What the terminal got during the last Enter().
  const std::string& shown() const { return shown_; }

 private:
  const std::string& ReadScreen() {
    std::array<char, 4096> block{};
    for (ssize_t n = 0; (n = read(terminal_.get(), block.data(), block.size())) > 0;) {
      screen_.append(block.data(), static_cast<std::size_t>(n));
    }
    return screen_;
  }

  TempDir home_;
  net::UniqueFd terminal_;
  std::optional<Process> process_;
  std::string screen_;
  std::string shown_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLI_TERMINAL_SHELL_H_

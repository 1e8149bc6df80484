// A link without a socket, and the replies of a server to the handshake.
#ifndef HOLDFAST_TESTS_CORE_FAKE_LINK_H_
#define HOLDFAST_TESTS_CORE_FAKE_LINK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/replies.h"
#include "lock/core/connections/handshake.h"
#include "redis/core/locator.h"

namespace holdfast::core {

using CommandWords = std::vector<std::string>;

class FakeLink : public LinkBase, public std::enable_shared_from_this<FakeLink> {
 public:
  FakeLink(Owner& owner, milliseconds command_timeout) : owner_(owner) {
    command_timeout_ = command_timeout;
  }
  virtual ~FakeLink() = default;

  void Start(const Endpoint& endpoint, std::optional<LoginOptions>) override {
    endpoint_ = endpoint;
  }
  void SetReady(milliseconds command_timeout) override {
    ready = true;
    command_timeout_ = command_timeout;
  }
  void ScheduleFlush() override {}
  void SetAwaited(bool wakes_loop) override { awaited = wakes_loop; }
  void Fail(NodeProblem problem) override {
    if (std::exchange(ended, true)) return;
    const auto self = shared_from_this();
    owner_.OnEnd(std::move(problem));
    if (ready) pipeline_.Abandon(owner_);
  }
  void Detach() override { ended = true; }
  std::string address() const override { return own_address; }
  bool has_more_addresses() const override { return more_addresses; }
  std::vector<std::string> all_addresses() const override { return addresses_of_name; }

  void Open() { owner_.OnOpen(); }
  void LogIn() { owner_.OnLoggedIn(); }
  void Receive(std::string_view one_reply) {
    if (!ended) pipeline_.Receive(one_reply, owner_);
  }
  std::vector<CommandWords> TakeCommands() {
    reader_.Feed(pipeline_.StartWrite());
    pipeline_.FinishWrite();
    std::vector<CommandWords> commands;
    while (reader_.Next() == ReplyReader::Result::kReply) {
      CommandWords& words = commands.emplace_back();
      for (const ReplyView word : reader_.reply().root()) words.emplace_back(word.text());
    }
    return commands;
  }

  bool ready = false;
  bool ended = false;
  bool awaited = true;
  bool more_addresses = false;
  std::string own_address = "192.0.2.1";
  std::vector<std::string> addresses_of_name;

 private:
  Owner& owner_;
  ReplyReader reader_{{.bytes = 1 << 20}};
};

// Returns the SHA-1 of the handshake's script with this text, or "" if there is none.
inline std::string_view HashOfHandshakeScript(const std::string& text) {
  static const std::map<std::string, std::string_view> hashes = [] {
    std::map<std::string, std::string_view> all;
    for (const Script* script : kHandshakeScripts) {
      all[script->Text()] = script->sha1;
      if (script->wrapped != nullptr) all[script->wrapped->Text()] = script->wrapped->sha1;
    }
    return all;
  }();
  const auto found = hashes.find(text);
  return found == hashes.end() ? "" : found->second;
}

struct ServerFacts {
  std::string info;
  std::vector<std::string> config = {};  // Names and values, for each CONFIG GET.
  std::int64_t unix_us = 0;
  bool has_scripts = true;

  std::string ReplyTo(const CommandWords& command) const {
    if (command[0] == "INFO") return Bulk(info);
    if (command[0] == "TIME") {
      return "*2\r\n" + Bulk(std::to_string(unix_us / 1'000'000)) +
             Bulk(std::to_string(unix_us % 1'000'000));
    }
    if (command[0] == "EVALSHA" && command[1] == kReceiptScript.sha1) {
      return has_scripts ? ":1\r\n" : "-NOSCRIPT No matching script.\r\n";
    }
    if (command[0] == "SCRIPT") return Bulk(HashOfHandshakeScript(command.back()));
    if (command[0] != "CONFIG") return ":0\r\n";
    std::string reply = "*" + std::to_string(config.size()) + "\r\n";
    for (const std::string& word : config) reply += Bulk(word);
    return reply;
  }
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_CORE_FAKE_LINK_H_

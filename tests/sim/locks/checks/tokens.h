// Records the issued fencing tokens and checks their order.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_CHECKS_TOKENS_H_
#define HOLDFAST_TESTS_SIM_LOCKS_CHECKS_TOKENS_H_

#include "sim/locks/checks/role.h"

namespace holdfast::core {

class Tokens {
 public:
  // Called before an attempt's first message. The attempt's token must exceed all tokens issued so
  // far.
  void Begin(std::string_view nonce) { attempts_.try_emplace(std::string(nonce), *this); }

  // Records that the attempt got `token` for `name`. Returns the violation, or "". `known` says
  // that the nodes will not forget the token. Only holders that may share the lock may share a
  // token.
  std::string Finish(std::string_view nonce, std::string_view name, std::int64_t token,
                     bool known = true, Role role = {}) {
    const auto attempt = attempts_.find(nonce);
    if (attempt == attempts_.end()) return "a lock that was never asked for";
    if (token <= 0) return "no token";
    if (attempt->second.history != history_) return "";
    const auto& before = attempt->second.largest;
    const auto largest = before.find(name);
    if (largest != before.end() && token <= largest->second) {
      return Text(name, token) + ", after " + std::to_string(largest->second);
    }
    if (!known) return "";
    std::vector<Role>& others = given_[{std::string(name), token}];
    for (const Role& other : others) {
      if (role.Excludes(other)) return Text(name, token) + ", twice";
    }
    others.push_back(role);
    std::int64_t& mine = largest_[std::string(name)];
    mine = std::max(mine, token);
    return "";
  }

  // The largest comparable token of each name.
  using Largest = std::map<std::string, std::int64_t, std::less<>>;
  const Largest& largest() const { return largest_; }

  // Whether that attempt began after the last Forget.
  bool IsOfThisHistory(std::string_view nonce) const {
    const auto attempt = attempts_.find(nonce);
    return attempt != attempts_.end() && attempt->second.history == history_;
  }
  std::uint64_t history() const { return history_; }

  // The nodes forgot more than they can make up for: tokens begin anew, and those of attempts that
  // are under way are not to be compared.
  void Forget() {
    ++history_;
    largest_.clear();
    given_.clear();
  }

 private:
  struct Attempt {
    explicit Attempt(const Tokens& tokens) : history(tokens.history_), largest(tokens.largest_) {}

    std::uint64_t history;
    Largest largest;  // The largest tokens when the attempt began.
  };

  static std::string Text(std::string_view name, std::int64_t token) {
    return std::string(name) + " got the token " + std::to_string(token);
  }

  std::uint64_t history_ = 0;
  Largest largest_;
  std::map<std::pair<std::string, std::int64_t>, std::vector<Role>> given_;
  std::map<std::string, Attempt, std::less<>> attempts_;  // By nonce.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_CHECKS_TOKENS_H_

#include "testing/model/redis_model.h"

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <utility>

#include "base/text.h"
#include "redis/core/resp.h"

namespace holdfast::core {
namespace {

constexpr std::string_view kNoInteger = "ERR value is not an integer or out of range";

bool EqualsIgnoringCase(std::string_view a, std::string_view b) {
  return std::ranges::equal(
      a, b, [](unsigned char x, unsigned char y) { return std::toupper(x) == std::toupper(y); });
}

// As strict as Redis: no sign for plus, no leading zeros or spaces.
std::optional<std::int64_t> StrictInteger(std::string_view text) {
  const auto value = ParseNumber<std::int64_t>(text);
  return value && Digits(*value).view() == text ? value : std::nullopt;
}

}  // namespace

void RedisModel::NotModelled(std::string_view what) {
  throw std::domain_error("the in-memory model of Redis does not know " + Printable(what));
}

void RedisModel::Call::AnswerError(std::string_view text) const {
  reply.AddText(Reply::kNone, ReplyType::kError, text);
}
void RedisModel::Call::AnswerStatus(std::string_view text) const {
  reply.AddText(Reply::kNone, ReplyType::kStatus, text);
}
void RedisModel::Call::AnswerInteger(std::int64_t value) const {
  reply.AddInteger(Reply::kNone, value);
}
void RedisModel::Call::AnswerNil() const { reply.AddNil(Reply::kNone); }
void RedisModel::Call::AnswerString(std::string_view text) const {
  reply.AddText(Reply::kNone, ReplyType::kString, text);
}

RedisModel::RedisModel(std::uint64_t id) : id_(id) { ChangeRunId(); }

void RedisModel::Flush() {
  entries_.clear();
  ++flushes_;
}

void RedisModel::Restart() {
  flushes_ = evictions_ = 0;
  other_commands_.clear();
  ChangeRunId();
}

void RedisModel::RestartEmpty() { RestartFrom({}); }

void RedisModel::RestartFrom(Entries saved) {
  entries_ = std::move(saved);
  Restart();
}

void RedisModel::ChangeRunId() {
  char digits[41];
  snprintf(digits, sizeof digits, "%024llx%016x", static_cast<unsigned long long>(id_), ++starts_);
  run_id_ = digits;
}

const RedisModel::Entries& RedisModel::Live(std::int64_t now_us) {
  std::erase_if(entries_, [now_ms = now_us / 1000](const auto& entry) {
    return now_ms > entry.second.expires_ms;
  });
  return entries_;
}

const RedisModel::Command* RedisModel::FindCommand(std::string_view name) {
  // The most used commands come first, because a simulation mostly executes commands.
  static constexpr Command kCommands[] = {{"GET", 2, &RedisModel::Get},
                                          {"TIME", 1, &RedisModel::Time},
                                          {"MGET", -2, &RedisModel::MGet},
                                          {"HMGET", -3, &RedisModel::HMGet},
                                          {"SET", -3, &RedisModel::Set},
                                          {"PTTL", 2, &RedisModel::PTtl},
                                          {"DEL", -2, &RedisModel::Del},
                                          {"HGET", 3, &RedisModel::HGet},
                                          {"HSET", -4, &RedisModel::HSet},
                                          {"PEXPIRE", -3, &RedisModel::PExpire},
                                          {"TYPE", 2, &RedisModel::Type},
                                          {"EXISTS", -2, &RedisModel::Exists},
                                          {"ZRANGE", -4, &RedisModel::ZRange},
                                          {"ZREM", -3, &RedisModel::ZRem},
                                          {"ZADD", -4, &RedisModel::ZAdd},
                                          {"ZRANK", 3, &RedisModel::ZRank},
                                          {"HDEL", -3, &RedisModel::HDel},
                                          {"HGETALL", 2, &RedisModel::HGetAll},
                                          {"PUBLISH", 3, &RedisModel::Publish},
                                          {"SPUBLISH", 3, &RedisModel::Publish},
                                          {"PUBSUB", -2, &RedisModel::PubSub},
                                          {"INFO", -1, &RedisModel::Info},
                                          {"FLUSHALL", -1, &RedisModel::FlushAll},
                                          {"GETRANGE", 4, &RedisModel::GetRange},
                                          {"SETRANGE", 4, &RedisModel::SetRange},
                                          {"UNLINK", -2, &RedisModel::Del},
                                          {"MSET", -3, &RedisModel::MSet},
                                          {"INCRBY", 3, &RedisModel::IncrBy},
                                          {"PERSIST", 2, &RedisModel::Persist},
                                          {"PEXPIREAT", -3, &RedisModel::PExpire},
                                          {"SCAN", -2, &RedisModel::Scan}};
  const auto* found = std::find_if(std::begin(kCommands), std::end(kCommands),
                                   [name](const Command& command) { return command.name == name; });
  if (found != std::end(kCommands)) return found;
  found = std::find_if(std::begin(kCommands), std::end(kCommands), [name](const Command& command) {
    return EqualsIgnoringCase(command.name, name);
  });
  return found == std::end(kCommands) ? nullptr : found;
}

bool RedisModel::Refuses(std::string_view command, Words arguments, Reply& reply) const {
  const std::string_view error = refuser_ ? refuser_(command, arguments) : "";
  if (!error.empty()) reply.AddText(Reply::kNone, ReplyType::kError, error);
  return !error.empty();
}

void RedisModel::Execute(Words argv, std::int64_t now_us, Reply& reply, Caller caller) try {
  reply.Clear();
  if (caller == Caller::kScript && Refuses(argv[0], argv.subspan(1), reply)) return;
  const Call call{argv, now_us, reply};
  const Command* command = FindCommand(argv[0]);
  if (command == nullptr) NotModelled(argv[0]);
  const int count = static_cast<int>(argv.size());
  if (command->arity < 0 ? count >= -command->arity : count == command->arity) {
    return (this->*command->run)(call);
  }
  if (caller == Caller::kScript) {
    return call.AnswerError("ERR Wrong number of args calling Redis command from script");
  }
  std::string name(command->name);
  std::ranges::transform(name, name.begin(), [](unsigned char c) { return tolower(c); });
  call.AnswerError("ERR wrong number of arguments for '" + name + "' command");
} catch (const std::domain_error& unknown) {
  reply.Clear();
  reply.AddText(Reply::kNone, ReplyType::kError, std::string("ERR ") + unknown.what());
  if (tolerates_unknown_) return;
  std::fprintf(stderr, "%s\n", unknown.what());
  std::abort();
}

RedisModel::Entry* RedisModel::Find(std::string_view key, std::int64_t now_ms) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return nullptr;
  if (now_ms <= found->second.expires_ms) return &found->second;
  entries_.erase(found);
  return nullptr;
}

const std::string* RedisModel::Peek(std::string_view key, std::int64_t now_ms) const {
  const auto found = entries_.find(key);
  if (found == entries_.end() || now_ms > found->second.expires_ms) return nullptr;
  return std::get_if<std::string>(&found->second.value);
}

void RedisModel::Time(const Call& call) {
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  call.reply.AddText(array, ReplyType::kString, Digits(call.now_us / 1'000'000).view());
  call.reply.AddText(array, ReplyType::kString, Digits(call.now_us % 1'000'000).view());
}

// Only what the scripts look at.
void RedisModel::Info(const Call& call) {
  const std::string_view section = call.argv.size() == 2 ? call.argv[1] : std::string_view();
  std::string text;
  const auto add = [&text](std::string_view name, std::string_view value) {
    text.append(name).append(":").append(value).append("\r\n");
  };
  if (section.empty() || section == "replication") {
    text = "# Server\r\n";
    add("run_id", run_id_);
    add("uptime_in_seconds", Digits((call.now_us - started_at_us_) / 1'000'000).view());
    add("evicted_keys", Digits(evictions_).view());
    if (replication_info_) {
      text += replication_info_();
    } else {
      add("role", "master");
      add("connected_slaves", followed_ ? "1" : "0");
      add("second_repl_offset", "-1");
      add("repl_backlog_active", followed_ ? "1" : "0");
    }
    return call.AnswerString(text);
  }
  if (section != "commandstats") NotModelled("this section of INFO");
  text = "# Commandstats\r\n";
  if (flushes_ > 0) add("cmdstat_flushall", "calls=" + std::to_string(flushes_) + ",usec=1");
  for (const std::string& name : other_commands_) add("cmdstat_" + name, "calls=1,usec=1");
  call.AnswerString(text);
}

// --- Keys -------------------------------------------------------------------------------------

void RedisModel::Del(const Call& call) {
  std::int64_t deleted = 0;
  for (const std::string_view key : call.argv.subspan(1)) {
    if (Find(key, call.now_ms()) == nullptr) continue;
    entries_.erase(entries_.find(key));
    ++deleted;
  }
  call.AnswerInteger(deleted);
}

void RedisModel::Exists(const Call& call) {
  const Words keys = call.argv.subspan(1);
  call.AnswerInteger(std::ranges::count_if(
      keys, [&](std::string_view key) { return Find(key, call.now_ms()) != nullptr; }));
}

void RedisModel::FlushAll(const Call& call) {
  if (call.argv.size() > 1) NotModelled("options of FLUSHALL");
  Flush();
  call.AnswerStatus("OK");
}

void RedisModel::Type(const Call& call) {
  const Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) return call.AnswerStatus("none");
  static constexpr const char* kTypes[] = {"string", "hash", "zset"};
  call.AnswerStatus(kTypes[entry->value.index()]);
}

void RedisModel::PTtl(const Call& call) {
  const Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) return call.AnswerInteger(-2);
  if (entry->expires_ms == kForever) return call.AnswerInteger(-1);
  call.AnswerInteger(entry->expires_ms - call.now_ms());
}

void RedisModel::PExpire(const Call& call) {
  if (call.argv.size() > 3) NotModelled("options of PEXPIRE");
  const auto ttl_ms = StrictInteger(call.argv[2]);
  if (!ttl_ms) return call.AnswerError(kNoInteger);
  const std::int64_t from = EqualsIgnoringCase(call.argv[0], "PEXPIREAT") ? 0 : call.now_ms();
  if (*ttl_ms > kForever - from) {
    return call.AnswerError("ERR invalid expire time in 'pexpire' command");
  }
  Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) return call.AnswerInteger(0);
  entry->expires_ms = from + *ttl_ms;
  if (entry->expires_ms <= call.now_ms()) entries_.erase(entries_.find(call.argv[1]));
  call.AnswerInteger(1);
}

void RedisModel::Persist(const Call& call) {
  Entry* entry = Find(call.argv[1], call.now_ms());
  const bool had_ttl = entry != nullptr && entry->expires_ms != kForever;
  if (had_ttl) entry->expires_ms = kForever;
  call.AnswerInteger(had_ttl ? 1 : 0);
}

// --- Strings ----------------------------------------------------------------------------------

void RedisModel::Get(const Call& call) {
  const Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) return call.AnswerNil();
  const auto* text = std::get_if<std::string>(&entry->value);
  if (text == nullptr) return call.AnswerError(kWrongType);
  call.AnswerString(*text);
}

void RedisModel::GetRange(const Call& call) {
  const auto last = ParseNumber<std::size_t>(call.argv[3]);
  if (call.argv[2] != "0" || !last) NotModelled("GETRANGE that is not a prefix");
  const Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) return call.AnswerString("");
  const auto* text = std::get_if<std::string>(&entry->value);
  if (text == nullptr) return call.AnswerError(kWrongType);
  call.AnswerString(text->substr(0, *last + 1));
}

void RedisModel::SetRange(const Call& call) {
  const auto offset = StrictInteger(call.argv[2]);
  if (!offset) return call.AnswerError(kNoInteger);
  if (*offset < 0) return call.AnswerError("ERR offset is out of range");
  Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) NotModelled("SETRANGE that creates a key");
  auto* text = std::get_if<std::string>(&entry->value);
  if (text == nullptr) return call.AnswerError(kWrongType);
  const std::string_view part = call.argv[3];
  if (*offset > std::ssize(*text) - std::ssize(part)) NotModelled("SETRANGE beyond the end");
  text->replace(static_cast<std::size_t>(*offset), part.size(), part);
  call.AnswerInteger(std::ssize(*text));
}

void RedisModel::MGet(const Call& call) {
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  for (const std::string_view key : call.argv.subspan(1)) {
    const Entry* entry = Find(key, call.now_ms());
    const auto* text = entry == nullptr ? nullptr : std::get_if<std::string>(&entry->value);
    if (text == nullptr) {
      call.reply.AddNil(array);
    } else {
      call.reply.AddText(array, ReplyType::kString, *text);
    }
  }
}

void RedisModel::MSet(const Call& call) {
  if (call.argv.size() % 2 == 0) {
    return call.AnswerError("ERR wrong number of arguments for 'mset' command");
  }
  for (std::size_t i = 1; i < call.argv.size(); i += 2) {
    entries_[std::string(call.argv[i])] = {std::string(call.argv[i + 1])};
  }
  call.AnswerStatus("OK");
}

void RedisModel::IncrBy(const Call& call) {
  const auto step = StrictInteger(call.argv[2]);
  if (!step) return call.AnswerError(kNoInteger);
  Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry == nullptr) entry = &(entries_[std::string(call.argv[1])] = {std::string("0")});
  auto* text = std::get_if<std::string>(&entry->value);
  if (text == nullptr) return call.AnswerError(kWrongType);
  const auto before = StrictInteger(*text);
  if (!before) return call.AnswerError(kNoInteger);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*before, *step, &sum)) {
    return call.AnswerError("ERR increment or decrement would overflow");
  }
  *text = std::to_string(sum);
  call.AnswerInteger(sum);
}

struct RedisModel::SetOptions {
  bool only_if_absent = false;
  bool only_if_present = false;
  bool keeps_ttl = false;
  std::int64_t ttl_from_ms = 0;
  std::optional<std::string_view> ttl_ms;
};

bool RedisModel::ReadSetOptions(const Call& call, SetOptions& options) {
  for (std::size_t i = 3; i < call.argv.size(); ++i) {
    if (EqualsIgnoringCase(call.argv[i], "NX")) {
      options.only_if_absent = true;
    } else if (EqualsIgnoringCase(call.argv[i], "PX") || EqualsIgnoringCase(call.argv[i], "PXAT")) {
      if (i + 1 == call.argv.size()) return false;
      options.ttl_from_ms = EqualsIgnoringCase(call.argv[i], "PX") ? call.now_ms() : 0;
      options.ttl_ms = call.argv[++i];
    } else if (EqualsIgnoringCase(call.argv[i], "XX")) {
      options.only_if_present = true;
    } else if (EqualsIgnoringCase(call.argv[i], "KEEPTTL")) {
      options.keeps_ttl = true;
    } else {
      NotModelled("this option of SET: " + std::string(call.argv[i]));
    }
  }
  return true;
}

void RedisModel::Set(const Call& call) {
  SetOptions options;
  if (!ReadSetOptions(call, options)) return call.AnswerError("ERR syntax error");
  std::int64_t expires_ms = kForever;
  if (options.ttl_ms) {
    const auto ttl_ms = StrictInteger(*options.ttl_ms);
    if (!ttl_ms) return call.AnswerError(kNoInteger);
    if (*ttl_ms <= 0 || *ttl_ms > kForever - options.ttl_from_ms) {
      return call.AnswerError("ERR invalid expire time in 'set' command");
    }
    expires_ms = options.ttl_from_ms + *ttl_ms;
  }
  Entry* entry = Find(call.argv[1], call.now_ms());
  if (entry != nullptr ? options.only_if_absent : options.only_if_present) return call.AnswerNil();
  if (entry == nullptr) entry = &entries_[std::string(call.argv[1])];
  *entry = {std::string(call.argv[2]), options.keeps_ttl ? entry->expires_ms : expires_ms};
  call.AnswerStatus("OK");
}

// --- Hashes -----------------------------------------------------------------------------------

// Replies with an error and returns false if the key is not a hash. `hash` is null for a missing
// key.
bool RedisModel::FindHash(const Call& call, Hash*& hash) {
  Entry* entry = Find(call.argv[1], call.now_ms());
  hash = entry == nullptr ? nullptr : std::get_if<Hash>(&entry->value);
  if (entry == nullptr || hash != nullptr) return true;
  call.AnswerError(kWrongType);
  return false;
}

void RedisModel::HGet(const Call& call) {
  Hash* hash = nullptr;
  if (!FindHash(call, hash)) return;
  if (hash == nullptr) return call.AnswerNil();
  const auto field = hash->find(call.argv[2]);
  if (field == hash->end()) return call.AnswerNil();
  call.AnswerString(field->second);
}

void RedisModel::HMGet(const Call& call) {
  Hash* hash = nullptr;
  if (!FindHash(call, hash)) return;
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  for (const std::string_view name : call.argv.subspan(2)) {
    const Hash::const_iterator field = hash == nullptr ? Hash::const_iterator() : hash->find(name);
    if (hash == nullptr || field == hash->end()) {
      call.reply.AddNil(array);
    } else {
      call.reply.AddText(array, ReplyType::kString, field->second);
    }
  }
}

void RedisModel::HSet(const Call& call) {
  if (call.argv.size() % 2 != 0) {
    return call.AnswerError("ERR wrong number of arguments for 'hset' command");
  }
  Hash* hash = nullptr;
  if (!FindHash(call, hash)) return;
  if (hash == nullptr) {
    hash = &entries_[std::string(call.argv[1])].value.emplace<Hash>();
  }
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.argv.size(); i += 2) {
    added += hash->insert_or_assign(std::string(call.argv[i]), call.argv[i + 1]).second ? 1 : 0;
  }
  call.AnswerInteger(added);
}

void RedisModel::HDel(const Call& call) {
  Hash* hash = nullptr;
  if (!FindHash(call, hash)) return;
  if (hash == nullptr) return call.AnswerInteger(0);
  const auto before = std::ssize(*hash);
  for (const std::string_view name : call.argv.subspan(2)) hash->erase(std::string(name));
  call.AnswerInteger(before - std::ssize(*hash));
  if (hash->empty()) entries_.erase(entries_.find(call.argv[1]));
}

// By name. Redis promises no order.
void RedisModel::HGetAll(const Call& call) {
  Hash* hash = nullptr;
  if (!FindHash(call, hash)) return;
  const std::size_t array = call.reply.AddArray(Reply::kNone);
  if (hash == nullptr) return;
  for (const auto& [name, value] : *hash) {
    call.reply.AddText(array, ReplyType::kString, name);
    call.reply.AddText(array, ReplyType::kString, value);
  }
}

void AppendReply(std::string& out, ReplyView reply) {
  switch (reply.type()) {
    case ReplyType::kNil:
      out += "$-1";
      break;
    case ReplyType::kInteger:
      out += ":" + std::to_string(reply.integer());
      break;
    case ReplyType::kStatus:
    case ReplyType::kError:
      out.append(reply.is_error() ? "-" : "+").append(reply.text());
      break;
    case ReplyType::kString:
      return AppendArguments(out, {{reply.text()}});
    case ReplyType::kArray:
      AppendCount(out, reply.size());
      for (const ReplyView element : reply) AppendReply(out, element);
      return;
  }
  out += "\r\n";
}

}  // namespace holdfast::core

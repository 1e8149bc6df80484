#include "redis/core/cluster/command_table.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/text.h"
#include "redis/core/slots.h"

namespace holdfast::core {
namespace {

constexpr KeyPositions kFirstWord = {KeyFinder::kRange, 1, 1, 1};
constexpr KeyPositions kSecondWord = {KeyFinder::kRange, 2, 2, 1};
constexpr KeyPositions kTwoWords = {KeyFinder::kRange, 1, 2, 1};
constexpr KeyPositions kAllWords = {KeyFinder::kRange, 1, -1, 1};
constexpr KeyPositions kAllButFirst = {KeyFinder::kRange, 2, -1, 1};
constexpr KeyPositions kAllButLast = {KeyFinder::kRange, 1, -2, 1};
constexpr KeyPositions kPairs = {KeyFinder::kRange, 1, -1, 2};
constexpr KeyPositions kCountFirst = {KeyFinder::kCounted, 1, 0, 1};
constexpr KeyPositions kCountSecond = {KeyFinder::kCounted, 2, 0, 1};
constexpr KeyPositions kTargetAndCount = {KeyFinder::kCountedAndFirst, 2, 0, 1};

// Longer than every name in the table, so longer words need not be read to their end.
constexpr std::size_t kLongestName = 32;

// Commands with their keys at the same positions.
struct Group {
  KeyPositions keys;
  bool read_only;
  std::string_view names;  // Each name is followed by one space.
};

// Taken from the output of the command COMMAND.
constexpr Group kCommandGroups[] = {
    {kFirstWord, false,
     "append bitfield decr decrby expire expireat geoadd getdel getex getset hdel hincrby "
     "hincrbyfloat hmset hset hsetnx incr incrby incrbyfloat linsert lpop lpush lpushx lrem lset "
     "ltrim move persist pexpire pexpireat pfadd psetex restore restore-asking rpop rpush rpushx "
     "sadd set setbit setex setnx setrange spop spublish srem xack xadd xautoclaim xclaim xdel "
     "xsetid xtrim zadd zincrby zpopmax zpopmin zrem zremrangebylex zremrangebyrank "
     "zremrangebyscore "},
    {kFirstWord, true,
     "bitcount bitfield_ro bitpos dump expiretime geodist geohash geopos georadius_ro "
     "georadiusbymember_ro geosearch get getbit getrange hexists hget hgetall hkeys hlen hmget "
     "hrandfield hscan hstrlen hvals lindex llen lpos lrange pexpiretime pttl scard sismember "
     "smembers smismember srandmember sscan strlen substr ttl type xlen xpending xrange xrevrange "
     "zcard zcount zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange "
     "zrevrangebylex zrevrangebyscore zrevrank zscan zscore "},
    {kTwoWords, false,
     "blmove brpoplpush copy geosearchstore lmove rename renamenx rpoplpush smove zrangestore "},
    {kTwoWords, true, "lcs "},
    {kAllWords, false,
     "del pfmerge sdiffstore sinterstore ssubscribe sunionstore sunsubscribe unlink watch "},
    {kAllWords, true, "exists mget pfcount sdiff sinter sunion touch "},
    {kAllButLast, false, "blpop brpop bzpopmax bzpopmin "},
    {kAllButFirst, false, "bitop "},
    {kPairs, false, "mset msetnx "},
    {kSecondWord, false,
     "pfdebug xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy "
     "xgroup|setid "},
    {kSecondWord, true,
     "memory|usage object|encoding object|freq object|idletime object|refcount xinfo|consumers "
     "xinfo|groups xinfo|stream "},
    {{KeyFinder::kContainer}, false, "memory object xgroup xinfo "},
    {kCountFirst, false, "lmpop zmpop "},
    {kCountFirst, true, "sintercard zdiff zinter zintercard zunion "},
    {kCountSecond, false, "blmpop bzmpop eval evalsha fcall "},
    {kCountSecond, true, "eval_ro evalsha_ro fcall_ro "},
    {kTargetAndCount, false, "zdiffstore zinterstore zunionstore "},
    {{KeyFinder::kStreams}, false, "xreadgroup "},
    {{KeyFinder::kStreams}, true, "xread "},
    {{KeyFinder::kSort}, false, "sort "},
    {{KeyFinder::kSort}, true, "sort_ro "},
    {{KeyFinder::kGeoRadius}, false, "georadius georadiusbymember "},
    {{KeyFinder::kMigrate}, false, "migrate "},
    {{}, true, "dbsize keys lolwut randomkey scan "},
    {{},
     false,
     "acl asking auth bgrewriteaof bgsave client cluster command config debug discard echo exec "
     "failover flushall flushdb function hello info lastsave latency module monitor multi "
     "pfselftest ping psubscribe psync publish pubsub punsubscribe quit readonly readwrite "
     "replconf replicaof reset role save script select shutdown slaveof slowlog subscribe swapdb "
     "sync time unsubscribe unwatch wait waitaof "},
};

// Within a transaction, these return at once instead of waiting.
constexpr std::string_view kBlocking[] = {"blmove",     "blmpop",  "blpop",    "brpop",
                                          "brpoplpush", "bzmpop",  "bzpopmax", "bzpopmin",
                                          "wait",       "waitaof", "xread",    "xreadgroup"};

consteval std::size_t CountNames() {
  std::size_t names = 0;
  for (const Group& group : kCommandGroups) {
    names += static_cast<std::size_t>(std::ranges::count(group.names, ' '));
  }
  return names;
}

// By size first, which decides most comparisons.
constexpr bool ByName(const CommandRow& a, const CommandRow& b) {
  return a.name.size() != b.name.size() ? a.name.size() < b.name.size() : a.name < b.name;
}

consteval std::array<CommandRow, CountNames()> MakeTable() {
  std::array<CommandRow, CountNames()> table{};
  std::size_t row = 0;
  for (const Group& group : kCommandGroups) {
    for (std::string_view rest = group.names; !rest.empty();) {
      const std::size_t end = rest.find(' ');
      const std::string_view name = rest.substr(0, end);
      table[row++] = {name, group.keys, group.read_only, std::ranges::contains(kBlocking, name)};
      rest.remove_prefix(end + 1);
    }
  }
  std::ranges::sort(table, ByName);
  return table;
}

constexpr std::array<CommandRow, CountNames()> kTable = MakeTable();

const CommandRow* Find(std::string_view name) {
  const CommandRow wanted = {.name = name};
  const auto row = std::ranges::lower_bound(kTable, wanted, ByName);
  return row != kTable.end() && row->name == name ? &*row : nullptr;
}

using CommandWords = std::span<const std::string_view>;

// The part of a key that an error shows.
constexpr std::size_t kShownKeyBytes = 60;

// An option of a command, and the number of words that follow it.
struct Option {
  std::string_view name;
  std::size_t words;
};

// The number of words of the option that `word` is; 0 if it is none of `options`.
std::size_t OptionWords(std::string_view word, std::span<const Option> options) {
  for (const Option& option : options) {
    if (IsWord(word, option.name)) return 1 + option.words;
  }
  return 0;
}

CommandKeys Range(const KeyPositions& keys, CommandWords words) {
  const auto size = static_cast<std::ptrdiff_t>(words.size());
  const std::ptrdiff_t last = keys.last < 0 ? size + keys.last : keys.last;
  const std::ptrdiff_t end = std::min(last + 1, size);
  CommandKeys found;
  for (std::ptrdiff_t i = 0; keys.first + i < end; i += keys.step) {
    found.push_back(words[static_cast<std::size_t>(keys.first + i)]);
  }
  return found;
}

CommandKeys Counted(std::size_t at, CommandWords words) {
  if (at >= words.size()) return {};
  const CommandWords rest = words.subspan(at + 1);
  const auto count = ParseNumber<std::size_t>(words[at]);
  if (!count || *count > rest.size()) return {};
  return {rest.begin(), rest.begin() + static_cast<std::ptrdiff_t>(*count)};
}

CommandKeys CountedAndFirst(std::size_t at, CommandWords words) {
  CommandKeys keys = Counted(at, words);
  if (words.size() > 1) keys.push_back(words[1]);
  return keys;
}

// XREAD [COUNT n] [BLOCK ms] STREAMS key… id…
CommandKeys Streams(CommandWords words) {
  static constexpr Option kOptions[] = {{"count", 1}, {"block", 1}, {"group", 2}, {"noack", 0}};
  std::size_t i = 1;
  while (i < words.size() && !IsWord(words[i], "streams")) {
    const std::size_t skip = OptionWords(words[i], kOptions);
    if (skip == 0) return {};
    i += skip;
  }
  if (i >= words.size()) return {};
  const CommandWords keys = words.subspan(i + 1, (words.size() - i - 1) / 2);
  return {keys.begin(), keys.end()};
}

// The first word, and the last word behind a STORE.
CommandKeys FirstAndStored(CommandWords words, std::size_t stored) {
  CommandKeys keys;
  if (words.size() > 1) keys.push_back(words[1]);
  if (stored != 0) keys.push_back(words[stored]);
  return keys;
}

// SORT key [BY pattern] [LIMIT from count] [GET pattern]… [STORE key] …
CommandKeys Sort(CommandWords words) {
  static constexpr Option kOptions[] = {{"limit", 2}, {"get", 1}, {"by", 1}, {"store", 1}};
  std::size_t stored = 0;
  for (std::size_t i = 2; i < words.size();) {
    if (IsWord(words[i], "store") && i + 1 < words.size()) stored = i + 1;
    i += std::max<std::size_t>(OptionWords(words[i], kOptions), 1);
  }
  return FirstAndStored(words, stored);
}

// GEORADIUS key longitude latitude radius unit […] [STORE key] [STOREDIST key]
CommandKeys GeoRadius(CommandWords words) {
  std::size_t stored = 0;
  for (std::size_t i = 5; i + 1 < words.size(); ++i) {
    if (IsWord(words[i], "store") || IsWord(words[i], "storedist")) stored = ++i;
  }
  return FirstAndStored(words, stored);
}

// MIGRATE host port key|"" database timeout [COPY] [REPLACE] [AUTH …] [KEYS key…]
CommandKeys Migrate(CommandWords words) {
  static constexpr Option kOptions[] = {{"copy", 0}, {"replace", 0}, {"auth", 1}, {"auth2", 2}};
  if (words.size() < 4) return {};
  if (!words[3].empty()) return {words[3]};
  for (std::size_t i = 6; i < words.size();) {
    if (IsWord(words[i], "keys")) {
      const CommandWords keys = words.subspan(i + 1);
      return {keys.begin(), keys.end()};
    }
    i += std::max<std::size_t>(OptionWords(words[i], kOptions), 1);
  }
  return {};
}

CommandKeys FindKeys(const KeyPositions& keys, CommandWords words) {
  switch (keys.finder) {
    case KeyFinder::kNone:
    case KeyFinder::kContainer:
      break;
    case KeyFinder::kRange:
      return Range(keys, words);
    case KeyFinder::kCounted:
      return Counted(static_cast<std::size_t>(keys.first), words);
    case KeyFinder::kCountedAndFirst:
      return CountedAndFirst(static_cast<std::size_t>(keys.first), words);
    case KeyFinder::kStreams:
      return Streams(words);
    case KeyFinder::kSort:
      return Sort(words);
    case KeyFinder::kGeoRadius:
      return GeoRadius(words);
    case KeyFinder::kMigrate:
      return Migrate(words);
  }
  return {};
}

std::string ShowKey(std::string_view key, std::uint16_t slot) {
  return "'" + Printable(key, kShownKeyBytes) + "' is in slot " + std::to_string(slot);
}

absl::Status CrossSlot(std::string_view command, std::string_view a, std::string_view b) {
  return InvalidArgument("CROSSSLOT the keys of " + Printable(command, kShownKeyBytes) +
                         " are not all in one slot: " + ShowKey(a, SlotOf(a)) + ", " +
                         ShowKey(b, SlotOf(b)) + " (a hash tag, {...}, keeps keys together)");
}

struct Refusal {
  std::string_view name;
  std::string_view subcommand;  // Empty: the whole command is refused.
  std::string_view reason;
};

constexpr std::string_view kSubscribe = "it needs a connection of its own: use Redis::Subscribe";
constexpr std::string_view kTransaction =
    "other commands would fall into the transaction: use Redis::Transaction";
constexpr std::string_view kLogin = "set the user and the password in the options";
constexpr std::string_view kOwnConnection =
    "its replies come unasked: it needs a connection of its own";
constexpr std::string_view kCluster = "the client itself sends it where it is needed";

constexpr Refusal kForbidden[] = {
    {"subscribe", "", kSubscribe},
    {"psubscribe", "", kSubscribe},
    {"ssubscribe", "", kSubscribe},
    {"unsubscribe", "", kSubscribe},
    {"punsubscribe", "", kSubscribe},
    {"sunsubscribe", "", kSubscribe},
    {"multi", "", kTransaction},
    {"exec", "", kTransaction},
    {"discard", "", kTransaction},
    {"watch", "", kTransaction},
    {"unwatch", "", kTransaction},
    {"auth", "", kLogin},
    {"hello", "", "the protocol is RESP2; set the user, password and name in the options"},
    {"select", "", "set the database in the options"},
    {"reset", "", "it would log the connection out"},
    {"quit", "", "use Redis::Quit"},
    {"monitor", "", kOwnConnection},
    {"sync", "", kOwnConnection},
    {"psync", "", kOwnConnection},
    {"replconf", "", "it would make the connection a replica's"},
    {"asking", "", kCluster},
    {"readonly", "", kCluster},
    {"readwrite", "", kCluster},
    {"client", "reply", "replies would be missing"},
    {"client", "tracking", "its messages need a connection of their own"},
    {"client", "caching", "it belongs to CLIENT TRACKING, which is not used here"},
    {"client", "no-touch", "it would change what the commands of others do"},
    {"script", "debug", "it would turn the connection into a debugger's"},
};

bool Matches(const Refusal& refusal, std::span<const std::string_view> words) {
  if (!IsWord(words[0], refusal.name)) return false;
  return refusal.subcommand.empty() || (words.size() > 1 && IsWord(words[1], refusal.subcommand));
}

// These are about all keys, or about all earlier writes of the client.
constexpr std::string_view kForAllMasters[] = {"dbsize",    "flushall", "flushdb", "keys",
                                               "randomkey", "scan",     "wait",    "waitaof"};

}  // namespace

const CommandRow* FindCommand(std::span<const std::string_view> words) {
  if (words.empty()) return nullptr;
  std::string name = absl::AsciiStrToLower(ToAbsl(words[0].substr(0, kLongestName)));
  const CommandRow* row = Find(name);
  if (row == nullptr || row->keys.finder != KeyFinder::kContainer || words.size() < 2) return row;
  name += "|" + absl::AsciiStrToLower(ToAbsl(words[1].substr(0, kLongestName)));
  const CommandRow* subcommand = Find(name);
  return subcommand != nullptr ? subcommand : row;
}

bool IsWord(std::string_view word, std::string_view other) {
  return word.size() == other.size() && absl::EqualsIgnoreCase(ToAbsl(word), ToAbsl(other));
}

CommandKeys KeysOf(std::span<const std::string_view> words) { return TraitsOf(words).keys; }

CommandTraits TraitsOf(std::span<const std::string_view> words) {
  const CommandRow* row = FindCommand(words);
  if (row == nullptr) return {.keys = FindKeys(kFirstWord, words)};
  return {.keys = FindKeys(row->keys, words),
          .is_read_only = row->read_only,
          .fits_into_transaction = !row->may_block};
}

bool IsScript(std::string_view name) {
  return absl::StartsWithIgnoreCase(ToAbsl(name), "eval") ||
         absl::StartsWithIgnoreCase(ToAbsl(name), "fcall");
}

absl::StatusOr<std::optional<std::uint16_t>> SlotOfCommand(
    std::span<const std::string_view> words) {
  return SlotOfKeys(words.empty() ? "" : words[0], KeysOf(words));
}

absl::StatusOr<std::optional<std::uint16_t>> SlotOfKeys(std::string_view name,
                                                        const CommandKeys& keys) {
  if (keys.empty()) return std::nullopt;
  const std::uint16_t slot = SlotOf(keys.front());
  for (const std::string_view key : std::span(keys).subspan(1)) {
    if (SlotOf(key) != slot) return CrossSlot(name, keys.front(), key);
  }
  return slot;
}

std::string RefusedOnSharedConnection(std::span<const std::string_view> words) {
  if (words.empty()) return "a command has at least one word";
  const auto refusal = std::find_if(std::begin(kForbidden), std::end(kForbidden),
                                    [&](const Refusal& r) { return Matches(r, words); });
  if (refusal == std::end(kForbidden)) return "";
  std::string name(refusal->name);
  if (!refusal->subcommand.empty()) name.append(" ").append(refusal->subcommand);
  return absl::AsciiStrToUpper(name) +
         " cannot be sent on a shared connection: " + std::string(refusal->reason);
}

std::string RefusedOnSeveralMasters(std::string_view name) {
  const auto is_name = [name](std::string_view other) { return IsWord(name, other); };
  if (std::ranges::none_of(kForAllMasters, is_name)) return "";
  return absl::AsciiStrToUpper(ToAbsl(name)) +
         " would reach only one of the cluster's masters: call Nodes(), and send it through the "
         "client of each master";
}

}  // namespace holdfast::core

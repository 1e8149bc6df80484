#include "cache/claim.h"

#include <algorithm>
#include <array>
#include <asio/bind_executor.hpp>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "holdfast/script.h"
#include "net/call_scope.h"
#include "net/clock.h"
#include "net/fork.h"
#include "net/sha1.h"
#include "redis/core/slots.h"

namespace holdfast::detail {
namespace {

// Every computation has the first claim. One that replaces a stale value also has the second.
// Processes of different versions must agree on these names.
constexpr std::string_view kComputeClaim = ":holdfast-compute:";
constexpr std::string_view kRefreshClaim = ":holdfast-refresh:";
static_assert(kComputeClaim.size() == kRefreshClaim.size());

constexpr std::size_t kSlotLetters = 4;

// Writes four bits of `number` into each letter, from '@' to 'O'.
std::string SlotLetters(unsigned number) {
  std::string letters;
  for (std::size_t i = 0; i < kSlotLetters; ++i, number >>= 4) {
    letters += static_cast<char>('@' + (number & 15));
  }
  return letters;
}

// Returns `key`, `kind`, and letters that put the result into the cluster slot of `key`. So a claim
// is below the cache's prefix, where ACLs allow it. A hash tag could not be added to every key.
std::string ClaimOf(std::string_view key, std::string_view kind) {
  // A CRC is linear: other letters flip the same bits of the slot, whatever precedes them.
  using Table = std::array<std::uint16_t, core::kSlots>;
  static constinit net::PerProcess<Table> kept;
  const Table& letters_that_flip = kept.Get([] {
    Table table{};
    const std::uint16_t first = core::SlotOf(SlotLetters(0));
    for (unsigned number = 1U << 16; number-- > 0;) {
      table[core::SlotOf(SlotLetters(number)) ^ first] = static_cast<std::uint16_t>(number);
    }
    return table;
  });
  std::string claim = std::string(key).append(kind).append(SlotLetters(0));
  const std::uint16_t number = letters_that_flip[core::SlotOf(claim) ^ core::SlotOf(key)];
  return claim.replace(claim.size() - kSlotLetters, kSlotLetters, SlotLetters(number));
}

std::string NewClaimToken() { return absl::StrCat(net::RandomNumber(), "-", net::RandomNumber()); }

std::string DigestOf(std::string_view value) {
  const core::Sha1Digits digits = net::Sha1Hex(value);
  return {digits.begin(), digits.end()};
}

// KEYS: the value's key and the claims. ARGV: the token, and to store a value: the SHA-1 of the
// value to replace or '', and the arguments of SET. The value is compared, too, because other
// programs do not revoke claims. Returns how many claims had the token.
const Script& EndClaimScript() {
  static constexpr char kText[] = R"(
    local ours = {}
    for i = 2, #KEYS do
      if redis.call('GET', KEYS[i]) == ARGV[1] then ours[#ours + 1] = KEYS[i] end
    end
    if #ARGV > 1 and #ours == #KEYS - 1 then
      local now = redis.pcall('GET', KEYS[1])
      if not now or (ARGV[2] ~= '' and type(now) == 'string' and redis.sha1hex(now) == ARGV[2]) then
        redis.pcall('SET', KEYS[1], unpack(ARGV, 3))
      end
    end
    if #ours > 0 then redis.pcall('DEL', unpack(ours)) end
    return #ours)";
  static constinit net::PerProcess<Script> script;
  return script.Get([] { return Script(kText); });
}

// KEYS: the claims. ARGV: the token and the ttl. A script, because a user without scripts must not
// take a claim without the lock: StoreWithoutScript cannot tell whose claim it finds.
const Script& TakeFreeClaimScript() {
  static constexpr char kText[] = R"(
    for _, claim in ipairs(KEYS) do
      if redis.call('GET', claim) then return 0 end
    end
    for _, claim in ipairs(KEYS) do redis.call('SET', claim, ARGV[1], 'PX', ARGV[2]) end
    return 1)";
  static constinit net::PerProcess<Script> script;
  return script.Get([] { return Script(kText); });
}

}  // namespace

Claim::Claim(Redis redis, asio::any_io_executor strand, std::string key, const Lookup& found,
             std::chrono::milliseconds ttl)
    : redis_(std::move(redis)),
      strand_(std::move(strand)),
      key_(std::move(key)),
      replaced_sha1_(found.needs_replacement() ? DigestOf(found.stored()) : ""),
      ttl_(ttl),
      token_(NewClaimToken()),
      claims_{ClaimOf(key_, kComputeClaim)} {
  if (found.kind == Lookup::Kind::kStale) claims_.push_back(ClaimOf(key_, kRefreshClaim));
}

void Claim::Take(Done done) {
  const net::CallScope scope;
  Batch batch;
  for (const std::string& claim : claims_) batch.Add({"SET", claim, token_, "PX", ttl_.count()});
  redis_.Pipeline(std::move(batch), [weak = weak_from_this(), done = std::move(done)](
                                        const std::vector<absl::StatusOr<Reply>>& replies) {
    const auto self = weak.lock();
    if (!self) return;
    // If the ACL allows only the key itself, Store relies on the comparison of values.
    if (absl::IsPermissionDenied(replies.front().status())) {
      self->claims_.clear();
    } else {
      self->unconfirmed_ =
          std::ranges::any_of(replies, [](const auto& each) { return !each.ok(); });
    }
    done();
  });
}

void Claim::TakeIfFree(Done done) {
  const net::CallScope scope;
  redis_.Run(TakeFreeClaimScript(), Arguments().AddAll(claims_), Arguments(token_, ttl_.count()),
             [weak = weak_from_this(), done = std::move(done)](const absl::StatusOr<Reply>& reply) {
               const auto self = weak.lock();
               if (!self) return;
               self->unconfirmed_ = !reply.ok() || !reply->is_integer() || reply->integer() != 1;
               done();
             });
}

void Claim::Renew() const {
  if (unconfirmed_) return;
  for (const std::string& claim : claims_) {
    redis_.Execute({"PEXPIRE", claim, ttl_.count()}, [](const absl::StatusOr<Reply>&) {});
  }
}

void Claim::Store(std::string_view value, CacheExpiry expiry, Done done) {
  if (unconfirmed_) return Drop(std::move(done));
  const net::CallScope scope;
  // With EVALSHA, a server that does not know the script would need the value a second time.
  Command eval("EVAL", EndClaimScript().text(), 1 + claims_.size(), key_);
  eval.AddAll(claims_).Add(token_, replaced_sha1_);
  Arguments flags;
  expiry.AddTo(flags);
  auto on_reply = [weak = weak_from_this(), value, flags,
                   done = std::move(done)](const absl::StatusOr<Reply>& reply) mutable {
    const absl::Status& status = reply.status();
    const bool no_scripts = absl::IsPermissionDenied(status) || absl::IsUnimplemented(status);
    const auto self = weak.lock();
    if (!no_scripts || !self) return done();
    if (self->replaced_sha1_.empty()) flags.Add("NX");
    self->StoreWithoutScript(WithValue({"SET", self->key_}, value, flags), done);
  };
  redis_.Execute(WithValue(eval, value, flags), asio::bind_executor(strand_, std::move(on_reply)));
}

// For a user who may not run scripts. The check and the write are one round trip apart.
void Claim::StoreWithoutScript(Command set, Done done) const {
  Batch batch;
  // Checks and ends a claim on the master, with no other permission than that for SET.
  for (const std::string& claim : claims_) batch.Add({"SET", claim, "", "XX", "PX", 1});
  if (!replaced_sha1_.empty()) batch.Add({"GET", key_});
  redis_.Pipeline(
      std::move(batch), [self = shared_from_this(), set = std::move(set), done = std::move(done)](
                            const std::vector<absl::StatusOr<Reply>>& replies) mutable {
        if (!self->AllowStore(replies)) return done();
        self->redis_.Execute(std::move(set), [done](const absl::StatusOr<Reply>&) { done(); });
      });
}

// `replies` are those to the checks of StoreWithoutScript.
bool Claim::AllowStore(std::span<const absl::StatusOr<Reply>> replies) const {
  const auto existed = [](const auto& reply) { return reply.ok() && reply->is_ok(); };
  if (!std::ranges::all_of(replies.first(claims_.size()), existed)) return false;
  if (replaced_sha1_.empty()) return true;
  const absl::StatusOr<Reply>& value = replies.back();
  return value.ok() && (value->is_nil() || DigestOf(value->text()) == replaced_sha1_);
}

void Claim::Drop(Done done) {
  const net::CallScope scope;
  redis_.Run(EndClaimScript(), Arguments(key_).AddAll(claims_), token_,
             [weak = weak_from_this(), done = std::move(done)](const absl::StatusOr<Reply>& reply) {
               const auto self = weak.lock();
               const bool had_claim = self && !self->unconfirmed_ && !self->claims_.empty();
               if (had_claim && reply.ok() && reply->is_integer()) {
                 self->was_revoked_ = reply->integer() < std::ssize(self->claims_);
               }
               done();
             });
}

bool IsClaim(std::string_view key) {
  const std::size_t ending = kComputeClaim.size() + kSlotLetters;
  if (key.size() < ending) return false;
  const std::string_view claimed = key.substr(0, key.size() - ending);
  const std::string_view kind = key.substr(claimed.size(), kComputeClaim.size());
  return (kind == kComputeClaim || kind == kRefreshClaim) && key == ClaimOf(claimed, kind);
}

Command RevokeCommand(const CacheState& cache, CacheWrite write, const Keys& keys) {
  // A user who may remove values has the permission for UNLINK. A user of locks has that for DEL.
  Command revoke(write == CacheWrite::kRemoval ? "UNLINK" : "DEL");
  const std::string_view kind = write == CacheWrite::kExpiry ? kRefreshClaim : kComputeClaim;
  for (const std::string& key : keys.list()) revoke.Add(ClaimOf(cache.KeyOf(key), kind));
  return revoke;
}

}  // namespace holdfast::detail

#include "cache/claim.h"

#include <algorithm>
#include <array>
#include <asio/bind_executor.hpp>
#include <bit>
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

static_assert(kComputeClaim.size() == kRefreshClaim.size());

// A claim ends with letters from '@' to 'O', each of which has four bits of a number.
constexpr std::string_view kLettersOfZero = "@@@@";

// A CRC is linear: other letters flip the same bits of the slot, whatever precedes them. For each
// bit of the slot, this is the smallest number that flips only that bit.
constexpr std::array<std::uint16_t, 14> kNumberThatFlips = {0x88d4, 0x808a, 0x9007, 0x9efb, 0x19a2,
                                                            0x0c93, 0x1184, 0x8eed, 0x1efb, 0x8022,
                                                            0x89c4, 0x82aa, 0x9447, 0x967b};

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

// The letters put the claim into the cluster slot of `key`. So a claim is below the cache's prefix,
// where ACLs allow it. A hash tag could not be added to every key.
std::string ClaimOf(std::string_view key, std::string_view kind) {
  std::string claim =
      absl::StrCat(core::ToAbsl(key), core::ToAbsl(kind), core::ToAbsl(kLettersOfZero));
  unsigned number = 0;
  for (unsigned wrong = core::SlotOf(claim) ^ core::SlotOf(key); wrong != 0; wrong &= wrong - 1) {
    number ^= kNumberThatFlips[static_cast<std::size_t>(std::countr_zero(wrong))];
  }
  for (char& letter : std::span(claim).last(kLettersOfZero.size())) {
    letter = static_cast<char>('@' + (number & 15));
    number >>= 4;
  }
  return claim;
}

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
  eval.AddAll(claims_);
  expiry.AddTo(eval, token_, replaced_sha1_, value);
  auto on_reply = [weak = weak_from_this(), value, expiry,
                   done = std::move(done)](const absl::StatusOr<Reply>& reply) {
    const absl::Status& status = reply.status();
    const bool no_scripts = absl::IsPermissionDenied(status) || absl::IsUnimplemented(status);
    const auto self = weak.lock();
    if (!no_scripts || !self) return done();
    Command set;
    expiry.AddTo(set, "SET", self->key_, value);
    if (self->replaced_sha1_.empty()) set.Add("NX");
    self->StoreWithoutScript(std::move(set), done);
  };
  redis_.Execute(std::move(eval), asio::bind_executor(strand_, std::move(on_reply)));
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
  const std::size_t ending = kComputeClaim.size() + kLettersOfZero.size();
  if (key.size() < ending) return false;
  const std::string_view claimed = key.substr(0, key.size() - ending);
  const std::string_view kind = key.substr(claimed.size(), kComputeClaim.size());
  return (kind == kComputeClaim || kind == kRefreshClaim) && key == ClaimOf(claimed, kind);
}

void AddRevocation(const CacheState& cache, CacheWrite write, std::string_view key,
                   Revocation& all) {
  const bool is_expiry = write == CacheWrite::kExpiry;
  all.claims.push_back(ClaimOf(cache.KeyOf(key), is_expiry ? kRefreshClaim : kComputeClaim));
  if (cache.flights && !is_expiry) all.flights.emplace_back(key);
}

}  // namespace holdfast::detail

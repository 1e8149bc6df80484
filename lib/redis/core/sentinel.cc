#include "redis/core/sentinel.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "redis/core/errors.h"
#include "redis/core/limits.h"

namespace holdfast::core {
namespace {

// The time between the starts of two rounds. A master that is cut off, or was replaced on purpose,
// may not notice for a long time.
constexpr milliseconds kRecheckInterval{2'000};

struct MasterRequest {
  MasterVote vote;
  TimePoint asked_at;
  Locator::Located done;  // Empty once it was called.
};

absl::Status CheckGroupName(const std::string& name) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~'; };
  if (!name.empty() && name.size() <= kMaxGroupNameBytes && std::ranges::all_of(name, is_plain)) {
    return absl::OkStatus();
  }
  return InvalidArgument(absl::StrCat("the name of a Sentinel group must be 1 to ",
                                      kMaxGroupNameBytes,
                                      " printable ASCII characters without spaces, as in "
                                      "`sentinel monitor`"));
}

}  // namespace

absl::StatusOr<std::vector<Endpoint>> CheckSentinelGroup(const SentinelGroup& group) {
  RETURN_IF_ERROR(CheckGroupName(group.name));
  const auto refuse = [&group](const std::string& why) {
    return InvalidArgument("Sentinel group " + group.name + ": " + why);
  };
  if (group.sentinels.empty() || group.sentinels.size() > kMaxSentinels) {
    return refuse(absl::StrCat("it needs the URLs of 1 to ", kMaxSentinels, " Sentinels"));
  }
  if (group.database < 0) return refuse("the database must not be negative");
  std::vector<Endpoint> sentinels;
  for (const std::string& url : group.sentinels) {
    absl::StatusOr<Endpoint> sentinel = ParseUrl(url);
    if (!sentinel.ok()) return refuse(std::string(sentinel.status().message()));
    const std::string name = sentinel->name();
    if (sentinel->database != 0) {
      return refuse("the Sentinel " + name + " has no databases: set the group's `database`");
    }
    if (std::ranges::contains(sentinels, name, &Endpoint::name)) {
      return refuse("the Sentinel " + name + " is given twice");
    }
    sentinels.push_back(*std::move(sentinel));
  }
  if (group.sentinel_tls && HasCertificates(*group.sentinel_tls) && !UsesTls(group.sentinels)) {
    return WithRemedies(
        refuse(
            "a certificate or a server name is set for the Sentinels, but none of them uses TLS"),
        {"To use TLS, start the Sentinels' URLs with rediss://",
         "To connect without TLS, remove that setting"});
  }
  return sentinels;
}

Endpoint DataEndpointOf(const SentinelGroup& group) {
  return {.host = group.name,
          .port = 0,
          .tls = group.tls,
          .username = group.username,
          .password = group.password,
          .database = group.database};
}

MasterVote::MasterVote(std::string group, std::size_t sentinels)
    : group_(std::move(group)), sentinels_(sentinels) {}

void MasterVote::Add(absl::StatusOr<GroupView> answer) {
  if (!answer.ok()) return errors_.push_back(answer.status());
  const std::string& id = answer->sentinel_id;
  if (id.empty() || !std::ranges::contains(views_, id, &GroupView::sentinel_id)) {
    return views_.push_back(*std::move(answer));
  }
  --sentinels_;  // F6: it is listed under two names.
}

std::optional<absl::StatusOr<GroupView>> MasterVote::Result() const {
  for (const GroupView& view : views_) {
    const auto votes = std::ranges::count(views_, view.master, &GroupView::master);
    if (std::cmp_greater_equal(votes, majority())) return Merged(view.master);
  }
  if (views_.size() + errors_.size() < sentinels_) return std::nullopt;
  return Failure();
}

// Where the Sentinels differ, the larger count is the safe one.
GroupView MasterVote::Merged(const NodeAddress& master) const {
  return {.master = master,
          .sentinels = std::ranges::max(views_, {}, &GroupView::sentinels).sentinels,
          .named_sentinels = static_cast<int>(sentinels_)};
}

std::string MasterVote::Tally() const {
  return absl::StrCat(views_.size(), " of ", sentinels_,
                      sentinels_ == 1 ? " Sentinel" : " Sentinels",
                      views_.size() == 1 ? " answers" : " answer", ", and ", majority(),
                      " must name the same master");
}

absl::Status MasterVote::Failure() const {
  std::vector<std::string> answers;
  for (const GroupView& view : views_) answers.push_back("one names " + view.master.name());
  for (const absl::Status& error : errors_) answers.emplace_back(error.message());
  const std::string details = " (" + absl::StrJoin(answers, "; ") + ")";
  const auto count = [this](absl::StatusCode code) {
    return static_cast<std::size_t>(std::ranges::count(errors_, code, &absl::Status::code));
  };
  const std::size_t unknown = count(absl::StatusCode::kNotFound);
  const std::size_t denied = count(absl::StatusCode::kPermissionDenied);
  const std::size_t unfit = unknown + denied + count(absl::StatusCode::kFailedPrecondition);
  if (unknown == sentinels_) {
    return absl::FailedPreconditionError("no Sentinel knows the group " + group_ +
                                         ": SENTINEL MASTERS lists the names");
  }
  if (sentinels_ - denied < majority()) {
    return detail::WithCause(
        absl::PermissionDeniedError("cannot log in to the Sentinels, which have their own login" +
                                    details),
        NodeCause::kSentinelLogin);
  }
  const bool is_final = sentinels_ - unfit < majority();
  const auto code =
      is_final ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable;
  const NodeCause cause = detail::CauseOf(errors_);
  // The certificates of a minority must not end a wait, because the others may soon agree.
  if (detail::IsAboutCertificate(cause) && sentinels_ - errors_.size() >= majority()) {
    return {code, Tally() + details};
  }
  return detail::WithCause({code, Tally() + details}, cause);
}

MasterLocator::MasterLocator(Endpoint data, NodeAddressMap node_address, std::size_t sentinels,
                             std::unique_ptr<Alarm> alarm)
    : data_(std::move(data)),
      node_address_(std::move(node_address)),
      ids_(sentinels),
      alarm_(std::move(alarm)) {}

void MasterLocator::Locate(TimePoint deadline, Located done) {
  active_ = true;
  AskAllSentinels(/*counts=*/true, deadline, std::move(done));
}

// F6: each call sends its own requests, because the answer must be newer than the call.
void MasterLocator::AskAllSentinels(bool counts, TimePoint deadline, Located done) {
  const auto request = std::make_shared<MasterRequest>(
      MasterRequest{MasterVote(name(), ids_.size()), alarm_->Now(), std::move(done)});
  if (!view_) problem_ = request->vote.Tally();
  const auto answered = [weak = weak_from_this(), request, counts](std::size_t index,
                                                                   absl::StatusOr<GroupView> view) {
    const auto self = weak.lock();
    if (!self) return;
    if (view.ok()) {
      if (counts) self->ids_[index] = view->sentinel_id;
      view->sentinel_id = self->ids_[index];
    }
    if (!request->done) return;
    request->vote.Add(std::move(view));
    if (!self->view_) self->problem_ = request->vote.Tally();
    const auto result = request->vote.Result();
    if (!result) return;
    if (counts && result->ok()) self->view_ = **result;
    std::exchange(request->done, nullptr)(self->ApplyVote(*result, request->asked_at));
  };
  for (std::size_t i = 0; i < ids_.size(); ++i) {
    AskSentinel(i, counts, deadline, std::bind_front(answered, i));
  }
}

absl::StatusOr<Endpoint> MasterLocator::ApplyVote(const absl::StatusOr<GroupView>& result,
                                                  TimePoint asked_at) {
  problem_ = std::string(result.status().message());
  if (!result.ok()) {
    // The options were right before, so the Sentinels are probably being set up again.
    return view_ ? WithCode(result.status(), absl::StatusCode::kUnavailable) : result.status();
  }
  // The user's map gets no password, and cannot turn TLS off.
  Endpoint address = {.host = result->master.host, .port = result->master.port};
  address.tls = data_.tls;
  if (node_address_) address = node_address_(address);
  Endpoint master = data_;
  master.host = address.host;
  master.port = address.port;
  master.unix_socket = address.unix_socket;
  UpdateLinks(master, asked_at);
  return master;
}

void MasterLocator::UpdateLinks(const Endpoint& master, TimePoint asked_at) {
  // A copy, because the owner of a link that ends may connect again at once.
  for (const std::weak_ptr<LinkBase>& weak : std::vector(links_)) {
    const std::shared_ptr<LinkBase> link = weak.lock();
    if (link == nullptr) continue;
    if (link->endpoint().name() == master.name()) {
      link->OnNamedMaster(asked_at);
      continue;
    }
    link->Fail({Vote::kDown, "fail-over: the Sentinels name " + master.name() + " as the master"});
  }
}

void MasterLocator::Track(const std::shared_ptr<LinkBase>& link) {
  std::erase_if(links_, [](const std::weak_ptr<LinkBase>& other) { return other.expired(); });
  if (links_.empty()) ScheduleRecheck(alarm_->Now());
  links_.push_back(link);
}

// Without a majority of Sentinels, no link is ended here. Those for locks end by themselves (F8).
void MasterLocator::Recheck() {
  if (!active_ || rechecking_) return;
  rechecking_ = true;
  const TimePoint start = alarm_->Now();
  AskAllSentinels(/*counts=*/false, start + kRecheckInterval,
                  [this, start](const absl::StatusOr<Endpoint>&) {
                    rechecking_ = false;
                    if (active_) ScheduleRecheck(start);
                  });
}

void MasterLocator::ScheduleRecheck(TimePoint previous_start) {
  alarm_->Set(previous_start + kRecheckInterval - alarm_->Now(), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Recheck();
  });
}

void MasterLocator::Stop() {
  active_ = false;
  alarm_->Cancel();
  links_.clear();
}

}  // namespace holdfast::core

#include "lock/cluster_seats.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/status.h"
#include "lock/core/admission/zones.h"
#include "lock/core/connections/handshake.h"
#include "lock/core/failure.h"
#include "redis/core/slots.h"

namespace holdfast::detail {
namespace {

cluster::TopologyReader::Options TopologyReaderOptions(
    const ClusterSeats::Options& options, std::shared_ptr<const std::vector<std::uint16_t>> seats) {
  constexpr core::milliseconds kPause{50};
  wire::SessionOptions session;
  session.link = options.link;
  session.login.client_name = options.client_name;
  // If that master moves, the client needs the present address of some other server (C3).
  auto are_seats_on_one_master = [seats = std::move(seats)](const core::Topology& topology) {
    return std::ranges::all_of(*seats, [&](std::uint16_t slot) {
      return topology.OwnerOf(slot) == topology.OwnerOf(seats->front());
    });
  };
  return {.session = std::move(session),
          .pause = kPause,
          .longest_pause = kPause,
          .asks_replicas_last = true,
          .hints = options.hints,
          .stores_hints = true,
          .needs_polling = std::move(are_seats_on_one_master),
          .on_replaced = options.on_replaced};
}

}  // namespace

class ClusterSeats::SeatLocator final : public core::Locator,
                                        public std::enable_shared_from_this<SeatLocator> {
 public:
  SeatLocator(std::shared_ptr<ClusterSeats> seats, std::uint16_t slot)
      : seats_(std::move(seats)), slot_(slot) {}

  void Locate(core::TimePoint deadline, Located done) override {
    auto on_read = [weak = weak_from_this(),
                    done = std::move(done)](const absl::Status& status) mutable {
      if (const auto self = weak.lock()) done(self->MasterOfSlot(status));
    };
    seats_->reader_->Read({.lost = last_master_, .deadline = deadline, .done = std::move(on_read)});
  }

  std::shared_ptr<core::ClusterCheck> cluster_check() const override { return seats_->known_; }
  void OnNodeTimeout(core::milliseconds timeout) override {
    seats_->SetReplacementWait(timeout);
    seats_->hints_->StoreNodeTimeout(seats_->endpoints_->roots(), timeout);
  }

  bool has_filter() const override { return seats_->filter_ != nullptr; }
  std::optional<Endpoint> excluded_server() const override { return excluded_server_; }
  bool IsServerExcluded() const override {
    const int owner = seats_->reader_->topology().OwnerOf(slot_);
    if (owner == core::Topology::kNobody) return excluded_server_.has_value();
    return !seats_->PassesFilter(owner);
  }

 private:
  // Returns the master that owns the seat's slot, once the topology has been read.
  absl::StatusOr<Endpoint> MasterOfSlot(const absl::Status& read_status) {
    excluded_server_.reset();
    // The code is changed because a Subscriber stops retrying after kPermissionDenied. The client
    // would then miss this seat's notifications that a lock was handed over.
    if (absl::IsPermissionDenied(read_status)) {
      return core::WithCode(read_status, absl::StatusCode::kUnauthenticated);
    }
    // kFailedPrecondition means that the servers are not a cluster.
    if (absl::IsFailedPrecondition(read_status)) return read_status;
    if (!read_status.ok()) return core::WithCode(read_status, absl::StatusCode::kUnavailable);
    const core::Topology& topology = seats_->reader_->topology();
    const int owner = topology.OwnerOf(slot_);
    if (owner == core::Topology::kNobody) return absl::UnavailableError("nobody owns its slot");
    const core::NodeAddress& address = topology.nodes()[static_cast<std::size_t>(owner)].address;
    last_master_ = address;
    Endpoint server = seats_->endpoints_->Reach(address);
    if (seats_->PassesFilter(owner)) return server;
    excluded_server_ = seats_->logins_ ? seats_->logins_->WithAcceptedLogin(server) : server;
    // This is an error, so that the client's subscriptions stay away from the server.
    const std::string zone = core::ZoneOfServer(seats_->zones_, address.name());
    const std::string where = zone.empty() ? "" : " (zone " + zone + ")";
    return absl::FailedPreconditionError("its master " + address.name() + where +
                                         " is left out by the node filter");
  }

  const std::shared_ptr<ClusterSeats> seats_;
  const std::uint16_t slot_;
  // The master that Locate() last found. The next lookup asks it last, because it may have been
  // replaced and have an outdated view of the cluster.
  core::NodeAddress last_master_;
  std::optional<Endpoint> excluded_server_;
};

ClusterSeats::ClusterSeats(const asio::any_io_executor& executor, const Options& options)
    : filter_(options.filter),
      zones_(options.zones),
      logins_(options.link.logins),
      hints_(options.hints),
      max_ttl_(options.max_ttl),
      configured_node_timeout_(options.node_timeout),
      seat_slots_(std::make_shared<std::vector<std::uint16_t>>()),
      endpoints_(std::make_shared<cluster::ClusterEndpoints>(options.roots)),
      reader_(std::make_shared<cluster::TopologyReader>(
          executor, TopologyReaderOptions(options, seat_slots_), endpoints_, known_)) {
  SetReplacementWait(hints_->Find(options.roots).node_timeout);
}

void ClusterSeats::SetReplacementWait(core::milliseconds reported_node_timeout) {
  known_->set_replacement_wait(max_ttl_ +
                               core::NodeTimeout(configured_node_timeout_, reported_node_timeout));
}

std::shared_ptr<core::Locator> ClusterSeats::LocatorFor(const std::string& tag) {
  seat_slots_->push_back(core::SlotOf(tag));
  return std::make_shared<SeatLocator>(shared_from_this(), seat_slots_->back());
}

void ClusterSeats::Stop() { reader_->Stop(absl::CancelledError(core::kClosedByUser)); }

bool ClusterSeats::PassesFilter(int master) const {
  if (!filter_) return true;
  const core::Topology& topology = reader_->topology();
  const core::TopologyNode& node = topology.nodes()[static_cast<std::size_t>(master)];
  holdfast::NodeInfo info = {.address = node.address.name(),
                             .host = node.address.host,
                             .port = node.address.port,
                             .id = node.id,
                             .role = "master"};
  info.zone = core::ZoneOfServer(zones_, info.address);
  for (const core::SlotRange& range : topology.RangesOf(master)) {
    info.slots.push_back({range.first, range.last});
  }
  try {
    return filter_(info);
  } catch (...) {
    return false;  // A filter must not throw, but a mistake in a filter should not end the program.
  }
}

}  // namespace holdfast::detail

// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/cluster_plan.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <tuple>

#include "absl/algorithm/container.h"
#include "common/base/ip_network.h"
#include "common/raft/membership.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {
namespace {

using Request = v1::ChangeMembersRequest;

constexpr size_t kVotersPlannedMax = 5;
constexpr size_t kReplicasPlannedMax = 3;

struct Seat {
  const v1::GroupMember* member;
  const v1::Node* node;
  bool incomplete;

  bool active() const { return node->state() == v1::NODE_STATE_ACTIVE; }
  bool voter() const { return member->voter(); }
  bool responds() const { return member->responds(); }
  bool long_silent() const { return !responds() && member->silent_ms() >= kReplaceSilentAfterMs; }
  bool ready() const {
    return active() && !voter() && responds() && member->caught_up() && !incomplete;
  }
};

// Each step returns a change or nothing; the first change wins.
class MemberPlanner {
 public:
  using Step = std::optional<Request>;

  MemberPlanner(const GroupView& view, std::vector<Seat> seats)
      : view_(view), seats_(std::move(seats)) {
    const auto is_active = [](const v1::Node& node) {
      return node.state() == v1::NODE_STATE_ACTIVE;
    };
    target_ = VotersFor(static_cast<size_t>(absl::c_count_if(view.cluster.nodes(), is_active)));
    for (const Seat& seat : seats_) {
      all_voters_ += seat.voter() ? 1 : 0;
      ready_ += seat.ready() ? 1 : 0;
      members_ += seat.active() ? 1 : 0;
      if (seat.active() && seat.voter()) {
        ++voters_;
        ++voters_in_zone_[seat.node->zone()];
      }
    }
    if (view.seats != nullptr) return;
    for (const v1::Node& node : view.cluster.nodes()) {
      const auto seated = [&](const Seat& seat) {
        return seat.node == &node || seat.member->address() == AddressOf(node);
      };
      if (is_active(node) && view.alive.contains(node.node_id()) &&
          absl::c_none_of(seats_, seated) &&
          (candidate_ == nullptr || Crowding(node) < Crowding(*candidate_))) {
        candidate_ = &node;
      }
    }
  }

  Step Plan() const {
    if (view_.seats != nullptr) {
      return First({&MemberPlanner::DropUnseated, &MemberPlanner::FixAddress,
                    &MemberPlanner::PromoteSeated, &MemberPlanner::AddSeated});
    }
    return First({&MemberPlanner::DropGone, &MemberPlanner::FixAddress, &MemberPlanner::Promote,
                  &MemberPlanner::AddLearner, &MemberPlanner::DropLeaving, &MemberPlanner::Demote,
                  &MemberPlanner::DropSurplusLearner});
  }

 private:
  Step First(std::initializer_list<Step (MemberPlanner::*)() const> steps) const {
    for (const auto step : steps) {
      if (Step change = (this->*step)(); change.has_value() && KeepsMajority(*change)) {
        return change;
      }
    }
    return std::nullopt;
  }

  std::string AddressOf(const v1::Node& node) const {
    return WithPortOffset(node.address(), view_.port_offset);
  }

  size_t Crowding(const v1::Node& node) const {
    const auto found = voters_in_zone_.find(node.zone());
    return found == voters_in_zone_.end() ? 0 : found->second;
  }

  Request Make(Request::Change change, const v1::Node& node) const {
    Request request;
    request.set_change(change);
    request.set_node_id(node.node_id());
    if (change == Request::CHANGE_ADD_LEARNER || change == Request::CHANGE_SET_ADDRESS) {
      request.set_address(AddressOf(node));
    }
    request.set_expected_version(view_.group.version());
    return request;
  }

  bool KeepsMajority(const Request& change) const {
    const bool drops =
        change.change() == Request::CHANGE_REMOVE || change.change() == Request::CHANGE_DEMOTE;
    int margin = 0;
    for (const Seat& seat : seats_) {
      if (drops && seat.voter() && seat.responds() && seat.node->node_id() == change.node_id() &&
          IsNeededAsSurvivor(view_, change.node_id())) {
        return false;
      }
      if (seat.voter() && !(drops && seat.node->node_id() == change.node_id())) {
        margin += seat.responds() ? 1 : -1;
      }
    }
    return !drops || margin > 0;
  }

  // The matching seat with the highest rank; null if none matches.
  template <typename Matches, typename Rank>
  const Seat* Best(Matches matches, Rank rank) const {
    const Seat* best = nullptr;
    for (const Seat& seat : seats_) {
      if (matches(seat) && (best == nullptr || rank(seat) > rank(*best))) best = &seat;
    }
    return best;
  }

  const Seat* MostDispensable(bool (*matches)(const Seat&)) const {
    return Best(matches, [&](const Seat& seat) {
      return std::tuple(!seat.responds(), seat.incomplete, Crowding(*seat.node),
                        seat.node->node_id());
    });
  }

  // Members that contribute nothing go first: they raise the majority, and may occupy an address.
  Step DropGone() const {
    for (const Seat& seat : seats_) {
      if (!seat.active() && (!seat.voter() || !seat.responds())) {
        return Make(Request::CHANGE_REMOVE, *seat.node);
      }
    }
    for (const Seat& seat : seats_) {
      if (!seat.long_silent()) continue;
      if (seat.voter() && ready_ > 0) return Make(Request::CHANGE_DEMOTE, *seat.node);
      if (!seat.voter() && candidate_ != nullptr) return Make(Request::CHANGE_REMOVE, *seat.node);
    }
    return std::nullopt;
  }

  Step FixAddress() const {
    for (const Seat& seat : seats_) {
      // Its own seat has the address if nothing is to do; another's has to move first.
      const auto has_address = [&](const Seat& other) {
        return other.member->address() == AddressOf(*seat.node);
      };
      if (seat.active() && absl::c_none_of(seats_, has_address)) {
        return Make(Request::CHANGE_SET_ADDRESS, *seat.node);
      }
    }
    // Members that have exchanged addresses wait for each other, since a group's addresses must
    // differ. One goes first to another spelling of its new address, where it stays reachable.
    for (const Seat& seat : seats_) {
      const auto waits = [&](const Seat& other) {
        return &other != &seat && other.active() &&
               seat.member->address() == AddressOf(*other.node);
      };
      if (!seat.active() || absl::c_none_of(seats_, waits)) continue;
      Request request = Make(Request::CHANGE_SET_ADDRESS, *seat.node);
      request.mutable_address()->insert(HostOfAddress(request.address()).size() + 1, "0");
      return request;
    }
    return std::nullopt;
  }

  Step Promote() const {
    const Seat* const next =
        Best([](const Seat& seat) { return seat.ready(); },
             [&](const Seat& seat) { return -static_cast<int64_t>(Crowding(*seat.node)); });
    if (next == nullptr || all_voters_ >= kVotersPlannedMax) return std::nullopt;
    const bool grows = voters_ < VotersFor(std::min(target_, voters_ + ready_));
    const bool spreads = voters_ == target_ && Crowding(*next->node) == 0 &&
                         voters_in_zone_.size() < voters_ &&
                         absl::c_all_of(seats_, [](const Seat& seat) { return seat.responds(); });
    // Lone voters of both groups belong on one machine, or either machine's loss stops the store.
    const bool gathers = voters_ == 1 && target_ == 1 && next == &seats_.front();
    if (!grows && !spreads && !gathers) return std::nullopt;
    return Make(Request::CHANGE_PROMOTE, *next->node);
  }

  Step AddLearner() const {
    if (candidate_ == nullptr || members_ > target_ || seats_.size() >= kGroupMembersMax) {
      return std::nullopt;
    }
    return Make(Request::CHANGE_ADD_LEARNER, *candidate_);
  }

  // A leaving voter stays while its successor catches up.
  Step DropLeaving() const {
    const bool successor_coming = absl::c_any_of(seats_, [](const Seat& seat) {
      return seat.active() && !seat.voter() && seat.responds() && !seat.ready();
    });
    // If all voters leave, one has to go before the first successor can be promoted.
    const bool makes_room = all_voters_ >= kVotersPlannedMax && ready_ > 0;
    if ((voters_ == 0 && !makes_room) || (voters_ < target_ && successor_coming)) {
      return std::nullopt;
    }
    for (const Seat& seat : seats_) {
      if (!seat.active()) return Make(Request::CHANGE_REMOVE, *seat.node);
    }
    return std::nullopt;
  }

  Step Demote() const {
    if (voters_ <= target_) return std::nullopt;
    const Seat* const surplus =
        MostDispensable([](const Seat& seat) { return seat.active() && seat.voter(); });
    return Make(Request::CHANGE_DEMOTE, *surplus->node);
  }

  // Also makes way for a machine in a zone that has no voter.
  Step DropSurplusLearner() const {
    const Seat* const learner = MostDispensable([](const Seat& seat) { return !seat.voter(); });
    if (learner == nullptr) return std::nullopt;
    const bool makes_way = candidate_ != nullptr && Crowding(*candidate_) == 0 &&
                           Crowding(*learner->node) > 0 && voters_ == target_;
    if (members_ <= target_ + 1 && !makes_way) return std::nullopt;
    return Make(Request::CHANGE_REMOVE, *learner->node);
  }

  bool IsSeated(const Seat& seat) const {
    return absl::c_linear_search(view_.seats->seats(), seat.node->node_id());
  }

  Step DropUnseated() const {
    const Seat* const next = Best(
        [&](const Seat& seat) {
          const bool gone = !seat.responds() && seat.member->silent_ms() >= kDropSilentAfterMs;
          return !IsSeated(seat) && (!seat.voter() || gone || all_voters_ > kVotersPlannedMax);
        },
        [&](const Seat& seat) {
          return std::tuple(!seat.voter(), !seat.responds(), seat.incomplete,
                            seat.node->node_id() != view_.group.node_id());
        });
    if (next == nullptr) return std::nullopt;
    return Make(Request::CHANGE_REMOVE, *next->node);
  }

  // Six voters survive as many lost machines as five. Two survive fewer than one does.
  Step PromoteSeated() const {
    if (all_voters_ > kVotersPlannedMax || all_voters_ + ready_ < 3) return std::nullopt;
    for (const Seat& seat : seats_) {
      if (seat.ready() && IsSeated(seat)) return Make(Request::CHANGE_PROMOTE, *seat.node);
    }
    return std::nullopt;
  }

  Step AddSeated() const {
    if (seats_.size() >= kGroupMembersMax) return std::nullopt;
    for (const uint32_t node_id : view_.seats->seats()) {
      const v1::Node* const node = client::FindNode(view_.cluster, node_id);
      if (node == nullptr || node->state() != v1::NODE_STATE_ACTIVE) continue;
      const auto in_its_way = [&](const Seat& seat) {
        return seat.node == node || seat.member->address() == AddressOf(*node);
      };
      if (absl::c_none_of(seats_, in_its_way)) return Make(Request::CHANGE_ADD_LEARNER, *node);
    }
    return std::nullopt;
  }

  const GroupView& view_;
  const std::vector<Seat> seats_;
  size_t target_ = 1;
  size_t all_voters_ = 0;
  // On active nodes.
  size_t members_ = 0;
  size_t voters_ = 0;
  size_t ready_ = 0;
  std::map<std::string, size_t> voters_in_zone_;
  const v1::Node* candidate_ = nullptr;  // the best live node that is not a member
};

}  // namespace

std::optional<v1::ChangeMembersRequest> PlanMemberChange(const GroupView& view) {
  if (view.group.change_in_flight() || !view.group.is_leader()) return std::nullopt;
  // What no voter has, no successor can get.
  const bool any_complete = absl::c_any_of(view.group.members(), [&](const v1::GroupMember& one) {
    return one.voter() && !view.incomplete.contains(one.node_id());
  });
  std::vector<Seat> seats;
  for (const v1::GroupMember& member : view.group.members()) {
    const v1::Node* const node = client::FindNode(view.cluster, member.node_id());
    if (node == nullptr) return std::nullopt;
    seats.push_back({&member, node, any_complete && view.incomplete.contains(member.node_id())});
  }
  return MemberPlanner(view, std::move(seats)).Plan();
}

bool IsNeededAsSurvivor(const GroupView& view, uint32_t node_id) {
  int margin = 0;
  for (const v1::GroupMember& member : view.group.members()) {
    if (!member.voter() || member.node_id() == node_id) continue;
    margin += view.incomplete.contains(member.node_id()) ? -1 : 1;
  }
  return margin <= 0 && !view.incomplete.contains(node_id);
}

std::optional<v1::UpdateSettingsRequest> PlanReplicas(const v1::Settings& settings,
                                                      size_t machines) {
  auto replicas = static_cast<uint32_t>(std::min(machines, kReplicasPlannedMax));
  // More would displace the profile that the operator chose.
  if (!settings.protections().empty() && settings.protections(0).mode() == v1::ERASURE_MODE_FIXED) {
    replicas = std::min(replicas, settings.protections(0).parity_fragments() + 1);
  }
  if (replicas <= settings.default_replicas()) return std::nullopt;
  v1::UpdateSettingsRequest request;
  request.set_default_replicas(replicas);
  request.set_min_replicas(replicas - 1);  // one machine may fail, and writing continues
  return request;
}

bool MayRemoveServer(const v1::CheckRemovalResponse& cost, bool alive, bool forced) {
  return forced || (cost.chunks_lost() == 0 && cost.shards_unsettled() == 0 &&
                    (!alive || cost.chunks_short() == 0));
}

v1::Registry OwnServers(v1::Registry registry, const std::string& address,
                        const std::set<std::string>& server_ids) {
  std::set<std::string> registered;
  for (const v1::RegisteredServer& server : registry.servers()) registered.insert(server.address());
  // The next node on this host begins with a controller and a master, which end the run.
  std::set<std::string> ports;
  for (size_t offset = kFirstDiskPortOffset; registered.contains(WithPortOffset(address, offset));
       ++offset) {
    ports.insert(WithPortOffset(address, offset));
  }
  auto& servers = *registry.mutable_servers();
  const auto foreign = [&](const v1::RegisteredServer& server) {
    return !server_ids.contains(server.server_id()) && !ports.contains(server.address());
  };
  servers.erase(std::remove_if(servers.begin(), servers.end(), foreign), servers.end());
  return registry;
}

std::vector<v1::RegisterChunkServerRequest> PlanAbsentServers(
    const v1::Registry& registry, const v1::Node& node, const std::set<std::string>& running) {
  std::vector<v1::RegisterChunkServerRequest> requests;
  for (const v1::RegisteredServer& server : registry.servers()) {
    const std::string address =
        WithHost(server.address(), std::string(HostOfAddress(node.address())));
    if (!absl::c_linear_search(node.server_ids(), server.server_id()) ||
        running.contains(server.server_id()) || server.state() == v1::SERVER_STATE_REMOVED ||
        (server.address() == address && server.zone() == node.zone())) {
      continue;
    }
    v1::RegisterChunkServerRequest& request = requests.emplace_back();
    request.set_server_id(server.server_id());
    request.set_address(address);
    request.set_zone(node.zone());
    request.set_boot_epoch(server.boot_epoch() + 1);
    request.set_name(server.name());
  }
  return requests;
}

}  // namespace ballast::standalone

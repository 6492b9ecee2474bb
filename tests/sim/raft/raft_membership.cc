// SPDX-License-Identifier: Apache-2.0
// What RaftCluster does to the membership, and its oracles for that.
#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "tests/sim/raft/raft_cluster.h"

namespace ballast::testing {
namespace {

using Request = v1::ChangeMembersRequest;

NodeId NodeOf(size_t member) { return NodeId(static_cast<uint32_t>(member + 1)); }

Request RequestOf(Request::Change change, size_t member) {
  Request request;
  request.set_change(change);
  request.set_node_id(NodeOf(member).value());
  request.set_address(absl::StrCat("node:", member + 1));
  return request;
}

}  // namespace

// --- oracles ------------------------------------------------------------------------------------

bool RaftCluster::IsMember(size_t node) const {
  const std::optional<size_t> leader = Leader();
  return !leader.has_value() || members_[*leader].log->membership()->Has(NodeOf(node));
}

void RaftCluster::CheckMembers(size_t node) {
  if (!Running(node)) return;
  Member& m = members_[node];
  const Membership& latest = *m.log->membership();
  const ReplicatedLog::State state = m.log->state();
  if (state.role == ReplicatedLog::Role::kLeader) {
    if (m.led_term == state.term && latest.version != m.led.version &&
        m.led.version > std::max(state.committed.value(), kFormattedVersion)) {
      Violate(absl::StrCat("member ", node, " has two membership changes in flight"));
    }
    m.led = latest;
    m.led_term = state.term;
  }
  // While a snapshot is installed, the log is ahead of everything else.
  if (latest.version > state.applied.value() || state.durable < state.applied) return;
  if (latest.version > kFormattedVersion) {
    const auto known = memberships_.emplace(latest.version, latest).first;
    if (known->second != latest || applied_.contains(latest.version)) {
      Violate(absl::StrCat("member ", node, " uses a membership that was not committed at index ",
                           latest.version));
    }
  }
  const auto newer = memberships_.upper_bound(latest.version);
  if (newer != memberships_.end() && newer->first <= state.applied.value()) {
    Violate(absl::StrCat("member ", node, " missed the membership at index ", newer->first));
  }
}

// --- operators ----------------------------------------------------------------------------------

absl::Status RaftCluster::ChangeAt(size_t node, Change change, size_t member) {
  const auto result = std::make_shared<std::optional<absl::Status>>();
  log(node)->ChangeMembers(
      RequestOf(change, member),
      [result](const absl::StatusOr<uint64_t>& version) { *result = version.status(); });
  sim_.RunUntilTrue([result] { return result->has_value(); }, absl::Seconds(5));
  return result->value_or(absl::UnavailableError("no response"));
}

absl::Status RaftCluster::ChangeMembers(Change change, size_t member) {
  const SteadyTime end = sim_.SteadyNow() + absl::Seconds(20);
  absl::Status status = absl::UnavailableError("no leader");
  while (absl::IsUnavailable(status) && sim_.SteadyNow() < end) {
    sim_.RunFor(absl::Milliseconds(10));
    if (const std::optional<size_t> leader = Leader()) status = ChangeAt(*leader, change, member);
  }
  return status;
}

absl::Status RaftCluster::ForceLoneVoter(size_t member) {
  if (Running(member)) Crash(member);
  SetMachine recovered;
  absl::Status status = RaftLog::ForceLoneVoter(disk(member), OptionsOf(member), recovered);
  if (status.ok()) {
    std::erase_if(acknowledged_, [&recovered](uint64_t id) { return !recovered.Has(id); });
  }
  return status;
}

void RaftCluster::RequestChange(size_t node, Change change, size_t member) {
  Trace(absl::StrCat("change ", change, " of ", member, " at ", node));
  log(node)->ChangeMembers(RequestOf(change, member),
                           [token = change_token_](const absl::StatusOr<uint64_t>&) {});
  CheckMembers(node);
}

void RaftCluster::RandomChange(size_t node) {
  const Membership& current = *log(node)->membership();
  if (wiped_.has_value() && Running(*wiped_) && log(*wiped_)->state().whole) wiped_.reset();
  const size_t member = rng().Below(members_.size());
  const bool shrinks = rng().Below(7) < current.VoterCount();
  const Change change = !current.Has(NodeOf(member)) ? Request::CHANGE_ADD_LEARNER
                        : !current.IsVoter(NodeOf(member))
                            ? (rng().OneIn(5) ? Request::CHANGE_REMOVE : Request::CHANGE_PROMOTE)
                        : !shrinks       ? Request::CHANGE_PROMOTE
                        : rng().OneIn(2) ? Request::CHANGE_DEMOTE
                                         : Request::CHANGE_REMOVE;
  // A leader may not have noticed the lost disk yet. No group survives depending on it.
  const bool relies_on_wiped =
      wiped_ == member ? change == Request::CHANGE_PROMOTE
                       : change == Request::CHANGE_DEMOTE || change == Request::CHANGE_REMOVE;
  if (!wiped_.has_value() || !relies_on_wiped) RequestChange(node, change, member);
}

// Only while the voters cannot change to a set in which the others are no majority.
void RaftCluster::LoseDiskOfDynamicGroup(size_t member) {
  const std::optional<size_t> leader = Leader();
  if (!leader.has_value() || wiped_.has_value() || change_token_.use_count() > 1) return;
  const ReplicatedLog::State state = log(*leader)->state();
  const Membership& current = *log(*leader)->membership();
  if (current.version > state.committed.value() ||
      !acknowledged_by_term_.contains(state.term.value()) ||
      (current.IsVoter(NodeOf(member)) && current.VoterCount() < 3)) {
    return;
  }
  for (size_t i = 0; i < members_.size(); ++i) {
    const bool votes =
        current.Has(NodeOf(i)) && current.members.at(NodeOf(i)).role != Membership::Role::kLearner;
    if (Running(i) && log(i)->state().term > state.term) return;
    if (votes && (!Running(i) || !log(i)->state().whole || !current.IsVoter(NodeOf(i)))) return;
  }
  wiped_ = member;
  // If all founders were formatted as founders again, they would found a second group.
  Reformat(member, /*joined=*/member == 0 || member >= profile_.voters || rng().OneIn(2));
}

// The leader is cut off from the other voters, with or without its learners, and makes changes that
// will be rolled back. Snapshots are taken meanwhile.
void RaftCluster::MembershipFault() {
  const std::optional<size_t> leader = Leader();
  if (!leader.has_value() || rng().OneIn(2)) {
    HealNetwork();
    for (size_t i = 0; i < members_.size(); ++i) {
      if (!Running(i)) Start(i);
    }
    return;
  }
  if (rng().OneIn(3)) {
    LoseDiskOfDynamicGroup(rng().Below(members_.size()));
    return;
  }
  const Membership& current = *log(*leader)->membership();
  const bool with_learners = rng().OneIn(2);
  const auto stays = [&](size_t node) {
    return node == *leader || (with_learners && !current.IsVoter(NodeOf(node)));
  };
  for (size_t a = 0; a < members_.size(); ++a) {
    for (size_t b = 0; b < members_.size(); ++b) {
      if (stays(a) != stays(b)) Cut(a, b);
    }
  }
  for (uint64_t n = rng().Below(4); n > 0; --n) RandomChange(*leader);
  log(*leader)->TakeSnapshot([](const absl::Status&) {});
  sim_.RunFor(absl::Milliseconds(rng().Below(400)));
}

}  // namespace ballast::testing

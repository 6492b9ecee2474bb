// SPDX-License-Identifier: Apache-2.0
// How a new directory enters a group whose membership can change (docs/internals/decisions/0021).
//
// It may have the node id of a lost directory, whose votes and acknowledgements it has forgotten. So
// it stays silent until a leader has committed an entry, appended after the request, while that node
// id was not a voter. That entry becomes the directory's floor (voter_entry.h). A leader first
// demotes a voter that asks, and promotes it again when it has caught up.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/raft/raft_log.h"

namespace ballast {

bool RaftLog::IsFounder(NodeId node, uint64_t incarnation) const {
  const auto founder = voter_.founding.incarnations.find(node);
  return founder != voter_.founding.incarnations.end() && founder->second == incarnation;
}

void RaftLog::OnAdmissionRequest(NodeId from, uint64_t incarnation,
                                 const AdmissionRequest& request) {
  Peer& peer = peers_[from.value()];
  const bool asks_the_voters =
      !request.joined && (members().version == kFormattedVersion || IsFounder(from, incarnation));
  if (asks_the_voters || !members().Has(from) || peer.entered == incarnation ||
      !CheckChangeAllowed().ok()) {
    return;
  }
  const auto ignore = [](const absl::StatusOr<Applied>&) {};  // the request is repeated
  if (!CommittedInTerm()) {
    if (OwnEnd().term != core_term_) SubmitBarrier(ignore);
  } else if (members().IsVoter(from)) {
    Membership next = members();
    next.members[from].role = Membership::Role::kReturning;
    if (CheckMajorityResponds(next, Progress()).ok()) SubmitMembership(std::move(next), ignore);
  } else if (peer.admitting != incarnation) {
    peer.admission_index =
        SubmitBarrier([this, from](const absl::StatusOr<Applied>&) { SendAdmission(from); });
    peer.admitting = peer.admission_index == 0 ? 0 : incarnation;
  } else {
    SendAdmission(from);
  }
}

void RaftLog::SendAdmission(NodeId to) {
  const auto peer = peers_.find(to.value());
  if (Leads() && peer != peers_.end() && peer->second.admitting != 0 &&
      committed_ >= peer->second.admission_index) {
    Send(to, RaftMessage::Of(
                 Admission{.asked = peer->second.admitting,
                           .floor = {.term = core_term_, .index = peer->second.admission_index},
                           .shard_count = options_.shard_count}));
  }
}

void RaftLog::OnAdmission(NodeId from, const Admission& admission) {
  if (entering_ || admission.asked != voter_.incarnation) {
    return;
  }
  if (admission.shard_count != options_.shard_count) {  // its state machine would diverge
    Fail(absl::FailedPreconditionError(
        absl::StrCat("this directory was formatted with ", options_.shard_count,
                     " shards: format a new one with --shards ", admission.shard_count)));
    return;
  }
  EntryDecision decision;
  decision.record = voter_;
  decision.record.entered = true;
  decision.record.floor = admission.floor;
  decision.term = std::max(core_term_, admission.floor.term);
  decision.vote = core_term_ > admission.floor.term ? vote_ : from.value();
  entry_.reset();
  entering_ = true;
  Enter(decision);
}

}  // namespace ballast

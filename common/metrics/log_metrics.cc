// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/log_metrics.h"

#include "absl/strings/str_cat.h"
#include "common/raft/membership.h"

namespace ballast::metrics {

void CollectLogMetrics(const ReplicatedLog& log, const MemberIdentity& identity, Samples& samples) {
  const ReplicatedLog::State state = log.state();
  const Membership* const members = log.membership();
  samples.SetCommonLabels(
      {{"component", identity.service}, {"group", absl::StrCat(identity.group.value())}});
  samples.Gauge("ballast_raft_is_voter", "Whether this member votes; spares and learners do not.",
                members != nullptr && members->IsVoter(identity.node));
  samples.Gauge("ballast_raft_is_leader", "Whether this member leads its group.",
                state.role == ReplicatedLog::Role::kLeader);
  samples.Gauge("ballast_raft_has_leader", "Whether this member knows a leader.",
                state.leader.has_value());
  samples.Gauge("ballast_raft_term", "The current term; it rises with each election.",
                state.term.value());
  samples.Gauge("ballast_raft_committed_index", "The last log entry known to be committed.",
                state.committed.value());
  samples.Gauge("ballast_raft_applied_index", "The last log entry applied here.",
                state.applied.value());
  samples.Counter("ballast_raft_syncs_total", "Syncs of the write-ahead log.", state.wal_syncs);
  samples.Gauge("ballast_raft_disk_available_bytes", "Free space for the log and its snapshots.",
                log.room().free_bytes);
}

}  // namespace ballast::metrics

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/metrics/samples.h"
#include "common/raft/member_folder.h"
#include "common/raft/replicated_log.h"

namespace ballast::metrics {

// Leadership and progress of one member of a replicated group. Runs on the log's executor, and
// replaces the common labels of `samples`.
void CollectLogMetrics(const ReplicatedLog& log, const MemberIdentity& identity, Samples& samples);

}  // namespace ballast::metrics

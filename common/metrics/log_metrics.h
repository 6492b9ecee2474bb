// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/metrics/samples.h"
#include "common/raft/replicated_log.h"
#include "common/raft/storage/member_folder.h"

namespace ballast::metrics {

// Leadership and progress of one member of a replicated group. Runs on the log's executor, and
// replaces the common labels of `samples`.
void CollectLogMetrics(const ReplicatedLog& log, const MemberIdentity& identity, Samples& samples);

}  // namespace ballast::metrics

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "admin/contract.h"
#include "client/health/findings.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_replication.pb.h"

namespace ballast::admin {

// The progress of replication in words and findings. Pure.

// A copy that is further behind gets a finding. packaging/monitoring/alerts.yml has the same limit.
inline constexpr absl::Duration kReplicationLagMax = absl::Minutes(15);

// "photos -> offsite/photos-copy", of any message with these three fields.
template <typename Target>
std::string TargetName(const Target& target) {
  return target.bucket() + " -> " + target.destination() + "/" + target.remote_bucket();
}

// "complete up to 2026-12-24T12:00:03.120Z; 41 keys and 2.0 GiB pending; 1 failing".
std::string ProgressText(const api::ReplicationProgress& target);
// The same for all targets.
std::string ProgressText(const api::ReplicationStatus& status);

// "keys and settings -> offsite: failing: REASON".
std::string ProgressText(const api::SettingsProgress& settings);

// The store as a copy: a line for each source, and one for what it retains.
std::vector<std::string> CopyLines(const api::ReplicationStatus& status);

// Adds `replication` and its findings to the status of the store.
void AddReplicationStatus(const api::ReplicationStatus& replication,
                          api::GetStatusResponse& status);

// The results of the background check in words and findings. Pure.

// "2026-12-24T12:00:03Z: 41 keys compared, 2.0 MiB read; 1 key repaired".
std::string CheckText(const v1::admin::CopyCheck& check);

}  // namespace ballast::admin

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/admin/maintenance_client.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "client/health/protection.h"
#include "protos/admin_groups.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// What `ballast` prints for people. Pure: text out of values.

// Rows under a heading, columns two spaces apart, numbers to the right. Rows may be ragged.
class Table {
 public:
  enum class Align { kLeft, kRight };
  explicit Table(std::vector<Align> columns) : columns_(std::move(columns)) {}
  // With this first row, and every column to the left.
  static Table Of(std::vector<std::string> cells);
  void Row(std::vector<std::string> cells) { rows_.push_back(std::move(cells)); }
  std::string ToString() const;

 private:
  const std::vector<Align> columns_;
  std::vector<std::vector<std::string>> rows_;
};

// `layouts`: how its chunks are stored, each "K+M", kReplicasLayout or kBundleLayout.
inline constexpr char kReplicasLayout[] = "replicas";
inline constexpr char kBundleLayout[] = "bundle";
// `compressed_bytes`: its stored size before redundancy; 0 if it is not compressed.
std::string ObjectText(const v1::ObjectInfo& object, const std::set<std::string>& layouts = {},
                       uint64_t compressed_bytes = 0);
// For ls --long; `name`: the key as it is to be shown.
std::string ObjectLine(const v1::ObjectInfo& object, const std::string& name);
// For ls --versions.
std::string VersionLine(const v1::ObjectInfo& entry);
std::string StatusText(const ClusterStatus& status);
std::string ServersText(const ClusterStatus& status, bool with_removed = false);
std::string SettingsText(const v1::Settings& settings);

// "1.2 GiB in 3.1 s (390 MiB/s)".
std::string RateText(uint64_t bytes, absl::Duration took);

// "2026-12-24 18:00:00 UTC".
std::string TimeText(uint64_t unix_ms);
// "1m30s", and "ETA 1m30s" or that it is not known.
std::string WaitText(int64_t ms);
std::string EtaText(int64_t eta_ms);
// "catching up" for PHASE_CATCHING_UP; "unknown" for no name, and for an unspecified value.
std::string EnumText(absl::string_view name);
// `name`, or `id` where there is none.
std::string NameOr(const std::string& name, const std::string& id);
// One line: how far rebalancing is.
std::string RebalanceProgressText(const v1::RebalanceState& state);

// One line: what failed, why, and what to do about it where that is known.
std::string ErrorText(absl::string_view what, const absl::Status& status);

// One line of at most `width` columns: label, share, bar, bytes, rate, time left. `total` 0: the
// size is not known, no bar.
std::string ProgressText(absl::string_view label, uint64_t done, uint64_t total,
                         absl::Duration elapsed, int width);

// For `ballast status`: one line for each group whose feature level is below the highest that any
// member of the cluster supports, with the members that hold it back. Empty outside an upgrade.
std::string UpgradeText(const std::vector<ControllerStatus>& controllers,
                        const std::vector<MemberStatus>& masters);

// What `ballast` prints for people of groups and their shards. Pure: text out of values.

// Each group with its masters, its weight and the number of its shards, and what is on its way to and from it.
std::string GroupsText(const v1::QueryResponse& cluster);

// Who owns the shards, one line a group: "group 1: 0-3, 7". `wanted`: of these only; empty: all.
// Requires: each is one of the cluster.
std::string ShardsText(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted);

// What the shard controller and the groups say of one shard.
std::string ShardText(const v1::ShardExplanation& shard);

std::string MigrationsText(const v1::ListMigrationsResponse& migrations);

// The number of groups in a cluster of ballastd, and the steps in progress. Empty while one group is all
// that it has and wants.
std::string MasterGroupsText(const v1::admin::MasterGroups& groups);

// One line: how far the shards are that somebody waits for.
std::string ArrivalText(const ArrivalProgress& progress);

// The output of `ballast protection`.
std::string ProtectionText(const ProtectionStatus& status);

// One line without its end; empty if nothing is being converted.
std::string ConversionText(const v1::ProtectionState& state);

// What `ballast fsck` and `ballast explain` print. Pure.

std::string FsckFindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names);
std::string ExplanationText(const v1::ExplainResponse& explanation, const ServerNames& names);

}  // namespace ballast::client

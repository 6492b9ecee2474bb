// SPDX-License-Identifier: Apache-2.0
#include "admin/views.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "absl/types/span.h"
#include "admin/message_json.h"
#include "catalog/protocol/response.h"
#include "client/admin/member_status.h"
#include "client/health/findings.h"
#include "protos/master_status.pb.h"
#include "protos/protection.pb.h"

namespace ballast::admin {
namespace {

template <typename Member, typename Out>
void FillMember(const Member* leader, const Member& member, Out& out) {
  out.set_address(member.address);
  out.set_role(client::MemberRoleName(member.role));
  if (!member.status.ok()) {
    *out.mutable_error() = ToError(member.status.status());
    return;
  }
  *out.mutable_status() = *member.status;
  if (leader != nullptr) out.set_entries_behind(client::EntriesBehind(*leader, member));
}

template <typename In, typename Member>
void ReadMember(const In& in, Member& member) {
  member.address = in.address();
  if (in.has_error()) {
    member.status = FromError(in.error());
  } else {
    member.status = in.status();
  }
  for (const auto role : {client::MemberRole::kLearner, client::MemberRole::kSpare}) {
    if (in.role() == client::MemberRoleName(role)) member.role = role;
  }
}

template <typename Response>
void FillServers(const client::ClusterStatus& status, bool with_removed, Response& response) {
  for (const client::ServerView& view : client::JoinServers(status, with_removed)) {
    api::Server& server = *response.add_servers();
    *server.mutable_registered() = *view.registered;
    if (view.status != nullptr) *server.mutable_status() = *view.status;
  }
  if (!status.servers.ok()) *response.mutable_servers_error() = ToError(status.servers.status());
}

template <typename Response>
client::ClusterStatus ReadServers(const Response& response) {
  client::ClusterStatus status;
  status.servers = std::vector<v1::ServerStatus>();
  for (const api::Server& server : response.servers()) {
    *status.registry.add_servers() = server.registered();
    if (server.has_status()) status.servers->push_back(server.status());
  }
  if (response.has_servers_error()) status.servers = FromError(response.servers_error());
  return status;
}

void FillRedundancy(const client::Redundancy& in, api::Redundancy& out) {
  out.set_summary(in.text);
  out.set_known(in.known);
  out.set_degraded(in.degraded);
  if (in.disk_losses.has_value()) out.set_disk_losses(*in.disk_losses);
  if (in.directory_losses.has_value()) out.set_directory_losses(*in.directory_losses);
  if (in.machine_losses.has_value()) out.set_machine_losses(*in.machine_losses);
  out.set_objects_unavailable(in.objects_unavailable);
  out.set_objects_with_one_copy(in.objects_with_one_copy);
  out.set_objects_below_wanted(in.objects_below_wanted);
  out.set_objects_on_one_machine(in.objects_on_one_machine);
  out.mutable_metadata_disks()->Add(in.metadata_disks.begin(), in.metadata_disks.end());
  out.mutable_warnings()->Add(in.warnings.begin(), in.warnings.end());
  out.set_two_machines(in.two_machines);
  out.set_headline(in.headline);
  out.mutable_details()->Add(in.details.begin(), in.details.end());
  out.set_failure_domain(in.failure_domain);
}

}  // namespace

api::GetStatusResponse StatusResponse(const client::ClusterStatus& status,
                                      const std::vector<client::MaintenanceClient::OfGroup>& groups,
                                      const client::Redundancy* redundancy) {
  api::GetStatusResponse response;
  response.set_cluster_id(status.cluster_id);
  response.set_shard_count(status.shard_count);
  response.set_config_version(status.config_version);
  const absl::Span<const client::ControllerStatus> controllers = status.controllers;
  for (const client::ControllerStatus& controller : controllers) {
    FillMember(client::LeaderOf(controllers), controller, *response.add_controllers());
  }
  for (const absl::Span<const client::MemberStatus> group : client::ByGroup(status.members)) {
    for (const client::MemberStatus& member : group) {
      api::Master& master = *response.add_members();
      master.set_group_id(member.group);
      FillMember(client::LeaderOf(group), member, master);
    }
  }
  FillServers(status, /*with_removed=*/false, response);
  for (const client::MaintenanceClient::OfGroup& group : groups) {
    api::GroupMaintenance& out = *response.add_maintenance();
    out.set_group(group.group);
    *out.mutable_state() = group.maintenance;
  }
  if (status.controller.ok()) {
    *response.mutable_settings() = status.registry.settings();
  } else {
    *response.mutable_controller_error() = ToError(status.controller);
  }
  if (const absl::Status serving = client::CheckServing(status); !serving.ok())
    *response.mutable_outage() = ToError(serving);
  if (redundancy == nullptr) return response;
  FillRedundancy(*redundancy, *response.mutable_redundancy());
  response.mutable_findings()->Add(redundancy->findings.begin(), redundancy->findings.end());
  *response.mutable_capacity() = redundancy->capacity;
  api::Security& security = *response.mutable_security();
  security.set_mode(absl::AsciiStrToLower(
      absl::StripPrefix(v1::SecurityMode_Name(status.security_mode), "SECURITY_MODE_")));
  security.set_accepts_anyone(status.accepts_anyone);
  security.set_warning(redundancy->security_warning);
  return response;
}

api::ListServersResponse ServersResponse(const client::ClusterStatus& status, bool with_removed) {
  api::ListServersResponse response;
  FillServers(status, with_removed, response);
  return response;
}

client::ClusterStatus StatusOf(const api::GetStatusResponse& response) {
  client::ClusterStatus status = ReadServers(response);
  status.cluster_id = response.cluster_id();
  status.shard_count = response.shard_count();
  status.config_version = response.config_version();
  for (const api::Controller& controller : response.controllers())
    ReadMember(controller, status.controllers.emplace_back());
  for (const api::Master& master : response.members()) {
    ReadMember(master, status.members.emplace_back());
    status.members.back().group = master.group_id();
  }
  *status.registry.mutable_settings() = response.settings();
  if (response.has_controller_error()) status.controller = FromError(response.controller_error());
  return status;
}

client::ClusterStatus StatusOf(const api::ListServersResponse& response) {
  return ReadServers(response);
}

void SortFindings(api::GetStatusResponse& status) {
  std::stable_sort(status.mutable_findings()->begin(), status.mutable_findings()->end(),
                   [](const auto& a, const auto& b) { return a.severity() > b.severity(); });
}

api::ShardMap ShardMapOf(const v1::QueryResponse& cluster, const std::vector<uint32_t>& shards) {
  const auto& owners = cluster.configuration().shard_owner();
  api::ShardMap map;
  map.set_config_version(cluster.configuration().version());
  for (const v1::GroupInfo& info : cluster.configuration().groups()) {
    const uint32_t id = info.group_id();
    api::ShardMap::Group& group = *map.add_groups();
    group.set_group_id(id);
    group.set_shard_count(absl::c_count(owners, id));
    group.set_weight(std::max(info.weight(), uint32_t{1}));
    *group.mutable_masters() = info.masters();
    group.set_leaving(absl::c_linear_search(cluster.leaving_groups(), id));
    group.set_shards_coming(absl::c_count_if(
        cluster.moving(), [id](const auto& shard) { return shard.to_group() == id; }));
    group.set_shards_going(absl::c_count_if(
        cluster.moving(), [id](const auto& shard) { return shard.from_group() == id; }));
  }
  std::map<uint32_t, uint32_t> sources;
  for (const v1::MovingShard& shard : cluster.moving()) sources[shard.shard()] = shard.from_group();
  const std::set<uint32_t> chosen(shards.begin(), shards.end());
  for (int number = 0; number < owners.size(); ++number) {
    if (!chosen.empty() && !chosen.contains(number)) continue;
    api::ShardMap::Shard& shard = *map.add_shards();
    shard.set_shard(number);
    shard.set_group_id(owners[number]);
    if (sources.contains(number)) shard.set_from_group(sources[number]);
  }
  return map;
}

v1::QueryResponse ConfigurationOf(const api::ShardMap& map) {
  v1::QueryResponse cluster;
  v1::Configuration& configuration = *cluster.mutable_configuration();
  configuration.set_version(map.config_version());
  for (const api::ShardMap::Group& group : map.groups()) {
    v1::GroupInfo& info = *configuration.add_groups();
    info.set_group_id(group.group_id());
    info.set_weight(group.weight());
    *info.mutable_masters() = group.masters();
    if (group.leaving()) cluster.add_leaving_groups(group.group_id());
  }
  for (const api::ShardMap::Shard& shard : map.shards()) {
    configuration.add_shard_owner(shard.group_id());
    if (!shard.has_from_group()) continue;
    v1::MovingShard& moving = *cluster.add_moving();
    moving.set_shard(shard.shard());
    moving.set_from_group(shard.from_group());
    moving.set_to_group(shard.group_id());
  }
  return cluster;
}

std::vector<ProtectionRow> ProtectionRows(const client::ProtectionStatus& status) {
  const uint32_t of_store = status.settings.default_replicas() - 1;
  std::vector<ProtectionRow> rows;
  for (const v1::Protection& protection : status.settings.protections()) {
    ProtectionRow& row = rows.emplace_back();
    row.bucket = protection.bucket();
    row.failures = row.bucket.empty() ? of_store : protection.failures();
    row.setting = ErasureSetting(protection);
    for (const v1::ProtectionState::Profile& profile : status.state.profiles()) {
      if (profile.bucket() == row.bucket) row.profile = ErasureProfile::Of(profile);
    }
    if (row.profile.coded()) row.failures = std::min(row.failures, row.profile.parity);
  }
  if (rows.empty()) rows.push_back({"", of_store, "off", {}});
  return rows;
}

std::string ErasureSetting(const v1::Protection& protection) {
  if (protection.mode() == v1::ERASURE_MODE_FIXED) return ErasureProfile::Of(protection).ToString();
  if (protection.mode() == v1::ERASURE_MODE_AUTO) return "auto";
  return protection.mode() == v1::ERASURE_MODE_COMPACT ? "compact" : "off";
}

std::string LayoutName(ErasureProfile profile) {
  return profile.coded() ? profile.ToString() : "replicas";
}

api::ProtectionReport ReportOf(const client::ProtectionStatus& status) {
  api::ProtectionReport report;
  for (const ProtectionRow& row : ProtectionRows(status)) {
    api::ProtectionReport::Rule& rule = *report.add_rules();
    rule.set_bucket(row.bucket);
    rule.set_survive(row.failures);
    rule.set_erasure(row.setting);
    rule.set_layout(LayoutName(row.profile));
  }
  *report.mutable_state() = status.state;
  *report.mutable_settings() = status.settings;
  return report;
}

api::AccessKey KeyMessage(const client::AccessKey& key, bool with_secret) {
  api::AccessKey message;
  message.set_id(key.id);
  message.set_read_only(key.read_only);
  message.mutable_buckets()->Add(key.buckets.begin(), key.buckets.end());
  message.set_created_unix_ms(key.created_unix_ms);
  if (!key.user.empty()) message.set_user(key.user);
  if (key.expires_unix_ms != 0) message.set_expires_unix_ms(key.expires_unix_ms);
  if (key.disabled) message.set_disabled(true);
  if (!key.name.empty()) message.set_name(key.name);
  if (!key.description.empty()) message.set_description(key.description);
  if (!key.policy.empty()) message.set_policy(key.policy);
  if (with_secret) message.set_secret(key.secret);
  return message;
}

}  // namespace ballast::admin

// SPDX-License-Identifier: Apache-2.0
#include "admin/command_json.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "admin/views.h"
#include "client/health/findings.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/limits.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/master_service.pb.h"
#include "protos/protection.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

using Lines = std::vector<Json>;

Json Without(Json json, std::initializer_list<const char*> names) {
  for (const char* const name : names) json.erase(name);
  return json;
}

template <typename Messages>
Lines LineForEach(const Messages& messages) {
  Lines lines;
  for (const Message& message : messages) lines.push_back(ToJson(message));
  return lines;
}

// Replaces a field by its own fields.
void Flatten(Json& json, const char* name) {
  if (!json.contains(name)) return;
  const Json inner = Without(json[name], {"group_id", "members"});
  json.erase(name);
  for (const auto& entry : inner.items()) json.emplace(entry.key(), Json(entry.value()));
}

void MoveToEnd(Json& json, const char* name) {
  if (!json.contains(name)) return;
  const Json value = json[name];
  json.erase(name);
  json[name] = value;
}

Json FlatServers(const google::protobuf::RepeatedPtrField<api::Server>& servers) {
  Json all = Json::array();
  for (const api::Server& server : servers) {
    Json& json = all.emplace_back(ToJson(server.registered()));
    json["state"] = std::string(client::StateName(server.registered().state()));
    json["liveness"] = std::string(client::LivenessName(server.status().liveness()));
    if (!server.has_status()) continue;
    const Json status = ToJson(server.status());
    for (const char* const name :
         {"capacity_bytes", "used_bytes", "utilization_pct", "chunk_count", "last_heartbeat_ms_ago",
          "health", "loading", "quarantined_count", "deleted_bytes"}) {
      json[name] = status.value(name, Json(0));
    }
  }
  return all;
}

Json FlatSettings(const v1::Settings& settings) {
  Json json = ToJson(settings);
  json["rebalance_auto"] = settings.rebalance_auto() != 2;
  json["compression"] = settings.compression() == v1::COMPRESSION_ON;
  return json;
}

Json FlatStatus(const api::GetStatusResponse& status) {
  Json json = Without(ToJson(status), {"outage"});
  for (const char* const list : {"controllers", "members"}) {
    for (Json& member : json[list]) {
      Flatten(member, "status");
      for (const char* const name : {"role", "entries_behind"}) MoveToEnd(member, name);
    }
  }
  for (Json& group : json["maintenance"]) Flatten(group, "state");
  json["servers"] = FlatServers(status.servers());
  if (status.has_settings()) json["settings"] = FlatSettings(status.settings());
  if (!status.has_redundancy()) return Without(json, {"findings"});
  for (const char* const name : {"disk_losses", "directory_losses", "machine_losses"})
    json["redundancy"].emplace(name, Json());
  return json;
}

void AddCopyStates(Json& chunk) {
  for (Json& replica : chunk["replicas"]) {
    const client::CopyState state = client::StateOfCopy(replica["standing"].get<std::string>());
    replica["healthy"] = state.healthy;
    replica["text"] = state.text;
  }
  for (Json& fragment : chunk["fragments"]) AddCopyStates(fragment);
}

// Scripts wait until `layouts` names one profile, but short bundles remain after a conversion.
// They then count for the nearest profile in use.
ErasureProfile NominalProfile(const v1::LayoutUsage& usage, const v1::ProtectionState& state) {
  const ErasureProfile real = ErasureProfile::Of(usage);
  if (state.shards_left() > 0 || usage.bytes() >= usage.chunks() * kCodedChunkBytesMin) return real;
  std::optional<ErasureProfile> nearest;
  for (const v1::ProtectionState::Profile& entry : state.profiles()) {
    const ErasureProfile used = ErasureProfile::Of(entry);
    if (used.parity == real.parity && used.data >= real.data) {
      nearest = std::min(used, nearest.value_or(used));
    }
  }
  return nearest.value_or(real);
}

Json FlatProtection(const api::ProtectionReport& report) {
  Json json = {{"rules", ToJson(report)["rules"]}, {"layouts", Json::object()}};
  for (const v1::LayoutUsage& usage : report.state().layouts()) {
    Json& sum = json["layouts"][LayoutName(NominalProfile(usage, report.state()))];
    if (sum.is_null()) sum = Json::object();
    sum = {{"chunks", sum.value("chunks", uint64_t{0}) + usage.chunks()},
           {"bytes", sum.value("bytes", uint64_t{0}) + usage.bytes()}};
  }
  const Json state = ToJson(report.state());
  for (const char* const name : {"converting", "shards_left", "shards_total", "chunks_converted",
                                 "bytes_converted", "conversions_failed", "waiting_for"}) {
    json[name] = state.at(name);
  }
  return json;
}

// For the responses that are one line.
Json LineOf(const Message& response) {
  if (const auto* status = As<api::GetStatusResponse>(response)) return FlatStatus(*status);
  if (const auto* list = As<api::ListServersResponse>(response))
    return FlatServers(list->servers());
  if (const auto* settings = As<v1::Settings>(response)) return FlatSettings(*settings);
  if (const auto* report = As<api::ProtectionReport>(response)) return FlatProtection(*report);
  if (const auto* policy = As<api::GetPolicyResponse>(response))
    return Json::parse(policy->policy(), nullptr, /*allow_exceptions=*/false);
  Json json = Without(ToJson(response), {"warnings"});
  if (As<api::RemoveServersResponse>(response) != nullptr) return json["cost"];
  if (As<api::ListKeysResponse>(response) != nullptr) return json["keys"];
  if (As<api::ListUsersResponse>(response) != nullptr) return json["users"];
  if (As<api::ListUserGroupsResponse>(response) != nullptr) return json["groups"];
  if (As<api::ListNamedPoliciesResponse>(response) != nullptr) return json["policies"];
  if (As<api::AccessKey>(response) != nullptr) return Without(json, {"rights"});
  if (As<api::User>(response) != nullptr) return Without(json, {"buckets", "rights"});
  if (As<api::InviteResponse>(response) != nullptr)
    return Without(json, {"controllers", "address_ignored"});
  if (As<api::ListCredentialsResponse>(response) != nullptr)
    return {{"credentials", json["credentials"]}};
  if (const auto* ring = As<api::KeyRing>(response)) {
    Json shown = {{"master_key", json["master_key"]}, {"ring_keys", json["ring_keys"]}};
    if (ring->sealing_key_is_wrapped()) shown["sealing_key_is_wrapped"] = true;
    return shown;
  }
  if (As<v1::ExplainResponse>(response) != nullptr) {
    for (Json& chunk : json["chunks"]) AddCopyStates(chunk);
  }
  return json;
}

Lines LinesOf(const Message& response) {
  if (const auto* changed = As<api::ChangedServers>(response))
    return LineForEach(changed->servers());
  if (const auto* report = As<api::RebalanceReport>(response)) return LineForEach(report->groups());
  if (const auto* routed = As<api::RouteKeysResponse>(response))
    return LineForEach(routed->routes());
  const Json line = LineOf(response);
  const auto* const removal = As<api::RemoveKeyResponse>(response);
  if (line.is_null() || (removal != nullptr && !removal->has_created())) return {};
  return Lines(1, line);
}

}  // namespace

std::string CommandJson(const Message& response, const std::string& omitted) {
  std::string text;
  for (Json& line : LinesOf(response)) {
    if (!omitted.empty()) line.erase(omitted);
    absl::StrAppend(&text, text.empty() ? "" : "\n", JsonText(line));
  }
  return text;
}

std::vector<std::string> WarningsOf(const Message& response) {
  const auto* const field = response.GetDescriptor()->FindFieldByName("warnings");
  std::vector<std::string> warnings;
  for (int i = 0; field != nullptr && i < response.GetReflection()->FieldSize(response, field);
       ++i) {
    warnings.push_back(response.GetReflection()->GetRepeatedString(response, field, i));
  }
  return warnings;
}

}  // namespace ballast::admin

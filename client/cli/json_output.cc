// SPDX-License-Identifier: Apache-2.0
#include "client/cli/json_output.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "client/cli/check_text.h"
#include "client/cli/text_output.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "google/protobuf/descriptor.h"

namespace ballast::client {
namespace {

// Fields in the order in which they are written.
using Json = nlohmann::ordered_json;

// Server texts are hostile: whatever is no UTF-8 is replaced rather than thrown about.
std::string Dump(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::string Hex(uint32_t crc) { return absl::StrFormat("%08x", crc); }

Json OfMessage(const google::protobuf::Message& message);

// One value of a field; `index`: which one, if it is repeated.
Json OfField(const google::protobuf::Message& message,
             const google::protobuf::FieldDescriptor& field, int index) {
  using Field = google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& from = *message.GetReflection();
  const bool many = field.is_repeated();
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT32:
      return many ? from.GetRepeatedInt32(message, &field, index) : from.GetInt32(message, &field);
    case Field::CPPTYPE_INT64:
      return many ? from.GetRepeatedInt64(message, &field, index) : from.GetInt64(message, &field);
    case Field::CPPTYPE_UINT32: {
      const uint32_t value =
          many ? from.GetRepeatedUInt32(message, &field, index) : from.GetUInt32(message, &field);
      return field.name() == "crc32c" ? Json(Hex(value)) : Json(value);
    }
    case Field::CPPTYPE_UINT64: {
      const uint64_t value =
          many ? from.GetRepeatedUInt64(message, &field, index) : from.GetUInt64(message, &field);
      return field.name() == "handle" ? Json(ChunkHandle(value).ToString()) : Json(value);
    }
    case Field::CPPTYPE_DOUBLE:
      return many ? from.GetRepeatedDouble(message, &field, index)
                  : from.GetDouble(message, &field);
    case Field::CPPTYPE_FLOAT:
      return many ? from.GetRepeatedFloat(message, &field, index) : from.GetFloat(message, &field);
    case Field::CPPTYPE_BOOL:
      return many ? from.GetRepeatedBool(message, &field, index) : from.GetBool(message, &field);
    case Field::CPPTYPE_ENUM:
      return (many ? from.GetRepeatedEnum(message, &field, index) : from.GetEnum(message, &field))
          ->name();
    case Field::CPPTYPE_STRING:
      return many ? from.GetRepeatedString(message, &field, index)
                  : from.GetString(message, &field);
    case Field::CPPTYPE_MESSAGE:
      return OfMessage(many ? from.GetRepeatedMessage(message, &field, index)
                            : from.GetMessage(message, &field));
  }
  return nullptr;
}

Json OfMessage(const google::protobuf::Message& message) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  Json json = Json::object();
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *type.field(i);
    if (field.is_repeated()) {
      Json& values = json[std::string(field.name())] = Json::array();
      for (int n = 0; n < from.FieldSize(message, &field); ++n) {
        values.push_back(OfField(message, field, n));
      }
    } else if (!field.has_presence() || from.HasField(message, &field)) {
      json[std::string(field.name())] = OfField(message, field, 0);
    }
  }
  return json;
}

Json Error(const absl::Status& status) {
  return {{"code", absl::StatusCodeToString(status.code())},
          {"reason", ReasonName(ReasonOf(status))},
          {"text", std::string(status.message())}};
}

Json Object(const v1::ObjectInfo& object) {
  Json metadata = Json::object();
  for (const v1::UserMetadata& entry : object.metadata()) {
    metadata[entry.name()] = entry.value();
  }
  Json json = {{"key", object.key()},
               {"generation", object.generation()},
               {"size_bytes", object.size_bytes()},
               {"crc32c", Hex(object.crc32c())},
               {"inline", object.is_inline()},
               {"chunk_count", object.chunk_count()},
               {"wanted_replicas", object.wanted_replicas()},
               {"modified_unix_ms", object.modified_unix_ms()},
               {"metadata", metadata}};
  if (object.version_id() != 0 || object.noncurrent_unix_ms() != 0 || object.is_delete_marker()) {
    json["version_id"] = VersionIdText(object.version_id());
  }
  if (object.is_delete_marker()) json["delete_marker"] = true;
  if (object.noncurrent_unix_ms() != 0) json["noncurrent_unix_ms"] = object.noncurrent_unix_ms();
  if (object.lock().has_retention()) {
    const v1::Retention& retention = object.lock().retention();
    json["retention"] = {
        {"mode", retention.mode() == v1::RETENTION_MODE_COMPLIANCE ? "COMPLIANCE" : "GOVERNANCE"},
        {"until_unix_ms", retention.until_unix_ms()}};
  }
  if (object.lock().legal_hold() == v1::LEGAL_HOLD_ON) json["legal_hold"] = true;
  return json;
}

Json Server(const ServerView& view) {
  Json json = OfMessage(*view.registered);
  json["state"] = StateName(view.registered->state());
  if (view.status == nullptr) {
    json["liveness"] = LivenessName(v1::LIVENESS_UNKNOWN);
    return json;
  }
  const v1::ServerStatus& status = *view.status;
  json["liveness"] = LivenessName(status.liveness());
  json["capacity_bytes"] = status.capacity_bytes();
  json["used_bytes"] = status.used_bytes();
  json["utilization_pct"] = status.utilization_pct();
  json["chunk_count"] = status.chunk_count();
  json["last_heartbeat_ms_ago"] = status.last_heartbeat_ms_ago();
  json["health"] = status.health();
  json["loading"] = status.loading();
  json["quarantined_count"] = status.quarantined_count();
  return json;
}

// All that is known of one member of a group of masters or of controllers.
template <typename Member>
void AddMember(Json& json, const Member* leader, const Member& member) {
  json["address"] = member.address;
  if (!member.status.ok()) {
    json["error"] = Error(member.status.status());
    json["role"] = MemberRoleName(member.role);
    return;
  }
  Json status = OfMessage(*member.status);
  status.erase("group_id");
  status.erase("members");
  json.update(status);
  json["role"] = MemberRoleName(member.role);
  if (leader != nullptr) {
    json["entries_behind"] = EntriesBehind(*leader, member);
  }
}

Json Settings(const v1::Settings& settings) {
  Json json = OfMessage(settings);
  json["rebalance_auto"] = settings.rebalance_auto() != 2;
  return json;
}

Json Stored(const std::string& key, const PutResult& result, absl::Duration took) {
  Json json = {{"key", key},
               {"generation", result.generation},
               {"size_bytes", result.size_bytes},
               {"crc32c", Hex(result.crc32c.value)},
               {"chunk_count", result.chunk_count},
               {"wanted_replicas", result.wanted_replicas},
               {"least_replicas", result.least_replicas},
               {"seconds", absl::ToDoubleSeconds(took)}};
  if (result.version_id != 0) json["version_id"] = VersionIdText(result.version_id);
  return json;
}

void AddCopyStates(Json& chunk) {
  for (Json& replica : chunk["replicas"]) {
    const CopyState state = StateOfCopy(replica["standing"].get<std::string>());
    replica["healthy"] = state.healthy;
    replica["text"] = state.text;
  }
  for (Json& fragment : chunk["fragments"]) AddCopyStates(fragment);
}

Json KeyWithoutSecret(const AccessKey& key) {
  Json json = {{"id", key.id},
               {"read_only", key.read_only},
               {"buckets", key.buckets},
               {"created_unix_ms", key.created_unix_ms}};
  if (!key.user.empty()) json["user"] = key.user;
  if (key.expires_unix_ms != 0) json["expires_unix_ms"] = key.expires_unix_ms;
  return json;
}

}  // namespace

std::string ObjectJson(const v1::ObjectInfo& object) {
  return Dump(object.is_folder() ? Json({{"key", object.key()}, {"folder", true}})
                                 : Object(object));
}

std::string ObjectJson(const v1::ObjectInfo& object, const std::set<std::string>& layouts) {
  Json json = Object(object);
  if (!layouts.empty()) json["layouts"] = layouts;
  return Dump(json);
}

std::string ExplanationJson(const v1::ExplainResponse& explanation) {
  Json json = OfMessage(explanation);
  for (Json& chunk : json["chunks"]) AddCopyStates(chunk);
  return Dump(json);
}

std::string PutJson(const std::string& key, const PutResult& result, absl::Duration took) {
  return Dump(Stored(key, result, took));
}

std::string CopyJson(const std::string& source, const std::string& target, const CopyResult& result,
                     absl::Duration took) {
  Json json = Stored(target, result.put, took);
  json["source"] = source;
  json["source_generation"] = result.source_generation;
  return Dump(json);
}

std::string ReplicasJson(const std::string& key, uint32_t wanted_replicas) {
  return Dump({{"key", key}, {"wanted_replicas", wanted_replicas}});
}

std::string PrefixReplicasJson(const std::string& prefix, uint32_t wanted_replicas,
                               const PrefixReplicas& done) {
  return Dump({{"prefix", prefix},
               {"wanted_replicas", wanted_replicas},
               {"objects", done.objects},
               {"inline_objects", done.inline_objects}});
}

std::string GetJson(const GetResult& result, const std::string& file, absl::Duration took) {
  return Dump({{"key", result.object.key()},
               {"generation", result.object.generation()},
               {"size_bytes", result.object.size_bytes()},
               {"delivered_bytes", result.delivered_bytes},
               {"file", file},
               {"seconds", absl::ToDoubleSeconds(took)}});
}

std::string RemovedJson(const std::string& key, uint64_t generation, const absl::Status& status) {
  if (!status.ok()) {
    return Dump({{"key", key}, {"removed", false}, {"error", Error(status)}});
  }
  return Dump({{"key", key}, {"removed", true}, {"generation", generation}});
}

std::string StatusJson(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups) {
  Json maintenance = Json::array();
  for (const MaintenanceClient::OfGroup& group : groups) {
    Json of_group = {{"group", group.group}};
    of_group.update(OfMessage(group.maintenance));
    maintenance.push_back(std::move(of_group));
  }
  Json members = Json::array();
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    for (const MemberStatus& member : group) {
      AddMember(members.emplace_back(Json{{"group_id", member.group}}), LeaderOf(group), member);
    }
  }
  Json controllers = Json::array();
  const absl::Span<const ControllerStatus> all = status.controllers;
  for (const ControllerStatus& controller : all) {
    AddMember(controllers.emplace_back(Json::object()), LeaderOf(all), controller);
  }
  Json servers = Json::array();
  for (const ServerView& view : JoinServers(status)) {
    servers.push_back(Server(view));
  }
  Json json = {{"cluster_id", status.cluster_id},
               {"shard_count", status.shard_count},
               {"config_version", status.config_version},
               {"controllers", controllers},
               {"members", members},
               {"servers", servers},
               {"maintenance", maintenance}};
  if (status.controller.ok()) {
    json["settings"] = Settings(status.registry.settings());
  } else {
    json["controller_error"] = Error(status.controller);
  }
  if (!status.servers.ok()) {
    json["servers_error"] = Error(status.servers.status());
  }
  return Dump(json);
}

std::string StatusJson(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups,
                       const Redundancy& redundancy) {
  const auto or_null = [](const std::optional<uint32_t>& count) {
    return count.has_value() ? Json(*count) : Json(nullptr);
  };
  Json json = Json::parse(StatusJson(status, groups));
  json["redundancy"] = {{"summary", redundancy.text},
                        {"known", redundancy.known},
                        {"degraded", redundancy.degraded},
                        {"disk_losses", or_null(redundancy.disk_losses)},
                        {"directory_losses", or_null(redundancy.directory_losses)},
                        {"objects_unavailable", redundancy.objects_unavailable},
                        {"objects_with_one_copy", redundancy.objects_with_one_copy},
                        {"objects_below_wanted", redundancy.objects_below_wanted},
                        {"metadata_disks", redundancy.metadata_disks},
                        {"warnings", redundancy.warnings},
                        {"machine_losses", or_null(redundancy.machine_losses)},
                        {"objects_on_one_machine", redundancy.objects_on_one_machine},
                        {"two_machines", redundancy.two_machines},
                        {"headline", redundancy.headline},
                        {"details", redundancy.details},
                        {"failure_domain", redundancy.failure_domain}};
  json["findings"] = Json::array();
  for (const v1::Finding& finding : redundancy.findings)
    json["findings"].push_back(OfMessage(finding));
  json["capacity"] = OfMessage(redundancy.capacity);
  json["security"] = {{"mode", absl::AsciiStrToLower(absl::StripPrefix(
                                   v1::SecurityMode_Name(status.security_mode), "SECURITY_MODE_"))},
                      {"accepts_anyone", status.accepts_anyone},
                      {"warning", redundancy.security_warning}};
  return Dump(json);
}

std::string ServersJson(const ClusterStatus& status, bool with_removed) {
  Json servers = Json::array();
  for (const ServerView& view : JoinServers(status, with_removed)) {
    servers.push_back(Server(view));
  }
  return Dump(servers);
}

std::string GroupsJson(const v1::QueryResponse& cluster) {
  Json groups = Json::array();
  for (const v1::GroupInfo& group : cluster.configuration().groups()) {
    const uint32_t id = group.group_id();
    Json masters = Json::array();
    for (const v1::MasterAddress& master : group.masters()) {
      masters.push_back({{"node_id", master.node_id()}, {"address", master.address()}});
    }
    const auto& owners = cluster.configuration().shard_owner();
    const auto& leaving = cluster.leaving_groups();
    uint64_t coming = 0;
    uint64_t going = 0;
    for (const v1::MovingShard& shard : cluster.moving()) {
      coming += shard.to_group() == id ? 1 : 0;
      going += shard.from_group() == id ? 1 : 0;
    }
    groups.push_back({{"group_id", id},
                      {"shard_count", std::count(owners.begin(), owners.end(), id)},
                      {"weight", std::max(group.weight(), uint32_t{1})},
                      {"masters", masters},
                      {"leaving", std::find(leaving.begin(), leaving.end(), id) != leaving.end()},
                      {"shards_coming", coming},
                      {"shards_going", going}});
  }
  return Dump({{"config_version", cluster.configuration().version()}, {"groups", groups}});
}

std::string ShardsJson(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted) {
  std::map<uint32_t, uint32_t> from;
  for (const v1::MovingShard& shard : cluster.moving()) {
    from[shard.shard()] = shard.from_group();
  }
  const std::set<uint32_t> chosen(wanted.begin(), wanted.end());
  Json shards = Json::array();
  for (int i = 0; i < cluster.configuration().shard_owner_size(); ++i) {
    const auto shard = static_cast<uint32_t>(i);
    if (!chosen.empty() && !chosen.contains(shard)) {
      continue;
    }
    Json json = {{"shard", shard}, {"group_id", cluster.configuration().shard_owner(i)}};
    if (const auto moving = from.find(shard); moving != from.end()) {
      json["from_group"] = moving->second;
    }
    shards.push_back(std::move(json));
  }
  return Dump({{"config_version", cluster.configuration().version()}, {"shards", shards}});
}

std::string SettingsJson(const v1::Settings& settings) { return Dump(Settings(settings)); }

std::string AccessKeyJson(const AccessKey& key) {
  Json json = KeyWithoutSecret(key);
  json["secret"] = key.secret;
  return Dump(json);
}

std::string AccessKeysJson(const std::vector<AccessKey>& keys) {
  Json json = Json::array();
  for (const AccessKey& key : keys) {
    json.push_back(KeyWithoutSecret(key));
  }
  return Dump(json);
}

std::string MessageJson(const google::protobuf::Message& message) {
  return Dump(OfMessage(message));
}

std::string ErrorJson(const absl::Status& status) { return Dump({{"error", Error(status)}}); }

}  // namespace ballast::client

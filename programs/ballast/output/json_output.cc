// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/json_output.h"

#include <nlohmann/json.hpp>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "catalog/protocol/version_ids.h"
#include "common/types/objects/buckets.h"
#include "protos/common.pb.h"
#include "protos/versions.pb.h"

namespace ballast::client {
namespace {

using admin::Json;

std::string Dump(const Json& json) { return admin::JsonText(json); }

std::string Hex(uint32_t crc) { return absl::StrFormat("%08x", crc); }

Json Error(const absl::Status& status) { return admin::ToJson(admin::ToError(status)); }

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
    json["version_id"] = s3::VersionIdOf(object);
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

}  // namespace

std::string ObjectJson(const v1::ObjectInfo& object) {
  return Dump(object.is_folder() ? Json({{"key", object.key()}, {"folder", true}})
                                 : Object(object));
}

std::string ObjectJson(const v1::ObjectInfo& object, const std::set<std::string>& layouts,
                       uint64_t compressed_bytes) {
  Json json = Object(object);
  if (!layouts.empty()) json["layouts"] = layouts;
  if (compressed_bytes != 0) json["compressed_bytes"] = compressed_bytes;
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

std::string ActionJson(const char* action, const std::string& source, const std::string& target,
                       bool dry_run) {
  Json json = {{"action", action}, {"source", source}, {"dry_run", dry_run}};
  if (!target.empty()) json["target"] = target;
  return Dump(json);
}

std::string ErrorJson(const absl::Status& status) { return Dump({{"error", Error(status)}}); }

}  // namespace ballast::client

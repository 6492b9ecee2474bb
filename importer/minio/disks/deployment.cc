// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/deployment.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/documents/setting_table.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr uint64_t kFormatBytesMax = MiB(1);
constexpr uint64_t kSystemObjectBytesMax = MiB(32);

using Pool = std::vector<std::vector<std::string>>;  // as DiskFormat::sets

absl::StatusOr<DiskFormat> ReadDiskFormat(DiskFiles* files, const std::string& path) {
  const FileResult file =
      RunStep(files, {FileStep::kReadAll, absl::StrCat(path, "/", kSystemBucket, "/format.json"),
                      kFormatBytesMax});
  if (absl::IsNotFound(file.status)) return absl::NotFoundError("it has no .minio.sys/format.json");
  RETURN_IF_ERROR(ExplainAccess(file.status));
  return ParseDiskFormat(file.bytes);
}

bool MayBeHealing(DiskFiles* files, const std::string& disk) {
  const std::string tracker = absl::StrCat(disk, "/", kSystemBucket, "/buckets/.healing.bin");
  const FileResult file = RunStep(files, {FileStep::kReadAll, tracker, kSystemObjectBytesMax});
  if (absl::IsNotFound(file.status)) return false;
  PackedReader reader(file.bytes);
  return !IsTrue(FieldOf(reader.Next(), "Finished"));
}

absl::Status AddSets(const Pool& pool, const std::map<std::string, std::string>& paths_by_id,
                     Deployment& deployment) {
  for (const std::vector<std::string>& ids : pool) {
    ErasureSet& set = deployment.sets.emplace_back();
    set.size = ids.size();
    for (const std::string& id : std::set(ids.begin(), ids.end())) {
      if (const auto found = paths_by_id.find(id); found != paths_by_id.end()) {
        set.disks.push_back(found->second);
        set.positions.push_back(std::ranges::find(ids, id) - ids.begin());
        set.healing += MayBeHealing(deployment.files, found->second) ? 1 : 0;
      }
    }
    if (set.disks.size() == set.size) continue;
    const std::string text =
        absl::StrCat("an erasure set has ", set.size, " disks, of which ", set.disks.size(),
                     " were found", set.disks.empty() ? "" : ": ", absl::StrJoin(set.disks, ", "));
    if (2 * set.disks.size() < set.size) {
      return absl::FailedPreconditionError(
          absl::StrCat(text, "; name all disks of MinIO, also those of its other machines"));
    }
    deployment.notes.push_back(text);
  }
  return absl::OkStatus();
}

// A disk's format.json describes only its own pool.
absl::Status CheckPools(size_t found, Deployment& deployment) {
  const absl::StatusOr<std::string> file = ReadSystemObject(deployment, "pool.bin");
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  if (!IsDiskFault(file.status())) RETURN_IF_ERROR(file.status());
  const absl::StatusOr<size_t> active = file.ok() ? CountActivePools(*file) : file.status();
  if (!active.ok()) {
    deployment.notes.push_back(
        absl::StrCat("MinIO's list of pools cannot be read, so a missing pool would go unnoticed: ",
                     active.status().message()));
  } else if (*active > found) {
    return absl::FailedPreconditionError(absl::StrCat("MinIO has ", *active,
                                                      " pools, but these disks belong to ", found,
                                                      "; name all its disks"));
  }
  return absl::OkStatus();
}

std::string JsonText(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

// What follows the numbers of the format and its version; empty if they are not 1 and 1.
absl::string_view AfterVersion(absl::string_view file) {
  return absl::ConsumePrefix(&file, absl::string_view("\1\0\1\0", 4)) ? file : "";
}

std::optional<config::Values> ValuesOfTarget(const nlohmann::json& pairs) {
  config::Values values;
  for (const nlohmann::json& pair : pairs) {
    for (const char* name : {"key", "value"}) {
      if (!pair.contains(name) || !pair[name].is_string()) return std::nullopt;
    }
    values[pair["key"].get<std::string>()] = pair["value"].get<std::string>();
  }
  return values;
}

using Json = nlohmann::json;

constexpr int kIdentityDepthMax = 32;

struct IdentityPlace {
  absl::string_view prefix;
  absl::string_view suffix;
  absl::string_view archive_file;
  IdentityKind kind = IdentityKind::kRights;
};
constexpr IdentityPlace kIdentityPlaces[] = {
    {"users/", "/identity.json", "users", IdentityKind::kCredentials},
    {"service-accounts/", "/identity.json", "svcaccts", IdentityKind::kCredentials},
    {"groups/", "/members.json", "groups"},
    {"policies/", "/policy.json", "policies"},
    {"policydb/users/", ".json", "user_mappings"},
    {"policydb/groups/", ".json", "group_mappings"},
    {"policydb/sts-users/", ".json", "stsuser_mappings"}};

// Null if there is none. Otherwise `key` becomes the name of the user, key, group or policy.
const IdentityPlace* FindPlace(absl::string_view& key) {
  for (const IdentityPlace& place : kIdentityPlaces) {
    absl::string_view name = key;
    if (absl::ConsumePrefix(&name, kIdentityPrefix) && absl::ConsumePrefix(&name, place.prefix) &&
        absl::ConsumeSuffix(&name, place.suffix)) {
      key = name;
      return &place;
    }
  }
  return nullptr;
}

absl::StatusOr<Json> ParseObject(absl::string_view text, absl::string_view what) {
  bool is_too_deep = false;
  const auto keep = [&](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
    is_too_deep |= depth > kIdentityDepthMax;
    return !is_too_deep;
  };
  Json json = Json::parse(text.begin(), text.end(), keep, false);
  if (json.is_object() && !is_too_deep) return json;
  if (json.is_discarded()) return absl::DataLossError(InvalidJsonText(what, text));
  return absl::DataLossError(absl::StrCat(what, " is not a JSON object"));
}

absl::StatusOr<Json> ClaimsOf(const Json& token) {
  const std::vector<std::string> pieces =
      absl::StrSplit(token.is_string() ? token.get<std::string>() : "", '.');
  std::string text;
  if (pieces.size() != 3 || !absl::WebSafeBase64Unescape(pieces[1], &text)) {
    return absl::DataLossError("its session token, which holds its policy, is malformed");
  }
  ASSIGN_OR_RETURN(Json claims, ParseObject(text, "the payload of its session token"));
  if (claims["sa-policy"] != "inherited-policy" && !claims.contains("sessionPolicy")) {
    return absl::DataLossError("its session token lacks its policy");
  }
  return claims;
}

absl::StatusOr<Json> ArchiveEntry(absl::string_view archive_file, Json stored) {
  // The first releases stored a policy without its dates.
  if (archive_file == "policies" && stored.contains("Policy")) return Json(stored["Policy"]);
  if (archive_file != "users" && archive_file != "svcaccts") return stored;
  Json entry = stored["credentials"];
  if (!entry.is_object()) return absl::DataLossError("it has no credentials");
  if (archive_file == "users") {
    entry["status"] =
        entry["status"] == "off" || entry["status"] == "disabled" ? "disabled" : "enabled";
    return entry;
  }
  ASSIGN_OR_RETURN(Json claims, ClaimsOf(entry["sessionToken"]));
  entry["claims"] = std::move(claims);
  entry["parent"] = Json(entry["parentUser"]);
  return entry;
}

}  // namespace

absl::StatusOr<Deployment> OpenDeployment(const std::vector<std::string>& paths, DiskFiles* files) {
  Deployment deployment;
  deployment.files = files;
  std::map<std::string, std::string> paths_by_id;
  std::set<Pool> pools;
  for (const std::string& path : paths) {
    absl::StatusOr<DiskFormat> format = ReadDiskFormat(files, path);
    const absl::Status& status = format.status();
    if (absl::IsUnimplemented(status)) {
      return absl::FailedPreconditionError(absl::StrCat(path, ": ", status.message()));
    }
    if (IsDiskFault(status)) {
      deployment.notes.push_back(absl::StrCat(path, " is not used: ", status.message()));
      continue;
    }
    RETURN_IF_ERROR(status);
    if (paths_by_id.empty()) deployment.id = format->deployment_id;
    if (format->deployment_id != deployment.id) {
      return absl::FailedPreconditionError(absl::StrCat(
          path, " and ", paths_by_id.begin()->second, " belong to different deployments of MinIO"));
    }
    if (const auto [other, is_new] = paths_by_id.emplace(format->disk_id, path); !is_new) {
      return absl::FailedPreconditionError(absl::StrCat(
          path, " and ", other->second, " are the same disk of MinIO, or copies of it"));
    }
    pools.insert(std::move(format->sets));
  }
  if (pools.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "no disk of MinIO was found", deployment.notes.empty() ? "" : "; " + deployment.notes[0]));
  }
  for (const Pool& pool : pools) RETURN_IF_ERROR(AddSets(pool, paths_by_id, deployment));
  RETURN_IF_ERROR(CheckPools(pools.size(), deployment));
  return deployment;
}

absl::StatusOr<Deployment> OpenSomeDisks(const std::vector<std::string>& paths) {
  std::map<std::vector<std::string>, std::vector<std::string>> paths_by_set;
  for (const std::string& path : paths) {
    const absl::StatusOr<DiskFormat> format = ReadDiskFormat(nullptr, path);
    if (IsDiskFault(format.status())) continue;
    RETURN_IF_ERROR(format.status());
    for (const std::vector<std::string>& ids : format->sets) {
      if (std::ranges::count(ids, format->disk_id) != 0) paths_by_set[ids].push_back(path);
    }
  }
  if (paths_by_set.empty()) return absl::FailedPreconditionError("no disk of MinIO was found");
  Deployment deployment;
  for (const auto& [ids, disks] : paths_by_set)
    deployment.sets.push_back({.size = disks.size(), .disks = disks, .is_partial = true});
  return deployment;
}

absl::StatusOr<std::set<std::string>> ListTopDirectories(const Deployment& deployment) {
  std::set<std::string> names;
  for (const ErasureSet& set : deployment.sets) {
    size_t listed = 0;
    absl::Status fault;
    for (const std::string& disk : set.disks) {
      FileResult top = RunStep(deployment.files, {FileStep::kList, disk});
      if (!IsDiskFault(top.status)) RETURN_IF_ERROR(ExplainAccess(top.status));
      fault.Update(top.status);
      if (!top.status.ok()) continue;
      ++listed;
      names.merge(top.directory.subdirectories);
      // A bucket may be a symbolic link.
      for (const std::string& name : top.directory.files) {
        if (RunStep(deployment.files, {FileStep::kList, JoinPath(disk, name)}).status.ok())
          names.insert(name);
      }
    }
    if (2 * listed < set.size) return fault;
  }
  std::erase_if(names, [](const std::string& name) {
    return absl::StartsWith(name, ".") || name == "lost+found";
  });
  return names;
}

absl::StatusOr<std::string> ReadSystemObject(const Deployment& deployment, const std::string& key) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const StoredKey> stored,
                   LoadKey(deployment, kSystemBucket, key));
  if (stored->versions.empty() || stored->versions.back().record.is_marker) {
    return absl::NotFoundError(absl::StrCat(kSystemBucket, "/", key, " does not exist"));
  }
  absl::StatusOr<std::string> bytes = ReadVersion(stored->versions.back(), kSystemObjectBytesMax);
  RETURN_IF_ERROR(ExplainAccess(bytes.status()));
  return bytes;
}

absl::StatusOr<DiskFormat> ParseDiskFormat(absl::string_view file) {
  const absl::Status damaged = absl::DataLossError("its format.json is damaged");
  const auto json = nlohmann::json::parse(file.begin(), file.end(), nullptr, false);
  const std::string kind = JsonText(json, "format");
  if (kind == "fs") {
    return absl::UnimplementedError(
        "it has MinIO's format `fs` from before November 2022, which cannot be converted; start "
        "that MinIO and run 'ballast import URL'");
  }
  if (kind.empty()) return damaged;
  if (kind != "xl" && kind != "xl-single") {
    return absl::UnimplementedError(
        "its format.json names a format that this release does not know");
  }
  const auto xl = json.find("xl");
  if (xl == json.end() || !xl->contains("sets")) return damaged;
  DiskFormat format{JsonText(json, "id"), JsonText(*xl, "this"), {}};
  size_t mentions = 0;
  for (const nlohmann::json& set : xl->at("sets")) {
    if (!set.is_array() || set.empty() || set.size() > kShardsMax) return damaged;
    std::vector<std::string>& ids = format.sets.emplace_back();
    for (const nlohmann::json& id : set) {
      if (!id.is_string()) return damaged;
      if (ids.emplace_back(id.get<std::string>()) == format.disk_id) ++mentions;
    }
  }
  if (mentions != 1) return damaged;
  return format;
}

absl::StatusOr<size_t> CountActivePools(absl::string_view file) {
  PackedReader reader(AfterVersion(file));
  const absl::Span<const Packed> pools = ItemsOf(FieldOf(reader.Next(), "pls"));
  if (pools.empty()) return absl::DataLossError("pool.bin has an unknown form");
  size_t active = 0;
  for (const Packed& pool : pools) active += IsTrue(FieldOf(FieldOf(pool, "dec"), "cmp")) ? 0 : 1;
  return active;
}

absl::StatusOr<BucketSettings> ParseBucketSettings(absl::string_view file) {
  PackedReader reader(AfterVersion(file));
  const Packed map = reader.Next();
  if (FieldsOf(map).empty()) return absl::DataLossError(".metadata.bin has an unknown form");
  BucketSettings settings;
  for (const setting::Row& row : setting::Rows()) {
    if (!row.minio.how.has_value()) continue;
    const char* const name = *row.subresource != '\0' ? row.subresource : row.name;
    const absl::string_view document = BytesOf(FieldOf(map, *row.minio.how));
    if (!document.empty()) settings[name] = std::string(document);
  }
  // Older releases have only the flag, and it implies versioning.
  if (IsTrue(FieldOf(map, "LockEnabled"))) {
    settings.emplace("object-lock",
                     "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
                     "</ObjectLockConfiguration>");
  }
  if (settings.contains("object-lock")) {
    settings.emplace("versioning",
                     "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  }
  return settings;
}

absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file) {
  const absl::Status malformed = absl::DataLossError("config.json has an unknown form");
  const auto json = nlohmann::json::parse(file.begin(), file.end(), nullptr, false);
  if (!json.is_object()) return malformed;
  config::Settings settings;
  for (const auto& subsystem : json.items()) {
    if (!subsystem.value().is_object() && !subsystem.value().is_null()) return malformed;
    for (const auto& target : subsystem.value().items()) {
      const std::optional<config::Values> values = ValuesOfTarget(target.value());
      if (!values.has_value()) return malformed;
      settings[subsystem.key() + (target.key() == "_" ? "" : ":" + target.key())] = *values;
    }
  }
  settings.erase("credentials");  // the root user's, in old releases
  return ServerConfig{
      config::ParseSwitch(config::ValueOf(settings, "api", "root_access")).value_or(true),
      config::Normalize(settings)};
}

IdentityKind KindOfIdentityFile(absl::string_view key) {
  const IdentityPlace* place = FindPlace(key);
  return place == nullptr ? IdentityKind::kNone : place->kind;
}

// The byte 1, the 32-bit length of a JSON object that names the key, and that object.
bool IsSealedByKeyService(absl::string_view file) {
  return file.size() > 6 && file[0] == 1 && file[4] == 0 && absl::StartsWith(file.substr(5), "{\"");
}

absl::Status IdentityFiles::Add(absl::string_view key, absl::string_view file) {
  const IdentityPlace& place = *FindPlace(key);
  ASSIGN_OR_RETURN(Json stored, ParseObject(file, "it"));
  ASSIGN_OR_RETURN(const Json entry, ArchiveEntry(place.archive_file, std::move(stored)));
  const auto text = [](const Json& json) {
    return json.dump(-1, ' ', false, Json::error_handler_t::replace);
  };
  std::string& members = members_[std::string(place.archive_file)];
  absl::StrAppend(&members, members.empty() ? "" : ",", text(std::string(key)), ":", text(entry));
  return absl::OkStatus();
}

std::map<std::string, std::string> IdentityFiles::Archive() const {
  std::map<std::string, std::string> files;
  for (const IdentityPlace& place : kIdentityPlaces) files.emplace(place.archive_file, "{}");
  for (const auto& [name, members] : members_) files[name] = absl::StrCat("{", members, "}");
  return files;
}

}  // namespace ballast::s3::importer::minio

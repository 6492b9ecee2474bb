// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/system_files.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/s3/model/setting_table.h"
#include "tools/import/minio/packed.h"
#include "tools/import/minio/xl_meta.h"

namespace ballast::s3::importer::minio {
namespace {

std::string JsonText(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

// What follows the numbers of the format and its version; empty if they are not 1 and 1.
absl::string_view AfterVersion(absl::string_view file) {
  return absl::ConsumePrefix(&file, absl::string_view("\1\0\1\0", 4)) ? file : "";
}

}  // namespace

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

}  // namespace ballast::s3::importer::minio

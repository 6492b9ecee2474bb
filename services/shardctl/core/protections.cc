// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/protections.h"

#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/class_map.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"

namespace ballast::shardctl {
namespace {

absl::Status ValidateProtection(const v1::shardctl_log::Protection& protection,
                                bool of_class = false) {
  const std::string& bucket = protection.bucket();
  if (!bucket.empty() && (bucket.size() > kBucketNameBytesMax || !ValidateKey(bucket).ok() ||
                          absl::StrContains(bucket, '/') || bucket.front() == '.')) {
    return InvalidArgument("bucket must have 1 to 63 bytes, no slash and no leading dot");
  }
  if (protection.failures() > (bucket.empty() && !of_class ? 0 : kReplicasMax - 1)) {
    return InvalidArgument("failures is 0 to 4 for a bucket; the store follows default_replicas");
  }
  if (protection.mode() > v1::ERASURE_MODE_COMPACT) {
    return InvalidArgument("mode is unknown");
  }
  const ErasureProfile profile = ErasureProfile::Of(protection);
  if (protection.mode() == v1::ERASURE_MODE_FIXED ? !profile.coded() || !profile.valid()
                                                  : profile != ErasureProfile{0, 0}) {
    return InvalidArgument(
        absl::StrCat("only the fixed mode has a profile, which is ", kErasureProfileRule));
  }
  return absl::OkStatus();
}

absl::Status ValidateClass(const v1::shardctl_log::ClassRule& rule) {
  RETURN_IF_ERROR(ValidateClassName(rule.name()));
  RETURN_IF_ERROR(ValidateDiskLabel(rule.label()));
  const v1::shardctl_log::Protection& protection = rule.protection();
  if (rule.has_protection() && FindStorageClass(rule.name()) == StorageClass::kStandard) {
    return InvalidArgument("STANDARD has the store's protection");
  }
  if (rule.expendable() && (!rule.has_protection() || protection.ByteSizeLong() > 0)) {
    return InvalidArgument("an expendable class has one replica");
  }
  return protection.bucket().empty() ? ValidateProtection(protection, /*of_class=*/true)
                                     : InvalidArgument("the protection of a class has no bucket");
}

void MergeClasses(const v1::shardctl_log::Command::UpdateSettings& update,
                  v1::shardctl_log::Settings& settings) {
  std::map<std::string, v1::shardctl_log::ClassRule> by_name;
  for (const auto& rule : settings.classes()) by_name[rule.name()] = rule;
  by_name.erase(update.remove_class());
  if (update.has_set_class()) by_name[update.set_class().name()] = update.set_class();
  settings.clear_classes();
  for (const auto& [name, rule] : by_name) *settings.add_classes() = rule;
}

}  // namespace

v1::shardctl_log::Protection ToLogged(const v1::Protection& protection) {
  v1::shardctl_log::Protection logged;
  logged.set_bucket(protection.bucket());
  logged.set_failures(protection.failures());
  logged.set_mode(static_cast<uint32_t>(protection.mode()));
  ErasureProfile::Of(protection).CopyTo(logged);
  return logged;
}

void LogProtection(const v1::Protection& protection,
                   v1::shardctl_log::Command::UpdateSettings& update) {
  update.set_compact(protection.mode() == v1::ERASURE_MODE_COMPACT);
  *update.mutable_set_protection() = ToLogged(protection);
  if (update.compact()) update.mutable_set_protection()->set_mode(v1::ERASURE_MODE_AUTO);
}

absl::Status ValidateLoggedMode(const v1::shardctl_log::Command::UpdateSettings& update) {
  return update.set_protection().mode() >= v1::ERASURE_MODE_COMPACT
             ? InvalidArgument("mode is unknown")
             : absl::OkStatus();
}

v1::Protection ToWire(const v1::shardctl_log::Protection& protection) {
  v1::Protection wire;
  wire.set_bucket(protection.bucket());
  wire.set_failures(protection.failures());
  wire.set_mode(static_cast<v1::ErasureMode>(protection.mode()));
  ErasureProfile::Of(protection).CopyTo(wire);
  return wire;
}

v1::shardctl_log::ClassRule ToLogged(const v1::ClassRule& rule) {
  v1::shardctl_log::ClassRule logged;
  logged.set_name(rule.name());
  logged.set_label(rule.label());
  if (rule.has_protection()) *logged.mutable_protection() = ToLogged(rule.protection());
  logged.set_expendable(rule.expendable());
  return logged;
}

v1::ClassRule ToWire(const v1::shardctl_log::ClassRule& rule) {
  v1::ClassRule wire;
  wire.set_name(rule.name());
  wire.set_label(rule.label());
  if (rule.has_protection()) *wire.mutable_protection() = ToWire(rule.protection());
  wire.set_expendable(rule.expendable());
  return wire;
}

void MergeProtections(const v1::shardctl_log::Command::UpdateSettings& update,
                      v1::shardctl_log::Settings& settings) {
  MergeClasses(update, settings);
  std::map<std::string, v1::shardctl_log::Protection> by_bucket;
  for (const auto& protection : settings.protections()) by_bucket[protection.bucket()] = protection;
  if (!update.remove_protection().empty()) by_bucket.erase(update.remove_protection());
  if (update.has_set_protection() || update.has_set_class()) by_bucket.try_emplace("");
  if (update.has_set_protection()) {
    auto& entry = by_bucket[update.set_protection().bucket()] = update.set_protection();
    if (update.compact()) entry.set_mode(v1::ERASURE_MODE_COMPACT);
  }
  settings.clear_protections();
  for (const auto& [bucket, protection] : by_bucket) *settings.add_protections() = protection;
}

absl::Status ValidateProtections(const v1::shardctl_log::Settings& settings) {
  if (static_cast<size_t>(settings.protections_size()) > kProtectionsMax) {
    return InvalidArgument(
        absl::StrCat("at most ", kProtectionsMax - 1, " buckets can have their own protection"));
  }
  for (const auto& protection : settings.protections()) {
    RETURN_IF_ERROR(ValidateProtection(protection));
  }
  for (const auto& rule : settings.classes()) RETURN_IF_ERROR(ValidateClass(rule));
  return absl::OkStatus();
}

}  // namespace ballast::shardctl

// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/protections.h"

#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"

namespace ballast::shardctl {
namespace {

absl::Status ValidateProtection(const v1::shardctl_log::Protection& protection) {
  const std::string& bucket = protection.bucket();
  if (!bucket.empty() && (bucket.size() > kBucketNameBytesMax || !ValidateKey(bucket).ok() ||
                          absl::StrContains(bucket, '/') || bucket.front() == '.')) {
    return InvalidArgument("bucket must have 1 to 63 bytes, no slash and no leading dot");
  }
  if (protection.failures() > (bucket.empty() ? 0 : kReplicasMax - 1)) {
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

void MergeProtections(const v1::shardctl_log::Command::UpdateSettings& update,
                      v1::shardctl_log::Settings& settings) {
  std::map<std::string, v1::shardctl_log::Protection> by_bucket;
  for (const auto& protection : settings.protections()) by_bucket[protection.bucket()] = protection;
  if (!update.remove_protection().empty()) by_bucket.erase(update.remove_protection());
  if (update.has_set_protection()) {
    by_bucket.try_emplace("");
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
  return absl::OkStatus();
}

}  // namespace ballast::shardctl

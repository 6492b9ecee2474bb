// SPDX-License-Identifier: Apache-2.0
#include "client/admin/protection.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/maintenance_client.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/erasure_profile.h"
#include "common/types/error.h"
#include "common/types/profile_choice.h"

namespace ballast::client {
namespace {

constexpr int kStateTriesMax = 60;
constexpr absl::Duration kStateRetryPause = absl::Milliseconds(50);

uint32_t FailuresNow(const v1::Settings& settings, const std::string& bucket) {
  for (const v1::Protection& protection : settings.protections()) {
    if (!bucket.empty() && protection.bucket() == bucket) return protection.failures();
  }
  return settings.default_replicas() - 1;
}

v1::ProtectionState SumOfGroups(const std::vector<MaintenanceClient::OfGroup>& groups) {
  v1::ProtectionState sum;
  sum.set_registry_version(UINT64_MAX);
  std::map<ErasureProfile, v1::LayoutUsage> layouts;
  for (const MaintenanceClient::OfGroup& group : groups) {
    const v1::ProtectionState& state = group.maintenance.protection();
    *sum.mutable_profiles() = state.profiles();
    for (const v1::LayoutUsage& usage : state.layouts()) {
      v1::LayoutUsage& total = layouts[ErasureProfile::Of(usage)];
      ErasureProfile::Of(usage).CopyTo(total);
      total.set_chunks(total.chunks() + usage.chunks());
      total.set_bytes(total.bytes() + usage.bytes());
    }
    sum.set_bundles(sum.bundles() || state.bundles());
    sum.set_converting(sum.converting() || state.converting());
    sum.set_shards_left(sum.shards_left() + state.shards_left());
    sum.set_shards_total(sum.shards_total() + state.shards_total());
    sum.set_chunks_converted(sum.chunks_converted() + state.chunks_converted());
    sum.set_bytes_converted(sum.bytes_converted() + state.bytes_converted());
    sum.set_conversions_failed(sum.conversions_failed() + state.conversions_failed());
    sum.set_registry_version(std::min(sum.registry_version(), state.registry_version()));
    if (sum.waiting_for().empty()) sum.set_waiting_for(state.waiting_for());
  }
  for (const auto& [profile, usage] : layouts) *sum.add_layouts() = usage;
  return sum;
}

}  // namespace

absl::StatusOr<v1::Protection> ParseErasure(const std::string& text) {
  v1::Protection protection;
  if (const std::optional<ErasureProfile> profile = ErasureProfile::Parse(text)) {
    protection.set_mode(v1::ERASURE_MODE_FIXED);
    profile->CopyTo(protection);
  } else if (text == "auto") {
    protection.set_mode(v1::ERASURE_MODE_AUTO);
  } else if (text == "compact") {
    protection.set_mode(v1::ERASURE_MODE_COMPACT);
  } else if (text != "off") {
    return InvalidArgument(absl::StrCat("--erasure is compact, auto, off or ", kErasureProfileRule,
                                        "; not '", PrintableText(text), "'"));
  }
  return protection;
}

absl::StatusOr<v1::UpdateSettingsRequest> PlanProtection(const v1::Settings& now,
                                                         v1::Protection protection,
                                                         std::optional<uint32_t> failures) {
  const bool fixed = protection.mode() == v1::ERASURE_MODE_FIXED;
  const uint32_t survives = failures.value_or(fixed ? protection.parity_fragments()
                                                    : FailuresNow(now, protection.bucket()));
  if (survives >= kReplicasMax) return InvalidArgument("the failures to survive are 0 to 4");
  if (fixed && survives != protection.parity_fragments()) {
    return InvalidArgument(absl::StrCat("the profile ", ErasureProfile::Of(protection).ToString(),
                                        " survives ", protection.parity_fragments(), ", not ",
                                        survives));
  }
  v1::UpdateSettingsRequest request;
  if (!protection.bucket().empty()) {
    protection.set_failures(survives);
  } else if (survives + 1 != now.default_replicas()) {
    request.set_default_replicas(survives + 1);
    request.set_min_replicas(std::max(survives, 1u));  // one disk may fail, and writing continues
  }
  *request.mutable_set_protection() = std::move(protection);
  return request;
}

absl::Status UpdateProtection(Client& client, const v1::UpdateSettingsRequest& request) {
  const auto response = client.controller().UpdateSettings(request);
  if (request.set_protection().mode() == v1::ERASURE_MODE_COMPACT &&
      absl::StrContains(response.status().message(), "mode is unknown")) {  // as 0.3 says it
    return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                     "the shard controller runs a release without the setting 'compact', and "
                     "nothing was changed; finish the upgrade first");
  }
  RETURN_IF_ERROR(response.status());
  if (request.has_set_protection() && response->settings().protections().empty()) {
    return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                     "the shard controller runs a release without erasure coding; upgrade it");
  }
  return absl::OkStatus();
}

absl::StatusOr<ProtectionStatus> GetProtection(Client& client, Cancellation* cancel) {
  ASSIGN_OR_RETURN(const v1::WatchResponse known, client.controller().Watch(v1::WatchRequest()));
  ProtectionStatus status{known.registry().settings(), {}};
  if (status.settings.protections().empty()) return status;
  for (int tries = 1;; ++tries) {
    ASSIGN_OR_RETURN(const auto groups, client.maintenance().State(0, {cancel, {}}));
    status.state = SumOfGroups(groups);
    if (status.state.registry_version() >= known.registry().version()) return status;
    if (tries == kStateTriesMax) break;
    RealPacer().Wait(kStateRetryPause, cancel);
  }
  status.state.set_converting(true);
  status.state.set_waiting_for(
      "a master has not applied the settings; it may run an older release");
  return status;
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "client/health/protection.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/maintenance_client.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr int kStateTriesMax = 60;
constexpr absl::Duration kStateRetryPause = absl::Milliseconds(50);

// From this many disks on, added ones no longer raise the default.
constexpr size_t kDisksForThreeCopies = 4;

// As for machines with one disk each. The third disk adds space, or replaces one of the first two.
uint32_t CopiesAfterGrowth(size_t disks) {
  return disks >= kDisksForThreeCopies ? 3 : static_cast<uint32_t>(std::min<size_t>(disks, 2));
}

// The disks that are to keep data, whether they work now or not.
struct ActiveDisks {
  std::set<std::string> ids;
  std::set<std::pair<std::string, std::string>> machines;  // zone, host

  explicit ActiveDisks(const v1::Registry& registry) {
    for (const v1::RegisteredServer& server : registry.servers()) {
      if (server.state() != v1::SERVER_STATE_ACTIVE || WasReplaced(registry, server)) continue;
      ids.insert(server.server_id());
      machines.emplace(server.zone(), HostOfAddress(server.address()));
    }
  }
};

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

uint32_t FailuresOf(const v1::Settings& settings, const std::string& bucket) {
  for (const v1::Protection& protection : settings.protections()) {
    if (!bucket.empty() && protection.bucket() == bucket) return protection.failures();
  }
  return settings.default_replicas() - 1;
}

absl::StatusOr<v1::UpdateSettingsRequest> PlanProtection(const v1::Settings& now,
                                                         v1::Protection protection,
                                                         std::optional<uint32_t> failures) {
  const bool fixed = protection.mode() == v1::ERASURE_MODE_FIXED;
  const uint32_t survives = failures.value_or(fixed ? protection.parity_fragments()
                                                    : FailuresOf(now, protection.bucket()));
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

absl::Status HoldToFailures(const v1::Registry& registry, uint32_t failures, bool mode_is_named,
                            v1::Protection& protection) {
  const ActiveDisks active(registry);
  const size_t disks = active.ids.size();
  if (failures > 0 && disks <= failures) {
    return absl::FailedPreconditionError(
        absl::StrCat("--survive ", failures, " needs ", failures + 1, " disks, and the store has ",
                     disks, "; first add a disk ('ballast disk add') or a machine"));
  }
  if (protection.mode() != v1::ERASURE_MODE_COMPACT) return absl::OkStatus();
  // A larger cluster of such machines can shrink to three.
  const bool may_fall = failures == 2 && disks == active.machines.size();
  const bool may_rise = failures < 2 && active.machines.size() == 1 && disks < kDisksForThreeCopies;
  if (!mode_is_named && (may_fall || may_rise)) {
    protection.set_mode(v1::ERASURE_MODE_AUTO);
  } else if (may_fall && disks == 3) {
    return absl::FailedPreconditionError(
        "on three machines with one disk each, compact survives 1, not 2; leave out --erasure");
  }
  return absl::OkStatus();
}

std::optional<v1::UpdateSettingsRequest> PlanForNewDisks(const v1::Registry& before,
                                                         const v1::Registry& now,
                                                         const std::set<std::string>& working) {
  const v1::Settings& settings = now.settings();
  const ActiveDisks active(now);
  const uint32_t copies = CopiesAfterGrowth(static_cast<size_t>(
      absl::c_count_if(active.ids, [&](const std::string& id) { return working.contains(id); })));
  const bool is_default =
      !settings.protections().empty() &&
      settings.protections(0).mode() == v1::ERASURE_MODE_COMPACT &&
      settings.default_replicas() == CopiesAfterGrowth(ActiveDisks(before).ids.size());
  if (!is_default || active.machines.size() != 1 || copies <= settings.default_replicas()) {
    return std::nullopt;
  }
  v1::UpdateSettingsRequest request;
  request.set_default_replicas(copies);
  request.set_min_replicas(std::max(copies - 1, settings.min_replicas()));
  return request;
}

absl::Status EndBucketProtection(Client& client, const std::string& bucket) {
  ASSIGN_OR_RETURN(const v1::Registry registry, client.Registry(nullptr));
  const v1::Settings& settings = registry.settings();
  const bool ends = absl::c_any_of(settings.protections(), [&](const v1::Protection& rule) {
    return rule.bucket() == bucket && rule.failures() < settings.default_replicas();
  });
  if (!ends) return absl::OkStatus();
  v1::UpdateSettingsRequest request;
  request.set_remove_protection(bucket);
  const absl::Status removed = client.controller().UpdateSettings(request).status();
  if (!absl::IsPermissionDenied(removed)) return removed;
  return absl::PermissionDeniedError(
      absl::StrCat("the protection of the deleted bucket remains; run: ballast protection ",
                   ShellWord(bucket), " --inherit"));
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
  status.state.set_waiting_for("a master has not applied the settings");
  return status;
}

absl::Status SetCompression(Client& client, bool on) {
  v1::UpdateSettingsRequest request;
  request.set_compression(on ? v1::COMPRESSION_ON : v1::COMPRESSION_OFF);
  return client.controller().UpdateSettings(request).status();
}

absl::Status CompressIfNew(Client& client) {
  ShardctlClient& controller = client.controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  if (cluster.configuration().version() != 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
  const bool is_chosen = known.registry().settings().compression() != v1::COMPRESSION_UNSPECIFIED;
  return is_chosen ? absl::OkStatus() : SetCompression(client, /*on=*/true);
}

}  // namespace ballast::client

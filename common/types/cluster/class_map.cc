// SPDX-License-Identifier: Apache-2.0
#include "common/types/cluster/class_map.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/printable.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr size_t kDiskLabelBytesMax = 32;

uint32_t ReplicasOfClass(const v1::Registry& registry, const v1::ClassRule& rule) {
  return rule.has_protection() ? rule.protection().failures() + 1
                               : registry.settings().default_replicas();
}

}  // namespace

absl::Status ValidateDiskLabel(absl::string_view label) {
  const auto is_allowed = [](char c) { return IsNameCharacter(c) && !absl::ascii_isupper(c); };
  return label.size() <= kDiskLabelBytesMax && std::ranges::all_of(label, is_allowed)
             ? absl::OkStatus()
             : InvalidArgument("a label has at most 32 lower-case letters, digits and ._-");
}

absl::Status ValidateClassName(absl::string_view name) {
  if (FindStorageClass(name).has_value()) return absl::OkStatus();
  return InvalidArgument(absl::StrCat("'", PrintableText(name.substr(0, kDiskLabelBytesMax)),
                                      "' is not one of the storage classes ",
                                      absl::StrJoin(kStorageClassNames, ", ")));
}

std::string WhyClassLacksDisks(const v1::Registry& registry, const v1::ClassRule& rule) {
  size_t disks = 0;
  std::set<absl::string_view> own_domains;
  std::set<absl::string_view> all_domains;
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (server.state() != v1::SERVER_STATE_ACTIVE || server.no_placement() ||
        WasReplaced(registry, server)) {
      continue;
    }
    const absl::string_view domain =
        server.zone().empty() ? HostOfAddress(server.address()) : server.zone();
    all_domains.insert(domain);
    if (!rule.label().empty() && DiskLabel(server) != rule.label()) continue;
    ++disks;
    own_domains.insert(domain);
  }
  const size_t replicas = ReplicasOfClass(registry, rule);
  const std::string which =
      rule.label().empty() ? "" : absl::StrCat(" with the label ", rule.label());
  if (disks < replicas) {
    return absl::StrCat(rule.name(), " needs ", replicas, replicas == 1 ? " disk" : " disks", which,
                        replicas == 1 ? "" : " for its copies", ", and the store has ", disks);
  }
  const size_t domains = std::min(
      {replicas, all_domains.size(), std::max<size_t>(VotersFor(all_domains.size()) / 2, 1) + 1});
  if (own_domains.size() >= domains) return "";
  return absl::StrCat(rule.name(), " needs disks", which, " in ", domains,
                      " machines or zones, and has them in ", own_domains.size());
}

ClassMap::ClassMap(const v1::Registry& registry) {
  for (const v1::ClassRule& rule : registry.settings().classes()) {
    const std::optional<StorageClass> named = FindStorageClass(rule.name());
    if (!named.has_value()) continue;
    Entry& entry = entries_[ClassNumber(*named)];
    entry.defined = true;
    entry.expendable = rule.expendable();
    if (rule.has_protection()) entry.replicas = ReplicasOfClass(registry, rule);
    has_other_classes_ |= *named != StorageClass::kStandard;
    has_expendable_ |= rule.expendable();
    if (rule.label().empty() || !WhyClassLacksDisks(registry, rule).empty()) continue;
    const Tier shared = TierOfLabel(rule.label());
    entry.tier = shared != 0 ? shared : static_cast<Tier>(ClassNumber(*named) + 1);
    entry.label = rule.label();
  }
  for (Entry& entry : entries_) {
    if (entry.defined) continue;
    entry.tier = entries_.front().tier;
    entry.label = entries_.front().label;
  }
}

Tier ClassMap::TierOfLabel(absl::string_view label) const {
  const auto* const found = std::ranges::find(entries_, label, &Entry::label);
  return found == entries_.end() ? 0 : found->tier;
}

}  // namespace ballast

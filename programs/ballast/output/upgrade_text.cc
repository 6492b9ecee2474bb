// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/upgrade_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/types/feature_level.h"

namespace ballast::client {
namespace {

template <typename Members>
FeatureLevel HighestSupported(const Members& members) {
  FeatureLevel highest = 0;
  for (const auto& member : members) {
    if (member.status.ok()) {
      highest = std::max(highest, member.status->feature_level_supported());
    }
  }
  return highest;
}

template <typename Member>
std::string UpgradeLine(const std::string& name, absl::Span<const Member> group,
                        FeatureLevel target) {
  // Only a leader is certain to have applied the latest raise.
  const Member* const leader = LeaderOf(group);
  if (leader == nullptr || leader->status->feature_level() >= target) {
    return "";
  }
  std::vector<std::string> awaited;
  for (const Member& member : group) {
    if (!member.status.ok()) {
      awaited.push_back(member.address + " (unreachable)");
    } else if (member.status->feature_level_supported() < target) {
      awaited.push_back(member.address + " (older release)");
    }
  }
  return absl::StrCat(
      "upgrade   ", name, " is at feature level ", leader->status->feature_level(), " of ", target,
      awaited.empty() ? "; all members are upgraded, the raise is pending" : "; waiting for ",
      absl::StrJoin(awaited, ", "), "\n");
}

}  // namespace

std::string UpgradeText(const std::vector<ControllerStatus>& controllers,
                        const std::vector<MemberStatus>& masters) {
  const FeatureLevel target = std::max(HighestSupported(controllers), HighestSupported(masters));
  std::string text = UpgradeLine("shardctl", absl::MakeConstSpan(controllers), target);
  for (const absl::Span<const MemberStatus> group : ByGroup(masters)) {
    text += UpgradeLine(absl::StrCat("group ", group.front().group), group, target);
  }
  return text;
}

}  // namespace ballast::client

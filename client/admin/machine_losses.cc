// SPDX-License-Identifier: Apache-2.0
#include "client/admin/machine_losses.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "client/admin/member_status.h"
#include "client/admin/survivor_findings.h"

namespace ballast::client {
namespace {

constexpr size_t kNeverFatal = std::numeric_limits<size_t>::max();

// Where the voters and learners of all groups are.
struct VoterPlaces {
  bool known = true;
  bool incomplete = false;     // a voter has no disk with everything that a survivor needs
  size_t fatal = kNeverFatal;  // the fewest zones whose loss costs some group its majority
  std::set<std::string> zones;
  bool every_group_has_learner = true;  // that is up to date, in a zone without its voters

  template <typename Member>
  void Add(const ClusterStatus& status, const Machines& machines, absl::Span<const Member> group) {
    std::map<std::string, size_t> working;  // voters by zone
    std::set<std::string> learners;
    size_t voters = 0;
    for (const Member& member : group) {
      const std::optional<std::string> zone = machines.ZoneOfMember(member.address);
      known &= zone.has_value() || member.role != MemberRole::kVoter;
      const bool lacks =
          member.status.ok() && IsIncompleteNode(status, member.status->process_id());
      const bool works = zone.has_value() && FollowsItsGroup(group, member) && !lacks;
      if (member.role == MemberRole::kVoter) {
        ++voters;
        incomplete |= lacks;
        zones.insert(zone.value_or(""));
        working[zone.value_or("")] += works ? 1 : 0;
      } else if (member.role == MemberRole::kLearner && works) {
        learners.insert(*zone);
      }
    }
    std::multiset<size_t, std::greater<>> largest_first;
    size_t left = 0;
    for (const auto& [zone, count] : working) {
      largest_first.insert(count);
      left += count;
      learners.erase(zone);
    }
    size_t lost = 0;
    for (auto it = largest_first.begin(); left > voters / 2; ++it, ++lost) left -= *it;
    fatal = std::min(fatal, lost);
    every_group_has_learner &= !learners.empty();
  }
};

// The fewest zones that hold all copies of some chunk. None if a leader has not counted.
std::optional<size_t> CountObjects(const GroupCopies& copies, MachineLosses& result) {
  size_t fatal = kNeverFatal;
  for (const auto& [group, counts] : copies) {
    if (!counts.ok()) return std::nullopt;
    const auto& by_zones = counts->objects_by_zones();
    for (int zones = 0; zones < by_zones.size(); ++zones) {
      if (by_zones[zones] > 0) fatal = std::min(fatal, static_cast<size_t>(zones));
    }
    result.objects_in_one_zone += by_zones.size() > 1 ? by_zones[1] : 0;
  }
  return fatal;
}

}  // namespace

MachineLosses AssessMachineLosses(const ClusterStatus& status, const Machines& machines,
                                  const std::vector<DiskState>& disks, const GroupCopies& copies,
                                  const NewObjects& new_objects) {
  MachineLosses result;
  if (machines.zones().size() < 2) return result;
  std::map<std::string, size_t> writable;  // disks by zone
  size_t all_writable = 0;
  for (const DiskState& disk : disks) {
    if (disk.kind != DiskState::Kind::kWritable) continue;
    ++writable[disk.zone];
    ++all_writable;
  }
  result.has_room_to_spread = writable.size() > 1;
  std::optional<size_t> data = CountObjects(copies, result);
  VoterPlaces voters;
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    voters.Add(status, machines, group);
  }
  voters.Add(status, machines, absl::MakeConstSpan(status.controllers));
  if (!data.has_value() || !voters.known) return result;

  const v1::Settings& settings = status.registry.settings();
  if (new_objects.fatal.has_value()) data = std::min(*data, new_objects.fatal->zones);
  if (new_objects.copies > 1 && new_objects.zones == 1 && result.has_room_to_spread) {
    result.findings.push_back(
        MakeFinding(v1::Finding::CODE_NEW_OBJECTS_LACK_COPIES, v1::Finding::SEVERITY_DEGRADED, {},
                    absl::StrCat("writes have just failed on all but one ", machines.noun()),
                    {"if that lasts, check the network"}));
  }
  const size_t fatal = std::min(*data, voters.fatal);
  result.losses = std::max<size_t>(fatal, 1) - 1;
  std::set<std::string> dispensable;
  if (fatal > 1) {
    dispensable = machines.zones();
    result.headline = absl::StrCat("survives the loss of any ", fatal - 1, " ", machines.noun(),
                                   fatal > 2 ? "s" : "");
  } else if (machines.zones().size() == 2 && *data > 1 && voters.zones.size() == 1 &&
             !voters.incomplete && machines.zones().contains(*voters.zones.begin())) {
    dispensable = machines.zones();
    dispensable.erase(*voters.zones.begin());
    const std::string first = machines.Describe(*voters.zones.begin());
    const std::string second = machines.Describe(*dispensable.begin());
    result.headline = absl::StrCat("survives the loss of ", second, ", but not of ", first);
    const bool writes_go_on = writable[*voters.zones.begin()] >= settings.min_replicas();
    result.two_machines = absl::StrCat(
        "without ", second, writes_go_on ? ", nothing stops" : ", reads continue", "; without ",
        first, ", the store stops until it returns",
        voters.every_group_has_learner && !status.nodes.empty()
            ? absl::StrCat(", or until you run 'ballastd --recover ", status.cluster_id,
                           " DISK...' on ", second, ", which can lose the last writes")
            : "");
  } else {
    result.headline = absl::StrCat("does not survive the loss of a ", machines.noun());
  }
  for (const std::string& zone : dispensable) {
    const size_t left = all_writable - writable[zone];
    if (left > 0 && left < settings.min_replicas() && all_writable >= settings.min_replicas()) {
      result.findings.push_back(
          MakeFinding(v1::Finding::CODE_WRITES_NEED_MACHINE, v1::Finding::SEVERITY_WARNING,
                      {v1::Finding::Subject::KIND_MACHINE, zone},
                      absl::StrCat("writes would fail without ", machines.Describe(zone)),
                      {"add disks elsewhere"}));
    }
  }
  for (const v1::Finding& one : result.findings) result.warnings.push_back(FindingLine(one));
  return result;
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "client/health/redundancy_rules.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/health/capacity.h"
#include "client/health/classes.h"
#include "client/health/findings.h"
#include "client/health/machine_findings.h"
#include "client/health/new_objects.h"
#include "client/health/store_findings.h"
#include "common/base/printable.h"
#include "common/types/chunks/stripe.h"
#include "common/types/cluster/nodes.h"

namespace ballast::client {
namespace {

using v1::Finding;
using Groups = std::vector<MaintenanceClient::OfGroup>;

constexpr size_t kNamesListedMax = 3;
constexpr int kNearlyFullPct = 85;
constexpr size_t kNoLimit = std::numeric_limits<uint32_t>::max();

// The fewest losses that make something unavailable; 0: it is unavailable now.
struct FatalLosses {
  size_t directories = kNoLimit;
  size_t disks = kNoLimit;

  void LimitTo(const FatalLosses& other) {
    directories = std::min(directories, other.directories);
    disks = std::min(disks, other.disks);
  }
};

// The device of each copy of a voter's log.
using LogCopies = std::vector<uint64_t>;

// The cheapest way to lose `count` of `voters` in addition to the copies in `lost`.
FatalLosses LossesOfVoters(absl::Span<const LogCopies> voters, size_t count, LogCopies lost) {
  if (count == 0) return {lost.size(), std::set<uint64_t>(lost.begin(), lost.end()).size()};
  if (voters.size() < count) return {};
  FatalLosses fewest = LossesOfVoters(voters.subspan(1), count, lost);
  lost.insert(lost.end(), voters.front().begin(), voters.front().end());
  fewest.LimitTo(LossesOfVoters(voters.subspan(1), count - 1, std::move(lost)));
  return fewest;
}

size_t LowestBucket(const google::protobuf::RepeatedField<uint64_t>& histogram) {
  const auto it = absl::c_find_if(histogram, [](uint64_t count) { return count > 0; });
  return it == histogram.end() ? kNoLimit : static_cast<size_t>(it - histogram.begin());
}

// "a is", "a and b are", "7 directories are".
std::string ListSubject(const std::vector<std::string>& names, absl::string_view one,
                        absl::string_view many) {
  if (names.size() == 1) return absl::StrCat(names.front(), " ", one);
  if (names.size() > kNamesListedMax) return absl::StrCat(names.size(), " directories ", many);
  return absl::StrCat(absl::StrJoin(names.begin(), names.end() - 1, ", "), " and ", names.back(),
                      " ", many);
}

// Collects the findings of one AssessRedundancy call.
class Assessment {
 public:
  explicit Assessment(const ClusterStatus& status)
      : status_(status),
        machines_(status),
        disks_(DiskStates(status)),
        silent_nodes_(SilentNodes(status)) {}

  Redundancy Run(const GroupCopies& copies, const Groups& groups) && {
    all_readable_ = !copies.empty() && CountUnreadable(status_, copies) == 0u;
    AssessSilentNodes();
    AssessObjects(copies, groups);
    const NewObjects new_objects = PredictNewObjects(status_, disks_, groups);
    AssessNewObjects(new_objects);
    AssessMetadata();
    for (const Finding& finding : AssessNodes(status_, machines_, silent_nodes_)) {
      if (finding.severity() >= Finding::SEVERITY_DEGRADED) details_.push_back(finding.text());
      Add(finding);
    }
    AssessDisks();
    NoteSharedDevices();
    const MachineLosses machine_losses = AssessMachines(copies, new_objects);
    for (const Finding& finding : AssessMaintenance(status_, disks_, groups, all_readable_)) {
      Add(finding);
    }
    for (const Finding& finding : AssessClasses(status_, groups)) Add(finding);
    if (const std::optional<Finding> security = AssessSecurity(status_)) Add(*security);
    result_.known = unknown_.empty();
    // Without a leader, redundancy is unknown rather than reduced.
    result_.degraded = absl::c_any_of(result_.findings, [](const Finding& finding) {
      return finding.severity() >= Finding::SEVERITY_DEGRADED &&
             finding.code() != Finding::CODE_NO_LEADER &&
             finding.code() != Finding::CODE_NOT_SECURED;
    });
    if (result_.known) {
      result_.disk_losses = std::max<size_t>(fatal_.disks, 1) - 1;
      result_.directory_losses = std::max<size_t>(fatal_.directories, 1) - 1;
      result_.machine_losses = machine_losses.losses;
      result_.two_machines = PrintableText(machine_losses.two_machines);
      NoteConfiguredLimits();
      if (const auto savings = AssessSavings(status_, disks_, groups); savings && !result_.degraded)
        Add(*savings);
    } else {
      // The outage explains why jobs fail.
      std::erase_if(result_.findings, [](const Finding& finding) {
        return finding.code() == Finding::CODE_JOB_FAILING;
      });
      Add(MakeFinding(Finding::CODE_REDUNDANCY_UNKNOWN, Finding::SEVERITY_UNKNOWN, {},
                      Headline({})));
    }
    if (const auto advice = AssessBackupLocations(status_)) Add(*advice);
    result_.capacity = MeasureCapacity(status_, groups);
    result_.failure_domain = machines_.noun();
    Render(Headline(machine_losses));
    return std::move(result_);
  }

 private:
  using Kind = DiskState::Kind;

  void Render(const std::string& headline) {
    absl::c_stable_sort(result_.findings, [](const Finding& a, const Finding& b) {
      return a.severity() > b.severity();
    });
    for (const Finding& finding : result_.findings) {
      if (finding.code() == Finding::CODE_NOT_SECURED) {
        result_.security_warning = FindingLine(finding);
      } else if (finding.has_remedy() && finding.severity() >= Finding::SEVERITY_WARNING) {
        result_.warnings.push_back(FindingLine(finding));
      }
    }
    result_.headline = PrintableText(headline);
    result_.text = absl::StrCat(result_.degraded ? "DEGRADED: " : "", result_.headline);
    for (const std::string& detail : details_) {
      absl::StrAppend(&result_.text, "; ", result_.details.emplace_back(PrintableText(detail)));
    }
  }

  void Unknown(std::string why) {
    if (unknown_.empty()) unknown_ = std::move(why);
  }
  // The master and the controller of a machine often have the same problem.
  void Add(const Finding& finding) {
    if (texts_.insert(finding.text()).second) result_.findings.push_back(finding);
  }
  // A finding that is also part of the first line.
  void Summarize(const Finding& finding) {
    details_.push_back(finding.text());
    Add(finding);
  }
  void Degraded(Finding::Code code, const std::string& text, const Remedy& remedy = {}) {
    Summarize(MakeFinding(code, Finding::SEVERITY_DEGRADED, {}, text, remedy));
  }
  // What seems lost may hold the only copies of objects that cannot be read.
  Remedy GiveUp(const std::string& first, const std::string& lead_in, std::string command) const {
    const std::string before = first.empty() ? "" : first + "; ";
    if (all_readable_) return {before + lead_in, std::move(command), true};
    return {before + "do not remove or erase it until every object is readable"};
  }
  // Objects that follow the settings are no fault, but their owner should know.
  void NoteConfiguredLimits() {
    if (!result_.two_machines.empty()) {
      Add(MakeFinding(Finding::CODE_TWO_MACHINES, Finding::SEVERITY_NOTICE, {},
                      result_.two_machines, {"add a third machine to avoid this"}));
    } else if (result_.disk_losses == 0u && !result_.degraded) {
      Add(AssessLackOfRedundancy(status_.registry.settings(), disks_, result_));
    }
  }
  // Sharing a device matters only among directories with the same `role`: they hold copies of
  // the same thing.
  void AddDirectory(uint64_t device, const std::string& name, absl::string_view role = "data") {
    if (device == 0) {
      Unknown(absl::StrCat(name, " does not report its device"));
    } else if (!absl::c_linear_search(by_device_[device], name)) {
      by_device_[device].push_back(name);
      if (!roles_.emplace(device, std::string(role)).second) shared_devices_.insert(device);
    }
  }

  // A machine that is down is one problem, not one for each of its servers.
  void AssessSilentNodes() {
    for (const v1::Node* const node : silent_nodes_) {
      Summarize(MakeFinding(Finding::CODE_MACHINE_DOWN, Finding::SEVERITY_DEGRADED,
                            {Finding::Subject::KIND_MACHINE, node->name(), "", node->address()},
                            absl::StrCat("machine ", node->name(), " does not respond"),
                            RemedyForSilent(*node)));
    }
  }
  Remedy RemedyForSilent(const v1::Node& node) const {
    if (node.state() == v1::NODE_STATE_LEAVING) return {"it is being removed"};
    return GiveUp(
        status_.locked_out_nodes.contains(node.node_id())
            ? "after the restore, start it only with --join and a token from 'ballast machine add'"
            : "start it or check its network",
        "if it is permanently lost", "ballast machine remove " + ShellWord(node.name()));
  }

  MachineLosses AssessMachines(const GroupCopies& copies, const NewObjects& new_objects) {
    MachineLosses losses = AssessMachineLosses(status_, machines_, disks_, copies, new_objects);
    result_.objects_on_one_machine = losses.objects_in_one_zone;
    if (losses.objects_in_one_zone > result_.objects_with_one_copy) {
      const uint64_t count = losses.objects_in_one_zone - result_.objects_with_one_copy;
      const bool lacks_disk = all_readable_ && silent_nodes_.empty() &&
                              absl::c_any_of(disks_, [](const DiskState& disk) {
                                return disk.kind == DiskState::Kind::kFailed;
                              });
      Summarize(MakeFinding(
          Finding::CODE_OBJECTS_ON_ONE_MACHINE,
          losses.has_room_to_spread ? Finding::SEVERITY_DEGRADED : Finding::SEVERITY_NOTICE, {},
          absl::StrCat(Quantity(count, "object depends", "objects depend"), " on one ",
                       machines_.noun()),
          {lacks_disk ? "if this lasts, replace or remove the failed disk" : ""}));
    }
    for (const Finding& finding : losses.findings) Add(finding);
    return losses;
  }

  void AssessObjects(const GroupCopies& copies, const Groups& groups) {
    if (status_.members.empty()) {
      Unknown(silent_nodes_.empty() ? "no group of masters is known" : "too few machines respond");
    }
    uint64_t shards = 0;
    for (const absl::Span<const MemberStatus> members : ByGroup(status_.members)) {
      const uint32_t group = members.front().group;
      const auto it = copies.find(group);
      if (it == copies.end()) {
        Unknown(absl::StrCat("group ", group, " has no leader"));
        Add(MakeFinding(Finding::CODE_NO_LEADER, Finding::SEVERITY_CRITICAL,
                        {Finding::Subject::KIND_GROUP, absl::StrCat("group ", group)},
                        absl::StrCat("group ", group,
                                     " has no leader, so its objects cannot be read or written"),
                        {"start or reconnect a majority of its machines"}));
      } else if (absl::IsDataLoss(it->second.status())) {
        Summarize(MakeFinding(
            Finding::CODE_METADATA_DAMAGED, Finding::SEVERITY_CRITICAL,
            {Finding::Subject::KIND_GROUP, absl::StrCat("group ", group)},
            absl::StrCat("group ", group, ": ", it->second.status().message()),
            {"copy out what is readable, and see docs/operations/disks.md#damaged-metadata"}));
      } else if (!it->second.ok()) {
        Unknown(absl::StrCat("group ", group, ": ", it->second.status().message()));
      } else {
        const auto& objects = it->second->objects_by_copies();
        shards += it->second->shards_counted();
        result_.objects_unavailable += objects.empty() ? 0 : objects[0];
        result_.objects_with_one_copy += objects.size() < 2 ? 0 : objects[1];
        result_.objects_below_wanted += it->second->objects_below_wanted();
        fatal_.LimitTo({LowestBucket(objects), LowestBucket(it->second->objects_by_devices())});
      }
    }
    if (shards < status_.shard_count) {
      const std::string waiting = WaitingText();
      if (waiting.empty() && !silent_nodes_.empty()) Unknown("the copies are being counted");
      Unknown(waiting.empty() ? UncountedText() : waiting);
    }
    if (const uint64_t count = result_.objects_unavailable; count > 0) {
      recovering_ = absl::c_any_of(groups, [](const auto& group) {
        return MentionsParitySearch(group.maintenance.repair().quarantined());
      });
      const bool full = absl::c_any_of(disks_, [](const auto& d) { return d.kind == Kind::kFull; });
      const std::string wait =
          absl::StrCat("wait, and delete nothing: ", kSearchingForParity, " that may recover them",
                       full ? "; recovery needs free space, so add or enlarge a disk" : "");
      Summarize(MakeFinding(
          Finding::CODE_OBJECTS_UNREADABLE, Finding::SEVERITY_CRITICAL, {},
          UnreadableText(status_.registry.settings(), count),
          recovering_ ? Remedy{wait}
                      : Remedy{"bring back missing disks and machines; to list the objects",
                               "ballast fsck"}));
    }
    if (const uint64_t count = result_.objects_with_one_copy; count > 0) {
      details_.push_back(Quantity(count, "object has", "objects have") + " one copy");
    }
    const uint64_t below = result_.objects_below_wanted;
    const std::string lacking =
        Quantity(below, "object has", "objects have") + " fewer copies than configured";
    if (below > 0) {
      Add(MakeFinding(Finding::CODE_OBJECTS_LACK_COPIES, Finding::SEVERITY_DEGRADED, {}, lacking));
    }
    if (below > result_.objects_unavailable &&
        below != result_.objects_unavailable + result_.objects_with_one_copy) {
      details_.push_back(lacking);
    }
    const std::string weaker = DescribeWeakerBuckets(status_.registry.settings());
    if (!weaker.empty() && result_.objects_unavailable == 0) details_.push_back(weaker);
  }

  // A shard has no owner while it migrates. Its new group then waits for the disks to report it.
  std::string UncountedText() const {
    uint64_t owned = 0;
    for (const absl::Span<const MemberStatus> members : ByGroup(status_.members)) {
      if (const auto* const leader = LeaderOf(members)) owned += leader->status->shard_count();
    }
    if (owned > 0 && owned < status_.shard_count) {
      return "shards are migrating between groups, and their copies are counted once they have "
             "arrived (see 'ballast migrations')";
    }
    return "waiting for disks to report, which normally takes some seconds after a start, an "
           "election or a migration of shards";
  }

  // After the failure of a machine, the disks report to a new leader although nothing is starting.
  std::string WaitingText() const {
    const std::string text = StartingText(disks_);
    return silent_nodes_.empty() ? text : std::string(absl::StripPrefix(text, "starting: "));
  }

  // Requires: fatal_ covers the objects only.
  void AssessNewObjects(const NewObjects& new_objects) {
    if (!status_.controller.ok()) Add(AssessLostControllers(status_, !silent_nodes_.empty()));
    if (!status_.servers.ok()) return Unknown("no master has listed the disks");
    if (!status_.controller.ok()) return Unknown("the shard controllers are unavailable");
    const v1::Settings& settings = status_.registry.settings();
    if (const std::string waiting = WaitingText(); !waiting.empty()) return Unknown(waiting);
    const size_t copies = new_objects.copies;
    if (copies < settings.min_replicas()) {
      Degraded(Finding::CODE_NEW_OBJECTS_LACK_COPIES, "too few disks can take new objects",
               RemedyForFewDisks(status_, disks_, copies));
    } else if (copies < settings.default_replicas()) {
      Degraded(
          Finding::CODE_NEW_OBJECTS_LACK_COPIES,
          absl::StrCat("new objects get ", copies, " of ", settings.default_replicas(), " copies"),
          RemedyForFewDisks(status_, disks_, copies));
    }
    if (!new_objects.fatal.has_value()) return;
    if (fatal_.directories > 1 && new_objects.fatal->directories == 1) {
      if (copies == settings.default_replicas()) details_.emplace_back("new objects get one copy");
      if (copies == 0) details_.emplace_back("the next ones may get one copy");
    }
    fatal_.LimitTo({new_objects.fatal->directories, new_objects.fatal->devices});
  }

  // Requires: fatal_ covers the objects only.
  void AssessMetadata() {
    const size_t of_objects = fatal_.directories;
    for (const absl::Span<const MemberStatus> members : ByGroup(status_.members)) {
      const auto holders = absl::c_count_if(members, [&](const MemberStatus& member) {
        return member.role == MemberRole::kVoter ||
               (member.role == MemberRole::kLearner && FollowsItsGroup(members, member));
      });
      const auto voters = absl::c_count_if(
          members, [](const MemberStatus& member) { return member.role == MemberRole::kVoter; });
      for (const MemberStatus& member : members) {
        if (member.status.ok() && member.status->has_node_storage()) {
          AssessNode(member, static_cast<size_t>(holders), /*votes_alone=*/voters == 1);
        }
      }
      fatal_.LimitTo(AssessVoters(members, "master",
                                  absl::StrCat("masters of group ", members.front().group)));
    }
    fatal_.LimitTo(
        AssessVoters(absl::MakeConstSpan(status_.controllers), "shardctl", "shard controllers"));
    if (single_metadata_copy_) {
      details_.push_back("the metadata has one copy");
    } else if (single_voter_disk_) {
      details_.push_back("the only voter has its metadata on one disk");
    }
    if (unknown_.empty() && of_objects > 1 && fatal_.directories > 0 && !at_majority_.empty()) {
      details_.push_back(absl::StrCat("the metadata sets this limit: the ",
                                      absl::StrJoin(at_majority_, " and the "),
                                      " lose their majority with one more voter"));
    }
    const bool limits = of_objects != kNoLimit && fatal_.directories < of_objects;
    for (const Finding& finding : AssessMetadataDirectories(status_, machines_, limits))
      Add(finding);
  }

  // Each of the group's `members`, a learner too, holds a copy of the metadata. A sole voter acknowledges
  // writes without its learner, whose copy therefore replaces none that the voter's own disks can hold.
  void AssessNode(const MemberStatus& member, size_t members, bool votes_alone) {
    const v1::GetGroupStatusResponse& master = *member.status;
    LogCopies& copies = mirrors_[master.process_id()];
    for (const v1::NodeStorageStatus::Disk& disk : master.node_storage().disks()) {
      const std::string name = machines_.NameOfDisk(member.address, disk);
      if (HoldsCurrentMetadata(disk)) {
        copies.push_back(disk.device_id());
        AddDirectory(disk.device_id(), name);
        if (member.role != MemberRole::kSpare) result_.metadata_disks.push_back(name);
      } else if (disk.problem().empty() && disk.lacks().empty() &&
                 disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_SYNCING) {
        Add(MakeFinding(Finding::CODE_METADATA_SYNCING, Finding::SEVERITY_WARNING,
                        {Finding::Subject::KIND_DISK, name, disk.server_id()},
                        "the metadata is still being copied to " + name,
                        {"leave the disk in place"}));
      }
    }
    if (member.role != MemberRole::kVoter) return;
    uint32_t wanted = master.node_storage().metadata_copies_wanted();
    size_t kept = copies.size();
    const bool has_only_data_disks = absl::c_none_of(
        master.node_storage().disks(), [](const auto& disk) { return disk.server_id().empty(); });
    // A node that has not learned of a higher setting yet may be about to drop its further copies.
    if (const uint32_t set = status_.registry.settings().default_replicas();
        has_only_data_disks && wanted < set) {
      kept = std::min<size_t>(kept, std::exchange(wanted, set));
    }
    if (const size_t count = kept + members - 1; count < wanted) {
      Degraded(Finding::CODE_METADATA_LACKS_COPIES,
               absl::StrCat("the metadata has ", count, " of ", wanted, " copies"));
      mirror_short_ = true;
    } else if (votes_alone && copies.size() < wanted) {
      const std::string disk = DiskAwaitingMetadata(member, disks_, machines_);
      if (disk.empty()) return;
      Degraded(Finding::CODE_METADATA_LACKS_COPIES,
               absl::StrCat("the only voter has no copy of the metadata on ", disk, " yet"),
               {"if that lasts, free space on it"});
      mirror_short_ = true;
    }
  }

  template <typename Member>
  FatalLosses AssessVoters(absl::Span<const Member> members, absl::string_view program,
                           absl::string_view group) {
    std::vector<LogCopies> voters;  // one that does not count has no copies left to lose
    size_t absent = 0;              // without those of silent nodes
    size_t incomplete = 0;          // they serve, but do not count
    bool has_learner = false;
    for (const Member& member : members) {
      has_learner |= member.role == MemberRole::kLearner && member.status.ok();
      if (member.role != MemberRole::kVoter) continue;
      const std::string name = absl::StrCat(program, " ", member.address);
      const Subject subject = SubjectOfMember(machines_, program, member.address);
      LogCopies& copies = voters.emplace_back();
      if (!member.status.ok()) {
        if (!silent_nodes_.contains(machines_.NodeOfMember(member.address))) {
          const bool of_node = subject.kind == Finding::Subject::KIND_MACHINE;
          Add(MakeFinding(Finding::CODE_VOTER_DOWN, Finding::SEVERITY_DEGRADED, subject,
                          absl::StrCat(Describe(subject), " does not respond",
                                       of_node ? " at " + member.address : ""),
                          {of_node ? "start it or check its firewall" : "start it"}));
          ++absent;
        }
      } else if (!FollowsItsGroup(members, member)) {
        Add(MakeFinding(Finding::CODE_VOTER_BEHIND, Finding::SEVERITY_DEGRADED, subject,
                        Describe(subject) + " has not caught up with its group",
                        {"if that lasts, check its network"}));
        ++absent;
      } else if (const auto it = mirrors_.find(member.status->process_id()); it != mirrors_.end()) {
        copies = it->second;
        incomplete += IsIncompleteNode(status_, it->first) ? 1 : 0;
      } else {
        copies.push_back(member.status->device_id());
        AddDirectory(member.status->device_id(), name, group);
      }
    }
    if (absent > 0) {
      details_.push_back(absl::StrCat(absent, " of ", voters.size(), " ", group,
                                      absent == 1 ? " is" : " are", " unavailable"));
    }
    const auto working = static_cast<size_t>(
        absl::c_count_if(voters, [](const LogCopies& log) { return !log.empty(); }));
    if (working + absent < voters.size() && working == voters.size() / 2 + 1) {
      at_majority_.emplace_back(group);
    }
    if (voters.size() == 1 && voters.front().size() == 1 && !mirror_short_) {
      (has_learner ? single_voter_disk_ : single_metadata_copy_) = true;
    }
    if (working <= voters.size() / 2 && working + incomplete > voters.size() / 2) return {1, 1};
    return LossesOfVoters(voters, (voters.size() + 1) / 2, {});
  }

  void AssessDisk(const DiskState& disk) {
    const auto add = [&](Finding::Code code, Finding::Severity severity, const std::string& text,
                         const Remedy& remedy) {
      result_.findings.push_back(
          MakeFinding(code, severity, {Finding::Subject::KIND_DISK, disk.name, disk.server_id},
                      disk.name + text, remedy));
    };
    const std::string remove = "ballast disk remove " + ShellWord(disk.name);
    if (disk.kind == Kind::kFailed) {
      const std::string repair = "mount, repair or replace it";
      const char* const command =
          ServersOfNodes(status_).empty() ? "chunkserver format" : "ballast disk add";
      const std::string add_hint = disk.problem == kServerIsSilent
                                       ? ""
                                       : absl::StrCat(" (a new disk needs '", command, "')");
      add(Finding::CODE_DISK_FAILED, Finding::SEVERITY_DEGRADED,
          " has failed (" + disk.problem + ")",
          disk.server_id.empty() ? Remedy{repair}
                                 : GiveUp(all_readable_ ? repair + add_hint : "mount or repair it",
                                          "if it is permanently lost", remove));
    } else if (disk.kind == Kind::kReplaced) {
      add(Finding::CODE_DISK_GONE, Finding::SEVERITY_WARNING, " was replaced",
          GiveUp(all_readable_ ? "" : "bring back the old disk", "to forget the old disk", remove));
    } else if (disk.kind == Kind::kRetired) {
      add(Finding::CODE_DISK_GONE, Finding::SEVERITY_WARNING, " was draining and is gone",
          GiveUp("", "to forget it", remove));
    } else if (disk.kind == Kind::kUnhealthy) {
      add(Finding::CODE_DISK_UNHEALTHY, Finding::SEVERITY_DEGRADED,
          " is unhealthy (" + disk.problem + ")", {"check the disk and its server's log"});
    } else if (disk.kind == Kind::kFull) {
      add(Finding::CODE_DISK_FULL, Finding::SEVERITY_WARNING, " is full",
          {recovering_ ? "add or enlarge a disk" : "add a disk or delete objects"});
    } else if (disk.kind == Kind::kWritable && disk.used_pct >= kNearlyFullPct) {
      add(Finding::CODE_DISK_NEARLY_FULL, Finding::SEVERITY_NOTICE,
          absl::StrCat(" is at least ", kNearlyFullPct, "% full"),
          {recovering_ ? "add or enlarge a disk" : "add a disk, rebalance, or delete objects"});
    }
  }

  void AssessDisks() {
    std::map<Kind, std::vector<std::string>> names;
    for (const DiskState& disk : disks_) {
      if (silent_nodes_.contains(machines_.NodeOfServer(disk.server_id))) continue;
      names[disk.kind].push_back(disk.name);
      if (!disk.lost() && disk.kind != Kind::kStarting) AddDirectory(disk.device_id, disk.name);
      AssessDisk(disk);
    }
    if (names.contains(Kind::kFailed)) {
      details_.push_back(ListSubject(names[Kind::kFailed], "has failed", "have failed"));
    }
    if (names.contains(Kind::kUnhealthy)) {
      details_.push_back(ListSubject(names[Kind::kUnhealthy], "is unhealthy", "are unhealthy"));
    }
    if (names.contains(Kind::kFull)) {
      details_.push_back(ListSubject(names[Kind::kFull], "is full", "are full"));
    }
  }

  void NoteSharedDevices() {
    std::set<std::string> notes;
    const size_t devices = shared_devices_.size();
    for (const uint64_t device : shared_devices_) {
      std::vector<std::string>& names = by_device_[device];
      absl::c_sort(names);
      notes.insert(ListSubject(names, "", "are on one device"));
    }
    if (devices > 2 || devices > notes.size()) {
      notes = {absl::StrCat(devices, " devices hold several directories each")};
    }
    details_.insert(details_.end(), notes.begin(), notes.end());
  }

  std::string Headline(const MachineLosses& of_machines) const {
    if (!result_.known) return absl::StrCat("redundancy unknown: ", unknown_);
    if (fatal_.directories == 0) return "data is unavailable";
    if (disks_.empty()) return "the store has no disk";
    const uint32_t disks = *result_.disk_losses;
    const uint32_t directories = *result_.directory_losses;
    std::string text = disks == 0 ? "does not survive the loss of a disk"
                                  : "survives the loss of any " + Quantity(disks, "disk", "disks");
    if (directories > disks) {
      const std::string any = "any " + Quantity(directories, "directory", "directories");
      text += disks == 0 ? absl::StrCat(", because copies share a device (", any, " may fail)")
                         : ", or of " + any;
    }
    if (disks == 0 && directories == 0 && of_machines.losses == 0u &&
        of_machines.two_machines.empty()) {
      return of_machines.headline + " or a disk";
    }
    return of_machines.losses.has_value() ? absl::StrCat(of_machines.headline, "; ", text) : text;
  }

  const ClusterStatus& status_;
  const Machines machines_;
  const std::vector<DiskState> disks_;
  const std::set<const v1::Node*> silent_nodes_;
  Redundancy result_;
  FatalLosses fatal_;
  std::string unknown_;  // the first reason
  std::vector<std::string> details_;
  std::vector<std::string> at_majority_;   // groups that silent nodes have left no voter to spare
  std::map<uint64_t, LogCopies> mirrors_;  // by process: ballastd's master and controller share one
  std::map<uint64_t, std::vector<std::string>> by_device_;
  std::set<std::pair<uint64_t, std::string>> roles_;  // device, role
  std::set<uint64_t> shared_devices_;
  std::set<std::string> texts_;  // of the findings
  bool all_readable_ = false;
  bool recovering_ = false;  // unreadable objects may still be decoded from quarantined parity
  bool mirror_short_ = false;
  bool single_metadata_copy_ = false;
  bool single_voter_disk_ = false;  // a learner has a copy, but cannot take over by itself
};

}  // namespace

std::optional<uint64_t> CountUnreadable(const ClusterStatus& status, const GroupCopies& copies) {
  uint64_t shards = 0;
  uint64_t objects = 0;
  for (const auto& [group, counts] : copies) {
    if (!counts.ok()) return std::nullopt;
    shards += counts->shards_counted();
    objects += counts->objects_by_copies().empty() ? 0 : counts->objects_by_copies(0);
  }
  return shards < status.shard_count ? std::nullopt : std::optional(objects);
}

Redundancy AssessRedundancy(const ClusterStatus& status, const GroupCopies& copies,
                            const Groups& groups) {
  return Assessment(status).Run(copies, groups);
}

}  // namespace ballast::client

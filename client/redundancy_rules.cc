// SPDX-License-Identifier: Apache-2.0
#include "client/redundancy_rules.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/disk_states.h"
#include "common/base/printable.h"
#include "common/types/metadata_disks.h"

namespace ballast::client {
namespace {

constexpr size_t kNamesListedMax = 3;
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

std::string Quantity(uint64_t count, absl::string_view one, absl::string_view many) {
  return absl::StrCat(count, " ", count == 1 ? one : many);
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
  explicit Assessment(const ClusterStatus& status) : status_(status), disks_(DiskStates(status)) {}

  Redundancy Run(const GroupCopies& copies) && {
    AssessObjects(copies);
    AssessNewObjects();
    AssessMetadata();
    AssessDisks();
    NoteSharedDevices();
    result_.known = unknown_.empty();
    if (result_.known) {
      result_.disk_losses = std::max<size_t>(fatal_.disks, 1) - 1;
      result_.directory_losses = std::max<size_t>(fatal_.directories, 1) - 1;
    }
    details_.insert(details_.begin(), Headline());
    result_.text = PrintableText(
        absl::StrCat(result_.degraded ? "DEGRADED: " : "", absl::StrJoin(details_, "; ")));
    return std::move(result_);
  }

 private:
  using Kind = DiskState::Kind;

  void Unknown(std::string why) {
    if (unknown_.empty()) unknown_ = std::move(why);
  }
  void Degraded(std::string detail) {
    result_.degraded = true;
    details_.push_back(std::move(detail));
  }
  template <typename... Parts>
  void Warn(const Parts&... parts) {
    result_.warnings.push_back(PrintableText(absl::StrCat(parts...)));
  }
  // Sharing a device matters only among directories with the same `role`: they hold copies of
  // the same thing.
  void AddDirectory(uint64_t device, const std::string& name, absl::string_view role = "data") {
    if (device == 0) {
      Unknown(absl::StrCat(name, " does not report its device (older releases do not)"));
    } else if (!absl::c_linear_search(by_device_[device], name)) {
      by_device_[device].push_back(name);
      if (!roles_.emplace(device, std::string(role)).second) shared_devices_.insert(device);
    }
  }

  void AssessObjects(const GroupCopies& copies) {
    if (status_.members.empty()) Unknown("no group of masters is known");
    uint64_t shards = 0;
    for (const absl::Span<const MemberStatus> members : ByGroup(status_.members)) {
      const uint32_t group = members.front().group;
      const auto it = copies.find(group);
      if (it == copies.end()) {
        Unknown(absl::StrCat("group ", group, " has no leader"));
      } else if (absl::IsUnimplemented(it->second.status())) {
        Unknown(absl::StrCat("the leader of group ", group, " runs an older release"));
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
      Unknown(Quantity(status_.shard_count - shards, "shard is", "shards are") +
              " migrating or waiting for chunk servers to report");
    }
    if (const uint64_t count = result_.objects_unavailable; count > 0) {
      Degraded(Quantity(count, "object has", "objects have") + " no readable copy");
    }
    if (const uint64_t count = result_.objects_with_one_copy; count > 0) {
      details_.push_back(Quantity(count, "object has", "objects have") + " one copy");
    }
    const uint64_t below = result_.objects_below_wanted;
    result_.degraded |= below > 0;
    if (below > result_.objects_unavailable &&
        below != result_.objects_unavailable + result_.objects_with_one_copy) {
      details_.push_back(Quantity(below, "object has", "objects have") +
                         " fewer copies than configured");
    }
  }

  // Requires: fatal_ covers the objects only.
  void AssessNewObjects() {
    if (!status_.servers.ok()) return Unknown("no master has listed the chunk servers");
    if (!status_.controller.ok()) return Unknown("the shard controllers are unavailable");
    const v1::Settings& settings = status_.registry.settings();
    std::map<uint64_t, size_t> writable;  // directories by device
    size_t copies = 0;
    for (const DiskState& disk : disks_) {
      if (disk.kind == Kind::kStarting) return Unknown(disk.name + " has not reported yet");
      if (disk.kind != Kind::kWritable) continue;
      ++writable[disk.device_id];
      copies = std::min<size_t>(copies + 1, settings.default_replicas());
    }
    if (copies < settings.min_replicas()) {
      Degraded("too few disks can take new objects");
    } else if (copies < settings.default_replicas()) {
      Degraded(
          absl::StrCat("new objects get ", copies, " of ", settings.default_replicas(), " copies"));
    }
    if (fatal_.directories != kNoLimit || copies == 0) return;
    if (settings.default_replicas() == 1) details_.push_back("new objects get one copy");
    // Placement ignores devices, so the copies may land on the most crowded ones.
    std::multiset<size_t, std::greater<>> crowded;
    for (const auto& [device, directories] : writable) crowded.insert(directories);
    size_t devices = 0;
    size_t placed = 0;
    for (auto it = crowded.begin(); placed < copies; ++it, ++devices) placed += *it;
    fatal_ = {copies, devices};
  }

  void AssessMetadata() {
    for (const absl::Span<const MemberStatus> members : ByGroup(status_.members)) {
      for (const MemberStatus& member : members) {
        if (member.status.ok() && member.status->has_node_storage()) {
          AssessNode(*member.status, members.size() - 1);
        }
      }
      fatal_.LimitTo(AssessVoters(members, "master",
                                  absl::StrCat("masters of group ", members.front().group)));
    }
    fatal_.LimitTo(
        AssessVoters(absl::MakeConstSpan(status_.controllers), "shardctl", "shard controllers"));
    if (single_metadata_copy_) details_.push_back("the metadata has one copy");
  }

  void AssessNode(const v1::GetGroupStatusResponse& master, size_t other_voters) {
    LogCopies& copies = mirrors_[master.process_id()];
    for (const v1::NodeStorageStatus::Disk& disk : master.node_storage().disks()) {
      if (HoldsCurrentMetadata(disk)) {
        copies.push_back(disk.device_id());
        AddDirectory(disk.device_id(), disk.path());
        result_.metadata_disks.push_back(disk.path());
      } else if (disk.problem().empty() &&
                 disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_SYNCING) {
        Warn("the metadata is still being copied to ", disk.path());
      }
    }
    const uint32_t wanted = master.node_storage().metadata_copies_wanted();
    if (const size_t count = copies.size() + other_voters; count < wanted) {
      Degraded(absl::StrCat("the metadata has ", count, " of ", wanted, " copies"));
      mirror_short_ = true;
    }
  }

  template <typename Member>
  FatalLosses AssessVoters(absl::Span<const Member> members, absl::string_view program,
                           absl::string_view group) {
    const bool has_leader = LeaderOf(members) != nullptr;
    std::vector<LogCopies> voters;  // one that does not count has no copies left to lose
    size_t absent = 0;
    for (const Member& member : members) {
      const std::string name = absl::StrCat(program, " ", member.address);
      LogCopies& copies = voters.emplace_back();
      if (!member.status.ok()) {
        Warn(name, " does not respond; start it");
        ++absent;
      } else if (member.status->catching_up() || (has_leader && !member.status->is_leader() &&
                                                  member.status->leader_address().empty())) {
        Warn(name, " has not caught up with its group; if that lasts, check its network");
        ++absent;
      } else if (const auto it = mirrors_.find(member.status->process_id()); it != mirrors_.end()) {
        copies = it->second;
      } else {
        copies.push_back(member.status->device_id());
        AddDirectory(member.status->device_id(), name, group);
      }
    }
    if (absent > 0) {
      Degraded(absl::StrCat(absent, " of ", members.size(), " ", group,
                            absent == 1 ? " is" : " are", " unavailable"));
    }
    single_metadata_copy_ |= voters.size() == 1 && voters.front().size() == 1 && !mirror_short_;
    return LossesOfVoters(voters, (voters.size() + 1) / 2, {});
  }

  void AssessDisks() {
    std::map<Kind, std::vector<std::string>> names;
    for (const DiskState& disk : disks_) {
      names[disk.kind].push_back(disk.name);
      if (!disk.lost() && disk.kind != Kind::kStarting) AddDirectory(disk.device_id, disk.name);
      const std::string remove = absl::StrCat("ballast servers remove ", ShellWord(disk.name));
      if (disk.kind == Kind::kFailed) {
        Warn(disk.name, " has failed (", disk.problem,
             "); repair or replace it and restart its server",
             disk.server_id.empty() ? "" : ", or give it up: " + remove);
      } else if (disk.kind == Kind::kReplaced) {
        Warn(disk.name, " was replaced; to forget the old disk: ", remove);
      } else if (disk.kind == Kind::kRetired) {
        Warn(disk.name, " was draining and is gone; to forget it: ", remove);
      } else if (disk.kind == Kind::kUnhealthy) {
        Warn(disk.name, " is unhealthy (", disk.problem, "); check the disk and its server's log");
      } else if (disk.kind == Kind::kFull) {
        Warn(disk.name, " is full; add a disk or delete objects");
      }
    }
    if (names.contains(Kind::kFailed)) {
      Degraded(ListSubject(names[Kind::kFailed], "has failed", "have failed"));
    }
    if (names.contains(Kind::kUnhealthy)) {
      Degraded(ListSubject(names[Kind::kUnhealthy], "is unhealthy", "are unhealthy"));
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

  std::string Headline() const {
    if (!result_.known) return absl::StrCat("redundancy unknown: ", unknown_);
    if (fatal_.directories == 0) return "data is unavailable";
    const uint32_t disks = *result_.disk_losses;
    const uint32_t directories = *result_.directory_losses;
    std::string text = disks == 0 ? "does not survive the loss of a disk"
                                  : "survives the loss of any " + Quantity(disks, "disk", "disks");
    if (directories > disks) {
      absl::StrAppend(&text, disks == 0 ? ", only" : ", or", " of any ",
                      Quantity(directories, "directory", "directories"));
    }
    return text;
  }

  const ClusterStatus& status_;
  const std::vector<DiskState> disks_;
  Redundancy result_;
  FatalLosses fatal_;
  std::string unknown_;  // the first reason
  std::vector<std::string> details_;
  std::map<uint64_t, LogCopies> mirrors_;  // by process: ballastd's master and controller share one
  std::map<uint64_t, std::vector<std::string>> by_device_;
  std::set<std::pair<uint64_t, std::string>> roles_;  // device, role
  std::set<uint64_t> shared_devices_;
  bool mirror_short_ = false;
  bool single_metadata_copy_ = false;
};

}  // namespace

Redundancy AssessRedundancy(const ClusterStatus& status, const GroupCopies& copies) {
  return Assessment(status).Run(copies);
}

}  // namespace ballast::client

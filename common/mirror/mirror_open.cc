// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/mirror/mirror.h"
#include "common/mirror/tree_copy.h"

namespace ballast::mirror {

// Recovery: from what is on the disks to a set of identical members.

class Mirror::Opener {
 public:
  Opener(FileSystem& fs, const MirrorOptions& options)
      : fs_(fs), options_(options), states_(options.disks.size()), care_(options.disks.size()) {}

  absl::StatusOr<std::unique_ptr<Mirror>> Run() {
    RETURN_IF_ERROR(FindCurrentCopies());
    SetAsideOutdatedImages();
    RETURN_IF_ERROR(Repair());
    const size_t best = current_.front();
    Record record = MergeRecords();
    std::erase_if(current_, [&](size_t disk) { return !states_[disk].problem.ok(); });
    // The new epoch makes absent copies stale, so it must not begin on a damaged one.
    const auto holders =
        absl::c_count_if(record.places, [](const Place& one) { return one.holds_copy; });
    const bool some_absent = static_cast<size_t>(holders) > current_.size() || current_.empty();
    for (const char* service : kServices) {
      const std::string directory = JoinPath(path(best), service);
      if (some_absent || LacksFiles(fs_, directory)) {
        RETURN_IF_ERROR(CheckSurvivor(directory));
      }
    }
    SetUses(record.places);
    if (current_.empty()) RETURN_IF_ERROR(Rescue(best, record));
    for (const size_t disk : current_) {
      states_[disk].role = Role::kMember;
      care_[disk].unrecorded = false;
    }
    std::unique_ptr<Mirror> mirror(
        new Mirror(fs_, options_, states_, std::move(record), std::move(care_)));
    mirror->stale_source_ = stale_source_;
    mirror->disks_.SetWitness(options_.witness);
    RETURN_IF_ERROR(mirror->disks_.Commit());
    for (const size_t disk : mirror->disks_.members()) {
      absl::Status claimed = ClaimCopy(fs_, path(disk), mirror->care_[disk].locks);
      if (claimed.ok()) claimed = ReleaseCopy(fs_, path(disk));
      if (claimed.ok()) continue;
      if (mirror->disks_.members().size() == 1) return claimed;
      mirror->disks_.Drop(disk, claimed);
    }
    return mirror;
  }

 private:
  const std::string& path(size_t disk) const { return options_.disks[disk]; }

  // A rebuild of the database gives up what an absent disk may have intact, so the operator decides.
  absl::Status CheckSurvivor(const std::string& directory) {
    const absl::Status checked = CheckMember(fs_, directory);
    if (!absl::IsDataLoss(checked) || !IsSalvageable(fs_, directory)) return WithRemedy(checked);
    if (options_.accept_stale) return absl::OkStatus();
    return MetadataLost(
        absl::StatusCode::kDataLoss,
        absl::StrCat("no disk has an intact copy of the metadata (", checked.message(), ")"),
        "; add a disk with another copy, or use --degraded to lose only what the damaged blocks of "
        "the database held");
  }

  absl::Status FindCurrentCopies() {
    for (size_t i = 0; i < states_.size(); ++i) {
      states_[i].path = path(i);
      states_[i].problem = LockCopy(fs_, path(i), care_[i].locks);
      if (absl::IsFailedPrecondition(states_[i].problem)) return states_[i].problem;
      if (states_[i].problem.ok()) states_[i].problem = SettleMaster(fs_, path(i));
      if (states_[i].problem.ok()) states_[i].problem = SettleCopy(fs_, path(i));
      ASSIGN_OR_RETURN(Finding finding, InspectDisk(fs_, path(i)));
      if (finding.record.has_value()) states_[i].epoch = finding.record->epoch;
      findings_.push_back(std::move(finding));
    }
    if (!RankCopies(findings_).ok()) RETURN_IF_ERROR(FallBackToStaleCopy());
    ASSIGN_OR_RETURN(const std::vector<Standing> standings, RankCopies(findings_));
    for (size_t i = 0; i < standings.size(); ++i) {
      const Finding& found = findings_[i];
      if (standings[i] == Standing::kCurrent) current_.push_back(i);
      care_[i].unrecorded = !found.record.has_value() && standings[i] != Standing::kUnknown;
      if (found.record.has_value() && !found.record->holds_copy && !found.has_metadata) {
        states_[i].role = Role::kWitness;
        care_[i].locks.clear();
      }
    }
    absl::c_stable_sort(current_, [&](size_t a, size_t b) {
      return findings_[a].end.next_lsn > findings_[b].end.next_lsn;
    });
    return absl::OkStatus();
  }

  // Makes the newest intact stale copy current. OK, and no change, if there is none.
  absl::Status FallBackToStaleCopy() {
    std::map<size_t, uint64_t> kept;
    for (size_t i = 0; i < findings_.size(); ++i) {
      const std::optional<Record>& record = findings_[i].record;
      if (!record.has_value() || record->holds_copy) continue;
      const std::optional<uint64_t> epoch = KeptEpoch(fs_, path(i)).value_or(std::nullopt);
      if (epoch.has_value()) kept[i] = *epoch;
    }
    const uint64_t new_epoch = Rng(~options_.seed).Next() | 1;
    for (const StaleStart& start : PlanStaleStarts(findings_, kept, new_epoch)) {
      const std::string& disk = path(start.disk);
      const auto intact = [&](const char* service) {
        return IsSalvageable(fs_, JoinPath(disk, service));
      };
      RETURN_IF_ERROR(states_[start.disk].problem);
      if (!absl::c_all_of(kServices, intact)) continue;
      if (!options_.accept_stale) {
        return MetadataLost(
            absl::StatusCode::kFailedPrecondition,
            absl::StrCat("the metadata on ", disk, " is stale, and no disk has a current copy"),
            ". Mount and specify a disk that has one. If all of those are lost, use --degraded to "
            "continue without the writes since this disk was out of use");
      }
      RETURN_IF_ERROR(WriteRecord(fs_, disk, start.record));
      LogError("mirror.stale_copy_used", {{"disk", disk}});
      findings_[start.disk].record = start.record;
      states_[start.disk].epoch = new_epoch;
      stale_source_ = disk;
      break;
    }
    return absl::OkStatus();
  }

  // An image taken of a running disk has the current epoch. If its log ends before another copy's
  // begins, the two cannot be merged, and it is replaced like a stale copy.
  void SetAsideOutdatedImages() {
    for (const char* service : kServices) {
      std::string newest_begin;
      std::map<size_t, std::string> ends;
      for (const size_t disk : current_) {
        const std::vector<std::string> segments = ListSegments(fs_, JoinPath(path(disk), service));
        if (segments.empty()) continue;
        newest_begin = std::max(newest_begin, segments.front());
        ends[disk] = segments.back();
      }
      std::erase_if(current_,
                    [&](size_t disk) { return ends.contains(disk) && ends[disk] < newest_begin; });
    }
  }

  // Moves copies that cannot be written to the end.
  absl::Status Repair() {
    for (const char* service : kServices) {
      if (current_.size() < 2) break;
      std::vector<std::string> directories;
      directories.reserve(current_.size());
      for (const size_t disk : current_) directories.push_back(JoinPath(path(disk), service));
      const RepairResult result = RepairCopies(fs_, directories);
      RETURN_IF_ERROR(WithRemedy(result.unrepairable));
      for (size_t i = 0; i < current_.size(); ++i) {
        states_[current_[i]].problem.Update(result.copies[i]);
      }
    }
    absl::c_stable_partition(current_, [&](size_t disk) { return states_[disk].problem.ok(); });
    return absl::OkStatus();
  }

  Record MergeRecords() {
    Record record = findings_[current_.front()].record.value_or(Record());
    for (const size_t disk : current_) {
      if (!findings_[disk].record.has_value()) continue;
      for (const Epoch& epoch : findings_[disk].record->history) {
        if (record.Find(epoch.id) == nullptr) ExtendHistory(record, epoch, EpochsOf(states_));
      }
    }
    for (Epoch& epoch : record.history) {
      if (epoch.id != record.epoch) continue;
      epoch.end_lsn = ReadLogEnd(fs_, JoinPath(path(current_.front()), "master")).next_lsn;
    }
    return record;
  }

  // The first epoch tells the data disks of a metadata directory, before that gets a copy.
  void SetUses(std::vector<Place>& places) const {
    std::erase_if(places, [&](const Place& place) {
      return place.use != Use::kData && !absl::c_linear_search(options_.disks, place.path);
    });
    for (Place& place : places) place.use = Use::kData;
    for (const MetadataDirectory& directory : options_.metadata) {
      Place place = directory.place;
      if (directory.is_new()) place.mount = MountPointOf(fs_, place.path);
      std::erase_if(places, [&](const Place& old) { return old.path == place.path; });
      places.insert(places.begin(), std::move(place));
    }
  }

  // No current copy is writable: continues on a copy of `source` on another disk.
  absl::Status Rescue(size_t source, Record witness) {
    witness.holds_copy = false;
    const std::atomic<bool> stop{false};
    const auto copy_to = [&](size_t disk) -> absl::Status {
      RETURN_IF_ERROR(KeepCopyIfAny(fs_, findings_[disk]));
      if (witness.epoch != 0) RETURN_IF_ERROR(WriteRecord(fs_, path(disk), witness));
      care_[disk].locks.clear();
      ASSIGN_OR_RETURN(CopyPass pass, BeginCopy(fs_, path(source), path(disk)));
      pass.last = true;
      RETURN_IF_ERROR(RunCopyPass(fs_, pass, stop).status());
      return FinishCopy(fs_, pass);
    };
    for (size_t disk = 0; disk < states_.size(); ++disk) {
      if (!states_[disk].problem.ok() || (states_[disk].epoch == 0 && !care_[disk].unrecorded)) {
        continue;
      }
      states_[disk].role = Role::kOut;
      states_[disk].problem = copy_to(disk);
      if (states_[disk].problem.ok()) {
        current_ = {disk};
        return absl::OkStatus();
      }
    }
    return states_[source].problem;
  }

  FileSystem& fs_;
  const MirrorOptions& options_;
  std::vector<DiskState> states_;
  std::vector<Care> care_;
  std::vector<Finding> findings_;
  std::vector<size_t> current_;  // best first
  std::string stale_source_;
};

absl::StatusOr<std::unique_ptr<Mirror>> Mirror::Open(FileSystem& fs, const MirrorOptions& options) {
  MirrorOptions all = options;
  for (const MetadataDirectory& directory : options.metadata) {
    if (directory.problem.ok()) all.disks.push_back(directory.place.path);
  }
  return Opener(fs, all).Run();
}

namespace {

// As an end_lsn: the copy has none of that epoch's writes.
constexpr uint64_t kFirstLsn = 1;

const Record* RecordThatKnows(const std::vector<Finding>& findings,
                              const std::vector<uint64_t>& epochs) {
  for (const Finding& disk : findings) {
    if (!disk.record.has_value()) continue;
    const Record& record = *disk.record;
    if (absl::c_all_of(epochs, [&](uint64_t id) { return record.Find(id) != nullptr; })) {
      return &record;
    }
  }
  return nullptr;
}

}  // namespace

std::vector<StaleStart> PlanStaleStarts(const std::vector<Finding>& findings,
                                        std::map<size_t, uint64_t> kept, uint64_t new_epoch) {
  if (kept.empty()) return {};
  std::vector<uint64_t> epochs;
  for (size_t i = 0; i < findings.size(); ++i) {
    const std::optional<Record>& record = findings[i].record;
    if (!record.has_value()) continue;
    epochs.push_back(record->epoch);
    if (record->holds_copy && findings[i].has_metadata) kept[i] = record->epoch;
  }
  const Record* const newest = RecordThatKnows(findings, epochs);
  if (newest == nullptr) return {};
  const auto epochs_held = [&](size_t disk) -> size_t {
    const Epoch* const last = newest->Find(kept.at(disk));
    return last == nullptr ? 0 : last - newest->history.data() + 1;
  };
  std::vector<StaleStart> starts;
  for (const auto& [disk, epoch] : kept) {
    Record record = *newest;
    for (size_t i = epochs_held(disk); i < record.history.size(); ++i) {
      record.history[i].end_lsn = kFirstLsn;
    }
    ExtendHistory(record, {.id = new_epoch}, epochs);
    record.epoch = new_epoch;
    record.holds_copy = true;
    for (Place& place : record.places) place.holds_copy = place.path == findings[disk].path;
    std::vector<Finding> after = findings;
    after[disk].record = record;
    if (RankCopies(after).ok()) starts.push_back({disk, std::move(record)});
  }
  absl::c_stable_sort(starts, [&](const StaleStart& a, const StaleStart& b) {
    return epochs_held(a.disk) > epochs_held(b.disk);
  });
  return starts;
}

}  // namespace ballast::mirror

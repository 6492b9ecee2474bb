// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/lineage.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/mirror/restore_advice.h"

namespace ballast::mirror {
namespace {

bool HoldsCopy(const Finding& disk) {
  return disk.record.has_value() && disk.record->holds_copy && disk.has_metadata;
}

bool Includes(const Finding& disk, const Finding& other) {
  return &disk == &other || !other.record.has_value() || Covers(*disk.record, other);
}

absl::Status Diverged(const Finding& one, const Finding& other) {
  return absl::FailedPreconditionError(
      absl::StrCat("the metadata on ", one.path, " and on ", other.path,
                   " has diverged: each copy may have writes that the other lacks. Neither was "
                   "changed. Start with --degraded and only one of them to read its objects; empty "
                   "the discarded disk before you add it again"));
}

// Explains why no copy is current.
absl::Status Refusal(const std::vector<Finding>& findings) {
  const Finding* newest = nullptr;
  const Finding* stale = nullptr;
  for (const Finding& disk : findings) {
    if (!disk.record.has_value()) continue;
    if (newest == nullptr || !Includes(*newest, disk)) newest = &disk;
    if (!HoldsCopy(disk)) continue;
    stale = &disk;
    for (const Finding& other : findings) {
      if (HoldsCopy(other) && !Includes(disk, other) && !Includes(other, disk)) {
        return Diverged(disk, other);
      }
    }
  }
  std::vector<std::string> holders;
  bool had_directory = false;
  for (const Place& place : newest == nullptr ? std::vector<Place>() : newest->record->places) {
    if (place.holds_copy) holders.push_back(place.path);
    had_directory |= place.holds_copy && place.use != Use::kData;
  }
  const std::string loss =
      absl::StrCat(stale == nullptr ? "none of these disks has the store's metadata"
                                    : absl::StrCat("the metadata on ", stale->path,
                                                   " is out of date according to ", newest->path),
                   holders.empty() ? "" : "; it was last stored on ", absl::StrJoin(holders, ", "));
  const std::string advice = ". Mount and specify a disk that has it, or use 'ballast restore";
  if (stale == nullptr && !had_directory) {
    return absl::FailedPreconditionError(absl::StrCat(loss, advice, "'"));
  }
  return MetadataLost(absl::StatusCode::kFailedPrecondition, loss,
                      advice + (stale == nullptr ? "'" : " --force'"));
}

// Without any record the store is new, restored, or from a release that kept one copy.
absl::StatusOr<std::vector<Standing>> RankUnrecorded(const std::vector<Finding>& findings) {
  std::vector<Standing> standings;
  const Finding* only = nullptr;
  for (const Finding& disk : findings) {
    standings.push_back(disk.has_metadata ? Standing::kCurrent : Standing::kReplaceable);
    if (!disk.has_metadata) continue;
    if (only != nullptr) return Diverged(*only, disk);
    only = &disk;
  }
  if (only == nullptr) return Refusal(findings);
  return standings;
}

}  // namespace

bool Covers(const Record& record, const Finding& other) {
  const Epoch* const epoch = record.Find(other.record->epoch);
  if (epoch == nullptr) return false;
  // An image of a running disk has the right epoch, but lacks the rest of that epoch's writes.
  return !other.record->holds_copy ||
         (!other.detached && (epoch->end_lsn == 0 || other.end.last_batch <= epoch->end_lsn));
}

absl::StatusOr<std::vector<Standing>> RankCopies(const std::vector<Finding>& findings) {
  if (absl::c_none_of(findings, [](const Finding& disk) { return disk.record.has_value(); })) {
    return RankUnrecorded(findings);
  }
  std::vector<Standing> standings;
  const Finding* longest = nullptr;
  for (const Finding& disk : findings) {
    const bool current = HoldsCopy(disk) && absl::c_all_of(findings, [&](const Finding& other) {
                           return Includes(disk, other);
                         });
    standings.push_back(current ? Standing::kCurrent : Standing::kReplaceable);
    if (current && (longest == nullptr || disk.end.next_lsn > longest->end.next_lsn)) {
      longest = &disk;
    }
  }
  if (longest == nullptr) return Refusal(findings);
  for (size_t i = 0; i < findings.size(); ++i) {
    const Finding& disk = findings[i];
    if (disk.record.has_value() || !disk.has_metadata) continue;
    const bool longer = disk.end.next_lsn > longest->end.next_lsn;
    if (disk.detached || disk.end.last_batch > longest->end.next_lsn) {
      return Diverged(*longest, disk);
    }
    if (longer || disk.end.next_lsn == 0 || disk.end.salt != longest->end.salt) {
      standings[i] = Standing::kUnknown;
    }
  }
  return standings;
}

void ExtendHistory(Record& record, Epoch epoch, const std::vector<uint64_t>& pinned) {
  record.history.push_back(epoch);
  if (record.history.size() <= kHistoryMax) return;
  record.history.erase(
      std::find_if(record.history.begin(), record.history.end() - 2, [&](const Epoch& old) {
        return old.id != record.epoch && !absl::c_linear_search(pinned, old.id);
      }));
}

}  // namespace ballast::mirror

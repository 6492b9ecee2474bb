// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/record.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/files/disk_reserve.h"
#include "common/mirror/layout.h"
#include "common/raft/storage/wire_bytes.h"

namespace ballast::mirror {
namespace {

constexpr absl::string_view kRecordMagic = "BLSTMIRR";
constexpr uint32_t kRecordVersion = 1;
// Only while there are metadata directories, so that a release that would ignore them does not start.
constexpr uint32_t kRecordVersionWithUses = 2;
constexpr size_t kBodyBytesMax = kSlotBytes - kRecordMagic.size() - 8;

absl::StatusOr<Record> ReadSlot(File& file, size_t slot, std::string& bytes) {
  bytes.resize(kSlotBytes);
  RETURN_IF_ERROR(file.ReadAt(slot * kSlotBytes, bytes.size(), bytes.data()).status());
  return DecodeRecord(bytes);
}

absl::Status WriteSlots(FileSystem& fs, const std::string& disk, const Record& record) {
  const std::string path = JoinPath(disk, kRecordName);
  std::string slot = EncodeRecord(record);
  slot.resize(kSlotBytes);
  // After a kill or a failed sync, a slot may be intact only in the cache.
  if (const auto cached = fs.Open(path, OpenMode::kRead); cached.ok()) {
    RETURN_IF_ERROR((*cached)->Sync());
    (*cached)->DropCached();
  }
  const absl::StatusOr<StoredRecord> before = ReadRecord(fs, disk);
  if (!before.ok()) return WriteFileAtomically(fs, path, slot + slot);
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  // The slot that readers use now is overwritten last.
  const size_t in_use = before->damaged_slot == 0 ? 1 : 0;
  for (const size_t index : {1 - in_use, in_use}) {
    RETURN_IF_ERROR(file->WriteAt(index * kSlotBytes, slot));
    RETURN_IF_ERROR(file->Sync());
  }
  if (before->damaged_slot >= 0) LogWarning("mirror.repaired", {{"file", path}});
  return fs.SyncDir(disk);  // a killed process may have created the file
}

}  // namespace

const Epoch* Record::Find(uint64_t id) const {
  const auto found = std::ranges::find(history, id, &Epoch::id);
  return found == history.end() ? nullptr : &*found;
}

Use Record::UseOf(absl::string_view path) const {
  const auto found = absl::c_find_if(places, [path](const Place& one) { return one.path == path; });
  return found == places.end() ? Use::kData : found->use;
}

std::string EncodeRecord(const Record& record) {
  CHECK_LE(record.history.size(), kHistoryMax);
  std::string body;
  const bool has_uses = std::any_of(record.places.begin(), record.places.end(),
                                    [](const Place& one) { return one.use != Use::kData; });
  PutU32(&body, has_uses ? kRecordVersionWithUses : kRecordVersion);
  PutU8(&body, record.holds_copy ? 1 : 0);
  PutU64(&body, record.epoch);
  PutU16(&body, static_cast<uint16_t>(record.history.size()));
  for (const Epoch& epoch : record.history) {
    PutU64(&body, epoch.id);
    PutU64(&body, epoch.end_lsn);
  }
  for (const Place& place : record.places) {
    std::string entry;
    PutBytes(&entry, place.path);
    PutBytes(&entry, place.mount);
    PutU8(&entry, place.holds_copy ? 1 : 0);
    if (has_uses) PutU8(&entry, static_cast<uint8_t>(place.use));
    if (body.size() + entry.size() <= kBodyBytesMax) body += entry;
  }
  std::string out(kRecordMagic);
  PutBytes(&out, body);
  PutU32(&out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<Record> DecodeRecord(absl::string_view slot) {
  const absl::Status damaged = absl::DataLossError("damaged");
  ByteReader frame(slot);
  const absl::string_view magic = frame.Raw(kRecordMagic.size());
  ByteReader in(frame.Bytes(kBodyBytesMax));
  const Crc32c crc = ComputeCrc32c(slot.substr(0, slot.size() - frame.left()));
  if (magic != kRecordMagic || frame.U32() != crc.value || !frame.ok()) return damaged;
  const uint32_t version = in.U32();
  if (version != kRecordVersion && version != kRecordVersionWithUses) {
    return absl::UnimplementedError("written by a newer release of Ballast");
  }
  Record record;
  record.holds_copy = in.U8() != 0;
  record.epoch = in.U64();
  record.history.resize(in.U16());
  for (Epoch& epoch : record.history) {
    epoch.id = in.U64();
    epoch.end_lsn = in.U64();
  }
  while (in.left() > 0) {
    Place& place = record.places.emplace_back();
    place.path = std::string(in.Bytes(kBodyBytesMax));
    place.mount = std::string(in.Bytes(kBodyBytesMax));
    place.holds_copy = in.U8() != 0;
    if (version == kRecordVersionWithUses) place.use = static_cast<Use>(in.U8());
    if (place.use > Use::kLeaving) return damaged;
  }
  if (!in.ok() || record.history.size() > kHistoryMax || record.Find(record.epoch) == nullptr) {
    return damaged;
  }
  return record;
}

absl::StatusOr<StoredRecord> ReadRecord(FileSystem& fs, const std::string& disk) {
  const std::string path = JoinPath(disk, kRecordName);
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  std::string bytes[2];
  absl::StatusOr<Record> first = ReadSlot(*file, 0, bytes[0]);
  absl::StatusOr<Record> second = ReadSlot(*file, 1, bytes[1]);
  // Equal records in unequal slots: the padding is damaged.
  if (first.ok() && first == second && bytes[0] != bytes[1]) {
    return StoredRecord{*std::move(first), 1};
  }
  if (first.ok()) return StoredRecord{*std::move(first), second.ok() ? -1 : 1};
  if (second.ok() && !absl::IsUnimplemented(first.status())) {
    return StoredRecord{*std::move(second), 0};
  }
  return absl::Status(first.status().code(), absl::StrCat(path, ": ", first.status().message()));
}

absl::Status WriteRecord(FileSystem& fs, const std::string& disk, const Record& record) {
  const auto write = [&] { return WriteSlots(fs, disk, record); };
  absl::Status written = write();
  if (!absl::IsResourceExhausted(written)) return written;
  return DiskReserve(fs, JoinPath(disk, "master/log/reserve")).Spend(8 * kSlotBytes, write);
}

std::string MountPointOf(FileSystem& fs, std::string path) {
  const absl::StatusOr<SpaceInfo> own = fs.Space(path);
  while (own.ok() && path != ParentPath(path)) {
    const absl::StatusOr<SpaceInfo> parent = fs.Space(ParentPath(path));
    if (!parent.ok() || parent->device != own->device) break;
    path = ParentPath(path);
  }
  return path;
}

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

// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/start_proof.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/raft/storage/wire_bytes.h"

namespace ballast::mirror {
namespace {

using PathSet = std::set<std::string>;

// False unless both are in the history.
bool Precedes(const Record& record, uint64_t earlier, uint64_t later) {
  const Epoch* const first = record.Find(earlier);
  const Epoch* const second = record.Find(later);
  return first != nullptr && second != nullptr && first < second;
}

// A record that fails together with these disks cannot say that a running store has dropped them.
bool Vouches(const HostRecord& host, const PathSet& paths) {
  int margin = 0;
  bool has_copy = false;
  bool independent = IsSealing(host.epoch);
  for (const HostDisk& disk : host.disks) {
    if (!disk.in_use) continue;
    const bool among = paths.contains(disk.path);
    margin += among ? 1 : -1;
    has_copy |= among && disk.holds_copy;
    independent |= among && !disk.shares_device;
  }
  return margin >= 0 && has_copy && independent;
}

// The places of the store whose age is not known. After a move, the former paths do not count.
PathSet UnseenPlaces(const std::vector<Finding>& findings, const Record& record) {
  PathSet unseen;
  for (const Place& place : record.places) unseen.insert(place.path);
  PathSet given;
  bool moved = false;
  for (const Finding& disk : findings) {
    given.insert(disk.path);
    if (disk.record.has_value() || disk.end.next_lsn != 0) moved |= unseen.erase(disk.path) == 0;
  }
  for (const Place& place : record.places) {
    if (!given.contains(place.path) && (moved || !place.holds_copy)) unseen.erase(place.path);
  }
  return unseen;
}

constexpr absl::string_view kHostMagic = "BLSTHOST";
constexpr uint32_t kHostVersion = 1;

}  // namespace

absl::Status ProveNewest(const std::vector<Finding>& findings, const HostRecord& host) {
  ASSIGN_OR_RETURN(const std::vector<Standing> standings, RankCopies(findings));
  const Finding* newest = nullptr;
  PathSet up_to_date;
  ptrdiff_t copies = 0;
  for (size_t i = 0; i < findings.size(); ++i) {
    const Finding& disk = findings[i];
    if (!disk.record.has_value()) {
      if (disk.end.next_lsn != 0) ++copies;  // RankCopies has compared its log
    } else if (standings[i] == Standing::kCurrent) {
      ++copies;
      up_to_date.insert(disk.path);
      if (newest == nullptr || Precedes(*disk.record, newest->record->epoch, disk.record->epoch)) {
        newest = &disk;
      }
    }
  }
  if (newest == nullptr) return absl::OkStatus();  // new or restored, so it has no other copy
  const Record& record = *newest->record;
  const PathSet unseen = UnseenPlaces(findings, record);
  if (unseen.empty()) return absl::OkStatus();
  const std::string others = absl::StrJoin(unseen, ", ");

  if (host.epoch != 0 && record.Find(host.epoch) == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("the metadata on ", newest->path, " is out of date: this machine has run the ",
                     "store without it, and ", others, " is missing, empty or unreadable"));
  }
  const auto is_recent = [&](uint64_t epoch) {
    return epoch == record.epoch || Precedes(record, record.epoch, epoch);
  };
  for (const Finding& disk : findings) {
    if (disk.record.has_value() && is_recent(disk.record->epoch)) up_to_date.insert(disk.path);
  }
  // A start that was interrupted after it told the host has not yet ended the seal on the others.
  const bool outvoted = host.epoch != record.epoch && IsSealing(record.epoch) &&
                        2 * up_to_date.size() < record.places.size();
  if (is_recent(host.epoch) && !outvoted && Vouches(host, up_to_date)) return absl::OkStatus();

  // An epoch that was only prepared here may have begun elsewhere, and with other copies.
  if (record.history.back().id == record.epoch) {
    const auto holds_copy = [](const Place& place) { return place.holds_copy; };
    if (copies >= absl::c_count_if(record.places, holds_copy)) return absl::OkStatus();
    if (IsSealing(record.epoch) && 2 * up_to_date.size() > record.places.size()) {
      return absl::OkStatus();
    }
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the metadata on ", others, " cannot be read and may be newer than that on ", newest->path,
      is_recent(host.epoch) ? "" : " (this machine has no record of the store's last run)"));
}

HostRecord PlanHostRecord(const Record& next, const std::vector<DiskState>& disks,
                          const MountTable& mounts, const std::string& device) {
  HostRecord record{.epoch = next.epoch, .disks = {}};
  const bool one_device = absl::c_all_of(disks, [&](const DiskState& disk) {
    return disk.role == Role::kOut || mounts.DeviceOf(disk.path) == device;
  });
  for (const DiskState& disk : disks) {
    if (disk.role == Role::kOut) continue;
    record.disks.push_back({.path = disk.path,
                            .location = mounts.Locate(disk.path),
                            .in_use = true,
                            .holds_copy = disk.role == Role::kMember,
                            .shares_device = !one_device && mounts.DeviceOf(disk.path) == device});
  }
  return record;
}

bool VouchesForDropped(const HostRecord& stored, const Record& next,
                       const std::vector<DiskState>& disks) {
  PathSet dropped;
  for (const HostDisk& disk : stored.disks) dropped.insert(disk.path);
  for (const DiskState& disk : disks) {
    if (disk.role != Role::kOut || Precedes(next, stored.epoch, disk.epoch))
      dropped.erase(disk.path);
  }
  return Vouches(stored, dropped);
}

const HostDisk* HostRecord::Find(absl::string_view path) const {
  for (const HostDisk& disk : disks) {
    if (disk.path == path) return &disk;
  }
  return nullptr;
}

std::string EncodeHostRecord(const HostRecord& record) {
  std::string out(kHostMagic);
  PutU32(&out, kHostVersion);
  PutU64(&out, record.epoch);
  for (const HostDisk& disk : record.disks) {
    PutBytes(&out, disk.path);
    PutBytes(&out, disk.location.mount);
    PutBytes(&out, disk.location.inner_path);
    for (const bool flag : {disk.in_use, disk.holds_copy, disk.shares_device}) {
      PutU8(&out, flag ? 1 : 0);
    }
  }
  PutU32(&out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<HostRecord> DecodeHostRecord(absl::string_view bytes) {
  const absl::Status damaged = absl::DataLossError("damaged, or written by a newer release");
  if (bytes.size() < sizeof(uint32_t)) return damaged;
  const absl::string_view body = bytes.substr(0, bytes.size() - sizeof(uint32_t));
  ByteReader in(body);
  if (ByteReader(bytes.substr(body.size())).U32() != ComputeCrc32c(body).value ||
      in.Raw(kHostMagic.size()) != kHostMagic || in.U32() != kHostVersion) {
    return damaged;
  }
  HostRecord record;
  record.epoch = in.U64();
  while (in.ok() && in.left() > 0) {
    HostDisk& disk = record.disks.emplace_back();
    for (std::string* text : {&disk.path, &disk.location.mount, &disk.location.inner_path}) {
      *text = std::string(in.Bytes(body.size()));
    }
    for (bool* flag : {&disk.in_use, &disk.holds_copy, &disk.shares_device}) *flag = in.U8() != 0;
  }
  if (!in.ok()) return damaged;
  return record;
}

}  // namespace ballast::mirror

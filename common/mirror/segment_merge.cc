// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/segment_merge.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/raft/wal_format.h"
#include "common/raft/wire_bytes.h"

namespace ballast::mirror {
namespace {

constexpr uint64_t kReadAheadBytes = KiB(256);
constexpr size_t kRecordAlignment = 8;

// Appends the next record if this copy has it intact.
bool TakeRecord(SalvagedFile& copy, const WalHeader& header, MergedSegment& merged) {
  const size_t at = merged.content.size();
  const uint32_t body_bytes = ByteReader(copy.Read(at + 4, 4)).U32();
  const absl::string_view bytes = copy.Read(at, kWalFrameBytes + body_bytes);
  const absl::StatusOr<WalFrame> frame = DecodeWalFrame(header, bytes);
  if (!frame.ok() || frame->position.lsn != merged.end.next_lsn) return false;
  merged.content.append(bytes.data(), bytes.size());
  merged.content.resize(CeilDiv(merged.content.size(), kRecordAlignment) * kRecordAlignment);
  merged.end.last_batch = frame->position.batch;
  ++merged.end.next_lsn;
  return true;
}

}  // namespace

SalvagedFile::SalvagedFile(FileSystem& fs, const std::string& path, bool bypass_cache) {
  auto file = fs.Open(path, OpenMode::kRead);
  opened_ = file.status();
  if (!file.ok()) return;
  file_ = *std::move(file);
  size_ = file_->Size().value_or(0);
  if (bypass_cache) file_->DropCached();
}

absl::string_view SalvagedFile::Read(uint64_t offset, uint64_t bytes) {
  while (front_.size() < std::min(size_, offset + bytes)) {
    const size_t begin = front_.size();
    const size_t end = std::min(size_, begin + kReadAheadBytes);
    front_.resize(end);
    if (file_->ReadAt(begin, end - begin, &front_[begin]).ok()) continue;
    for (size_t at = begin; at < end; at += kRepairBlockBytes) {
      has_gaps_ |= !file_->ReadAt(at, std::min(kRepairBlockBytes, end - at), &front_[at]).ok();
    }
  }
  return absl::ClippedSubstr(front_, offset, bytes);
}

absl::StatusOr<MergedSegment> MergeSegment(std::vector<SalvagedFile>& copies) {
  std::optional<WalHeader> header;
  for (SalvagedFile& copy : copies) {
    const absl::StatusOr<WalHeader> own = DecodeWalHeader(copy.Read(0, kWalHeaderBytes));
    if (!own.ok()) continue;
    if (header.has_value() && header->salt != own->salt) {
      return absl::DataLossError("the copies were written by different processes");
    }
    header = *own;
  }
  if (!header.has_value()) return absl::DataLossError("the header is damaged in every copy");
  MergedSegment merged{.content = EncodeWalHeader(*header),
                       .end = {.next_lsn = header->first_lsn, .salt = header->salt}};
  const auto take = [&](SalvagedFile& copy) { return TakeRecord(copy, *header, merged); };
  while (std::any_of(copies.begin(), copies.end(), take)) {
  }
  for (SalvagedFile& copy : copies) {
    if (HasLaterBatch(*header, merged.end.next_lsn,
                      copy.Read(merged.content.size(), 2 * kWalBodyBytesTarget))) {
      return absl::DataLossError(
          absl::StrCat("record ", merged.end.next_lsn, " is damaged in every copy"));
    }
  }
  return merged;
}

std::vector<std::string> ListSegments(FileSystem& fs, const std::string& directory) {
  std::vector<std::string> segments;
  for (const std::string& name :
       fs.List(JoinPath(directory, "log/wal")).value_or(std::vector<std::string>())) {
    if (absl::StartsWith(name, "wal-") && absl::EndsWith(name, ".log")) {
      segments.push_back("log/wal/" + name);
    }
  }
  return segments;
}

LogEnd ReadLogEnd(FileSystem& fs, const std::string& directory) {
  const std::vector<std::string> segments = ListSegments(fs, directory);
  if (segments.empty()) return {};
  std::vector<SalvagedFile> copy;
  copy.emplace_back(fs, JoinPath(directory, segments.back()));
  const absl::StatusOr<MergedSegment> merged = MergeSegment(copy);
  return merged.ok() ? merged->end : LogEnd();
}

}  // namespace ballast::mirror

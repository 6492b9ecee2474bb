// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/frames.h"

#include <algorithm>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/limits.h"

namespace ballast::s3::crypto {
namespace {

constexpr absl::string_view kSegmentPurpose = "segment";
constexpr size_t kPartNumberBytes = 2;
// Few enough to stay in the processor's cache until they are sent.
constexpr size_t kFramesPerWrite = 4;

absl::Status DamagedFrame(uint64_t position) {
  return absl::DataLossError(
      absl::StrCat("the encrypted object fails authentication at stored byte ", position));
}

constexpr size_t kGroupsMax = 32;
// Far above the size of any object, and low enough that no sum overflows.
constexpr uint64_t kGroupBytesMax = uint64_t{1} << 50;

absl::Status DamagedLayout() {
  return absl::DataLossError("the part boundaries of the encrypted object are damaged");
}

// Two segments always take more space than one with the same plaintext.
bool IsSegment(const Extent& extent) {
  return extent.stored_bytes == SegmentStoredBytes(extent.plain_bytes);
}

}  // namespace

std::string NewFrameHeader(uint32_t part_number) {
  CHECK(part_number <= UINT16_MAX);
  std::string header = security::RandomBytes(kFrameHeaderBytes);
  header[0] = static_cast<char>(part_number >> 8);
  header[1] = static_cast<char>(part_number);
  return header;
}

Encryptor::Encryptor(const Key& data_key, std::string header)
    : header_(std::move(header)), framing_(header_) {
  CHECK_EQ(header_.size(), kFrameHeaderBytes);
  gcm_.SetKey(data_key.Derive(kSegmentPurpose, header_));
  gcm_.Begin(0);
}

absl::StatusOr<size_t> Encryptor::Read(PlainReader read, char* out, size_t bytes) {
  size_t filled = 0;
  while (true) {
    const size_t copied = framing_.copy(out + filled, bytes - filled);
    framing_.erase(0, copied);
    filled += copied;
    if (filled == bytes || ended_) return filled;
    const size_t wanted =
        std::min<size_t>(bytes - filled, kFramePlainBytes - plain_bytes_ % kFramePlainBytes);
    ASSIGN_OR_RETURN(const size_t got, read(out + filled, wanted));
    gcm_.Update(out + filled, got, out + filled);
    filled += got;
    plain_bytes_ += got;
    if (got < wanted) {
      gcm_.AppendTag(framing_);
      framing_ += EncodeTrailer(plain_bytes_);
      ended_ = true;
    } else if (plain_bytes_ % kFramePlainBytes == 0) {
      gcm_.AppendTag(framing_);
      framing_ += header_;
      gcm_.Begin(plain_bytes_ / kFramePlainBytes);
    }
  }
}

absl::StatusOr<std::unique_ptr<Decryptor>> Decryptor::Open(const Key& data_key, SegmentMap map,
                                                           uint64_t offset, uint64_t bytes) {
  auto self = absl::WrapUnique(new Decryptor(data_key, std::move(map)));
  SegmentMap& segments = self->map_;
  const uint64_t end = offset + bytes;
  CHECK(end <= segments.plain_bytes() && (bytes > 0 || segments.plain_bytes() == 0));
  self->plain_offset_ = offset;
  self->plain_end_ = end;
  // A range that touches an end of the object also verifies the empty frames there.
  ASSIGN_OR_RETURN(self->segment_, offset == 0 ? segments.AtStored(0) : segments.AtPlain(offset));
  self->frame_ = (offset - self->segment_.plain_offset) / kFramePlainBytes;
  self->position_ = self->segment_.stored_offset + self->frame_ * kFrameBytes;
  self->stored_offset_ = self->position_;
  self->stored_end_ = segments.stored_bytes();
  if (end < segments.plain_bytes()) {
    ASSIGN_OR_RETURN(const Extent last, segments.AtPlain(end - 1));
    const uint64_t frames = (end - 1 - last.plain_offset) / kFramePlainBytes + 1;
    const bool is_full = frames * kFramePlainBytes <= last.plain_bytes;
    self->stored_end_ = is_full ? last.stored_offset + frames * kFrameBytes : last.stored_end();
  }
  self->out_capacity_ =
      std::min<uint64_t>(self->stored_bytes(), kFramesPerWrite * kFramePlainBytes);
  self->out_.reset(new char[self->out_capacity_]);
  return self;
}

size_t Decryptor::FramePlainBytes() const {
  return std::min<uint64_t>(kFramePlainBytes, segment_.plain_bytes - frame_ * kFramePlainBytes);
}

size_t Decryptor::FrameStoredBytes() const {
  const size_t plain = FramePlainBytes();
  return plain + kFrameOverheadBytes + (plain < kFramePlainBytes ? kTrailerBytes : 0);
}

absl::Status Decryptor::Add(absl::string_view stored, PlainWriter write) {
  CHECK_LE(position_ + partial_.size() + stored.size(), stored_end_);
  while (!stored.empty()) {
    if (position_ == segment_.stored_end()) {
      ASSIGN_OR_RETURN(segment_, map_.AtStored(position_));
      frame_ = 0;
    }
    const size_t size = FrameStoredBytes();
    absl::string_view frame = stored.substr(0, size - partial_.size());
    stored.remove_prefix(frame.size());
    if (frame.size() < size) {
      partial_.reserve(size);
      partial_.append(frame.data(), frame.size());
      if (partial_.size() < size) break;
      frame = partial_;
    }
    RETURN_IF_ERROR(DecryptFrame(frame, write));
    partial_.clear();
    position_ += size;
    ++frame_;
  }
  return position_ == stored_end_ ? Flush(write) : absl::OkStatus();
}

absl::Status Decryptor::AcceptHeader(absl::string_view header) {
  if (!header_.empty()) {
    if (frame_ > 0) return header == header_ ? absl::OkStatus() : DamagedFrame(position_);
    if (header.substr(0, kPartNumberBytes) <= header_.substr(0, kPartNumberBytes)) {
      return DamagedFrame(position_);
    }
  }
  header_ = std::string(header);
  gcm_.SetKey(data_key_.Derive(kSegmentPurpose, header));
  return absl::OkStatus();
}

absl::Status Decryptor::DecryptFrame(absl::string_view frame, PlainWriter write) {
  const size_t size = FramePlainBytes();
  RETURN_IF_ERROR(AcceptHeader(frame.substr(0, kFrameHeaderBytes)));
  if (out_end_ + size > out_capacity_) RETURN_IF_ERROR(Flush(write));
  gcm_.Begin(frame_);
  gcm_.Update(frame.data() + kFrameHeaderBytes, size, out_.get() + out_end_);
  const absl::string_view trailer = frame.substr(size + kFrameOverheadBytes);
  if (!gcm_.VerifyTag(frame.substr(kFrameHeaderBytes + size, kTagBytes)) ||
      (!trailer.empty() && trailer != EncodeTrailer(segment_.plain_bytes))) {
    return DamagedFrame(position_);
  }
  // Only the first frame starts before the range, and only the last one ends after it.
  const uint64_t offset = segment_.plain_offset + frame_ * kFramePlainBytes;
  if (offset < plain_offset_) out_begin_ = plain_offset_ - offset;
  out_end_ += std::min<uint64_t>(size, plain_end_ - offset);
  return absl::OkStatus();
}

absl::Status Decryptor::Flush(PlainWriter write) {
  const absl::string_view plain(out_.get() + out_begin_, out_end_ - out_begin_);
  out_begin_ = out_end_ = 0;
  return plain.empty() ? absl::OkStatus() : write(plain);
}

std::optional<uint64_t> SegmentPlainBytes(uint64_t stored_bytes) {
  if (stored_bytes < SegmentStoredBytes(0)) return std::nullopt;
  const uint64_t rest = stored_bytes - SegmentStoredBytes(0);
  if (rest % kFrameBytes >= kFramePlainBytes) return std::nullopt;
  return rest / kFrameBytes * kFramePlainBytes + rest % kFrameBytes;
}

std::string EncodeTrailer(uint64_t plain_bytes) {
  std::string trailer(kTrailerBytes, '\0');
  for (size_t i = 0; i < kTrailerBytes; ++i) {
    trailer[kTrailerBytes - 1 - i] = static_cast<char>(plain_bytes >> (8 * i));
  }
  return trailer;
}

std::string EncodeSegmentGroups(absl::Span<const uint64_t> plain_sizes) {
  const size_t per_group = (plain_sizes.size() + kGroupsMax - 1) / kGroupsMax;
  std::string text;
  for (size_t first = 0; first < plain_sizes.size(); first += per_group) {
    uint64_t plain = 0;
    uint64_t overhead = 0;
    for (const uint64_t size : plain_sizes.subspan(first, per_group)) {
      plain += size;
      overhead += SegmentStoredBytes(size) - size;
    }
    absl::StrAppend(&text, first == 0 ? "" : ",", plain, "+", overhead);
  }
  return text;
}

SegmentMap SegmentMap::OfSizes(absl::Span<const uint64_t> plain_sizes) {
  SegmentMap map;
  map.extents_.reserve(plain_sizes.size());
  for (const uint64_t size : plain_sizes) map.Append(size, SegmentStoredBytes(size));
  return map;
}

absl::StatusOr<SegmentMap> SegmentMap::OfGroups(absl::string_view groups, TrailerReader read) {
  SegmentMap map;
  map.read_ = std::move(read);
  for (const absl::string_view group : absl::StrSplit(groups, ',')) {
    const std::pair<absl::string_view, absl::string_view> numbers =
        absl::StrSplit(group, absl::MaxSplits('+', 1));
    uint64_t plain = 0;
    uint64_t overhead = 0;
    if (!absl::SimpleAtoi(numbers.first, &plain) || !absl::SimpleAtoi(numbers.second, &overhead) ||
        std::max(plain, overhead) > kGroupBytesMax ||
        plain + overhead < SegmentStoredBytes(plain) || map.extents_.size() == kGroupsMax) {
      return DamagedLayout();
    }
    map.Append(plain, plain + overhead);
  }
  return map;
}

void SegmentMap::Append(uint64_t plain, uint64_t stored) {
  extents_.push_back({plain_bytes(), plain, stored_bytes(), stored});
}

absl::StatusOr<Extent> SegmentMap::Find(uint64_t (Extent::*end)() const, uint64_t offset) {
  while (true) {
    const auto found = std::partition_point(extents_.begin(), extents_.end(),
                                            [&](const Extent& e) { return (e.*end)() <= offset; });
    CHECK(found != extents_.end());
    if (IsSegment(*found)) return *found;
    ASSIGN_OR_RETURN(const std::vector<Extent> segments, Resolve(*found));
    extents_.insert(extents_.erase(found), segments.rbegin(), segments.rend());
  }
}

// Returns the last segment first.
absl::StatusOr<std::vector<Extent>> SegmentMap::Resolve(Extent group) const {
  std::vector<Extent> segments;
  while (group.stored_bytes >= kTrailerBytes && segments.size() < kUploadPartsMax) {
    ASSIGN_OR_RETURN(const std::string trailer, read_(group.stored_end() - kTrailerBytes));
    uint64_t plain = 0;
    for (const char byte : trailer) plain = plain << 8 | static_cast<unsigned char>(byte);
    if (plain > group.plain_bytes || SegmentStoredBytes(plain) > group.stored_bytes) break;
    group.plain_bytes -= plain;
    group.stored_bytes -= SegmentStoredBytes(plain);
    segments.push_back({group.plain_end(), plain, group.stored_end(), SegmentStoredBytes(plain)});
  }
  if (group.plain_bytes != 0 || group.stored_bytes != 0) return DamagedLayout();
  return segments;
}

}  // namespace ballast::s3::crypto

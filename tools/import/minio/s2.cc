// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/s2.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "common/base/byte_units.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kS2BlockBytesMax = MiB(4);
constexpr size_t kS2ChecksumBytes = 4;
constexpr uint8_t kS2Compressed = 0;
constexpr uint8_t kS2Uncompressed = 1;
constexpr uint8_t kS2SkippableMin = 0x80;
constexpr uint8_t kS2Identifier = 0xff;

class S2BlockDecoder {
 public:
  S2BlockDecoder(absl::string_view block, std::string& out) : in_(block), out_(out) {}

  bool Decode() {
    uint64_t size = 0;
    for (uint64_t shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = Number(1);
      size |= (byte & 0x7f) << shift;
      if (shift > 28 || size > kS2BlockBytesMax) return false;
    }
    out_.resize(size);
    while (!in_.empty()) {
      if (!DecodeElement()) return false;
    }
    return !truncated_ && written_ == size;
  }

 private:
  uint64_t Number(size_t bytes) {
    const absl::string_view field = in_.substr(0, bytes);
    truncated_ |= field.size() < bytes;
    in_.remove_prefix(field.size());
    return LittleEndian(field);
  }

  bool DecodeElement() {
    const uint64_t tag = Number(1);
    const uint64_t kind = tag & 3;
    const uint64_t value = tag >> 2;
    if (kind == 0) return Literal(1 + (value < 60 ? value : Number(value - 59)));
    if (kind != 1) {
      offset_ = Number(kind == 2 ? 2 : 4);
      return Copy(1 + value);
    }
    const uint64_t code = value & 7;
    if (const uint64_t offset = (value >> 3) << 8 | Number(1); offset != 0) {
      offset_ = offset;
      return Copy(4 + code);
    }
    constexpr uint64_t kRepeatBases[] = {8, 260, 65'540};
    return Copy(code < 5 ? 4 + code : kRepeatBases[code - 5] + Number(code - 4));
  }

  // A fixed size needs no call. The following elements overwrite the excess.
  bool CopyShort(const char* from, size_t readable, size_t bytes) {
    constexpr size_t kShort = 32;
    if (bytes > kShort || readable < kShort || out_.size() - written_ < kShort) return false;
    std::memcpy(out_.data() + written_, from, kShort);
    written_ += bytes;
    return true;
  }

  bool Literal(uint64_t bytes) {
    if (bytes > in_.size() || bytes > out_.size() - written_) return false;
    if (!CopyShort(in_.data(), in_.size(), bytes))
      written_ += in_.copy(out_.data() + written_, bytes);
    in_.remove_prefix(bytes);
    return true;
  }

  // A copy may overlap its own output, so each step takes only what has been written.
  bool Copy(uint64_t bytes) {
    if (offset_ == 0 || offset_ > written_ || bytes > out_.size() - written_) return false;
    const size_t from = written_ - offset_;
    if (CopyShort(out_.data() + from, offset_, bytes)) return true;
    for (const size_t end = written_ + bytes; written_ < end;) {
      const size_t step = std::min(end - written_, written_ - from);
      std::memcpy(out_.data() + written_, out_.data() + from, step);
      written_ += step;
    }
    return true;
  }

  absl::string_view in_;
  std::string& out_;
  size_t written_ = 0;
  uint64_t offset_ = 0;  // of the previous copy
  bool truncated_ = false;
};

class S2Stream {
 public:
  explicit S2Stream(ByteStream stored) : stored_(std::move(stored)) {}

  absl::StatusOr<absl::string_view> operator()() {
    absl::string_view plain;
    while (plain.empty()) {
      ASSIGN_OR_RETURN(const bool ended, stored_.AtEnd());
      if (ended) break;
      ASSIGN_OR_RETURN(const absl::string_view header, stored_.Take(4));
      const auto type = static_cast<uint8_t>(header[0]);
      ASSIGN_OR_RETURN(const absl::string_view body, stored_.Take(LittleEndian(header.substr(1))));
      if (!DecodeChunk(type, body, plain))
        return absl::DataLossError("its compressed bytes are damaged");
    }
    return plain;
  }

 private:
  bool DecodeChunk(uint8_t type, absl::string_view body, absl::string_view& plain) {
    if (type == kS2Identifier) identified_ = body == "S2sTwO" || body == "sNaPpY";
    if (!identified_ || type >= kS2SkippableMin) return identified_;
    if (type > kS2Uncompressed || body.size() < kS2ChecksumBytes) return false;
    plain = body.substr(kS2ChecksumBytes);
    if (type == kS2Compressed) {
      if (!DecodeS2Block(plain, block_)) return false;
      plain = block_;
    }
    const uint32_t masked = std::rotr(ComputeCrc32c(plain).value, 15) + 0xa282ead8U;
    return masked == LittleEndian(body.substr(0, kS2ChecksumBytes));
  }

  FieldReader stored_;
  std::string block_;
  bool identified_ = false;
};

}  // namespace

bool DecodeS2Block(absl::string_view block, std::string& out) {
  return S2BlockDecoder(block, out).Decode();
}

ByteStream Decompressed(ByteStream stored) { return S2Stream(std::move(stored)); }

}  // namespace ballast::s3::importer::minio

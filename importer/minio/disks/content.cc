// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/content.h"

#include <highwayhash/highwayhash_target.h>
#include <highwayhash/instruction_sets.h>
#include <isa-l/erasure_code.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr char kSealAlgorithm[] = "DAREv2-HMAC-SHA256";
constexpr size_t kSealedEtagDigits = 96;
constexpr size_t kShownEtagDigits = 32;

absl::string_view EncryptionField(const Record& record, absl::string_view name) {
  return ValueOf(record.system, absl::StrCat("server-side-encryption-", name));
}

absl::StatusOr<std::string> OpenValue(absl::string_view key, absl::string_view purpose,
                                      absl::string_view sealed) {
  return ReadStream(Decrypted(security::HmacSha256(key, purpose), StreamOf(sealed)), sealed.size());
}

absl::StatusOr<KeyContext> StoredContext(const Record& record) {
  KeyContext context;
  const absl::string_view stored = EncryptionField(record, "context");
  if (stored.empty()) return context;
  const auto json = nlohmann::json::parse(FromBase64(stored), nullptr, false);
  const auto is_text = [](const nlohmann::json& value) { return value.is_string(); };
  if (!json.is_object() || !std::all_of(json.begin(), json.end(), is_text))
    return absl::DataLossError("its encryption context is damaged");
  for (const auto& member : json.items()) context[member.key()] = member.value().get<std::string>();
  return context;
}

absl::StatusOr<std::string> OpenObjectKey(const Record& record, bool is_kms, absl::string_view path,
                                          const std::string& master_key) {
  if (!EncryptionField(record, "sealed-key").empty())
    return absl::UnimplementedError("it is encrypted with a customer's key (SSE-C)");
  if (EncryptionField(record, "seal-algorithm") != kSealAlgorithm)
    return absl::UnimplementedError("it is encrypted in a format that this release does not know");
  ASSIGN_OR_RETURN(KeyContext context, is_kms ? StoredContext(record) : KeyContext());
  context.emplace(path.substr(0, path.find('/')), path);
  ASSIGN_OR_RETURN(const std::string data_key,
                   OpenDataKey(master_key, EncryptionField(record, "s3-kms-key-id"),
                               FromBase64(EncryptionField(record, "s3-kms-sealed-key")), context));
  const std::string purpose = absl::StrCat(FromBase64(EncryptionField(record, "iv")),
                                           is_kms ? "SSE-KMS" : "SSE-S3", kSealAlgorithm, path);
  auto key =
      OpenValue(data_key, purpose,
                FromBase64(EncryptionField(record, is_kms ? "kms-sealed-key" : "s3-sealed-key")));
  if (key.ok() && key->size() == kCipherKeyBytes) return key;
  return absl::DataLossError("its encryption key is damaged");
}

absl::Status DescribeEncrypted(const Record& record, absl::string_view path,
                               const std::string& master_key, Content& content) {
  const bool is_kms = !EncryptionField(record, "kms-sealed-key").empty();
  absl::string_view context = EncryptionField(record, "context");
  absl::StatusOr<std::string> key = OpenObjectKey(record, is_kms, path, master_key);
  if (absl::IsUnimplemented(key.status()) && !context.empty()) {
    // A copy that was encrypted without a context still records that of its source.
    Record corrected = record;
    corrected.system.erase("server-side-encryption-context");
    key = OpenObjectKey(corrected, is_kms, path, master_key);
    context = "";
  }
  ASSIGN_OR_RETURN(content.key, std::move(key));
  content.has_part_keys = record.system.contains("encrypted-multipart");
  std::string& etag = content.etag;
  const bool is_sealed =
      etag.size() == kSealedEtagDigits && absl::c_all_of(etag, absl::ascii_isxdigit);
  if (is_sealed && is_kms) {
    etag.erase(0, kSealedEtagDigits - kShownEtagDigits);
  } else if (is_sealed) {
    ASSIGN_OR_RETURN(const std::string md5,
                     OpenValue(content.key, "SSE-etag", absl::HexStringToBytes(etag)));
    etag = absl::BytesToHexString(md5);
  }
  // The bytes are authenticated, so a checksum that does not open is only left out.
  Record opened;
  opened.system["crc"] =
      OpenValue(content.key, "object-checksum", ValueOf(record.system, "crc")).value_or("");
  content.headers = ChecksumHeaders(opened);
  const std::string header = "x-amz-server-side-encryption";
  content.headers[header] = is_kms ? "aws:kms" : "AES256";
  if (!is_kms) return absl::OkStatus();
  content.headers[header + "-aws-kms-key-id"] = absl::StrCat(
      "arn:aws:kms:", absl::StripPrefix(EncryptionField(record, "s3-kms-key-id"), "arn:aws:kms:"));
  if (!context.empty()) content.headers[header + "-context"] = std::string(context);
  return absl::OkStatus();
}

std::optional<uint64_t> PlainSizeOfPart(const Record& record, const Content& content,
                                        const Part& part) {
  if (!content.is_compressed)
    return content.key.empty() ? part.size_bytes : DecryptedSize(part.size_bytes);
  uint64_t whole = 0;
  if (record.coding.parts.size() == 1 &&
      absl::SimpleAtoi(ValueOf(record.system, "actual-size"), &whole)) {
    return whole;
  }
  return part.uncompressed_bytes;
}

ByteStream ReadStored(const Version& version, uint64_t offset, uint64_t size_bytes) {
  return [reader = std::make_shared<VersionReader>(version, offset, size_bytes)] {
    return reader->Read();
  };
}

class ContentStream {
 public:
  ContentStream(const Version& version, const Content& content, uint64_t offset,
                uint64_t size_bytes)
      : version_(version), content_(content), skip_(offset), left_(size_bytes) {}

  absl::StatusOr<absl::string_view> operator()() {
    absl::string_view piece;
    while (piece.empty() && (left_ != 0 || (part_ != nullptr && left_in_part_ == 0))) {
      while (part_ == nullptr) NextPart();
      ASSIGN_OR_RETURN(piece, part_());
      if (piece.empty() ? left_in_part_ != 0 : piece.size() > left_in_part_)
        return absl::DataLossError("its bytes do not have their recorded size");
      if (piece.empty()) part_ = nullptr;
      left_in_part_ -= piece.size();
      const uint64_t skipped = std::min<uint64_t>(skip_, piece.size());
      skip_ -= skipped;
      piece = piece.substr(skipped, left_);
      left_ -= piece.size();
    }
    return piece;
  }

 private:
  // Opens it unless it precedes the range.
  void NextPart() {
    const Part& part = version_.record.coding.parts[next_part_];
    left_in_part_ = content_.parts[next_part_++];
    const uint64_t offset = std::exchange(stored_offset_, stored_offset_ + part.size_bytes);
    if (skip_ >= left_in_part_) {
      skip_ -= left_in_part_;
      return;
    }
    part_ = ReadStored(version_, offset, part.size_bytes);
    if (!content_.key.empty()) part_ = Decrypted(KeyOfPart(part.number), std::move(part_));
    if (content_.is_compressed && !IsStoredVerbatim(part, offset))
      part_ = Decompressed(std::move(part_));
  }

  // A copy of an object onto itself may record a compression without rewriting the bytes.
  bool IsStoredVerbatim(const Part& part, uint64_t offset) const {
    constexpr absl::string_view kStreamStart("\xff\x06\0\0", 4);
    if (!content_.key.empty() || part.size_bytes != left_in_part_) return false;
    const uint64_t size = std::min<uint64_t>(part.size_bytes, kStreamStart.size());
    const absl::StatusOr<std::string> start = ReadStream(ReadStored(version_, offset, size), size);
    return start.ok() && *start != kStreamStart;
  }

  std::string KeyOfPart(uint32_t number) const {
    if (!content_.has_part_keys) return content_.key;
    std::string bytes;
    for (const int shift : {0, 8, 16, 24}) bytes += static_cast<char>(number >> shift);
    return security::HmacSha256(content_.key, bytes);
  }

  const Version& version_;
  const Content& content_;
  uint64_t skip_;  // until the range begins
  uint64_t left_;  // of the range
  size_t next_part_ = 0;
  uint64_t stored_offset_ = 0;  // of the next part
  ByteStream part_;
  uint64_t left_in_part_ = 0;
};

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

static_assert(std::endian::native == std::endian::little);
alignas(32) constexpr highwayhash::HHKey kHashKey = {0xcd8a238efa34e74b, 0x528596bbe6833e26,
                                                     0x14449fa35d930f04, 0xa036de22139de097};
constexpr size_t kTableBytes = 32;  // of ISA-L, for each coefficient

// Appends 1, x, x^2 and so on.
void AppendPowers(uint32_t x, size_t count, std::vector<unsigned char>& matrix) {
  unsigned char power = 1;
  for (size_t i = 0; i < count; ++i) {
    matrix.push_back(power);
    power = gf_mul(power, static_cast<unsigned char>(x));
  }
}

}  // namespace

absl::StatusOr<Content> DescribeContent(const Record& record, absl::string_view path,
                                        const std::string& master_key) {
  Content content;
  if (!record.has_bytes()) return content;
  content.etag = std::string(ValueOf(record.user, "etag"));
  content.is_compressed = record.system.contains("compression");
  const absl::string_view method = ValueOf(record.system, "compression");
  if (content.is_compressed && method != "klauspost/compress/s2" && method != "golang/snappy/LZ77")
    return absl::UnimplementedError("it is compressed in a format that this release does not know");
  if (IsEncryptedRecord(record)) {
    RETURN_IF_ERROR(DescribeEncrypted(record, absl::StripSuffix(path, "/"), master_key, content));
  } else {
    content.headers = ChecksumHeaders(record);
  }
  for (const Part& part : record.coding.parts) {
    const std::optional<uint64_t> size = PlainSizeOfPart(record, content, part);
    if (!size.has_value()) return absl::DataLossError("the size of a part is invalid");
    content.size_bytes += content.parts.emplace_back(*size);
  }
  return content;
}

ByteStream ReadContent(const Version& version, const Content& content, uint64_t offset,
                       uint64_t size_bytes) {
  if (content.key.empty() && !content.is_compressed) return ReadStored(version, offset, size_bytes);
  return ContentStream(version, content, offset, size_bytes);
}

bool DecodeS2Block(absl::string_view block, std::string& out) {
  return S2BlockDecoder(block, out).Decode();
}

ByteStream Decompressed(ByteStream stored) { return S2Stream(std::move(stored)); }

VersionReader::VersionReader(const Version& version, uint64_t offset, uint64_t size_bytes)
    : version_(version),
      coding_(version.record.coding),
      position_(offset),
      left_(size_bytes),
      sources_(version.shards.size()),
      computed_(coding_.data_shards) {}

absl::StatusOr<absl::string_view> VersionReader::Read() {
  if (pieces_.empty() && left_ != 0) RETURN_IF_ERROR(ReadBlock());
  if (pieces_.empty()) return absl::string_view();
  const absl::string_view piece = pieces_.back();
  pieces_.pop_back();
  return piece;
}

absl::StatusOr<absl::string_view> VersionReader::ReadShard(size_t source, uint64_t offset,
                                                           size_t bytes) {
  const ShardSource& place = version_.shards[source];
  const size_t frame_bytes = kShardHashBytes + bytes;
  absl::string_view frame;
  if (place.directory.empty()) {
    if (coding_.parts.size() == 1 && offset <= place.inline_shards.size()) {
      frame = place.inline_shards.substr(offset, frame_bytes);
    }
  } else {
    const absl::Status status = [&]() -> absl::Status {
      auto& [file, buffer] = sources_[source];
      if (file == nullptr) {
        const std::string path =
            absl::StrCat(place.directory, "/part.", coding_.parts[part_].number);
        file = std::make_unique<PartFile>(version_.files, path);
      }
      if (buffer.size() < frame_bytes) buffer.resize(frame_bytes);
      ASSIGN_OR_RETURN(const size_t read, file->ReadAt(offset, frame_bytes, buffer.data()));
      frame = absl::string_view(buffer.data(), read);
      return absl::OkStatus();
    }();
    if (!IsDiskFault(status)) RETURN_IF_ERROR(status);
  }
  if (frame.size() != frame_bytes) return absl::string_view();
  const absl::string_view shard = frame.substr(kShardHashBytes);
  return HashOfShard(shard) == frame.substr(0, kShardHashBytes) ? shard : absl::string_view();
}

absl::Status VersionReader::ReadBlock() {
  while (position_ >= coding_.parts[part_].size_bytes) {
    position_ -= coding_.parts[part_++].size_bytes;
    for (Source& source : sources_) source.file.reset();
  }
  const uint32_t needed = coding_.data_shards;
  const uint64_t block = position_ / coding_.block_bytes;
  const uint64_t block_start = block * coding_.block_bytes;
  const uint64_t block_bytes =
      std::min<uint64_t>(coding_.block_bytes, coding_.parts[part_].size_bytes - block_start);
  const size_t shard_bytes = CeilDiv(block_bytes, needed);
  const uint64_t offset = block * (kShardHashBytes + CeilDiv(coding_.block_bytes, needed));
  std::vector<KnownShard> known;
  std::vector<const char*> data(needed);
  for (size_t source = 0; source < sources_.size() && known.size() < needed; ++source) {
    ASSIGN_OR_RETURN(const absl::string_view shard, ReadShard(source, offset, shard_bytes));
    if (shard.empty()) continue;
    const uint32_t index = version_.shards[source].index;
    known.push_back({index, shard.data()});
    if (index < needed) data[index] = shard.data();
  }
  if (known.size() < needed) {
    return absl::DataLossError(absl::StrCat("a block of part ", coding_.parts[part_].number,
                                            " is intact on ", known.size(), " of the ", needed,
                                            " disks needed"));
  }
  const uint64_t begin = position_ - block_start;
  const uint64_t end = std::min(block_bytes, begin + left_);
  for (uint32_t index = needed; index-- > 0;) {
    const uint64_t shard_start = index * shard_bytes;
    const uint64_t from = std::max(begin, shard_start);
    const uint64_t to = std::min(end, shard_start + shard_bytes);
    if (from >= to) continue;
    if (data[index] == nullptr) {
      computed_[index].resize(shard_bytes);
      ComputeShard(known, index, shard_bytes, computed_[index].data());
      data[index] = computed_[index].data();
    }
    pieces_.emplace_back(data[index] + (from - shard_start), to - from);
  }
  position_ += end - begin;
  left_ -= end - begin;
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadVersion(const Version& version, uint64_t bytes_max) {
  RETURN_IF_ERROR(version.problem);
  const uint64_t size = version.record.coding.size_bytes;
  if (size > bytes_max) {
    return absl::ResourceExhaustedError(absl::StrCat("it is larger than ", FormatBytes(bytes_max)));
  }
  return ReadStream(ReadStored(version, 0, size), size);
}

std::string HashOfShard(absl::string_view shard) {
  alignas(32) highwayhash::HHResult256 hash;
  highwayhash::InstructionSets::Run<highwayhash::HighwayHash>(kHashKey, shard.data(), shard.size(),
                                                              &hash);
  return {reinterpret_cast<const char*>(hash), kShardHashBytes};
}

// The shards are the values of one polynomial at their indexes.
void ComputeShard(absl::Span<const KnownShard> known, uint32_t index, size_t shard_bytes,
                  char* out) {
  const size_t count = known.size();
  std::vector<unsigned char> matrix;
  std::vector<unsigned char*> inputs;
  for (const KnownShard& shard : known) {
    AppendPowers(shard.index, count, matrix);
    inputs.push_back(reinterpret_cast<unsigned char*>(const_cast<char*>(shard.bytes)));
  }
  std::vector<unsigned char> inverse(matrix.size());
  const int singular = gf_invert_matrix(matrix.data(), inverse.data(), static_cast<int>(count));
  CHECK(singular == 0);
  std::vector<unsigned char> powers;
  AppendPowers(index, count, powers);
  std::vector<unsigned char> coefficients(count);
  for (size_t column = 0; column < count; ++column) {
    for (size_t row = 0; row < count; ++row) {
      coefficients[column] ^= gf_mul(powers[row], inverse[row * count + column]);
    }
  }
  std::vector<unsigned char> tables(count * kTableBytes);
  ec_init_tables(static_cast<int>(count), 1, coefficients.data(), tables.data());
  auto* output = reinterpret_cast<unsigned char*>(out);
  ec_encode_data(static_cast<int>(shard_bytes), static_cast<int>(count), 1, tables.data(),
                 inputs.data(), &output);
}

}  // namespace ballast::s3::importer::minio

// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/version_reader.h"

#include <highwayhash/highwayhash_target.h>
#include <highwayhash/instruction_sets.h>
#include <isa-l/erasure_code.h>

#include <algorithm>
#include <bit>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "importer/minio/disks/disk_files.h"

namespace ballast::s3::importer::minio {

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
  VersionReader reader(version, 0, size);
  std::string bytes;
  while (bytes.size() < size) {
    ASSIGN_OR_RETURN(const absl::string_view piece, reader.Read());
    absl::StrAppend(&bytes, piece);
  }
  return bytes;
}

namespace {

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

// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/fence_table.h"

#include "absl/strings/str_cat.h"
#include "common/base/crc.h"
#include "common/types/limits.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kMagic = "BLSTFNC1";
constexpr size_t kEntryBytes = 4 + 8 + 8;

using little_endian::Append;
using little_endian::Take;

}  // namespace

bool FenceTable::Admit(ShardId shard, FencePair pair) {
  FencePair& highest = highest_[shard];
  if (pair < highest) {
    return false;
  }
  if (highest < pair) {
    highest = pair;
    ++version_;
  }
  return true;
}

FencePair FenceTable::Highest(ShardId shard) const {
  const auto it = highest_.find(shard);
  return it == highest_.end() ? FencePair{} : it->second;
}

std::string FenceTable::Encode() const {
  std::string out(kMagic);
  Append<uint32_t>(out, highest_.size());
  for (const auto& [shard, pair] : highest_) {
    Append<uint32_t>(out, shard.value());
    Append<uint64_t>(out, pair.config_version.value());
    Append<uint64_t>(out, pair.term.value());
  }
  Append<uint32_t>(out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<FenceTable> FenceTable::Decode(absl::string_view bytes) {
  const auto damaged = [](absl::string_view what) {
    return absl::DataLossError(absl::StrCat("fence file: ", what));
  };
  if (bytes.size() < kMagic.size() + 8 || bytes.substr(0, kMagic.size()) != kMagic) {
    return damaged("invalid magic bytes");
  }
  const size_t crc_at = bytes.size() - 4;
  if (little_endian::Get<uint32_t>(bytes, crc_at) != ComputeCrc32c(bytes.substr(0, crc_at)).value) {
    return damaged("checksum mismatch");
  }
  absl::string_view in = bytes.substr(kMagic.size(), crc_at - kMagic.size());
  const uint64_t count = Take<uint32_t>(in);
  if (count > kShardsMax || in.size() != count * kEntryBytes) {
    return damaged("the length does not match the entry count");
  }
  FenceTable table;
  for (uint64_t i = 0; i < count; ++i) {
    const ShardId shard(Take<uint32_t>(in));
    const ConfigVersion config(Take<uint64_t>(in));
    const RaftTerm term(Take<uint64_t>(in));
    if (shard.value() >= kShardsMax ||
        !table.highest_.emplace(shard, FencePair{config, term}).second) {
      return damaged("a shard is out of range or listed twice");
    }
  }
  return table;
}

}  // namespace ballast::chunkserver

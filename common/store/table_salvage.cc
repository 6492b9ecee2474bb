// SPDX-License-Identifier: Apache-2.0
#include "common/store/table_salvage.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"

namespace ballast::store {
namespace {

constexpr size_t kSectorBytes = 4096;
constexpr int kUnreadableSectorsMax = 64;  // more is a failure of the disk, which may pass
constexpr size_t kKeySuffixBytes = 8;      // the type of the entry, and its sequence number
constexpr size_t kRestartInterval = 16;
constexpr size_t kCorrectedBlockBytesMax = 16384;

struct DataBlock {
  // The value is absent for an erasure.
  std::vector<std::pair<std::string, std::optional<absl::string_view>>> entries;
  size_t bytes = 0;
};

uint32_t ReadFixed32(VarintReader& in) {
  uint32_t number = 0;
  int shift = 0;
  for (const char byte : in.Bytes(4)) {
    number |= uint32_t{static_cast<uint8_t>(byte)} << shift;
    shift += 8;
  }
  return number;
}

// The intact block at the start of `data`, if there is one:
//   block = entry+ restart:4+ restart_count:4 compression:1 checksum:4
//   entry = shared_bytes unshared_bytes value_bytes unshared_key value
// The first restart is 0, which no entry starts with.
std::optional<DataBlock> ParseDataBlock(absl::string_view data) {
  DataBlock block;
  VarintReader in(data);
  std::string key;
  for (VarintReader ahead = in; ReadFixed32(ahead) != 0; ahead = in) {
    const uint64_t shared = in.Number();
    if (shared > key.size()) return std::nullopt;
    const uint64_t unshared = in.Number();
    const uint64_t value_bytes = in.Number();
    if (unshared > UINT16_MAX) return std::nullopt;
    key.resize(shared);
    absl::StrAppend(&key, in.Bytes(unshared));
    const absl::string_view value = in.Bytes(value_bytes);
    if (!in.ok() || key.size() < kKeySuffixBytes) return std::nullopt;
    const size_t key_bytes = key.size() - kKeySuffixBytes;
    const char type = key[key_bytes];
    if (type != 0 && type != 1) return std::nullopt;
    block.entries.emplace_back(key.substr(0, key_bytes),
                               type == 1 ? std::optional(value) : std::nullopt);
  }
  const size_t restarts = (block.entries.size() + kRestartInterval - 1) / kRestartInterval;
  in.Bytes(4 * restarts);
  if (restarts == 0 || ReadFixed32(in) != restarts) return std::nullopt;
  const auto covered = static_cast<size_t>(in.Bytes(1).data() - data.data());
  if (ReadFixed32(in) != static_cast<uint32_t>(XXH3_64bits(data.data(), covered)) || !in.ok()) {
    return std::nullopt;
  }
  block.bytes = covered + 1 + 4;
  return block;
}

// Corrects the block at `begin` if all damage of the table is within four adjacent bytes of it. For each
// position, one change of four bytes restores the table's CRC; the block's own checksum selects among them.
void CorrectBlock(std::string& content, size_t begin, Crc32c wanted) {
  constexpr uint32_t kPolynomial = 0x82F63B78;
  uint32_t change = ComputeCrc32c(content).value ^ wanted.value;
  const auto toggle = [&](size_t at) {
    for (size_t i = 0; i < 4; ++i) {
      content[at + i] =
          static_cast<char>(static_cast<uint8_t>(content[at + i]) ^ (change >> (8 * i)));
    }
  };
  for (size_t at = content.size(); at-- > begin;) {
    for (int bit = 0; bit < 8; ++bit)
      change = (change << 1) ^ ((change >> 31) * (kPolynomial << 1 | 1));
    if (at + 4 > std::min(content.size(), begin + kCorrectedBlockBytesMax)) continue;
    toggle(at);
    if (ParseDataBlock(absl::string_view(content).substr(begin)).has_value()) return;
    toggle(at);
  }
}

// Sectors that the disk cannot read are zeros.
absl::StatusOr<std::string> ReadWholeTable(const Table& table) {
  const auto unusable = [&table](absl::string_view why) {
    return absl::FailedPreconditionError(absl::StrCat(table.file().name, ": ", why));
  };
  const auto file = table.OpenForReading();
  if (!file.ok()) return unusable(file.status().message());
  if ((*file)->Size().value_or(0) != table.file().bytes) return unusable("wrong length");
  std::string content(table.file().bytes, '\0');
  if ((*file)->ReadAt(0, content.size(), content.data()).value_or(0) == content.size()) {
    return content;
  }
  int unreadable = 0;
  for (size_t at = 0; at < content.size(); at += kSectorBytes) {
    const auto read =
        (*file)->ReadAt(at, std::min(kSectorBytes, content.size() - at), &content[at]);
    if (!read.ok() && ++unreadable > kUnreadableSectorsMax) {
      return unusable(read.status().message());
    }
  }
  return content;
}

}  // namespace

absl::StatusOr<bool> IsIntactOrRepaired(const Table& table) {
  const absl::StatusOr<std::string> content = ReadWholeTable(table);
  if (content.ok() && ComputeCrc32c(*content) == table.file().crc) return true;
  const absl::Status repaired = table.Repair();
  if (repaired.ok()) return true;
  RETURN_IF_ERROR(absl::IsDataLoss(repaired) ? content.status() : repaired);
  return false;
}

absl::Status CopyIntactBlocks(const LiveTable& source, OrderedStore& target,
                              std::vector<Gap>& gaps) {
  ASSIGN_OR_RETURN(std::string content, ReadWholeTable(*source.table));
  const auto unknown_layout = [&source] {
    return absl::DataLossError(source.table->file().name + " has an unknown layout");
  };
  const size_t earlier_gaps = gaps.size();
  std::optional<std::string> last;  // the key
  size_t end = 0;                   // of the last intact block
  const auto add_gap = [&](size_t until, const std::string& next_key) {
    gaps.push_back({last.value_or(source.first_key), next_key, content.substr(end, until - end)});
  };
  for (size_t at = 0; at < content.size() && last != source.last_key;) {
    std::optional<DataBlock> block = ParseDataBlock(absl::string_view(content).substr(at));
    if (!block.has_value() && at == end && gaps.size() == earlier_gaps) {
      CorrectBlock(content, at, source.table->file().crc);
      block = ParseDataBlock(absl::string_view(content).substr(at));
    }
    if (!block.has_value()) {
      ++at;
      continue;
    }
    if (at > end) add_gap(at, block->entries.front().first);
    for (auto& [key, value] : block->entries) {
      if (last == key) continue;  // an older entry
      if (last > key || key > source.last_key) return unknown_layout();
      value.has_value() ? target.Put(key, *value) : target.Erase(key);
      last = std::move(key);
    }
    at += block->bytes;
    end = at;
  }
  if (last != source.last_key) add_gap(content.size(), source.last_key);
  const bool misread =
      gaps.size() > earlier_gaps && ComputeCrc32c(content) == source.table->file().crc;
  return misread ? unknown_layout() : absl::OkStatus();
}

}  // namespace ballast::store

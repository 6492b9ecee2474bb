// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/label_format.h"

#include <algorithm>

#include "common/base/crc32c.h"
#include "common/types/erasure_profile.h"
#include "common/types/error.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr uint8_t kLabelVersion = 1;
constexpr size_t kLabelChunkAt = 8;
constexpr size_t kLabelFirstAt = 16;
constexpr size_t kLabelLengthAt = 24;
constexpr size_t kLabelVersionAt = 28;
constexpr size_t kLabelDataAt = 29;
constexpr size_t kLabelParityAt = 30;
constexpr size_t kLabelChecksumsAt = 32;
constexpr size_t kLabelCrcAt = kLabelRecordBytes - 4;
static_assert(kLabelChecksumsAt + size_t{4} * kFragmentsMax <= kLabelCrcAt);

using little_endian::Get;
using little_endian::Put;

}  // namespace

absl::Status ValidateLabel(ChunkHandle fragment, const v1::StripeLabel& label) {
  const StripeGeometry geometry{ErasureProfile::Of(label), label.length_bytes()};
  const bool valid = geometry.valid() &&
                     static_cast<uint32_t>(label.crc32c_size()) == geometry.profile.fragments() &&
                     fragment.value() - label.first_fragment() < geometry.profile.fragments() &&
                     ChunkHandle(label.chunk_handle()).shard() == fragment.shard();
  return valid ? absl::OkStatus() : InvalidArgument("the label does not describe this fragment");
}

std::string EncodeLabel(ChunkHandle fragment, const v1::StripeLabel& label) {
  std::string record(kLabelRecordBytes, '\0');
  Put<uint64_t>(record, 0, fragment.value());
  Put<uint64_t>(record, kLabelChunkAt, label.chunk_handle());
  Put<uint64_t>(record, kLabelFirstAt, label.first_fragment());
  Put<uint32_t>(record, kLabelLengthAt, label.length_bytes());
  record[kLabelVersionAt] = kLabelVersion;
  record[kLabelDataAt] = static_cast<char>(label.data_fragments());
  record[kLabelParityAt] = static_cast<char>(label.parity_fragments());
  size_t at = kLabelChecksumsAt;
  for (const uint32_t crc32c : label.crc32c()) {
    Put<uint32_t>(record, at, crc32c);
    at += 4;
  }
  Put<uint32_t>(record, kLabelCrcAt, ComputeCrc32c({record.data(), kLabelCrcAt}).value);
  return record;
}

ChunkHandle FragmentOfLabelRecord(absl::string_view record) {
  return ChunkHandle(Get<uint64_t>(record, 0));
}

std::optional<v1::StripeLabel> DecodeLabel(absl::string_view record) {
  if (record.size() != kLabelRecordBytes || record[kLabelVersionAt] != kLabelVersion ||
      Get<uint32_t>(record, kLabelCrcAt) != ComputeCrc32c(record.substr(0, kLabelCrcAt)).value) {
    return std::nullopt;
  }
  v1::StripeLabel label;
  label.set_chunk_handle(Get<uint64_t>(record, kLabelChunkAt));
  label.set_first_fragment(Get<uint64_t>(record, kLabelFirstAt));
  label.set_length_bytes(Get<uint32_t>(record, kLabelLengthAt));
  label.set_data_fragments(static_cast<uint8_t>(record[kLabelDataAt]));
  label.set_parity_fragments(static_cast<uint8_t>(record[kLabelParityAt]));
  const size_t count = std::min<size_t>(ErasureProfile::Of(label).fragments(), kFragmentsMax);
  for (size_t i = 0; i < count; ++i)
    label.add_crc32c(Get<uint32_t>(record, kLabelChecksumsAt + 4 * i));
  if (!ValidateLabel(FragmentOfLabelRecord(record), label).ok()) return std::nullopt;
  return label;
}

}  // namespace ballast::chunkserver

// SPDX-License-Identifier: Apache-2.0
// Any bytes as a parity chunk. What is accepted must be safe to decode from, and encode to the same trailer.
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/types/chunks/stripe.h"

namespace ballast {
namespace {

void ReadAsParity(const std::string& bytes) {
  const ChunkHandle handle(ShardId(1), 9);
  const std::optional<v1::Bundle> bundle = ParseBundleTrailer(handle, bytes);
  if (!bundle.has_value()) return;
  const uint32_t members = bundle->data_fragments();
  const uint64_t number = handle.value() - bundle->pieces(static_cast<int>(members)).handle();
  std::vector<uint32_t> inputs(members);
  std::iota(inputs.begin(), inputs.end(), 0);
  const std::string parity =
      ComputeBundlePiece(*bundle, static_cast<uint32_t>(members + number), inputs,
                         std::vector<const char*>(members, bytes.data()));
  CHECK_EQ(parity.size(), bytes.size());
  CHECK(absl::EndsWith(bytes, parity.substr(parity.size() - BundleTrailerBytes(members))));
}

// Otherwise no mutation would get past the checksum.
std::string WithRightChecksum(std::string bytes) {
  if (bytes.size() < BundleTrailerBytes(0)) return bytes;
  const size_t trailer = BundleTrailerBytes(static_cast<uint8_t>(bytes[bytes.size() - 16]));
  if (bytes.size() < trailer) return bytes;
  const uint32_t crc = ComputeCrc32c(bytes.substr(bytes.size() - trailer, trailer - 4)).value;
  for (size_t i = 0; i < 4; ++i) bytes[bytes.size() - 4 + i] = static_cast<char>(crc >> (8 * i));
  return bytes;
}

}  // namespace
}  // namespace ballast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(data, data + size);
  ballast::ReadAsParity(bytes);
  ballast::ReadAsParity(ballast::WithRightChecksum(bytes));
  return 0;
}

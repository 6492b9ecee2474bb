// SPDX-License-Identifier: Apache-2.0
// Any bytes as a compressed chunk: they are refused, or yield content with the recorded length and checksum.
// Any bytes as content: they survive compression.
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "common/base/check.h"
#include "common/types/chunks/compressed_chunk.h"
#include "tests/support/decompress_chunk.h"

namespace ballast {
namespace {

void DecompressAnything(std::string stored) {
  constexpr size_t kFooterBytes = 20;
  if (stored.size() < kFooterBytes) return;
  char* const footer = stored.data() + stored.size() - kFooterBytes;
  uint32_t words[2];
  std::memcpy(words, footer, sizeof(words));
  const CompressedChunk chunk{words[0], Crc32c{words[1]}, stored.size(), {}};
  if (chunk.valid()) {  // so that changed entries get past their checksum
    const Crc32c of_entries =
        ComputeCrc32c({stored.data() + chunk.index_offset(), chunk.index_bytes() - kFooterBytes});
    std::memcpy(footer + sizeof(words), &of_entries.value, sizeof(of_entries.value));
  }
  const absl::StatusOr<std::string> content = DecompressChunk(chunk, stored);
  CHECK(!content.ok() || (content->size() == chunk.content_bytes &&
                          ComputeCrc32c(*content) == chunk.content_crc32c));
}

void CompressAnything(const std::string& content) {
  std::string stored = content;
  const auto chunk = CompressChunk(stored);
  CHECK((chunk.has_value() ? DecompressChunk(*chunk, stored).value_or("") : stored) == content);
}

}  // namespace
}  // namespace ballast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(data, data + size);
  ballast::DecompressAnything(bytes);
  ballast::CompressAnything(bytes);
  return 0;
}

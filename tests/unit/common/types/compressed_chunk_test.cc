// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/compressed_chunk.h"

#include <cstring>
#include <string>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "tests/support/decompress_chunk.h"
#include "tests/support/log_lines.h"

namespace ballast {
namespace {

std::string Incompressible(size_t bytes) {
  Rng rng(1);
  std::string noise(bytes, '\0');
  for (char& c : noise) c = static_cast<char>(rng.Next());
  return noise;
}

// The example of common/types/chunks/FORMATS.md.
class CompressedChunkTest : public ::testing::Test {
 protected:
  const std::string content_ = std::string(kFrameContentBytes, 'a') + "end";
  const std::string stored_ = absl::HexStringToBytes(
      "28b52ffda0000004005400001061610100fbff39c00202001061010000656e64"
      "1d000000e030bedf20000000225dc1af030004001e8ee45cb08abdc8424c53545a535431");
  const CompressedChunk chunk_{content_.size(), ComputeCrc32c(content_), stored_.size(), {}};
};

TEST_F(CompressedChunkTest, TheDocumentedExampleIsReadable) {
  EXPECT_TRUE(DecompressChunk(chunk_, stored_).value_or("") == content_);
}

TEST_F(CompressedChunkTest, NoFlippedBitOrTruncationYieldsOtherContent) {
  for (size_t bit = 0; bit < 8 * stored_.size(); ++bit) {
    std::string damaged = stored_;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    const absl::StatusOr<std::string> read = DecompressChunk(chunk_, damaged);
    EXPECT_TRUE(read.ok() ? *read == content_ : absl::IsDataLoss(read.status())) << bit;
    EXPECT_FALSE(DecompressChunk(chunk_, stored_.substr(0, bit / 8)).ok());
  }
}

TEST_F(CompressedChunkTest, AnIndexWithItsChecksumMustStillFitTheChunk) {
  for (const size_t word : {0U, 1U, 2U, 3U}) {
    for (const uint32_t value : {0U, 33U, UINT32_MAX}) {
      std::string index = stored_.substr(chunk_.index_offset());
      std::memcpy(index.data() + 4 * word, &value, 4);
      const Crc32c crc32c = ComputeCrc32c(index.substr(0, 16));
      std::memcpy(index.data() + 24, &crc32c.value, 4);
      EXPECT_FALSE(FrameIndex::Parse(chunk_, index).ok()) << word << " " << value;
    }
  }
}

TEST_F(CompressedChunkTest, AnyMixtureIsCompressedInPlaceOrLeftAsItIs) {
  for (const uint64_t noise : {uint64_t{0}, KiB(1), kFrameContentBytes, KiB(512)}) {
    for (const uint64_t text : {uint64_t{0}, uint64_t{40}, KiB(4), KiB(256), KiB(256) + 1}) {
      const std::string content = Incompressible(noise) + testing::LogLines(text);
      std::string stored = content;
      const auto chunk = CompressChunk(stored);
      ASSERT_EQ(chunk.has_value(), text >= KiB(4)) << noise << " " << text;
      EXPECT_TRUE((chunk ? DecompressChunk(*chunk, stored).value_or("") : stored) == content);
      EXPECT_TRUE(!chunk || chunk->stored_crc32c == ComputeCrc32c(stored));
    }
  }
}

TEST_F(CompressedChunkTest, TheProbeReadsLittleAndFindsTextAnywhere) {
  const auto looks_compressible = [](const std::string& content) {
    uint64_t read_bytes = 0;
    const auto verdict = LooksCompressible(content.size(), [&](uint64_t at, char* out, size_t n) {
      EXPECT_EQ(content.copy(out, n, at), n);
      read_bytes += n;
      return absl::OkStatus();
    });
    EXPECT_LE(read_bytes, KiB(4) + content.size() / 128);
    return *verdict;
  };
  const std::string noise = Incompressible(MiB(1));
  const std::string text = testing::LogLines(KiB(512));
  EXPECT_FALSE(looks_compressible(""));
  EXPECT_FALSE(looks_compressible("x"));
  EXPECT_FALSE(looks_compressible(text.substr(0, KiB(8)) + noise));
  EXPECT_TRUE(looks_compressible(text.substr(0, 4097)));
  EXPECT_TRUE(looks_compressible(text + noise));
  EXPECT_TRUE(looks_compressible(noise + text));
}

}  // namespace
}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "client/object/chunk_buffer.h"
#include "client/object/object_reader.h"
#include "common/types/chunks/compressed_chunk.h"
#include "tests/support/log_lines.h"
#include "tests/unit/client/stripe_fixture.h"

namespace ballast::client {
namespace {

class CompressionTest : public StripeClientTest {
 protected:
  CompressionTest() {
    master_.SetCompression(true);
    options_.chunk_bytes = options_.stream_chunk_bytes = MiB(4);
  }

  // A stripe, and a replicated chunk.
  static const std::string& Text() {
    static const auto* const text = new std::string(::ballast::testing::LogLines(MiB(5) + 17));
    return *text;
  }

  absl::StatusOr<PutResult> PutStream(const std::string& key, const std::string& bytes) {
    return writer_.Put(key, *MakeCallbackSource(StringChunkSource(bytes)), {}, 4096);
  }
  absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target) {
    return ObjectCopier(metadata_, reader_, writer_).Copy(source, target, {}, 4096);
  }

  // Checks a range of Text() under "k", and returns the reads that it took.
  std::vector<ChunkReadRequest> ReadRange(uint64_t offset, uint64_t length) {
    const auto before = std::ssize(chunks_.reads());
    GetOptions get;
    get.offset_bytes = offset;
    get.length_bytes = length;
    const absl::StatusOr<std::string> read = Get("k", get);
    EXPECT_TRUE(read.value_or("") == Text().substr(offset, length)) << offset << read.status();
    const std::vector<ChunkReadRequest> all = chunks_.reads();
    return {all.begin() + before, all.end()};
  }
};

TEST_F(CompressionTest, ResultsDescribeTheContentAndTheStoredLengthChoosesTheLayout) {
  Progress progress;
  PutOptions put;
  put.progress = &progress;
  ASSERT_OK_AND_ASSIGN(const PutResult result, Put("k", Text(), put));
  EXPECT_EQ(result.size_bytes, Text().size());
  EXPECT_EQ(result.crc32c, ComputeCrc32c(Text()));
  EXPECT_EQ(progress.bytes_done.load(), Text().size());
  EXPECT_TRUE(ChunkOf("k").has_stripe());
  EXPECT_LT(ChunkOf("k").stripe().length_bytes(), MiB(2));
  EXPECT_EQ(ChunkOf("k", 1).replicas_size(), 3);
  EXPECT_TRUE(Holds("k", Text()));
}

TEST_F(CompressionTest, AStreamIsCompressedInItsBufferAndSentAgainAfterAFailure) {
  options_.puts_in_flight = 1;
  chunks_.Set("s2", [](auto& faults) { faults.dies_in_write_after = 1000; });
  for (const uint64_t memory_bytes : {MiB(4), uint64_t{0}}) {
    options_.stream_memory_bytes = memory_bytes;
    const uint64_t spooled = ChunkBuffer::spooled_bytes();
    ASSERT_OK(PutStream("k", Text()));
    EXPECT_EQ(ChunkBuffer::spooled_bytes() > spooled, memory_bytes == 0);
    EXPECT_TRUE(ChunkOf("k").has_stored());
    EXPECT_TRUE(Holds("k", Text()));
  }
}

TEST_F(CompressionTest, AChunkOfAFileTakesNoMoreMemoryThanOneOfAStream) {
  options_.stream_chunk_bytes = KiB(768);
  const uint64_t spooled = ChunkBuffer::spooled_bytes();
  ASSERT_OK(Put("k", Text()));
  EXPECT_EQ(ChunkBuffer::spooled_bytes() - spooled, ChunkOf("k").stored().length_bytes());
  EXPECT_TRUE(Holds("k", Text()));
}

TEST_F(CompressionTest, RandomDataIsNeitherBufferedNorCopiedByTheClient) {
  master_.SetProfile({});
  options_.stream_memory_bytes = 0;
  const std::string bytes = RandomBytes(MiB(2));
  const uint64_t spooled = ChunkBuffer::spooled_bytes();
  ASSERT_OK(Put("k", bytes));
  ASSERT_OK(Copy("k", "copy"));
  EXPECT_FALSE(ChunkOf("k").has_stored());
  EXPECT_EQ(ChunkBuffer::spooled_bytes(), spooled);
  EXPECT_EQ(chunks_.copied_bytes(), bytes.size());
}

TEST_F(CompressionTest, AMisleadingSampleLeavesTheContentAsItIs) {
  const std::string bytes = RandomBytes(KiB(100)).replace(KiB(48), KiB(4), KiB(4), 'x');
  ASSERT_OK(Put("file", bytes));
  ASSERT_OK(PutStream("stream", bytes));
  for (const char* key : {"file", "stream"}) {
    EXPECT_FALSE(ChunkOf(key).has_stored());
    EXPECT_TRUE(Holds(key, bytes));
  }
}

TEST_F(CompressionTest, ACopyFollowsTheSettingOfItsTarget) {
  options_.chunk_bytes = MiB(1);
  const std::string text = Text().substr(0, MiB(1) + KiB(200));
  PutOptions put;
  put.may_compress = false;
  ASSERT_OK(Put("plain", text, put));
  ASSERT_OK(Copy("plain", "compressed"));
  ASSERT_OK(Copy("compressed", "compressed again"));
  master_.SetCompression(false);
  ASSERT_OK(Copy("compressed", "plain again"));
  for (const char* key : {"plain", "compressed", "compressed again", "plain again"}) {
    for (const int position : {0, 1}) EXPECT_EQ(ChunkOf(key, position).has_stored(), key[0] == 'c');
    EXPECT_TRUE(Holds(key, text)) << key;
  }
}

TEST_F(CompressionTest, ARangeReadsOnlyItsFramesAndTheIndexOnce) {
  ASSERT_OK(Put("k", Text()));
  EXPECT_EQ(ReadRange(5, 100).size(), 2U);
  const std::vector<ChunkReadRequest> reads = ReadRange(KiB(300), 100);
  ASSERT_EQ(reads.size(), 1U);
  EXPECT_LT(reads[0].length_bytes, kFrameContentBytes / 2);
  for (uint64_t end = kFrameContentBytes; end < Text().size(); end += kFrameContentBytes) {
    ReadRange(end - 1, 2);
  }
  ReadRange(Text().size() - 1, 1);
}

TEST_F(CompressionTest, ASmallObjectTakesOneRead) {
  ASSERT_OK(Put("k", Text().substr(0, KiB(400))));
  EXPECT_EQ(ReadRange(0, KiB(400)).size(), 1U);
  EXPECT_EQ(ReadRange(KiB(200), 1).size(), 1U);
}

TEST_F(CompressionTest, AReadContinuesWithinAFrameAfterTwoFailures) {
  ASSERT_OK(Put("k", Text()));
  chunks_.Set("s1", [](auto& faults) { faults.dies_in_read_after = 1; });
  chunks_.Set("s4", [](auto& faults) { faults.down = true; });
  EXPECT_TRUE(Holds("k", Text()));
}

TEST_F(CompressionTest, WrongFramesAndIndexesWithValidBlockChecksumsAreReplacedAndReported) {
  options_.ordered_piece_bytes = MiB(4);
  ASSERT_OK(Put("k", Text()));
  for (const char* server : {"s4", "s1", "s2"}) {
    chunks_.Set(server, [](auto& faults) { faults.wrong_bytes = true; });
    ReadRange(KiB(600), MiB(1));
    ReadRange(MiB(4) + 1, 10);
    ASSERT_FALSE(master_.reports().empty());
    EXPECT_EQ(master_.reports().back().server_id(), server);
    chunks_.Set(server, [](auto& faults) { faults = {}; });
  }
}

TEST_F(CompressionTest, AChunkThatDoesNotHaveTheRecordedContentIsAnError) {
  for (const uint64_t bytes : {KiB(16), MiB(2)}) {
    ASSERT_OK(Put("k", Text().substr(0, bytes)));
    ReadRange(0, 1);
    master_.ChangeChunks("k", [](v1::ChunkInfo& chunk) { chunk.set_crc32c(chunk.crc32c() + 1); });
    EXPECT_THAT(Get("k").status(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
    master_.ChangeChunks("k",
                         [](v1::ChunkInfo& chunk) { chunk.mutable_stored()->set_length_bytes(3); });
    EXPECT_THAT(Get("k").status(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
  }
}

}  // namespace
}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "client/object/transfer_memory.h"

#include <cstdlib>
#include <string>

#include "client/object/chunk_buffer.h"
#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

class TransferMemoryTest : public ClientTest {
 protected:
  TransferMemoryTest() {
    SetProcessMemoryBytes(kMemoryBytesMin);
    options_.chunk_bytes = options_.stream_chunk_bytes = MiB(2);
    options_.ordered_piece_bytes = KiB(256);
    options_.stream_memory_bytes = MiB(32);
    options_.puts_in_flight = 1;
  }
  ~TransferMemoryTest() override { SetProcessMemoryBytes(0); }

  // Calls `pause` within the read that has just written the byte at `offset`.
  void PutPausingAt(size_t offset, const std::function<void()>& pause) {
    size_t at = 0;
    const auto source = MakeCallbackSource([&](char* out, size_t wanted) -> absl::StatusOr<size_t> {
      const size_t got = bytes_.copy(out, wanted, at);
      if (at <= offset && offset < at + got) pause();
      at += got;
      return got;
    });
    ASSERT_OK(writer_.Put("k", *source, {}, 4096));
    EXPECT_TRUE(Get("k").value_or("") == bytes_);
  }

  const std::string bytes_ = RandomBytes(MiB(2) + KiB(200) + 7);
  TransferMemory transfer_;
};

TEST_F(TransferMemoryTest, APausedUploadReturnsItsMemoryAndSpoolsOnlyThatChunk) {
  for (const size_t offset : {KiB(65), MiB(1), MiB(2) - 1, bytes_.size() - 1}) {
    const uint64_t before = ChunkBuffer::spooled_bytes();
    PutPausingAt(offset, [&] {
      EXPECT_EQ(StreamMemory::in_use_bytes(), MiB(2));
      EXPECT_TRUE(transfer_.release_spools());
      EXPECT_TRUE(transfer_.Release());
      EXPECT_TRUE(transfer_.Release());
      EXPECT_EQ(StreamMemory::in_use_bytes(), 0U);
    });
    EXPECT_EQ(ChunkBuffer::spooled_bytes() - before,
              offset < MiB(2) ? MiB(2) : bytes_.size() - MiB(2));
  }
}

TEST_F(TransferMemoryTest, AReleaseBetweenChunksSpoolsNothing) {
  const uint64_t before = ChunkBuffer::spooled_bytes();
  PutPausingAt(MiB(2), [&] {
    EXPECT_FALSE(transfer_.release_spools());
    EXPECT_TRUE(transfer_.Release());
    EXPECT_EQ(StreamMemory::in_use_bytes(), 0U);
  });
  EXPECT_EQ(ChunkBuffer::spooled_bytes(), before);
}

TEST_F(TransferMemoryTest, APausedUploadKeepsItsBytesWithoutATemporaryDirectory) {
  PutPausingAt(MiB(1), [&] {
    const char* const variable = std::getenv("TMPDIR");
    const std::string directory = variable != nullptr ? variable : "";
    setenv("TMPDIR", "/dev/null/missing", 1);
    EXPECT_FALSE(transfer_.Release());
    directory.empty() ? unsetenv("TMPDIR") : setenv("TMPDIR", directory.c_str(), 1);
    EXPECT_EQ(StreamMemory::in_use_bytes(), MiB(2));
  });
}

TEST_F(TransferMemoryTest, APausedDownloadReturnsItsMemoryAndReadsTheRestAgain) {
  ASSERT_OK(Put("k", bytes_));
  for (const bool wide : {false, true}) {
    options_.widen_pieces = wide;
    options_.gets_in_flight = wide ? 3 : 1;
    for (const uint64_t offset : {0, 12'345}) {
      for (const int pauses_every : {1, 4, 7}) {
        std::string received;
        int writes = 0;
        const auto sink = MakeCallbackSink([&](absl::string_view step) {
          if (++writes % pauses_every == 0) {
            EXPECT_TRUE(transfer_.Release());
            EXPECT_EQ(StreamMemory::in_use_bytes(), 0U);
          }
          EXPECT_LE(step.size(), KiB(64));
          received.append(step.data(), step.size());
          return absl::OkStatus();
        });
        GetOptions get;
        get.offset_bytes = offset;
        ASSERT_OK(reader_.Get("k", *sink, get));
        EXPECT_TRUE(received == bytes_.substr(offset)) << wide << offset << " " << pauses_every;
      }
    }
  }
}

TEST(TransferCostTest, AnyTransferFitsTheBudgetAndSmallOnesAreCheap) {
  using enum TransferKind;
  for (const uint64_t usable : {MiB(1), kMemoryBytesMin, GiB(1), GiB(64)}) {
    const MemoryBudget budget = PlanMemoryBudget(usable);
    for (const TransferKind kind : {kUpload, kUploadPart, kDownload, kCopy}) {
      EXPECT_LT(TransferCostBytes(budget, kind, KiB(100)), KiB(512));
      EXPECT_GE(TransferCostBytes(budget, kind, std::nullopt),
                TransferCostBytes(budget, kind, MiB(16)));
      for (const uint64_t size : {MiB(64), MiB(140), GiB(5), UINT64_MAX}) {
        EXPECT_LT(TransferCostBytes(budget, kind, size), budget.transfer_bytes);
      }
    }
  }
}

}  // namespace
}  // namespace ballast::client

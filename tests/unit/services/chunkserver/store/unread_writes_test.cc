// SPDX-License-Identifier: Apache-2.0

#include <string>

#include "gtest/gtest.h"
#include "services/chunkserver/store/chunk_store.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

int CountAdmitted(UnreadWrites& unread, int chunks, uint64_t length_bytes) {
  int admitted = 0;
  for (int i = 0; i < chunks; ++i) admitted += unread.Admit(length_bytes) ? 1 : 0;
  return admitted;
}

TEST(UnreadWritesTest, ALongUploadKeepsOnlyItsBeginningButAllSmallChunks) {
  UnreadWrites unread(MiB(20));
  EXPECT_EQ(CountAdmitted(unread, 100, MiB(2)), 10);
  EXPECT_EQ(CountAdmitted(unread, 100, KiB(900)), 100);
  unread.OnRead(KiB(900));
  EXPECT_FALSE(unread.Admit(MiB(2)));
}

TEST(UnreadWritesTest, ChunksStayWhileReadsKeepUpEvenAfterALongUpload) {
  UnreadWrites unread(MiB(20));
  CountAdmitted(unread, 100, MiB(2));
  for (int i = 0; i < 100; ++i) {
    unread.OnRead(MiB(2));
    EXPECT_TRUE(unread.Admit(MiB(2))) << i;
  }
}

TEST(UnreadWritesTest, EarlierReadsDoNotRaiseTheLimit) {
  UnreadWrites unread(MiB(20));
  for (int i = 0; i < 100; ++i) unread.OnRead(MiB(2));
  EXPECT_EQ(CountAdmitted(unread, 100, MiB(2)), 10);
}

TEST(UnreadWritesTest, AStoreDropsChunksBeyondTheLimitUntilOneIsRead) {
  ::ballast::testing::MemFileSystem fs;
  UnreadWrites unread(MiB(1));
  ChunkStoreOptions options = StoreOptions();
  options.unread_writes = &unread;
  ASSERT_TRUE(FormatFolder(fs, kFolder, kCluster, kServer).ok());
  ChunkStore store(fs, options);
  ASSERT_TRUE(RecoverChunks(store, nullptr).ok());
  const std::string data = RandomBytes(MiB(1), 1);
  const auto drops_of_write = [&](uint64_t sequence) {
    const uint64_t before = fs.cache_drops();
    EXPECT_TRUE(WriteChunk(store, ChunkHandle(ShardId(1), sequence), data).ok());
    return fs.cache_drops() - before;
  };
  EXPECT_EQ(drops_of_write(1), 0u);
  EXPECT_EQ(drops_of_write(2), 1u);
  store.CountRead(ChunkHandle(ShardId(1), 1));
  EXPECT_EQ(drops_of_write(3), 0u);
}

}  // namespace
}  // namespace ballast::chunkserver

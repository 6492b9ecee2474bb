// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/label_store.h"

#include <thread>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

v1::StripeLabel LabelOf(ChunkHandle fragment) {
  v1::StripeLabel label;
  label.set_chunk_handle(ChunkHandle(fragment.shard(), 1).value());
  label.set_length_bytes(1 << 20);
  label.set_first_fragment(fragment.value());
  label.set_data_fragments(2);
  label.set_parity_fragments(1);
  for (const uint32_t crc32c : {1, 2, 3}) label.add_crc32c(crc32c);
  return label;
}

TEST(LabelStoreTest, ConcurrentLabelsOfOneShardAndOfSeveralAreAllDurable) {
  constexpr uint32_t kThreads = 6;
  constexpr uint64_t kLabelsPerThread = 40;
  const auto fragment = [](uint32_t thread, uint64_t number) {
    return ChunkHandle(ShardId(thread % 3), 10 * (1 + thread * kLabelsPerThread + number));
  };
  testing::MemFileSystem fs;
  ASSERT_OK(FormatFolder(fs, kFolder, kCluster, kServer));
  {
    ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs));
    LabelStore labels(*store);
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (uint32_t thread = 0; thread < kThreads; ++thread) {
      threads.emplace_back([&, thread] {
        for (uint64_t number = 0; number < kLabelsPerThread; ++number) {
          const ChunkHandle handle = fragment(thread, number);
          EXPECT_OK(WriteChunk(*store, handle, "fragment"));
          EXPECT_OK(labels.Put(handle, LabelOf(handle)));
        }
      });
    }
  }
  fs.Crash(nullptr);
  ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs));
  LabelStore labels(*store);
  for (uint32_t thread = 0; thread < kThreads; ++thread) {
    for (uint64_t number = 0; number < kLabelsPerThread; ++number) {
      const ChunkHandle handle = fragment(thread, number);
      ASSERT_OK_AND_ASSIGN(const auto stored, labels.Get(handle));
      EXPECT_EQ(stored.value_or(v1::StripeLabel()).SerializeAsString(),
                LabelOf(handle).SerializeAsString());
    }
  }
}

TEST(LabelStoreTest, StoringALabelAgainMakesOneWithoutASyncDurable) {
  const ChunkHandle handle(ShardId(1), 10);
  testing::MemFileSystem fs;
  ASSERT_OK(FormatFolder(fs, kFolder, kCluster, kServer));
  {
    ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs));
    LabelStore labels(*store);
    ASSERT_OK(WriteChunk(*store, handle, "fragment"));
    ASSERT_OK(labels.Put(handle, LabelOf(handle), LabelStore::Durable::kEventually));
    EXPECT_TRUE(labels.Get(handle).value().has_value());
    EXPECT_EQ(fs.DurableContent(LabelFile(kFolder, handle.shard())), std::nullopt);
    ASSERT_OK(labels.Put(handle, LabelOf(handle)));
    const uint64_t operations = fs.operations();
    ASSERT_OK(labels.Put(handle, LabelOf(handle)));
    EXPECT_EQ(fs.operations(), operations);
  }
  fs.Crash(nullptr);
  ASSERT_OK_AND_ASSIGN(const auto store, OpenStore(fs));
  EXPECT_TRUE(LabelStore(*store).Get(handle).value().has_value());
}

}  // namespace
}  // namespace ballast::chunkserver

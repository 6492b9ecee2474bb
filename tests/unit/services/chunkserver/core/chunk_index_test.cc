// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/chunk_index.h"

#include <iostream>
#include <map>
#include <utility>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "services/chunkserver/core/container_format.h"
#include "tests/support/heap_bytes.h"

namespace ballast::chunkserver {
namespace {

TEST(ChunkIndexTest, AgreesWithAMapUnderRandomChanges) {
  Rng rng(1);
  ChunkIndex index;
  std::map<ChunkHandle, std::pair<ReplicaFacts, ChunkPlace>> model;
  // Sequences on both sides of 2^32, where pages must end.
  const auto some_handle = [&] {
    return ChunkHandle(ShardId(rng.Below(2)), (uint64_t{1} << 32) - 1500 + rng.Below(3000));
  };
  for (int step = 0; step < 60'000; ++step) {
    const ChunkHandle handle = some_handle();
    if (rng.Below(10) < (step / 15'000 % 2 == 0 ? 1 : 9)) {
      ASSERT_EQ(index.Erase(handle), model.erase(handle) == 1);
    } else {
      ChunkPlace place;
      if (rng.OneIn(2)) {
        place = {static_cast<uint32_t>(rng.Between(1, ChunkPlace::kContainerMax)),
                 static_cast<uint32_t>(rng.Below(kContainerBytesMax / 8) * 8)};
      }
      const uint64_t most = place.packed() ? kPackedChunkBytesMax : kChunkBytesMax;
      const ReplicaFacts facts{static_cast<uint32_t>(rng.OneIn(4) ? most : rng.Between(1, most)),
                               Crc32c{static_cast<uint32_t>(rng.Next())},
                               static_cast<ReplicaState>(rng.Below(3))};
      ASSERT_EQ(index.Insert(handle, facts, place), model.try_emplace(handle, facts, place).second);
    }
    ASSERT_EQ(index.size(), model.size());
    if (step % 500 != 0) continue;
    const ChunkHandle after = some_handle();
    auto expected = model.upper_bound(after);
    index.VisitChunks(after, [&](const ChunkIndex::Chunk& chunk) {
      return expected != model.end() && chunk.handle == expected->first &&
             std::pair(chunk.facts, chunk.place) == expected->second &&
             index.PlaceOf(chunk.handle) == chunk.place && ++expected != model.end();
    });
    ASSERT_TRUE(expected == model.end()) << "step " << step;
  }
}

TEST(ChunkIndexTest, TakesAtMost22BytesPerChunk) {
  constexpr uint64_t kChunks = 500'000;
  const size_t before = HeapBytes();
  Rng rng(1);
  ChunkIndex index;
  while (index.size() < kChunks) {
    index.Insert(ChunkHandle(ShardId(rng.Below(256)), rng.Between(1, 1'000'000)),
                 {.length_bytes = 16384, .crc32c = {}}, {.container = 1});
  }
  const size_t bytes = HeapBytes() - before;
  EXPECT_GT(bytes, kChunks);
  std::cout << static_cast<double>(bytes) / kChunks << " bytes per chunk\n";
  EXPECT_LE(bytes, 22 * kChunks);
}

}  // namespace
}  // namespace ballast::chunkserver

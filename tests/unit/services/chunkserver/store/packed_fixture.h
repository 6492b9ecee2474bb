// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/check.h"
#include "gtest/gtest.h"
#include "services/chunkserver/store/compaction.h"
#include "services/chunkserver/store/container_file.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {

// A store that packs, on a disk in memory, and the chunks that it must have.
struct PackedStore {
  explicit PackedStore(uint64_t container_bytes = KiB(128)) {
    CHECK_OK(FormatFolder(fs, kFolder, kCluster, kServer));
    options.packing = {.chunk_bytes_max = kPackedChunkBytesMax, .container_bytes = container_bytes};
    CHECK_OK(Start());
  }

  static ChunkHandle Handle(uint64_t sequence) { return ChunkHandle(ShardId(1), sequence); }

  absl::Status Start() {
    compaction.reset();
    store = std::make_unique<ChunkStore>(fs, options);
    compaction = std::make_unique<Compaction>(*store);
    return RecoverChunks(*store, nullptr).status();
  }

  absl::Status Put(uint64_t sequence, size_t bytes = KiB(16)) {
    const std::string data = RandomBytes(bytes, sequence);
    RETURN_IF_ERROR(WriteChunk(*store, Handle(sequence), data, sequence % 2 == 0 ? bytes : 0));
    expected[sequence] = data;
    return absl::OkStatus();
  }

  absl::Status PutRange(uint64_t first, uint64_t last) {
    for (uint64_t sequence = first; sequence <= last; ++sequence) RETURN_IF_ERROR(Put(sequence));
    return absl::OkStatus();
  }

  absl::Status Delete(uint64_t sequence) {
    expected.erase(sequence);
    return store->Delete(Handle(sequence), 0);
  }

  // Until there is nothing to do.
  absl::Status Compact() {
    now = now + absl::Hours(2);
    for (int step = 0; step < 10'000; ++step) {
      ASSIGN_OR_RETURN(const uint64_t cost, compaction->Step(now));
      if (cost == 0) return absl::OkStatus();
    }
    return absl::InternalError("compaction does not end");
  }

  void ExpectReadable() {
    for (const auto& [sequence, data] : expected) {
      const absl::StatusOr<std::string> read = ReadWhole(*store, Handle(sequence));
      EXPECT_TRUE(read.ok() && *read == data) << "chunk " << sequence << ": " << read.status();
    }
  }

  void ExpectExactly() {
    ExpectReadable();
    EXPECT_EQ(store->Usage().chunk_count, expected.size());
  }

  std::vector<std::string> FilesIn(absl::string_view directory) const {
    std::vector<std::string> paths = fs.Files();
    std::erase_if(paths, [&](const std::string& path) {
      return !absl::StartsWith(path, JoinPath(kFolder, directory) + "/");
    });
    return paths;
  }

  uint64_t DiskBytes() {
    const SpaceInfo space = *fs.Space(kFolder);
    return space.capacity_bytes - space.free_bytes;
  }

  // The container and the offset of the chunk's data.
  std::pair<std::string, uint64_t> Locate(uint64_t sequence) {
    for (const std::string& path : FilesIn("containers")) {
      const size_t at = ReadFile(fs, path)->find(expected.at(sequence));
      if (at != std::string::npos) return {path, at};
    }
    return {};
  }

  testing::MemFileSystem fs;
  ChunkStoreOptions options = StoreOptions();
  std::unique_ptr<ChunkStore> store;
  std::unique_ptr<Compaction> compaction;
  std::map<uint64_t, std::string> expected;  // by sequence
  SteadyTime now;
};

}  // namespace ballast::chunkserver

// SPDX-License-Identifier: Apache-2.0
// Chunks read and written without the network: there is no server at the address, only the local socket.
#include "services/chunkserver/rpc/local_service.h"
#include "client/chunk/transport_selector.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "client/chunk/local_io.h"
#include "tests/integration/chunkserver/data_fixture.h"
#include "tests/integration/chunkserver/fake_own_servers.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::StatusIs;

class LocalServiceTest : public ::testing::Test {
 protected:
  struct Server {
    explicit Server(int number)
        : id(MakeUuid()), address(absl::StrCat("nowhere-", getpid(), "-", number, ":1")) {
      CHECK_OK(FormatFolder(PosixFileSystem(), folder.path() + "/cs", kCluster, id));
      store = std::make_unique<ChunkStore>(PosixFileSystem(),
                                           ChunkStoreOptions{.folder = folder.path() + "/cs",
                                                             .cluster_id = kCluster,
                                                             .free_bytes_min = 0,
                                                             .on_news = nullptr});
      CHECK_OK(RecoverChunks(*store, nullptr).status());
      directory.Add(ServedStore{.server_id = id, .boot_epoch = 1, .store = store.get()});
      Start();
    }
    void Start() {
      DataServiceOptions options;
      options.cluster_id = kCluster;
      service = std::make_unique<LocalService>(directory, options, address);
    }
    v1::ReplicaLocation location() const {
      v1::ReplicaLocation out;
      out.set_server_id(id);
      out.set_address(address);
      return out;
    }

    ScopedFolder folder;
    const std::string id;
    const std::string address;
    std::unique_ptr<ChunkStore> store;
    StoreDirectory directory;
    std::unique_ptr<LocalService> service;
  };

  absl::StatusOr<client::ChunkWriteResult> Write(uint64_t sequence, const std::string& data,
                                                 bool hint = true) {
    client::ChunkWriteRequest request;
    request.handle = ChunkHandle(ShardId(1), sequence);
    request.chain = {one_.location(), two_.location()};
    request.length_hint_bytes = hint ? data.size() : 0;
    client::StringChunkSource source(data);
    return io_.WriteChunk(request, source);
  }

  std::pair<client::ChunkReadResult, std::string> Read(const Server& server, uint64_t sequence,
                                                       uint64_t offset = 0, uint64_t length = 0) {
    client::ChunkReadRequest request;
    request.handle = ChunkHandle(ShardId(1), sequence);
    request.replica = server.location();
    request.offset_bytes = offset;
    request.length_bytes = length;
    std::string got;
    auto result = io_.ReadChunk(request, [&got](absl::string_view bytes) {
      got += std::string(bytes);
      return absl::OkStatus();
    });
    return {result, got};
  }

  Server one_{1};
  Server two_{2};
  client::TransportSelector io_{
      {.cluster_id = kCluster, .connect_timeout = absl::Milliseconds(100)}};
};

TEST_F(LocalServiceTest, PutsNoMoreIntoADestinationThanItsLength) {
  ASSERT_OK(Write(1, std::string(KiB(192), 'x')));
  for (const uint64_t length : {uint64_t{0}, uint64_t{100}, KiB(64)}) {
    std::string room(KiB(192), '-');
    client::ChunkReadRequest request;
    request.handle = ChunkHandle(ShardId(1), 1);
    request.replica = one_.location();
    request.length_bytes = length;
    request.destination = room.data();
    EXPECT_OK(io_.ReadChunk(request, [](absl::string_view) { return absl::OkStatus(); }).status);
    EXPECT_EQ(room.find('x', length), std::string::npos) << length;
  }
}

TEST_F(LocalServiceTest, WithinTheProcessItLendsWhatIsOpenAndStillThere) {
  const std::string data = RandomBytes(200'000, 200'000);
  ASSERT_OK(Write(1, data));
  FakeOwnServers servers;
  servers.find_open = [this](const std::string& id, ChunkHandle handle) {
    return one_.service->FindOpen(id, handle);
  };
  client::TransportSelector own({.cluster_id = kCluster,
                                 .connect_timeout = absl::Milliseconds(100),
                                 .own_servers = &servers});
  client::ChunkReadRequest request;
  request.handle = ChunkHandle(ShardId(1), 1);
  request.replica.set_server_id(one_.id);
  request.replica.set_address("127.0.0.1:1");  // there is no other way to it
  request.offset_bytes = 70'000;
  EXPECT_FALSE(one_.service->FindOpen(one_.id, request.handle)) << "opening may wait for a disk";
  ASSERT_OK(Read(one_, 1).first.status);
  const auto read = own.ReadChunk(request, [](absl::string_view) { return absl::OkStatus(); });
  EXPECT_OK(read.status);
  EXPECT_EQ(read.crc32c, ComputeCrc32c(data.substr(70'000)));
  EXPECT_FALSE(one_.service->FindOpen(two_.id, request.handle));
  ASSERT_OK(one_.store->Delete(request.handle, 0));
  EXPECT_FALSE(one_.service->FindOpen(one_.id, request.handle));
}

TEST_F(LocalServiceTest, WritesToAllServersAndReadsAnyRange) {
  uint64_t sequence = 0;
  for (const size_t bytes :
       {size_t{1}, size_t{65536}, size_t{1} << 20, size_t{2} << 20, (size_t{3} << 20) + 12345}) {
    for (const bool hint : {true, false}) {
      const std::string data = RandomBytes(bytes, bytes);
      ASSERT_OK_AND_ASSIGN(const auto written, Write(++sequence, data, hint));
      EXPECT_EQ(written.length_bytes, bytes);
      EXPECT_EQ(written.crc32c, ComputeCrc32c(data));
      EXPECT_EQ(written.server_ids, (std::vector<std::string>{one_.id, two_.id}));
      for (const Server* server : {&one_, &two_}) {
        const auto [all, got] = Read(*server, sequence);
        EXPECT_OK(all.status);
        EXPECT_EQ(got, data);
        EXPECT_EQ(all.crc32c, ComputeCrc32c(data));
        const auto [some, part] = Read(*server, sequence, bytes / 3, bytes / 2 + 1);
        EXPECT_OK(some.status);
        EXPECT_EQ(part, data.substr(bytes / 3, bytes / 2 + 1));
        EXPECT_EQ(some.crc32c, ComputeCrc32c(part));
      }
    }
  }
}

TEST_F(LocalServiceTest, AnErrorNamesTheServerAndLeavesNoHalfChunk) {
  ASSERT_OK(Write(1, "chunk"));
  EXPECT_THAT(Write(1, "another").status(), HasReason(v1::REASON_CHUNK_EXISTS));
  ASSERT_OK(one_.store->Delete(ChunkHandle(ShardId(1), 1), 0));
  const auto again = Write(1, "another");
  EXPECT_THAT(again.status(), HasReason(v1::REASON_CHAIN_FAILED));
  EXPECT_EQ(DetailOf(again.status())->server_id(), two_.id);
  EXPECT_EQ(Read(two_, 1).second, "chunk");
  EXPECT_TRUE(PosixFileSystem().List(one_.store->layout().StagingFolder())->empty());
}

TEST_F(LocalServiceTest, WhatItDoesNotGiveIsAskedForByNetwork) {
  // There is none, which is how the test sees the attempt.
  EXPECT_THAT(Read(one_, 7).first.status, StatusIs(absl::StatusCode::kUnavailable));
  const std::string data = RandomBytes(200'000, 1);
  ASSERT_OK(Write(8, data));
  one_.store->CloseFiles();
  const std::string file = one_.store->layout().ChunkFile(ChunkHandle(ShardId(1), 8));
  ASSERT_OK_AND_ASSIGN(const auto chunk, PosixFileSystem().Open(file, OpenMode::kReadWrite));
  ASSERT_OK(chunk->WriteAt(kChunkPrefixBytes + 70'000, "rot"));
  const auto [damaged, got] = Read(one_, 8);
  EXPECT_THAT(damaged.status, StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(data.substr(0, got.size()), got);
  EXPECT_LT(got.size(), data.size());
}

TEST_F(LocalServiceTest, AServerThatWasStartedAgainIsFoundAgain) {
  ASSERT_OK(Write(1, "before"));
  one_.service.reset();
  one_.Start();
  EXPECT_EQ(Read(one_, 1).second, "before");
  EXPECT_OK(Write(2, "after"));
}

}  // namespace
}  // namespace ballast::chunkserver

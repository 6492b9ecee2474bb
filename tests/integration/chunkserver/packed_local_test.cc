// SPDX-License-Identifier: Apache-2.0
// Packed chunks on a real file system, through the transports that read a file descriptor.
#include <unistd.h>

#include "client/chunk/transport_selector.h"
#include "common/types/chunks/blocks.h"
#include "services/chunkserver/rpc/local_service.h"
#include "tests/integration/chunkserver/data_fixture.h"
#include "tests/integration/chunkserver/fake_own_servers.h"

namespace ballast::chunkserver {
namespace {

TEST(PackedLocalTest, ClientsReadAPackedChunkFromItsContainer) {
  const ScopedFolder folder;
  const std::string id = MakeUuid();
  ChunkStoreOptions options;
  options.cluster_id = kCluster;
  options.free_bytes_min = 0;
  options.folder = folder.path() + "/cs";
  options.packing.chunk_bytes_max = kPackedChunkBytesMax;
  ASSERT_OK(FormatFolder(PosixFileSystem(), options.folder, kCluster, id));
  ChunkStore store(PosixFileSystem(), options);
  ASSERT_OK(RecoverChunks(store, nullptr));
  const StoreDirectory directory(ServedStore{.server_id = id, .boot_epoch = 1, .store = &store});
  DataServiceOptions data;
  data.cluster_id = kCluster;
  const std::string address = absl::StrCat("127.0.0.1:0/packed-", getpid());  // gRPC cannot use it
  LocalService service(directory, data, address);
  for (const uint64_t sequence : {1, 2, 3}) {
    const std::string bytes = RandomBytes(5001, sequence);
    ASSERT_OK_AND_ASSIGN(const auto writer, store.StartWrite(ChunkHandle(ShardId(1), sequence), 0));
    ASSERT_OK(writer->Append(VerifiedBlocks::Verify({bytes}, {ComputeCrc32c(bytes)}).value()));
    ASSERT_OK(writer->Prepare(bytes.size(), ComputeCrc32c(bytes)));
    ASSERT_OK(writer->Commit());
  }
  const auto expect_read = [&](client::TransportSelector& io, uint64_t sequence,
                               const std::string& at) {
    client::ChunkReadRequest request;
    request.handle = ChunkHandle(ShardId(1), sequence);
    request.replica.set_server_id(id);
    request.replica.set_address(at);
    request.offset_bytes = 100;
    const auto read = io.ReadChunk(request, [](absl::string_view) { return absl::OkStatus(); });
    EXPECT_OK(read.status);
    EXPECT_EQ(read.crc32c, ComputeCrc32c(RandomBytes(5001, sequence).substr(100)));
    EXPECT_OK(store.Verify(request.handle));
  };
  client::TransportSelector by_socket({.cluster_id = kCluster});
  expect_read(by_socket, 2, address);
  // Opening one chunk has opened all in its container.
  FakeOwnServers servers;
  servers.find_open = [&](const std::string& server, ChunkHandle handle) {
    return service.FindOpen(server, handle);
  };
  client::TransportSelector in_process({.cluster_id = kCluster, .own_servers = &servers});
  expect_read(in_process, 3, "127.0.0.1:0");
}

// One store that only a client in its process can reach.
class OwnChunkReadTest : public ::testing::Test, public OwnChunkServers {
 protected:
  void SetUp() override {
    ChunkStoreOptions options;
    options.cluster_id = kCluster;
    options.free_bytes_min = 0;
    options.folder = folder_.path() + "/cs";
    options.packing.chunk_bytes_max = kPackedChunkBytesMax;
    ASSERT_OK(FormatFolder(PosixFileSystem(), options.folder, kCluster, MakeUuid()));
    store_ = std::make_unique<ChunkStore>(PosixFileSystem(), options);
    ASSERT_OK(RecoverChunks(*store_, nullptr));
  }

  void WriteUncached(ChunkHandle handle, const std::string& bytes) {
    ASSERT_OK_AND_ASSIGN(const auto writer, store_->StartWrite(handle, bytes.size()));
    writer->KeepOutOfCache();
    ASSERT_OK(writer->Append(VerifiedBlocks::Verify({bytes}, ComputeBlocks(bytes)).value()));
    ASSERT_OK(writer->Prepare(bytes.size(), ComputeCrc32c(bytes)));
    ASSERT_OK(writer->Commit());
  }

  client::ChunkReadResult Read(ChunkHandle handle, uint64_t offset, absl::Duration timeout) {
    client::ChunkIoOptions options;
    options.cluster_id = kCluster;
    options.own_servers = this;
    client::ChunkReadRequest request;
    request.handle = handle;
    request.replica.set_address("127.0.0.1:0");
    request.offset_bytes = offset;
    request.timeout = timeout;
    request.upcoming = [this] { return upcoming_; };
    return client::TransportSelector(options).ReadChunk(
        request, [](absl::string_view) { return absl::OkStatus(); });
  }

  bool MayHost(const std::string&) const override { return false; }
  std::optional<LocalChunk> FindOpen(const std::string&, ChunkHandle handle) const override {
    const auto open = store_->FindOpen(handle);
    if (open == nullptr) return std::nullopt;
    return LocalChunk{open->file->descriptor(), open->data_offset_bytes, open->header.length_bytes,
                      open->header.blocks, open};
  }
  bool WriteOwn(const v1::WriteSmallChunksRequest&, v1::WriteSmallChunksResponse&,
                const WriteDone&) const override {
    return false;
  }
  bool WriteOwnChunk(const std::string&, const ChunkInMemory&, const WriteDone&) const override {
    return false;
  }
  bool LoadOwnChunk(const std::string&, const ChunkRange& range,
                    const WriteDone& done) const override {
    if (range.ahead) {
      done(store_->StartLoad(range.handle, range.offset_bytes, range.length_bytes).status());
      return true;
    }
    if (!hangs_) done(store_->Load(range.handle, range.offset_bytes, range.length_bytes));
    return true;
  }

  const ScopedFolder folder_;
  std::unique_ptr<ChunkStore> store_;
  std::vector<client::UpcomingRead> upcoming_;
  bool hangs_ = false;
};

TEST_F(OwnChunkReadTest, AChunkThatIsNeitherOpenNorCachedNeedsNoConnection) {
  for (const uint64_t length : {uint64_t{5001}, KiB(700) + 3, MiB(9) + 1}) {
    const ChunkHandle handle(ShardId(1), length);
    const std::string bytes = RandomBytes(length, length);
    WriteUncached(handle, bytes);
    const client::ChunkReadResult read = Read(handle, length / 5, absl::Minutes(1));
    EXPECT_OK(read.status) << length;
    EXPECT_EQ(read.crc32c, ComputeCrc32c(bytes.substr(length / 5))) << length;
  }
}

TEST_F(OwnChunkReadTest, OnlyAReadThatWaitsForTheDiskReadsAhead) {
  const ChunkHandle first(ShardId(1), 1);
  const ChunkHandle second(ShardId(1), 2);
  const ChunkHandle third(ShardId(1), 3);
  for (const ChunkHandle handle : {first, second, third})
    WriteUncached(handle, RandomBytes(KiB(200), 1));
  upcoming_ = {{"", {second, 0, KiB(200)}}};
  EXPECT_OK(Read(first, 0, absl::Minutes(1)).status);
  EXPECT_NE(store_->FindOpen(second), nullptr);
  upcoming_ = {{"", {third, 0, KiB(200)}}};
  EXPECT_OK(Read(first, 0, absl::Minutes(1)).status);
  EXPECT_EQ(store_->FindOpen(third), nullptr);
}

TEST_F(OwnChunkReadTest, ADiskThatHangsEndsTheReadAtItsTimeout) {
  const ChunkHandle handle(ShardId(1), 1);
  WriteUncached(handle, RandomBytes(MiB(2), 1));
  hangs_ = true;
  EXPECT_TRUE(absl::IsDeadlineExceeded(Read(handle, 0, absl::Milliseconds(10)).status));
}

}  // namespace
}  // namespace ballast::chunkserver

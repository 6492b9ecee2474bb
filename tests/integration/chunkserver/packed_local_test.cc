// SPDX-License-Identifier: Apache-2.0
// Packed chunks on a real file system, through the transports that read a file descriptor.
#include <unistd.h>

#include "client/chunk/chunk_io.h"
#include "services/chunkserver/local_service.h"
#include "tests/integration/chunkserver/data_fixture.h"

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
  const auto expect_read = [&](client::ChunkIo& io, uint64_t sequence, const std::string& at) {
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
  client::ChunkIo by_socket({.cluster_id = kCluster});
  expect_read(by_socket, 2, address);
  // Opening one chunk has opened all in its container.
  client::ChunkIo in_process(
      {.cluster_id = kCluster,
       .find_open_chunk = [&](const std::string& server, ChunkHandle handle) {
         return service.FindOpen(server, handle);
       }});
  expect_read(in_process, 3, "127.0.0.1:0");
}

}  // namespace
}  // namespace ballast::chunkserver

// SPDX-License-Identifier: Apache-2.0
// Small chunks that are sent to each server directly, several in one call.
#include <thread>

#include "client/chunk/transport_selector.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "tests/integration/chunkserver/data_fixture.h"
#include "tests/integration/chunkserver/fake_own_servers.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;

class SmallWritesTest : public ::testing::Test {
 protected:
  static ChunkHandle HandleOf(uint64_t sequence) { return {ShardId(1), sequence}; }
  static std::string DataOf(uint64_t sequence) {
    return RandomBytes(1 + sequence * 7919 % kBlockBytes, sequence);
  }

  absl::StatusOr<client::ChunkWriteResult> Write(uint64_t sequence,
                                                 const std::vector<TestDataServer*>& servers) {
    const std::string data = DataOf(sequence);
    client::ChunkWriteRequest request;
    request.handle = HandleOf(sequence);
    for (const TestDataServer* server : servers) request.chain.push_back(server->location());
    request.length_hint_bytes = data.size();
    request.may_batch = true;
    return io_.WriteChunk(request, client::StringChunkSource(data));
  }

  static void ExpectStored(TestDataServer& server, uint64_t sequence) {
    ASSERT_OK_AND_ASSIGN(const ReplicaFacts facts, server.store().Verify(HandleOf(sequence)));
    EXPECT_EQ(facts.crc32c, ComputeCrc32c(DataOf(sequence)));
    EXPECT_EQ(facts.state, ReplicaState::kVerified);
  }

  absl::Status Call(const v1::WriteSmallChunksRequest& request,
                    v1::WriteSmallChunksResponse& response) {
    grpc::ClientContext context;
    PrepareContext(context, kCluster, absl::Seconds(20));
    return FromGrpc(v1::ChunkData::NewStub(channels_.Get(a_.address()))
                        ->WriteSmallChunks(&context, request, &response));
  }

  static void Add(v1::WriteSmallChunksRequest& request, uint64_t sequence,
                  const std::string& data) {
    v1::WriteSmallChunksRequest::Chunk& chunk = *request.add_chunks();
    chunk.set_handle(HandleOf(sequence).value());
    chunk.set_crc32c(ComputeCrc32c(data).value);
    chunk.set_data(data);
  }

  static constexpr PackingOptions kPacking = {.chunk_bytes_max = kPackedChunkBytesMax};
  TestDataServer a_{PosixFileSystem(), 0, kPacking};
  TestDataServer b_{PosixFileSystem(), 0, kPacking};
  ChannelPool channels_;
  client::TransportSelector io_{{.cluster_id = kCluster}};
};

TEST_F(SmallWritesTest, ConcurrentWritesReachEveryServer) {
  constexpr uint64_t kThreads = 48;  // their chunks do not fit into one call
  constexpr uint64_t kChunks = 5 * kThreads;
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (uint64_t first = 1; first <= kThreads; ++first) {
    threads.emplace_back([this, first] {
      for (uint64_t sequence = first; sequence <= kChunks; sequence += kThreads) {
        ASSERT_OK_AND_ASSIGN(const auto written, Write(sequence, {&a_, &b_}));
        EXPECT_EQ(written.server_ids, (std::vector{a_.id(), b_.id()}));
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  for (uint64_t sequence = 1; sequence <= kChunks; ++sequence) {
    ExpectStored(a_, sequence);
    ExpectStored(b_, sequence);
  }
}

TEST_F(SmallWritesTest, AServerOfThisProcessIsCalledDirectly) {
  FakeOwnServers servers;
  servers.write_small = [this](const v1::WriteSmallChunksRequest& request,
                               v1::WriteSmallChunksResponse& response, const WriteDone& done) {
    return request.server_id() == a_.id() && a_.service().WriteOwn(request, response, done);
  };
  client::TransportSelector io({.cluster_id = kCluster, .own_servers = &servers});
  const std::string data = DataOf(1);
  client::ChunkWriteRequest request{.handle = HandleOf(1),
                                    .chain = {a_.location(), b_.location()},
                                    .length_hint_bytes = data.size(),
                                    .may_batch = true};
  request.chain[0].set_address("127.0.0.1:0");  // gRPC cannot use it
  ASSERT_OK(io.WriteChunk(request, client::StringChunkSource(data)));
  ExpectStored(a_, 1);
  ExpectStored(b_, 1);
}

TEST_F(SmallWritesTest, AServerThatDoesNotPackGetsAStream) {
  TestDataServer files;
  for (const uint64_t sequence : {1, 2}) {
    ASSERT_OK(Write(sequence, {&a_, &files}));
    ExpectStored(a_, sequence);
    ExpectStored(files, sequence);
  }
  EXPECT_OK(Write(3, {&files}));
}

TEST_F(SmallWritesTest, AFailureNamesItsServer) {
  TestDataServer full(PosixFileSystem(), 1, kPacking);
  const absl::Status no_space = Write(1, {&a_, &full}).status();
  ASSERT_THAT(no_space, HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(DetailOf(no_space).value_or(v1::ErrorDetail()).server_id(), full.id());

  b_.Stop();
  const absl::Status gone = Write(2, {&a_, &b_}).status();
  ASSERT_THAT(gone, HasReason(v1::REASON_CHAIN_FAILED));
  EXPECT_EQ(DetailOf(gone).value_or(v1::ErrorDetail()).server_id(), b_.id());
}

TEST_F(SmallWritesTest, ARestartedServerIsReachedAtOnce) {
  ASSERT_OK(Write(1, {&a_}));
  a_.Restart();
  ASSERT_OK(Write(2, {&a_}));
  ExpectStored(a_, 2);
}

TEST_F(SmallWritesTest, ABadChunkFailsAlone) {
  v1::WriteSmallChunksRequest request;
  request.set_server_id(a_.id());
  Add(request, 1, DataOf(1));
  Add(request, 1, "the same handle");
  Add(request, 2, "");
  Add(request, 3, "changed on its way");
  request.mutable_chunks(3)->set_crc32c(1);
  Add(request, 4, DataOf(4));
  v1::WriteSmallChunksResponse response;
  ASSERT_OK(Call(request, response));
  std::vector<v1::Reason> reasons;
  for (const auto& outcome : response.outcomes()) reasons.push_back(outcome.error().reason());
  EXPECT_EQ(reasons, (std::vector{v1::REASON_UNSPECIFIED, v1::REASON_CHUNK_EXISTS,
                                  v1::REASON_INVALID_ARGUMENT, v1::REASON_CHECKSUM_MISMATCH,
                                  v1::REASON_UNSPECIFIED}));
  ExpectStored(a_, 1);
  ExpectStored(a_, 4);
  EXPECT_EQ(a_.store().Usage().chunk_count, 2u);
}

TEST_F(SmallWritesTest, ACallBeyondTheLimitsStoresNothing) {
  const auto call = [this](uint64_t count, size_t bytes) {
    v1::WriteSmallChunksRequest request;
    request.set_server_id(a_.id());
    for (uint64_t i = 1; i <= count; ++i) Add(request, i, std::string(bytes, 'x'));
    v1::WriteSmallChunksResponse response;
    return Call(request, response);
  };
  EXPECT_THAT(call(0, 1), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(call(257, 1), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(call(1, kBlockBytes + 1), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(call(17, kBlockBytes), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_EQ(a_.store().Usage().chunk_count, 0u);
  EXPECT_OK(call(256, KiB(4)));
  EXPECT_EQ(a_.store().Usage().chunk_count, 256u);
}

}  // namespace
}  // namespace ballast::chunkserver

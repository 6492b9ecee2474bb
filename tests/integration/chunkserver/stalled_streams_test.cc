// SPDX-License-Identifier: Apache-2.0
// Clients that begin a read or write and then stand still, at a chunk server that takes no more.
#include <deque>
#include <thread>
#include <vector>

#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "protos/chunkserver_data_service.grpc.pb.h"
#include "tests/integration/chunkserver/data_fixture.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::StatusIs;
using ::testing::HasSubstr;

constexpr absl::Duration kTimeout = absl::Minutes(2);
// With this for stall_max a stream may be ended as soon as its client is waited for.
constexpr absl::Duration kAtOnce = absl::ZeroDuration();

class StalledStreamsTest : public ::testing::Test {
 protected:
  // A write of one block that has begun; its end is not sent.
  class Writer {
   public:
    Writer(const std::vector<TestDataServer*>& chain, ChunkHandle handle)
        : stub_(v1::ChunkData::NewStub(MakeChannel(chain.front()->address()))) {
      PrepareContext(context_, kCluster, kTimeout);
      call_ = stub_->WriteChunk(&context_, &response_);
      v1::WriteChunkRequest first;
      first.mutable_header()->set_handle(handle.value());
      first.mutable_header()->set_server_id(chain.front()->id());
      for (size_t i = 1; i < chain.size(); ++i) {
        *first.mutable_header()->add_forward() = chain[i]->location();
      }
      first.add_block_crc32c(ComputeCrc32c(block_).value);
      first.set_data(block_);
      call_->Write(first);
    }
    absl::Status Finish() {
      v1::WriteChunkRequest last;
      last.set_offset_bytes(block_.size());
      last.mutable_finish()->set_length_bytes(static_cast<uint32_t>(block_.size()));
      last.mutable_finish()->set_crc32c(ComputeCrc32c(block_).value);
      call_->Write(last);
      call_->WritesDone();
      return FromGrpc(call_->Finish());
    }

   private:
    const std::string block_ = RandomBytes(kBlockBytes, 1);
    const std::unique_ptr<v1::ChunkData::Stub> stub_;
    grpc::ClientContext context_;
    v1::WriteChunkResponse response_;
    std::unique_ptr<grpc::ClientWriter<v1::WriteChunkRequest>> call_;
  };

  // A read of which the first message was taken, and no other until Finish.
  class Reader {
   public:
    Reader(TestDataServer& server, ChunkHandle handle)
        : stub_(v1::ChunkData::NewStub(MakeChannel(server.address()))) {
      PrepareContext(context_, kCluster, kTimeout);
      v1::ReadChunkRequest request;
      request.set_handle(handle.value());
      call_ = stub_->ReadChunk(&context_, request);
      EXPECT_TRUE(Take());
    }
    absl::Status Finish() {
      while (Take()) {
      }
      return FromGrpc(call_->Finish());
    }
    uint64_t bytes() const { return bytes_; }

   private:
    bool Take() {
      v1::ReadChunkResponse response;
      const bool taken = call_->Read(&response);
      bytes_ += response.data().size();
      return taken;
    }

    const std::unique_ptr<v1::ChunkData::Stub> stub_;
    grpc::ClientContext context_;
    std::unique_ptr<grpc::ClientReader<v1::ReadChunkResponse>> call_;
    uint64_t bytes_ = 0;
  };

  absl::Status Write(TestDataServer& server, ChunkHandle handle, absl::string_view data) {
    client::StringChunkSource source(data);
    return io_
        .WriteChunk({.handle = handle, .chain = {server.location()}, .timeout = kTimeout}, source)
        .status();
  }
  absl::Status Read(TestDataServer& server) {
    std::string got;
    const absl::Status status =
        io_.ReadChunk({.handle = kSmall, .replica = server.location(), .timeout = kTimeout},
                      [&](absl::string_view bytes) {
                        got.append(bytes.data(), bytes.size());
                        return absl::OkStatus();
                      })
            .status;
    EXPECT_EQ(got, status.ok() ? "small" : "");
    return status;
  }
  // As clients do: again while there are too many others.
  absl::Status ReadInTheEnd(TestDataServer& server) {
    const SteadyTime end = RealClock().SteadyNow() + kTimeout;
    absl::Status status = Read(server);
    while (ReasonOf(status) == v1::REASON_OVERLOADED && RealClock().SteadyNow() < end) {
      std::this_thread::yield();
      status = Read(server);
    }
    return status;
  }
  // Until so many writes are under way there.
  static void WaitForWrites(TestDataServer& server, size_t count) {
    ChunkStore& store = server.store();
    while (store.file_system().List(store.layout().StagingFolder())->size() < count) {
      std::this_thread::yield();
    }
  }

  const ChunkHandle kSmall{ShardId(1), 1};
  const ChunkHandle kLarge{ShardId(1), 2};
  client::TransportSelector io_{{.cluster_id = kCluster}};
  TestDataServer a_;
  TestDataServer b_;
};

TEST_F(StalledStreamsTest, AReadThatIsNotTakenGivesWayToANewClient) {
  const uint64_t bytes = MiB(48);  // more than connections hold
  ASSERT_OK(Write(a_, kSmall, "small"));
  ASSERT_OK(Write(a_, kLarge, RandomBytes(bytes, 1)));
  a_.LimitStreams(3, kAtOnce);
  std::deque<Reader> readers;
  for (int i = 0; i < 3; ++i) {
    readers.emplace_back(a_, kLarge);
  }
  EXPECT_OK(ReadInTheEnd(a_));
  int ended = 0;
  for (Reader& reader : readers) {
    const absl::Status status = reader.Finish();
    if (status.ok()) {
      EXPECT_EQ(reader.bytes(), bytes);
    } else {
      EXPECT_THAT(status, StatusIs(absl::StatusCode::kResourceExhausted));
      EXPECT_THAT(status.message(), HasSubstr("its slot was needed for other calls"));
      ++ended;
    }
  }
  EXPECT_EQ(ended, 1) << "one place was needed";
}

TEST_F(StalledStreamsTest, AWriteThatStandsStillGivesWayToANewClient) {
  ASSERT_OK(Write(a_, kSmall, "small"));
  a_.LimitStreams(3, kAtOnce);
  std::deque<Writer> writers;
  for (uint64_t i = 0; i < 3; ++i) {
    writers.emplace_back(std::vector<TestDataServer*>{&a_}, ChunkHandle(ShardId(2), i + 1));
  }
  WaitForWrites(a_, 3);
  EXPECT_OK(ReadInTheEnd(a_));
  int ended = 0;
  for (Writer& writer : writers) {
    const absl::Status status = writer.Finish();
    if (!status.ok()) {
      EXPECT_THAT(status, HasReason(v1::REASON_OVERLOADED));
      ++ended;
    }
  }
  EXPECT_EQ(ended, 1) << "one place was needed";
  EXPECT_TRUE(a_.staging_empty());
}

TEST_F(StalledStreamsTest, AWriteThatGivesWayEndsInTheWholeChain) {
  ASSERT_OK(Write(a_, kSmall, "small"));
  ASSERT_OK(Write(b_, kSmall, "small"));
  for (TestDataServer* full : {&a_, &b_}) {
    a_.LimitStreams(full == &a_ ? 1 : 2, kAtOnce);
    b_.LimitStreams(full == &b_ ? 1 : 2, kAtOnce);
    Writer writer({&a_, &b_}, kLarge);
    WaitForWrites(a_, 1);
    WaitForWrites(b_, 1);
    EXPECT_OK(ReadInTheEnd(*full));
    const absl::Status status = writer.Finish();
    if (full == &a_) {
      EXPECT_THAT(status, HasReason(v1::REASON_OVERLOADED));
    } else {
      EXPECT_THAT(status, HasReason(v1::REASON_CHAIN_FAILED));
      EXPECT_EQ(DetailOf(status)->server_id(), b_.id());
    }
    for (TestDataServer* server : {&a_, &b_}) {
      server->Stop();  // waits for the streams to be gone
      EXPECT_TRUE(server->staging_empty());
      EXPECT_EQ(server->store().Usage().chunk_count, 1u);
      server->Restart();
    }
  }
}

TEST_F(StalledStreamsTest, APauseCostsNobodyItsPlace) {
  ASSERT_OK(Write(a_, kSmall, "small"));
  a_.LimitStreams(1, absl::Hours(1));
  Writer writer({&a_}, kLarge);
  WaitForWrites(a_, 1);
  EXPECT_THAT(Read(a_), HasReason(v1::REASON_OVERLOADED));
  EXPECT_OK(writer.Finish());
  EXPECT_OK(ReadInTheEnd(a_));
}

// A stream that has waited for its client for so long; none: it waits for something else.
class FakeStream final : public ClientStream {
 public:
  explicit FakeStream(std::optional<absl::Duration> waited) {
    if (waited.has_value()) {
      since_ = RealClock().SteadyNow() - *waited;
    }
  }
  std::optional<SteadyTime> WaitsForClientSince() override { return since_; }
  void GiveUp(const absl::Status& why) override { why_ = why; }
  const absl::Status& why() const { return why_; }

 private:
  std::optional<SteadyTime> since_;
  absl::Status why_;
};

TEST(DataContextTest, TheStreamThatHasStalledForLongestGivesWay) {
  const StoreDirectory directory;
  ThreadPool disk("disk", 1);
  BulkChannelPool channels(1, absl::Seconds(1));
  DataServiceOptions options;
  options.streams_max = 4;
  options.stall_max = absl::Minutes(1);
  DataContext context(directory, disk, channels, options);
  constexpr auto kClient = DataContext::Caller::kClient;
  std::vector<std::shared_ptr<FakeStream>> streams;
  const auto enter = [&](std::optional<absl::Duration> waited) {
    if (!context.TryEnter(kClient)) {
      return false;
    }
    streams.push_back(std::make_shared<FakeStream>(waited));
    context.Add(streams.back());
    return true;
  };
  EXPECT_TRUE(enter(absl::Minutes(2)));
  EXPECT_TRUE(enter(absl::Minutes(3)));
  EXPECT_TRUE(enter(std::nullopt));
  EXPECT_TRUE(enter(-absl::Hours(1)));  // moves, however long this test takes
  EXPECT_OK(streams[1]->why());

  EXPECT_TRUE(enter(std::nullopt));
  EXPECT_THAT(streams[1]->why(), HasReason(v1::REASON_OVERLOADED));
  EXPECT_OK(streams[0]->why());
  EXPECT_TRUE(enter(std::nullopt));
  EXPECT_THAT(streams[0]->why(), HasReason(v1::REASON_OVERLOADED));
  EXPECT_FALSE(enter(std::nullopt)) << "nobody has stalled";
  EXPECT_OK(streams[2]->why());
  EXPECT_OK(streams[3]->why());

  // The end of those that gave way makes no more room; the end of another does.
  context.Leave(kClient, streams[0].get());
  context.Leave(kClient, streams[1].get());
  EXPECT_FALSE(enter(std::nullopt));
  context.Leave(kClient, streams[2].get());
  EXPECT_TRUE(enter(absl::Minutes(2)));

  // Where streams cannot end, others do not go on taking places.
  for (size_t i = 0; i < options.streams_max; ++i) {
    EXPECT_TRUE(enter(absl::Minutes(2))) << i;
  }
  EXPECT_FALSE(enter(absl::Minutes(2)));

  for (size_t i = 3; i < streams.size(); ++i) {
    context.Leave(kClient, streams[i].get());
  }
  context.WaitIdle();
}

}  // namespace
}  // namespace ballast::chunkserver

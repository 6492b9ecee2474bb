// SPDX-License-Identifier: Apache-2.0
// The bulk transport between TransportSelector and a chunk server.
#include <atomic>
#include <list>
#include <set>
#include <thread>

#include "absl/synchronization/notification.h"
#include "client/chunk/chunk_transport.h"
#include "client/outcome.h"
#include "common/base/status_macros.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/bulk/bulk_dialer.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/rpc/rpc_limits.h"
#include "common/security/tls_stream.h"
#include "common/types/error_texts.h"
#include "services/chunkserver/rpc/bulk_request.h"
#include "tests/integration/chunkserver/data_fixture.h"
#include "tests/integration/chunkserver/fake_own_servers.h"
#include "tests/integration/rpc/security_fixture.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;

// A second port of a server, on which gRPC serves no chunks.
class BulkOnlyPort {
 public:
  explicit BulkOnlyPort(TestDataServer& server) : location_(server.location()) {
    auto port = GrpcServer::Start(
        "127.0.0.1:0", {&echo_}, nullptr,
        [this, serve = server.service().bulk_handler()](const std::shared_ptr<BulkCaller>& caller) {
          if (Remember(caller) || !forgets_) return serve(caller);
          char byte = 0;
          caller->stream().ReadExactly(&byte, 1).IgnoreError();
          return false;
        });
    CHECK_OK(port.status());
    port_ = *std::move(port);
    location_.set_address(port_->address());
  }

  const v1::ReplicaLocation& location() const { return location_; }
  size_t connections() {
    absl::MutexLock lock(&mu_);
    return callers_.size();
  }
  // Each connection ends when its second request arrives, as after a reboot of the machine.
  void ForgetIdleConnections() { forgets_ = true; }

 private:
  bool Remember(const std::shared_ptr<BulkCaller>& caller) {
    absl::MutexLock lock(&mu_);
    return callers_.insert(caller).second;
  }

  v1::ReplicaLocation location_;
  absl::Mutex mu_;
  std::set<std::shared_ptr<BulkCaller>> callers_;
  std::atomic<bool> forgets_{false};
  EchoService echo_{{"/test/Echo"}};
  std::unique_ptr<GrpcServer> port_;
};

class BulkTransportTest : public ::testing::Test {
 protected:
  ~BulkTransportTest() override {
    SetProcessSecurity({});
    SetProcessMemoryBytes(0);
  }

  static ChunkHandle HandleOf(uint64_t sequence) { return {ShardId(1), sequence}; }

  client::ChunkWriteRequest RequestFor(uint64_t sequence, const v1::ReplicaLocation& server) const {
    return {.handle = HandleOf(sequence),
            .chain = {server},
            .length_hint_bytes = data_->size(),
            .leave_if_silent = true,
            .may_batch = true,
            .data = {data_, data_->data()}};
  }
  absl::Status Write(uint64_t sequence, const v1::ReplicaLocation& server) {
    return io_.WriteChunk(RequestFor(sequence, server), client::StringChunkSource("")).status();
  }

  absl::StatusOr<std::string> Read(uint64_t sequence, const v1::ReplicaLocation& server,
                                   uint64_t offset = 0, uint64_t length = 0,
                                   char* destination = nullptr) {
    std::string bytes;
    const client::ChunkReadResult result = io_.ReadChunk(
        {HandleOf(sequence), server, offset, length, kPatience, destination, false, true},
        [&](absl::string_view some) {
          bytes.append(some.data(), some.size());
          return absl::OkStatus();
        });
    if (!result.status.ok()) return result.status;
    EXPECT_EQ(result.crc32c, ComputeCrc32c(bytes));
    return bytes;
  }

  void ExpectRoundTrip(uint64_t sequence, const v1::ReplicaLocation& server) {
    ASSERT_OK(Write(sequence, server));
    ASSERT_OK_AND_ASSIGN(const std::string bytes, Read(sequence, server));
    EXPECT_TRUE(bytes == *data_);
  }

  v1::BulkFrame WriteOf(absl::string_view bytes) const {
    v1::BulkFrame frame;
    frame.set_cluster_id(kCluster);
    frame.set_timeout_ms(60'000);
    v1::WriteChunkRequest& write = *frame.mutable_write();
    write.mutable_header()->set_handle(HandleOf(1).value());
    write.mutable_header()->set_server_id(server_.id());
    write.add_block_crc32c(ComputeCrc32c(bytes).value);
    write.mutable_finish()->set_length_bytes(bytes.size());
    write.mutable_finish()->set_crc32c(ComputeCrc32c(bytes).value);
    return frame;
  }

  absl::Status Exchange(const v1::BulkFrame& request, absl::string_view bytes) {
    BulkDialer::Lease lease(dialer_, server_.address(), kPatience, kPatience);
    RETURN_IF_ERROR(lease.Connect());
    RETURN_IF_ERROR(SendFrame(lease.stream(), request, bytes));
    v1::BulkFrame response;
    RETURN_IF_ERROR(ReceiveFrame(lease.stream(), response).status());
    return client::StatusOf(response.outcome());
  }

  void Secure(const security::Credentials& credentials, std::set<std::string> revoked = {}) {
    SetProcessSecurity({credentials, true, false, std::move(revoked)});
  }

  const std::shared_ptr<const std::string> data_ =
      std::make_shared<std::string>(RandomBytes(MiB(2) + 4097, 1));
  const TestAuthority authority_{};
  TestDataServer server_;
  BulkDialer dialer_{1, kPatience};
  client::TransportSelector io_{
      {.cluster_id = kCluster, .connect_timeout = kPatience, .bulk_transport = true}};
};

TEST_F(BulkTransportTest, RangesArriveExactlyOnOneConnectionWithAndWithoutTls) {
  for (const uint64_t sequence : {1, 2}) {
    if (sequence == 2) Secure(authority_.Issue(Role::kNode, "node"));
    BulkOnlyPort port(server_);
    ExpectRoundTrip(sequence, port.location());
    for (const uint64_t offset : {uint64_t{0}, uint64_t{1}, kBlockBytes, MiB(2) - 1}) {
      for (const uint64_t length : {uint64_t{1}, kBlockBytes, MiB(1) + 5}) {
        std::string destination(length + 1, '#');
        ASSERT_OK_AND_ASSIGN(const std::string bytes,
                             Read(sequence, port.location(), offset, length, destination.data()));
        EXPECT_TRUE(bytes == data_->substr(offset, length)) << offset << " " << length;
        EXPECT_EQ(destination.back(), '#');
      }
    }
    EXPECT_EQ(port.connections(), 1U);
  }
}

TEST_F(BulkTransportTest, AResponseHasTheDocumentedBytes) {
  ASSERT_OK(Exchange(WriteOf("data"), "data"));
  v1::BulkFrame request = WriteOf("");
  request.mutable_read()->set_handle(HandleOf(1).value());
  request.mutable_read()->set_stored_only(true);
  BulkDialer::Lease lease(dialer_, server_.address(), kPatience, kPatience);
  ASSERT_OK(lease.Connect());
  ASSERT_OK(SendFrame(lease.stream(), request));
  std::string response(22, '\0');
  ASSERT_OK(lease.stream().ReadExactly(response.data(), response.size()));
  EXPECT_EQ(testing::HexDump(response),
            testing::HexExample("common/rpc/bulk/FORMATS.md", "response"));
}

TEST_F(BulkTransportTest, ASourceOfUnknownLengthMayEndWithAWholePart) {
  BulkOnlyPort port(server_);
  const std::string bytes = data_->substr(0, MiB(1));
  ASSERT_OK(
      io_.WriteChunk({.handle = HandleOf(1), .chain = {port.location()}, .leave_if_silent = true},
                     client::StringChunkSource(bytes)));
  ASSERT_OK_AND_ASSIGN(const ReplicaFacts facts, server_.store().Verify(HandleOf(1)));
  EXPECT_EQ(facts.crc32c, ComputeCrc32c(bytes));
}

TEST_F(BulkTransportTest, ErrorsKeepTheirReasonsAndTheConnection) {
  BulkOnlyPort port(server_);
  ASSERT_OK(Write(1, port.location()));
  EXPECT_THAT(Write(1, port.location()), HasReason(v1::REASON_CHUNK_EXISTS));
  EXPECT_THAT(Read(2, port.location()), HasReason(v1::REASON_CHUNK_NOT_FOUND));
  EXPECT_THAT(Read(1, port.location(), data_->size()), HasReason(v1::REASON_OUT_OF_RANGE));
  v1::ReplicaLocation other = port.location();
  other.set_server_id(MakeUuid());
  EXPECT_THAT(Write(2, other), HasReason(v1::REASON_UNKNOWN_SERVER));
  EXPECT_EQ(port.connections(), 1U);

  TestDataServer full(PosixFileSystem(), 1);
  const absl::Status no_space = Write(1, BulkOnlyPort(full).location());
  ASSERT_THAT(no_space, HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(DetailOf(no_space).value_or(v1::ErrorDetail()).server_id(), full.id());
}

// The server responds before it reads any data, and the chunk is longer than the sockets' buffers.
TEST_F(BulkTransportTest, ARefusedWriteEndsBeforeItsLastPartAndKeepsTheConnection) {
  TestDataServer full(PosixFileSystem(), MiB(16));
  for (const uint64_t sequence : {1, 2}) {
    if (sequence == 2) Secure(authority_.Issue(Role::kNode, "node"));
    BulkOnlyPort port(full);
    {
      ASSERT_OK_AND_ASSIGN(auto upload, io_.OpenWrite({.handle = HandleOf(sequence),
                                                       .chain = {port.location()},
                                                       .length_hint_bytes = kChunkBytesMax,
                                                       .leave_if_silent = true}));
      client::ChunkFeed feed(std::move(upload));
      absl::Status status;
      while (status.ok() && feed.length_bytes() + MiB(1) < kChunkBytesMax) {
        status = feed.Append({data_->data(), MiB(1)}, /*last=*/false);
      }
      ASSERT_THAT(status, HasReason(v1::REASON_NO_SPACE));
      EXPECT_EQ(DetailOf(status).value_or(v1::ErrorDetail()).server_id(), full.id());
    }
    ExpectRoundTrip(sequence, port.location());
    EXPECT_EQ(port.connections(), 1U);
  }
}

TEST_F(BulkTransportTest, AnErrorInTheMiddleOfAWriteIsSentAtOnceAndOnlyOnce) {
  BulkDialer::Lease lease(dialer_, server_.address(), kPatience, kPatience);
  ASSERT_OK(lease.Connect());
  v1::BulkFrame unfinished = WriteOf("data");
  unfinished.mutable_write()->clear_finish();
  ASSERT_OK(SendFrame(lease.stream(), unfinished, "date"));
  v1::BulkFrame response;
  ASSERT_OK(ReceiveFrame(lease.stream(), response).status());
  EXPECT_THAT(client::StatusOf(response.outcome()), HasReason(v1::REASON_CHECKSUM_MISMATCH));

  ASSERT_OK(SendFrame(lease.stream(), WriteOf("rest"), "rest"));
  ASSERT_OK(SendFrame(lease.stream(), WriteOf("data"), "data"));
  ASSERT_OK(ReceiveFrame(lease.stream(), response).status());
  EXPECT_OK(client::StatusOf(response.outcome()));
  EXPECT_EQ(server_.store().Verify(HandleOf(1)).value().crc32c, ComputeCrc32c("data"));
}

TEST_F(BulkTransportTest, AResolverThatHangsOutlastsNeitherTheTimeoutNorAnInterrupt) {
  struct NameServer {
    std::atomic<int> lookups{0};
    absl::Notification responds;
  };
  const auto names = std::make_shared<NameServer>();
  BulkDialer dialer(0, kPatience, [names, real = server_.address()](absl::string_view address) {
    if (address != real) {
      ++names->lookups;
      names->responds.WaitForNotification();
    }
    return ResolveTcpAddress(real);
  });
  const auto connect = [&](const std::string& address, absl::Duration timeout) {
    return BulkDialer::Lease(dialer, address, timeout, kPatience).Connect();
  };
  const std::string name = "disk.invalid:1";
  BulkDialer::Lease patient(dialer, name, absl::Hours(1), absl::Hours(1));
  std::thread waiter([&] { EXPECT_TRUE(absl::IsUnavailable(patient.Connect())); });
  while (names->lookups == 0) std::this_thread::yield();
  EXPECT_TRUE(absl::IsUnavailable(connect(name, absl::Milliseconds(1))));
  EXPECT_OK(connect(server_.address(), kPatience));
  patient.Interrupt();
  waiter.join();
  EXPECT_EQ(names->lookups, 1) << "callers share a lookup";

  names->responds.Notify();
  EXPECT_OK(connect(name, kPatience));
}

TEST_F(BulkTransportTest, RequestsWaitForADiskSlotAndHoldNoneWhileTheyWaitForTheNetwork) {
  constexpr uint32_t kSlots = 2;
  constexpr uint64_t kRequests = 6;
  testing::MemFileSystem fs;
  TestDataServer disk(fs);
  const StoreDirectory directory(ServedStore{.server_id = disk.id(), .store = &disk.store()});
  ThreadPool pool("disk", 1);
  BulkChannelPool channels(0, kConnectTimeout);
  DataContext context(directory, pool, channels,
                      {.cluster_id = kCluster, .bulk_disk_slots = kSlots});
  EchoService echo({"/test/Echo"});
  ASSERT_OK_AND_ASSIGN(const auto port,
                       GrpcServer::Start("127.0.0.1:0", {&echo}, nullptr, [&](const auto& caller) {
                         return ServeBulkRequest(context, caller);
                       }));
  v1::ReplicaLocation location = disk.location();
  location.set_address(port->address());

  std::vector<std::unique_ptr<client::ChunkUpload>> stalled;
  for (uint64_t sequence = 100; sequence < 100 + kSlots; ++sequence) {
    stalled.push_back(io_.OpenWrite(RequestFor(sequence, location)).value());
    const absl::string_view block(data_->data(), kBlockBytes);
    const std::vector<Crc32c> blocks = {ComputeCrc32c(block)};
    ASSERT_OK(stalled.back()->Append({0, block, blocks, std::nullopt}));
    while (!disk.store().IsWriting(HandleOf(sequence))) std::this_thread::yield();
  }
  ExpectRoundTrip(1, location);

  std::atomic<uint64_t> in_disk = 0;
  std::atomic<uint64_t> ended = 0;
  absl::Notification responds;
  fs.SetObserver([&](const std::string&) {
    ++in_disk;
    responds.WaitForNotification();
  });
  std::vector<std::thread> clients;
  for (uint64_t i = 0; i < kRequests; ++i) {
    clients.emplace_back([&, i] {
      EXPECT_OK(i + 1 < kRequests ? Write(2 + i, location) : Read(1, location).status());
      ++ended;
    });
    while (in_disk + ended + context.bulk_slots.waiting() <= i) std::this_thread::yield();
  }
  EXPECT_EQ(in_disk, kSlots);
  EXPECT_EQ(ended, 0U);
  responds.Notify();
  for (std::thread& client : clients) client.join();
  fs.SetObserver(nullptr);
}

TEST_F(BulkTransportTest, ADamagedBlockIsNotSent) {
  BulkOnlyPort port(server_);
  ASSERT_OK(Write(1, port.location()));
  ASSERT_OK_AND_ASSIGN(const auto file,
                       PosixFileSystem().Open(server_.store().layout().ChunkFile(HandleOf(1)),
                                              OpenMode::kReadWrite));
  ASSERT_OK(file->WriteAt(kChunkPrefixBytes + MiB(1), "damage"));
  EXPECT_THAT(Read(1, port.location()), HasReason(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_EQ(server_.store().Usage().corrupt_count, 1U);
}

TEST_F(BulkTransportTest, ABadRequestStoresNothing) {
  const auto changed = [this](void (*change)(v1::BulkFrame&)) {
    v1::BulkFrame frame = WriteOf("data");
    change(frame);
    return Exchange(frame, "data");
  };
  EXPECT_THAT(Exchange(WriteOf("data"), "date"), HasReason(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_THAT(changed([](v1::BulkFrame& f) { f.set_cluster_id("other"); }),
              HasReason(v1::REASON_WRONG_CLUSTER));
  EXPECT_THAT(changed([](v1::BulkFrame& f) { f.set_timeout_ms(UINT32_MAX); }),
              HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(changed([](v1::BulkFrame& f) { f.mutable_write()->set_offset_bytes(1); }),
              HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(changed([](v1::BulkFrame& f) { f.mutable_write()->mutable_header()->add_forward(); }),
              HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_TRUE(absl::IsUnavailable(changed([](v1::BulkFrame& f) { f.clear_content(); })));
  EXPECT_EQ(server_.store().Usage().chunk_count, 0U);
  EXPECT_TRUE(server_.staging_empty());
  EXPECT_OK(Exchange(WriteOf("data"), "data"));
}

TEST_F(BulkTransportTest, AnAbandonedUploadLeavesNothing) {
  {
    ASSERT_OK_AND_ASSIGN(auto upload, io_.OpenWrite(RequestFor(1, server_.location())));
    ASSERT_OK(client::ChunkFeed(std::move(upload)).Append({data_->data(), MiB(1)}, /*last=*/false));
  }
  server_.Stop();
  EXPECT_EQ(server_.store().Usage().chunk_count, 0U);
  EXPECT_TRUE(server_.staging_empty());
}

TEST_F(BulkTransportTest, StalledUploadsDoNotMakeAServerRefuseOthers) {
  SetProcessMemoryBytes(1);
  server_.LimitStreams(1);
  std::list<client::ChunkFeed> stalled;
  for (uint64_t sequence = 2; sequence < 6; ++sequence) {
    stalled.emplace_back(io_.OpenWrite(RequestFor(sequence, server_.location())).value());
    ASSERT_OK(stalled.back().Append({data_->data(), MiB(1)}, /*last=*/false));
  }
  while (!server_.store().IsWriting(HandleOf(2))) std::this_thread::yield();
  ExpectRoundTrip(1, server_.location());
}

TEST_F(BulkTransportTest, AChunkGetsAFileIfThereIsNoMemoryToPackIt) {
  SetProcessMemoryBytes(1);
  TestDataServer disk(PosixFileSystem(), 0, {.chunk_bytes_max = MiB(4)});
  const auto is_stored_as_file = [&](uint64_t sequence) {
    ExpectRoundTrip(sequence, disk.location());
    return std::filesystem::exists(disk.store().layout().ChunkFile(HandleOf(sequence)));
  };
  EXPECT_FALSE(is_stored_as_file(1));
  client::ChunkFeed stalled(io_.OpenWrite(RequestFor(2, disk.location())).value());
  ASSERT_OK(stalled.Append({data_->data(), kBlockBytes}, /*last=*/false));
  while (!disk.store().IsWriting(HandleOf(2))) std::this_thread::yield();
  EXPECT_TRUE(is_stored_as_file(3));
}

TEST_F(BulkTransportTest, ManyWritersToSeveralServersShareFewConnections) {
  SetProcessMemoryBytes(1);
  client::TransportSelector io(
      {.cluster_id = kCluster, .connect_timeout = kPatience, .bulk_transport = true});
  TestDataServer other;
  BulkOnlyPort ports[] = {BulkOnlyPort(server_), BulkOnlyPort(other)};
  std::list<std::jthread> writers;
  for (uint64_t i = 1; i <= 40; ++i) {
    writers.emplace_back([&, i] {
      client::ChunkWriteRequest request = RequestFor(i, ports[i % 2].location());
      request.chain.push_back(ports[1 - i % 2].location());
      request.length_hint_bytes = KiB(300);
      EXPECT_OK(io.WriteChunk(request, client::StringChunkSource("")));
    });
  }
  writers.clear();
  EXPECT_LE(ports[0].connections(), ProcessBulkLimits().outgoing_per_server_max);
}

TEST_F(BulkTransportTest, ASmallChunkDoesNotWaitForTheConnectionsOfLargeOnes) {
  client::ChunkWriteRequest request = RequestFor(1, server_.location());
  std::list<std::unique_ptr<client::ChunkUpload>> large;
  while (large.size() < ProcessBulkLimits().outgoing_per_server_max)
    large.push_back(io_.OpenWrite(request).value());
  request.timeout = absl::Milliseconds(1);
  EXPECT_THAT(io_.OpenWrite(request).status(), HasReason(v1::REASON_OVERLOADED));
  request.timeout = kPatience;
  request.length_hint_bytes = KiB(100);
  EXPECT_OK(io_.WriteChunk(request, client::StringChunkSource("")));
}

TEST_F(BulkTransportTest, AServerAtItsConnectionLimitMakesRoomAndGrpcIsNotUsed) {
  SetProcessMemoryBytes(1);
  BulkOnlyPort port(server_);
  std::list<BulkDialer::Lease> idle;
  while (idle.size() < ProcessBulkLimits().incoming_max) {
    ASSERT_OK(
        idle.emplace_back(dialer_, port.location().address(), kPatience, kPatience).Connect());
  }
  ExpectRoundTrip(1, port.location());
  EXPECT_TRUE(std::any_of(idle.begin(), idle.end(),
                          [](const BulkDialer::Lease& lease) { return lease.HasInput(); }));
}

TEST_F(BulkTransportTest, ARequestOnAConnectionThatDiedUnnoticedIsSentAgain) {
  BulkOnlyPort port(server_);
  port.ForgetIdleConnections();
  ExpectRoundTrip(1, port.location());
  ExpectRoundTrip(2, port.location());
  EXPECT_EQ(port.connections(), 4U);
}

TEST_F(BulkTransportTest, AnOlderServerIsReachedWithGrpc) {
  server_.DisableBulk();
  EXPECT_TRUE(absl::IsUnimplemented(Exchange(WriteOf("data"), "data")));
  ExpectRoundTrip(1, server_.location());
  Secure(authority_.Issue(Role::kNode, "node"));
  server_.DisableBulk();
  client::TransportSelector fresh(
      {.cluster_id = kCluster, .connect_timeout = kPatience, .bulk_transport = true});
  EXPECT_OK(fresh.WriteChunk(RequestFor(2, server_.location()), client::StringChunkSource("")));
  server_.Stop();
  EXPECT_TRUE(absl::IsUnavailable(Write(3, server_.location())));
}

TEST_F(BulkTransportTest, OneChunkGoesToServersOfEitherKindSideBySide) {
  TestDataServer older;
  older.DisableBulk();
  TestDataServer own;
  BulkOnlyPort port(server_);
  FakeOwnServers servers;
  servers.write_chunk = [&](const std::string& id, const ChunkInMemory& chunk,
                            const WriteDone& done) {
    return id == own.id() && own.service().WriteOwnChunk(own.store(), chunk, done);
  };
  client::TransportSelector io({.cluster_id = kCluster,
                                .connect_timeout = kPatience,
                                .own_servers = &servers,
                                .bulk_transport = true});
  client::ChunkWriteRequest request = RequestFor(1, port.location());
  request.chain = {port.location(), own.location(), older.location()};
  request.chain[1].set_address("127.0.0.1:0");  // the network cannot reach it
  ASSERT_OK(io.WriteChunk(request, client::StringChunkSource("")));
  for (TestDataServer* server : {&server_, &own, &older})
    EXPECT_OK(server->store().Verify(HandleOf(1)));

  request.handle = HandleOf(2);
  older.Stop();
  const absl::Status failed = io.WriteChunk(request, client::StringChunkSource("")).status();
  EXPECT_EQ(DetailOf(failed).value_or(v1::ErrorDetail()).server_id(), older.id());
}

TEST_F(BulkTransportTest, OnlyCertificatesOfTheAuthorityThatAreNotRevokedAreAdmitted) {
  const security::Credentials node = authority_.Issue(Role::kNode, "node");
  Secure(node, {"revoked"});
  const auto is_admitted = [&](const security::Credentials& credentials) {
    SocketStream socket(BeginTcpConnect(ResolveTcpAddress(server_.address()).front()));
    socket.SetTimeouts(kPatience, kPatience);
    EXPECT_OK(socket.Write({kBulkTlsGreeting}));
    EXPECT_OK(ReceiveGreeting(socket, kBulkTlsGreeting));
    const auto tls = security::ConnectTls(socket, credentials);
    v1::BulkFrame frame;
    return tls.ok() && ReceiveFrame(**tls, frame).ok();
  };
  EXPECT_TRUE(is_admitted(authority_.Issue(Role::kClient, "client")));
  EXPECT_FALSE(is_admitted(authority_.Issue(Role::kClient, "revoked")));
  EXPECT_FALSE(is_admitted(authority_.Issue(Role::kClient, "expired", -absl::Minutes(1))));
  security::Credentials foreign = TestAuthority().Issue(Role::kNode, "foreign");
  foreign.authority = node.authority;
  EXPECT_FALSE(is_admitted(foreign));

  const security::Credentials client = authority_.Issue(Role::kClient, "client");
  Secure(client);
  EXPECT_FALSE(is_admitted(client)) << "only a node may be a server";
}

TEST_F(BulkTransportTest, ARevocationEndsAnOpenConnection) {
  const security::Credentials node = authority_.Issue(Role::kNode, "node");
  Secure(node);
  BulkDialer::Lease lease(dialer_, server_.address(), kPatience, kPatience);
  ASSERT_OK(lease.Connect());
  Secure(node, {"node"});
  v1::BulkFrame frame;
  EXPECT_TRUE(absl::IsUnavailable(ReceiveFrame(lease.stream(), frame).status()));
  EXPECT_TRUE(IsRevokedError(Write(1, server_.location())));
}

}  // namespace
}  // namespace ballast::chunkserver

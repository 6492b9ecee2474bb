// SPDX-License-Identifier: Apache-2.0
// Changes of the process's setting while a server and its clients run.
#include <sys/resource.h>

#include <atomic>
#include <thread>

#include "absl/synchronization/notification.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/trust/rpc_roles.h"
#include "common/types/error_texts.h"
#include "common/types/limits.h"
#include "gmock/gmock.h"
#include "tests/integration/rpc/other_user.h"
#include "tests/integration/rpc/security_fixture.h"
#include "tests/support/network_namespace.h"

namespace ballast {
namespace {

using ::testing::HasSubstr;

constexpr char kRead[] = "/ballast.v1.ChunkData/ReadChunk";
constexpr char kRaft[] = "/ballast.v1.RaftTransport/Exchange";
constexpr char kEnroll[] = "/ballast.v1.Cluster/Enroll";

class ProcessSecurityTest : public SecurityFixture {
 protected:
  ProcessSecurityTest() { Serve({kRead, kEnroll, kRaft}); }

  std::string CallerSeenThrough(std::shared_ptr<grpc::Channel> channel) {
    const absl::Status status = CallOnce(std::move(channel), kRead);
    return status.ok() ? service_->last_caller().principal_id : status.ToString();
  }
};

TEST_F(ProcessSecurityTest, HandlersLearnWhoCalls) {
  SetProcessSecurity(Enforced());
  EXPECT_EQ(CallerSeenThrough(TlsChannel(address(), authority_.Issue(Role::kClient, "c"))), "c");
  EXPECT_EQ(service_->last_caller().role, Role::kClient);
  EXPECT_EQ(CallerSeenThrough(PlainChannel(address())), "");
  EXPECT_EQ(service_->last_caller().role, Role::kAdministrator);
  EXPECT_TRUE(CallOnce(MakeEnrollmentChannel(address(), ""), kEnroll).ok());
  EXPECT_EQ(service_->last_caller().role, Role::kNone);
  EXPECT_EQ(CallerOf(grpc::CallbackServerContext()).role, Role::kAdministrator);
}

TEST_F(ProcessSecurityTest, CallsNameTheirVersionAndThoseWithoutOneAreServed) {
  const auto names_version = ::testing::MatchesRegex("ballast/[0-9.]+ level/[0-9]+ grpc-.*");
  ASSERT_TRUE(CallOnce(MakeChannel(address()), kRead).ok());
  EXPECT_THAT(service_->last_agent(), names_version);
  BulkChannelPool bulk(1, kPatience);
  ASSERT_TRUE(CallOnce(bulk.Take(address()).channel(), kRead).ok());
  EXPECT_THAT(service_->last_agent(), names_version);
  ASSERT_TRUE(
      CallOnce(grpc::CreateChannel(address(), grpc::InsecureChannelCredentials()), kRead).ok());
  EXPECT_THAT(service_->last_agent(), ::testing::StartsWith("grpc-"));
}

TEST_F(ProcessSecurityTest, AMethodOfAnotherProgramIsUnimplemented) {
  EXPECT_TRUE(absl::IsUnimplemented(CallOnce(PlainChannel(address()), "/ballast.v1.Master/Batch")));
  const auto empty = GrpcServer::Start("127.0.0.1:0", {}).value();
  EXPECT_TRUE(absl::IsUnimplemented(CallOnce(PlainChannel(empty->address()), kEnroll)));
}

TEST_F(ProcessSecurityTest, EveryKindOfChannelFollowsTheSetting) {
  ChannelPool pool;
  ChannelPool sharing(SharedChannel);
  ChannelPool also_sharing(SharedChannel);
  RedialingChannel own(address());
  BulkChannelPool bulk(/*idle_max=*/4, kPatience);
  BulkChannelPool::Lease returned_late = bulk.Take(address());
  ASSERT_EQ(CallerSeenThrough(returned_late.channel()), "");
  returned_late.KeepForReuse();
  const auto expect = [&](const std::string& principal) {
    EXPECT_EQ(CallerSeenThrough(pool.Get(address())), principal);
    EXPECT_EQ(CallerSeenThrough(sharing.Get(address())), principal);
    EXPECT_EQ(sharing.Get(address()), also_sharing.Get(address()));
    EXPECT_EQ(CallerSeenThrough(own.Get()), principal);
    for (int i = 0; i < 2; ++i) {
      BulkChannelPool::Lease lease = bulk.Take(address());
      EXPECT_EQ(CallerSeenThrough(lease.channel()), principal);
      EXPECT_EQ(lease.reused(), i == 1);
      lease.KeepForReuse();
    }
  };
  expect("");
  ProcessSecurity security = Enforced();
  SetProcessSecurity(security);
  expect("server");
  returned_late = {};
  EXPECT_EQ(CallerSeenThrough(bulk.Take(address()).channel()), "server");
  security.credentials = authority_.Issue(Role::kNode, "renewed");
  SetProcessSecurity(security);
  expect("renewed");
}

TEST_F(ProcessSecurityTest, NoCallFailsWhileTheProcessIsSecuredAndRenews) {
  ChannelPool pool;
  TestStream in_flight(pool.Get(address()), kRead);
  ASSERT_TRUE(in_flight.Echoes());
  std::atomic<bool> stop = false;
  std::vector<std::thread> callers(3);
  for (std::thread& caller : callers) {
    caller = std::thread([&] {
      while (!stop) EXPECT_EQ(CallOnce(pool.Get(address()), kRead), absl::OkStatus());
    });
  }
  ProcessSecurity security;
  for (int step = 0; step < 8; ++step) {
    security.credentials = authority_.Issue(Role::kNode, "server");
    security.dials_tls = step >= 1;
    security.accepts_anyone = step < 2;
    SetProcessSecurity(security);
    for (int i = 0; i < 20; ++i) EXPECT_EQ(CallOnce(pool.Get(address()), kRead), absl::OkStatus());
  }
  stop = true;
  for (std::thread& caller : callers) caller.join();
  EXPECT_TRUE(in_flight.Echoes());
  EXPECT_EQ(in_flight.Finish(), absl::OkStatus());
}

TEST_F(ProcessSecurityTest, LongLivedStreamsEndOnlyWhenDialingChanges) {
  TestStream stream(MakeChannel(address()), kRead);
  const CancelOnRedial redial(stream.context());
  ProcessSecurity security = Enforced();
  security.dials_tls = false;
  SetProcessSecurity(security);
  EXPECT_TRUE(stream.Echoes());
  SetProcessSecurity(Enforced());
  EXPECT_TRUE(absl::IsCancelled(stream.AwaitEnd()));
}

TEST_F(ProcessSecurityTest, TheServerPresentsItsNewestCertificate) {
  SetProcessSecurity(Enforced());
  EXPECT_TRUE(CallOnce(MakeEnrollmentChannel(address(), authority_.certificate()), kEnroll).ok());
  const TestAuthority other{};
  ProcessSecurity security = Enforced();
  security.credentials = other.Issue(Role::kNode, "server");
  SetProcessSecurity(security);
  EXPECT_TRUE(CallOnce(MakeEnrollmentChannel(address(), other.certificate()), kEnroll).ok());
  EXPECT_FALSE(CallOnce(MakeEnrollmentChannel(address(), authority_.certificate()), kEnroll).ok());
}

TEST_F(ProcessSecurityTest, AClientWithCredentialsTalksOnlyToNodes) {
  SetProcessSecurity(Enforced());
  const std::shared_ptr<grpc::Channel> to_plain_text = MakeChannel(address());
  const std::shared_ptr<grpc::Channel> to_impostor = MakeChannel(address());
  SetProcessSecurity({});
  EXPECT_TRUE(absl::IsUnavailable(CallOnce(to_plain_text, kRead)));
  ProcessSecurity security;
  security.credentials = authority_.Issue(Role::kAdministrator, "impostor");
  SetProcessSecurity(security);
  EXPECT_TRUE(absl::IsUnavailable(CallOnce(to_impostor, kRead)));
  EXPECT_EQ(service_->calls(), 0);
  EXPECT_TRUE(AskHealth(address(), server_->token(), kPatience).value_or(false));
}

class RevocationTest : public SecurityFixture, public ::testing::WithParamInterface<const char*> {};

TEST_P(RevocationTest, EndsThePrincipalsStreamsAndNoOthers) {
  if (!GrpcServer::Start(GetParam(), {}).ok()) GTEST_SKIP() << "no such interface";
  Serve({kRead}, GetParam());
  ProcessSecurity security = Enforced();
  SetProcessSecurity(security);
  const security::Credentials removed = authority_.Issue(Role::kNode, "removed");
  TestStream ended(TlsChannel(address(), removed), kRead);
  TestStream kept(MakeChannel(address()), kRead);
  ASSERT_TRUE(ended.Echoes() && kept.Echoes());
  security.revoked = {"removed"};
  SetProcessSecurity(security);
  EXPECT_TRUE(absl::IsUnavailable(ended.AwaitEnd()));
  EXPECT_TRUE(kept.Echoes());
  const absl::Status later = CallOnce(TlsChannel(address(), removed), kRead);
  EXPECT_TRUE(IsRevokedError(later)) << later;
  EXPECT_FALSE(IsRetryable(later));
  EXPECT_FALSE(IsRevokedError(CallOnce(MakeEnrollmentChannel(address(), ""), kRead)));
}

INSTANTIATE_TEST_SUITE_P(Addresses, RevocationTest, ::testing::Values("127.0.0.1:0", "[::1]:0"));

// One unary method, which is called once and notes what its handler is told.
struct UnaryProbe final : grpc::Service {
  UnaryProbe() {
    using Method = grpc::internal::RpcServiceMethod;
    AddMethod(new Method(kRead, Method::NORMAL_RPC, nullptr));
    MarkMethodCallback(
        0, new grpc::internal::CallbackUnaryHandler<grpc::ByteBuffer, grpc::ByteBuffer>(
               [this](grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                      grpc::ByteBuffer* response) {
                 cluster = CheckClusterId(*context, "ours");
                 recheck = RecheckCaller(*context);
                 caller = CallerOf(*context);
                 *response = *request;
                 ran.Notify();
                 grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
                 reactor->Finish(grpc::Status::OK);
                 return reactor;
               }));
  }

  absl::Notification ran;
  absl::Status cluster;
  absl::Status recheck;
  Caller caller;
};

class DelayedMessageTest : public SecurityFixture, public ::testing::WithParamInterface<bool> {};

TEST_P(DelayedMessageTest, HasAnEffectOnlyIfTheCallersAuthorityIsStillTrusted) {
  const bool trusted = GetParam();
  UnaryProbe probe;
  EchoService echo({kRaft});
  const auto server = GrpcServer::Start("127.0.0.1:0", {&probe, &echo}).value();
  ProcessSecurity security = Enforced();
  SetProcessSecurity(security);
  const auto channel = TlsChannel(server->address(), authority_.Issue(Role::kClient, "c"));
  TestStream pending(channel, kRead, "ours");
  // The gate has then seen the earlier headers. A call that it refuses leaves the connection anonymous.
  ASSERT_TRUE(absl::IsPermissionDenied(CallOnce(channel, kRaft)));
  ASSERT_FALSE(probe.ran.HasBeenNotified());

  const TestAuthority next{};
  security.authority_ids = {
      security::ReadAuthorities((trusted ? authority_ : next).certificate())->front().id};
  SetProcessSecurity(security);
  pending.Send("request");
  EXPECT_EQ(pending.Receive(), trusted);
  EXPECT_EQ(pending.Finish().code(),
            trusted ? absl::StatusCode::kOk : absl::StatusCode::kUnavailable);
  ASSERT_TRUE(probe.ran.WaitForNotificationWithTimeout(kPatience));
  EXPECT_EQ(probe.cluster.ok(), trusted);
  EXPECT_EQ(probe.recheck.ok(), trusted);
  EXPECT_EQ(probe.caller.role, trusted ? Role::kClient : Role::kNone);
}

INSTANTIATE_TEST_SUITE_P(Trusted, DelayedMessageTest, ::testing::Bool());

TEST_F(ProcessSecurityTest, ACertificateThatExpiresLosesItsStreams) {
  SetProcessSecurity(Enforced());
  const security::Credentials brief = authority_.Issue(Role::kClient, "c", absl::Seconds(2));
  TestStream stream(TlsChannel(address(), brief), kRead);
  if (!stream.Echoes()) GTEST_SKIP() << "expired before it was used";
  EXPECT_TRUE(absl::IsUnavailable(stream.AwaitEnd()));
}

TEST_F(ProcessSecurityTest, ExpiryIsCheckedForEachCallAndLeavesANodeOnlyItsRenewal) {
  Peer peer = {Transport::kTls, security::ReadCertificate(node_.certificate).value()};
  ProcessSecurity security = Enforced();
  const auto expired = [&](absl::string_view method) {
    return Authorize(FindMethodRule(method), peer, security, absl::Now() + absl::Hours(2));
  };
  constexpr char kRenew[] = "/ballast.v1.Cluster/RenewCertificate";
  EXPECT_TRUE(Authorize(FindMethodRule(kRead), peer, security, absl::Now()).ok());
  EXPECT_TRUE(absl::IsUnavailable(expired(kRead)));
  EXPECT_TRUE(absl::IsUnavailable(expired("/ballast.v1.Cluster/GetSealingKey")));
  EXPECT_TRUE(expired(kRenew).ok());
  peer.certificate->holder.role = Role::kAdministrator;
  EXPECT_TRUE(absl::IsUnauthenticated(expired("/ballast.v1.Cluster/GetTrust")));
  peer.certificate->holder.role = Role::kNode;
  security.revoked = {peer.certificate->holder.id};
  EXPECT_TRUE(IsRevokedError(expired(kRenew)));
}

TEST_F(ProcessSecurityTest, EnforcingEndsTheStreamsOfOtherUsers) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root";
  ProcessSecurity security;
  security.accepts_anyone = true;
  SetProcessSecurity(security);
  TestStream ended(PlainChannelAs(kNobody, server_->port()), kRead);
  TestStream kept(PlainChannel(address()), kRead);
  ASSERT_TRUE(ended.Echoes() && kept.Echoes());
  security.accepts_anyone = false;
  SetProcessSecurity(security);
  EXPECT_TRUE(absl::IsUnavailable(ended.AwaitEnd()));
  EXPECT_TRUE(kept.Echoes());
  const absl::Status later = CallOnce(PlainChannelAs(kNobody, server_->port()), kRead);
  EXPECT_FALSE(IsRetryable(later));
  EXPECT_THAT(std::string(later.message()), HasSubstr("only root and its own user"));
}

TEST_F(ProcessSecurityTest, SilentConnectionsDisplaceOnlyEachOther) {
  TestStream admitted(PlainChannel(address()), kRead);
  ASSERT_TRUE(admitted.Echoes());
  rlimit descriptors = {};
  getrlimit(RLIMIT_NOFILE, &descriptors);
  const size_t limit = std::min<size_t>(kAnonymousConnectionsMax, descriptors.rlim_cur / 16);
  std::vector<OwnedDescriptor> silent;
  while (silent.size() <= limit) silent.emplace_back(ConnectAs(geteuid(), server_->port()));
  char byte = 0;
  EXPECT_EQ(read(silent.front().get(), &byte, 1), 0);
  EXPECT_TRUE(admitted.Echoes());
  EXPECT_EQ(CallOnce(PlainChannel(address()), kRead), absl::OkStatus());
}

TEST_F(ProcessSecurityTest, CallsWithoutACertificateHaveTheirOwnLimit) {
  SetProcessSecurity(Enforced());
  const std::shared_ptr<grpc::Channel> channel = MakeEnrollmentChannel(address(), "");
  std::vector<std::unique_ptr<TestStream>> streams;
  for (int i = 0; i < kAnonymousCallsInFlightMax; ++i) {
    ASSERT_TRUE(streams.emplace_back(std::make_unique<TestStream>(channel, kEnroll))->Echoes());
  }
  const absl::Status refused = CallOnce(channel, kEnroll);
  EXPECT_TRUE(IsRetryable(refused));
  EXPECT_THAT(std::string(refused.message()), HasSubstr("too many requests"));
  EXPECT_EQ(CallOnce(MakeChannel(address()), kRead), absl::OkStatus());
  for (const auto& stream : streams) EXPECT_EQ(stream->Finish(), absl::OkStatus());
  EXPECT_EQ(CallOnce(channel, kEnroll), absl::OkStatus());
}

TEST_F(ProcessSecurityTest, TooManyCallsAreRefusedButConsensusAndHealthAreNot) {
  std::shared_ptr<grpc::Channel> channel;
  std::vector<std::unique_ptr<TestStream>> streams;
  for (int i = 0; i < kCallsInFlightMax; ++i) {
    if (i % kStreamsPerConnectionMax == 0) channel = PlainChannel(address());
    streams.push_back(std::make_unique<TestStream>(channel, kRead));
  }
  while (service_->calls() < kCallsInFlightMax) ASSERT_TRUE(streams.back()->Echoes());
  channel = PlainChannel(address());
  const absl::Status refused = CallOnce(channel, kRead);
  EXPECT_TRUE(IsRetryable(refused));
  EXPECT_THAT(std::string(refused.message()), HasSubstr("too many requests"));
  EXPECT_EQ(CallOnce(channel, kRaft), absl::OkStatus());
  EXPECT_EQ(CallOnce(channel, kHealthCheck), absl::OkStatus());
  for (int i = 0; i < 100; ++i) EXPECT_EQ(streams[i]->Finish(), absl::OkStatus());
  EXPECT_EQ(CallOnce(channel, kRead), absl::OkStatus());
}

TEST_F(ProcessSecurityTest, OversizedMessagesAndMetadataAreRefused) {
  grpc::ChannelArguments unlimited;
  TestStream stream(
      grpc::CreateCustomChannel(address(), grpc::InsecureChannelCredentials(), unlimited), kRead);
  stream.Send(std::string(kMessageBytesMax + 1, 'x'));
  EXPECT_TRUE(absl::IsResourceExhausted(stream.Finish()));
  const int before = service_->calls();
  EXPECT_FALSE(CallOnce(PlainChannel(address()), "/" + std::string(kMetadataBytesMax, 'x')).ok());
  EXPECT_EQ(service_->calls(), before);
}

// Runs in a new process, whose threads are all in a network namespace that has only loopback.
void MoveToAllInterfaces() {
  CHECK(testing::EnterLoopbackNamespace());
  EchoService service({kRead});
  const auto server = GrpcServer::Start("127.0.0.1:7400", {&service}).value();
  const auto second = GrpcServer::Start("127.0.0.1:7401", {}).value();
  TestStream stream(PlainChannel(server->address()), kRead);
  const auto serves = [](const char* at) { return CallOnce(PlainChannel(at), kHealthCheck).ok(); };
  CHECK(stream.Echoes() && !serves("127.0.0.2:7400"));

  std::vector<OwnedDescriptor> taken = ListenOnTcp("127.0.0.3:7401");
  CHECK(absl::IsUnavailable(ListenOnAllInterfaces()));
  CHECK(serves("127.0.0.1:7400") && serves("127.0.0.1:7401") && !serves("127.0.0.2:7400"));

  taken.clear();
  CHECK(ListenOnAllInterfaces().ok() && ListenOnAllInterfaces().ok());
  CHECK(serves("127.0.0.2:7400") && serves("127.0.0.2:7401") && stream.Echoes());
  // An IPv4 peer of a dual-stack socket is still recognized as local.
  ProcessSecurity security;
  security.accepts_anyone = false;
  SetProcessSecurity(security);
  CHECK(CallOnce(PlainChannel("127.0.0.2:7400"), kRead).ok());
  _exit(0);
}

TEST(ListenOnAllInterfacesTest, MovesAllPortsOrNoneAndKeepsConnections) {
  if (!testing::MayCreateNetworkNamespace()) GTEST_SKIP() << "needs a network namespace";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(MoveToAllInterfaces(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
// Calls every method of every service, through a real server, as every kind of caller.
#include <filesystem>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "common/rpc/trust/rpc_roles.h"
#include "google/protobuf/compiler/importer.h"
#include "tests/integration/rpc/other_user.h"
#include "tests/integration/rpc/security_fixture.h"

namespace ballast {
namespace {

using absl::StatusCode;
using Names = std::set<std::string>;

// What each caller may call, as SERVICE.METHOD. This is the specification: do not derive it from
// the table.
Names Parse(absl::string_view text) {
  Names names;
  std::string service;
  for (const absl::string_view word :
       absl::StrSplit(text, absl::ByAnyChar(" \n"), absl::SkipEmpty())) {
    if (word.back() == ':') {
      service = std::string(word.substr(0, word.size() - 1));
    } else {
      names.insert(absl::StrCat(service, ".", word));
    }
  }
  return names;
}

const std::string kWithoutCertificate = "Cluster: GetAuthority Enroll ";
const std::string kClient = kWithoutCertificate + R"(
  ChunkData: CopyChunk GetServerStatus LinkChunks ReadChunk StatChunk WriteChunk WriteSmallChunks
  Master: AbortWrite AllocateChunks Batch BeginUpload BeginWrite CheckBalance CloseSessions
    CommitObject CountCopies DeleteObject FinishPart GetChunks GetGroupClock GetGroupStatus GetMaintenance
    GetObject ListMigrations ListObjects ListParts ListServers ListUploads OpenSessions PutInline
    ReclaimSpace ReportBadReplica SealChunks SetReplication StatObject UpdateMetadata
    GetUsage ListVersions GetHistory GetReplicationBacklog
  Pools: GetPool ListPools Route WatchPool
  ShardControl: GetCluster GetControllerStatus Query Watch
)";
const std::string kNodeAndAdministrator = kClient + R"(
  Cluster: GetRotation GetSealingKey GetTrust ListNodes SetNodeState UpdateNode
  Master: CheckRemoval Explain Fsck ListCopies PlanRebalance RaiseWriteEpoch SetBucketRules
    SetObjectLock AcknowledgeEvents AddEvents FetchEvents GetEventBacklog
    ListDeleted RestoreDeleted FetchPendingKeys AcknowledgePendingKeys
  Membership: ChangeMembers GetMembers
  ChunkServerControl: SendHeartbeat
  ShardControl: Join Leave RegisterChunkServer SetServerLabel SetServerState UpdateSettings
)";
const std::string kNode = kNodeAndAdministrator + R"(
  ChunkServerControl: HeartbeatStream FindStripe
  Cluster: RenewCertificate SetGroupLayout
  Membership: ReadSnapshot
  Migration: FetchCommands FetchShard ReleaseShard
  MinioFiles: AccessMinio DescribeMinio
  NodeDrain: DrainNode
  NodeGroups: EnterGroup SetGroupShards
  RaftTransport: Exchange
  ShardControl: FinishMigrations
)";
const std::string kAdministrator = kNodeAndAdministrator + R"(
  Backup: BeginExport EndExport ReadExport
  Cluster: AdvanceRotation CreateInvitation IssueCertificate RevokePrincipal SetSecurityMode
  Master: ConfirmGroupClock
    FreeDoomed MoveReplicas PurgeQuarantined ReleaseLossBreaker StartRebalance StopRebalance
  Pools: CreatePool DeletePool PutPoolServer RemovePoolServer
  ShardControl: CancelMove Move SetGroupWeight
)";
const std::string kAnyPlainText = kNode + kAdministrator;
const std::string kLocalUser =
    kAnyPlainText +
    "Cluster: GetLocalCredentials NodeDisks: AddDisk FileHolds: BeginHold RenewHold";

constexpr char kReflection[] = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
constexpr char kUnlisted[] = "/ballast.v1.Master/NotInTheTable";

// SERVICE.METHOD to path. Read from the sources, so that a new file cannot be forgotten.
std::map<std::string, std::string> AllMethods() {
  google::protobuf::compiler::DiskSourceTree tree;
  tree.MapPath("", ".");
  google::protobuf::compiler::SourceTreeDescriptorDatabase sources(&tree);
  std::map<std::string, std::string> methods;
  for (const auto& entry : std::filesystem::recursive_directory_iterator("protos")) {
    if (entry.path().extension() != ".proto") continue;
    google::protobuf::FileDescriptorProto file;
    CHECK(sources.FindFileByName(entry.path().string(), &file));
    if (file.package() != "ballast.v1") continue;  // tests/e2e/admin has the services of gateway/
    for (const auto& service : file.service()) {
      for (const auto& method : service.method()) {
        methods[absl::StrCat(service.name(), ".", method.name())] =
            absl::StrCat("/", file.package(), ".", service.name(), "/", method.name());
      }
    }
  }
  return methods;
}

class RoleMatrixTest : public SecurityFixture {
 protected:
  RoleMatrixTest() {
    std::vector<std::string> paths = {kUnlisted};
    for (const auto& [name, path] : methods_) paths.push_back(path);
    SetProcessSecurity(Enforced());
    Serve(std::move(paths));
  }

  // The methods in `allowed` reach their handlers; all others fail with `refusal`, and do not.
  void Expect(const std::shared_ptr<grpc::Channel>& channel, const std::string& allowed,
              StatusCode refusal) {
    const Names names = Parse(allowed);
    for (const auto& [name, path] : methods_) {
      const int before = service_->calls();
      const absl::Status status = CallOnce(channel, path);
      EXPECT_EQ(status.code(), names.contains(name) ? StatusCode::kOk : refusal)
          << name << ": " << status;
      EXPECT_EQ(service_->calls() - before, names.contains(name) ? 1 : 0) << name;
    }
    const int before = service_->calls();
    EXPECT_FALSE(CallOnce(channel, kUnlisted).ok());
    EXPECT_EQ(service_->calls(), before);
    EXPECT_EQ(TestStream(channel, kReflection).Finish().ok(), names.contains("Master.GetObject"));
    EXPECT_EQ(CallOnce(channel, kHealthCheck).ok(), refusal != StatusCode::kUnavailable);
  }

  std::shared_ptr<grpc::Channel> As(Role role, absl::Duration valid = absl::Hours(1)) {
    return TlsChannel(address(), authority_.Issue(role, "caller", valid));
  }

  const std::map<std::string, std::string> methods_ = AllMethods();
};

TEST_F(RoleMatrixTest, TheTableAndTheSpecificationHaveExactlyTheMethodsThatExist) {
  Names names;
  std::multiset<std::string> paths;
  for (const auto& [name, path] : methods_) {
    names.insert(name);
    paths.insert(path);
  }
  std::multiset<std::string> rows;
  for (const MethodRule& rule : MethodRules()) {
    if (!absl::StartsWith(rule.path, "/grpc.")) rows.emplace(rule.path);
  }
  EXPECT_EQ(rows, paths);
  EXPECT_EQ(Parse(kLocalUser), names);
}

TEST_F(RoleMatrixTest, Client) {
  Expect(As(Role::kClient), kClient, StatusCode::kPermissionDenied);
}

TEST_F(RoleMatrixTest, Node) { Expect(As(Role::kNode), kNode, StatusCode::kPermissionDenied); }

TEST_F(RoleMatrixTest, Administrator) {
  Expect(As(Role::kAdministrator), kAdministrator, StatusCode::kPermissionDenied);
}

TEST_F(RoleMatrixTest, NoCertificate) {
  for (const std::string& authority : {authority_.certificate(), std::string()}) {
    Expect(MakeEnrollmentChannel(address(), authority), kWithoutCertificate,
           StatusCode::kUnauthenticated);
  }
}

TEST_F(RoleMatrixTest, RevokedCertificate) {
  ProcessSecurity security = Enforced();
  security.revoked = {"caller"};
  SetProcessSecurity(security);
  Expect(As(Role::kAdministrator), kWithoutCertificate, StatusCode::kUnauthenticated);
}

TEST_F(RoleMatrixTest, ExpiredCertificate) {
  Expect(As(Role::kAdministrator, -absl::Minutes(1)), "", StatusCode::kUnavailable);
}

TEST_F(RoleMatrixTest, ForeignCertificate) {
  security::Credentials foreign = TestAuthority().Issue(Role::kAdministrator, "caller");
  foreign.authority = authority_.certificate();
  Expect(TlsChannel(address(), foreign), "", StatusCode::kUnavailable);
}

TEST_F(RoleMatrixTest, PlainTextFromTheServersUser) {
  Expect(PlainChannel(address()), kLocalUser, StatusCode::kPermissionDenied);
}

TEST_F(RoleMatrixTest, PlainTextFromAnotherUser) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root";
  Expect(PlainChannelAs(kNobody, server_->port()), "", StatusCode::kUnauthenticated);
}

TEST_F(RoleMatrixTest, PlainTextFromAnotherUserInAnOpenCluster) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root";
  ProcessSecurity security;
  security.accepts_anyone = true;
  SetProcessSecurity(security);
  Expect(PlainChannelAs(kNobody, server_->port()), kAnyPlainText, StatusCode::kPermissionDenied);
}

TEST_F(RoleMatrixTest, PlainTextFromAnotherUserByDefault) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root";
  SetProcessSecurity({});
  Expect(PlainChannelAs(kNobody, server_->port()), "", StatusCode::kUnauthenticated);
}

}  // namespace
}  // namespace ballast

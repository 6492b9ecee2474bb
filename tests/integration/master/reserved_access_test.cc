// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/integration/master/service_fixture.h"
#include "tests/integration/rpc/security_fixture.h"

// What role client may do below .ballast/.

namespace ballast::master {
namespace {

class ReservedAccessTest : public ServiceFixture {
 protected:
  using MasterStub = v1::Master::Stub;
  static constexpr char kSecret[] = ".ballast/access_keys/admin";
  static constexpr char kBucket[] = ".ballast/s3/buckets/b";

  void SetUp() override {
    Start();
    for (const char* key : {"-", kSecret, ".ballast/access_keys/other", kBucket, "z"}) {
      ASSERT_TRUE(Put(key, "value").ok());
    }
    ProcessSecurity security;
    security.credentials = authority_.Issue(Role::kNode, "server");
    SetProcessSecurity(security);
    Become(Role::kClient);
  }
  void TearDown() override { SetProcessSecurity({}); }

  void Become(Role role) {
    stub_ = v1::Master::NewStub(TlsChannel(server_->address(), authority_.Issue(role, "caller")));
  }

  template <typename Request, typename Response>
  bool IsDenied(grpc::Status (MasterStub::*method)(grpc::ClientContext*, const Request&, Response*),
                const Request& request) {
    Response response;
    return absl::IsPermissionDenied(Call(method, request, &response));
  }

  // A well-formed request.
  template <typename Request>
  Request For(const std::string& key) {
    Request request;
    request.set_key(key);
    if constexpr (requires { request.request(); })
      Identify(ShardOf(key), request.mutable_request());
    if constexpr (requires { request.wanted_replicas(); }) request.set_wanted_replicas(1);
    if constexpr (requires { request.chunk_bytes(); }) request.set_chunk_bytes(100);
    if constexpr (requires { request.count(); }) request.set_count(1);
    if constexpr (requires { request.generation(); }) request.set_generation(1);
    if constexpr (requires { request.draft_id(); }) request.set_draft_id(sessions_[ShardOf(key)]);
    if constexpr (std::is_same_v<Request, v1::ListPartsRequest>) {
      request.set_upload_id(sessions_[ShardOf(key)]);
    }
    return request;
  }

  template <typename Request>
  bool IsDeniedInBatch(Request* (v1::BatchRequest::Operation::*field)(), const std::string& key) {
    v1::BatchRequest batch;
    batch.add_operations()->mutable_stat_object()->set_key("z");
    *(batch.add_operations()->*field)() = For<Request>(key);
    return IsDenied(&MasterStub::Batch, batch);
  }

  std::vector<bool> ReadsDenied(const std::string& key) {
    using Operation = v1::BatchRequest::Operation;
    v1::ListObjectsRequest objects;
    objects.set_prefix(key);
    v1::ListVersionsRequest versions;
    versions.set_prefix(key);
    v1::ListUploadsRequest uploads;
    uploads.set_prefix(key);
    return {IsDenied(&MasterStub::StatObject, For<v1::StatObjectRequest>(key)),
            IsDenied(&MasterStub::GetObject, For<v1::GetObjectRequest>(key)),
            IsDenied(&MasterStub::GetChunks, For<v1::GetChunksRequest>(key)),
            IsDenied(&MasterStub::ListParts, For<v1::ListPartsRequest>(key)),
            IsDenied(&MasterStub::ListObjects, objects),
            IsDenied(&MasterStub::ListVersions, versions),
            IsDenied(&MasterStub::ListUploads, uploads),
            IsDeniedInBatch(&Operation::mutable_get_object, key),
            IsDeniedInBatch(&Operation::mutable_stat_object, key)};
  }

  std::vector<bool> ChangesDenied(const std::string& key) {
    using Operation = v1::BatchRequest::Operation;
    return {IsDenied(&MasterStub::PutInline, For<v1::PutInlineRequest>(key)),
            IsDenied(&MasterStub::DeleteObject, For<v1::DeleteObjectRequest>(key)),
            IsDenied(&MasterStub::BeginWrite, For<v1::BeginWriteRequest>(key)),
            IsDenied(&MasterStub::BeginUpload, For<v1::BeginUploadRequest>(key)),
            IsDenied(&MasterStub::CommitObject, For<v1::CommitObjectRequest>(key)),
            IsDenied(&MasterStub::SetReplication, For<v1::SetReplicationRequest>(key)),
            IsDenied(&MasterStub::UpdateMetadata, For<v1::UpdateMetadataRequest>(key)),
            IsDeniedInBatch(&Operation::mutable_put_inline, key),
            IsDeniedInBatch(&Operation::mutable_delete_object, key),
            IsDeniedInBatch(&Operation::mutable_begin_write, key),
            IsDeniedInBatch(&Operation::mutable_commit_object, key),
            IsDeniedInBatch(&Operation::mutable_set_replication, key)};
  }

  std::vector<std::string> ListAll(const std::string& prefix, const std::string& delimiter,
                                   uint32_t limit) {
    v1::ListObjectsRequest request;
    request.set_prefix(prefix);
    request.set_delimiter(delimiter);
    request.set_limit(limit);
    std::vector<std::string> keys;
    for (v1::ListObjectsResponse page; Call(&MasterStub::ListObjects, request, &page).ok();) {
      for (const v1::ObjectInfo& object : page.objects()) keys.push_back(object.key());
      if (!page.more() || page.objects().empty()) break;
      request.set_start_after(keys.back());
    }
    return keys;
  }

  const TestAuthority authority_{};
};

TEST_F(ReservedAccessTest, AClientReadsNoAccessKeyAndChangesNoSystemObject) {
  using ::testing::Each;
  EXPECT_THAT(ReadsDenied(kSecret), Each(true));
  EXPECT_THAT(ReadsDenied(kBucket), Each(false));
  EXPECT_THAT(ChangesDenied(kSecret), Each(true));
  EXPECT_THAT(ChangesDenied(kBucket), Each(true));
  EXPECT_THAT(ChangesDenied(".ballast"), Each(false));
  for (const Role role : {Role::kNode, Role::kAdministrator}) {
    Become(role);
    EXPECT_THAT(ReadsDenied(kSecret), Each(false));
    EXPECT_THAT(ChangesDenied(kSecret), Each(false));
  }
}

TEST_F(ReservedAccessTest, AClientMayNotBypassGovernanceRetention) {
  auto removal = For<v1::DeleteObjectRequest>("z");
  removal.set_bypass_governance(true);
  v1::BatchRequest batch;
  *batch.add_operations()->mutable_delete_object() = removal;
  EXPECT_TRUE(IsDenied(&MasterStub::DeleteObject, removal));
  EXPECT_TRUE(IsDenied(&MasterStub::Batch, batch));
  Become(Role::kAdministrator);
  EXPECT_FALSE(IsDenied(&MasterStub::DeleteObject, removal));
}

TEST_F(ReservedAccessTest, AClientsVersionListingLeavesOutAccessKeys) {
  v1::ListVersionsRequest request;
  request.set_prefix(".ballast/");
  request.set_start_after(kSecret);
  request.set_after_version_id(UINT64_MAX);
  v1::ListVersionsResponse page;
  ASSERT_TRUE(Call(&MasterStub::ListVersions, request, &page).ok());
  ASSERT_EQ(page.objects_size(), 1);
  EXPECT_EQ(page.objects(0).key(), kBucket);
}

TEST_F(ReservedAccessTest, AClientsListingsLeaveOutAccessKeys) {
  for (const uint32_t limit : {1, 2, 3, 1000}) {
    EXPECT_THAT(ListAll("", "", limit), ::testing::ElementsAre("-", kBucket, "z"));
    EXPECT_THAT(ListAll(".ballast/", "/", limit), ::testing::ElementsAre(".ballast/s3/"));
    EXPECT_THAT(ListAll(".ballast/a", "d", limit), ::testing::IsEmpty());
  }
  Become(Role::kNode);
  EXPECT_EQ(ListAll("", "", 2).size(), 5U);
}

}  // namespace
}  // namespace ballast::master

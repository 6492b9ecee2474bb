// SPDX-License-Identifier: Apache-2.0
// The ids that imported versions and delete markers keep from another store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "catalog/protocol/version_ids.h"
#include "client/object/versions.h"
#include "s3/events/delivery_round.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

constexpr char kOld[] = "5f1e0c52-7a0d-4c1b-9e57-000000000001";
constexpr char kNew[] = "3HL4kqtJlcpXroDTDmJ.rmSpXd3dIbr_";
constexpr char kMarker[] = "5f1e0c52-7a0d-4c1b-9e57-000000000003";

Headers Imported(const std::string& id) {
  return {{"x-amz-ballast-modified-ms", "5000"}, {"x-amz-version-id", id}};
}

std::string IdOf(const Reply& reply) { return reply.Header("x-amz-version-id"); }

class KeptIdsTest : public testing::Test {
 protected:
  void SetUp() override {
    root_.Put(bucket_, "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
    ASSERT_EQ(IdOf(root_.Put(key_, "old", Imported(kOld)).Must()), kOld);
    ASSERT_EQ(IdOf(root_.Put(key_, std::string(5000, 'n'), Imported(kNew)).Must()), kNew);
    ASSERT_EQ(IdOf(root_.Delete(key_, Imported(kMarker)).Must()), kMarker);
  }

  std::string At(const std::string& id) const { return key_ + "?versionId=" + id; }
  std::vector<std::string> Listed(const Actor& caller, const std::string& query = "") const {
    return caller.Get(bucket_ + "?versions&prefix=k" + query).XmlAll("VersionId");
  }
  Reply DeleteInBatch(const Actor& caller, const std::string& id) const {
    return caller.Post(bucket_ + "?delete", "<Delete><Object><Key>k</Key><VersionId>" + id +
                                                "</VersionId></Object></Delete>");
  }

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
  const std::string name_ = UniqueName("kept");
  const std::string bucket_ = "/" + name_;
  const std::string key_ = bucket_ + "/k";
};

TEST(KeptIdFormatTest, IsFrozen) {
  EXPECT_EQ(s3::EncodeKeptId(kOld), "c742aa52963990d3 5f1e0c52-7a0d-4c1b-9e57-000000000001");
}

TEST_F(KeptIdsTest, EveryRequestTakesAndShowsThem) {
  EXPECT_THAT(Listed(root_), ElementsAre(kMarker, kNew, kOld));
  const std::string next = root_.Get(bucket_ + "?versions&max-keys=2").Xml("NextVersionIdMarker");
  const std::string after = "&key-marker=k&version-id-marker=";
  EXPECT_THAT(Listed(root_, after + kNew), ElementsAre(kOld));
  EXPECT_EQ(IdOf(root_.Get(key_)), kMarker);
  EXPECT_EQ(root_.Get(At(kMarker)).code, "MethodNotAllowed");
  EXPECT_EQ(root_.Get(At(kOld)).body, "old");
  EXPECT_EQ(DeleteInBatch(root_, kMarker).Xml("DeleteMarkerVersionId"), kMarker);
  for (const auto& [target, id] :
       {std::pair(At(kOld) + "&", +kOld), std::pair(key_ + "?", +kNew)}) {
    for (const Reply& reply :
         {root_.Head(target + "partNumber=1"), root_.Get(target + "acl"),
          root_.Get(target + "tagging"), root_.Delete(target + "tagging"),
          root_.Put(target + "acl", "", {{"x-amz-acl", "private"}}),
          root_.Get(target + "attributes", {{"x-amz-object-attributes", "ETag"}}),
          root_.Put(target + "legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")}) {
      EXPECT_EQ(IdOf(reply.Must()), id) << reply;
    }
  }
  const Reply copy = root_.Put(key_, "", {{"x-amz-copy-source", At(kOld)}}).Must();
  EXPECT_EQ(copy.Header("x-amz-copy-source-version-id"), kOld);
  EXPECT_EQ(IdOf(root_.Delete(At(kNew)).Must()), kNew);
  EXPECT_EQ(root_.Get(At(kNew)).code, "NoSuchVersion");
  EXPECT_THAT(Listed(root_), ElementsAre(SizeIs(16), kOld));
  EXPECT_THAT(Listed(root_, after + next), ElementsAre(kOld));
}

TEST_F(KeptIdsTest, ARepeatedRewindRecognizesItsCopy) {
  store_.Admin("SetUndoWindow", {{"bucket", name_}, {"window", "0"}});  // it forgets the marker
  root_.Delete(At(kMarker)).Must();
  root_.Put(key_, "later").Must();
  for (const int restored : {1, 0}) {
    const Json events = store_.Admin("Rewind", {{"target", name_}, {"to_unix_ms", 6000}});
    EXPECT_EQ(events.back().at("result").at("restored"), restored);
  }
}

TEST_F(KeptIdsTest, NobodyDuplicatesOneAndAWriterForgesNone) {
  EXPECT_THAT(IdOf(root_.Put(key_, "again", Imported(kMarker)).Must()), SizeIs(16));
  EXPECT_THAT(IdOf(root_.Delete(key_, Imported(kOld)).Must()), SizeIs(16));
  EXPECT_EQ(root_.Get(At(kOld)).body, "old");

  const Actor writer =
      store_.AddUser(name_, R"({"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]})");
  writer.Delete(At(kOld)).Must();
  EXPECT_EQ(writer.Put(key_, "", Imported(kOld)).code, "AccessDenied");
  EXPECT_EQ(writer.Delete(key_, Imported(kOld)).code, "AccessDenied");
  writer.Put(key_, "", {{"x-amz-version-id", kOld}, {s3::kKeptIdName, s3::EncodeKeptId(kOld)}})
      .Must();
  client::PutOptions native;
  native.metadata.emplace_back(s3::kKeptIdName, s3::EncodeKeptId(kOld));
  const auto original =
      client::Versions(store_.client()).Stat(name_ + "/k", s3::ReadVersionId(kNew));
  const auto bytes = store_.client().OpenSource(original.value());
  ASSERT_TRUE(store_.client().Put(name_ + "/k", *bytes.value(), native).ok());
  EXPECT_EQ(root_.Get(At(kOld)).code, "NoSuchVersion");
}

TEST_F(KeptIdsTest, PoliciesSeeThemAndAVersionHasNoSecondName) {
  const Actor user = store_.AddUser(name_, std::string(R"({"Statement":[
      {"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:DeleteObject"],"Resource":"*"},
      {"Effect":"Deny","Action":["s3:GetObjectVersion","s3:DeleteObjectVersion"],"Resource":"*",
       "Condition":{"StringEquals":{"s3:versionid":")") +
                                               kOld + R"("}}}]})");
  store_.Admin("UpdateUser", {{"name", name_}, {"minio_rules", true}});
  EXPECT_TRUE(user.Get(At(kNew)).ok());  // as in MinIO, without the right to list
  EXPECT_EQ(user.Get(At(kOld)).code, "AccessDenied");
  EXPECT_EQ(user.Put(key_, "", {{"x-amz-copy-source", At(kOld)}}).code, "AccessDenied");
  EXPECT_EQ(DeleteInBatch(user, kOld).Xml("Code"), "AccessDenied");
  const v1::ObjectInfo old =
      client::Versions(store_.client()).Stat(name_ + "/k", s3::ReadVersionId(kOld)).value();
  for (const uint64_t number : {old.generation(), old.version_id()})
    EXPECT_EQ(root_.Get(At(VersionIdText(number))).code, "NoSuchVersion");
}

TEST_F(KeptIdsTest, EventsShowThem) {
  v1::FetchEventsRequest request;
  request.set_caller(1);
  request.mutable_watch()->set_prefix(name_ + "/");
  const auto fetch = [&] {
    return store_.client()
        .metadata()
        .AskGroups<v1::FetchEventsResponse>(request, {})
        .value()
        .begin()
        ->second;
  };
  request.mutable_watch()->set_position(fetch().watch_position());
  root_.Delete(At(kOld)).Must();
  root_.Put(bucket_ + "/a", "", Imported(kOld)).Must();
  root_.Delete(bucket_ + "/b", Imported(kOld)).Must();
  const v1::FetchEventsResponse response = fetch();
  EXPECT_EQ(response.events_size(), 3);
  for (const v1::Event& event : response.events())
    EXPECT_THAT(s3::EventBody(event, "", /*aws_format=*/false), HasSubstr(kOld));
}

TEST_F(KeptIdsTest, TheySurviveUndoARestartAndReplication) {
  for (const char* id : {kMarker, kOld, kNew}) root_.Delete(At(id)).Must();
  store_.Admin("Undelete", {{"target", name_}, {"all_versions", true}});
  root_.Delete(key_, Imported(kMarker)).Must();
  store_.Stop();
  store_.Start();
  ASSERT_THAT(Listed(root_), ElementsAre(kMarker, kNew, kOld));
  EXPECT_EQ(root_.Get(At(kOld)).body, "old");

  TestStore copy;
  const Actor there = copy.Root();
  const Json settings = {{"url", copy.url()},
                         {"access_key_id", there.key_id},
                         {"secret_access_key", there.secret},
                         {"allow_plaintext", true}};
  store_.Admin("AddDestination", {{"name", name_}, {"settings", settings}});
  store_.Admin("AddReplication",
               {{"all", true}, {"destination", name_}, {"permanent_deletes", true}});
  ASSERT_TRUE(Eventually([&] { return Listed(there).size() == 3; }));
  EXPECT_EQ(Listed(there), Listed(root_));
  root_.Delete(At(kMarker)).Must();
  EXPECT_TRUE(Eventually([&] { return IdOf(there.Head(key_)) == kNew; }));

  // The copy learns of a deletion and of its undoing at once.
  copy.Stop();
  for (const char* id : {kOld, kNew}) root_.Delete(At(id)).Must();
  store_.Admin("Undelete", {{"target", name_}});
  ASSERT_THAT(Listed(root_), ElementsAre(kNew));
  copy.Start();
  ASSERT_TRUE(Eventually([&] {
    return store_.Admin("WaitForReplication", {{"wait_ms", 5000}}).at("complete").get<bool>();
  }));
  EXPECT_THAT(Listed(there), ElementsAre(kNew));
}

}  // namespace
}  // namespace ballast::harness

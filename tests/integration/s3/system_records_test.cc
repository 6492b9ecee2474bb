// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string RandomLetters(size_t count) {
  Rng rng(1);
  std::string text(count, ' ');
  for (char& letter : text) letter = static_cast<char>('#' + rng.Below(57));
  return text;
}

class SystemRecordsTest : public ::testing::Test {
 protected:
  static constexpr char kDenyReads[] =
      R"({"Statement":[{"Effect":"Deny","Action":"s3:GetObject","Resource":"*"}]})";

  void TearDown() override {
    const auto objects = records_.List().value();
    for (const auto& [key, object] : objects) {
      EXPECT_NE(client::KindOfRecord(key), nullptr) << key << " has no row in kinds.cc";
    }
  }

  // As version 1.0 writes.
  void PutRaw(const std::string& key, const std::string& bytes) {
    ASSERT_TRUE(store_.client().Put(key, *client::MakeStringSource(bytes), {}).ok());
  }
  std::string Raw(const std::string& key) {
    return client::FetchRecord(store_.client(), key, nullptr).value().bytes;
  }
  Json Body(const std::string& key) { return Json::parse(records_.Read(key).value().text); }
  bool IsInline(const std::string& key) { return store_.client().Stat(key).value().is_inline(); }
  std::string Findings() { return store_.Admin("GetStatus").at("findings").dump(); }

  // A user whom only the policy of a group keeps from reading.
  Actor AddRestrictedUser() {
    root_.Put("/photos").Must();
    root_.Put("/photos/a", "content").Must();
    Actor user = store_.AddUser("alice");
    store_.Admin("PutNamedPolicy", {{"name", "deny"}, {"policy", kDenyReads}});
    store_.Admin("PutUserGroup",
                 {{"name", "staff"}, {"create", true}, {"add_members", Json::array({"alice"})}});
    store_.Admin("AttachPolicies", {{"user", "alice"}, {"attach", Json::array({"readwrite"})}});
    user.Get("/photos/a").Must();
    store_.Admin("AttachPolicies", {{"group", "staff"}, {"attach", Json::array({"deny"})}});
    return user;
  }

  TestStore store_;
  const Actor root_ = store_.Root();
  const client::Records records_{store_.client()};
};

TEST_F(SystemRecordsTest, EveryKindIsInTheMetadataUpToItsLimit) {
  store_.Admin("UpdateSettings", {{"inline_bytes", 0}});
  for (const client::RecordKind& kind : client::RecordKinds()) {
    const std::string key = kind.prefix() + (kind.path.back() == '/' ? "name" : "");
    SCOPED_TRACE(key);
    std::string text(kind.bytes_max, 'x');
    if (kind.path == "s3/deleted_buckets/" || kind.path == "s3/lifecycle_clock") {
      EXPECT_TRUE(
          records_.Store(key, text, std::nullopt).ok());  // lifecycle may replace it at once
      continue;
    }
    ASSERT_TRUE(records_.Store(key, text, std::nullopt).ok());
    EXPECT_TRUE(IsInline(key));
    EXPECT_TRUE(absl::IsInvalidArgument(
        records_.Store(key, text + std::string(200, 'x'), std::nullopt).status()));
    EXPECT_TRUE(records_.Read(key).value().text == text);
  }
}

TEST_F(SystemRecordsTest, ABackupFirstMovesRecordsOutOfChunks) {
  const std::string key = ".ballast/s3/buckets/old";
  const std::string text = Json{{"cors", std::string(100'000, ' ')}}.dump();
  PutRaw(key, text);
  store_.Admin("Backup");
  EXPECT_TRUE(IsInline(key));
  EXPECT_TRUE(Raw(key) == text);
}

TEST_F(SystemRecordsTest, TheLargestBucketOfVersion1MovesIntoTheMetadata) {
  const std::string key = ".ballast/s3/buckets/old";
  root_.Put("/old").Must();
  Json record = Body(key);
  record["cors"] = "";
  record["cors"] = RandomLetters(MiB(1) - record.dump().size());
  PutRaw(key, record.dump());
  store_.Admin("Backup");
  EXPECT_TRUE(IsInline(key));
  EXPECT_TRUE(records_.Read(key).value().text == record.dump());
  store_.Admin("SetQuota", {{"bucket", "old"}, {"quota_bytes", 1000}});
  EXPECT_TRUE(IsInline(key));
  EXPECT_THAT(Findings(), Not(HasSubstr("too large for backups")));
}

TEST_F(SystemRecordsTest, ARecordThatCompressionCannotFitStillWorksAndIsReported) {
  const std::string key = ".ballast/s3/destinations/large";
  const Json record = {{"future", RandomLetters(KiB(1500))}};
  ASSERT_TRUE(records_.Write(key, record, 0).ok());
  EXPECT_TRUE(records_.Read(key).value().text == record.dump());
  EXPECT_EQ(client::MigrateRecords(store_.client(), nullptr).value(), 0u);
  EXPECT_TRUE(
      Eventually([&] { return Findings().find("too large for backups") != std::string::npos; }));
}

TEST(CompressedRecordTest, TheDocumentedExampleOpensAndDamageIsDetected) {
  const std::string stream("\x78\x9c\xab\xae\x05\x00\x01\x75\x00\xf9", 10);
  EXPECT_EQ(client::DecodeEnvelope("ballast-record 12 zlib 2\n" + stream).value().body, "{}");
  for (const std::string& rest : {"1\n" + stream, "3\n" + stream, "99999999999\n" + stream,
                                  "2\n" + stream.substr(0, 9), std::string("2")}) {
    EXPECT_TRUE(
        absl::IsDataLoss(client::DecodeEnvelope("ballast-record 12 zlib " + rest).status()));
  }
  const std::string newer = client::CompressRecord("ballast-record 99\n{}").value();
  EXPECT_EQ(client::DecodeEnvelope(newer).value().level, 99u);
}

TEST_F(SystemRecordsTest, UnknownFieldsSurviveChangesWrappingAndUndelete) {
  root_.Put("/photos").Must();
  store_.AddUser("alice");
  const std::string bucket = ".ballast/s3/buckets/photos";
  const std::string user = ".ballast/s3/users/alice";
  for (const std::string& key : {bucket, user}) {
    Json record = Body(key);
    client::FieldsOf(record)["future"] = 7;
    PutRaw(key, record.dump());
  }
  store_.Admin("AttachPolicies", {{"user", "alice"}, {"attach", Json::array({"readwrite"})}});
  EXPECT_EQ(Body(user)["extended"]["future"], 7);
  store_.Admin("AttachPolicies", {{"user", "alice"}, {"detach_others", true}});
  EXPECT_THAT(Raw(user), HasSubstr(R"("future":7)"));
  EXPECT_THAT(Raw(user), Not(HasSubstr("readwrite")));
  store_.Admin("SetQuota", {{"bucket", "photos"}, {"quota_bytes", 1000}});
  root_.Delete("/photos").Must();
  store_.Admin("Undelete", {{"target", "photos"}, {"since_unix_ms", 1}});
  EXPECT_EQ(Body(bucket)["future"], 7);
}

TEST_F(SystemRecordsTest, EveryRecordThatGrantsOrDeniesIsClosedToReleasesBefore11) {
  const Actor alice = AddRestrictedUser();
  for (const std::string& path :
       std::vector<std::string>{"s3/policies/deny", "s3/groups/staff", "s3/users/alice",
                                "access_keys/" + alice.key_id, "s3/buckets/photos"}) {
    EXPECT_THAT(Raw(".ballast/" + path), ::testing::StartsWith("ballast-record 13\n{")) << path;
  }
  EXPECT_EQ(Body(".ballast/s3/users/alice")["extended"]["policies"], Json::array({"readwrite"}));
}

TEST_F(SystemRecordsTest, ABucketWithFieldsInArraysIsReadAndThenWrittenWithout) {
  const std::string key = ".ballast/s3/buckets/old";
  PutRaw(key, R"({"public_read":[[true]],"quota_bytes":[5000]})");
  root_
      .Put("/old?versioning",
           "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      .Must();
  EXPECT_EQ(Body(key)["public_read"], true);
  EXPECT_EQ(Body(key)["quota_bytes"], 5000);
}

TEST_F(SystemRecordsTest, ARecordOfAHigherLevelIsNeitherReadNorReplaced) {
  const std::string key = ".ballast/s3/buckets/photos";
  Json record = Json::object();
  client::RequireLevel(record, 14);
  ASSERT_TRUE(records_.Write(key, record, 0).ok());
  EXPECT_EQ(Raw(key), "ballast-record 14\n{\"needs_level\":14}");
  root_.Get("/photos").Must();
  client::RequireLevel(record, 999);
  EXPECT_THAT(records_.Write(key + "2", record, 0).message(), HasSubstr("feature level 999"));

  PutRaw(key, "ballast-record 999\n{}");
  EXPECT_FALSE(root_.Get("/photos").ok());
  EXPECT_FALSE(root_.Put("/photos").ok());
  EXPECT_FALSE(records_.Store(key, "{}", std::nullopt).ok());
  EXPECT_EQ(root_.Admin("ResetRecord", {{"key", key}}).code, "FAILED_PRECONDITION");
  EXPECT_EQ(root_.Get("/").Must().Xml("Name"), "photos");
  root_.Admin("ListBuckets").Must();
  EXPECT_EQ(Raw(key), "ballast-record 999\n{}");
}

TEST_F(SystemRecordsTest, ADamagedRecordAndItsResetGrantNothingAndStopNoListing) {
  const Actor alice = AddRestrictedUser();
  const Actor bob = store_.AddUser("bob");
  root_.Put("/other").Must();
  for (const std::string& path :
       std::vector<std::string>{"s3/policies/deny", "s3/groups/staff", "s3/users/alice",
                                "access_keys/" + alice.key_id, "s3/buckets/photos"}) {
    SCOPED_TRACE(path);
    const std::string key = ".ballast/" + path;
    EXPECT_EQ(root_.Admin("ResetRecord", {{"key", key}}).code, "FAILED_PRECONDITION");
    const std::string sound = Raw(key);
    PutRaw(key, R"({"created_unix_ms":"yesterday"})");
    EXPECT_FALSE(alice.Get("/photos/a").ok());
    root_.Get("/").Must();
    bob.Get("/").Must();
    root_.Put("/other/a").Must();
    for (const char* method :
         {"ListBuckets", "ListUsers", "ListKeys", "ListUserGroups", "ListNamedPolicies",
          "ListViews", "ListSnapshots", "ListDeletedBuckets"}) {
      EXPECT_EQ(root_.Admin(method).code, "") << method;
    }
    ASSERT_TRUE(Eventually([&] { return Findings().find(key) != std::string::npos; }));
    store_.Admin("ResetRecord", {{"key", key}});
    EXPECT_THAT(Findings(), Not(HasSubstr(key)));
    EXPECT_EQ(alice.Get("/photos/a").status, 403);
    PutRaw(key, sound);
  }
  EXPECT_EQ(root_.Admin("ResetRecord", {{"key", "photos/a"}}).code, "INVALID_ARGUMENT");
}

TEST_F(SystemRecordsTest, AStandbyLosesNoDenialWithAnUnreadableRecordOnEitherSide) {
  const Actor alice = AddRestrictedUser();
  const Actor bob =
      store_.AddUser("bob", R"({"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]})");
  for (const std::string name : {"first", "second"}) {
    root_.Put("/" + name).Must();
    root_
        .Put(
            "/" + name + "?policy",
            R"({"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::)" +
                name + R"(/*"}]})")
        .Must();
  }
  TestStore copy;
  const Json settings = {{"url", copy.url()},
                         {"access_key_id", copy.Root().key_id},
                         {"secret_access_key", copy.Root().secret}};
  store_.Admin("AddDestination", {{"name", "copy"}, {"settings", settings}});
  store_.Admin("AddReplication", {{"all", true}, {"destination", "copy"}});
  const auto has_arrived = [&] {
    return store_.Admin("WaitForReplication", {{"wait_ms", 5000}}).at("complete").get<bool>();
  };
  ASSERT_TRUE(Eventually(has_arrived));
  PutRaw(".ballast/s3/policies/deny", "damaged");
  PutRaw(".ballast/s3/buckets/first", "damaged");
  ASSERT_TRUE(Eventually([&] {
    return store_.Admin("GetReplication").dump().find("bucket 'first' is left out") !=
           std::string::npos;
  }));
  ASSERT_TRUE(client::Records(copy.client(), "s3/standby/entries")
                  .Store("bucket/second", "damaged", std::nullopt)
                  .ok());
  copy.Admin("PromoteCopy");
  EXPECT_THAT(copy.Admin("GetNamedPolicy", {{"name", "deny"}}).dump(), HasSubstr("Deny"));
  EXPECT_EQ(alice.At(copy).Get("/photos/a").status, 403);
  bob.At(copy).Put("/photos/b").Must();
  EXPECT_EQ(bob.At(copy).Put("/first/b").status, 403);
  EXPECT_EQ(bob.At(copy).Put("/second/b").status, 403);
}

TEST_F(SystemRecordsTest, AStandbyGetsLaterDeniesOfAnExcludedBucketThatHasAClaim) {
  const Actor bob =
      store_.AddUser("bob", R"({"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]})");
  for (const char* target : {"/claimed", "/claimed/deny", "/claimed/open", "/unclaimed"})
    root_.Put(target).Must();
  TestStore copy;
  const Json settings = {{"url", copy.url()},
                         {"access_key_id", copy.Root().key_id},
                         {"secret_access_key", copy.Root().secret}};
  store_.Admin("AddDestination", {{"name", "copy"}, {"settings", settings}});
  store_.Admin("AddReplication", {{"all", true}, {"destination", "copy"}});
  const auto has_arrived = [&] {
    return store_.Admin("WaitForReplication", {{"wait_ms", 5000}}).at("complete").get<bool>();
  };
  ASSERT_TRUE(Eventually(has_arrived));
  for (const char* name : {"claimed", "unclaimed"})
    store_.Admin("RemoveReplication", {{"bucket", name}, {"destination", "copy"}});
  ASSERT_TRUE(client::Records(store_.client(), "s3/claims/copy").Remove("unclaimed").ok());
  const std::string deny = R"({"Statement":[{"Effect":"Deny","Principal":"*",)"
                           R"("Action":"s3:GetObject","Resource":"arn:aws:s3:::)";
  root_.Put("/claimed?policy", deny + R"(claimed/deny"}]})").Must();
  root_.Put("/unclaimed?policy", deny + R"(unclaimed/deny"}]})").Must();
  ASSERT_TRUE(Eventually(has_arrived));
  EXPECT_THAT(store_.Admin("GetReplication").dump(), Not(HasSubstr("claimed' is left out")));
  copy.Admin("PromoteCopy");
  EXPECT_EQ(bob.At(copy).Get("/claimed/deny").status, 403);
  EXPECT_EQ(bob.At(copy).Get("/claimed/open").status, 200);
  EXPECT_EQ(copy.Root().Get("/unclaimed?policy").status, 404);
}

}  // namespace
}  // namespace ballast::harness

// SPDX-License-Identifier: Apache-2.0
#include <filesystem>

#include "absl/time/clock.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using Contents = std::map<std::string, std::string>;

// A time after everything that has happened, and before everything that follows.
int64_t MomentUnixMs() {
  const int64_t unix_ms = absl::ToUnixMillis(absl::Now()) + 1;
  EXPECT_TRUE(Eventually([&] { return absl::ToUnixMillis(absl::Now()) > unix_ms; }));
  return unix_ms;
}

Json TotalsOf(const Reply& reply) {
  Json totals = reply.json().back().at("result");
  EXPECT_EQ(totals.at("failed"), 0) << reply;
  return totals;
}

void ExpectFailure(const Reply& reply, const std::string& text) {
  EXPECT_FALSE(reply.ok());
  EXPECT_THAT(reply.body, ::testing::HasSubstr(text));
}

class UndoTest : public HandlerCase {
 protected:
  // The default target is the bucket.
  Reply Call(const std::string& method, Json request = Json::object()) const {
    request.emplace("target", name_);
    return root_.Admin(method, request);
  }

  void SetWindow(const std::string& window) {
    store_.Admin("SetUndoWindow", {{"bucket", name_}, {"window", window}});
  }
  Json WindowMs() {
    return store_.Admin("GetBucket", {{"bucket", name_}}).at("undo").at("window_ms");
  }

  // "KEY CAUSE" of each deleted object.
  Strings Deleted() const {
    const Json page = Call("ListDeletedObjects").json();
    Strings found;
    for (const Json& one : page.at("objects")) {
      found.push_back(one.value("key", "").substr(name_.size() + 1) + " " + one.value("cause", ""));
    }
    return found;
  }

  Contents ReadAll() const {
    Contents contents;
    for (const std::string& key : root_.Get(bucket_).Must().XmlAll("Key"))
      contents[key] = Read(key);
    return contents;
  }

  void WriteAll(const Contents& contents) const {
    for (const auto& [key, content] : contents) Write(key, content);
  }

  void DeleteBucket() const {
    Remove(root_.Get(bucket_).XmlAll("Key"));
    root_.Delete(bucket_).Must();
  }

  const std::string name_ = bucket_.substr(1);
};

TEST_F(UndoTest, AnUnversionedBucketIsRewoundBackAndForth) {
  WriteAll({{"deleted", ContentOfSize(204'800)},
            {"replaced", ContentOfSize(204'801)},
            {"twice", "1"},
            {"same", "same"},
            {"gone", "x"}});
  Remove({"gone"});
  const Contents good = ReadAll();
  const int64_t then = MomentUnixMs();
  Remove({"deleted"});
  WriteAll({{"replaced", "ransom"},
            {"twice", "2"},
            {"new", ContentOfSize(204'800)},
            {"gone", "again"},
            {"brief", "x"}});
  Write("twice", "3");
  Remove({"brief"});
  const Headers touched = {{"x-amz-metadata-directive", "REPLACE"},
                           {"x-amz-meta-touched", "later"}};
  Copy(root_, bucket_ + "/same", bucket_ + "/same", touched).Must();
  const Contents bad = ReadAll();
  const int64_t later = MomentUnixMs();

  const Json planned = TotalsOf(Call("Rewind", {{"to_unix_ms", then}, {"dry_run", true}}));
  EXPECT_EQ(planned.at("restored"), 3);
  EXPECT_EQ(planned.at("deleted"), 2);
  EXPECT_TRUE(ReadAll() == bad);
  for (const int64_t time : {then, later, then, later, then}) {
    TotalsOf(Call("Rewind", {{"to_unix_ms", time}}));
    EXPECT_TRUE(ReadAll() == (time == then ? good : bad));
    const Json again = TotalsOf(Call("Rewind", {{"to_unix_ms", time}}));
    for (const char* count : {"restored", "copied_bytes", "deleted"}) EXPECT_EQ(again.at(count), 0);
  }
  ExpectFailure(Call("Rewind", {{"to_unix_ms", then - 7'200'000}}), "reaches back only");
  EXPECT_TRUE(ReadAll() == good);
}

TEST_F(UndoTest, ARewindToBeforeTheBucketAndItsObjectsIsRefused) {
  EnableVersioning();
  Write("k", "new");
  ExpectFailure(Call("Rewind", {{"to_unix_ms", 5000}}), "before the bucket was created");
  root_.Put(bucket_ + "/imported", "old", {{"x-amz-ballast-modified-ms", "5000"}}).Must();
  ExpectFailure(Call("Rewind", {{"to_unix_ms", 4999}}), "before the bucket was created");
  TotalsOf(Call("Rewind", {{"to_unix_ms", 5000}}));
  EXPECT_EQ(ReadAll(), (Contents{{"imported", "old"}}));
}

TEST_F(UndoTest, ARewindBeyondTheWindowDeletesNothingThatMayHaveReplacedAnObject) {
  SetWindow("0");
  Write("k", "first");
  const int64_t then = MomentUnixMs();
  Write("k", "second");
  EnableVersioning();
  EXPECT_EQ(Call("Rewind", {{"to_unix_ms", then}}).json().back().at("result").at("failed"), 1);
  EXPECT_EQ(Read("k"), "second");
}

TEST_F(UndoTest, ARewindStoresNoPlaintextInAnEncryptedBucket) {
  const Contents plain = {{"erased", ContentOfSize(70'000)}, {"hidden", ContentOfSize(70'001)}};
  WriteAll(plain);
  const int64_t then = MomentUnixMs();
  Remove({"erased"});
  EnableVersioning();
  Remove({"hidden"});
  root_
      .Put(bucket_ + "?encryption",
           "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
           "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
           "</ServerSideEncryptionConfiguration>")
      .Must();
  for (const int restored : {2, 0})
    EXPECT_EQ(TotalsOf(Call("Rewind", {{"to_unix_ms", then}})).at("restored"), restored);
  EXPECT_TRUE(ReadAll() == plain);
  for (const auto& [key, content] : plain)
    EXPECT_EQ(root_.Head(bucket_ + "/" + key).Header("x-amz-server-side-encryption"), "AES256");
  EXPECT_EQ(root_.Get(bucket_ + "?versions&prefix=erased").XmlAll("Key").size(), 1U);
}

TEST_F(UndoTest, ABucketReturnsWithItsVersionsAndWithoutWhatWasDeletedEarlier) {
  EnableVersioning();
  for (const char* content : {"1", "2"}) WriteAll({{"kept", content}, {"unwanted", content}});
  root_.Delete(bucket_ + "/unwanted", {{"x-amz-ballast-modified-ms", "5000"}}).Must();
  const Reply listed = root_.Get(bucket_ + "?versions");
  const Strings keys = listed.XmlAll("Key");
  for (size_t i = 0; i < keys.size(); ++i)
    root_.Delete(bucket_ + "/" + keys[i] + "?versionId=" + listed.XmlAll("VersionId")[i]).Must();
  root_.Delete(bucket_).Must();
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_THAT(Call("Undelete").Must().body, ::testing::HasSubstr("1 object that was deleted"));
    EXPECT_EQ(ReadAll(), (Contents{{"kept", "2"}}));
    EXPECT_EQ(root_.Get(bucket_ + "?versions").XmlAll("Key"), keys);
  }
  Remove({"kept"});
  TotalsOf(Call("Undelete", {{"since_unix_ms", 1}}));
  EXPECT_EQ(ReadAll(), (Contents{{"kept", "2"}, {"unwanted", "2"}}));
}

TEST_F(UndoTest, TheLastDeletionOfAFolderIsUndoneAlone) {
  EnableVersioning();
  WriteAll({{"d/kept", "1"}, {"d/unwanted", "2"}});
  const Json request = {{"target", name_ + "/d/"}, {"id", "last"}};
  ExpectFailure(Call("Undelete", request), "nothing to restore");
  root_.Delete(bucket_ + "/d/unwanted", {{"x-amz-ballast-modified-ms", "5000"}}).Must();
  Remove({"d/kept"});
  TotalsOf(Call("Undelete", request));
  ExpectFailure(Call("Undelete", request), "nothing to restore");
  EXPECT_EQ(ReadAll(), (Contents{{"d/kept", "1"}}));
}

TEST_F(UndoTest, ACopyKeepsTheAclOfItsVersionOnRequest) {
  EnableVersioning();
  const Reply first = root_.Put(object_, "first", CannedAcl("public-read")).Must();
  const std::string version = object_ + "?versionId=" + first.Header("x-amz-version-id");
  const Headers keep = {{"x-amz-ballast-keep-acl", "true"}};
  Write("k", "second");
  const Actor writer =
      NewUser({Statement("Allow", {"s3:GetObjectVersion", "s3:PutObject"}, bucket_ + "/*")});
  EXPECT_EQ(Copy(writer, version, object_, keep).code, "AccessDenied");
  EXPECT_EQ(Copy(root_, version, bucket_ + "/other", keep).code, "InvalidRequest");
  Copy(root_, version, object_, keep).Must();
  EXPECT_EQ(anonymous_.Get(object_).body, "first");
  root_
      .Put(bucket_ + "?publicAccessBlock",
           "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
           "</PublicAccessBlockConfiguration>")
      .Must();
  EXPECT_EQ(Copy(root_, version, object_, keep).code, "AccessDenied");
}

TEST(LostEntryTest, ItIsNeverRestoredAndCountsAsFailed) {
  constexpr size_t kOwnFileBytes = 1'200'000;
  TestStore store;
  const Actor root = store.Root();
  root.Put("/files").Must();
  for (const char* path : {"/files/deleted", "/files/replaced"})
    root.Put(path, ContentOfSize(kOwnFileBytes)).Must();
  const int64_t then = MomentUnixMs();
  root.Delete("/files/deleted").Must();
  root.Put("/files/replaced", "readable").Must();
  store.Stop();
  std::vector<std::filesystem::path> chunks;
  for (const auto& file : std::filesystem::recursive_directory_iterator(store.disk())) {
    if (file.is_regular_file() && file.file_size() / 100'000 == kOwnFileBytes / 100'000)
      chunks.push_back(file.path());
  }
  ASSERT_EQ(chunks.size(), 2U);
  for (const std::filesystem::path& chunk : chunks) std::filesystem::remove(chunk);
  store.Start();

  const auto failed = [&](const char* method, Json request) {
    request["target"] = "files";
    return store.Admin(method, request).back().at("result").at("failed");
  };
  ASSERT_TRUE(Eventually([&] { return failed("Undelete", {{"dry_run", true}}) == 1; }));
  ASSERT_TRUE(Eventually([&] {
    return failed("Rewind", {{"to_unix_ms", then}, {"dry_run", true}}) == 2;
  }));
  EXPECT_EQ(failed("Undelete", Json::object()), 1);
  EXPECT_EQ(failed("Rewind", {{"to_unix_ms", then}}), 2);
  EXPECT_EQ(root.Get("/files").XmlAll("Key"), Strings{"replaced"});
  EXPECT_EQ(root.Get("/files/replaced").body, "readable");
}

TEST_F(UndoTest, ASettingThatLeavesABucketWithoutRulesKeepsItsDeletedObjects) {
  Write("k", "kept");
  Remove({"k"});
  SetWindow("default");
  root_.Put(bucket_ + "?notification", "<NotificationConfiguration/>").Must();
  EXPECT_EQ(Deleted(), Strings{"k deleted"});
  TotalsOf(Call("Undelete"));
  EXPECT_EQ(Read("k"), "kept");
}

TEST_F(UndoTest, BucketsOfOneNameNeverShareObjects) {
  const Json default_window_ms = WindowMs();
  SetWindow("9d");
  Write("first", "first");
  const Contents first = ReadAll();
  const int64_t then = MomentUnixMs();
  DeleteBucket();
  root_.Put(bucket_).Must();
  auto buckets = store_.Admin("ListDeletedBuckets").at("buckets").get<std::vector<Json>>();
  std::erase_if(buckets, [&](const Json& one) { return one.value("name", "") != name_; });
  ASSERT_EQ(buckets.size(), 1U);
  const Json of_first = {{"bucket_id", buckets[0].at("id")}};
  const Json entries = Call("ListDeletedObjects", of_first).json().at("objects");
  ASSERT_EQ(entries.size(), 1U);
  EXPECT_EQ(buckets[0].at("name_taken"), true);
  EXPECT_EQ(Deleted(), Strings{});
  EXPECT_EQ(WindowMs(), default_window_ms);
  ExpectFailure(Call("Undelete"), "taken its name");
  ExpectFailure(Call("Undelete", of_first), "taken its name");
  const Json by_id = {{"target", name_ + "/first"}, {"exact", true}, {"id", entries[0].at("id")}};
  EXPECT_FALSE(Call("Undelete", by_id).ok());
  ExpectFailure(Call("Rewind", {{"to_unix_ms", then}}), "reaches back only");
  Write("second", "second");
  Remove({"second"});
  TotalsOf(Call("Undelete"));
  EXPECT_EQ(root_.Get(bucket_).XmlAll("Key"), Strings{"second"});

  DeleteBucket();
  for (int attempt = 0; attempt < 2; ++attempt) {
    TotalsOf(Call("Undelete", of_first));
    EXPECT_EQ(ReadAll(), first);
    EXPECT_EQ(Deleted(), Strings{"first deleted"});
  }
  DeleteBucket();
  TotalsOf(Call("Undelete"));
  EXPECT_EQ(ReadAll(), first);
}

TEST_F(UndoTest, ALaterUserOfTheSameNameDoesNotGainABucket) {
  const std::string user = NewUser().key_id;
  store_.Admin("AssignBucket", {{"user", user}, {"bucket", name_}});
  root_.Delete(bucket_).Must();
  store_.Admin("RemoveUser", {{"name", user}});
  store_.Admin("CreateUser", {{"name", user}});
  EXPECT_THAT(Call("Undelete").Must().body, ::testing::HasSubstr("has been removed"));
  EXPECT_THAT(root_.Get(bucket_ + "?acl").Xml("Owner"), ::testing::HasSubstr("<ID>ballast</ID>"));
}

}  // namespace
}  // namespace ballast::harness

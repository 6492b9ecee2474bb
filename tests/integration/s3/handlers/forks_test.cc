// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/forks.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "client/object/forks.h"
#include "client/object/versions.h"
#include "common/base/rng.h"
#include "s3/lifecycle.h"
#include "tests/integration/s3/handlers/handler_case.h"
#include "tests/support/scaled.h"

namespace ballast::harness {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kForkOf[] = "x-tigris-fork-source-bucket";
constexpr char kForkAt[] = "x-tigris-fork-source-bucket-snapshot";
constexpr char kVersioningOn[] =
    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";

class ForksTest : public HandlerCase {
 protected:
  ForksTest() { EnableVersioning(); }

  Reply TryFork(const Actor& actor, const Headers& more = {}) const {
    return actor.Put(fork_, "", Merged({{kForkOf, parent_}}, more));
  }
  void Detach(const std::string& fork) const {
    root_.Admin("DetachFork", {{"bucket", fork.substr(1)}}).Must();
    EXPECT_EQ(root_.Head(fork).Must().Header(kForkOf), "");
  }
  Strings Keys(const std::string& target) const { return root_.Get(target).Must().XmlAll("Key"); }
  Json Snapshots() const {
    return store_.Admin("ListSnapshots", {{"bucket", parent_}})["snapshots"];
  }
  size_t CountOwnEntries(const std::string& bucket) const {
    return client::Versions(store_.client(), nullptr, /*own_entries=*/true)
        .List({bucket.substr(1) + "/", "", ""})
        ->objects.size();
  }

  const std::string parent_ = bucket_.substr(1);
  const std::string fork_ = UniqueName("/fork");
};

// One side of a comparison. Its version ids are written as their numbers in the order of appearance.
class ComparedBucket {
 public:
  ComparedBucket(const Actor& actor, std::string path) : actor_(actor), path_(std::move(path)) {}

  std::string Send(const std::string& method, std::string target, size_t version,
                   const std::string& body = "", const Headers& headers = {}) {
    if (version != kCurrent) {
      absl::StrAppend(&target, target.contains('?') ? "&" : "?", "versionId=", ids_.at(version));
    }
    const Reply reply = actor_.Send(method, path_ + target, body, headers);
    return absl::StrCat(reply.status, " ", reply.code, " ",
                        Number(reply.Header("x-amz-version-id")), " ",
                        reply.Header("x-amz-delete-marker"), " ", reply.Header("etag"), " ",
                        reply.ok() && method == "GET" ? reply.body : "");
  }

  std::string CopyWithin(const std::string& from, const std::string& to) {
    return Send("PUT", to, kCurrent, "", {{"x-amz-copy-source", path_ + from}});
  }

  Strings List(const std::string& query) {
    Strings entries;
    std::string marker;
    for (int pages = 0; pages < 200; ++pages) {
      const Reply page = actor_.Get(path_ + query + marker).Must();
      for (const char* element : {"Key", "ETag", "IsLatest", "CommonPrefixes"})
        entries.append_range(page.XmlAll(element));
      for (const std::string& id : page.XmlAll("VersionId")) entries.push_back(Number(id));
      if (page.Xml("IsTruncated") != "true") break;
      marker = query.contains("versions")
                   ? absl::StrCat("&key-marker=", page.Xml("NextKeyMarker"),
                                  "&version-id-marker=", page.Xml("NextVersionIdMarker"))
                   : "&marker=" + page.Xml("NextMarker");
    }
    return entries;
  }

  size_t versions() const { return ids_.size(); }

  static constexpr size_t kCurrent = SIZE_MAX;

 private:
  std::string Number(const std::string& id) {
    if (id.empty()) return id;
    if (!std::ranges::contains(ids_, id)) ids_.push_back(id);
    return absl::StrCat("#", std::ranges::find(ids_, id) - ids_.begin());
  }

  const Actor& actor_;
  const std::string path_;
  Strings ids_ = {"null"};
};

TEST_F(ForksTest, AnswersAsABucketThatHadItsObjectsBeforeVersioning) {
  const Strings keys = {"/a", "/d/1", "/d/2", "/d/e/1", "/f/1", "/g", "/h/1", "/z"};
  for (uint64_t seed = 1; seed <= testing::Scaled(1, 40) && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    const std::string parent = NewBucket(root_);
    const std::string plain = NewBucket(root_);
    const std::string fork = UniqueName("/fork");
    root_.Put(parent + "?versioning", kVersioningOn).Must();
    for (const std::string& key : keys) {
      if (rng.OneIn(5)) continue;
      const std::string content = rng.OneIn(2) ? key : ContentOfSize(5000 + rng.Below(100));
      for (const std::string& bucket : {parent, plain})
        root_.Put(bucket + key, content, {{"x-amz-tagging", "first=1"}}).Must();
    }
    root_.Put(plain + "?versioning", kVersioningOn).Must();
    root_.Put(fork, "", {{kForkOf, parent.substr(1)}}).Must();
    ComparedBucket sides[] = {{root_, fork}, {root_, plain}};
    const auto expect_same = [&](const auto& request) {
      const auto of_fork = request(sides[0]);
      EXPECT_EQ(of_fork, request(sides[1]));
    };
    std::map<std::string, std::vector<size_t>> versions;
    for (int step = 0; step < 150 && !HasFailure(); ++step) {
      SCOPED_TRACE(absl::StrCat("step ", step));
      if (step == 130) Detach(fork);
      const std::string& key = keys[rng.Below(keys.size())];
      const std::string& other = keys[rng.Below(keys.size())];
      const std::string body = ContentOfSize(1 + rng.Below(9000));
      std::vector<size_t>& known = versions.try_emplace(key, 1, 0).first->second;
      const size_t version =
          rng.OneIn(3) ? ComparedBucket::kCurrent : known[rng.Below(known.size())];
      const Headers if_match = {{"if-match", root_.Head(plain + other).Header("etag") + ",\"0\""}};
      const size_t ids = sides[0].versions();
      const uint64_t draw = rng.Below(12);
      if (draw == 0) root_.Put(parent + key, body).Must();
      if (draw == 1) root_.Delete(parent + key).Must();
      if (draw == 2) root_.Delete(parent + key + "?tagging");
      expect_same([&](ComparedBucket& side) {
        constexpr size_t kCurrent = ComparedBucket::kCurrent;
        if (draw == 0) return side.Send("PUT", key, kCurrent, body);
        if (draw == 1) return side.Send("PUT", key, kCurrent, body, {{"if-none-match", "*"}});
        if (draw == 2) return side.Send("PUT", key, kCurrent, body, if_match);
        if (draw == 3) return side.Send("DELETE", key, version, "", {{"if-match", "*"}});
        if (draw == 4) return side.CopyWithin(other, key);
        if (draw == 5) return side.Send("PUT", key + "?tagging", version, kTagging);
        return side.Send(draw < 9 ? "DELETE" : "HEAD", key, version);
      });
      if (sides[0].versions() > ids) known.push_back(ids);
      expect_same([&](auto& side) { return side.Send("GET", key, ComparedBucket::kCurrent); });
      expect_same([&](auto& side) { return side.Send("GET", key, 0); });
      expect_same([&](auto& side) { return side.Send("GET", key + "?tagging", 0); });

      const client::ListOptions list{fork.substr(1) + (rng.OneIn(3) ? "/d/" : "/"), "",
                                     rng.OneIn(2) ? "/" : "", 1 + rng.Below(5)};
      const std::string query =
          absl::StrCat("prefix=", list.prefix.substr(fork.size()), "&delimiter=", list.delimiter,
                       "&max-keys=", list.limit);
      expect_same([&](auto& side) { return side.List("?" + query); });
      expect_same([&](auto& side) { return side.List("?versions&" + query); });
      if (step >= 130) continue;
      // A store with several groups lists in the client.
      const auto refusal = client::ListEntries(store_.client().metadata(), list, {}, false);
      const auto names = [](const absl::StatusOr<client::ListResult>& page) {
        Strings all = {page->more ? "more" : "end"};
        for (const v1::ObjectInfo& object : page->objects) all.push_back(object.DebugString());
        return all;
      };
      EXPECT_EQ(names(client::ListFork(store_.client().metadata(),
                                       DetailOf(refusal.status())->fork(), list, false)),
                names(store_.client().List(list)));
    }
    EXPECT_EQ(CountOwnEntries(fork), CountOwnEntries(plain));
  }
}

TEST_F(ForksTest, TheParentRefusesWhatWouldChangeItsForkByName) {
  const std::string version = Write("k", "1");
  TryFork(root_).Must();
  Write("k", "2");
  const std::string name = "fork '" + fork_.substr(1) + "'";
  const Json snapshot = {{"bucket", parent_}, {"name", Snapshots()[0]["name"]}};
  for (const Reply& reply :
       {root_.Delete(object_ + "?versionId=" + version), root_.Delete(bucket_),
        root_.Delete(object_, {{"x-minio-force-delete", "true"}}),
        root_.Put(bucket_ + "?versioning",
                  "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"),
        root_.Admin("RemoveSnapshot", snapshot)}) {
    EXPECT_FALSE(reply.ok()) << reply;
    EXPECT_THAT(reply.body, HasSubstr(name)) << reply;
  }
  EXPECT_EQ(root_.Get(fork_ + "/k").body, "1");
  Detach(fork_);
  root_.Delete(object_ + "?versionId=" + version).Must();
  EXPECT_EQ(root_.Get(fork_ + "/k").body, "1");
  EXPECT_THAT(Snapshots(), IsEmpty());
}

TEST_F(ForksTest, LifecycleOfTheParentSparesTheForkAndItsOwnRevealsNothing) {
  TestStore store;
  const Actor root = store.Root();
  const std::string rules =
      "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>"
      "<Expiration><Days>1</Days></Expiration><NoncurrentVersionExpiration>"
      "<NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>"
      "</LifecycleConfiguration>";
  root.Put("/parent").Must();
  root.Put("/parent?versioning", kVersioningOn).Must();
  root.Put("/parent/k", "1").Must();
  root.Put("/fork", "", {{kForkOf, "parent"}}).Must();
  s3::Buckets buckets(store.client());
  const auto sweep = [&] {
    ExpireCaches();
    EXPECT_TRUE(s3::Lifecycle(store.client(), buckets).Sweep(absl::Now() + absl::Hours(100)).ok());
  };
  root.Put("/parent?lifecycle", rules).Must();
  for (int i = 0; i < 3; ++i) sweep();
  EXPECT_EQ(root.Get("/parent/k").status, 404);
  EXPECT_EQ(root.Get("/fork/k").body, "1");
  root.Put("/fork?lifecycle", rules).Must();
  for (int i = 0; i < 4; ++i) {
    sweep();
    EXPECT_EQ(root.Get("/fork/k").status, 404);
  }
  EXPECT_THAT(root.Get("/fork?versions").Must().XmlAll("Key"), IsEmpty());
}

TEST_F(ForksTest, ShowsASnapshotOrATime) {
  Write("k", "1");
  store_.Admin("CreateSnapshot", {{"bucket", parent_}, {"name", "first"}});
  const int64_t now_ms = absl::ToUnixMillis(absl::Now());
  ASSERT_TRUE(Eventually([&] { return absl::ToUnixMillis(absl::Now()) > now_ms; }));
  Write("k", "2");
  Write("later", "3");
  TryFork(root_, {{kForkAt, "first"}}).Must();
  const std::string timed = UniqueName("/fork");
  root_.Put(timed, "", {{kForkOf, parent_}, {kForkAt, absl::StrCat(now_ms, "999999")}}).Must();
  store_.Admin("RemoveSnapshot", {{"bucket", parent_}, {"name", "first"}});
  for (const std::string& fork : {fork_, timed}) {
    EXPECT_THAT(Keys(fork), ElementsAre("k"));
    EXPECT_EQ(root_.Get(fork + "/k").body, "1");
    EXPECT_EQ(root_.Head(fork).Header(kForkOf), parent_);
  }
}

TEST_F(ForksTest, ARefusedForkLeavesNothingBehind) {
  const std::string plain = NewBucket(root_, {"k"});
  EXPECT_EQ(root_.Put(fork_, "", {{kForkOf, plain.substr(1)}}).code, "InvalidBucketState");
  EXPECT_EQ(root_.Put(fork_, "", {{kForkOf, "no-such-bucket"}}).code, "NoSuchBucket");
  EXPECT_EQ(TryFork(root_, {{kForkAt, "unknown"}}).code, "InvalidArgument");
  EXPECT_EQ(TryFork(root_, {{kForkAt, "9000000000000000000"}}).code, "InvalidArgument");
  EXPECT_EQ(TryFork(root_, {{kForkAt, "1000000000000000000"}}).code, "InvalidArgument");
  EXPECT_EQ(root_.Put(fork_, "", {{kForkAt, "first"}}).status, 400);
  EXPECT_EQ(root_.Put(plain, "", {{kForkOf, parent_}}).code, "BucketAlreadyOwnedByYou");
  EXPECT_EQ(root_.Put("/1.2.3.4", "", {{kForkOf, parent_}}).code, "InvalidBucketName");
  EXPECT_EQ(root_.Head(fork_).status, 404);
  EXPECT_THAT(Snapshots(), IsEmpty());

  TryFork(root_).Must();
  EXPECT_EQ(TryFork(root_).code, "BucketAlreadyOwnedByYou");
  EXPECT_EQ(Snapshots().size(), 1u);
  EXPECT_EQ(root_.Put(UniqueName("/b"), "", {{kForkOf, fork_.substr(1)}}).code,
            "InvalidBucketState");
  EXPECT_EQ(root_.Get(fork_ + "--at-20260101t000000z").code, "InvalidBucketState");
  EXPECT_FALSE(root_.Admin("CreateSnapshot", {{"bucket", fork_.substr(1)}}).ok());
}

TEST_F(ForksTest, TheSnapshotOfAnInterruptedCreationIsRemovedLater) {
  TryFork(root_).Must();
  s3::Buckets buckets(store_.client());
  ASSERT_TRUE(buckets
                  .ChangeRules(parent_,
                               [](s3::Bucket& bucket) {
                                 return s3::AddSnapshot(bucket, {5, "fork-5", 1000, "never-made"});
                               })
                  .ok());
  const s3::Bucket parent = *buckets.FindCurrent(parent_);
  ASSERT_TRUE(s3::RemoveAbandonedSnapshots(buckets, parent, 2000).ok());
  EXPECT_EQ(Snapshots().size(), 2u);
  ASSERT_TRUE(s3::RemoveAbandonedSnapshots(buckets, parent, UINT64_MAX).ok());
  ASSERT_EQ(Snapshots().size(), 1u);
  EXPECT_EQ(Snapshots()[0]["fork"], fork_.substr(1));
}

TEST_F(ForksTest, StartsPrivateAndWithoutLocks) {
  root_.Put(bucket_ + "?acl", "", CannedAcl("public-read")).Must();
  root_
      .Put(bucket_ + "?object-lock",
           "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
           "</ObjectLockConfiguration>")
      .Must();
  root_
      .Put(object_, "1", Merged(CannedAcl("public-read"), {{"x-amz-object-lock-legal-hold", "ON"}}))
      .Must();
  TryFork(root_).Must();
  EXPECT_EQ(anonymous_.Get(object_).status, 200);
  EXPECT_EQ(anonymous_.Get(fork_ + "/k").status, 403);
  EXPECT_EQ(anonymous_.Get(fork_).status, 403);
  EXPECT_EQ(root_.Head(fork_ + "/k").Must().Header("x-amz-object-lock-legal-hold"), "");
  root_.Put(fork_ + "/k?acl", "", CannedAcl("public-read")).Must();
  EXPECT_EQ(anonymous_.Get(fork_ + "/k").body, "1");
  root_.Delete(fork_ + "/k?versionId=null").Must();
  EXPECT_EQ(Read("k"), "1");
}

TEST_F(ForksTest, NeedsTheRightToReadEveryObject) {
  const Json list = Statement("Allow", "s3:ListBucket", bucket_);
  const Json reading = {"s3:GetObject", "s3:GetObjectTagging"};
  const Json read = Statement("Allow", reading, bucket_ + "/*");
  const Json if_tagged = {{"Condition", {{"StringEquals", {{"s3:ExistingObjectTag/a", "b"}}}}}};
  const Json unless_tagged = {
      {"Condition", {{"StringNotEquals", {{"s3:ExistingObjectTag/a", "b"}}}}}};
  const Json if_prefix = {{"Condition", {{"StringLike", {{"s3:prefix", "secret/*"}}}}}};
  for (const std::vector<Json>& statements : std::vector<std::vector<Json>>{
           {},
           {list},
           {read},
           {list, Statement("Allow", "s3:GetObject", bucket_ + "/*")},
           {list, Statement("Allow", reading, bucket_ + "/open/*")},
           {list, Statement("Allow", reading, bucket_ + "/*.jpg")},
           {list, Statement("Allow", reading, bucket_ + "/*", unless_tagged)},
           {list, read, Statement("Deny", "s3:GetObject", bucket_ + "/secret/*")},
           {list, read, Statement("Deny", "s3:*", "/*/secret")},
           {list, read, Statement("Deny", "s3:GetObject", bucket_ + "/*", if_tagged)},
           {list, read, Statement("Deny", "s3:GetObjectTagging", bucket_ + "/x")},
           {list, read, Statement("Deny", "s3:ListBucket", bucket_, if_prefix)}}) {
    const Actor user = NewUser(statements, /*creates_buckets=*/true);
    EXPECT_EQ(TryFork(user).code, "AccessDenied") << Json(statements);
    EXPECT_FALSE(user.Admin("CreateFork", {{"name", fork_.substr(1)}, {"parent", parent_}}).ok());
  }
  EXPECT_EQ(TryFork(NewUser({list, read})).code, "AccessDenied");
  EXPECT_THAT(Snapshots(), IsEmpty());

  Write("k", "1");
  store_.Admin("CreateSnapshot", {{"bucket", parent_}, {"name", "first"}});
  const Actor reader =
      NewUser({list, read, Statement("Deny", "s3:*", "/another/*")}, /*creates_buckets=*/true);
  EXPECT_EQ(TryFork(reader, {{kForkAt, "first"}}).code, "AccessDenied");  // it needs the versions
  TryFork(reader).Must();
  EXPECT_EQ(reader.Get(fork_ + "/k").body, "1");
  reader.Put(fork_ + "/k", "2").Must();
  EXPECT_FALSE(
      NewUser({}, true).Admin("RemoveBucket", {{"bucket", fork_.substr(1)}, {"force", true}}).ok());
  EXPECT_EQ(reader.Get(fork_ + "/k").body, "2");
}

TEST_F(ForksTest, OnlyACallerWhoMayChangeTheParentEnablesItsVersioning) {
  const std::string plain = NewBucket(root_, {"k"});
  Json request = {{"name", fork_.substr(1)}, {"parent", plain.substr(1)}};
  EXPECT_EQ(root_.Admin("CreateFork", request).code, "FAILED_PRECONDITION");
  request["enable_versioning"] = true;
  const Actor reader = NewUser({Statement("Allow", "s3:ListBucket", plain),
                                Statement("Allow", "s3:GetObject*", plain + "/*")},
                               /*creates_buckets=*/true);
  EXPECT_EQ(reader.Admin("CreateFork", request).code, "PERMISSION_DENIED");
  Json invalid = request;
  invalid["name"] = "1.2.3.4";
  EXPECT_FALSE(root_.Admin("CreateFork", invalid).ok());
  EXPECT_EQ(root_.Get(plain + "?versioning").Xml("Status"), "");
  EXPECT_EQ(root_.Admin("CreateFork", request).json()["parent"], plain.substr(1));
  EXPECT_EQ(root_.Get(fork_ + "/k").body, "k");
}

TEST_F(ForksTest, IsDeletedOnceEmptyOrByForce) {
  Write("a", "1");
  Write("b", "2");
  TryFork(root_).Must();
  EXPECT_EQ(root_.Delete(fork_).code, "BucketNotEmpty");
  root_
      .Post(fork_ + "?delete",
            "<Delete><Object><Key>a</Key><VersionId>null</VersionId></Object>"
            "<Object><Key>b</Key><VersionId>null</VersionId></Object>"
            "<Object><Key>c</Key><VersionId>null</VersionId></Object></Delete>")
      .Must();
  EXPECT_EQ(CountOwnEntries(fork_), 2u);
  root_.Delete(fork_).Must();
  EXPECT_EQ(CountOwnEntries(fork_), 0u);

  TryFork(root_).Must();
  EXPECT_THAT(Keys(fork_), ElementsAre("a", "b"));
  root_.Put(fork_ + "/a?tagging", kTagging).Must();
  root_.Put(fork_ + "/c", "3").Must();
  EXPECT_EQ(root_.Admin("RemoveBucket", {{"bucket", fork_.substr(1)}}).code, "FAILED_PRECONDITION");
  root_.Admin("RemoveBucket", {{"bucket", fork_.substr(1)}, {"force", true}}).Must();
  EXPECT_EQ(CountOwnEntries(fork_), 0u);
  EXPECT_THAT(Snapshots(), IsEmpty());
  EXPECT_FALSE(root_.Admin("RemoveBucket", {{"bucket", parent_}, {"force", true}}).ok());
  EXPECT_THAT(Keys(bucket_), ElementsAre("a", "b"));
  EXPECT_THAT(root_.Admin("Undelete", {{"target", fork_.substr(1)}}).Must().body,
              HasSubstr("this was a fork of '" + parent_));
}

TEST_F(ForksTest, InheritsEncryptedObjectsAndTheirParts) {
  const std::string first = ContentOfSize(5 << 20);
  const std::string upload =
      BeginUpload(root_, object_, {{"x-amz-server-side-encryption", "AES256"}});
  CompleteUpload(root_, upload,
                 {{1, root_.Put(upload + "&partNumber=1", first).Must().Header("etag")},
                  {2, root_.Put(upload + "&partNumber=2", "end").Must().Header("etag")}})
      .Must();
  Write("plain", "1");
  root_
      .Put(bucket_ + "?encryption",
           "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
           "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
           "</ServerSideEncryptionConfiguration>")
      .Must();
  TryFork(root_).Must();
  const Reply original = root_.Head(object_);
  for (int detached = 0; detached < 2; ++detached) {
    const Reply object = root_.Get(fork_ + "/k").Must();
    EXPECT_TRUE(object.body == first + "end");
    for (const char* name : {"etag", "last-modified", "x-amz-server-side-encryption"})
      EXPECT_EQ(object.Header(name), original.Header(name));
    EXPECT_EQ(root_.Get(fork_ + "/k?partNumber=2").body, "end");
    EXPECT_EQ(root_.Get(fork_ + "/plain").body, "1");
    EXPECT_EQ(root_.Put(fork_ + "/new", "1").Header("x-amz-server-side-encryption"), "AES256");
    if (detached == 0) Detach(fork_);
  }
}

TEST_F(ForksTest, ARewindBringsInheritedObjectsBack) {
  Write("a", "1");
  Write("b", ContentOfSize(9000));
  TryFork(root_).Must();
  const int64_t now_ms = absl::ToUnixMillis(absl::Now());
  ASSERT_TRUE(Eventually([&] { return absl::ToUnixMillis(absl::Now()) > now_ms; }));
  root_.Put(fork_ + "/a", "changed").Must();
  root_.Delete(fork_ + "/b").Must();
  store_.Admin("Rewind", {{"target", fork_.substr(1)}, {"to_unix_ms", now_ms}});
  EXPECT_EQ(root_.Get(fork_ + "/a").body + root_.Get(fork_ + "/b").body, "1" + ContentOfSize(9000));
}

}  // namespace
}  // namespace ballast::harness

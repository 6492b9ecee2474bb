// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness {
namespace {

using ::testing::AnyOf;
using ::testing::PrintToString;

constexpr char kLockMode[] = "x-amz-object-lock-mode";
const Fields kLockedUntil = {{"x-amz-object-lock-retain-until-date", "2100-01-01T00:00:00Z"}};
const Fields kCompliance = Joined(kLockedUntil, {{kLockMode, "COMPLIANCE"}});
const Fields kBypassGovernance = {{"x-amz-bypass-governance-retention", "true"}};

// A request runs the operation that it names, and each parameter is honoured or refused.
class ParametersTest : public ExactCase {
 protected:
  enum class Place { kHeader, kPresignedUrl };

  static std::vector<Place> PlacesOf(const std::string& name) {
    if (!absl::StartsWith(name, "x-amz-")) return {Place::kHeader};
    return {Place::kHeader, Place::kPresignedUrl};
  }

  Reply SendIn(Place place, const std::string& method, const std::string& path,
               const Fields& parameters, const std::string& body = "") const {
    return place == Place::kHeader
               ? client_.Send(method, path, parameters, body)
               : client_.SendPresigned(method, WithQuery(path, parameters), body);
  }
};

// --- the wrong operation ---

TEST_F(ParametersTest, AMisplacedSubresourceLeavesTheObject) {
  const std::string upload = BeginUpload(root_, object_).substr(object_.size() + 1);
  const std::map<std::string, Strings> queries = {
      {"DELETE",
       {"uploads", "cors", "lifecycle", "delete", "partNumber=1", "uploadId=", "tagging&uploads"}},
      {"PUT",
       {"partNumber=2", "uploads", "cors", "lifecycle", "delete", "uploadId=&partNumber=1", upload,
        "acl&tagging"}}};
  for (const auto& [method, all] : queries) {
    for (const std::string& query : all) {
      client_.Store(object_);
      const Reply reply =
          client_.Send(method, object_ + "?" + query, {}, method == "PUT" ? "new" : "");
      EXPECT_THAT(reply, IsClientError());
      EXPECT_EQ(root_.Get(object_).body, "old") << reply;
    }
  }
}

TEST_F(ParametersTest, APartNumberWithoutAnUploadCopiesNothing) {
  client_.Store(source_, "new");
  client_.Store(object_);
  EXPECT_THAT(client_.Copy(source_, object_ + "?partNumber=1"), IsClientError());
  EXPECT_EQ(Read("k"), "old");
}

TEST_F(ParametersTest, AMisplacedSubresourceNeitherDeletesNorCreatesABucket) {
  for (const std::string query : {"?uploadId=x", "?uploads", "?delete", "?partNumber=1"}) {
    SCOPED_TRACE(query);
    const std::string bucket = NewBucket(root_);
    EXPECT_THAT(root_.Delete(bucket + query), IsClientError());
    EXPECT_THAT(root_.Head(bucket), HasStatus(200));
    EXPECT_THAT(root_.Put("/not-created" + query), IsClientError());
    EXPECT_THAT(root_.Head("/not-created"), HasStatus(404));
  }
}

TEST_F(ParametersTest, TwoSubresourcesChangeNeither) {
  client_.Store(bucket_ + "?tagging", TaggingXml("a", "1"));
  EXPECT_THAT(root_.Delete(bucket_ + "?tagging&cors"), IsClientError());
  EXPECT_EQ(client_.Tags(bucket_), Strings{"a=1"});
}

TEST_F(ParametersTest, OnlyPutAndDeleteChangeASetting) {
  client_.Store(object_, "v", {{"x-amz-tagging", "a=1"}});
  client_.Store(bucket_ + "?tagging", TaggingXml("b", "2"));
  client_.Store(bucket_ + "?cors",
                CorsXml({"<AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin>"}));
  client_.Store(bucket_ + "?lifecycle",
                LifecycleXml("<Status>Enabled</Status><Filter><Prefix>x</Prefix></Filter>"
                             "<Expiration><Days>1</Days></Expiration>"));
  std::map<std::string, std::string> before;
  for (const char* rest : {"?acl", "?cors", "?lifecycle", "?tagging", "/k?tagging", "/k?acl"}) {
    before[bucket_ + rest] = root_.Get(bucket_ + rest).Must().body;
  }
  const Headers publish = CannedAcl("public-read");
  for (const auto& [target, setting] : before) {
    EXPECT_THAT(root_.Head(target, publish), HasStatus(405));
    EXPECT_THAT(root_.Send("OPTIONS", target, "", publish), HasStatus(400));
    EXPECT_THAT(root_.Send("PATCH", target, "", publish), HasStatus(405));
    EXPECT_THAT(root_.Post(target + "&delete", "", publish), HasStatus(405));
  }
  EXPECT_THAT(root_.Delete(bucket_ + "?acl", publish), HasStatus(405));
  for (const auto& [target, setting] : before) EXPECT_EQ(root_.Get(target).body, setting) << target;
}

TEST_F(ParametersTest, DeletingASettingLeavesTheBucket) {
  for (const char* query : {"?website", "?replication"}) root_.Delete(bucket_ + query).Must();
  for (const char* query : {"?analytics&id=x", "?inventory&id=x", "?metrics&id=x"}) {
    EXPECT_THAT(root_.Delete(bucket_ + query), IsS3Error(501, "NotImplemented"));
  }
  for (const char* query : {"?policy", "?encryption", "?ownershipControls"}) {
    root_.Delete(bucket_ + query).Must();
  }
  EXPECT_THAT(root_.Head(bucket_), HasStatus(200));
}

TEST_F(ParametersTest, AnUploadIsReachedOnlyByItsOwnKey) {
  const std::string upload = BeginUpload(root_, object_);
  const std::string etag = client_.StorePart(upload, 1, "new");
  const std::string other = bucket_ + "/other" + upload.substr(object_.size());
  EXPECT_THAT(root_.Delete(other), IsS3Error(404, "NoSuchUpload"));
  EXPECT_THAT(root_.Put(other + "&partNumber=1", "x"), IsS3Error(404, "NoSuchUpload"));
  EXPECT_THAT(client_.Complete(other, {etag}), IsS3Error(404, "NoSuchUpload"));
  client_.Complete(upload, {etag}).Must();
}

TEST_F(ParametersTest, ACopySourceInTheQueryCopies) {
  client_.Store(source_, "new");
  SendIn(Place::kPresignedUrl, "PUT", object_, {{"x-amz-copy-source", source_.substr(1)}}).Must();
  EXPECT_EQ(Read("k"), "new");
}

TEST_F(ParametersTest, ACopySourceInTheQueryNeedsTheRightToReadIt) {
  const std::string secret = NewBucket(root_, {"secret"}).substr(1) + "/secret";
  const ExactClient limited{store_.AddKey({{"buckets", Json::array({bucket_.substr(1)})}})};
  EXPECT_THAT(limited.SendPresigned("PUT", WithQuery(object_, {{"x-amz-copy-source", secret}})),
              IsS3Error(403, "AccessDenied"));
  ExpectMissing(object_);
}

// --- parameters that are refused ---

TEST_F(ParametersTest, AnAppendDoesNotReplaceTheObject) {
  const std::string name = "x-amz-write-offset-bytes";
  for (const char* offset : {"0", "3", "5"}) {
    SCOPED_TRACE(offset);
    for (const Place place : PlacesOf(name)) {
      client_.Store(object_);
      const Reply reply = SendIn(place, "PUT", object_, {{name, offset}}, "new");
      EXPECT_THAT(reply, IsS3Error(501, "NotImplemented"));
      EXPECT_EQ(Read("k"), "old") << reply;
    }
  }
}

TEST_F(ParametersTest, APutRefusesWhatItDoesNotUnderstand) {
  for (const auto& [name, value] : Fields{{"Content-Range", "bytes 3-5/6"},
                                          {"x-amz-if-match-size", "99"},
                                          {"x-amz-copy-source-if-match", kOtherEtag},
                                          {"x-amz-copy-source-range", "bytes=0-0"},
                                          {"x-amz-rename-source", "other"},
                                          {"x-amz-if-invented", "1"}}) {
    SCOPED_TRACE(name);
    for (const Place place : PlacesOf(name)) {
      client_.Store(object_);
      const Reply reply = SendIn(place, "PUT", object_, {{name, value}}, "new");
      EXPECT_THAT(reply.status, AnyOf(400, 412, 501)) << reply;
      EXPECT_EQ(Read("k"), "old") << reply;
    }
  }
}

TEST(NoMasterKeyTest, NoWritePromisesProtectionThatItCannotGive) {
  TestStore store({.has_master_key = false});
  const ExactClient client{store.Root()};
  store.Root().Put("/plain").Must();
  const std::string sse = "x-amz-server-side-encryption";
  const std::map<Fields, int> statuses = {{Fields{{sse, "AES256"}}, 501},
                                          {Fields{{sse, "aws:kms"}}, 501},
                                          {Fields{{sse + "-customer-algorithm", "AES256"}}, 400},
                                          {Fields{{sse + "-aws-kms-key-id", "key"}}, 400},
                                          {Fields{{sse + "-invented-later", "1"}}, 501},
                                          {kCompliance, 400},
                                          {Fields{{kLockMode, "COMPLIANCE"}}, 400},
                                          {kLockedUntil, 400},
                                          {Fields{{"x-amz-object-lock-legal-hold", "ON"}}, 400},
                                          {Fields{{"x-amz-grant-read", "id=\"somebody\""}}, 400}};
  for (const auto& [way, write] : client.WritersAndForm("/plain")) {
    for (const auto& [parameters, status] : statuses) {
      EXPECT_THAT(write("/plain/" + way, parameters), HasStatus(status))
          << way << PrintToString(parameters);
    }
  }
  EXPECT_THAT(
      client.Copy("/plain/source", "/plain/k",
                  {{"x-amz-copy-source-server-side-encryption-customer-algorithm", "AES256"}}),
      HasStatus(400));
  EXPECT_THAT(client.Finish(BeginUpload(store.Root(), "/plain/k"), kCompliance), HasStatus(501));
  EXPECT_EQ(client.Keys("/plain"), Strings{"source"});

  EXPECT_EQ(client.Send("PUT", "/plain/source", {{sse, "aws:kms"}}, "x").code, "NotImplemented");
  EXPECT_EQ(client.Send("PUT", "/plain/source", {{"x-amz-object-lock-legal-hold", "ON"}}, "x").code,
            "InvalidRequest");
  EXPECT_EQ(store.Root().Get("/plain/source").body, "new");
}

TEST_F(ParametersTest, WhatIsNotImplementedIsRefusedAndHarmsNothing) {
  client_.Store(object_, "v");
  for (const char* method : {"PUT", "DELETE"}) {
    EXPECT_THAT(client_.Send(method, object_ + "?annotation", {}, "x"), HasStatus(501));
    EXPECT_THAT(client_.Send(method, bucket_ + "?thoughtOfLater", {}, "x"), HasStatus(501));
  }
  EXPECT_THAT(root_.Put(bucket_ + "?versioning",
                        "<VersioningConfiguration><Status>Enabled</Status>"
                        "<MfaDelete>Enabled</MfaDelete></VersioningConfiguration>"),
              IsS3Error(501, "NotImplemented"));
  EXPECT_EQ(Read("k"), "v");
}

TEST_F(ParametersTest, UnknownValuesAreRefused) {
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    for (const auto& [name, value] :
         Fields{{"x-amz-acl", "public-ready"}, {"x-amz-storage-class", "FROZEN"}}) {
      EXPECT_THAT(write(absl::StrCat(bucket_, "/", way, name), {{name, value}}), HasStatus(400));
    }
  }
  for (const auto& [name, value] : Fields{{"x-amz-metadata-directive", "MERGE"},
                                          {"x-amz-tagging-directive", "MERGE"},
                                          {"x-amz-copy-source-range", "bytes=0-0"}}) {
    EXPECT_THAT(client_.Copy(source_, object_, {{name, value}}), IsInvalidOrNotImplemented())
        << name;
  }
  EXPECT_EQ(client_.Keys(bucket_), Strings{"source"});
}

TEST_F(ParametersTest, ConflictingDuplicatesAreRefused) {
  Write("a", "old");
  Write("b", "old");
  const Fields a = {{"x-amz-copy-source", bucket_.substr(1) + "/a"}};
  const Fields b = {{"x-amz-copy-source", bucket_.substr(1) + "/b"}};
  EXPECT_THAT(client_.Send("PUT", object_, Joined(a, b)), HasStatus(400));
  EXPECT_THAT(client_.Send("PUT", WithQuery(object_, Joined(a, b))), HasStatus(400));
  EXPECT_THAT(client_.Send("PUT", WithQuery(object_, a), b), HasStatus(400));
  EXPECT_THAT(client_.Send("PUT", object_ + "?x-amz-tagging=a%3D1", {{"x-amz-tagging", "a=2"}}),
              HasStatus(400));
  EXPECT_THAT(client_.Send("PUT", BeginUpload(root_, object_) + "&partNumber=1&partNumber=2"),
              HasStatus(400));
  ExpectMissing(object_);
}

TEST_F(ParametersTest, InvalidListParametersAreRefused) {
  const std::string upload = BeginUpload(root_, object_);
  for (const char* query :
       {"?max-keys=-1", "?encoding-type=base64", "?list-type=3", "?uploads&max-uploads=many",
        "?uploads&encoding-type=base64", "?versions&max-keys=many"}) {
    EXPECT_THAT(root_.Get(bucket_ + query), HasStatus(400));
  }
  for (const char* query : {"&max-parts=many", "&max-parts=-1", "&part-number-marker=first"}) {
    EXPECT_THAT(root_.Get(upload + query), HasStatus(400));
  }
}

TEST_F(ParametersTest, AConditionOnASettingIsNotDropped) {
  client_.Store(object_, "old", {{"x-amz-tagging", "a=1"}});
  const auto expect_refused = [&](const char* method, const std::string& target,
                                  const std::string& body) {
    const Reply reply = client_.Send(method, target, {{"If-Match", kOtherEtag}}, body);
    EXPECT_THAT(reply.status, AnyOf(400, 412, 501)) << reply;
    EXPECT_EQ(client_.Tags(object_), Strings{"a=1"}) << reply;
  };
  expect_refused("PUT", object_ + "?tagging", TaggingXml("b", "2"));
  expect_refused("DELETE", object_ + "?tagging", "");
  expect_refused("POST", bucket_ + "?delete", DeletionXml({"<Key>k</Key>"}));
}

// --- parameters that are honoured ---

TEST_F(ParametersTest, ADelimiterMayBeLong) {
  const std::string dashes(500, '-');
  const Strings keys = {"a" + dashes + "1", "a" + dashes + "2", "b"};
  for (const std::string& key : keys) Write(key, "old");
  for (const std::string query : {"", "?list-type=2", "?versions"}) {
    SCOPED_TRACE(query);
    const Reply grouped = root_.Get(WithQuery(bucket_ + query, {{"delimiter", dashes}})).Must();
    EXPECT_EQ(TextsAt(grouped, "CommonPrefixes/Prefix"), Strings{"a" + dashes});
    EXPECT_EQ(TextsAt(grouped, ".//Key"), Strings{"b"});
    const Reply flat =
        root_.Get(WithQuery(bucket_ + query, {{"delimiter", std::string(2000, '-')}})).Must();
    EXPECT_EQ(TextsAt(flat, "CommonPrefixes/Prefix"), Strings{});
    EXPECT_EQ(TextsAt(flat, ".//Key"), keys);
  }
}

TEST_F(ParametersTest, AnUnknownWordIsIgnoredUnlessItCouldNameTheOperation) {
  client_.Store(object_);
  for (const char* method : {"PUT", "DELETE"}) {
    EXPECT_THAT(root_.Send(method, object_ + "?word"), IsS3Error(501, "NotImplemented"));
  }
  client_.Store(object_ + "?tagging&word", TaggingXml("a", "1"));
  client_.Copy(object_, bucket_ + "/copy?word").Must();
  EXPECT_EQ(Read("copy"), "old");
  EXPECT_EQ(client_.Tags(bucket_ + "/copy"), Strings{"a=1"});
  client_.Finish(BeginUpload(root_, object_) + "&word").Must();
  EXPECT_EQ(Read("k"), "new");
}

TEST_F(ParametersTest, HarmlessParametersKeepWorking) {
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    write(bucket_ + "/" + way, {{"x-amz-storage-class", "STANDARD_IA"},
                                {"x-amz-request-payer", "requester"},
                                {"x-amz-acl", "bucket-owner-full-control"}})
        .Must();
  }
  client_.Store(object_ + "?x-id=PutObject", "new",
                {{"x-amz-server-side-encryption-bucket-key-enabled", "false"},
                 {"x-amz-user-agent", "aws-sdk-js/3"}});
  EXPECT_EQ(root_.Get(object_ + "?v=12", {{"x-amz-invented-later", "1"}}).Must().body, "new");
  const std::string upload = BeginUpload(root_, object_);
  const Fields described = {{"Content-Type", "text/plain"},
                            {"x-amz-meta-a", "1"},
                            {"x-amz-storage-class", "STANDARD"},
                            {"x-amz-acl", "private"}};
  client_.Complete(upload, {client_.StorePart(upload, 1, "new", described)}, described).Must();
  client_.Send("DELETE", object_ + "?versionId=null", kBypassGovernance).Must();
  ExpectMissing(object_);
}

TEST_F(ParametersTest, EveryWriteStoresMetadataAndTags) {
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    SCOPED_TRACE(way);
    const std::string path = bucket_ + "/" + way;
    write(path, {{"x-amz-meta-Colour", "dark red"}, {"x-amz-tagging", "a=1&b=x%20y"}}).Must();
    EXPECT_EQ(root_.Head(path).Must().Header("x-amz-meta-colour"), "dark red");
    EXPECT_THAT(client_.Tags(path), ::testing::UnorderedElementsAre("a=1", "b=x y"));
  }
}

TEST_F(ParametersTest, APresignedUrlMayCarryStoredHeaders) {
  const Fields given = {{"Cache-Control", "max-age=60"}, {"Content-Disposition", "inline"}};
  SendIn(Place::kPresignedUrl, "PUT", object_, given, "new").Must();
  const Reply stored = root_.Head(object_).Must();
  for (const auto& [name, value] : given) EXPECT_EQ(stored.Header(name), value) << name;
}

TEST_F(ParametersTest, EveryWriteCanLockItsVersionForCompliance) {
  const std::string bucket = NewBucket(root_, {}, {{"x-amz-bucket-object-lock-enabled", "true"}});
  for (const auto& [way, write] : client_.WritersAndForm(bucket)) {
    SCOPED_TRACE(way);
    const std::string path = absl::StrCat(bucket, "/", way);
    const std::string version =
        path + "?versionId=" + write(path, kCompliance).Must().headers.at("x-amz-version-id");
    EXPECT_EQ(root_.Head(version).Must().Header(kLockMode), "COMPLIANCE");
    EXPECT_THAT(client_.Send("DELETE", version, kBypassGovernance), HasStatus(403));
    EXPECT_EQ(root_.Get(path).body, "new");
  }
}

TEST_F(ParametersTest, EachConditionAloneDecidesAWrite) {
  client_.Store(source_, "new");
  const auto write = [&](const std::string& way, const Fields& headers) {
    if (way == "put") return client_.Send("PUT", object_, headers, "new");
    if (way == "copy") return client_.Copy(source_, object_, headers);
    if (way == "complete") return client_.Finish(BeginUpload(root_, object_), headers);
    return client_.Send("DELETE", object_, headers);
  };
  struct Condition {
    std::string name;
    std::string fails;  // empty: the time of the object
    std::string holds;
  };
  const std::string etag = client_.Store(object_);
  const std::vector<Condition> conditions = {
      {"If-Match", kOtherEtag, etag},
      {"If-None-Match", etag, kOtherEtag},
      {"If-None-Match", "*", kOtherEtag},
      {"If-Unmodified-Since", kPastDate, kFutureDate},
      {"If-Unmodified-Since", "Saturday, 01-Jan-00 00:00:00 GMT", kFutureDate},
      {"If-Unmodified-Since", "Sat Jan  1 00:00:00 2000", kFutureDate},
      {"If-Modified-Since", "", kPastDate}};
  for (const char* way : {"put", "copy", "complete", "delete"}) {
    for (const auto& [name, fails, holds] : conditions) {
      SCOPED_TRACE(absl::StrCat(way, " ", name, ": ", fails));
      client_.Store(object_);
      const std::string value = fails.empty() ? root_.Head(object_).Header("last-modified") : fails;
      EXPECT_THAT(write(way, {{name, value}}), IsS3Error(412, "PreconditionFailed"));
      EXPECT_EQ(Read("k"), "old");
      write(way, {{name, holds}}).Must();
      EXPECT_NE(root_.Get(object_).body, "old");
    }
  }
}

TEST_F(ParametersTest, SizeAndTimeDecideADelete) {
  for (const auto& [name, fails] : Fields{{"x-amz-if-match-size", "4"},
                                          {"x-amz-if-match-size", "0"},
                                          {"x-amz-if-match-last-modified-time", kPastDate},
                                          {"x-amz-if-match-last-modified-time", kFutureDate}}) {
    SCOPED_TRACE(absl::StrCat(name, ": ", fails));
    const char* actual = absl::EndsWith(name, "size") ? "content-length" : "last-modified";
    for (const Place place : PlacesOf(name)) {
      client_.Store(object_);
      EXPECT_THAT(SendIn(place, "DELETE", object_, {{name, fails}}),
                  IsS3Error(412, "PreconditionFailed"));
      EXPECT_THAT(root_.Delete(object_, {{name, "unreadable"}}), HasStatus(400));
      root_.Delete(object_, {{name, root_.Head(object_).Must().headers.at(actual)}}).Must();
      ExpectMissing(object_);
      EXPECT_THAT(SendIn(place, "DELETE", object_, {{name, fails}}), HasStatus(204));
    }
  }
  EXPECT_THAT(root_.Delete(object_, {{"If-Match", kOtherEtag}}), HasStatus(204));
}

TEST_F(ParametersTest, EachObjectOfABatchDeleteHasItsOwnConditions) {
  for (const char* key : {"a", "b", "c", "d", "e"}) Write(key, "old");
  const std::string modified = root_.Head(bucket_ + "/d").Must().Header("last-modified");
  const std::string body = DeletionXml(
      {"<Key>a</Key><Size>4</Size>",
       absl::StrCat("<Key>b</Key><LastModifiedTime>", kPastDate, "</LastModifiedTime>"),
       absl::StrCat("<Key>c</Key><Size>3</Size><ETag>", kOtherEtag, "</ETag>"),
       absl::StrCat("<Key>d</Key><LastModifiedTime>", modified, "</LastModifiedTime>"),
       absl::StrCat("<Key>e</Key><Size>3</Size><ETag>", ReferenceEtag("old"), "</ETag>")});
  const Reply result = client_.Send("POST", bucket_ + "?delete", {}, body).Must();
  EXPECT_EQ(TextsAt(result, "Error/Code"), Strings(3, "PreconditionFailed"));
  EXPECT_EQ(TextsAt(result, "Deleted/Key"), (Strings{"d", "e"}));
  EXPECT_EQ(client_.Keys(bucket_), (Strings{"a", "b", "c"}));
}

TEST_F(ParametersTest, WhatIsMeantForAnotherObjectSparesThisOne) {
  const std::string etag = client_.Store(object_, "v");
  EXPECT_EQ(root_.Get(object_ + "?versionId=1").code, "NoSuchVersion");
  EXPECT_EQ(root_.Delete(object_ + "?versionId=1").code, "NoSuchVersion");
  root_.Get(object_ + "?versionId=null").Must();
  const auto remove = [&](const std::string& condition) {
    return client_.Send("POST", bucket_ + "?delete", {}, DeletionXml({"<Key>k</Key>" + condition}))
        .Must();
  };
  EXPECT_EQ(remove("<VersionId>1</VersionId>").Xml("Code"), "NoSuchVersion");
  EXPECT_EQ(remove("<ETag>other</ETag>").Xml("Code"), "PreconditionFailed");
  EXPECT_EQ(remove("<Size>2</Size>").Xml("Code"), "PreconditionFailed");
  root_.Head(object_).Must();
  EXPECT_EQ(TextsAt(remove("<ETag>" + etag + "</ETag>"), "Deleted/Key"), Strings{"k"});
  ExpectMissing(object_);
}

TEST_F(ParametersTest, TheInitiationTimeDecidesAnAbort) {
  const std::string name = "x-amz-if-match-initiated-time";
  const std::string upload = BeginUpload(root_, object_);
  EXPECT_THAT(root_.Delete(upload, {{name, kPastDate}}), HasStatus(412));
  absl::Time initiated;
  ASSERT_TRUE(absl::ParseTime(absl::RFC3339_full, root_.Get(bucket_ + "?uploads").Xml("Initiated"),
                              &initiated, nullptr));
  const std::string date =
      absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", initiated, absl::UTCTimeZone());
  root_.Delete(upload, {{name, date}}).Must();
  EXPECT_THAT(root_.Get(upload), IsS3Error(404, "NoSuchUpload"));
}

TEST_F(ParametersTest, TheExpectedSizeDecidesACompletion) {
  const std::string upload = BeginUpload(root_, object_);
  const Strings etags = {client_.StorePart(upload, 1, "new")};
  for (const char* size : {"0", "4"}) {
    EXPECT_THAT(client_.Complete(upload, etags, {{"x-amz-mp-object-size", size}}),
                IsS3Error(400, "InvalidRequest"))
        << size;
  }
  ExpectMissing(object_);
  client_.Complete(upload, etags, {{"x-amz-mp-object-size", "3"}}).Must();
}

TEST_F(ParametersTest, OnlyTheSameCompletionMayBeRepeated) {
  const std::string upload = BeginUpload(root_, object_);
  const std::string first = client_.StorePart(upload, 1, "\1");
  const std::string second = client_.StorePart(upload, 2, "\2");
  EXPECT_THAT(client_.Complete(upload, {first}, {}, {"<Other/>"}), IsS3Error(400, "MalformedXML"));
  client_.Complete(upload, {first}).Must();
  client_.Complete(upload, {first}).Must();
  EXPECT_THAT(client_.Complete(upload, {first, second}), IsS3Error(404, "NoSuchUpload"));
  EXPECT_THAT(client_.Complete(upload, {second}), IsS3Error(404, "NoSuchUpload"));
  EXPECT_THAT(client_.Complete(upload, {first}, {{"x-amz-mp-object-size", "2"}}),
              IsS3Error(404, "NoSuchUpload"));
}

TEST_F(ParametersTest, AnotherExpectedOwnerIsDenied) {
  const std::string owner = "x-amz-expected-bucket-owner";
  const std::string source_owner = "x-amz-source-expected-bucket-owner";
  client_.Store(object_);
  for (const auto& [method, path] : Fields{{"GET", bucket_},
                                           {"GET", object_},
                                           {"PUT", object_},
                                           {"DELETE", object_},
                                           {"DELETE", bucket_}}) {
    for (const Place place : PlacesOf(owner)) {
      EXPECT_THAT(SendIn(place, method, path, {{owner, "111122223333"}}),
                  IsS3Error(403, "AccessDenied"));
    }
  }
  const std::string copy = bucket_ + "/copy";
  EXPECT_THAT(client_.Copy(object_, copy, {{source_owner, "111122223333"}}), HasStatus(403));
  client_.Copy(object_, copy, {{source_owner, "ballast"}, {owner, "ballast"}}).Must();
  EXPECT_EQ(Read("copy"), "old");
}

TEST_F(ParametersTest, BucketsAreListedByPrefixRegionAndPage) {
  const std::string stem = UniqueName("listed");
  const std::string prefix = stem + "-";
  const Strings names = {prefix + "a", prefix + "b", prefix + "c", prefix + "d", prefix + "e"};
  for (const std::string& name : names) root_.Put("/" + name).Must();
  root_.Put("/" + stem + "e").Must();
  const auto page = [&](const Fields& query) {
    return root_.Get(WithQuery("/?prefix=" + prefix, query)).Must();
  };
  const Reply whole = page({});
  EXPECT_EQ(TextsAt(whole, "Buckets/Bucket/Name"), names);
  EXPECT_EQ(TextsAt(whole, "Prefix"), Strings{prefix});
  EXPECT_EQ(TextsAt(whole, "ContinuationToken"), Strings{});

  Fields token;
  for (const Strings& wanted :
       {Strings{names[0], names[1]}, Strings{names[2], names[3]}, Strings{names[4]}}) {
    const Reply one = page(Joined(token, {{"max-buckets", "2"}}));
    EXPECT_EQ(TextsAt(one, "Buckets/Bucket/Name"), wanted);
    token.clear();
    for (const std::string& next : TextsAt(one, "ContinuationToken")) {
      token.emplace("continuation-token", next);
    }
  }
  EXPECT_EQ(token, Fields{});

  EXPECT_EQ(TextsAt(page({{"bucket-region", "us-east-1"}}), "Buckets/Bucket/BucketRegion"),
            Strings(5, "us-east-1"));
  EXPECT_EQ(TextsAt(page({{"bucket-region", "eu-west-1"}}), "Buckets/Bucket/Name"), Strings{});
  for (const std::string invalid : {"0", "10001", "many"}) {
    EXPECT_THAT(root_.Get("/?max-buckets=" + invalid), HasStatus(400));
  }
}

TEST_F(ParametersTest, ANewBucketHasTheTagsOfItsConfiguration) {
  const std::string bucket = UniqueName("/tagged");
  client_.Store(bucket,
                "<CreateBucketConfiguration><LocationConstraint>EU</LocationConstraint><Tags><Tag>"
                "<Key>a</Key><Value>1</Value></Tag></Tags></CreateBucketConfiguration>");
  EXPECT_EQ(client_.Tags(bucket), Strings{"a=1"});
}

}  // namespace
}  // namespace ballast::harness

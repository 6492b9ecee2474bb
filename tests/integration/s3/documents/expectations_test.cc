// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "catalog/records/envelope.h"
#include "client/client.h"
#include "s3/auth/signature_v4.h"
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

// Responses that particular clients depend on.
using ClientExpectationTest = DocumentCase;

const std::string kNineDaysRule =
    "<ID>a</ID><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration>";

std::string ReadBucketRecord(TestStore& store, const std::string& bucket) {
  std::string bytes;
  const auto sink = client::MakeStringSink(&bytes, client::kStoredRecordBytesMax);
  EXPECT_TRUE(store.client().Get(".ballast/s3/buckets" + bucket, *sink, {}).ok());
  return bytes;
}

void WriteBucketRecord(TestStore& store, const std::string& bucket, const std::string& bytes) {
  const auto source = client::MakeStringSource(bytes);
  EXPECT_TRUE(store.client().Put(".ballast/s3/buckets" + bucket, *source, {}).ok());
}

TEST_F(ClientExpectationTest, OpenTofuReadsBackTheMinimumSizeOfTransitions) {
  const std::string minimum = "x-amz-transition-default-minimum-object-size";
  const std::string target = bucket_ + "?lifecycle";
  const std::string rules = LifecycleOf({kNineDaysRule});
  const std::vector<std::pair<Headers, std::string>> cases = {
      {{{minimum, "varies_by_storage_class"}}, "varies_by_storage_class"},
      {{}, "all_storage_classes_128K"}};
  for (const auto& [headers, expected] : cases) {
    EXPECT_EQ(root_.Put(target, rules, headers).Must().Header(minimum), expected);
    EXPECT_EQ(root_.Get(target).Must().Header(minimum), expected);
  }
  EXPECT_THAT(root_.Put(target, rules, {{minimum, "small"}}), HasStatus(400));
}

TEST_F(ClientExpectationTest, ATransitionToATierIsRefusedUnlessTheRuleHasItAlready) {
  const std::string transition =
      "<NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays>"
      "<StorageClass>WARM-TIER</StorageClass></NoncurrentVersionTransition>";
  const std::string rules = LifecycleOf({kNineDaysRule + transition});
  EXPECT_THAT(root_.Put(bucket_ + "?lifecycle", rules), IsS3Error(400, "InvalidStorageClass"));
  const std::string body = client::DecodeEnvelope(ReadBucketRecord(store_, bucket_)).value().body;
  Json record = Json::parse(body);
  record["lifecycle"] = rules;
  WriteBucketRecord(store_, bucket_, record.dump());
  root_.Put(bucket_ + "?lifecycle", absl::StrReplaceAll(rules, {{"<Days>9", "<Days>10"}})).Must();
}

TEST_F(ClientExpectationTest, ExtensionsOfMinioThatAreNotCarriedOutAreRefused) {
  const std::string extract = "X-Amz-Meta-Snowball-Auto-Extract";
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    EXPECT_THAT(write(PathOf("k.tar"), {{extract, "true"}}), HasStatus(501)) << way;
  }
  EXPECT_THAT(PostForm({.key = "k.tar", .fields = {{extract, "true"}}}), HasStatus(501));
  EXPECT_THAT(root_.Get(bucket_, {{"x-minio-extract", "true"}}), HasStatus(501));
  EXPECT_THAT(root_.Post(bucket_ + "?delete", "<Delete><Object><Key>source</Key></Object></Delete>",
                         {{"x-minio-force-delete", "true"}}),
              HasStatus(501));
  EXPECT_EQ(client_.Keys(bucket_), Strings{"source"});
}

TEST_F(ClientExpectationTest, AStorageClassIsReturnedAsGiven) {
  const std::string header = "x-amz-storage-class";
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    SCOPED_TRACE(way);
    write(PathOf(way), {{header, "REDUCED_REDUNDANCY"}}).Must();
    EXPECT_EQ(root_.Head(PathOf(way)).Must().Header(header), "REDUCED_REDUNDANCY");
    for (const char* query : {"?prefix=", "?versions&prefix="}) {
      EXPECT_EQ(root_.Get(bucket_ + query + way).Must().XmlAll("StorageClass"),
                Strings{"REDUCED_REDUNDANCY"})
          << query;
    }
  }
  const std::string source = PathOf("put");
  for (const std::string& target : {PathOf("other"), source}) {
    Copy(root_, source, target, {{"x-amz-metadata-directive", "REPLACE"}}).Must();
    EXPECT_FALSE(root_.Head(target).Must().headers.contains(header)) << target;
  }
  Copy(root_, source, source, {{header, "GLACIER"}}).Must();
  EXPECT_EQ(root_.Get(source).Must().Header("x-amz-restore"), "ongoing-request=\"false\"");
}

TEST_F(ClientExpectationTest, ACopyAlongThePartsHasTheEtagOfItsSource) {
  constexpr size_t kPartBytes = (1 << 20) + 1;
  const std::string content = ContentOfSize(2 * kPartBytes);
  const std::string source = BeginUpload(root_, PathOf("source"));
  std::map<int, std::string> etags;
  for (const int number : {1, 2}) {
    const std::string part = content.substr((number - 1) * kPartBytes, kPartBytes);
    etags[number] =
        root_.Put(absl::StrCat(source, "&partNumber=", number), part).Must().Header("etag");
  }
  const std::string expected = CompleteUpload(root_, source, etags).Must().Xml("ETag");

  const std::string copy = BeginUpload(root_, PathOf("copy"));
  for (const int number : {1, 2}) {
    const std::string range =
        absl::StrCat("bytes=", (number - 1) * kPartBytes, "-", number * kPartBytes - 1);
    const Reply part = Copy(root_, PathOf("source"), absl::StrCat(copy, "&partNumber=", number),
                            {{"x-amz-copy-source-range", range}});
    etags[number] = part.Must().Xml("ETag");
  }
  EXPECT_EQ(CompleteUpload(root_, copy, etags).Must().Xml("ETag"), expected);
}

TEST_F(ClientExpectationTest, APartThatWasUploadedAgainMayBeListedTwice) {
  const std::string upload = BeginUpload(root_, PathOf("twice"));
  const auto upload_part = [&](const std::string& content) {
    const std::string etag = root_.Put(upload + "&partNumber=1", content).Must().Header("etag");
    return "<PartNumber>1</PartNumber><ETag>" + etag + "</ETag>";
  };
  const auto complete = [&](const Strings& parts) {
    return root_.Post(upload, XmlList("CompleteMultipartUpload", "Part", parts));
  };
  const std::string first = upload_part("first");
  const std::string second = upload_part("second");
  EXPECT_EQ(complete({second, second}).code, "InvalidPartOrder");
  EXPECT_EQ(complete({second, first}).code, "InvalidPart");
  EXPECT_EQ(complete({first, second}).Must().Xml("Key"), "twice");
  EXPECT_EQ(root_.Head(PathOf("twice")).Must().Header("content-length"), "6");
}

TEST_F(ClientExpectationTest, ErrorsHaveWhatClientsRecognizeThemBy) {
  Write("k", "old");
  const Reply error = root_.Put(object_, "", {{"If-None-Match", "*"}});
  EXPECT_EQ(error.Xml("Message"), "At least one of the pre-conditions you specified did not hold");
  EXPECT_EQ(error.Xml("Condition"), "If-None-Match");
  EXPECT_EQ(store_.As(root_.key_id, "wrong").Head(bucket_).Header("x-minio-error-code"),
            "SignatureDoesNotMatch");
}

TEST(BucketNameExpectationTest, ANewBucketNeedsANameThatFitsIntoAHostName) {
  TestStore store;
  const Actor root = store.Root();
  for (const char* bucket : {"/10.0.0.1", "/a..b", "/a.-b", "/a-.b"}) {
    EXPECT_THAT(root.Put(bucket), IsS3Error(400, "InvalidBucketName")) << bucket;
  }
  root.Put("/cafe").Must();
  WriteBucketRecord(store, "/a..b", ReadBucketRecord(store, "/cafe"));
  root.Put("/a..b").Must();
  root.Put("/a..b/k").Must();
}

TEST_F(ClientExpectationTest, DeletingWhatExistsCanBeRepeatedInAVersionedBucket) {
  EnableVersioning();
  EXPECT_EQ(root_.Head(object_).Header("x-amz-delete-marker"), "false");
  const std::string etag = root_.Put(object_, "old").Must().Header("etag");
  for (int i = 0; i < 2; ++i) root_.Delete(object_, {{"If-Match", "*"}}).Must();
  EXPECT_EQ(root_.Get(bucket_ + "?versions").Must().XmlAll("DeleteMarker").size(), 1);
  EXPECT_THAT(root_.Delete(object_, {{"If-Match", etag}}), HasStatus(412));
}

TEST_F(ClientExpectationTest, BunPresignsUploadsWithAResponseHeader) {
  client_.SendPresigned("PUT", WithQuery(object_, {{"response-content-type", "text/plain"}}), "new")
      .Must();
  EXPECT_EQ(Read("k"), "new");
}

TEST_F(ClientExpectationTest, TheValuesOfARepeatedParameterMayBeSignedInTheirOrder) {
  const ReferenceSigner signer{root_};
  const std::string query = "x=2&x=1";
  const std::string payload = absl::BytesToHexString(s3::Sha256(""));
  const std::string names = "host;x-amz-content-sha256;x-amz-date";
  const std::string signature = signer.SignCanonical(absl::StrCat(
      "GET\n", bucket_, "\n", query, "\nhost:", absl::StripPrefix(store_.url(), "http://"),
      "\nx-amz-content-sha256:", payload, "\nx-amz-date:", signer.time, "\n\n", names, "\n",
      payload));
  const Headers headers = {
      {"x-amz-content-sha256", payload},
      {"x-amz-date", signer.time},
      {"Authorization", absl::StrCat(kSigningAlgorithm, " Credential=", signer.Credential(),
                                     ", SignedHeaders=", names, ", Signature=", signature)}};
  anonymous_.Get(bucket_ + "?" + query, headers).Must();
}

}  // namespace
}  // namespace ballast::harness::documents

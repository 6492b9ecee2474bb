// SPDX-License-Identifier: Apache-2.0
#include <fstream>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/records/records.h"
#include "s3/api/options.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

constexpr char kKmsMode[] = "x-amz-server-side-encryption";
constexpr char kKmsId[] = "x-amz-server-side-encryption-aws-kms-key-id";
constexpr char kKmsContext[] = "x-amz-server-side-encryption-context";
// With the two below, the examples of catalog/FORMATS.md.
constexpr char kMainKey[] = "main:QEFCQ0RFRkdISUpLTE1OT1BRUlNUVVZXWFlaW1xdXl8=";
constexpr char kExampleContext[] = "eyJhIjoiYiJ9";
constexpr char kExampleEnvelope[] =
    "1 kms ee8a543df422da19 "
    "sLGys7S1tre4ubq7vL2+vyvxxvDECzfolORYbTPRz5glUJ/BT2WnbmwqJRmawWl5nxTLvzQscLER7nUvJbXKCg== "
    "eyJhIjoiYiJ9 arn:aws:kms:main";

std::string KeyLine(const std::string& name, char fill) {
  return absl::StrCat(name, ":", absl::Base64Escape(std::string(32, fill)), "\n");
}

Headers Kms(const std::string& id) { return {{kKmsMode, "aws:kms"}, {kKmsId, id}}; }

Headers SseHeadersOf(const Reply& reply) {
  Headers headers = reply.Must().headers;
  std::erase_if(headers, [](const auto& one) { return !one.first.starts_with(kKmsMode); });
  return headers;
}

class KmsTest : public ::testing::Test {
 protected:
  KmsTest() { root_.Put("/b").Must(); }

  void Restart(const std::string& secret_key) {
    store_.Stop();
    secret_key_ = secret_key;
    store_.Start();
  }

  void ExpectObject(const std::string& path, const std::string& data, const Headers& mode) const {
    const Reply read = root_.Get(path);
    EXPECT_TRUE(read.body == data) << path;
    EXPECT_EQ(SseHeadersOf(read), mode) << path;
  }

  absl::Status CheckKeys() {
    return s3::KeyRingStore(store_.client(), s3::KeyFiles(key_file_, secret_key_))
        .CheckKeys(nullptr);
  }

  const Headers sse_s3_ = {{kKmsMode, "AES256"}};
  std::string secret_key_ = kMainKey;
  std::string key_file_;
  TestStore store_{TestStoreOptions{.configure = [this](s3::EndpointOptions& options) {
    options.kms_secret_key = secret_key_;
    options.encryption_key_file = key_file_;
  }}};
  const Actor root_ = store_.Root();
};

TEST_F(KmsTest, ReadsTheDocumentedFormatAndDetectsAChangedContext) {
  const Json record = {
      {"created_unix_ms", 1798250000000U},
      {"master", "main"},
      {"wrapped",
       "sLGys7S1tre4ubq7vL2+v5XTPUNo+nFRsCAq1SKQfmHn0HuMD16AEgZpR4WT73aM7krRxCJ/zZn3ldCSgH5ofA=="}};
  ASSERT_TRUE(client::Records(store_.client(), "s3/kms_keys").Write("main", record, 0).ok());
  const std::string stored = absl::HexStringToBytes(
      "0000a2a3a4a5a6a7a8a9aaabacadaeaf12b6ddc3badb9a730a4dd84cf2d547adffbf23ca5f0000000000000005");
  client::PutOptions put;
  std::string& envelope =
      put.metadata.emplace_back("x-ballast-encryption", kExampleEnvelope).second;
  ASSERT_TRUE(store_.client().Put("b/k", *client::MakeStringSource(stored), put).ok());
  ExpectObject("/b/k", "hello", Merged(Kms("arn:aws:kms:main"), {{kKmsContext, kExampleContext}}));

  envelope[envelope.find(kExampleContext)] = 'f';
  ASSERT_TRUE(store_.client().Put("b/k", *client::MakeStringSource(stored), put).ok());
  EXPECT_EQ(root_.Get("/b/k").status, 500);
  for (envelope.resize(envelope.rfind(' ') + 1); !envelope.empty(); envelope.pop_back()) {
    EXPECT_FALSE(s3::crypto::Envelope::Parse(envelope).ok()) << envelope;
  }
}

TEST_F(KmsTest, CopiesWorkBetweenAllModesAndKeys) {
  root_.Admin("CreateKmsKey", {{"name", "other"}}).Must();
  const std::string data = ContentOfSize(70'000);
  const std::vector<Headers> modes = {Headers(), sse_s3_, Kms("main"), Kms("arn:aws:kms:other"),
                                      Merged(Kms("main"), {{kKmsContext, kExampleContext}})};
  const auto ciphertext = [&](const char* key) {
    return store_.client().Stat(key).value().crc32c();
  };
  for (const Headers& source : modes) {
    for (const Headers& target : modes) {
      SCOPED_TRACE(::testing::PrintToString(std::pair(source, target)));
      EXPECT_EQ(SseHeadersOf(root_.Put("/b/k", data, source)), source);
      EXPECT_EQ(SseHeadersOf(Copy(root_, "/b/k", "/b/copy", target)), target);
      ExpectObject("/b/copy", data, target);
      EXPECT_EQ(ciphertext("b/k") == ciphertext("b/copy"), source == target);

      const std::string upload = BeginUpload(root_, "/b/parts", target);
      Copy(root_, "/b/k", upload + "&partNumber=1").Must();
      root_.Put(upload + "&partNumber=2", "end", target).Must();
      EXPECT_EQ(SseHeadersOf(CompleteUpload(root_, upload, {{1, ""}, {2, ""}})), target);
      ExpectObject("/b/parts", data + "end", target);

      Copy(root_, "/b/k", "/b/k", Merged(target, {{"x-amz-metadata-directive", "REPLACE"}})).Must();
      ExpectObject("/b/k", data, target);
    }
  }
}

TEST_F(KmsTest, DefaultsApplyAndInvalidRequestsStoreNothing) {
  for (const std::string id : {"unknown", "arn:aws:kms:eu:1:key/2", "../key_ring"}) {
    EXPECT_EQ(root_.Put("/b/k", "x", Kms(id)).code, "kms:KeyNotFound");
    EXPECT_EQ(root_.Put("/b?encryption", s3::EncryptionSetting{true, id}.Document()).status, 404);
  }
  for (const char* context : {"?", "W10=", "eyJhIjoxfQ=="}) {
    EXPECT_EQ(root_.Put("/b/k", "x", Merged(Kms("main"), {{kKmsContext, context}})).status, 400);
  }
  EXPECT_EQ(root_.Head("/b/k").status, 404);

  root_.Admin("CreateKmsKey", {{"name", "other"}}).Must();
  root_.Put("/b?encryption", s3::EncryptionSetting{true, "other", true}.Document()).Must();
  ASSERT_TRUE(s3::EnableAutoEncryption(store_.client(), s3::KeyFiles("", secret_key_)).ok());
  EXPECT_EQ(SseHeadersOf(root_.Put("/b/k", "x")), Kms("other"));
  EXPECT_EQ(SseHeadersOf(root_.Put("/b/k", "x", {{kKmsMode, "aws:kms"}})), Kms("other"));
  EXPECT_EQ(SseHeadersOf(root_.Put("/b/k", "x", sse_s3_)), sse_s3_);
  root_.Put("/new").Must();
  EXPECT_EQ(SseHeadersOf(root_.Put("/new/k", "x")), Kms("arn:aws:kms:main"));

  const std::string key(32, 'c');
  const std::string prefix = absl::StrCat(kKmsMode, "-customer-");
  const Headers customer = {{prefix + "algorithm", "AES256"},
                            {prefix + "key", absl::Base64Escape(key)},
                            {prefix + "key-md5", ContentMd5(key)}};
  EXPECT_EQ(root_.Put("/b/k", "x", customer).code, "AccessDenied");
  Copy(root_, "/b/k", "/new/k", customer).Must();
}

TEST_F(KmsTest, PoliciesRestrictKeysAndTheirAdministration) {
  Json put = Statement("Allow", "s3:PutObject", "/b/*");
  put["Condition"]["StringEquals"][absl::StrCat("s3:", kKmsId)] = "other";
  const Json list = {{"Effect", "Allow"}, {"Action", "kms:ListKeys"}};
  const Json some = {{"Effect", "Allow"}, {"Action", "kms:*"}, {"Resource", "arn:minio:kms:::a"}};
  const Actor user =
      store_.AddUser("alice", PolicyOf({put, list, some, Statement("Allow", "*", "/own/*")}));
  EXPECT_EQ(user.Admin("CreateKmsKey", {{"name", "other"}}).status, 403);
  root_.Admin("CreateKmsKey", {{"name", "other"}}).Must();
  for (const char* name : {"main", "other"}) {
    EXPECT_EQ(root_.Admin("CreateKmsKey", {{"name", name}}).code, "ALREADY_EXISTS");
  }
  EXPECT_EQ(user.Admin("ListKmsKeys").json()["keys"].size(), 2U);
  EXPECT_EQ(user.Put("/b/k", "x", Kms("main")).status, 403);
  EXPECT_EQ(user.Put("/b/k", "x").status, 403);
  const std::string upload = BeginUpload(user, "/b/k", Kms("other"));
  user.Put(upload + "&partNumber=1", "x").Must();
  CompleteUpload(user, upload, {{1, ""}}).Must();
  ExpectObject("/b/k", "x", Kms("other"));
}

TEST_F(KmsTest, AMissingOrDifferentKeyNeitherReadsNorWrites) {
  root_.Put("/b/s3", "secret", sse_s3_).Must();
  root_.Put("/b/kms", "secret", Kms("main")).Must();
  root_.Put("/b/plain", "open").Must();
  for (const std::string& wrong : {std::string(), KeyLine("main", 'x'), KeyLine("new", 'x')}) {
    Restart(wrong);
    for (const Reply& reply :
         {root_.Get("/b/kms"), root_.Get("/b/s3"), root_.Put("/b/kms", "x", Kms("main")),
          root_.Put("/b/kms", "x", Kms("")), root_.Put("/b/s3", "x", sse_s3_)}) {
      EXPECT_EQ(reply.status, 503) << reply;
      EXPECT_THAT(reply.body, ::testing::HasSubstr("MINIO_KMS_SECRET_KEY"));
    }
    EXPECT_FALSE(root_.Admin("CreateKmsKey", {{"name", "other"}}).ok());
    EXPECT_TRUE(absl::IsFailedPrecondition(CheckKeys()));
    EXPECT_EQ(SseHeadersOf(root_.Head("/b/kms")), Kms("main"));
    ExpectObject("/b/plain", "open", {});
  }
  Restart(kMainKey);
  EXPECT_EQ(CheckKeys(), absl::OkStatus());
  ExpectObject("/b/kms", "secret", Kms("main"));
  ExpectObject("/b/s3", "secret", sse_s3_);
}

TEST_F(KmsTest, ARotationReplacesTheValueOfANamedKey) {
  root_.Admin("CreateKmsKey", {{"name", "other"}}).Must();
  root_.Put("/b/k", "secret", Kms("other")).Must();
  const auto file = [](const std::string& content) {
    return Json{{"key_file", {{"content", content}}}};
  };
  EXPECT_FALSE(root_.Admin("RotateEncryption", file(KeyLine("main", 'n'))).ok());
  root_.Admin("RotateEncryption", file(KeyLine("main", 'n') + kMainKey)).Must();
  for (const std::string name : {"main", "renamed"}) {
    EXPECT_EQ(
        root_.Admin("GetEncryption", file(KeyLine(name, 'n'))).json()["master_key"]["verified"],
        name == "main");
  }
  key_file_ = store_.TempPath("keys");
  std::ofstream(key_file_) << KeyLine("main", 'n');
  Restart("");
  ExpectObject("/b/k", "secret", Kms("other"));
}

TEST_F(KmsTest, AReplicaWaitsForItsKeyAndAPromotionCreatesThatOfADefault) {
  TestStore copy(TestStoreOptions{.configure = [](s3::EndpointOptions& options) {
    options.kms_secret_key = KeyLine("main", 'c');
  }});
  const Actor remote = copy.Root();
  const Headers shared = Merged(Kms("main"), {{kKmsContext, kExampleContext}});
  root_.Admin("CreateKmsKey", {{"name", "other"}}).Must();
  root_.Put("/b?encryption", s3::EncryptionSetting{true, "other"}.Document()).Must();
  root_.Put("/b/shared", "one", shared).Must();
  const Json settings = {{"url", copy.url()},
                         {"access_key_id", remote.key_id},
                         {"secret_access_key", remote.secret},
                         {"allow_plaintext", true}};
  store_.Admin("AddDestination", {{"name", "copy"}, {"settings", settings}});
  store_.Admin("AddReplication", {{"all", true}, {"destination", "copy"}});
  ASSERT_TRUE(Eventually([&] {
    return store_.Admin("WaitForReplication", {{"wait_ms", 20000}}).at("complete").get<bool>();
  }));
  root_.Put("/b/local", "two").Must();
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(store_.Admin("GetReplication", {{"with_errors", true}}).dump(),
                             "lacks the KMS key 'other'");
  }));
  EXPECT_EQ(remote.Get("/b/shared").body, "one");
  EXPECT_EQ(SseHeadersOf(remote.Head("/b/shared")), shared);
  EXPECT_EQ(remote.Head("/b/local").status, 404);
  EXPECT_EQ(remote.Get("/b?uploads").XmlAll("Upload"), Strings());
  store_.Stop();
  remote.Admin("PromoteCopy").Must();
  EXPECT_EQ(SseHeadersOf(remote.Put("/b/new", "x")), Kms("other"));
}

}  // namespace
}  // namespace ballast::harness

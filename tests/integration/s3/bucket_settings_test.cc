// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <fstream>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_replace.h"
#include "admin/message_json.h"
#include "admin/methods/call.h"
#include "admin/standby/bucket_settings.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/documents/setting_table.h"
#include "importer/apply/provision.h"
#include "importer/s3/store_import.h"
#include "replication/transfer/local_store.h"
#include "s3/integrations/ldap/person.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

namespace importer = s3::importer;
using s3::Bucket;
using s3::setting::Row;
using s3::setting::Rows;
using ::testing::HasSubstr;

constexpr char kReadsAll[] =
    R"({"Statement":{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}})";

Headers PublicRead() { return {{"x-amz-acl", "public-read"}}; }

std::string ReadPolicy(const char* effect, const std::string& keys) {
  const Json statement = {{"Effect", effect},
                          {"Principal", "*"},
                          {"Action", "s3:GetObject"},
                          {"Resource", "arn:aws:s3:::" + keys}};
  return Json{{"Version", "2012-10-17"}, {"Statement", Json::array({statement})}}.dump();
}

// Has every setting that some path carries to another store.
Bucket Sample(const std::string& name) {
  Bucket bucket;
  bucket.name = name;
  bucket.created_unix_ms = 1;
  bucket.encryption =
      "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
      "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
      "</ServerSideEncryptionConfiguration>";
  bucket.versioning = "Enabled";
  bucket.object_lock =
      "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
      "<DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
      "</ObjectLockConfiguration>";
  bucket.quota_bytes = 4096;
  bucket.requests_per_second = 5000;
  bucket.bytes_per_second = MiB(50);
  bucket.compression = "off";
  bucket.storage_class = "STANDARD_IA";
  bucket.undo = R"({"window_ms":3600000})";
  bucket.tagging = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
  bucket.cors =
      "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
      "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>";
  bucket.website =
      "<WebsiteConfiguration><IndexDocument><Suffix>i.html</Suffix></IndexDocument>"
      "<RoutingRules><RoutingRule><Condition><KeyPrefixEquals>a/</KeyPrefixEquals></Condition>"
      "<Redirect><ReplaceKeyWith>b</ReplaceKeyWith></Redirect></RoutingRule></RoutingRules>"
      "</WebsiteConfiguration>";
  bucket.public_access_block = s3::PublicAccessBlockDocument({.block_policy = true});
  bucket.ownership = "BucketOwnerPreferred";
  bucket.lifecycle =
      "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter/>"
      "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>";
  bucket.public_read = bucket.from_minio = true;
  bucket.policy = ReadPolicy("Deny", name + "/secret");
  bucket.owner = name + "-owner";
  return bucket;
}

Bucket CreateSample(TestStore& store) {
  Bucket sample = Sample(UniqueName("sample"));
  sample.namesakes = sample.policy_strangers = "somebody";
  store.AddUser(sample.owner);
  EXPECT_EQ(s3::Buckets(store.client()).Create(sample), absl::OkStatus());
  return sample;
}

void ExpectCarried(const Bucket& sample, TestStore& store, bool (*carries)(const Row&)) {
  const Bucket found = s3::Buckets(store.client()).FindCurrent(sample.name).value();
  for (const Row& row : Rows()) {
    if (!carries(row)) continue;
    EXPECT_FALSE(row.IsDefault(sample)) << "Sample() lacks " << row.name;
    for (const s3::setting::Field& field : row.fields) {
      const Json wanted = field.Read(sample);
      const Json value = field.Read(found);
      EXPECT_TRUE(wanted.is_string() ? s3::setting::IsEquivalent(wanted.get<std::string>(),
                                                                 value.get<std::string>())
                                     : wanted == value)
          << field.name << ": " << value;
    }
  }
}

apply::AdminCall AdminOf(TestStore& store) {
  return [&store](const admin::Message& request, admin::Message& response) {
    client::Cancellation cancel;
    admin::Call call{store.client(), cancel, absl::Seconds(30), {}};
    return admin::RunMethod(call, request, [&](const admin::Message& result) {
      response.CopyFrom(result);
      return absl::OkStatus();
    });
  };
}

TEST(SettingTableTest, ARestoredBucketHasItsSettings) {
  TestStore& store = TestStore::Shared();
  Bucket sample = CreateSample(store);
  store.Root().Delete("/" + sample.name).Must();
  store.Admin("Undelete", {{"target", sample.name}});
  const Bucket found = s3::Buckets(store.client()).FindCurrent(sample.name).value();
  sample.periods_unix_ms = found.periods_unix_ms;
  for (const Row& row : Rows()) EXPECT_FALSE(row.Copy(found, sample)) << row.name;
}

class StandbySettingsTest : public ::testing::Test {
 protected:
  void Receive(const Bucket& bucket) {
    const Json settings =
        Json::parse(admin::JsonText(admin::ToJson(admin::standby::SettingsOf(bucket))));
    copy_.Admin("ReceiveSettings", {{"source", "other"}, {"buckets", Json::array({settings})}});
  }

  void Replicate(TestStore& source, const Json& rule) {
    const Json destination = {{"url", copy_.url()},
                              {"access_key_id", copy_.Root().key_id},
                              {"secret_access_key", copy_.Root().secret}};
    source.Admin("AddDestination", {{"name", "copy"}, {"settings", destination}});
    source.Admin("AddReplication", rule);
    ASSERT_TRUE(Eventually([&] {
      return source.Admin("WaitForReplication", {{"wait_ms", 10000}})["complete"] == true;
    }));
  }

  TestStore copy_;
};

TEST_F(StandbySettingsTest, APromotedCopyHasTheSettings) {
  TestStore source;
  const Bucket sample = CreateSample(source);
  Replicate(source, {{"all", true}, {"destination", "copy"}});
  const Bucket waiting = s3::Buckets(copy_.client()).FindCurrent(sample.name).value();
  for (const Row& row : Rows()) {
    if (row.IsDefault(sample) || row.fields.front().name == std::string("created_unix_ms"))
      continue;
    const bool in_force = row.replication.how.has_value() ||
                          row.standby.how == s3::setting::Standby::kAtOnce ||
                          row.standby.how == s3::setting::Standby::kShardRuleAtOnce;
    EXPECT_EQ(!row.IsDefault(waiting), in_force) << row.name;
  }
  copy_.Admin("PromoteCopy");
  ExpectCarried(sample, copy_, [](const Row& row) { return row.standby.how.has_value(); });
}

TEST_F(StandbySettingsTest, ADenyHoldsWithoutTheOwnerAndAfterADemotion) {
  Bucket bucket;
  bucket.name = "site";
  bucket.owner = "missing";
  bucket.policy = ReadPolicy("Deny", "site/secret");
  copy_.Root().Put("/site").Must();
  copy_.Root().Put("/site/secret", "text", PublicRead()).Must();
  for (int i = 0; i < 2; ++i) {
    Receive(bucket);
    EXPECT_EQ(copy_.Anonymous().Get("/site/secret").status, i == 0 ? 200 : 403);
    EXPECT_THAT(copy_.Admin("PromoteCopy")["warnings"].dump(), HasSubstr("missing"));
    EXPECT_EQ(copy_.Root().Get("/site?policy").body, bucket.policy);
    copy_.Admin("DemoteCopy");
  }
}

TEST_F(StandbySettingsTest, ABucketThatIsLeftOutOrDeletedGetsItsDenies) {
  const std::vector<std::string> names = {"deleted", "unknown", "unreadable"};
  Json buckets;
  for (const std::string& name : names) {
    copy_.Root().Put("/" + name).Must();
    for (const char* key : {"/page", "/secret"}) copy_.Root().Put("/" + name + key, "x").Must();
    copy_.Root().Put("/" + name + "?policy", ReadPolicy("Allow", name + "/*")).Must();
    Json policy = Json::parse(ReadPolicy("Deny", name + "/secret"));
    policy["Statement"][1] = Json::parse(ReadPolicy("Deny", name + "/other"))["Statement"][0];
    buckets.push_back({{"name", name}, {"policy", policy.dump()}});
  }
  buckets[1]["others"] = R"({"later":true})";
  buckets[2]["policy"] = "{";
  copy_.Admin("ReceiveSettings", {{"source", "other"}, {"buckets", buckets}});
  buckets.erase(0);
  copy_.Admin("ReceiveSettings", {{"source", "other"}, {"buckets", buckets}});
  copy_.Admin("PromoteCopy");
  for (const std::string& name : names) {
    EXPECT_EQ(copy_.Root().Get("/" + name + "/secret").status, 403) << name;
    EXPECT_EQ(copy_.Anonymous().Get("/" + name + "/page").ok(), name != "unreadable") << name;
  }
}

TEST_F(StandbySettingsTest, ABucketGetsTheDeniesOfAllItsSources) {
  const auto send = [&](const char* source, const std::string& policy) {
    const Json bucket = {{"name", "site"}, {"policy", policy}};
    copy_.Admin("ReceiveSettings", {{"source", source}, {"buckets", Json::array({bucket})}});
  };
  copy_.Root().Put("/site").Must();
  for (const char* key : {"/site/a", "/site/b", "/site/c"}) copy_.Root().Put(key, "x").Must();
  send("first", "");
  send("second", ReadPolicy("Deny", "site/a"));
  send("second", ReadPolicy("Deny", "site/b"));
  send("third", ReadPolicy("Deny", "site/c"));
  send("first", ReadPolicy("Allow", "site/*"));
  copy_.Admin("PromoteCopy");
  EXPECT_EQ(copy_.Anonymous().Get("/site/a").status, 403);
  EXPECT_EQ(copy_.Root().Get("/site/a").status, 200);
  EXPECT_EQ(copy_.Root().Get("/site/b").status, 403);
  EXPECT_EQ(copy_.Root().Get("/site/c").status, 403);
}

TEST_F(StandbySettingsTest, OneSourceDoesNotPublishTheObjectsOfAnother) {
  for (const std::string bucket : {"/both", "/one"}) {
    copy_.Root().Put(bucket).Must();
    copy_.Root().Put(bucket + "/key", "x").Must();
  }
  for (const std::string source : {"first", "second"}) {
    const Json both = {{"name", "both"}, {"public_read", true}};
    const Json one = {{"name", "one"}, {"public_read", source == "first"}};
    copy_.Admin("ReceiveSettings", {{"source", source}, {"buckets", Json::array({both, one})}});
  }
  copy_.Admin("PromoteCopy");
  EXPECT_EQ(copy_.Anonymous().Get("/both/key").status, 200);
  EXPECT_EQ(copy_.Anonymous().Get("/one/key").status, 403);
  EXPECT_EQ(copy_.Root().Get("/one/key").status, 200);
}

TEST_F(StandbySettingsTest, ReplicasWithoutSettingsAreClosedToTheSourcesUsers) {
  TestStore source;
  source.Root().Put("/late").Must();
  source.Root().Put("/late/key", "x").Must();
  Replicate(source, {{"bucket", "late"}, {"destination", "copy"}});
  copy_.Root().Put("/own").Must();
  copy_.Root().Put("/own/key", "x").Must();
  const Actor local = copy_.AddUser("local", kReadsAll);
  const Actor sent = copy_.As("sent-key", "secret-of-the-sent-key");
  Json identities;
  identities["users"][0] = {{"name", "sent"}, {"policy", kReadsAll}};
  identities["keys"][0] = {{"id", sent.key_id}, {"secret", sent.secret}, {"user", "sent"}};
  copy_.Admin("ReceiveSettings", {{"source", "other"}, {"identities", identities}});
  EXPECT_THAT(copy_.Admin("PromoteCopy", {{"dry_run", true}}).dump(), HasSubstr("is closed"));
  EXPECT_EQ(copy_.Root().Get("/late?policy").status, 404);
  copy_.Admin("PromoteCopy");
  EXPECT_EQ(sent.Get("/late/key").status, 403);
  EXPECT_EQ(sent.Get("/own/key").status, 200);
  EXPECT_EQ(local.Get("/late/key").status, 200);
  copy_.Root().Delete("/late?policy").Must();
  copy_.Admin("PromoteCopy");
  EXPECT_EQ(sent.Get("/late/key").status, 200);
}

TEST(SettingTableTest, StandbyRefusesASettingThatItDoesNotKnow) {
  api::BucketSettings settings = admin::standby::SettingsOf(Sample("bucket"));
  settings.set_others(R"({"quota_bytes":7})");
  EXPECT_EQ(admin::standby::CheckSettings(settings), absl::OkStatus());
  Bucket bucket;
  admin::standby::ApplyWithheld(settings, bucket);
  EXPECT_EQ(bucket.quota_bytes, 7);
  for (const char* others : {R"({"later":true})", R"({"view":"{}"})", R"({"cors":1})", "[]", "{"}) {
    settings.set_others(others);
    EXPECT_FALSE(admin::standby::CheckSettings(settings).ok()) << others;
  }
}

// Asks `admits` before each write.
class GatedStore final : public importer::Store {
 public:
  using Gate = std::function<bool(const importer::StoreRequest&)>;
  GatedStore(TestStore& store, const client::Cancellation& stop, Gate admits)
      : Store(0, stop),
        store_(store.router(), store.Root().key_id, 0, stop),
        admits_(std::move(admits)) {}

  bool is_source() const override { return false; }
  absl::StatusOr<std::unique_ptr<importer::HttpResponse>> Open(
      const importer::StoreRequest& request) override {
    const bool writes = request.method != "GET" && request.method != "HEAD";
    if (writes && admits_ != nullptr && !admits_(request)) return absl::UnavailableError("cut off");
    return store_.Open(request);
  }

 private:
  importer::LocalStore store_;
  const Gate admits_;
};

class ImportSettingsTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { source_ = new TestStore(); }
  static void TearDownTestSuite() { delete source_; }

  // Returns the report.
  std::string Import(const std::string& bucket, GatedStore::Gate admits = nullptr) {
    const client::Cancellation cancel;
    importer::StoreOptions remote;
    remote.url = source_->url();
    remote.key_id = source_key_.key_id;
    remote.secret = source_key_.secret;
    remote.is_source = true;
    importer::RemoteStore from(remote, 0, cancel);
    GatedStore to(store_, cancel, std::move(admits));
    importer::Report report(/*dry_run=*/false);
    ExpireCaches();
    importer::ImportBuckets({options_, from, to, report, cancel, AdminOf(store_)}, {{bucket, {""}}})
        .IgnoreError();
    return report.Text();
  }

  // Public by its ACL, but for one object.
  static std::string CreateSite() {
    std::string name = UniqueName("site");
    const Actor root = source_->Root();
    root.Put("/" + name, "", PublicRead()).Must();
    for (const char* key : {"/page", "/secret"}) root.Put("/" + name + key, "text").Must();
    Json policy = Json::parse(ReadPolicy("Deny", name + "/secret"));
    policy["Statement"][0]["Condition"]["StringNotEquals"]["aws:userid"] = "ballast";
    root.Put("/" + name + "?policy", policy.dump()).Must();
    return name;
  }

  bool IsPublic(const std::string& path) { return store_.Anonymous().Get("/" + path).ok(); }

  static inline TestStore* source_ = nullptr;
  TestStore& store_ = TestStore::Shared();
  Actor source_key_ = source_->Root();
  importer::ImportOptions options_ = {.parallel = 1, .retries = 0};
};

TEST_F(ImportSettingsTest, CarriesTheSettings) {
  const Bucket sample = CreateSample(*source_);
  store_.AddUser(sample.owner);
  SCOPED_TRACE(Import(sample.name));
  ExpectCarried(sample, store_, [](const Row& row) { return row.import.how.has_value(); });
}

TEST_F(ImportSettingsTest, PublishesNothingDeniedWhereverItIsInterrupted) {
  const Actor stranger = store_.AddUser(UniqueName("stranger"));
  std::atomic<int> writes_left = -1;
  for (int writes = 1; writes_left < 0; ++writes) {
    const std::string name = CreateSite();
    const auto is_closed = [&] {
      return !IsPublic(name + "/secret") && !stranger.Get("/" + name + "/secret").ok();
    };
    writes_left = writes;
    Import(name, [&](const auto&) { return --writes_left >= 0; });
    EXPECT_TRUE(is_closed()) << writes;
    SCOPED_TRACE(Import(name, [&](const auto&) {
      EXPECT_TRUE(is_closed()) << writes;
      return true;
    }));
    EXPECT_TRUE(is_closed() && IsPublic(name + "/page")) << writes;
    EXPECT_TRUE(store_.Root().Get("/" + name + "/secret").ok());
    // After the first write alone, nothing shows that the import has created the bucket.
    EXPECT_EQ(IsPublic(name), writes > 1) << writes;
  }
}

TEST_F(ImportSettingsTest, TheDeniesPrecedeTheObjectsOfABucketWithoutAcls) {
  const Actor reader = store_.AddUser(UniqueName("reader"), kReadsAll);
  for (const std::string state : {"missing", "empty", "in use"}) {
    SCOPED_TRACE(state);
    const std::string name = CreateSite();
    const std::string path = "/" + name;
    source_->Root().Put(path + "?acl", "", {{"x-amz-acl", "private"}}).Must();
    if (state != "missing") store_.Root().Put(path).Must();
    if (state == "in use") {
      store_.Root().Put(path + "/own", "text").Must();
      EXPECT_THAT(Import(name), HasSubstr("--force-settings"));
      options_.force_settings = true;
    }
    Import(name, [&](const auto&) { return !store_.Root().Head(path + "/secret").ok(); });
    EXPECT_TRUE(store_.Root().Get(path + "/secret").ok());
    EXPECT_EQ(reader.Get(path + "/secret").status, 403);
    EXPECT_EQ(reader.Get(path + "/page").status, 200);
    Import(name);
    EXPECT_EQ(store_.Root().Get(path + "?policy").body, source_->Root().Get(path + "?policy").body);
  }
}

TEST_F(ImportSettingsTest, AConditionDoesNotFavorANamesakeOfAPromotedSource) {
  const std::string name = UniqueName("homes");
  const std::string path = "/" + name + "/";
  source_->Root().Put("/" + name).Must();
  for (const char* user : {"namesake", "resident"}) source_->Root().Put(path + user, "x").Must();
  const auto promote = [&](Bucket& bucket) {
    bucket.policy = ReadPolicy("Allow", name + "/${aws:username}");
    bucket.policy_strangers = "namesake";
  };
  ASSERT_EQ(s3::Buckets(source_->client()).Change(name, promote), absl::OkStatus());
  EXPECT_THAT(Import(name), HasSubstr("promotion: namesake"));
  EXPECT_THAT(Import(name), ::testing::Not(HasSubstr("--force-settings")));
  EXPECT_EQ(store_.AddUser("namesake").Get(path + "namesake").status, 403);
  EXPECT_EQ(store_.AddUser("resident").Get(path + "resident").status, 200);
}

TEST_F(ImportSettingsTest, ABucketIsClosedWhileTheSourcesPolicyCannotBeRead) {
  const Actor reader = store_.AddUser(UniqueName("reader"), kReadsAll);
  const std::string name = CreateSite();
  const std::string path = "/" + name;
  source_->Root().Put(path + "?acl", "", {{"x-amz-acl", "private"}}).Must();
  Json policy = Json::parse(kReadsAll);
  policy["Statement"]["Action"] = {"s3:GetObject*", "s3:List*", "s3:GetBucketVersioning"};
  source_key_ = source_->AddKey({{"policy", policy.dump()}});
  for (int run = 0; run < 2; ++run) EXPECT_THAT(Import(name), HasSubstr("stays closed"));
  EXPECT_EQ(store_.Root().Get(path + "/secret").status, 200);
  EXPECT_EQ(reader.Get(path + "/secret").status, 403);
  const Actor limited = std::exchange(source_key_, source_->Root());
  Import(name);
  EXPECT_EQ(reader.Get(path + "/page").status, 200);
  source_key_ = limited;
  store_.Root().Delete(path + "?policy").Must();
  EXPECT_THAT(Import(name), HasSubstr("give the source's key"));
}

TEST_F(ImportSettingsTest, ClosesABucketThatIsInUseOnlyIfForced) {
  const std::string name = CreateSite();
  store_.Root().Put("/" + name, "", PublicRead()).Must();
  store_.Root().Put("/" + name + "/own", "text").Must();
  EXPECT_THAT(Import(name), HasSubstr("--force-settings"));
  EXPECT_TRUE(IsPublic(name + "/own") && !IsPublic(name + "/secret"));
  options_.force_settings = true;
  Import(name, [&](const auto&) { return !IsPublic(name + "/secret"); });
  EXPECT_TRUE(IsPublic(name + "/own") && IsPublic(name + "/page") && !IsPublic(name + "/secret"));
}

TEST_F(ImportSettingsTest, APublicPolicyWaitsForTheBlockThatRestrictsIt) {
  const std::string name = UniqueName("blocked");
  const Actor root = source_->Root();
  root.Put("/" + name).Must();
  root.Put("/" + name + "/key", "text").Must();
  root.Put("/" + name + "?policy", ReadPolicy("Allow", name + "/*")).Must();
  root.Put("/" + name + "?publicAccessBlock",
           s3::PublicAccessBlockDocument({.restrict_policy = true}))
      .Must();
  Import(name, [](const importer::StoreRequest& request) {
    return request.query.empty() || request.query.front().first != "publicAccessBlock";
  });
  EXPECT_FALSE(IsPublic(name + "/key"));
  Import(name);
  EXPECT_TRUE(store_.Root().Get("/" + name + "?policy").ok() && !IsPublic(name + "/key"));
}

class ApplySettingsTest : public ::testing::Test, public apply::BucketApi {
 protected:
  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource, const std::string& body,
                                   const std::string& mode) override {
    absl::StatusOr<std::string> response = local_->Send(method, bucket, subresource, body, mode);
    EXPECT_FALSE(outsider_.Get(secret_).ok()) << "after " << method << " " << subresource;
    return response;
  }

  absl::StatusOr<std::string> ReadMode(const std::string& bucket,
                                       const std::string& subresource) override {
    return local_->ReadMode(bucket, subresource);
  }

  absl::StatusOr<apply::Report> Apply(const std::string& text) {
    const std::string path = store_.TempPath(UniqueName("file"));
    std::ofstream(path) << absl::StrReplaceAll(text, {{"NAME", name_}});
    ASSIGN_OR_RETURN(const auto document, apply::ReadDocument(path));
    return apply::Apply(*document, *this, AdminOf(store_), /*dry_run=*/false);
  }

  TestStore& store_ = TestStore::Shared();
  const std::string name_ = UniqueName("applied");
  const std::string secret_ = "/" + name_ + "/secret";
  const std::unique_ptr<apply::BucketApi> local_ =
      apply::MakeLocalBuckets(store_.client(), store_.TempPath("master.key"));
  Actor outsider_ = store_.Anonymous();
};

TEST_F(ApplySettingsTest, CarriesTheSettings) {
  Bucket sample = Sample(name_);
  sample.notification =
      "<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::applied:webhook</Queue>"
      "<Event>s3:ObjectCreated:Post</Event></QueueConfiguration></NotificationConfiguration>";
  store_.Root().Put("/" + name_, "", PublicRead()).Must();  // a file can only close the ACL
  const std::string file = R"(
users: [{name: NAME-owner}]
integrations: [{name: "notify_webhook:applied", endpoint: "http://127.0.0.1:1", skip_test: true}]
buckets:
  - name: NAME
    events: [{target: "notify_webhook:applied", events: ["s3:ObjectCreated:Post"]}]
    encryption: true
    object_lock: true
    retention: {mode: governance, days: 1}
    quota: 4KiB
    limits: {requests: 5000, bandwidth: 50MiB/s}
    undo: 1h
    compression: off
    storage_class: STANDARD_IA
    tags: {a: b}
    cors: [{origins: ["*"], methods: [GET]}]
    website: {index: i.html, redirects: [{prefix: a/, new_key: b}]}
    lifecycle: [{id: r, expire_days: 9}]
    ownership: BucketOwnerPreferred
    public_access_block: {block_public_policy: true}
    owner: NAME-owner
    policy: )" + sample.policy;
  ASSERT_EQ(Apply(file).status(), absl::OkStatus());
  ExpectCarried(sample, store_, [](const Row& row) { return row.apply.how.has_value(); });
  EXPECT_TRUE(Apply(file).value().changes.empty());
  ASSERT_EQ(Apply("buckets: [{name: NAME, events: []}]").status(), absl::OkStatus());
  store_.Admin("RemoveIntegration", {{"entry", "notify_webhook:applied"}});
  EXPECT_THAT(Apply("buckets: [{name: NAME, website: {error: e}}]").status().ToString(),
              HasSubstr(":1: website"));
  ASSERT_EQ(Apply("buckets: [{name: NAME, website: none}]").status(), absl::OkStatus());
  EXPECT_EQ(store_.Root().Get("/" + name_ + "?website").code, "NoSuchWebsiteConfiguration");
}

TEST_F(ApplySettingsTest, ReplacesAndRemovesRateLimits) {
  const auto expect = [&](const std::string& field, const Json& limits) {
    const std::string entries = "[{name: NAME" + field + "}]";
    ASSERT_EQ(Apply("{users: " + entries + ", buckets: " + entries + "}").status(),
              absl::OkStatus());
    EXPECT_EQ(store_.Admin("GetUser", {{"name", name_}})["limits"], limits) << field;
    EXPECT_EQ(store_.Admin("GetBucket", {{"bucket", name_}})["limits"], limits) << field;
  };
  expect(", limits: {requests: 900}", {{"requests_per_second", 900}, {"bytes_per_second", 0}});
  expect("", {{"requests_per_second", 900}, {"bytes_per_second", 0}});
  expect(", limits: {bandwidth: 1MiB}", {{"requests_per_second", 0}, {"bytes_per_second", MiB(1)}});
  expect(", limits: none", nullptr);
}

TEST_F(ApplySettingsTest, ClosesTheAclBeforeItRemovesADeny) {
  store_.Root().Put("/" + name_, "", PublicRead()).Must();
  store_.Root().Put(secret_, "text").Must();
  store_.Root().Put("/" + name_ + "?policy", ReadPolicy("Deny", name_ + "/secret")).Must();
  EXPECT_EQ(Apply("buckets: [{name: NAME, anonymous: none}]").status(), absl::OkStatus());
}

TEST_F(ApplySettingsTest, RestrictsAUserBeforeItOpensABucket) {
  outsider_ = store_.AddUser(name_);
  store_.Root().Put("/" + name_).Must();
  store_.Root().Put(secret_, "text").Must();
  EXPECT_EQ(
      Apply("{buckets: [{name: NAME, anonymous: read}], users: [{name: NAME, disabled: true}]}")
          .status(),
      absl::OkStatus());
  EXPECT_TRUE(store_.Anonymous().Get(secret_).ok());
}

TEST_F(ApplySettingsTest, ReplacesTheOwnerBeforeItRemovesADeny) {
  outsider_ = store_.AddUser(name_);
  store_.Root().Put("/" + name_).Must();
  store_.Admin("AssignBucket", {{"bucket", name_}, {"user", name_}});
  outsider_.Put(secret_, "text").Must();
  store_.Root().Put("/" + name_ + "?policy", ReadPolicy("Deny", name_ + "/secret")).Must();
  EXPECT_EQ(Apply("buckets: [{name: NAME, anonymous: none, owner: ballast}]").status(),
            absl::OkStatus());
  EXPECT_TRUE(store_.Root().Get(secret_).ok());
}

// What is not a bucket's or a user's, set with the admin methods.
void AddServices(TestStore& store, TestStore& copy) {
  for (const char* bucket : {"/files", "/logs"}) store.Root().Put(bucket).Must();
  const Json calls = Json::parse(absl::StrReplaceAll(
      R"([
    ["AddWebhook", {"name": "hook", "url": "URL/the-secret", "token": "the-secret", "format": "aws"}],
    ["CreatePool", {"pool": "caches", "points_per_weight": 64}],
    ["AddPoolServers", {"pool": "caches", "servers": ["a", "b"], "weight": 0.5}],
    ["DrainPoolServers", {"pool": "caches", "servers": ["b"]}],
    ["AddDestination", {"name": "far", "settings": {"url": "URL", "access_key_id": "of-copies",
        "secret_access_key": "the-secret", "allow_plaintext": true, "check_requests": 77}}],
    ["AddReplication", {"bucket": "files", "destination": "far", "remote_bucket": "first",
        "prefixes": ["a/", "b/"], "permanent_deletes": true}],
    ["AddReplication", {"bucket": "files", "destination": "far", "remote_bucket": "second"}],
    ["AddReplication", {"all": true, "destination": "far", "only_new": true}],
    ["RemoveReplication", {"bucket": "logs"}],
    ["PutOpenIdProvider", {"name": "sso", "config_url": "URL/sso", "client_id": "app",
        "client_secret": "the-secret", "role_policies": ["readonly"],
        "conditions": [{"claim": "sub", "patterns": ["a,b", "c*"]}]}],
    ["ChangeConfig", {"set_lines": "api cors_allow_origin=https://app.example.com"}],
    ["ImportIdentities", {"identities": {
        "users": [{"name": "PERSON", "ldap": {"dn": "uid=ann,dc=test", "groups": ["cn=a,dc=test"]}}],
        "keys": [{"id": "of-ann", "user": "PERSON", "secret": "the-secret"}]}}]])",
      {{"URL", copy.url()}, {"PERSON", s3::ldap::AccountOf("uid=ann,dc=test")}}));
  for (const Json& call : calls) store.Admin(call[0].get<std::string>(), call[1]);
}

TEST(ExportTest, AnEmptyStoreGetsTheSameServices) {
  const TestStoreOptions of_copy{.root_key_id = "of-copies", .root_secret = "the-secret"};
  const TestStoreOptions of_store{.root_key_id = "of-stores", .root_secret = "the-root-secret"};
  TestStore first(of_store);
  TestStore first_copy(of_copy);
  TestStore second(of_store);
  TestStore second_copy(of_copy);
  const auto exported = [](TestStore& store) {
    const auto buckets = apply::MakeLocalBuckets(store.client(), "");
    return apply::YamlOf(apply::Export(*buckets, AdminOf(store)).value());
  };
  const auto changes = [&second](const std::string& text, bool dry_run) -> std::string {
    const std::string path = second.TempPath(UniqueName("file"));
    std::ofstream(path) << text;
    const auto buckets = apply::MakeLocalBuckets(second.client(), "");
    const auto report =
        apply::Apply(*apply::ReadDocument(path).value(), *buckets, AdminOf(second), dry_run);
    if (!report.ok()) return report.status().ToString();
    std::string kinds;
    for (const auto& change : report->changes) kinds += change.kind + " ";
    return kinds;
  };
  AddServices(first, first_copy);
  const std::string file =
      absl::StrReplaceAll(exported(first), {{first_copy.url(), second_copy.url()}});
  EXPECT_FALSE(file.contains("the-secret"));
  EXPECT_THAT(changes(file, false), HasSubstr("set SECRET_DESTINATION_FAR_SECRET_ACCESS_KEY"));

  const std::string with_secrets = absl::StrReplaceAll(
      file, {{"_env: SECRET_WEBHOOK_HOOK_URL", absl::StrCat(": \"", second_copy.url(), "\"")},
             {"_env: SECRET_WEBHOOK_HOOK_TOKEN", ": the-secret"},
             {"_env: SECRET_DESTINATION_FAR_SECRET_ACCESS_KEY", ": the-secret"},
             {"_env: SECRET_OPENID_SSO_CLIENT_SECRET", ": the-secret"},
             {"_env: SECRET_OF_ANN", ": the-secret"}});
  EXPECT_THAT(
      changes(with_secrets, false),
      HasSubstr("webhook pool destination replication replication replicate_all openid config"));
  EXPECT_EQ(exported(second), file);
  EXPECT_EQ(changes(with_secrets, false), "");

  second.Admin("AddPoolServers", {{"pool", "caches"}, {"servers", Json::array({"c"})}});
  second.Admin("AddReplication",
               {{"bucket", "files"}, {"destination", "far"}, {"remote_bucket", "first"}});
  second.Admin("AddReplication", {{"bucket", "logs"}, {"destination", "far"}});
  for (const bool dry_run : {true, false})
    EXPECT_EQ(changes(file, dry_run), "pool replication replicate_all ");
  EXPECT_EQ(exported(second), file);
}

TEST(InterimPolicyTest, AnIntersectionHasEveryDenyAndNoNewAllow) {
  const std::string allow = ReadPolicy("Allow", "b/1");
  const std::string deny = ReadPolicy("Deny", "b/2");
  EXPECT_EQ(s3::Intersection(allow, deny), deny);
  EXPECT_EQ(s3::Intersection(deny, allow), deny);
  EXPECT_EQ(s3::Intersection(allow, allow), allow);
  EXPECT_EQ(s3::Intersection(allow, ReadPolicy("Allow", "b/3")), "");
  EXPECT_EQ(Json::parse(s3::Intersection(deny, ReadPolicy("Deny", "b/3")))["Statement"].size(), 2);
}

}  // namespace
}  // namespace ballast::harness

// SPDX-License-Identifier: Apache-2.0
// Walks everything that the console saves. A save that names a stale state must be refused and change
// nothing, and of several that name the same state, one must succeed.
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <thread>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "admin/contract.h"
#include "s3/operations.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;

int CountSuccesses(const std::function<Reply()>& save) {
  std::atomic<int> count = 0;
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) thread = std::thread([&] { count += save().ok() ? 1 : 0; });
  for (std::thread& thread : threads) thread.join();
  return count;
}

// Its own, because integrations and destinations belong to the whole store.
class StaleSavesTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    store_ = std::make_unique<TestStore>();
    store_->Admin("AddWebhook", {{"name", "hook"}, {"url", store_->url() + "/events"}});
  }
  static void TearDownTestSuite() { store_.reset(); }

  std::string NewBucket(bool with_lock) const {
    std::string bucket = UniqueName("bucket");
    root_.Admin("CreateBucket", {{"bucket", bucket}, {"object_lock", with_lock}}).Must();
    return bucket;
  }

  inline static std::unique_ptr<TestStore> store_;
  const Actor root_ = store_->Root();
};

// A document with "@", and two values for that.
struct Documents {
  std::string text, first, second;
};

std::map<std::string, Documents> DocumentsBySubresource() {
  return {
      {"acl",
       {"<AccessControlPolicy><AccessControlList><Grant><Grantee><URI>"
        "http://acs.amazonaws.com/groups/global/AuthenticatedUsers</URI></Grantee>"
        "<Permission>@</Permission></Grant></AccessControlList></AccessControlPolicy>",
        "READ_ACP", "WRITE"}},
      {"cors",
       {"<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
        "<AllowedMethod>@</AllowedMethod></CORSRule></CORSConfiguration>",
        "GET", "PUT"}},
      {"encryption",
       {"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
        "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
        "<BucketKeyEnabled>@</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>",
        "true", "false"}},
      {"legal-hold", {"<LegalHold><Status>@</Status></LegalHold>", "ON", "OFF"}},
      {"lifecycle",
       {"<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter/>"
        "<Expiration><Days>@</Days></Expiration></Rule></LifecycleConfiguration>",
        "9", "1"}},
      {"notification",
       {"<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::hook:webhook</Queue>"
        "<Event>s3:Object@:*</Event></QueueConfiguration></NotificationConfiguration>",
        "Created", "Removed"}},
      {"object-lock",
       {"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
        "<DefaultRetention><Mode>@</Mode><Days>3</Days></DefaultRetention></Rule>"
        "</ObjectLockConfiguration>",
        "COMPLIANCE", "GOVERNANCE"}},
      {"ownershipControls",
       {"<OwnershipControls><Rule><ObjectOwnership>@</ObjectOwnership></Rule></OwnershipControls>",
        "BucketOwnerEnforced", "ObjectWriter"}},
      {"policy",
       {R"({"Statement":{"Effect":"@","Principal":"*","Action":"s3:GetObject",)"
        R"("Resource":"arn:aws:s3:::BUCKET/*"}})",
        "Deny", "Allow"}},
      {"publicAccessBlock",
       {"<PublicAccessBlockConfiguration><BlockPublicAcls>@</BlockPublicAcls>"
        "</PublicAccessBlockConfiguration>",
        "true", "false"}},
      {"retention",
       {"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>@-01-01T00:00:00Z</RetainUntilDate>"
        "</Retention>",
        "2098", "2099"}},
      {"tagging",
       {"<Tagging><TagSet><Tag><Key>a</Key><Value>@</Value></Tag></TagSet></Tagging>", "b", "c"}},
      {"versioning",
       {"<VersioningConfiguration><Status>@</Status></VersioningConfiguration>", "Enabled",
        "Suspended"}},
      {"website",
       {"<WebsiteConfiguration><IndexDocument><Suffix>@</Suffix></IndexDocument>"
        "</WebsiteConfiguration>",
        "a.html", "b.html"}},
  };
}

Headers Edited(const Reply& read) {
  return {{"x-amz-ballast-edited", read.Header("x-amz-ballast-state")}};
}

TEST_F(StaleSavesTest, EverySettingOfS3RefusesOne) {
  // The console does not save these. They refuse the header, so nobody can rely on it in vain.
  const std::set<std::string> without_state = {"PutBucketReplication", "DeleteBucketReplication",
                                               "PutObjectAcl", "PutReplicaAccess"};
  for (const s3::Operation& operation : s3::Operations()) {
    const std::string method(operation.method);
    const std::string name(operation.subresource);
    if (!operation.handler || (method != "PUT" && method != "DELETE") || name.empty() ||
        name == "uploadId") {
      continue;
    }
    SCOPED_TRACE(operation.name);
    const bool of_object = operation.resource == s3::Resource::kObject;
    const std::string bucket = NewBucket(of_object || name == "object-lock");
    const std::string path = absl::StrCat("/", bucket, of_object ? "/k" : "");
    const std::string target = absl::StrCat(path, "?", name);
    if (of_object) root_.Put(path).Must();
    if (without_state.contains(std::string(operation.name))) {
      EXPECT_EQ(root_.Send(method, target, "", {{"x-amz-ballast-edited", "0"}}).code,
                "NotImplemented");
      continue;
    }
    const Documents documents = DocumentsBySubresource().at(name);
    const auto with = [&](const std::string& value) {
      return absl::StrReplaceAll(documents.text, {{"@", value}, {"BUCKET", bucket}});
    };
    const auto save = [&](const Reply& edited) {
      return root_.Send(method, target, method == "PUT" ? with(documents.second) : "",
                        Edited(edited));
    };

    const Reply initial = root_.Get(target);
    root_.Put(target, with(documents.first), Edited(initial)).Must();
    const Reply present = root_.Get(target).Must();
    EXPECT_EQ(save(initial).code, "StaleEdit");
    EXPECT_EQ(root_.Get(target).body, present.body);

    // Another setting does not count.
    root_.Admin("SetQuota", {{"bucket", bucket}, {"quota", "1GiB"}}).Must();
    if (of_object) {
      save(present).Must();
    } else {
      EXPECT_EQ(CountSuccesses([&] { return save(present); }), 1);
    }
    EXPECT_NE(root_.Get(target).body, present.body);
  }
}

TEST_F(StaleSavesTest, AStateDoesNotFitALaterBucketOrObject) {
  const std::string bucket = "/" + NewBucket(/*with_lock=*/false);
  for (const std::string& path : {bucket, bucket + "/k"}) {
    root_.Put(path).Must();
    const Reply read = root_.Get(path + "?tagging");
    root_.Delete(path).Must();
    root_.Put(path).Must();
    EXPECT_EQ(root_.Put(path + "?tagging", kTagging, Edited(read)).code, "StaleEdit") << path;
  }
}

// `first` and `second` are requests that leave different states.
struct Save {
  std::string method;
  std::function<Json()> read;  // the value of `edited`
  Json subject, first, second;
  std::string first_method = method;
};

std::vector<Save> AdminSaves(TestStore& store, const std::string& bucket) {
  const auto reader = [&store](const std::string& method, const Json& request,
                               const std::string& pointer, const Json& absent = nullptr) {
    return [=, &store] {
      const Reply reply = store.Root().Admin(method, request);
      return reply.status == 404 ? absent : reply.json().value(Json::json_pointer(pointer), absent);
    };
  };
  const auto names = [](const std::function<Json()>& read) {
    return [read] { return Json{{"names", read()}}; };
  };
  const auto one = [](const char* field, const Json& value) { return Json{{field, value}}; };
  const auto limit = [&](int rate) { return one("limits", one("requests_per_second", rate)); };
  const auto attach = [&](const char* name) { return one("attach", Json::array({name})); };
  const auto policy = [&](const char* effect, const Json& more = Json::object()) {
    return one("policy", PolicyOf({Statement(effect, "s3:GetObject", "/" + bucket + "/*", more)}));
  };
  const auto endpoint = [&](const TestStore& target) {
    return one("values", Json::array({Json{{"key", "endpoint"}, {"value", target.url()}}}));
  };
  const auto bandwidth = [&](int bytes) {
    return one("settings", one("bandwidth_bytes_per_second", bytes));
  };
  const auto owner = [&store] {
    for (const std::string user : {"alice", "bob"}) {
      if (!store.Admin("GetUser", {{"name", user}}).at("buckets").empty()) return Json(user);
    }
    return Json("ballast");
  };
  const Json anyone = one("Principal", "*");
  const Json of_bucket = one("bucket", bucket);
  const Json alice = one("name", "alice");
  const Json staff = one("name", "staff");
  const auto read_bucket = reader("GetBucket", of_bucket, "");
  const auto read_alice = reader("GetUser", alice, "");
  const auto read_policy = [&](const Json& holder) {
    return reader("GetPolicy", holder, "/policy", "");
  };
  const Json none = Json::object();
  const auto standard = [&](const char* erasure) {
    return one("definition", Json{{"name", "STANDARD"}, {"erasure", erasure}});
  };
  const Json disk = store.Admin("ListServers", none).at("servers").at(0).at("registered");
  return {
      {"SetClass", reader("ListClasses", none, "/classes/0/definition"), none, standard("off"),
       standard("auto")},
      {"LabelServers", reader("ListServers", none, "/servers/0/registered/label", ""),
       one("servers", Json::array({disk.at("server_id")})), one("label", "a"), one("label", "b")},
      {"SetQuota", read_bucket, of_bucket, one("quota", "1GiB"), one("quota", "2GiB")},
      {"SetBucketLimits", read_bucket, of_bucket, limit(5000), limit(6000)},
      {"SetBucketCompression", read_bucket, of_bucket, one("compression", "on"),
       one("compression", "off")},
      {"SetBucketClass", read_bucket, of_bucket, one("storage_class", "GLACIER"),
       one("storage_class", "STANDARD")},
      {"SetUndoWindow", reader("GetBucket", of_bucket, "/undo"), of_bucket, one("window", "30d"),
       one("window", "0")},
      {"SetPolicy", read_policy(of_bucket), of_bucket, policy("Deny", anyone),
       policy("Allow", anyone)},
      {"RemovePolicy", read_policy(of_bucket), of_bucket, policy("Deny", anyone), none,
       "SetPolicy"},
      {"SetPolicy", read_policy(one("user", "alice")), one("user", "alice"), policy("Deny"),
       policy("Allow")},
      {"RemovePolicy", read_policy(one("user", "alice")), one("user", "alice"), policy("Deny"),
       none, "SetPolicy"},
      {"AssignBucket", owner, of_bucket, one("user", "alice"), one("user", "bob")},
      {"PutNamedPolicy", reader("GetNamedPolicy", one("name", "files"), "/policy", ""),
       one("name", "files"), policy("Deny"), policy("Allow")},
      {"UpdateUser", read_alice, alice, one("create_buckets", true), one("display_name", "A")},
      {"SetUserLimits", read_alice, alice, limit(5000), limit(6000)},
      {"UpdateKey", reader("GetKey", one("id", "alices"), ""), one("id", "alices"), policy("Deny"),
       policy("Allow")},
      {"PutUserGroup", reader("GetUserGroup", staff, "", none), staff, one("create", true),
       one("disabled", true)},
      {"AttachPolicies", names(reader("GetUser", alice, "/policies")), one("user", "alice"),
       attach("readonly"), attach("writeonly")},
      {"AttachPolicies", names(reader("GetUserGroup", staff, "/policies")), one("group", "staff"),
       attach("readonly"), attach("writeonly")},
      {"AttachLdapPolicies",
       names(reader("ListLdapPolicies", none, "/mappings/0/policies", Json::array())),
       Json{{"group", "cn=staff,dc=test"}, {"skip_lookup", true}}, attach("readonly"),
       attach("writeonly")},
      {"PutIntegration", reader("ListIntegrations", none, "/integrations/0", none),
       Json{{"entry", "notify_webhook:a"}, {"skip_test", true}}, endpoint(store),
       endpoint(TestStore::Shared())},
      {"SetDestination", reader("ListDestinations", none, "/destinations/0"), one("name", "copy"),
       bandwidth(1 << 20), bandwidth(2 << 20)},
  };
}

std::vector<admin::Method> AllMethods() {
  std::vector<admin::Method> methods;
  methods.reserve(admin::Method::Service().method_count());
  for (int i = 0; i < admin::Method::Service().method_count(); ++i)
    methods.emplace_back(*admin::Method::Service().method(i));
  return methods;
}

bool TakesEdited(const admin::Method& method) {
  return method.descriptor().input_type()->FindFieldByName("edited") != nullptr;
}

TEST_F(StaleSavesTest, EveryAdminMethodThatTakesAStateRefusesOne) {
  for (const char* const name : {"alice", "bob"}) store_->Admin("CreateUser", {{"name", name}});
  store_->AddKey({{"id", "alices"}, {"user", "alice"}});
  const Actor copy = TestStore::Shared().Root();
  const Json settings = {{"url", copy.store->url()},
                         {"access_key_id", copy.key_id},
                         {"secret_access_key", copy.secret}};
  store_->Admin("AddDestination", {{"name", "copy"}, {"settings", settings}});

  std::set<std::string> tested;
  for (const Save& save : AdminSaves(*store_, NewBucket(/*with_lock=*/false))) {
    SCOPED_TRACE(save.method + " " + save.subject.dump());
    tested.insert(save.method);
    const auto send = [&](const std::string& method, Json request, const Json& edited) {
      request.update(save.subject);
      request["edited"] = edited;
      return root_.Admin(method, request);
    };
    const Json initial = save.read();
    send(save.first_method, save.first, initial).Must();
    const Json present = save.read();
    const Reply refusal = send(save.method, save.second, initial);
    EXPECT_EQ(refusal.code, "FAILED_PRECONDITION");
    EXPECT_THAT(refusal.body, HasSubstr("since it was read"));
    EXPECT_EQ(save.read(), present);
    EXPECT_EQ(CountSuccesses([&] { return send(save.method, save.second, present); }), 1);
    EXPECT_NE(save.read(), present);
  }
  for (const admin::Method& method : AllMethods())
    EXPECT_EQ(tested.contains(method.name()), TakesEdited(method)) << method.name();
}

TEST_F(StaleSavesTest, ASaveDoesNotCreateADeletedPolicyAgain) {
  const std::string policy = PolicyOf({Statement("Allow", "s3:GetObject", "/*")});
  const Json request = {{"name", "deleted"}, {"policy", policy}, {"edited", policy}};
  EXPECT_EQ(root_.Admin("PutNamedPolicy", request).code, "FAILED_PRECONDITION");
  EXPECT_EQ(root_.Admin("GetNamedPolicy", {{"name", "deleted"}}).code, "NOT_FOUND");
}

// The console's types demand the state for each method that takes one.
TEST(ConsoleSavesTest, EveryMethodThatReplacesAStateTakesTheEditedOne) {
  std::stringstream sources;
  for (const auto& file : std::filesystem::recursive_directory_iterator("console/src")) {
    if (file.is_regular_file()) sources << std::ifstream(file.path()).rdbuf();
  }
  // These do something to what they name, and carry no values that a page has read. UpdateSettings is
  // used for one switch, so a stale call asks for the state that the store has already.
  const Strings actions = {"Add",     "Create", "Remove", "Detach",        "Drain",
                           "Undrain", "Start",  "Stop",   "Invite",        "Undelete",
                           "Rewind",  "Test",   "Verify", "UpdateSettings"};
  const std::string text = sources.str();
  int saves = 0;
  for (const admin::Method& method : AllMethods()) {
    const auto starts = [&](const std::string& verb) { return method.name().starts_with(verb); };
    if (method.access().effect() < api::Access::EFFECT_IDEMPOTENT ||
        !absl::StrContains(text, "\"" + method.name() + "\"") || absl::c_any_of(actions, starts)) {
      continue;
    }
    ++saves;
    EXPECT_TRUE(TakesEdited(method)) << method.name() << " needs the field 'edited'";
  }
  EXPECT_GT(saves, 0);
}

}  // namespace
}  // namespace ballast::harness

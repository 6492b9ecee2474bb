// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

constexpr char kUserSecret[] = "a secret with spaces";

Strings FieldOfEach(const Json& list, const std::string& field) {
  Strings values;
  for (const Json& one : list) values.push_back(one.value(field, ""));
  return values;
}

void ExpectRefused(const Actor& caller, const std::string& method, const Json& request,
                   const std::string& code = "PERMISSION_DENIED") {
  EXPECT_EQ(caller.Admin(method, request).code, code) << method << " " << request;
}

class IdentitiesTest : public HandlerCase {
 protected:
  Actor UserWith(const std::string& name, const Strings& policies, Json request = Json::object()) {
    request["name"] = name;
    request["secret"] = kUserSecret;
    root_.Admin("CreateUser", request).Must();
    root_.Admin("AttachPolicies", {{"user", name}, {"attach", policies}}).Must();
    return store_.As(name, kUserSecret);
  }
};

TEST_F(IdentitiesTest, UsersManageTheirOwnKeysAndNoOthers) {
  const Actor alice = UserWith("alice", {"readwrite"}, {{"manage_keys", true}});
  const Actor bob = UserWith("bob", {}, {{"minio_rules", true}});
  ExpectRefused(UserWith("carol", {"readwrite"}), "CreateKey", {{"user", "carol"}});
  const Json own = {{"user", "alice"}};
  const auto create = [&](const Actor& caller, Json request) {
    request["user"] = "alice";
    return caller.Admin("CreateKey", request).json();
  };
  const Json key = create(alice, {{"id", "app"}, {"secret", "app-secret"}, {"expires", "1h"}});
  const Actor app = store_.As("app", "app-secret");
  EXPECT_EQ(FieldOfEach(alice.Admin("ListKeys", own).json().at("keys"), "id"),
            (Strings{"alice", "app"}));

  for (const char* method : {"CreateKey", "ListKeys"}) {
    ExpectRefused(alice, method, Json::object());
    for (const char* user : {"", "ballast", "bob"}) ExpectRefused(alice, method, {{"user", user}});
  }
  for (const std::string& other : {bob.key_id, root_.key_id}) {
    for (const char* method : {"GetKey", "UpdateKey", "RemoveKey"}) {
      ExpectRefused(alice, method, {{"id", other}});
    }
    ExpectRefused(alice, "CreateKey", {{"user", "alice"}, {"id", other}}, "ALREADY_EXISTS");
  }
  ExpectRefused(root_, "CreateUser", {{"name", "app"}, {"secret", kUserSecret}}, "ALREADY_EXISTS");
  ExpectRefused(root_, "GetUser", {{"name", "app"}}, "NOT_FOUND");

  ExpectRefused(app, "UpdateKey", {{"id", "app"}, {"expires", "never"}});
  ExpectRefused(app, "UpdateKey", {{"id", "alice"}, {"secret", "taken-over"}});
  ExpectRefused(app, "RemoveKey", {{"id", "alice"}});
  EXPECT_EQ(create(app, own).at("expires_unix_ms"), key.at("expires_unix_ms"));
  ExpectRefused(app, "UpdateKey", {{"id", create(alice, own).at("id")}, {"secret", "taken-over"}});

  const Json administer = {{"Effect", "Allow"}, {"Action", "admin:*"}};
  const std::string everything = PolicyOf({Statement("Allow", "s3:*", "/*"), administer});
  root_.Admin("AttachPolicies", {{"user", "alice"}, {"attach", Strings{"consoleAdmin"}}}).Must();
  std::vector<Actor> narrowed;
  for (const Json& limit : {Json{{"policy", everything}}, Json{{"read_only", true}},
                            Json{{"buckets", Strings{bucket_.substr(1)}}}}) {
    const Json created = create(alice, limit);
    narrowed.push_back(store_.As(created.at("id"), created.at("secret")));
  }
  narrowed.push_back(SessionOf(alice));
  for (const Actor& caller : narrowed) {
    ExpectRefused(caller, "CreateKey", own);
    ExpectRefused(caller, "UpdateKey", {{"id", narrowed[0].key_id}, {"policy", ""}});
  }

  ExpectRefused(bob, "UpdateKey", {{"id", "bob"}, {"secret", "bob's second"}, {"expires", "1h"}});
  bob.Admin("UpdateKey", {{"id", "bob"}, {"secret", "bob's second"}}).Must();
  const Json deny = {{"Effect", "Deny"}, {"Action", "admin:CreateServiceAccount"}};
  root_.Admin("SetPolicy", {{"user", "bob"}, {"policy", PolicyOf({deny})}}).Must();
  ExpectRefused(store_.As("bob", "bob's second"), "CreateKey", {{"user", "bob"}});
}

TEST_F(IdentitiesTest, WhatAUserWithMinioRulesCreatesBelongsToTheStore) {
  const std::string name = UniqueName("user");
  const Actor user = UserWith(name, {"readwrite"}, {{"minio_rules", true}});
  const std::string bucket = NewBucket(user, {"k"});
  root_.Admin("AttachPolicies", {{"user", name}, {"detach_others", true}}).Must();
  EXPECT_EQ(user.Put(bucket + "/k").code, "AccessDenied");
  root_.Admin("RemoveUser", {{"name", name}}).Must();
  UserWith(name, {"readwrite"});
  EXPECT_EQ(root_.Admin("ListKeys", {{"user", name}}).json().at("keys").size(), 1U);
}

TEST_F(IdentitiesTest, UsersFromMinioKeepNamesThatOthersCannotHave) {
  for (const std::string& name : Strings{"_svc", "team/app", "app:1!"}) {
    SCOPED_TRACE(name);
    ExpectRefused(root_, "CreateUser", {{"name", name}}, "INVALID_ARGUMENT");
    const Actor user = UserWith(name, {"readwrite"}, {{"minio_rules", true}});
    const Actor second =
        store_.AddKey({{"user", name}, {"id", name + "#2"}, {"secret", kUserSecret}});
    EXPECT_EQ(user.Put(object_).status, 200);
    EXPECT_EQ(SessionOf(second).Put(object_).status, 200);
    root_.Admin("RemoveUser", {{"name", name}}).Must();
    EXPECT_EQ(second.Put(object_).code, "InvalidAccessKeyId");
  }
  for (const char* name : {"*AllUsers", ".openid/default", "_STS123", "a=b", "a b", "a\nb"}) {
    ExpectRefused(root_, "CreateUser",
                  {{"name", name}, {"minio_rules", true}, {"secret", kUserSecret}},
                  "INVALID_ARGUMENT");
  }
}

TEST(IdentityImportTest, ChangesNothingOrLeavesOutWhoeverWouldGainARight) {
  TestStore store;  // an export has the users of the whole store
  const Actor root = store.Root();
  root.Put("/data").Must();
  const Json identities = Json::parse(R"({
    "policies": [{"name": "broken", "policy": "{"}],
    "groups": [
      {"name": "limited", "policies": {"names": ["broken"]}, "members": ["bob"]},
      {"name": "staff", "policies": {"names": ["readwrite"]}, "members": ["alice", "bob"]}],
    "users": [{"name": "alice", "secret": "a secret"}, {"name": "bob", "secret": "a secret"}],
    "keys": [{"id": "of-bob", "user": "bob", "secret": "a secret"}]})");
  const auto run = [&](const Json& given, bool skip_problems, bool dry_run) {
    const Json request = {
        {"identities", given}, {"skip_problems", skip_problems}, {"dry_run", dry_run}};
    return root.Admin("ImportIdentities", request).json();
  };
  const Json before = root.Admin("ExportIdentities").json();
  for (const bool preview : {false, true}) {
    EXPECT_EQ(FieldOfEach(run(identities, preview, preview).at("problems"), "name"),
              (Strings{"broken", "limited", "bob", "of-bob"}));
    EXPECT_EQ(root.Admin("ExportIdentities").json(), before);
  }
  EXPECT_EQ(FieldOfEach(run(identities, true, false).at("created"), "name"),
            (Strings{"staff", "alice"}));
  EXPECT_EQ(store.As("alice", "a secret").Put("/data/k").status, 200);
  EXPECT_EQ(store.As("bob", "a secret").Put("/data/k").code, "InvalidAccessKeyId");
  EXPECT_EQ(run(root.Admin("ExportIdentities").json(), false, false),
            Json::parse(R"({"created": [], "updated": [], "unchanged": 3, "problems": []})"));
}

}  // namespace
}  // namespace ballast::harness

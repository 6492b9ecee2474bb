// SPDX-License-Identifier: Apache-2.0
// What removing and disabling a key reaches, and the guards against dangerous changes of rights.
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using RevocationTest = HandlerCase;
using ::testing::HasSubstr;

Actor KeyCreatedBy(const Actor& creator, const Json& request = Json::object()) {
  const Json key = creator.Admin("CreateKey", request).json();
  return creator.store->As(key.at("id"), key.at("secret"));
}

// Removes or disables it.
Reply Revoke(const Actor& caller, const std::string& method, const Actor& key,
             Json request = Json::object()) {
  request["id"] = key.key_id;
  if (method == "UpdateKey") request["disabled"] = true;
  return caller.Admin(method, request);
}

bool KeyWorks(const Actor& key) { return key.Get("/").ok(); }

TEST_F(RevocationTest, TheKeysThatAKeyHasCreatedEndWithItUnlessTheyAreKept) {
  for (const char* const method : {"RemoveKey", "UpdateKey"}) {
    for (const bool keeps : {false, true}) {
      SCOPED_TRACE(absl::StrCat(method, keeps ? " that keeps them" : ""));
      const Actor leaked = KeyCreatedBy(root_);
      const Actor sibling = KeyCreatedBy(root_);
      const Actor child = KeyCreatedBy(leaked);
      const Actor grandchild = KeyCreatedBy(child);
      const Actor caller = KeyCreatedBy(leaked);
      const Json request = keeps ? Json{{"disable_created", false}} : Json::object();
      const Json response = Revoke(caller, method, leaked, request).json();
      EXPECT_EQ(response.value("/created/disabled"_json_pointer, Json::array()).size(),
                keeps ? 0 : 2);
      EXPECT_FALSE(KeyWorks(leaked));
      EXPECT_EQ(KeyWorks(child), keeps);
      EXPECT_EQ(KeyWorks(grandchild), keeps);
      EXPECT_TRUE(KeyWorks(sibling));
      EXPECT_TRUE(KeyWorks(caller));
    }
  }
}

TEST_F(RevocationTest, AUsersKeyThatRemovesItselfTakesItsKeysAlong) {
  const std::string name = NewUser().key_id;
  store_.Admin("UpdateUser", {{"name", name}, {"manage_keys", true}});
  const Actor leaked = store_.AddKey({{"user", name}});
  const Actor child = KeyCreatedBy(leaked, {{"user", name}});
  const Json listed = leaked.Admin("ListKeys", {{"user", name}, {"with_creators", true}}).json();
  for (const Json& key : listed.at("keys")) {
    EXPECT_EQ(key.value("/creators/names/0"_json_pointer, ""),
              key.at("id") == child.key_id ? leaked.key_id : "");
  }
  Revoke(leaked, "RemoveKey", leaked).Must();
  EXPECT_FALSE(KeyWorks(child));
}

TEST_F(RevocationTest, EnablingAKeyOrItsUserAgainRevivesNoSession) {
  const Actor key = NewUser();
  for (const auto& [method, field] : {std::pair("UpdateKey", "id"), {"UpdateUser", "name"}}) {
    const Actor session = SessionOf(key);
    store_.Admin(method, {{field, key.key_id}, {"disabled", false}});
    EXPECT_TRUE(KeyWorks(session)) << method;
    for (const bool disabled : {true, false})
      store_.Admin(method, {{field, key.key_id}, {"disabled", disabled}});
    EXPECT_EQ(session.Get("/").code, "InvalidToken") << method;
    EXPECT_TRUE(KeyWorks(SessionOf(key))) << method;
  }
}

TEST_F(RevocationTest, AdministratorsCannotLockThemselvesOut) {
  TestStore store;
  const Actor root = store.Root();
  const auto expect_refused = [](const Reply& reply) {
    EXPECT_EQ(reply.code, "FAILED_PRECONDITION") << reply;
    EXPECT_THAT(reply.body, HasSubstr("could administer"));
  };
  store.AddKey({{"read_only", true}});
  store.Admin("UpdateKey", {{"id", store.AddKey().key_id}, {"disabled", true}});
  const std::string narrow = PolicyOf({Statement("Allow", "s3:GetObject", "/*")});
  expect_refused(root.Admin("UpdateKey", {{"id", root.key_id}, {"policy", narrow}}));
  for (const char* const method : {"RemoveKey", "UpdateKey"})
    expect_refused(Revoke(root, method, root));

  store.Admin("CreateUser", {{"name", "ada"}});
  store.Admin("AttachPolicies", {{"user", "ada"}, {"attach", {"consoleAdmin"}}});
  const Actor ada = KeyCreatedBy(root, {{"user", "ada"}});
  expect_refused(Revoke(root, "RemoveKey", root));
  Revoke(root, "RemoveKey", root, {{"disable_created", false}}).Must();
  expect_refused(ada.Admin("UpdateUser", {{"name", "ada"}, {"disabled", true}}));
  expect_refused(ada.Admin("RemoveUser", {{"name", "ada"}}));
  EXPECT_TRUE(KeyWorks(ada));
  // The local user needs no key.
  store.Admin("RemoveKey", {{"id", ada.key_id}});
}

TEST_F(RevocationTest, ABuiltInPolicyCannotBeOverwritten) {
  const Json before = store_.Admin("GetNamedPolicy", {{"name", "readonly"}});
  const auto put = [&](const Json& policy) {
    return root_.Admin("PutNamedPolicy", {{"name", "readonly"}, {"policy", policy}});
  };
  EXPECT_EQ(put(PolicyOf({Statement("Allow", "s3:*", "/*")})).code, "FAILED_PRECONDITION");
  put(before.at("policy")).Must();
  EXPECT_EQ(store_.Admin("GetNamedPolicy", {{"name", "readonly"}}), before);
}

TEST_F(RevocationTest, AKeyCannotBeLimitedToABucketWithoutAName) {
  EXPECT_EQ(root_.Admin("CreateKey", {{"buckets", {""}}}).code, "INVALID_ARGUMENT");
}

}  // namespace
}  // namespace ballast::harness

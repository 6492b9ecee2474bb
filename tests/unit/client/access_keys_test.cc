// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/access_keys.h"

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "common/types/objects/key.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/fake_client.h"

namespace ballast::client {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::StatusIs;

class AccessKeysTest : public ::testing::Test {
 protected:
  class ManualClock final : public Clock {
   public:
    SteadyTime now = SteadyTime::FromOrigin(absl::Seconds(1000));
    SteadyTime SteadyNow() override { return now; }
    absl::Time WallNow() override { return absl::FromUnixMillis(1234); }
  };

  static AccessKey Key(const std::string& id, const std::string& secret = "") {
    AccessKey key;
    key.id = id;
    key.secret = secret;
    return key;
  }

  static absl::Status SetSecret(AccessKeys& keys, const std::string& id,
                                const std::string& secret) {
    const auto set = [&](AccessKey& key) {
      key.secret = secret;
      return absl::OkStatus();
    };
    return keys.Change(id, set).status();
  }

  std::vector<std::string> ListedIds() {
    std::vector<std::string> ids;
    const auto keys = keys_.List();
    EXPECT_OK(keys.status());
    for (const AccessKey& key : keys.value_or(std::vector<AccessKey>())) {
      ids.push_back(key.id);
    }
    return ids;
  }

  FakeClient fake_;
  ManualClock clock_;
  AccessKeys keys_{*fake_.client, clock_};
};

TEST_F(AccessKeysTest, SealAllEncryptsASecretThatWasStoredInPlainText) {
  const auto stored = [&] {
    std::string value;
    EXPECT_OK(fake_.client->Get(".ballast/access_keys/old", *MakeStringSink(&value, 4096), {}));
    return value;
  };
  ASSERT_OK(keys_.Create(Key("old", "plain-secret")));
  EXPECT_THAT(stored(), ::testing::HasSubstr("plain-secret"));
  FakeClient::sealing_key = std::string(32, 'k');
  ASSERT_OK(keys_.SealAll());
  EXPECT_THAT(stored(), ::testing::Not(::testing::HasSubstr("plain-secret")));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Find("old"));
  EXPECT_EQ(found.secret, "plain-secret");
}

// Release 1.1 would take a flat record for a key of the store's own account that never expires.
TEST_F(AccessKeysTest, TheUserExpiryAndLimitsOfAKeyAreStoredWhereRelease11ReadsThem) {
  AccessKey of_user = Key("of-user", "plain-secret");
  of_user.user = "alice";
  AccessKey expiring = Key("expiring", "plain-secret");
  expiring.expires_unix_ms = 5000;
  AccessKey disabled = Key("disabled", "plain-secret");
  disabled.disabled = true;
  for (const AccessKey& key : {of_user, expiring, disabled}) {
    ASSERT_OK(keys_.Create(key));
    ASSERT_OK(SetSecret(keys_, key.id, "second-secret"));
    std::string value;
    ASSERT_OK(
        fake_.client->Get(".ballast/access_keys/" + key.id, *MakeStringSink(&value, 4096), {}));
    ASSERT_THAT(value, ::testing::StartsWith("ballast-record 13\n"));
    auto record = nlohmann::json::parse(value.substr(value.find('\n')));
    EXPECT_EQ(record.size(), 1);
    EXPECT_EQ(record["scoped"]["user"], key.user);
    EXPECT_EQ(record["scoped"]["expires_unix_ms"], key.expires_unix_ms);
    EXPECT_EQ(record["scoped"]["limits"]["disabled"] == true, key.disabled);
    ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Find(key.id));
    EXPECT_EQ(found.secret, "second-secret");
    EXPECT_EQ(found.user, key.user);
    EXPECT_EQ(found.expires_unix_ms, key.expires_unix_ms);
    EXPECT_TRUE(found.buckets.empty());
  }
}

TEST_F(AccessKeysTest, TheDecoysOfEarlierReleasesAreIgnored) {
  const std::string record =
      R"({"secret":"the-decoy","read_only":true,"buckets":[".ballast/"],"created_unix_ms":7,)"
      R"("scoped":{"secret":"the-secret","read_only":false,"buckets":[],"created_unix_ms":7,)"
      R"("user":"alice","expires_unix_ms":1,)"
      R"("limits":{"disabled":true,"policy":"","expires_unix_ms":9000}}})";
  ASSERT_OK(fake_.client->Put(".ballast/access_keys/old", *MakeStringSource(record), {}));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Get("old"));
  EXPECT_EQ(found.secret, "the-secret");
  EXPECT_EQ(found.user, "alice");
  EXPECT_EQ(found.expires_unix_ms, 9000);
  EXPECT_TRUE(found.disabled);
}

TEST_F(AccessKeysTest, ASecretUnderAnotherSealingKeyIsUnusableUntilItIsReplaced) {
  FakeClient::sealing_key = std::string(32, 'k');
  ASSERT_OK(keys_.Create(Key("admin", "first-secret")));
  FakeClient::sealing_key = std::string(32, 'x');
  AccessKeys later(*fake_.client, clock_);
  EXPECT_THAT(later.Find("admin"), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK_AND_ASSIGN(const std::vector<AccessKey> listed, later.List());
  ASSERT_EQ(listed.size(), 1);
  EXPECT_EQ(listed[0].secret, "");
  ASSERT_OK(SetSecret(later, "admin", "second-secret"));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, later.Find("admin"));
  EXPECT_EQ(found.secret, "second-secret");
}

TEST_F(AccessKeysTest, AKeyComesBackAsItWasMade) {
  AccessKey wanted = Key("reader1", "s\"cret\\123");
  wanted.read_only = true;
  wanted.buckets = {"films", "music"};
  ASSERT_OK(keys_.Create(wanted));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Find("reader1"));
  EXPECT_EQ(found.id, wanted.id);
  EXPECT_EQ(found.secret, wanted.secret);
  EXPECT_TRUE(found.read_only);
  EXPECT_EQ(found.buckets, wanted.buckets);
  EXPECT_EQ(found.created_unix_ms, 1234);
}

TEST_F(AccessKeysTest, DrawnKeysDifferAndAreListedUntilTheyAreRemoved) {
  ASSERT_OK_AND_ASSIGN(const AccessKey one, keys_.Create({}));
  ASSERT_OK_AND_ASSIGN(const AccessKey other, keys_.Create({}));
  EXPECT_NE(one.id, other.id);
  EXPECT_NE(one.secret, other.secret);
  EXPECT_EQ(one.secret.size(), 40);
  EXPECT_THAT(ListedIds(), ::testing::UnorderedElementsAre(one.id, other.id));
  ASSERT_OK(keys_.Remove(one.id));
  EXPECT_THAT(ListedIds(), ::testing::ElementsAre(other.id));
  EXPECT_THAT(keys_.Find(one.id), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_THAT(keys_.Remove(one.id), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(AccessKeysTest, AnIdIsGivenOnce) {
  ASSERT_OK(keys_.Create(Key("mine", "the-first")));
  EXPECT_THAT(keys_.Create(Key("mine", "the-second")), StatusIs(absl::StatusCode::kAlreadyExists));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Find("mine"));
  EXPECT_EQ(found.secret, "the-first");
}

TEST_F(AccessKeysTest, ANewSecretKeepsThePermissions) {
  AccessKey wanted = Key("app-1_a@example.org", "the-first");
  wanted.read_only = true;
  wanted.buckets = {"films"};
  ASSERT_OK(keys_.Create(wanted));
  ASSERT_OK(keys_.Find(wanted.id));
  ASSERT_OK(SetSecret(keys_, wanted.id, "the-second"));
  EXPECT_THAT(SetSecret(keys_, wanted.id, "short"), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(SetSecret(keys_, wanted.id, ""), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(SetSecret(keys_, "nobody", "the-second"), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK_AND_ASSIGN(const AccessKey found, keys_.Find(wanted.id));
  EXPECT_EQ(found.secret, "the-second");
  EXPECT_TRUE(found.read_only);
  EXPECT_EQ(found.buckets, wanted.buckets);
}

TEST_F(AccessKeysTest, WhatDoesNotFitIsRefused) {
  for (const char* id : {"ab", "a/b/c", "../keys", "with space"}) {
    EXPECT_THAT(keys_.Create(Key(id)), HasReason(v1::REASON_INVALID_ARGUMENT)) << id;
    EXPECT_THAT(keys_.Find(id), StatusIs(absl::StatusCode::kNotFound)) << id;
  }
  for (const char* secret : {"short", "with a space", "line\nfeed"}) {
    EXPECT_THAT(keys_.Create(Key("", secret)), HasReason(v1::REASON_INVALID_ARGUMENT));
  }
  AccessKey many;
  many.buckets.assign(70'000, "b");
  EXPECT_THAT(keys_.Create(many), HasReason(v1::REASON_INVALID_ARGUMENT));
}

// Of another gateway, which does not know what is changed here.
TEST_F(AccessKeysTest, AnAnswerIsBelievedForASecond) {
  AccessKeys other(*fake_.client, clock_);
  EXPECT_THAT(other.Find("later"), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(keys_.Create(Key("later")));
  EXPECT_THAT(other.Find("later"), StatusIs(absl::StatusCode::kNotFound));
  const int asked = fake_.master->calls("GetObject");
  clock_.now = clock_.now + absl::Milliseconds(999);
  EXPECT_THAT(other.Find("later"), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_EQ(fake_.master->calls("GetObject"), asked);
  clock_.now = clock_.now + absl::Milliseconds(1);
  EXPECT_OK(other.Find("later"));
  ASSERT_OK(keys_.Remove("later"));
  EXPECT_OK(other.Find("later"));
  clock_.now = clock_.now + absl::Seconds(1);
  EXPECT_THAT(other.Find("later"), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(AccessKeysTest, AnObjectThatIsNoKeyIsDamageAndNoKey) {
  for (const std::string value : {"", "{", "[]", R"({"secret":1})", R"({"secret":"longenough"})"}) {
    const auto source = MakeStringSource(value);
    const std::string key = absl::StrCat(kReservedPrefix, "access_keys/odd");
    ASSERT_OK(fake_.client->Put(key, *source, {}));
    EXPECT_THAT(keys_.Find("odd"), StatusIs(absl::StatusCode::kDataLoss)) << value;
  }
}

}  // namespace
}  // namespace ballast::client

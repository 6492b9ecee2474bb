// SPDX-License-Identifier: Apache-2.0
// Whatever was refused before a restart, a repeated import, a takeover or a return stays refused.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "catalog/policy/policy.h"
#include "common/base/log.h"
#include "importer/apply/provision.h"
#include "programs/ballastd/start/start_settings.h"
#include "s3/api/options.h"
#include "tests/integration/s3/same_answers/answers.h"
#include "tests/integration/s3/same_answers/events.h"
#include "tests/integration/s3/same_answers/revocations.h"
#include "tests/sim/seeds.h"

namespace ballast::harness {
namespace {

class NeverWidensTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  void SetUp() override {
    std::cout << "BALLAST_SIM_SEEDS=" << GetParam() << std::endl;
    SetLogLevel(LogLevel::kError);  // the source warns of its stopped standby
  }

  void Fill() {
    RandomStore content(store_, rng_);
    content.AddIdentities();
    content.AddBuckets();
    content.ChangeAccess();
    callers_ = content.callers();
    for (int i = 0; i < 3; ++i) callers_[absl::StrCat("unrestricted key ", i)] = store_.AddKey();
  }

  void AddLateObjects(TestStore& store) {
    for (const std::string& bucket : buckets_)
      store.Root().Put(absl::StrCat("/", bucket, "/", kLateKey), "written last");
  }

  Answers Decisions(TestStore& store) { return AskDecisions(store, callers_, buckets_); }

  std::string Revoke(TestStore& store, int percent) {
    const std::string rights = RevokeRights(store, buckets_, rng_);
    return rights + RevokeCredentials(store, callers_, percent, rng_);
  }

  // Every kind of entry, with the names that Revoke uses.
  Json RandomFile() {
    Json file;
    for (const char* name : {"first", "second"})
      file["policies"].push_back({{"name", name}, {"policy", RandomPolicy(rng_)}});
    for (const char* name : {"staff", "guests"}) {
      file["groups"].push_back({{"name", name},
                                {"disabled", false},
                                {"policies", Names{Pick(rng_, {"first", "readwrite"})}},
                                {"members", Names{Pick(rng_, kUsers)}}});
    }
    for (const std::string& name : kUsers) {
      const std::string key = "key-of-" + name;
      callers_[name] = store_.As(name, "secret-of-" + name);
      callers_["key of " + name] = store_.As(key, "secret-of-" + key);
      Json user = {{"name", name}, {"secret", callers_[name].secret}};
      user["policies"] = Names{Pick(rng_, {"second", "readwrite", "readonly"})};
      if (rng_.OneIn(2)) user["disabled"] = false;
      file["users"].push_back(user);
      file["keys"].push_back(
          {{"id", key}, {"user", name}, {"secret", "secret-of-" + key}, {"disabled", false}});
    }
    for (const std::string& name : buckets_) {
      Json& bucket = file["buckets"].emplace_back(Json{{"name", name}});
      bucket["anonymous"] = Pick(rng_, {"download", "public"});
      if (rng_.OneIn(3)) bucket["owner"] = Pick(rng_, {"alice", "bob"});
    }
    return file;
  }

  // What ballastd does with --buckets, --access-key, --secret-key and --provision.
  void Provision(const Json& file, const std::string& node, bool first = false) {
    client::AccessKey key;
    key.id = callers_.at("supplied key").key_id;
    key.secret = callers_.at("supplied key").secret;
    ASSERT_TRUE(standalone::ProvisionBuckets(store_.client(), {"inbox:public"}, node).ok());
    ASSERT_TRUE(standalone::ProvisionKey(store_.client(), key, first, node).ok());
    const std::string path = store_.TempPath("store.json");
    std::ofstream(path) << file.dump();
    const auto document = apply::ReadDocument(path);
    ASSERT_TRUE(document.ok()) << document.status();
    const auto report = apply::Provision(**document, store_.client(), {}, node);
    ASSERT_TRUE(report.ok()) << report.status();
  }

  static size_t CountAllowed(const Answers& answers) {
    return std::ranges::count(answers, "allowed", &Answers::value_type::second);
  }

  Rng rng_{GetParam()};
  TestStore store_;
  Callers callers_;
  Names buckets_ = kBuckets;
};

TEST_P(NeverWidensTest, ByARestart) {
  callers_ = {{"anonymous", store_.Anonymous()},
              {"supplied key", store_.As("admin", "supplied-secret")}};
  const Json old_file = RandomFile();
  buckets_.emplace_back("inbox");
  for (const char* node : {"1", "2"}) Provision(old_file, node, /*first=*/true);
  const Answers at_first = Decisions(store_);

  // The first node gets a file with a new secret and a new user.
  Json file = old_file;
  file["users"][0]["secret"] = "a-rotated-secret";
  file["users"].push_back({{"name", "erin"}, {"secret", "secret-of-erin"}});
  Provision(file, "1");
  EXPECT_TRUE(store_.As(kUsers.front(), "a-rotated-secret").Get("/").ok());
  EXPECT_TRUE(store_.As("erin", "secret-of-erin").Get("/").ok());

  SCOPED_TRACE(Revoke(store_, 50));
  SCOPED_TRACE(RevokeCredentials(store_, {*callers_.find("supplied key")}, 100, rng_));
  store_.Root().Delete("/inbox");
  store_.Root().Delete("/" + Pick(rng_, kBuckets));
  const Answers before = Decisions(store_);
  ASSERT_LT(CountAllowed(before), CountAllowed(at_first));

  store_.Stop();
  store_.Start();
  Provision(file, "1");
  Provision(old_file, "2");
  // A removed bucket comes back empty, and is then open to those who may use any.
  Answers after = Decisions(store_);
  std::erase_if(after, [&](const auto& answer) {
    return before.at(answer.first) == "NoSuchBucket" && !answer.first.second.ends_with("anonymous");
  });
  EXPECT_EQ(Widenings(before, after), "");
}

TEST_P(NeverWidensTest, ByARepeatedImport) {
  Fill();
  TestStore destination;
  Import(store_, destination);
  SCOPED_TRACE("at the source:\n" + Revoke(store_, 40));
  AddLateObjects(store_);
  const Answers of_source = Decisions(store_);
  SCOPED_TRACE(Import(store_, destination, /*is_last=*/true));
  const Answers followed = Decisions(destination);
  EXPECT_EQ(Widenings(of_source, followed), "");
  EXPECT_GT(CountAllowed(followed), 0u);

  SCOPED_TRACE("at the destination:\n" + RevokeCredentials(destination, callers_, 50, rng_));
  for (const std::string& bucket : buckets_) {
    const Reply policy = destination.Root().Get("/" + bucket + "?policy");
    if (policy.body.find("Deny") == std::string::npos)
      destination.Root().Delete("/" + bucket + "?policy");
  }
  const Answers before = Decisions(destination);
  SCOPED_TRACE(Import(store_, destination, /*is_last=*/true));
  EXPECT_EQ(Widenings(before, Decisions(destination)), "");
}

TEST_P(NeverWidensTest, ByATakeoverOrAReturn) {
  Fill();
  AddLateObjects(store_);
  TestStore standby;
  StartReplication(store_, standby, rng_);
  AwaitReplication(store_);
  SCOPED_TRACE("at the source:\n" + Revoke(store_, 15));
  const Answers of_source = Decisions(store_);
  AwaitReplication(store_);
  store_.Stop();
  standby.Admin("TakeOver");
  EXPECT_EQ(Widenings(of_source, Decisions(standby)), "");

  SCOPED_TRACE("at the copy:\n" + Revoke(standby, 30));
  // One key for each kind of revocation.
  const auto id = [this](int i) {
    return callers_.at(absl::StrCat("unrestricted key ", i)).key_id;
  };
  standby.Root().Admin("RemoveKey", {{"id", id(0)}});
  standby.Root().Admin("UpdateKey", {{"id", id(1)}, {"disabled", true}});
  standby.Root().Admin("UpdateKey", {{"id", id(2)}, {"secret", "the-secret-since-the-takeover"}});
  const Answers of_copy = Decisions(standby);

  store_.Start();
  const std::string late = absl::StrCat("/", kBuckets.front(), "/", kLateKey);
  EXPECT_EQ(store_.Root().Put(late, "never sent").code, "StoreMoved");
  EXPECT_EQ(store_.Root().Get(late).code, "StoreMoved");
  // Writes are refused only after their authorization, and the return needs the admin API.
  Answers reads = Decisions(store_);
  std::erase_if(reads, [](const auto& answer) {
    return answer.first.second.starts_with("PUT") || answer.first.second.starts_with("GetSettings");
  });
  EXPECT_EQ(CountAllowed(reads), 0u);

  RunSwitch("ReturnFromCopy", store_, standby);
  EXPECT_EQ(Widenings(of_copy, Decisions(store_)), "");
  EXPECT_TRUE(store_.Root().Get("/" + kBuckets.front()).ok());
}

TEST(RepeatedImportTest, FollowsAUserWhoNoLongerFitsMinioArchives) {
  TestStore source;
  TestStore destination;
  for (const std::string& bucket : kBuckets) source.Root().Put("/" + bucket).Must();
  source.Admin("ImportIdentities", Json::parse(R"({"identities": {
    "groups": [{"name": "guests"}],
    "users": [{"name": "carol", "secret": "secret-of-carol", "minio_rules": true,
               "groups": {"names": ["guests"]}}]}})"));
  Import(source, destination);
  source.Admin("UpdateUser", {{"name", "carol"}, {"manage_keys", false}});
  Import(source, destination, /*is_last=*/true);
  const Json users = destination.Admin("ExportIdentities")["users"];
  EXPECT_EQ(users.at(0)["manage_keys"], false);
}

TEST(RepeatedImportTest, ReplacesAPolicyThatHasNoRoomForABarrier) {
  TestStore source;
  TestStore destination;
  for (const std::string& bucket : kBuckets) source.Root().Put("/" + bucket).Must();
  source.Root().Put("/team/key", "text").Must();
  Json policy = Json::parse(R"({"Version": "2012-10-17", "Statement": [{"Sid": "", "Effect": "Deny",
    "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::team/secret"}]})");
  for (const size_t bytes : {s3::iam::kPolicyBytesMax - policy.dump().size(), size_t{1}}) {
    policy["Statement"][0]["Sid"] = std::string(bytes, 'a');
    policy["Statement"][0]["Resource"] =
        absl::StrCat("arn:aws:s3:::team/", bytes == 1 ? "hidden" : "secret");
    source.Root().Put("/team?policy", policy.dump()).Must();
    Import(source, destination);
    EXPECT_EQ(destination.Root().Get("/team?policy").json(), policy);
  }
}

auto Seeds() {
  const auto [first, last] = testing::SimSeeds(1, testing::Scaled(1, 20));
  return ::testing::Range<uint64_t>(first, last + 1);
}

INSTANTIATE_TEST_SUITE_P(Seed, NeverWidensTest, Seeds(), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace ballast::harness

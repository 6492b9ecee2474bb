// SPDX-License-Identifier: Apache-2.0
// A copy stops at each write of a transfer and a promotion; a source changes while it is read.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "admin/message_json.h"
#include "admin/methods/call.h"
#include "admin/standby/progress.h"
#include "catalog/records/records.h"
#include "common/rpc/server/direct_call.h"
#include "common/types/error.h"
#include "common/types/rpc_method.h"
#include "protos/admin_standby.pb.h"
#include "replication/recovery/description_writer.h"
#include "tests/integration/s3/store_harness.h"
#include "tests/support/scaled.h"

namespace ballast::harness {
namespace {

using ::testing::AnyOf;

constexpr char kUserSecret[] = "the-secret-of-a-user";
constexpr const char* kFileNames[] = {"old", "new", "gained", "lost", "old-barred", "new-barred"};

std::string ReadPolicy(const std::vector<std::string>& allowed, const std::string& denied) {
  Json statements = Json::array();
  const auto add = [&statements](const char* effect, const std::string& name) {
    statements.push_back({{"Effect", effect},
                          {"Action", "s3:GetObject"},
                          {"Resource", "arn:aws:s3:::files/" + name}});
  };
  for (const std::string& name : allowed) add("Allow", name);
  add("Deny", denied);
  return Json{{"Statement", statements}}.dump();
}

Json NameList(const std::vector<std::string>& names) { return {{"names", names}}; }

// Either state lets everybody read only the object of its name. Any mixture of them allows more.
std::vector<Json> PagesOfState(const std::string& state) {
  std::map<std::string, std::string> texts;
  texts["a-old"] = ReadPolicy({"old"}, "lost");
  texts["z-old"] = ReadPolicy({"lost"}, "unused");
  texts["a-new"] = ReadPolicy({"gained"}, "unused");
  texts["z-new"] = ReadPolicy({"new"}, "gained");
  texts["barred"] = ReadPolicy({state + "-barred"}, "unused");
  std::vector<Json> pages(3, Json{{"source", "home"}});
  for (const std::string name : {"a", "z"}) {
    const std::string fixed = name + "-" + state;
    texts[name] = texts[fixed];
    pages[1]["identities"]["groups"].push_back({{"name", name}, {"policies", NameList({fixed})}});
  }
  for (const auto& [name, text] : texts) {
    pages[0]["identities"]["policies"].push_back({{"name", name}, {"policy", text}});
  }
  pages[1]["identities"]["users"].push_back({{"name", "alice"},
                                             {"minio_rules", true},
                                             {"email", state + "@example.net"},
                                             {"policies", NameList({"a", "barred", "z"})}});
  pages[1]["identities"]["keys"].push_back(
      {{"id", "alice"}, {"user", "alice"}, {"secret", kUserSecret}});
  Json policy = Json::parse(ReadPolicy({}, state + "-barred"));
  policy["Statement"][0]["Principal"] = "*";
  pages[2]["buckets"].push_back({{"name", "files"}, {"policy", policy.dump()}});
  pages[0]["through"] = pages[1]["after"] = Json{{"kind", "policy"}, {"name", "z-old"}};
  pages[1]["through"] = pages[2]["after"] = Json{{"kind", "key"}, {"name", "alice"}};
  return pages;
}

// The parameter says whether the copy has been demoted, so that the source's keys still work.
class InterruptedTransferTest : public ::testing::TestWithParam<bool> {
 protected:
  InterruptedTransferTest() {
    copy_.Root().Put("/files").Must();
    for (const std::string name : kFileNames) copy_.Root().Put("/files/" + name).Must();
    SendOldState();
    for (const std::string field : {"policies", "groups"}) {
      Json user = {{"name", "own-" + field}, {"secret", kUserSecret}, {"minio_rules", true}};
      user[field]["names"] = Json::array({"a", "z"});
      Json request;
      request["identities"]["users"].push_back(user);
      copy_.Admin("ImportIdentities", request);
    }
  }

  void SendOldState() {
    for (const Json& page : PagesOfState("old")) copy_.Admin("ReceiveSettings", page);
  }

  // Sends the new state and promotes the copy, through an endpoint that dies after `writes`.
  absl::Status RunWith(int writes) {
    client::ClientOptions options;
    options.cluster = {copy_.rpc_address()};
    options.direct_call = [left = std::make_shared<std::atomic<int>>(writes)](
                              const std::string&,
                              const MethodCall& call) -> std::shared_ptr<DirectCall> {
      if (call.method.name() == "PutInline" || call.method.name() == "DeleteObject") --*left;
      if (*left >= 0) return nullptr;
      return DirectCallOf<v1::BatchRequest, v1::BatchResponse>::Start(
          v1::BatchRequest(), [](DirectCall* own, auto*, auto*) {
            own->Finish(InvalidArgument("refused by the test"));
          });
    };
    ASSIGN_OR_RETURN(const auto dying, client::Client::Connect(options));
    client::Cancellation cancel;
    admin::Call call{*dying, cancel, absl::Minutes(1), {}};
    const auto discard = [](const google::protobuf::Message&) { return absl::OkStatus(); };
    for (const Json& page : PagesOfState("new")) {
      v1::admin::ReceiveSettingsRequest request;
      RETURN_IF_ERROR(admin::FromJson(page, admin::UnknownFields::kReject, request));
      RETURN_IF_ERROR(admin::RunMethod(call, request, discard));
    }
    return admin::RunMethod(call, v1::admin::PromoteCopyRequest(), discard);
  }

  // For each user, the names of the objects that it can read.
  std::set<std::string> Readable() {
    std::set<std::string> all;
    for (const char* user : {"alice", "own-policies", "own-groups"}) {
      std::string names;
      for (const std::string name : kFileNames) {
        if (copy_.As(user, kUserSecret).Head("/files/" + name).ok()) names += name;
      }
      all.insert(names);
    }
    return all;
  }

  TestStore copy_;
};

TEST_P(InterruptedTransferTest, NoWriteMixesTwoStates) {
  std::string outcome = "old";
  int writes = 0;
  // After a demotion, each round waits for the caches of identities.
  const int step = GetParam() ? static_cast<int>(testing::Scaled(9, 1)) : 1;
  for (bool finished = false; !finished; writes += step) {
    SCOPED_TRACE(writes);
    if (GetParam()) {
      copy_.Admin("PromoteCopy");
      copy_.Admin("DemoteCopy");
    }
    const absl::Status status = RunWith(writes);
    ASSERT_LT(writes, 200) << status;
    finished = status.ok();
    for (const std::string& names : Readable()) ASSERT_THAT(names, AnyOf("", "old", "new"));
    admin::standby::Lease state(copy_.client(), "s3/standby", "state");  // instead of its expiry
    ASSERT_TRUE(state.Read().ok() && state.Release().ok());
    if (state.content()["committed"].contains("home")) outcome = "new";
    copy_.Admin("PromoteCopy");
    ASSERT_THAT(Readable(), ::testing::ElementsAre(outcome));
    ASSERT_TRUE(client::Records(copy_.client(), "s3/standby/pages").List().value().empty());
    copy_.Admin("DemoteCopy");
    SendOldState();
  }
  EXPECT_EQ(outcome, "new");
  EXPECT_GT(writes, 30);
}

INSTANTIATE_TEST_SUITE_P(Demoted, InterruptedTransferTest, ::testing::Bool());

TEST(PartialTransferTest, APromotionWarnsOnceOfOneThatVersion11Recorded) {
  TestStore copy;
  const Json users = Json::array({Json{{"name", "alice"}}});
  copy.Admin("ReceiveSettings", {{"source", "home"}, {"identities", {{"users", users}}}});
  const client::Records records(copy.client(), "s3/standby");
  ASSERT_TRUE(records.Store("state", R"({"partial":{"home":true}})", std::nullopt).ok());
  const auto warns = ::testing::HasSubstr("from the source home was interrupted");
  EXPECT_THAT(copy.Admin("PromoteCopy", {{"dry_run", true}}).dump(), warns);
  EXPECT_THAT(copy.Admin("PromoteCopy").dump(), warns);
  EXPECT_THAT(copy.Admin("PromoteCopy").dump(), ::testing::Not(warns));
}

TEST(ConsistentRightsTest, ATransferIsOutdatedIfItReadARecordThatIsGone) {
  TestStore store;
  client::Records records(store.client(), "s3");
  ASSERT_TRUE(records.Store("users/alice", "{}", std::nullopt).ok());
  const std::string digest = admin::standby::DigestSettings(store.client()).value();
  const auto current = [&](const std::set<std::string>& read) {
    return admin::standby::SentCurrentSettings(store.client(), digest, read);
  };
  EXPECT_TRUE(current({"s3/users/alice"}));
  EXPECT_FALSE(current({"s3/users/alice", "access_keys/BRIEF"}));
  ASSERT_TRUE(records.Store("users/bob", "{}", std::nullopt).ok());
  EXPECT_FALSE(current({"s3/users/alice", "s3/users/bob"}));
}

TEST(ConsistentRightsTest, OnlyRelatedChangesRepeatAReadAndNoUserHoldsItUp) {
  TestStore store;
  int reads = 0;
  const auto read_while_changing = [&](const char* first, const char* second, int times) {
    reads = 0;
    return recovery::ReadRightsConsistently(store.client(), [&]() -> absl::Status {
      if (++reads > times) return absl::OkStatus();
      for (const char* name : {first, second}) {
        RETURN_IF_ERROR(
            client::Records(store.client(), "s3").Store(name, "{}", std::nullopt).status());
      }
      return absl::OkStatus();
    });
  };
  EXPECT_TRUE(read_while_changing("policies/a", "policies/z", 2).value().empty());
  EXPECT_EQ(reads, 3);
  EXPECT_TRUE(read_while_changing("users/alice", "users/bob", 100).value().empty());
  EXPECT_EQ(reads, 1);
  EXPECT_THAT(read_while_changing("users/alice", "policies/a", 100).value(),
              ::testing::ElementsAre(".ballast/s3/users/alice"));
  EXPECT_TRUE(absl::IsUnavailable(read_while_changing("groups/a", "policies/a", 100).status()));
}

}  // namespace
}  // namespace ballast::harness

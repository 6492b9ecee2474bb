// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <map>
#include <string>

#include "catalog/records/storage.h"
#include "common/env/clock.h"
#include "common/metrics/samples.h"
#include "s3/api/options.h"
#include "s3/router.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class AllowanceClock final : public Clock {
 public:
  SteadyTime SteadyNow() override { return SteadyTime() + absl::Hours(hours_.load()); }
  absl::Time WallNow() override { return {}; }
  void Refill() { ++hours_; }

 private:
  std::atomic<int> hours_ = 0;
};

// Allowances return only by Refill, and a request that would wait for a second is refused.
class RateLimitsTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    store_ = new TestStore({.configure = [](s3::EndpointOptions& options) {
      options.rate_limit_clock = &clock_;
      options.admission.deadline = absl::Seconds(2);
      options.website_domains = {"web.test"};
    }});
  }
  static void TearDownTestSuite() { delete store_; }

  RateLimitsTest() {
    root_.Put(path_, "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
    store_->Admin("AssignBucket", {{"bucket", name_}, {"user", name_}});
    owner_.Put(path_ + "/a", "text").Must();
  }

  static Json Limits(uint64_t requests, uint64_t bytes) {
    return {{"requests_per_second", requests}, {"bytes_per_second", bytes}};
  }
  Json LimitBucket(const Json& limits) {
    return store_->Admin("SetBucketLimits", {{"bucket", name_}, {"limits", limits}})["limits"];
  }
  Json LimitUser(const Json& limits) {
    return store_->Admin("SetUserLimits", {{"name", name_}, {"limits", limits}})["limits"];
  }
  static Json LimitsOfUser(const std::string& name) {
    return store_->Admin("GetUser", {{"name", name}})["limits"];
  }
  // With a policy, many requests are authorized only once their object or their body is known.
  void PublishPrefix() {
    const Json statement = {{"Effect", "Allow"},
                            {"Principal", "*"},
                            {"Action", "s3:*"},
                            {"Resource", "arn:aws:s3:::" + name_ + "/open/*"}};
    root_.Put(path_ + "?policy", Json{{"Statement", statement}}.dump()).Must();
    owner_.Put(path_ + "/open/index.html", "page").Must();
  }
  Reply DeleteInBatch(const std::string& key) {
    return anonymous_.Post(path_ + "?delete",
                           "<Delete><Object><Key>" + key + "</Key></Object></Delete>");
  }
  Reply PostForm(const std::string& key) {
    const std::string field = "--b\r\nContent-Disposition: form-data; name=";
    return anonymous_.Post(
        path_,
        field + "\"key\"\r\n\r\n" + key + "\r\n" + field + "\"file\"\r\n\r\ntext\r\n--b--\r\n",
        {{"content-type", "multipart/form-data; boundary=b"}});
  }
  static Reply Copy(const Actor& actor, const std::string& from, const std::string& to) {
    return actor.Put(to, "", {{"x-amz-copy-source", from}});
  }
  static double DelaySeconds() {
    metrics::Samples samples;
    store_->router().rate_limiter().Collect(samples);
    double seconds = 0;
    for (const auto& family : samples.families()) {
      if (family.name != "ballast_s3_rate_limit_delay_seconds_total") continue;
      for (const auto& series : family.metric) seconds += series.counter.value;
    }
    return seconds;
  }

  static inline AllowanceClock clock_;
  static inline TestStore* store_ = nullptr;
  const std::string name_ = UniqueName("rated");  // of the bucket and its owner
  const std::string path_ = "/" + name_;
  const Actor root_ = store_->Root();
  const Actor anonymous_ = store_->Anonymous();
  const Actor owner_ = store_->AddUser(name_);
};

TEST_F(RateLimitsTest, TheKeysAndSessionsOfAUserShareItsLimit) {
  const Reply issued = owner_
                           .Post("/", "Action=AssumeRole&Version=2011-06-15",
                                 {{"content-type", "application/x-www-form-urlencoded"}})
                           .Must();
  const Actor session{store_, issued.Xml("AccessKeyId"), issued.Xml("SecretAccessKey"),
                      issued.Xml("SessionToken")};
  const Actor second = store_->AddKey({{"user", name_}});
  LimitUser(Limits(1, 0));
  EXPECT_EQ(store_->As(owner_.key_id, "mistyped").Get(path_).status, 403);
  owner_.Get(path_ + "/a").Must();
  for (const Actor& actor : {owner_, second, session}) EXPECT_EQ(actor.Get("/").code, "SlowDown");
  root_.Get(path_ + "/a").Must();
  LimitUser(Limits(0, 0));
  session.Get(path_ + "/a").Must();
}

TEST_F(RateLimitsTest, EveryKindOfRequestCountsOnceForItsBucket) {
  PublishPrefix();
  root_
      .Put(path_ + "?website",
           "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix>"
           "</IndexDocument></WebsiteConfiguration>")
      .Must();
  store_->Admin("CreateSnapshot", {{"bucket", name_}, {"name", "s"}});
  store_->Admin("AddView", {{"bucket", name_}, {"snapshot", "s"}, {"name", name_ + "-view"}});
  const std::string other = path_ + "-other";
  root_.Put(other).Must();
  root_.Put(other + "/a", "text").Must();
  LimitBucket(Limits(1, 0));
  const std::map<std::string, std::function<Reply()>> requests = {
      {"list", [&] { return root_.Get(path_); }},
      {"put", [&] { return owner_.Put(path_ + "/b", "text"); }},
      {"public get", [&] { return anonymous_.Get(path_ + "/open/index.html"); }},
      {"missing key", [&] { return owner_.Get(path_ + "/missing"); }},
      {"view", [&] { return root_.Get(path_ + "-view/a"); }},
      {"website",
       [&] {
         const std::string host = name_ + ".web.test";
         return anonymous_.Get("/open/", {{"host", host}});
       }},
      {"form", [&] { return PostForm("open/form"); }},
      {"batch", [&] { return DeleteInBatch("open/b"); }},
      {"copy within", [&] { return Copy(owner_, path_ + "/a", path_ + "/c"); }},
      {"copy from", [&] { return Copy(root_, path_ + "/a", other + "/c"); }},
      {"copy to", [&] { return Copy(root_, other + "/a", path_ + "/c"); }}};
  for (const auto& [kind, send] : requests) {
    clock_.Refill();
    const Reply first = send();
    EXPECT_TRUE(kind == "missing key" ? first.status == 404 : first.ok()) << kind << ": " << first;
    EXPECT_EQ(send().status, 503) << kind;
  }
}

TEST_F(RateLimitsTest, DeniedRequestsLeaveTheAllowanceOfABucket) {
  PublishPrefix();
  LimitBucket(Limits(1, 0));
  EXPECT_EQ(Copy(anonymous_, path_ + "/a", path_ + "/open/a").status, 403);
  for (const int status_for_owner : {200, 503}) {
    for (const char* key : {"", "/a", "/missing"})
      EXPECT_EQ(anonymous_.Get(path_ + key).status, 403);
    EXPECT_EQ(PostForm("a").status, 403);
    EXPECT_THAT(DeleteInBatch("a").body, HasSubstr("AccessDenied"));
    EXPECT_EQ(anonymous_.Post(path_ + "?delete", "malformed").status, 400);
    EXPECT_EQ(owner_.Get(path_ + "/a").status, status_for_owner);
  }
}

TEST_F(RateLimitsTest, ADelayedRequestSucceedsBeforeOrAfterItsBodyIsRead) {
  PublishPrefix();
  LimitBucket(Limits(8, 0));
  const double before = DelaySeconds();
  for (int i = 0; i < 9; ++i) owner_.Put(path_ + "/open/b", "text").Must();
  EXPECT_THAT(DeleteInBatch("open/b").Must().body, HasSubstr("<Deleted>"));
  EXPECT_NEAR(DelaySeconds() - before, 0.125 + 0.25, 1e-6);
}

TEST_F(RateLimitsTest, UploadsAndDownloadsArePacedAndArriveWhole) {
  std::string content;
  while (content.size() <= KiB(105)) content += std::to_string(content.size());
  LimitBucket(Limits(0, KiB(100)));
  double before = DelaySeconds();
  owner_.Put(path_ + "/b", content).Must();
  EXPECT_GT(DelaySeconds() - before, 0.049);
  clock_.Refill();
  before = DelaySeconds();
  EXPECT_TRUE(owner_.Get(path_ + "/b").body == content);
  EXPECT_GT(DelaySeconds() - before, 0.049);
}

TEST_F(RateLimitsTest, CopiesKeepToTheBandwidth) {
  owner_.Put(path_ + "/large", std::string(KiB(3), 'x')).Must();
  LimitUser(Limits(0, KiB(1)));
  Copy(owner_, path_ + "/large", path_ + "/b").Must();
  EXPECT_EQ(Copy(owner_, path_ + "/large", path_ + "/c").code, "SlowDown");
  EXPECT_EQ(root_.Head(path_ + "/c").status, 404);
}

TEST_F(RateLimitsTest, OnlyTheirOwnAdminActionsChangeLimits) {
  const auto expect = [&](const Json& actions, const std::string& bucket, int for_user,
                          int for_bucket) {
    const Json statement = {
        {"Effect", "Allow"}, {"Action", actions}, {"Resource", "arn:aws:s3:::" + bucket}};
    store_->Admin("SetPolicy",
                  {{"user", name_}, {"policy", Json{{"Statement", statement}}.dump()}});
    const Json none = Limits(0, 0);
    EXPECT_EQ(owner_.Admin("SetUserLimits", {{"name", name_}, {"limits", none}}).status, for_user);
    EXPECT_EQ(owner_.Admin("SetBucketLimits", {{"bucket", name_}, {"limits", none}}).status,
              for_bucket);
    EXPECT_EQ(owner_.Admin("SetBucketLimits", {{"bucket", "other"}, {"limits", none}}).status, 403);
  };
  expect("*", name_, 403, 403);
  expect("admin:SetUserLimits", name_, 403, 403);
  expect("admin:SetUserLimits", "*", 200, 403);
  expect("admin:SetBucketLimits", name_, 403, 200);
}

TEST_F(RateLimitsTest, AChangeKeepsTheOtherLimitAndABadOneKeepsBoth) {
  LimitUser(Limits(7, 0));
  LimitBucket(Limits(7, 0));
  for (const Json& bad : {Json::object(), Limits(1, 1023), Limits(1, TiB(2)), Limits(TiB(1), 0)}) {
    EXPECT_EQ(root_.Admin("SetUserLimits", {{"name", name_}, {"limits", bad}}).status, 400);
    EXPECT_EQ(root_.Admin("SetBucketLimits", {{"bucket", name_}, {"limits", bad}}).status, 400);
  }
  EXPECT_EQ(LimitUser({{"bytes_per_second", 4096}}), Limits(7, 4096));
  EXPECT_EQ(LimitBucket({{"bytes_per_second", 4096}}), Limits(7, 4096));
}

TEST_F(RateLimitsTest, RecordsOfLevel12OpenAndKeepOnlyLimitsThatAreSet) {
  const std::map<std::string, std::string> fixtures = {
      {".ballast/s3/users/" + name_,
       R"({"bytes_per_second":4096,"created_unix_ms":1,"creates_buckets":false,"display_name":"a",)"
       R"("email":"","needs_level":12,"policy":"","requests_per_second":7})"},
      {".ballast/s3/buckets/" + name_,
       R"({"bytes_per_second":4096,"created_unix_ms":1,"needs_level":12,"requests_per_second":7})"}};
  const std::string envelope = "ballast-record 12\n";
  for (const auto& [key, body] : fixtures) {
    ASSERT_TRUE(store_->client().Put(key, *client::MakeStringSource(envelope + body), {}).ok());
  }
  EXPECT_EQ(LimitsOfUser(name_), Limits(7, 4096));
  EXPECT_EQ(store_->Admin("GetBucket", {{"bucket", name_}})["limits"], Limits(7, 4096));
  const auto expect_stored = [&](const Json& limits, const auto& matcher) {
    LimitUser(limits);
    LimitBucket(limits);
    for (const auto& [key, body] : fixtures) {
      EXPECT_THAT(client::FetchRecord(store_->client(), key, nullptr).value().bytes, matcher);
    }
  };
  expect_stored(Limits(8, 0), HasSubstr(R"("requests_per_second":8)"));
  expect_stored(Limits(0, 0), Not(HasSubstr("per_second")));
}

TEST_F(RateLimitsTest, AStandbyFollowsTheRemovalOfAUsersLimits) {
  for (const Json& limits : {Limits(7, 0), Json()}) {
    const Json user = {{"name", "received"}, {"limits", limits}};
    store_->Admin("ReceiveSettings",
                  {{"source", "other"}, {"identities", {{"users", Json::array({user})}}}});
    EXPECT_EQ(LimitsOfUser("received"), limits);
  }
}

}  // namespace
}  // namespace ballast::harness

// SPDX-License-Identifier: Apache-2.0
// Requests to a store whose only slot for transfers is taken by the test.
#include "s3/admission/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/metrics/samples.h"
#include "s3/endpoint.h"
#include "s3/router.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

class AdmissionTest : public testing::Test {
 protected:
  void Start(s3::AdmissionOptions admission = {}) {
    admission.requests_max = 1;
    store_.emplace(TestStoreOptions{.configure = [admission](s3::EndpointOptions& options) {
      options.admission = admission;
      options.website_domains = {"sites.test"};
    }});
    root_ = store_->Root();
    root_.Put("/load").Must();
    root_.Put("/load/large", large_, {{"x-amz-acl", "public-read"}}).Must();
    root_
        .Put("/load?website",
             "<WebsiteConfiguration><IndexDocument><Suffix>large</Suffix></IndexDocument>"
             "</WebsiteConfiguration>")
        .Must();
    slot_.emplace(store_->router().admission(), nullptr);
    ASSERT_TRUE(slot_->Enter({s3::Work::Kind::kUpload, large_.size()}).ok());
  }

  std::future<Reply> Queue(const std::function<Reply()>& send) {
    const uint64_t before = Queued();
    std::future<Reply> reply = std::async(std::launch::async, send);
    EXPECT_TRUE(Eventually([&] { return Queued() > before; }));
    return reply;
  }
  std::future<Reply> QueuePut(const Actor& actor, const std::string& target = "/load/new") {
    return Queue([=, this] { return actor.Put(target, large_); });
  }
  uint64_t Queued() { return store_->router().admission().counts().queued; }

  const std::string large_ = std::string(300'000, 'x');
  std::optional<TestStore> store_;
  Actor root_;
  std::optional<s3::AdmissionTicket> slot_;
};

TEST_F(AdmissionTest, EveryKindOfTransferWaitsAndSmallRequestsDoNot) {
  Start();
  root_.Put("/drop", "", {{"x-amz-acl", "public-read-write"}}).Must();
  const std::string part =
      "/load/parts?partNumber=1&uploadId=" + root_.Post("/load/parts?uploads").Xml("UploadId");
  const std::string field = "--b\r\nContent-Disposition: form-data; name=";
  const std::string form = absl::StrCat(field, "\"key\"\r\n\r\nform\r\n", field, "\"file\"\r\n\r\n",
                                        large_, "\r\n--b--\r\n");
  const Actor anybody = store_->Anonymous();
  const Headers source = {{"x-amz-copy-source", "/load/large"}};
  std::vector<std::future<Reply>> writes;
  writes.push_back(QueuePut(root_));
  writes.push_back(QueuePut(root_, part));
  writes.push_back(Queue([&] { return root_.Put("/load/copy", "", source); }));
  writes.push_back(Queue([&] { return root_.Put(part, "", source); }));
  writes.push_back(Queue([&] {
    return anybody.Post("/drop", form, {{"content-type", "multipart/form-data; boundary=b"}});
  }));
  auto download = Queue([&] { return root_.Get("/load/large"); });
  auto page = Queue([&] { return anybody.Get("/", {{"host", "load.sites.test"}}); });

  root_.Put("/load/small", std::string(102'400, 'x')).Must();
  root_.Head("/load/large").Must();
  EXPECT_EQ(root_.Get("/load/large", {{"range", "bytes=0-2"}}).body, "xxx");
  EXPECT_EQ(anybody.Put("/load/denied", large_).code, "AccessDenied");
  EXPECT_EQ(Queued(), 7u);
  slot_.reset();
  for (auto& write : writes) EXPECT_EQ(write.get().code, "");
  EXPECT_TRUE(download.get().body == large_);
  EXPECT_TRUE(page.get().body == large_);
  EXPECT_EQ(store_->router().admission().counts().in_flight, 0u);
}

TEST_F(AdmissionTest, ChangesDuringTheWaitApply) {
  Start();
  const Actor revoked = store_->AddKey();
  root_.Put("/deleted").Must();
  auto upload = QueuePut(revoked);
  auto download = Queue([&] { return revoked.Get("/load/large"); });
  auto homeless = QueuePut(root_, "/deleted/key");
  auto versioned = QueuePut(root_);
  auto replaced = Queue([&] { return root_.Get("/load/large"); });
  root_.Admin("RemoveKey", {{"id", revoked.key_id}}).Must();
  root_.Delete("/deleted").Must();
  root_.Put("/load/large", "newer").Must();
  root_
      .Put("/load?versioning",
           "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      .Must();
  slot_.reset();
  EXPECT_EQ(upload.get().code, "InvalidAccessKeyId");
  EXPECT_EQ(download.get().code, "InvalidAccessKeyId");
  EXPECT_EQ(homeless.get().code, "NoSuchBucket");
  EXPECT_NE(versioned.get().Header("x-amz-version-id"), "");
  EXPECT_TRUE(replaced.get().body == "newer");
}

TEST_F(AdmissionTest, SessionsShareThePlacesOfTheirKeyAndAStopEmptiesTheQueue) {
  Start({.queued_max = 2});
  const Reply issued = root_
                           .Post("/", "Action=AssumeRole&Version=2011-06-15",
                                 {{"content-type", "application/x-www-form-urlencoded"}})
                           .Must();
  const Actor session{&*store_, issued.Xml("AccessKeyId"), issued.Xml("SecretAccessKey"),
                      issued.Xml("SessionToken")};
  const Actor other = store_->AddKey();
  auto first = QueuePut(root_);
  auto second = QueuePut(root_);
  EXPECT_THAT(session.Put("/load/new", large_).body, testing::HasSubstr("too many requests"));
  auto third = std::async(std::launch::async, [&] { return other.Put("/load/new", large_); });
  EXPECT_THAT(second.get().body, testing::HasSubstr("too many requests"));
  store_->endpoint().StopQueueing();
  EXPECT_THAT(first.get().body, testing::HasSubstr("stopping"));
  EXPECT_THAT(third.get().body, testing::HasSubstr("stopping"));
}

TEST_F(AdmissionTest, DeadlineRefusesAndIsReportedWhileHealthAndAdminRespond) {
  Start({.deadline = absl::Milliseconds(1)});
  s3::AdmissionTicket small(store_->router().admission(), nullptr);
  ASSERT_TRUE(small.Enter({}).ok());
  const Reply refused = root_.Put("/load/new", large_);
  EXPECT_EQ(refused.code, "SlowDown");
  EXPECT_EQ(refused.Header("retry-after"), "1");
  EXPECT_EQ(root_.Get("/load?location").code, "SlowDown");
  EXPECT_EQ(root_.Get("/load").status, 200);
  s3::AdmissionTicket listing(store_->router().admission(), nullptr);
  ASSERT_TRUE(listing.Enter(s3::ListingWork()).ok());
  EXPECT_EQ(root_.Get("/load").code, "SlowDown");
  const std::string padded = std::string(s3::kSmallBodyBytesMax, ' ') + "{}";
  EXPECT_EQ(root_.Post("/.ballast/admin/v1/ListUsers", padded).status, 503);
  EXPECT_EQ(store_->Anonymous().Get("/minio/health/live").status, 200);
  EXPECT_TRUE(Eventually([&] {
    return root_.Admin("GetStatus").Must().body.find("OVERLOADED") != std::string::npos;
  }));
}

TEST(AdmissionTicketTest, WaiterLeavesWhenItsClientHasGone) {
  s3::Admission admission({.requests_max = 1}, /*threads_max=*/64);
  s3::AdmissionTicket running(admission, nullptr);
  ASSERT_TRUE(running.Enter({}).ok());
  s3::AdmissionTicket waiting(admission, [] { return true; });
  EXPECT_EQ(waiting.Enter({}).message(), "the client has closed the connection");
  EXPECT_EQ(admission.counts().queued, 0u);
}

TEST(AdmissionTicketTest, MetricsShowTheConfiguredLimitAndAPauseWithoutWaiters) {
  s3::Admission admission({.requests_max = 2}, /*threads_max=*/64);
  const auto by_lane = [&admission](const std::string& name) {
    metrics::Samples samples;
    admission.Collect(samples);
    std::vector<double> values;
    for (const auto& family : samples.families()) {
      if (family.name != "ballast_s3_admission_" + name) continue;
      for (const auto& metric : family.metric) values.push_back(metric.gauge.value);
    }
    return values;
  };
  EXPECT_THAT(by_lane("limit"), testing::ElementsAre(2.0, 2.0, 2.0));
  s3::AdmissionTicket ticket(admission, nullptr);
  ASSERT_TRUE(ticket.Enter({}).ok());
  EXPECT_THAT(by_lane("in_flight"), testing::ElementsAre(1.0, 0.0, 0.0));
  ticket.OnClientWait();
  EXPECT_TRUE(Eventually([&] { return by_lane("in_flight").at(0) < 1; }));
  EXPECT_THAT(by_lane("paused"), testing::ElementsAre(1.0, 0.0, 0.0));
}

}  // namespace
}  // namespace ballast::harness

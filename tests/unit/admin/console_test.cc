// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "admin/console/login_table.h"
#include "admin/console/logins.h"
#include "admin/console/object_headers.h"
#include "catalog/protocol/s3_error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "s3/auth/signature_v4.h"
#include "s3/observe/request_metrics.h"

namespace ballast::s3::console {
namespace {

constexpr SteadyTime kStart = SteadyTime::FromOrigin(absl::Hours(1));

int AttemptsAllowed(LoginLimiter& limiter, const std::string& peer, SteadyTime now) {
  int count = 0;
  while (count < 100 && limiter.Attempt(peer, now) == absl::ZeroDuration()) ++count;
  return count;
}

TEST(LoginLimiterTest, AllowsABurstAndThenOneAttemptPerInterval) {
  LoginLimiter limiter;
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.1:1", kStart), 10);
  EXPECT_EQ(limiter.Attempt("192.0.2.1:2", kStart + absl::Seconds(10)), absl::Seconds(20));
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.1:3", kStart + absl::Seconds(30)), 1);
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.1:4", kStart + absl::Hours(9)), 10);
}

TEST(LoginLimiterTest, ASuccessfulLoginDoesNotForgiveFailures) {
  LoginLimiter limiter;
  for (int i = 0; i < 8; ++i) limiter.Attempt("192.0.2.1:1", kStart);
  limiter.Refund("192.0.2.1:1");
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.1:1", kStart), 3);
}

TEST(LoginLimiterTest, AnIpv6NetworkIsOneAddressButMappedIpv4AddressesAreNot) {
  LoginLimiter limiter;
  EXPECT_EQ(AttemptsAllowed(limiter, "[2001:db8::1]:1", kStart), 10);
  EXPECT_EQ(AttemptsAllowed(limiter, "[2001:db8::2]:1", kStart), 0);
  EXPECT_EQ(AttemptsAllowed(limiter, "[2001:db8:0:1::1]:1", kStart), 10);
  EXPECT_EQ(AttemptsAllowed(limiter, "[::ffff:192.0.2.1]:1", kStart), 10);
  EXPECT_EQ(AttemptsAllowed(limiter, "[::ffff:192.0.2.2]:1", kStart), 10);
}

TEST(LoginLimiterTest, AddressesBeyondTheTableShareOneLimit) {
  LoginLimiter limiter;
  for (size_t i = 0; i < LoginLimiter::kAddressesMax; ++i) {
    limiter.Attempt(absl::StrCat("10.0.", i / 256, ".", i % 256, ":1"), kStart);
  }
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.1:1", kStart), 10);
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.2:1", kStart), 0);
  EXPECT_EQ(AttemptsAllowed(limiter, "192.0.2.2:1", kStart + absl::Minutes(1)), 10);
}

TEST(LoginTableTest, ALoginExpires) {
  LoginTable table;
  table.Add("cookie", {"key", "hash", "csrf"}, kStart);
  EXPECT_TRUE(table.Find("cookie", kStart + absl::Hours(11)).has_value());
  EXPECT_FALSE(table.Find("cookie", kStart + absl::Hours(12)).has_value());
}

TEST(LoginTableTest, AKeyDisplacesOnlyItsOwnOldestLogins) {
  LoginTable table;
  table.Add("other", {"other key", "", ""}, kStart);
  for (size_t i = 0; i <= LoginTable::kLoginsPerKeyMax; ++i) {
    table.Add(absl::StrCat(i), {"key", "", ""}, kStart + absl::Seconds(i + 1));
  }
  const SteadyTime now = kStart + absl::Hours(1);
  EXPECT_TRUE(table.Find("other", now).has_value());
  EXPECT_FALSE(table.Find("0", now).has_value());
  EXPECT_TRUE(table.Find("1", now).has_value());
}

TEST(LoginTableTest, TheKeysOfAnOpenIdUserShareOneLimit) {
  LoginTable table;
  for (size_t i = 0; i <= LoginTable::kLoginsPerKeyMax; ++i) {
    Login login{absl::StrCat("key", i), "", ""};
    login.last_principal.account = "user";
    login.openid_name = "ann";
    table.Add(absl::StrCat(i), login, kStart + absl::Seconds(i));
  }
  EXPECT_FALSE(table.Find("0", kStart + absl::Hours(1)).has_value());
  EXPECT_TRUE(table.Find("1", kStart + absl::Hours(1)).has_value());
}

TEST(ShareLinkTest, HasTheFormThatBrowsersSendUnchanged) {
  ShareLink link;
  link.s3_url = "https://S3.Example.com:443";
  link.bucket = "files";
  link.key = "a/../b c";
  EXPECT_THAT(PresignedUrl(link),
              ::testing::StartsWith("https://s3.example.com/files/a%2F..%2Fb%20c?"));
}

TEST(TrafficHistoryTest, ReportsFinishedIntervalsAndForgetsOldOnes) {
  const absl::Time start = absl::FromUnixSeconds(1'000'000);
  TrafficHistory history;
  RequestRecord record;
  record.begun = start;
  record.sent_bytes = 10;
  for (int ms = 1; ms <= 100; ++ms) {
    record.elapsed = absl::Milliseconds(ms);
    record.http_status = ms == 1 ? 503 : 404;
    history.OnRequest(record);
  }
  record.operation = "Health";
  history.OnRequest(record);
  EXPECT_EQ(history.Samples(start + absl::Seconds(4)).back().totals.requests, 0);
  const TrafficHistory::Sample sample = history.Samples(start + absl::Seconds(5)).back();
  EXPECT_EQ(sample.totals.requests, 100);
  EXPECT_EQ(sample.totals.errors, 1);
  EXPECT_EQ(sample.totals.sent_bytes, 1000);
  EXPECT_NEAR(sample.p50_ms.value_or(0), 50, 5);
  EXPECT_NEAR(sample.p99_ms.value_or(0), 99, 9.9);
  for (const TrafficHistory::Sample& later : history.Samples(start + absl::Minutes(20))) {
    EXPECT_EQ(later.totals.requests, 0);
  }
}

}  // namespace
}  // namespace ballast::s3::console

// SPDX-License-Identifier: Apache-2.0
#include <numeric>
#include <thread>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "admin/usage/report.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/usage/ledger.h"
#include "client/client.h"
#include "common/base/rng.h"
#include "common/metrics/samples.h"
#include "common/types/objects/key.h"
#include "s3/endpoint.h"
#include "s3/observe/usage_meter.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using usage::kDaily;
using usage::Record;
using v1::admin::ReportUsageRequest;
using Counts = std::map<std::string, int64_t>;

usage::Writer BatchOf(uint64_t id, uint64_t batch) {
  usage::Writer writer;
  writer.set_id(id);
  writer.set_batch(batch);
  return writer;
}

usage::Rows Requests(const std::string& name, uint64_t count) {
  usage::Rows rows;
  usage::RowOf(rows, name, "u").mutable_traffic()->set_requests(count);
  return rows;
}

TEST(UsageRowsTest, ARecordHasTheDocumentedBytes) {
  Record record;
  ASSERT_TRUE(usage::ApplyBatch(BatchOf(7, 1), Requests("b", 3), record));
  EXPECT_EQ(absl::BytesToHexString(client::DecodeEnvelope(*usage::EncodeRecord(record))->body),
            "0a0a0a01621201751a020803120b0907000000000000001001");
}

TEST(UsageRowsTest, TheWritersOfARecordAreBounded) {
  Record record;
  for (uint64_t id = 1; id <= 2500; ++id) usage::ApplyBatch(BatchOf(id, 1), {}, record);
  EXPECT_EQ(record.writers_size(), 2000);
  EXPECT_FALSE(usage::ApplyBatch(BatchOf(501, 1), {}, record));
}

// Row i has i + 1 requests. The names are as long and as random as those of buckets can be.
Record EncodedRows(uint64_t count) {
  Rng rng(1);
  Record record;
  for (uint64_t i = 0; i < count; ++i) {
    usage::Row& row = *record.add_rows();
    while (row.name().size() < 63) {
      row.mutable_name()->push_back("abcdefghijklmnopqrstuvwxyz0123456789"[rng.Below(36)]);
    }
    row.set_owner(absl::StrCat("user-", rng.Below(1000)));
    row.mutable_traffic()->set_requests(i + 1);
    row.mutable_traffic()->set_received_bytes(i << 30 | rng.Below(1 << 29));
    row.mutable_traffic()->set_sent_bytes(i << 30 | rng.Below(1 << 29));
  }
  const std::string stored = usage::EncodeRecord(record).value();
  EXPECT_LE(stored.size(), kInlineRecordBytesMax);
  EXPECT_TRUE(record.ParseFromString(client::DecodeEnvelope(stored)->body));
  return record;
}

TEST(UsageRowsTest, TenThousandBucketsFitAndFurtherSmallOnesAreSummed) {
  EXPECT_EQ(EncodedRows(10'000).rows_size(), 10'000);
  const Record record = EncodedRows(30'000);
  ASSERT_EQ(record.rows(0).name(), "*");
  uint64_t sum = 0;
  for (const usage::Row& row : record.rows()) {
    sum += row.traffic().requests();
    ASSERT_GT(row.traffic().requests(), 10'000);
  }
  EXPECT_EQ(sum, 30'000 * 30'001 / 2);
}

TEST(UsageRowsTest, AClockThatIsSetForwardLeavesAFullHistory) {
  std::vector<int64_t> days(410);
  std::iota(days.begin(), days.end(), 1000);
  EXPECT_EQ(usage::CountExpired(kDaily, days, kDaily.BeginOf(1409)), 9);
  EXPECT_EQ(usage::CountExpired(kDaily, days, kDaily.BeginOf(9000)), 9);
  EXPECT_EQ(usage::CountExpired(kDaily, days, kDaily.BeginOf(1402)), 2);
  EXPECT_EQ(usage::CountExpired(kDaily, {1, 2}, kDaily.BeginOf(9000)), 0);
}

TEST(UsageRowsTest, StandardHasTheBytesThatNoOtherClassHas) {
  v1::BucketUsage sizes;
  sizes.set_object_bytes(100);
  sizes.set_noncurrent_bytes(20);
  sizes.set_upload_bytes(3);
  EXPECT_EQ(usage::BytesByClass(sizes), (std::vector<uint64_t>{123}));
  for (const uint64_t bytes : {0, 0, 50, 0}) sizes.add_class_bytes(bytes);
  EXPECT_EQ(usage::BytesByClass(sizes), (std::vector<uint64_t>{73, 0, 50}));
}

TEST(UsageReportTest, ARangeHasHoursForAWeekAndDaysBeyond) {
  const absl::Time now = kDaily.BeginOf(1000) + absl::Minutes(90);
  const auto plan = [now](absl::Duration age, const std::string& interval = "") {
    ReportUsageRequest request;
    request.set_since_unix_ms(absl::ToUnixMillis(now - age));
    request.set_interval(interval);
    const absl::StatusOr<usage::Range> range = usage::PlanRange(request, now);
    return range.ok() ? absl::StrCat(range->last - range->first + 1, " ", range->resolution.name)
                      : "refused";
  };
  EXPECT_EQ(plan(absl::ZeroDuration()), "1 hour");
  EXPECT_EQ(plan(absl::Hours(7 * 24)), "169 hour");
  EXPECT_EQ(plan(absl::Hours(8 * 24)), "9 day");
  EXPECT_EQ(plan(absl::Hours(8 * 24), "hour"), "170 hour");
  EXPECT_EQ(plan(absl::Hours(900 * 24)), "401 day");
  EXPECT_EQ(plan(absl::Hours(1), "day"), "1 day");
  EXPECT_EQ(plan(absl::Hours(1), "week"), "refused");
  EXPECT_EQ(plan(-absl::Hours(1)), "refused");
}

TEST(UsageReportTest, ABucketThatPrecedesTheFirstMeasurementGrewOnlyIfItIsNew) {
  std::vector<s3::Bucket> buckets(2);
  buckets[0].name = "new";
  buckets[0].created_unix_ms = 11 * kDaily.interval_ms;
  buckets[1].name = "old";
  Record record;
  for (const s3::Bucket& bucket : buckets) {
    record.add_rows()->set_name(bucket.name);
    record.mutable_rows()->rbegin()->add_class_bytes(5);
  }
  usage::ReportBuilder builder(ReportUsageRequest(), {kDaily, 10, 12}, std::nullopt, buckets);
  builder.AddStored(12, record);
  const v1::admin::UsageReport report = std::move(builder).Finish();
  EXPECT_EQ(report.rows(0).growth_bytes(), 5);
  EXPECT_EQ(report.rows(1).growth_bytes(), 0);
}

TEST(UsageReportTest, GrowthAndAverageFollowTheMeasurements) {
  const auto measured = [](const std::map<std::string, std::vector<uint64_t>>& buckets) {
    Record record;
    for (const auto& [name, classes] : buckets) {
      record.add_rows()->set_name(name);
      record.mutable_rows()->rbegin()->mutable_class_bytes()->Add(classes.begin(), classes.end());
    }
    return record;
  };
  usage::ReportBuilder builder(ReportUsageRequest(), {kDaily, 10, 12}, std::nullopt, {});
  builder.AddStored(10, measured({{"gone", {8}}, {"grows", {100}}}));
  builder.AddStored(11, measured({{"gone", {8}}, {"grows", {200}}}));
  builder.AddStored(13, measured({{"grows", {100, 0, 300}}, {"new", {6}}}));
  const v1::admin::UsageReport report = std::move(builder).Finish();
  std::vector<std::string> rows;
  for (const v1::admin::UsageRow& row : report.rows()) {
    rows.push_back(absl::StrCat(row.name(), " ", row.stored_bytes(), " ", row.growth_bytes(), " ",
                                row.average_stored_bytes()));
  }
  ASSERT_EQ(rows, (Strings{"gone 0 -8 4", "grows 400 300 300", "new 6 6 3"}));
  ASSERT_EQ(report.rows(1).classes_size(), 2);
  EXPECT_EQ(report.rows(1).classes(1).storage_class(), "STANDARD_IA");
  EXPECT_EQ(report.intervals(0).stored_bytes(), 208);
  EXPECT_FALSE(report.intervals(1).has_stored_bytes());
  EXPECT_EQ(report.intervals(2).stored_bytes(), 406);
}

class UsageTest : public ::testing::Test {
 protected:
  // A stop stores all counts.
  void Restart() {
    store_.Stop();
    store_.Start();
  }
  Actor AddOwner(const std::string& name) {
    store_.Admin("CreateUser", {{"name", name}, {"create_buckets", true}});
    return store_.AddKey({{"user", name}});
  }
  usage::Ledger ledger() { return {store_.client(), nullptr}; }

  // The value at `path` of each row.
  static Counts Report(const Actor& actor, const Json& request = Json::object(),
                       const std::string& path = "/traffic/requests") {
    const Json report = actor.Admin("ReportUsage", request).json();
    Counts counts;
    for (const Json& row : report["rows"]) counts[row["name"]] = row[Json::json_pointer(path)];
    return counts;
  }

  TestStore store_;
  const Actor root_ = store_.Root();
  const Json by_user_ = {{"by", "user"}};
  const Json by_key_ = {{"by", "key"}};
};

TEST_F(UsageTest, RequestsCountForTheirBucketUserAndKey) {
  const Actor alice = AddOwner("alice");
  alice.Put("/photos").Must();
  alice.Put("/photos/a", std::string(1000, 'a')).Must();
  root_.Get("/photos/a").Must();
  const Reply denied = store_.Anonymous().Get("/photos/a");
  store_.Anonymous().Get("/minio/health/live").Must();
  Restart();
  root_.Get("/photos/a").Must();
  store_.endpoint().usage_meter()->Wake();
  ASSERT_TRUE(Eventually([&] { return Report(root_, by_key_)[root_.key_id] == 2; }));

  const Json row = root_.Admin("ReportUsage").json()["rows"][0];
  EXPECT_EQ(row["user"], "alice");
  EXPECT_EQ(row["traffic"], (Json{{"requests", 4},
                                  {"client_errors", 1},
                                  {"server_errors", 0},
                                  {"received_bytes", 1000},
                                  {"sent_bytes", 2000 + denied.body.size()}}));
  EXPECT_EQ(row["classes"], Json::array({{{"storage_class", "STANDARD"}, {"size_bytes", 1000}}}));
  EXPECT_EQ(Report(root_, by_user_), (Counts{{"", 1}, {"alice", 2}, {"ballast", 2}}));
  EXPECT_EQ(Report(root_, by_user_, "/stored_bytes"),
            (Counts{{"", 0}, {"alice", 1000}, {"ballast", 0}}));
  EXPECT_EQ(Report(root_, by_key_), (Counts{{"", 1}, {alice.key_id, 2}, {root_.key_id, 2}}));
  const Json in_hours = {{"by", "user"}, {"interval", "hour"}, {"name", "alice"}};
  EXPECT_EQ(Report(root_, in_hours), (Counts{{"alice", 2}}));
}

TEST_F(UsageTest, InventedNamesAndSessionsAddNoRows) {
  const Actor alice = AddOwner("alice");
  for (int i = 0; i < 3; ++i) {
    const std::string name = absl::StrCat("invented-", i);
    EXPECT_EQ(SessionOf(alice).Get("/" + name + "/k").code, "NoSuchBucket");
    EXPECT_EQ(store_.As(name, "secret").Get("/" + name).code, "InvalidAccessKeyId");
    EXPECT_EQ(store_.Anonymous().Put("/" + name).code, "AccessDenied");
  }
  EXPECT_EQ(metrics::RenderText().find("invented"), std::string::npos);
  Restart();
  EXPECT_EQ(Report(root_), Counts());
  EXPECT_EQ(Report(root_, by_key_), (Counts{{"", 6}, {alice.key_id, 6}}));
}

TEST_F(UsageTest, AUserSeesOnlyItsOwnEvenIfANameIsUsedAgain) {
  const Actor alice = AddOwner("alice");
  const Actor bob = AddOwner("bob");
  alice.Put("/shared").Must();
  alice.Get("/shared").Must();
  alice.Delete("/shared").Must();
  bob.Put("/shared").Must();
  bob.Put("/shared/k", "12345").Must();
  bob.Put("/shared?tagging", kTagging).Must();
  bob.Get("/shared").Must();
  root_.Put("/secret").Must();
  Restart();
  EXPECT_EQ(Report(root_), (Counts{{"secret", 0}, {"shared", 5}}));
  EXPECT_EQ(Report(alice), (Counts{{"shared", 2}}));
  EXPECT_EQ(Report(alice, Json::object(), "/stored_bytes"), (Counts{{"shared", 0}}));
  EXPECT_EQ(Report(alice, {{"by", "tag"}}), (Counts{{"", 2}}));
  EXPECT_EQ(Report(bob, {{"by", "tag"}}), (Counts{{"a=b", 3}}));
  EXPECT_EQ(Report(alice, by_user_), (Counts{{"alice", 3}}));
  EXPECT_EQ(Report(SessionOf(bob), by_key_).count(alice.key_id), 0);
  const Json report = alice.Admin("ReportUsage", {{"name", "secret"}}).json();
  EXPECT_EQ(report["own_only"], true);
  EXPECT_EQ(report["rows"], Json::array());
  EXPECT_EQ(report["intervals"].back()["stored_bytes"], 0);

  const Actor limited = store_.AddKey({{"user", "bob"}, {"buckets", Json::array({"other"})}});
  EXPECT_EQ(limited.Admin("ReportUsage").code, "PERMISSION_DENIED");
  const auto policy = [](const std::string& effect) {
    return PolicyOf({Json{{"Effect", effect}, {"Action", "admin:DataUsageInfo"}}});
  };
  EXPECT_EQ(store_.AddUser("denied", policy("Deny")).Admin("ReportUsage").code,
            "PERMISSION_DENIED");
  EXPECT_EQ(Report(store_.AddUser("auditor", policy("Allow"))), Report(root_));

  store_.Admin("RemoveKey", {{"id", alice.key_id}});
  store_.Admin("RemoveUser", {{"name", "alice"}});
  EXPECT_EQ(Report(AddOwner("alice"), by_user_), Counts());
}

TEST_F(UsageTest, ATagHasTheSumOfItsBuckets) {
  const std::string tags =
      "<Tagging><TagSet><Tag><Key>team</Key><Value>web</Value></Tag>"
      "<Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
  for (const std::string bucket : {"/one", "/two", "/three"}) {
    root_.Put(bucket).Must();
    root_.Put(bucket + "/k", bucket).Must();
    root_.Put(bucket + "?tagging", bucket == "/three" ? kTagging : tags).Must();
  }
  EXPECT_EQ(Report(root_, {{"by", "tag"}}, "/stored_bytes"),
            (Counts{{"a=b", 14}, {"team=web", 8}}));
  EXPECT_EQ(Report(root_, {{"by", "tag"}, {"tag", "team"}}, "/stored_bytes"),
            (Counts{{"", 6}, {"team=web", 8}}));
  EXPECT_EQ(root_.Admin("ReportUsage", {{"by", "tag"}}).json()["intervals"].back()["stored_bytes"],
            14);
}

TEST_F(UsageTest, ConcurrentAndRepeatedBatchesCountOnce) {
  const absl::Time now = absl::Now();
  std::vector<std::thread> writers;
  for (uint64_t id = 1; id <= 4; ++id) {
    writers.emplace_back([&, id] {
      for (const uint64_t batch : {1, 1, 2, 3, 3, 2, 4, 5}) {
        EXPECT_TRUE(
            ledger().Add(usage::kBucketSeries, now, BatchOf(id, batch), Requests("b", 1)).ok());
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  EXPECT_EQ(Report(root_, {{"interval", "hour"}}), (Counts{{"b", 20}}));
  EXPECT_EQ(Report(root_, {{"interval", "day"}}), (Counts{{"b", 20}}));
}

TEST_F(UsageTest, ABatchThatWasStoredInPartIsCompletedOnce) {
  // The day's record of keys, which is written last, cannot be read or replaced.
  const std::string key = absl::StrCat(".ballast/usage_ledger/day/keys/",
                                       absl::Dec(kDaily.IntervalAt(absl::Now()), absl::kZeroPad8));
  const client::Records records(store_.client());
  ASSERT_TRUE(records.Store(key, "ballast-record 9999\n", std::nullopt).ok());
  root_.Put("/photos").Must();
  root_.Get("/photos").Must();
  store_.endpoint().usage_meter()->Wake();
  ASSERT_TRUE(Eventually([&] { return Report(root_)["photos"] == 1; }));
  EXPECT_EQ(root_.Admin("ReportUsage", by_key_).json()["unreadable_records"], 1);
  EXPECT_EQ(root_.Admin("GetStatus").Must().body.find("RECORD_UNREADABLE"), std::string::npos);
  root_.Get("/photos").Must();
  ASSERT_TRUE(records.Remove(key).ok());
  Restart();
  EXPECT_EQ(Report(root_), (Counts{{"photos", 2}}));
  EXPECT_EQ(Report(root_, by_key_), (Counts{{root_.key_id, 3}}));
}

TEST_F(UsageTest, HoursExpireAfterAWeekAndTheirDaysRemain) {
  root_.Put("/photos").Must();
  const absl::Time now = absl::Now();
  for (int age = 200; age >= 0; --age) {
    if (age == 100) root_.Put("/photos/k", "12345").Must();
    const absl::Time time = now - absl::Hours(age);
    ASSERT_TRUE(
        ledger().Add(usage::kBucketSeries, time, BatchOf(1, 201 - age), Requests("old", 1)).ok());
    ASSERT_TRUE(ledger().BeginHour(time).ok());
  }
  EXPECT_EQ(client::Records(store_.client(), "usage_ledger/hour/buckets").List()->size(), 170);
  EXPECT_LE(client::Records(store_.client(), "usage_ledger/hour/stored").List()->size(), 172);
  EXPECT_EQ(Report(root_)["old"], 201);
  EXPECT_EQ(Report(root_, Json::object(), "/growth_bytes")["photos"], 5);
  const Json past = {{"since_unix_ms", absl::ToUnixMillis(now - absl::Hours(150))},
                     {"until_unix_ms", absl::ToUnixMillis(now - absl::Hours(141))}};
  EXPECT_EQ(Report(root_, past), (Counts{{"old", 10}, {"photos", 0}}));
  EXPECT_EQ(Report(root_, past, "/stored_bytes")["photos"], 0);
}

TEST_F(UsageTest, TheMetricsOfADeletedBucketEnd) {
  root_.Put("/short-lived").Must();
  root_.Put("/short-lived/k", "12345").Must();
  const std::string series = R"(ballast_bucket_received_bytes_total{bucket="short-lived"} 5)";
  EXPECT_NE(metrics::RenderText().find(series), std::string::npos);
  root_.Delete("/short-lived/k").Must();
  root_.Delete("/short-lived").Must();
  store_.endpoint().usage_meter()->Wake();
  EXPECT_TRUE(Eventually([&] { return metrics::RenderText().find(series) == std::string::npos; }));
}

}  // namespace
}  // namespace ballast::harness

// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "admin/minio/metrics_names.h"
#include "gtest/gtest.h"

namespace ballast::admin::minio {
namespace {

// From `mc admin prometheus generate` with MinIO's default credentials.
constexpr char kGenerated[] =
    "Bearer eyJhbGciOiJIUzUxMiIsInR5cCI6IkpXVCJ9."
    "eyJpc3MiOiJwcm9tZXRoZXVzIiwic3ViIjoibWluaW9hZG1pbiIsImV4cCI6NDk1MjM4Mjg2NX0."
    "m_GAQ_Be5p4Py1pUuCHgE1Rya4od2RSKo_cObBrGuBYoE_ziMWMeZploLLUBartt-jbkv-AUMUxc19SU6qnOpg";
constexpr absl::Time kNow = absl::FromUnixSeconds(2000);

bool Parses(absl::string_view header, absl::string_view claims) {
  return MetricsToken::Parse(absl::StrCat("Bearer ", absl::WebSafeBase64Escape(header), ".",
                                          absl::WebSafeBase64Escape(claims), "."),
                             kNow)
      .has_value();
}

TEST(MetricsTokenTest, OnlyTheWholeTokenAndItsSecretVerify) {
  const auto token = MetricsToken::Parse(kGenerated, kNow);
  ASSERT_TRUE(token.has_value());
  EXPECT_EQ(token->access_key_id(), "minioadmin");
  EXPECT_TRUE(token->IsSignedWith("minioadmin"));
  EXPECT_FALSE(token->IsSignedWith("another"));
  for (std::string text = kGenerated; !text.empty();) {
    text.pop_back();
    const auto cut = MetricsToken::Parse(text, kNow);
    EXPECT_FALSE(cut.has_value() && cut->IsSignedWith("minioadmin")) << text;
  }
}

TEST(MetricsTokenTest, RefusesOtherAlgorithmsIssuersAndTimes) {
  constexpr char kHeader[] = R"({"alg":"HS512"})";
  constexpr char kClaims[] = R"({"iss":"prometheus","sub":"a","exp":2001})";
  EXPECT_TRUE(Parses(kHeader, kClaims));
  for (const char* header : {R"({"alg":"none"})", R"({"alg":1})", "[]", "{"}) {
    EXPECT_FALSE(Parses(header, kClaims)) << header;
  }
  for (const char* claims : {R"({"iss":"prometheus","sub":"a","exp":2000})",
                             R"({"iss":"prometheus","sub":"a","exp":-1})",
                             R"({"iss":"prometheus","sub":"a","nbf":2001})",
                             R"({"iss":"other","sub":"a"})", R"({"iss":"prometheus"})", "7"}) {
    EXPECT_FALSE(Parses(kHeader, claims)) << claims;
  }
}

using Series = std::map<std::string, double>;

Series Translate(const metrics::Samples& own, absl::string_view path) {
  const metrics::Samples samples = TranslateMetrics(own, FindMetricsPage(path).value(), "s");
  Series result;
  for (const auto& family : samples.families()) {
    for (const auto& series : family.metric) {
      std::string name = family.name;
      for (const auto& label : series.label) absl::StrAppend(&name, " ", label.value);
      result[name] = series.gauge.value + series.counter.value;
    }
  }
  return result;
}

TEST(MetricsNamesTest, SumsRequestsByBucketAndOperation) {
  metrics::Samples own;
  for (const char* code : {"ok", "4xx"}) {
    own.Counter("ballast_bucket_requests_total", "", 2,
                {{"bucket", "a"}, {"operation", "GetObject"}, {"code", code}});
  }
  own.Counter("ballast_bucket_sent_bytes_total", "", 7, {{"bucket", "b"}});
  EXPECT_EQ(Translate(own, "/minio/v2/metrics/bucket"),
            (Series{{"minio_bucket_requests_total a getobject s", 4},
                    {"minio_bucket_requests_4xx_errors_total a getobject s", 2},
                    {"minio_bucket_traffic_sent_bytes b s", 7}}));
  EXPECT_EQ(Translate(own, "/minio/metrics/v3/bucket/api/a"),
            (Series{{"minio_bucket_api_total a GetObject s s3", 4},
                    {"minio_bucket_api_4xx_errors_total a GetObject s s3", 2}}));
}

TEST(MetricsNamesTest, SumsRequestsByOperationWithoutHealthChecks) {
  metrics::Samples own;
  for (const char* operation : {"UploadPart", "Health"}) {
    for (const char* code : {"0", "200", "403", "404", "503"}) {
      own.Counter("ballast_s3_requests_total", "", 1, {{"operation", operation}, {"code", code}});
    }
  }
  EXPECT_EQ(Translate(own, "/minio/v2/metrics/node"),
            (Series{{"minio_s3_requests_total putobjectpart s", 5},
                    {"minio_s3_requests_errors_total putobjectpart s", 3},
                    {"minio_s3_requests_4xx_errors_total putobjectpart s", 2},
                    {"minio_s3_requests_5xx_errors_total putobjectpart s", 1}}));
  EXPECT_EQ(Translate(own, "/minio/metrics/v3/api/")["minio_api_requests_total PutObjectPart s s3"],
            5);
  EXPECT_TRUE(Translate(own, "/minio/metrics/v3/system").empty());
  EXPECT_FALSE(FindMetricsPage("/minio/metrics/v3/other").has_value());
}

TEST(MetricsNamesTest, UnknownUsageIsAbsentAndThatOfAnEmptyStoreIsZero) {
  metrics::Samples own;
  EXPECT_TRUE(Translate(own, "/minio/v2/metrics/cluster").empty());
  own.Gauge("ballast_buckets", "", 0);
  EXPECT_EQ(Translate(own, "/minio/v2/metrics/cluster").at("minio_cluster_usage_total_bytes s"), 0);
  EXPECT_TRUE(Translate(own, "/minio/v2/metrics/bucket").empty());
}

TEST(MetricsNamesTest, DerivesUsedSpaceAndOfflineDisks) {
  metrics::Samples own;
  own.Gauge("ballast_disk_capacity_bytes", "", 100, {{"disk", "a"}});
  own.Gauge("ballast_disk_available_bytes", "", 30, {{"disk", "a"}});
  own.Gauge("ballast_node_disk_up", "", 1, {{"disk", "a"}});
  own.Gauge("ballast_node_disk_up", "", 0, {{"disk", "b"}});
  Series node = Translate(own, "/minio/v2/metrics/node");
  EXPECT_EQ(node["minio_node_drive_used_bytes a s"], 70);
  EXPECT_EQ(node["minio_node_drive_offline_total s"], 1);
  EXPECT_EQ(node["minio_node_drive_total s"], 2);
}

}  // namespace
}  // namespace ballast::admin::minio

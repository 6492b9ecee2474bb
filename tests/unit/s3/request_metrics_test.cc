// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_metrics.h"

#include <gmock/gmock.h>

#include <thread>

#include "common/metrics/samples.h"

namespace ballast::s3 {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

RequestRecord Finished(absl::string_view operation, int status) {
  RequestRecord record;
  record.operation = operation;
  record.http_status = status;
  record.elapsed = absl::Milliseconds(3);
  record.sent_bytes = 10;
  return record;
}

TEST(RequestMetricsTest, CountsEveryRequestOfConcurrentThreads) {
  RequestMetrics observer({"GetObject", "PutObject"});
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (int i = 0; i < 1000; ++i) observer.OnRequest(Finished("GetObject", 200));
    });
  }
  for (std::thread& thread : threads) thread.join();
  const std::string text = metrics::RenderText();
  EXPECT_THAT(text, HasSubstr("requests_total{code=\"200\",operation=\"GetObject\"} 4000\n"));
  EXPECT_THAT(text, HasSubstr("sent_bytes_total{operation=\"GetObject\"} 40000\n"));
  EXPECT_THAT(text, HasSubstr("_bucket{operation=\"GetObject\",le=\"0.001\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("_bucket{operation=\"GetObject\",le=\"0.005\"} 4000\n"));
  EXPECT_THAT(text, Not(HasSubstr("PutObject")));
}

TEST(RequestMetricsTest, LabelsComeFromFixedSets) {
  RequestMetrics observer({"GetObject"});
  observer.OnRequest(Finished("Invented", 600));
  observer.OnRequest(Finished("Other", -1));
  RequestRecord login = Finished("ConsoleLogin", 200);
  login.administrative = true;
  observer.OnRequest(login);
  const std::string text = metrics::RenderText();
  EXPECT_THAT(text, HasSubstr("requests_total{code=\"0\",operation=\"Unknown\"} 2\n"));
  EXPECT_THAT(text, Not(HasSubstr("code=\"200\"")));
}

}  // namespace
}  // namespace ballast::s3

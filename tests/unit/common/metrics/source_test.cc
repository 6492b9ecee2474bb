// SPDX-License-Identifier: Apache-2.0

#include <gmock/gmock.h>
#include <prometheus/text_serializer.h>

#include <optional>

#include "absl/synchronization/notification.h"
#include "common/env/executor.h"
#include "common/metrics/samples.h"

namespace ballast::metrics {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string Scrape(absl::Duration timeout = absl::InfiniteDuration()) {
  return prometheus::TextSerializer().Serialize(CollectAll(timeout));
}

Source::Collect DiskGauge(const std::string& disk, int value) {
  return [=](Samples& samples) {
    samples.SetCommonLabels({{"disk", disk}});
    samples.Gauge("chunks", "Help.", value, {{"state", "ok"}});
  };
}

TEST(SourceTest, SourcesShareAMetricWhileTheyLive) {
  const auto executor = MakeThreadExecutor("test");
  const Source first(DiskGauge("a", 1));
  std::optional<Source> second(std::in_place, "disk", *executor, DiskGauge("b", 2));
  EXPECT_THAT(Scrape(), HasSubstr("# TYPE chunks gauge\n"
                                  "chunks{disk=\"a\",state=\"ok\"} 1\n"
                                  "chunks{disk=\"b\",state=\"ok\"} 2\n"));
  second.reset();
  EXPECT_THAT(Scrape(), Not(HasSubstr("disk=\"b\"")));
}

TEST(SourceTest, AStuckExecutorLosesOnlyItsOwnSamplesAndGetsOneTask) {
  absl::Notification released;
  int calls = 0;
  const auto executor = MakeThreadExecutor("test");
  const Source healthy(DiskGauge("a", 1));
  const Source stuck("disk", *executor,
                     [&](Samples& samples) { samples.Counter("calls_total", "Help.", ++calls); });
  executor->Post([&] { released.WaitForNotification(); });
  for (int i = 0; i < 3; ++i) {
    const std::string text = Scrape(absl::Milliseconds(1));
    EXPECT_THAT(text, HasSubstr("chunks{disk=\"a\""));
    EXPECT_THAT(text, HasSubstr("ballast_collector_success{collector=\"disk\"} 0\n"));
    EXPECT_THAT(text, Not(HasSubstr("calls_total")));
  }
  released.Notify();
  RunAndWait(*executor, [] {});
  const std::string text = Scrape();
  EXPECT_THAT(text, HasSubstr("calls_total 2\n"));
  EXPECT_THAT(text, HasSubstr("ballast_collector_success{collector=\"disk\"} 1\n"));
}

TEST(SourceTest, AQueuedCollectionDoesNotRunAfterItsSourceIsGone) {
  absl::Notification released;
  const auto executor = MakeThreadExecutor("test");
  executor->Post([&] { released.WaitForNotification(); });
  {
    const Source source("disk", *executor, [](Samples&) { ADD_FAILURE() << "it ran"; });
    Scrape(absl::ZeroDuration());
  }
  released.Notify();
  RunAndWait(*executor, [] {});
}

}  // namespace
}  // namespace ballast::metrics

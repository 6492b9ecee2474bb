// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/url.h"
#include "gtest/gtest.h"
#include "s3/events/delivery_round.h"
#include "s3/events/webhook_sender.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kAtOnce = absl::ZeroDuration();

// One event for each letter, which is its key.
std::vector<v1::Event> EventsOf(absl::string_view keys) {
  std::vector<v1::Event> events;
  for (const char key : keys) {
    events.emplace_back().set_key(std::string(1, key));
    events.back().set_sequence(events.size());
  }
  return events;
}

TEST(DeliveryRoundTest, AKeysEventsWaitForEachOther) {
  DeliveryRound round(EventsOf("aab"));
  const v1::Event* const first = round.Next(kAtOnce);
  EXPECT_EQ(round.Next(kAtOnce)->key(), "b");
  EXPECT_EQ(round.Next(kAtOnce), nullptr);
  round.OnResponse(*first, 204);
  EXPECT_EQ(round.Next(kAtOnce)->sequence(), 2u);
  EXPECT_EQ(round.delivered(), std::vector<const v1::Event*>{first});
}

TEST(DeliveryRoundTest, ARejectionHoldsBackOnlyItsKey) {
  for (const int status : {301, 400, 404, 500}) {
    DeliveryRound round(EventsOf("aab"));
    round.OnResponse(*round.Next(kAtOnce), status);
    EXPECT_EQ(round.Next(kAtOnce)->key(), "b");
    EXPECT_EQ(round.Next(kAtOnce), nullptr);
    EXPECT_TRUE(round.delivered().empty());
  }
}

TEST(DeliveryRoundTest, AnUnavailableReceiverEndsTheRound) {
  for (const int status : {0, 429, 502, 503, 504}) {
    DeliveryRound round(EventsOf("ab"));
    round.OnResponse(*round.Next(kAtOnce), status);
    EXPECT_EQ(round.Next(kAtOnce), nullptr) << status;
    EXPECT_TRUE(round.delivered().empty());
  }
}

TEST(DeliveryRoundTest, ARecordedFailureEndsTheRoundOnlyIfNoEventCanBeItsCause) {
  for (const int status : {0, 400, 429, 502, 503}) {
    DeliveryRound round(EventsOf("ab"), /*records_failures=*/true);
    round.StartAt(3);
    round.OnResponse(*round.Next(kAtOnce), status);
    EXPECT_EQ(round.failed().at(0)->key(), "b");
    const bool continues = status != 0 && status != 429;
    EXPECT_EQ(round.Next(kAtOnce) != nullptr, continues) << status;
    EXPECT_EQ(round.SetsFailuresAside(), continues) << status;
  }
}

TEST(DeliveryRoundTest, RequestsAreBoundedInNumberAndTime) {
  DeliveryRound round(EventsOf("abcdefghijk"));
  EXPECT_EQ(round.Next(DeliveryRound::kStartsWithin), nullptr);
  while (round.Next(kAtOnce) != nullptr) continue;
  EXPECT_EQ(round.in_flight(), DeliveryRound::kInFlightMax);
}

TEST(DeliveryRoundTest, TheOldestGoFirstAndAShardKeepsItsOrder) {
  std::vector<v1::Event> events = EventsOf("abc");
  events[0].set_unix_ms(30);
  events[1].set_unix_ms(10);
  events[2].set_unix_ms(20);
  events[2].set_shard(1);
  DeliveryRound round(events);
  std::string order;
  while (const v1::Event* event = round.Next(kAtOnce)) order += event->key();
  EXPECT_EQ(order, "cab");
}

TEST(DeliveryRoundTest, TheBackoffDoublesUpToALimit) {
  EXPECT_EQ(DeliveryBackoff(1), absl::Milliseconds(250));
  EXPECT_EQ(DeliveryBackoff(3), absl::Seconds(1));
  EXPECT_EQ(DeliveryBackoff(1000), absl::Seconds(30));
}

TEST(WebhookOriginTest, ShowsNoSecretAndAcceptsOnlyHttp) {
  EXPECT_EQ(*WebhookOrigin("https://user:secret@hook.test/secret?secret"), "https://hook.test:443");
  EXPECT_EQ(*WebhookOrigin("http://[::1]:8080"), "http://[::1]:8080");
  for (const char* url :
       {"", "hook.test", "ftp://hook.test", "http://", "http:///path", "http://hook.test/a b",
        "http://hook.test/\n", "http://hook.test:99999"}) {
    EXPECT_FALSE(WebhookOrigin(url).ok()) << url;
  }
}

TEST(UrlTest, OnlyTheHostThatARequestReachesCountsAsLoopback) {
  const auto is_loopback = [](const char* text) {
    return Url::Parse(text).value_or(Url()).IsLoopback();
  };
  for (const char* text : {"http://localhost", "http://127.0.0.2:9000/", "https://[::1]:9000"}) {
    EXPECT_TRUE(is_loopback(text)) << text;
  }
  for (const char* text : {"http://127.0.0.1.hook.test", "http://127.0.0.1:80@hook.test",
                           "http://localhost.hook.test", "http://[::2]", "localhost"}) {
    EXPECT_FALSE(is_loopback(text)) << text;
  }
}

std::string QueueXml(absl::string_view name, absl::string_view event, absl::string_view rule,
                     absl::string_view value) {
  return absl::StrCat("<QueueConfiguration><Queue>", EventTargetArn(name),
                      "</Queue><Event>s3:", event, "</Event><Filter><S3Key><FilterRule><Name>",
                      rule, "</Name><Value>", value,
                      "</Value></FilterRule></S3Key></Filter></QueueConfiguration>");
}

std::string VerdictOn(const std::string& queues) {
  const auto parsed = ParseNotifications(
      absl::StrCat("<NotificationConfiguration>", queues, "</NotificationConfiguration>"));
  return parsed.ok() ? "ok" : ErrorOf(parsed.status()).name;
}

TEST(NotificationRulesTest, RulesOverlapOnlyWithinAWebhookAndAType) {
  const std::string first = QueueXml("t", "ObjectCreated:*", "Prefix", "a/");
  EXPECT_EQ(VerdictOn(first + QueueXml("t", "ObjectCreated:Put", "prefix", "a/b")),
            "InvalidArgument");
  EXPECT_EQ(VerdictOn(first + QueueXml("t", "ObjectCreated:Put", "suffix", ".jpg")),
            "InvalidArgument");
  EXPECT_EQ(VerdictOn(first + QueueXml("t", "ObjectCreated:Put", "prefix", "b/")), "ok");
  EXPECT_EQ(VerdictOn(first + QueueXml("t", "ObjectRemoved:*", "prefix", "a/")), "ok");
  EXPECT_EQ(VerdictOn(first + QueueXml("u", "ObjectCreated:*", "prefix", "a/")), "ok");
}

TEST(NotificationRulesTest, AtMostAHundredRulesAreAccepted) {
  std::string queues;
  for (int i = 0; i < 100; ++i)
    queues += QueueXml(absl::StrCat(i), "ObjectCreated:*", "prefix", "");
  EXPECT_EQ(VerdictOn(queues), "ok");
  EXPECT_EQ(VerdictOn(queues + QueueXml("t", "ObjectCreated:*", "prefix", "")), "InvalidArgument");
}

}  // namespace
}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/documents/notification_rules.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "s3/events/delivery_round.h"
#include "s3/events/notifier.h"
#include "s3/events/read_events.h"

namespace ballast::s3 {
namespace {

class BrokerRoundTest : public ::testing::Test {
 protected:
  // Each letter is the key of one event.
  BrokerRound RoundOf(const std::string& keys, v1::EventType type = v1::EVENT_TYPE_PUT) {
    events_.resize(keys.size());
    BrokerRound::Events events;
    for (size_t i = 0; i < keys.size(); ++i) {
      events_[i].set_key(keys.substr(i, 1));
      events_[i].set_sequence(i);
      events_[i].set_type(type);
      events.push_back(&events_[i]);
    }
    return BrokerRound(events);
  }
  // Returns the sequences of each batch.
  static std::string Publish(BrokerRound& round, const std::string& failing = "",
                             const absl::Status& error = absl::UnavailableError("down")) {
    for (std::string batches;; batches += ";") {
      std::vector<absl::Status> results;
      for (const v1::Event* event : round.NextBatch(absl::ZeroDuration())) {
        absl::StrAppend(&batches, event->sequence());
        results.push_back(failing.find(event->key()) == std::string::npos ? absl::OkStatus()
                                                                          : error);
      }
      if (results.empty()) return batches;
      round.OnResults(results);
    }
  }

  std::vector<v1::Event> events_;
};

TEST_F(BrokerRoundTest, AChangeWaitsForTheConfirmationOfItsPredecessor) {
  BrokerRound round = RoundOf("aabab");
  EXPECT_TRUE(round.NextBatch(absl::Seconds(5)).empty());
  EXPECT_EQ(Publish(round), "02;14;3;");
  round = RoundOf("aabab");
  round.StartWithOne(1);
  EXPECT_EQ(Publish(round), "2;04;1;3;");
  round = RoundOf("aabab", ReadEventOf("GetObject"));
  EXPECT_EQ(Publish(round), "01234;");
}

TEST_F(BrokerRoundTest, ARefusedEventHoldsBackOnlyItsKey) {
  BrokerRound round = RoundOf("aabab");
  EXPECT_EQ(Publish(round, "a", absl::InvalidArgumentError("too large")), "02;4;");
  EXPECT_THAT(round.delivered(), ::testing::ElementsAre(&events_[2], &events_[4]));
  EXPECT_THAT(round.FailuresToRecord(true, false), ::testing::ElementsAre(&events_.front()));
}

TEST_F(BrokerRoundTest, AnOutageDelaysOneKeyAndAPartialOneAllThatFailed) {
  BrokerRound round = RoundOf("abc");
  Publish(round, "abc");
  EXPECT_EQ(round.FailuresToRecord(false, true).size(), 1u);
  EXPECT_EQ(round.FailuresToRecord(true, false).size(), 0u);
  EXPECT_EQ(round.FailuresToRecord(true, true).size(), 3u);
  round = RoundOf("abc");
  Publish(round, "ab");
  EXPECT_EQ(round.FailuresToRecord(false, false).size(), 2u);
}

TEST(EventTargetsTest, ConvertedRulesKeepEachKindOfOneIdApart) {
  std::string xml = "<NotificationConfiguration>";
  for (const char* kind : {"webhook", "kafka", "amqp", "redis"}) {
    absl::StrAppend(&xml, "<QueueConfiguration><Queue>arn:minio:sqs:eu:_:", kind,
                    "</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>");
  }
  const AdoptedEventRules adopted = AdoptEventRules(xml + "</NotificationConfiguration>");
  EXPECT_THAT(adopted.dropped, ::testing::ElementsAre(::testing::HasSubstr("kind 'redis'")));
  EXPECT_TRUE(NamesBrokers(adopted.document));
  const v1::Notifications rules = ParseNotifications(adopted.document).value();
  std::vector<std::string> entries;
  for (const v1::Subscription& one : rules.subscriptions()) {
    EXPECT_EQ(one.lossless(), !entries.empty());
    entries.push_back(EntryOfEventTarget(one.target()));
    EXPECT_EQ(EventTargetOfEntry(entries.back()), one.target());
  }
  EXPECT_THAT(entries, ::testing::ElementsAre("notify_webhook", "notify_kafka", "notify_amqp"));
}

TEST(EventTargetsTest, RemovingABrokersRulesKeepsAllOthers) {
  std::string xml = "<NotificationConfiguration>";
  for (const char* target : {"a:kafka", "a:webhook", "a:amqp", "b:kafka", "a:kafka"}) {
    absl::StrAppend(&xml, "<QueueConfiguration><Queue>arn:minio:sqs:eu:", target,
                    "</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>");
  }
  xml += "</NotificationConfiguration>";
  EXPECT_THAT(RemoveBrokerRules(xml, [](const auto& entry) { return entry == "notify_kafka:a"; }),
              ::testing::SizeIs(2));
  EXPECT_THAT(RemoveBrokerRules(xml, [](const auto&) { return true; }), ::testing::SizeIs(2));
  EXPECT_EQ(DescribeEventRules(xml), "arn:minio:sqs:eu:a:webhook s3:ObjectCreated:*");
}

v1::Event EventWithText(const std::string& text) {
  v1::Event event;
  event.set_key(absl::StrCat(text, "/", text));
  event.set_subscription_id(text);
  event.set_generation(1);
  for (const std::string& name :
       std::set<std::string>{"content-type", "etag", "x-amz-meta-a" + text}) {
    v1::UserMetadata& entry = *event.add_metadata();
    entry.set_name(name);
    entry.set_value(text);
  }
  event.mutable_origin()->set_principal(text);
  event.mutable_origin()->set_source_address(text);
  event.mutable_origin()->set_request_id(text);
  return event;
}

TEST(BrokerEventBodyTest, TextStaysText) {
  const std::string text = "\",\\\n\x01é";
  const v1::Event event = EventWithText(text);
  nlohmann::json body = nlohmann::json::parse(BrokerEventBody(event, text));
  EXPECT_TRUE(body["Key"] == event.key());
  EXPECT_TRUE(body["Records"][0]["s3"]["object"]["userMetadata"]["X-Amz-Meta-A" + text] == text);
}

TEST(BrokerEventBodyTest, EveryByteInEveryFieldGivesValidJson) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string text(1, static_cast<char>(byte));
    for (const bool aws_format : {false, true})
      EXPECT_TRUE(nlohmann::json::accept(EventBody(EventWithText(text), text, aws_format))) << byte;
  }
}

absl::Status HangUntilStopped(std::vector<v1::Event>&, client::Cancellation& stop) {
  stop.WaitFor(absl::Hours(1));
  return absl::CancelledError();
}

TEST(ReadQueueTest, ATargetThatHangsLosesNothingToLittleMemoryOrAStop) {
  std::set<uint64_t> stored;
  {
    ReadQueue queue("t", 100, HangUntilStopped, [&stored](auto& events, auto&) {
      for (const v1::Event& event : events) EXPECT_TRUE(stored.insert(event.unix_ms()).second);
      events.clear();
      return absl::OkStatus();
    });
    for (v1::Event event; event.unix_ms() < 2000; queue.Push(event))
      event.set_unix_ms(event.unix_ms() + 1);
  }
  EXPECT_EQ(stored.size(), 2000u);
}

}  // namespace
}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "services/master/leader/objects/event_delivery.h"

namespace ballast::master {
namespace {

class ChangeFeedTest : public ::testing::Test {
 protected:
  void Change(const std::string& key) {
    v1::Event event;
    event.set_key(key);
    feed_.Add(event);
  }

  // The keys and the next position, "dropped" or "refused".
  std::string Fetch(std::optional<uint64_t> position, uint64_t caller = 1) {
    v1::FetchEventsRequest request;
    request.set_caller(caller);
    request.mutable_watch()->set_prefix("b/");
    if (position.has_value()) request.mutable_watch()->set_position(*position);
    v1::FetchEventsResponse response;
    if (!feed_.Fetch(request, now_, response).ok()) return "refused";
    if (!response.has_watch_position()) return "dropped";
    std::string text;
    for (const v1::Event& event : response.events()) absl::StrAppend(&text, event.key(), " ");
    return absl::StrCat(text, response.watch_position());
  }

  ChangeFeed feed_;
  SteadyTime now_;
};

TEST_F(ChangeFeedTest, EventsStayUntilTheNextCallConfirmsThem) {
  EXPECT_FALSE(feed_.Wants("b/1"));
  EXPECT_EQ(Fetch(std::nullopt), "0");
  for (const char* key : {"b/1", "c/1", "b/2"}) Change(key);
  EXPECT_EQ(Fetch(0), "b/1 b/2 2");
  Change("b/3");
  EXPECT_EQ(Fetch(0), "b/1 b/2 b/3 3");
  EXPECT_EQ(Fetch(3), "3");
}

TEST_F(ChangeFeedTest, AWatcherThatFallsBehindLearnsIt) {
  Fetch(std::nullopt);
  Change("b/" + std::string(ChangeFeed::kWaitingBytesMax, 'k'));
  EXPECT_FALSE(feed_.Wants("b/1"));
  EXPECT_EQ(Fetch(0), "dropped");
}

TEST_F(ChangeFeedTest, IdleWatchersMakeRoomForOthers) {
  for (uint64_t caller = 1; caller <= ChangeFeed::kWatchersMax; ++caller)
    Fetch(std::nullopt, caller);
  EXPECT_EQ(Fetch(std::nullopt, 1000), "refused");
  now_ = now_ + ChangeFeed::kIdleMax;
  EXPECT_EQ(Fetch(std::nullopt, 1000), "0");
  EXPECT_EQ(Fetch(0), "dropped");
}

}  // namespace
}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#include "replication/core/reservation.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/rng.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "common/types/objects/events.h"
#include "gtest/gtest.h"
#include "services/master/leader/objects/event_delivery.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

using replication::Reservation;

constexpr uint64_t kTarget = 7;

// A group of one shard, whose bucket "b" has the target.
struct Group : TestMachine {
  Group() {
    mlog::Command command;
    mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
    rules.set_bucket("b");
    rules.set_revision(1);
    rules.mutable_replication()->add_targets()->set_id(kTarget);
    EXPECT_EQ(Apply(command).code(), 0u);
    Elect(SteadyTime());
  }

  void Elect(SteadyTime now) { leader.emplace(machine, RaftTerm(++term), now); }
  void Serve(bool serves, SteadyTime now) {
    Configure({serves ? 1u : 0u});
    leader->OnShardReplaced(ShardId(0), now);
  }
  v1::FetchPendingKeysResponse Fetch(uint64_t caller, const Reservation& held, SteadyTime now,
                                     bool releases = false) {
    v1::FetchPendingKeysRequest request;
    request.set_target(kTarget);
    request.set_caller(caller);
    request.set_limit(10);
    request.set_releases(releases);
    held.FillRequest(request);
    v1::FetchPendingKeysResponse response;
    leader->Fetch(request, now, 1, response);
    return response;
  }
  // The number of new keys, or -1 if the reservation is refused or over.
  int Take(uint64_t caller, Reservation& held, SteadyTime now) {
    const v1::FetchPendingKeysResponse response = Fetch(caller, held, now);
    if (!held.Renew(response, now, now)) return -1;
    for (const v1::PendingKey& key : response.keys()) held.Add(key);
    return response.keys_size();
  }

  uint64_t term = 0;
  std::optional<TargetReservations> leader;
};

SteadyTime At(int seconds) { return SteadyTime() + absl::Seconds(seconds); }

TEST(ReservationTest, ANewLeaderWaitsOnlyIfKeysWerePending) {
  Group group;
  group.Put("b/k", "v");
  Reservation first;
  EXPECT_EQ(group.Take(1, first, At(0)), 1);
  group.Elect(At(1));
  Reservation second;
  EXPECT_EQ(group.Take(2, second, At(1) + kReservationHandover - absl::Milliseconds(1)), -1);
  EXPECT_EQ(group.Take(2, second, At(1) + kReservationHandover), 1);
}

TEST(ReservationTest, TheHolderKeepsItsKeysThroughAShortElection) {
  Group group;
  group.Put("b/k", "v");
  Reservation held;
  Reservation other;
  ASSERT_EQ(group.Take(1, held, At(0)), 1);
  group.Elect(At(2));
  EXPECT_EQ(group.Take(2, other, At(2)), -1);
  EXPECT_EQ(group.Take(1, held, At(3)), 0);
  EXPECT_EQ(group.Take(2, other, At(12)), -1);
  EXPECT_EQ(group.Take(1, held, At(13)), 0);
  group.Elect(At(14));
  EXPECT_EQ(group.Take(1, held, At(21)), -1) << "another may have come and gone";
}

TEST(ReservationTest, AShardThatLeftAndReturnedEndsTheReservationOfItsKeys) {
  Group group;
  Reservation idle;
  ASSERT_EQ(group.Take(1, idle, At(0)), 0);
  group.Put("b/k", "v");
  Reservation busy = idle;
  ASSERT_EQ(group.Take(1, busy, At(0)), 1);
  group.Serve(false, At(1));
  group.Serve(true, At(1));
  EXPECT_EQ(group.Take(1, busy, At(2)), -1);
  EXPECT_EQ(group.Take(1, idle, At(2)), 0);
  EXPECT_EQ(group.Take(1, idle, At(1) + kReservationHandover), 1);
}

// Three endpoints and one key that stays pending, whose shard moves between two groups. Leaders change, and requests
// and responses are late or lost.
class Contest {
 public:
  explicit Contest(uint64_t seed) : rng_(seed) {
    for (Group& group : groups_) group.Put("b/k", "v");
    groups_[1].Serve(false, now_);
  }

  // False if an endpoint may write although another has got the key since.
  bool Step() {
    now_ = now_ + absl::Milliseconds(100);
    if (rng_.OneIn(100)) groups_[rng_.Below(2)].Elect(now_);
    if (rng_.OneIn(400)) {
      groups_[owner_].Serve(false, now_);
      owner_ = 1 - owner_;
      groups_[owner_].Serve(true, now_);
    }
    for (size_t i = 0; i < lanes_.size(); ++i) Advance(lanes_[i], groups_[i % 2], i / 2 + 1);
    for (const Lane& lane : lanes_) {
      if (lane.held.key_count() != 0 && now_ < lane.held.writable_until() && lane.turn != turns_)
        return false;
    }
    return true;
  }

  int turns() const { return turns_; }

 private:
  struct Lane {
    Reservation held;
    int turn = 0;
    std::optional<SteadyTime> asked;
    std::optional<v1::FetchPendingKeysResponse> response;
    SteadyTime due;  // of the next stage of the call
  };

  void Advance(Lane& lane, Group& group, uint64_t caller) {
    if (now_ < lane.due) return;
    lane.due = now_ + absl::Milliseconds(rng_.Below(rng_.OneIn(15) ? 25'000 : 500));
    if (!lane.asked.has_value()) {
      lane.asked = now_;
      return;
    }
    if (!lane.response.has_value()) {
      lane.response = group.Fetch(caller, lane.held, now_);
      return;
    }
    const bool is_lost = rng_.OneIn(10);
    if (!is_lost && (!lane.held.Renew(*lane.response, *lane.asked, now_) || rng_.OneIn(10))) {
      group.Fetch(caller, lane.held, now_, /*releases=*/true);
      lane.held = {};
    } else if (!is_lost && !lane.response->keys().empty() && now_ < lane.held.writable_until()) {
      lane.held.Add(lane.response->keys(0));
      lane.turn = ++turns_;
    }
    lane.asked.reset();
    lane.response.reset();
  }

  Rng rng_;
  SteadyTime now_;
  std::array<Group, 2> groups_;
  size_t owner_ = 0;
  std::array<Lane, 6> lanes_;
  int turns_ = 0;
};

TEST(ReservationTest, OneEndpointAtATimeWritesAKey) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Contest contest(seed);
    for (int step = 0; step < 20'000; ++step) ASSERT_TRUE(contest.Step()) << "step " << step;
    EXPECT_GT(contest.turns(), 10);
  }
}

TEST(ReservationRoomTest, LastsAsLongAsAFetchCanSkipAllKeys) {
  Reservation reservation;
  v1::PendingKey key;
  for (int i = 0; i < 4000; ++i) {
    key.set_key(std::to_string(i));
    ASSERT_TRUE(reservation.Add(key));
  }
  EXPECT_EQ(reservation.Room(), 96u);
}

TEST(ReservationRoomTest, EndsBeforeLongKeysExceedAMessage) {
  Reservation reservation;
  v1::PendingKey key;
  while (size_t room = reservation.Room()) {
    for (; room > 0; --room) {
      key.set_key(std::to_string(reservation.key_count()) + std::string(1100, 'k'));
      ASSERT_TRUE(reservation.Add(key));
    }
  }
  v1::FetchPendingKeysRequest request;
  request.set_limit(1);
  reservation.FillRequest(request);
  EXPECT_LT(request.ByteSizeLong(), 4u << 20);
}

}  // namespace
}  // namespace ballast::master

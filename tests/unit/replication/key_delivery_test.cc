// SPDX-License-Identifier: Apache-2.0
#include "replication/core/key_delivery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "common/base/rng.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "tests/unit/replication/key_fixture.h"

namespace ballast::replication {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Fault = FakeRemote::Fault;

class KeyDeliveryTest : public KeyFixture {};
INSTANTIATE_TEST_SUITE_P(Destinations, KeyDeliveryTest, testing::Bool());

TEST_P(KeyDeliveryTest, ANewObjectTakesOneRequestToABallast) {
  Put(1);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1");
  EXPECT_EQ(remote_.requests, GetParam() ? 1 : 2);
}

TEST_P(KeyDeliveryTest, ALostAcknowledgementDoublesNothing) {
  Put(1);
  Put(1);
  Delete();
  Delete();
  Put(2);
  Delete();
  ASSERT_TRUE(Attempt().error.ok());
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 1 x x 2 x");
  EXPECT_THAT(remote_.updated, ElementsAre("r1", "r2", "r5"));  // their tags may have changed
}

TEST_P(KeyDeliveryTest, AMarkerThatTookTheReplicaOfARemovedOneKeepsItAfterALostAcknowledgement) {
  Put(1);
  const std::vector<uint64_t> removed = {Delete(), Delete()};
  Settle();
  for (int i = 0; i < 3; ++i) Delete();
  Put(2);
  const v1::PendingKey fetched = source_.Pending();
  for (const uint64_t generation : removed) source_.Remove(generation);
  ASSERT_EQ(Attempt(fetched).error, absl::OkStatus());
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 x x x 2");
}

TEST_P(KeyDeliveryTest, AStaleWorkerSendsNothingAgain) {
  Put(1);
  const v1::PendingKey version = source_.Pending();
  Settle();
  const uint64_t marker = Delete();
  const v1::PendingKey deletion = source_.Pending();
  Settle();
  EXPECT_TRUE(Attempt(version).error.ok());
  EXPECT_EQ(RemoteHistory(), "1 x");
  source_.Remove(marker);
  Settle();
  EXPECT_TRUE(Attempt(deletion).error.ok());
  EXPECT_EQ(RemoteHistory(), "1");
}

TEST_P(KeyDeliveryTest, ARestoredSourceAppendsOnlyItsNewChanges) {
  Put(1);
  const FakeSource backup = source_;
  Delete();
  Put(2);
  Settle();
  source_ = backup;
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 x 2");
  Delete();  // with the generation of the lost marker
  Put(3);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 x 2 x 3");
}

TEST_P(KeyDeliveryTest, ALaterReplicaOfAPredecessorStaysUntilALaterWrite) {
  rules_.permanent_deletes = true;
  adjust_ = [](uint32_t content, SourceVersion& version) {
    if (content == 1) version.origin = ReplicaOrigin{"cccccccccccccccc", 9, 500};
  };
  for (const bool versioned : {false, true}) {
    source_ = {.versioned = false};
    remote_.versioned = versioned;
    remote_.entries.clear();
    remote_.AddForeign("9");
    remote_.entries[0].origin = ReplicaOrigin{"dddddddddddddddd", 1, now_ms_ + 10};
    remote_.entries[0].is_foreign = false;
    for (const uint32_t content : {1, 2}) {
      Put(content);
      EXPECT_THAT(Deliver().message(), HasSubstr("a later version"));
    }
    Delete();
    Settle();
    EXPECT_EQ(RemoteHistory(), "9");
    now_ms_ += 10;
    Put(3);
    Settle();
    EXPECT_EQ(RemoteHistory(), versioned ? "9 3" : "3");
  }
}

TEST_P(KeyDeliveryTest, ARestoredSourceNeitherReplacesNorDeletesALaterObject) {
  source_.versioned = remote_.versioned = false;
  rules_.permanent_deletes = true;
  Put(1);
  const FakeSource written = source_;
  Delete();
  const FakeSource deleted = source_;
  Put(2);
  Settle();
  source_ = deleted;
  Settle();
  EXPECT_EQ(RemoteHistory(), "2");
  source_ = written;
  EXPECT_THAT(Deliver().message(), HasSubstr("a later version"));
  EXPECT_TRUE(source_.IsPending());
  EXPECT_EQ(RemoteHistory(), "2");
  Put(3);
  Settle();
  EXPECT_EQ(RemoteHistory(), "3");
}

TEST_P(KeyDeliveryTest, AForeignObjectIsKeptAndReported) {
  for (const bool versioned : {true, false}) {
    remote_.versioned = versioned;
    remote_.AddForeign();
    Put(1);
    const KeyOutcome outcome = Attempt();
    EXPECT_THAT(outcome.acknowledgement.error(), HasSubstr("somebody else"));
    EXPECT_TRUE(outcome.acknowledgement.deliveries().empty());
    EXPECT_EQ(RemoteHistory(), "foreign");
  }
  source_ = {.versioned = false, .deleted_unix_ms = now_ms_};
  rules_.permanent_deletes = true;
  Settle();
  EXPECT_EQ(RemoteHistory(), "foreign");
}

TEST_P(KeyDeliveryTest, ACopyByAnotherToolIsNotSentAgain) {
  remote_.AddForeign("1");
  Put(1);
  Settle();
  Put(2);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 2");
}

TEST_P(KeyDeliveryTest, DataIsDestroyedOnlyWithPermanentDeletes) {
  const uint64_t first = Put(1);
  Settle();
  source_.Remove(first);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1");
  remote_.versioned = false;
  Put(2);
  const uint64_t marker = Delete();
  Settle();
  EXPECT_EQ(RemoteHistory(), "2");
  rules_.permanent_deletes = true;
  source_.Remove(marker);
  const uint64_t again = Delete();
  Settle();
  EXPECT_EQ(RemoteHistory(), "");
  source_.Remove(again);
  Settle();
  EXPECT_EQ(RemoteHistory(), "2");
}

TEST_P(KeyDeliveryTest, AnOlderVersionNeverBecomesCurrent) {
  adjust_ = [](uint32_t content, SourceVersion& version) {
    if (content == 1) version.selection = Selection::kSkip;
  };
  const uint64_t first = Put(1);
  Put(2);
  Settle();
  adjust_ = nullptr;
  source_.retagged.insert(first);
  Settle();
  EXPECT_EQ(RemoteHistory(), "2");
  EXPECT_TRUE(source_.Find(first)->receipts(0).skipped());
}

TEST_P(KeyDeliveryTest, ChangedAttributesReachTheirVersionWhateverTheFilterSaysNow) {
  const uint64_t first = Put(1);
  Put(2);
  Settle();
  adjust_ = [](uint32_t, SourceVersion& version) { version.selection = Selection::kSkip; };
  source_.retagged.insert(first);
  Settle();
  EXPECT_THAT(remote_.updated, ElementsAre("r1"));
  EXPECT_FALSE(source_.Find(first)->receipts(0).skipped());
}

TEST_P(KeyDeliveryTest, AnObjectWhoseMetadataWasReplacedIsSentOnceMore) {
  source_.versioned = false;
  Put(1);
  Settle();
  source_.retagged.insert(source_.last_generation);
  v1::PendingKey key = source_.Pending();
  key.mutable_entries(0)->set_only_attributes(false);
  EXPECT_TRUE(Attempt(key).error.ok());
  EXPECT_TRUE(Attempt(key).error.ok());
  EXPECT_EQ(RemoteHistory(), "1 1");
}

TEST_P(KeyDeliveryTest, AnUnreadableVersionFailsButDelaysNoOther) {
  adjust_ = [](uint32_t content, SourceVersion& version) {
    for (int i = 0; content == 1 && i < 400; ++i) version.obstacle += "€";
  };
  const uint64_t unreadable = Put(1);
  Put(2);
  v1::PendingKey key = source_.Pending();
  key.set_failures(3);
  const auto acknowledgement = Attempt(key).acknowledgement;
  source_.Acknowledge(acknowledgement);
  EXPECT_EQ(RemoteHistory(), "2");
  EXPECT_TRUE(source_.Find(unreadable)->receipts().empty());
  EXPECT_EQ(acknowledgement.retry_after_ms(), 8000);
  EXPECT_LE(acknowledgement.error().size(), kPendingErrorBytesMax);
  EXPECT_TRUE(IsValidUtf8(acknowledgement.error()));
}

TEST_P(KeyDeliveryTest, ADisabledRuleKeepsTheKeyPending) {
  Put(1);
  Settle();
  rules_.deletions = Selection::kPaused;
  Delete();
  Put(2);
  EXPECT_THAT(Deliver().message(), HasSubstr("disabled"));
  EXPECT_EQ(RemoteHistory(), "1");
  rules_.deletions = Selection::kSend;
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 x 2");
}

TEST_P(KeyDeliveryTest, ADamagedReplicaIsSentAgain) {
  for (const bool versioned : {true, false}) {
    source_.entries.clear();
    remote_.entries.clear();
    remote_.versioned = versioned;
    Put(1);
    ASSERT_TRUE(Attempt().error.ok());
    remote_.entries.back().etag = "damaged";
    Settle();
    EXPECT_EQ(RemoteHistory(), versioned ? "damaged 1" : "1");
  }
}

TEST_P(KeyDeliveryTest, AReplicaGoesBackOnlyIfItIsOlderThanTheRuleAndLostThere) {
  rules_.remote_id = kRemoteId;
  remote_.is_ballast = true;
  adjust_ = [](uint32_t content, SourceVersion& version) {
    if (content != 4) version.origin = ReplicaOrigin{kRemoteId, 100 + content, content};
  };
  remote_.AddForeign("1");
  remote_.entries.back().origin = ReplicaOrigin{kRemoteId, 101, 1};
  rules_.since_unix_ms = 3;
  for (const uint32_t content : {1, 2, 3, 4}) Put(content);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 2 4");
  EXPECT_TRUE(remote_.updated.empty());
}

TEST_P(KeyDeliveryTest, TheOriginOfAnotherVersionDestroysNothing) {
  const uint64_t real = Put(1);
  Settle();
  adjust_ = [origin = remote_.entries.back().origin](uint32_t, SourceVersion& version) {
    version.origin = origin;
  };
  source_.Remove(real);
  Settle();
  Put(2);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1 2");
}

TEST_P(KeyDeliveryTest, AnOriginFromTheFutureBlocksNoLaterChange) {
  source_.versioned = remote_.versioned = false;
  rules_.permanent_deletes = true;
  rules_.now_unix_ms = now_ms_ + 100;
  adjust_ = [](uint32_t content, SourceVersion& version) {
    if (content == 1) version.origin = ReplicaOrigin{kSourceId, UINT64_MAX, UINT64_MAX};
  };
  for (const uint32_t content : {1, 2}) {
    Put(content);
    Settle();
  }
  EXPECT_EQ(RemoteHistory(), "2");
  source_.Put(3, now_ms_ + 1000);
  Settle();
  Delete();
  Settle();
  EXPECT_EQ(RemoteHistory(), "");
}

TEST_P(KeyDeliveryTest, AnotherSourcesReplicaIsTakenOverOnlyByAnImportOfIt) {
  for (const bool versioned : {true, false}) {
    source_ = {.versioned = versioned};
    remote_.versioned = versioned;
    remote_.AddForeign("1");
    Put(1);
    remote_.entries.back().origin = ReplicaOrigin{"cccccccccccccccc", 1, now_ms_};
    adjust_ = nullptr;
    EXPECT_THAT(Deliver().message(), HasSubstr("somebody else"));
    adjust_ = [](uint32_t content, SourceVersion& version) { version.is_imported = content == 1; };
    Settle();
    Put(2);
    Settle();
    EXPECT_EQ(RemoteHistory(), versioned ? "1 2" : "2");
  }
}

// Changes, lost messages and lost acknowledgements in any order. Several changes share a millisecond.
TEST_P(KeyDeliveryTest, HistoriesEndEqualAfterAnyFaults) {
  rules_.permanent_deletes = true;
  for (uint32_t seed = 0; seed < 3000; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Rng rng(seed);
    source_ = {.versioned = seed % 4 != 0};
    remote_.entries.clear();
    remote_.versioned = seed % 3 != 0;
    const auto change = [&] {
      now_ms_ += rng.Below(2);
      const uint64_t kind = rng.Below(6);
      if (kind < 3) {
        source_.Put(rng.OneIn(2) ? 1 : 2, now_ms_);
      } else if (kind < 5) {
        source_.Delete(now_ms_);
      } else if (source_.versioned && !source_.entries.empty()) {
        source_.Remove(source_.entries[rng.Below(source_.entries.size())].generation());
      }
    };
    remote_.fault = [&] {
      if (rng.Below(12) == 0) change();
      return rng.Below(6) != 0   ? Fault::kNone
             : rng.Below(2) == 0 ? Fault::kRequestLost
                                 : Fault::kResponseLost;
    };
    for (int step = 0; step < 12; ++step) {
      if (rng.Below(2) == 0) {
        change();
      } else if (const KeyOutcome outcome = Attempt(); rng.Below(3) != 0) {
        source_.Acknowledge(outcome.acknowledgement);
      }
    }
    remote_.fault = [] { return Fault::kNone; };
    ASSERT_NO_FATAL_FAILURE(Settle());
    const std::string wanted = SourceHistory();
    const std::string found = RemoteHistory();
    if (source_.versioned && remote_.versioned) {
      ASSERT_EQ(found, wanted);
    } else {
      ASSERT_EQ(found.empty() ? 'x' : found.back(), wanted.empty() ? 'x' : wanted.back()) << wanted;
    }
  }
}

}  // namespace
}  // namespace ballast::replication

// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>
#include <vector>

#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gtest/gtest.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/memory_store.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/random_entries.h"

// A machine with a database behaves as one in memory, across checkpoints and conversions.

namespace ballast::master {
namespace {

class EquivalenceTest : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr uint32_t kShards = 4;
  using Images = std::map<std::string, std::string>;

  EquivalenceTest()
      : stored_(GroupId(1), kShards, [this](const auto& directory, absl::string_view catalog) {
          auto opened = (GetParam() ? store::RocksOpener(MiB(8), RunOfDatabaseKey)
                                    : testing::MemoryOpener(nullptr, &gets_))(directory, catalog);
          store_ = opened.value_or(nullptr);
          return opened;
        }) {
    stored_.UseTables(
        std::make_shared<store::TableDirectory>(fs_, store::TableDirectory::Options{.path = "/"}));
  }

  mlog::EntryResult Apply(const mlog::Entry& entry) {
    const std::string command = entry.SerializeAsString();
    const std::string expected = memory_.Apply(RaftIndex(++index_), command);
    EXPECT_EQ(stored_.Apply(RaftIndex(index_), command), expected) << entry.ShortDebugString();
    mlog::EntryResult result;
    EXPECT_TRUE(result.ParseFromString(expected));
    return result;
  }
  mlog::Result Apply(const mlog::Command& command) {
    mlog::Entry entry;
    *entry.add_commands() = command;
    return Apply(entry).results(0);
  }
  // As a client's request.
  void Send(uint32_t shard, mlog::Command command) {
    command.set_shard(shard);
    if (!sessions_.contains(shard)) {
      mlog::Command open;
      open.set_shard(shard);
      open.mutable_open_session();
      sessions_[shard] = Apply(open).session_id();
    }
    command.mutable_request()->set_session_id(sessions_[shard]);
    command.mutable_request()->set_sequence(index_);
    command.mutable_request()->set_first_incomplete(index_);
    Apply(command);
  }
  void Put(const std::string& key, uint64_t unix_ms = 0) {
    mlog::Command command;
    command.mutable_event_storage();
    command.mutable_put_inline()->set_modified_unix_ms(unix_ms);
    command.mutable_put_inline()->set_key(key);
    command.mutable_put_inline()->set_value(key);
    command.mutable_put_inline()->set_crc32c(ComputeCrc32c(key).value);
    Send(memory_.ShardOf(key).value(), command);
  }
  void Configure(const std::vector<uint32_t>& owners) {
    ASSERT_THAT(Apply(Configuration(memory_, memory_.config_version().value() + 1, owners)),
                Succeeded());
  }
  void SubscribeToB() {
    mlog::Command command;
    mlog::BucketRules& rules = *command.mutable_set_group_rules();
    rules.set_bucket("b");
    rules.set_revision(2);
    mlog::Subscription& subscription = *rules.mutable_notifications()->add_subscriptions();
    subscription.set_target("t");
    subscription.set_types(1 << mlog::EVENT_TYPE_PUT);
    ASSERT_THAT(Apply(command), Succeeded());
  }

  static Images ImagesOf(const MasterMachine& machine) {
    Images images;
    for (const std::string& name : machine.ImageNames()) images[name] = machine.TakeImage(name);
    return images;
  }
  Images TakeCheckpoint() {
    std::optional<MachineCheckpoint> checkpoint = stored_.BeginCheckpoint();
    Images images = {{kCatalogImageName, checkpoint->write_tables(false)->catalog}};
    for (const auto& [name, pieces] : checkpoint->images) images[name] = pieces->Next(SIZE_MAX);
    return images;
  }
  void Restore(const Images& images) {
    stored_.Reset();
    for (const auto& [name, image] : images) ASSERT_OK(stored_.RestoreImage(name, image));
  }
  size_t CountKeys() {
    size_t count = 0;
    const auto cursor = store_->NewCursor("z", store::OrderedStore::Access::kBulk);
    for (cursor->Seek(""); cursor->valid(); cursor->Next()) ++count;
    return count;
  }

  static std::string Text(const ListPage& page) {
    std::string text = page.more ? "more" : "all";
    for (const ListEntry& entry : page.entries) {
      absl::StrAppend(&text, " ", entry.key);
      if (entry.object == nullptr) continue;
      absl::StrAppend(&text, "@", entry.object->generation().value(), ":",
                      entry.object->size_bytes(), ":", entry.object->noncurrent_unix_ms());
    }
    return text;
  }

  testing::MemFileSystem fs_;
  int gets_ = 0;  // of the twin
  std::shared_ptr<store::OrderedStore> store_;
  MasterMachine memory_{GroupId(1), kShards};
  MasterMachine stored_;
  uint64_t index_ = 0;
  std::map<uint32_t, uint64_t> sessions_;
};
INSTANTIATE_TEST_SUITE_P(TwinAndReal, EquivalenceTest, ::testing::Bool());

TEST_P(EquivalenceTest, RandomCommandsHaveTheSameResultsAndImages) {
  Rng rng(3);
  RandomEntries random(rng, memory_, /*moves=*/true, /*skips=*/true, /*uploads=*/true);
  uint64_t objects_max = 0;
  for (int i = 0; i < 3000 && !HasFailure(); ++i) {
    Apply(random.Next());
    objects_max = std::max(objects_max, stored_.Count().objects);
    if (rng.OneIn(10)) stored_.Sweep();
    if (!rng.OneIn(50) || stored_.ImageNames().size() == 1) continue;
    Restore(rng.OneIn(4) ? ImagesOf(stored_) : TakeCheckpoint());
    ASSERT_TRUE(ImagesOf(stored_) == ImagesOf(memory_)) << i;
  }
  EXPECT_GT(objects_max, 3u);
}

TEST_P(EquivalenceTest, ACheckpointHasTheRulesOnce) {
  Configure({1, 1, 1, 1});
  mlog::Command command;
  command.mutable_set_group_rules()->set_bucket("photos");
  command.mutable_set_group_rules()->set_revision(2);
  command.mutable_set_group_rules()->set_versioning(mlog::VERSIONING_ENABLED);
  ASSERT_THAT(Apply(command), Succeeded());
  const Images images = TakeCheckpoint();
  for (const auto& [name, image] : images) {
    EXPECT_EQ(image.find("photos") != image.npos, name == "group") << name;
  }
  Restore(images);
  EXPECT_TRUE(ImagesOf(stored_) == ImagesOf(memory_));
}

TEST_P(EquivalenceTest, ManySmallChangesMakeACheckpointDue) {
  Configure({1, 1, 1, 1});
  mlog::Entry entry;
  mlog::Command& put = *entry.add_commands();
  put.set_shard(stored_.ShardOf("b/k").value());
  Put("b/k");
  put.mutable_request()->set_session_id(sessions_[put.shard()]);
  put.mutable_put_inline()->set_key("b/k");
  put.mutable_undo()->set_default_window_ms(1000);  // so that each changes three records
  TakeCheckpoint();
  int count = 0;
  for (; count < 40'000 && !stored_.WantsCheckpoint(); ++count) {
    put.mutable_request()->set_sequence(++index_);
    put.mutable_request()->set_first_incomplete(index_);
    stored_.Apply(RaftIndex(index_), entry.SerializeAsString());
  }
  EXPECT_GT(count, 10'000);
  EXPECT_TRUE(stored_.WantsCheckpoint());
  TakeCheckpoint();
  EXPECT_FALSE(stored_.WantsCheckpoint());
}

TEST_P(EquivalenceTest, AnEventAddsNoReadOfTheStoreToAWrite) {
  Configure({1, 1, 1, 1});
  SubscribeToB();
  const auto gets_of_puts = [this](const std::string& prefix) {
    gets_ = 0;
    for (int i = 0; i < 100; ++i) {
      std::vector<Prefetch> plan;
      stored_.PlanPendingPrefetch(absl::StrCat(prefix, i), plan);
      Put(absl::StrCat(prefix, i));
    }
    return gets_;
  };
  gets_of_puts("first/");  // an empty table is not read
  EXPECT_EQ(gets_of_puts("b/"), gets_of_puts("plain/"));
  // These keys have a record in memory, and then one in the store.
  gets_of_puts("b/");
  TakeCheckpoint();
  gets_of_puts("b/");
  EXPECT_TRUE(ImagesOf(stored_) == ImagesOf(memory_));
}

// Each checkpoint moves the backlog to the store, where its delivery is slower.
TEST_P(EquivalenceTest, DeliveringTheBacklogOfACheckpointMakesNoOtherOneDue) {
  Configure({1, 1, 1, 1});
  SubscribeToB();
  for (int i = 0; i < 5000; ++i) Put(absl::StrCat("b/", i));
  TakeCheckpoint();
  v1::FetchEventsRequest fetch;
  fetch.set_target("t");
  for (int round = 0; round < 10; ++round) {
    v1::FetchEventsResponse fetched;
    ReadEvents(stored_, fetch, /*now_ms=*/0, fetched);
    v1::AcknowledgeEventsRequest done;
    done.set_target("t");
    for (const v1::Event& event : fetched.events()) {
      v1::AcknowledgeEventsRequest::Id& id = *done.add_events();
      id.set_shard(event.shard());
      id.set_sequence(event.sequence());
    }
    for (const mlog::Command& command : PlanAcknowledgement(stored_, done)) Apply(command);
  }
  EXPECT_EQ(CountHeldEvents(stored_), 0u);
  EXPECT_FALSE(stored_.WantsCheckpoint());
}

TEST_P(EquivalenceTest, ListingsAndUsageAreTheSame) {
  Rng rng(5);
  const auto text = [&rng](uint64_t length_max) {
    std::string out;
    for (uint64_t left = rng.Below(length_max + 1); left > 0; --left) out += "a/b!"[rng.Below(4)];
    return out;
  };
  Configure({1, 1, 1, 1});
  size_t listed_max = 0;
  size_t planned = 0;
  for (uint64_t i = 1; i <= 1500 && !HasFailure(); ++i) {
    const std::string key = "b/" + text(4);
    mlog::Command command;
    if (i % 200 == 0 && i < 1300) {
      command.mutable_set_bucket_rules()->set_bucket("b");
      command.mutable_set_bucket_rules()->set_revision(i);
      command.mutable_set_bucket_rules()->set_versioning(i % 600 == 0 ? mlog::VERSIONING_SUSPENDED
                                                                      : mlog::VERSIONING_ENABLED);
      for (uint32_t shard = 0; shard < kShards; ++shard) {
        command.set_shard(shard);
        ASSERT_THAT(Apply(command), Succeeded());
      }
      Restore(TakeCheckpoint());
    } else if (rng.OneIn(3)) {
      command.mutable_delete_object()->set_key(key);
      if (rng.OneIn(3)) command.mutable_version()->set_version_id(0);
      Send(memory_.ShardOf(key).value(), command);
    } else {
      Put(key);
    }
    if (i == 1300) Configure({1, 0, 1, 1});  // its records stay, and must not be listed

    v1::ListVersionsRequest request;
    request.set_prefix(rng.OneIn(5) ? text(2) : "b/" + text(2));
    request.set_delimiter(text(2));
    if (rng.OneIn(2)) request.set_start_after("b/" + text(4));
    if (rng.OneIn(3) && !request.start_after().empty())
      request.set_after_version_id(rng.Below(i / 4 + 1));
    const size_t limit = rng.Between(1, 60);
    const ListQuery query{request.prefix(), request.start_after(), request.delimiter(), limit};
    ASSERT_EQ(Text(stored_.List(query)), Text(memory_.List(query))) << request.DebugString();
    const ListPage versions = ListVersions(stored_, request, limit);
    ASSERT_EQ(Text(versions), Text(ListVersions(memory_, request, limit))) << request.DebugString();
    if (PageReader read = PlanVersionPages(stored_, request)) {
      ASSERT_EQ(Text(read(request.start_after(), limit).value()), Text(versions));
      ++planned;
    }
    listed_max = std::max(listed_max, versions.entries.size());
  }
  EXPECT_GT(listed_max, 50u);
  EXPECT_GT(planned, 1000u);
  EXPECT_GT(UsageOf(stored_, {"b"})[0].delete_markers(), 0u);
  EXPECT_EQ(UsageOf(stored_, {"b"})[0].DebugString(), UsageOf(memory_, {"b"})[0].DebugString());
  EXPECT_TRUE(ImagesOf(stored_) == ImagesOf(memory_));
}

TEST_P(EquivalenceTest, ThePastIsTheSameAndIsPrefetched) {
  Rng rng(7);
  Configure({1, 1, 1, 1});
  mlog::Command rules;
  rules.mutable_set_bucket_rules()->set_bucket("b");
  rules.mutable_set_bucket_rules()->set_revision(1);
  rules.mutable_set_bucket_rules()->set_versioning(mlog::VERSIONING_ENABLED);
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    rules.set_shard(shard);
    ASSERT_THAT(Apply(rules), Succeeded());
  }
  const auto random_key = [&rng] { return absl::StrCat("b/", rng.Below(5), "/", rng.Below(8)); };
  const auto found = [](const absl::StatusOr<const ObjectRecord*>& entry) {
    return entry.ok() ? (*entry)->generation().value() : 0;
  };
  size_t prefetches = 0;
  size_t shown = 0;
  for (uint64_t now = 1; now <= 1000 && !HasFailure(); ++now) {
    Put(random_key(), now);
    if (now % 100 == 0) Restore(TakeCheckpoint());
    v1::ListObjectsRequest request;
    request.mutable_as_of()->set_unix_ms(rng.Between(1, now));
    const std::string key = random_key();
    // A compaction can replace what was just loaded.
    for (int round = 0;; ++round) {
      ASSERT_LT(round, 20) << "a prefetch does not load what the search needs";
      std::vector<Prefetch> plan;
      PlanPrefetchAsOf(stored_, key, request.as_of(), plan);
      if (plan.empty()) break;
      for (Prefetch& prefetch : plan) ASSERT_OK(prefetch());
      prefetches += plan.size();
    }
    if (rng.OneIn(2)) Put(key, now);  // what the plan has found is no longer the newest entry
    const uint64_t expected = found(FindAsOf(memory_, key, std::nullopt, request.as_of()));
    ASSERT_EQ(found(FindAsOf(stored_, key, std::nullopt, request.as_of())), expected) << now;
    shown += expected == 0 ? 0 : 1;

    request.set_prefix("b/");
    if (rng.OneIn(3)) request.set_delimiter("/");
    const std::string after = rng.OneIn(2) ? random_key() : "";
    const size_t limit = rng.Between(1, 45);
    ASSERT_EQ(Text(PlanPagesAsOf(stored_, request)(after, limit).value()),
              Text(PlanPagesAsOf(memory_, request)(after, limit).value()));
  }
  EXPECT_GT(shown, 500u);
  EXPECT_EQ(prefetches > 0, GetParam());
}

TEST_P(EquivalenceTest, AnImageKeepsItsMomentWhileTheShardChangesAndIsReset) {
  Configure({1, 1, 1, 1});
  for (int i = 0; i < 400; i += 2) Put(absl::StrCat("k", i));
  const std::string name = ImageNameOfShard(ShardId(2));
  const std::string expected = memory_.TakeImage(name);
  const std::unique_ptr<ImagePieces> pieces = stored_.BeginImage(name);
  std::string image = pieces->Next(200);
  for (int i = 0; i < 400; i += 3) Put(absl::StrCat("k", i));
  Restore(TakeCheckpoint());
  for (std::string piece; !(piece = pieces->Next(200)).empty();) image += piece;
  EXPECT_EQ(image, expected);
}

TEST_P(EquivalenceTest, TheRecordsOfAReplacedShardAreSweptEvenAfterARestart) {
  Configure({1, 1, 1, 1});
  const std::string name = ImageNameOfShard(ShardId(1));
  const std::string empty = stored_.TakeImage(name);
  for (int i = 0; i < 2000; ++i) Put(absl::StrCat("k", i));
  ASSERT_OK(stored_.RestoreImage(name, empty));
  ASSERT_TRUE(stored_.Sweep());
  Restore(TakeCheckpoint());
  ASSERT_GT(CountKeys(), 2 * stored_.Count().objects);
  EXPECT_EQ(stored_.List({.limit = 5000}).entries.size(), stored_.Count().objects);
  while (stored_.Sweep()) {
  }
  EXPECT_EQ(CountKeys(), 2 * stored_.Count().objects);
}

TEST_P(EquivalenceTest, AnImageOfACheckpointIsRefusedWithoutItsDatabase) {
  Configure({1, 1, 1, 1});
  Put(KeyIn(0, kShards));
  const std::string name = ImageNameOfShard(ShardId(0));
  const Images checkpoint = TakeCheckpoint();
  EXPECT_TRUE(absl::IsDataLoss(stored_.RestoreImage(name, checkpoint.at(name))));
  EXPECT_TRUE(absl::IsDataLoss(memory_.RestoreImage(name, checkpoint.at(name))));
  const std::string& catalog = checkpoint.at(kCatalogImageName);
  stored_.Reset();
  for (size_t length = 0; length < catalog.size(); length += 7) {
    EXPECT_TRUE(
        absl::IsDataLoss(stored_.RestoreImage(kCatalogImageName, catalog.substr(0, length))));
  }
}

TEST_P(EquivalenceTest, TheCatalogMatchesTheDocumentedExample) {
  Configure({1, 1, 1, 1});
  std::string key = "b/a";
  while (memory_.ShardOf(key) != ShardId(2)) ++key.back();
  Put(key);
  EXPECT_EQ(testing::HexDump(TakeCheckpoint().at(kCatalogImageName).substr(0, 14)),
            testing::HexExample("services/master/FORMATS.md", "catalog"));
}

TEST(SparsePagesTest, MemoryFollowsTheSurvivingChunks) {
  constexpr uint64_t kChunks = 40'000;
  Rng rng(1);
  ChunkTable table;
  const auto insert = [&table](uint64_t sequence) {
    table.Insert(sequence, {static_cast<uint32_t>(sequence), Crc32c{7}, 2}, {ServerIndex(1)});
  };
  for (uint64_t sequence = 1; sequence <= kChunks; ++sequence) insert(sequence);
  ChunkCut cut(table);
  std::vector<uint64_t> survivors;
  for (uint64_t sequence = 1; sequence <= kChunks; ++sequence) {
    if (rng.OneIn(10)) {
      survivors.push_back(sequence);
    } else {
      table.Erase(sequence);
      table.Shrink();
      if (rng.OneIn(1000)) {
        insert(sequence);  // as a late seal would
        survivors.push_back(sequence);
      }
    }
  }
  table.Shrink();
  EXPECT_LE(table.memory_bytes(), 72 * survivors.size());
  std::vector<uint64_t> found;
  table.ForEach(0, kChunks + 1, [&](uint64_t sequence, const ChunkRecord& record) {
    EXPECT_EQ(table.Get(sequence).value().facts(), record.facts());
    found.push_back(record.length_bytes());
  });
  EXPECT_EQ(found, survivors);
  uint64_t before = 0;
  while (cut.ReadPage([&before](uint64_t, const ChunkRecord&) { ++before; })) {
  }
  EXPECT_EQ(before, kChunks);
}

}  // namespace
}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "common/types/error.h"
#include "common/types/objects/forks.h"
#include "gtest/gtest.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/requests.h"
#include "tests/sim/history/history_groups.h"
#include "tests/sim/seeds.h"
#include "tests/support/scaled.h"

namespace ballast::testing {
namespace {

// The fork "f" of the bucket "p" against a model, while anything is done to the parent. Responses
// are lost, and the shards restart, migrate and are restored from a backup.
class ForkWorld {
 public:
  explicit ForkWorld(uint64_t seed)
      : rng_(seed), groups_([](const std::string& rule, const std::string& text) {
          ADD_FAILURE() << rule << ": " << text;
        }) {
    for (int i = 0; i < kNames; ++i) names_.push_back(absl::StrCat(i / 30, "/", 100 + i));
    source_.set_parent("p");
    source_.set_snapshot_id(kSnapshotId);
    parent_rules_.set_versioning(v1::VERSIONING_ENABLED);
    EXPECT_EQ(SetRules("p", parent_rules_).code(), 0u);
  }

  void Run() {
    for (const std::string& name : names_) {
      if (!rng_.OneIn(8)) Send(NewValue("p/" + name));
    }
    CreateFork();
    std::optional<std::pair<HistoryGroups::Backup, Model>> backup;
    for (int step = 0; step < 300 && !::testing::Test::HasFailure(); ++step) {
      const uint64_t draw = rng_.Below(100);
      if (draw < 95) {
        Change();
      } else if (draw < 96) {
        groups_.Restart();
      } else if (draw < 98) {
        backup.reset();
        groups_.Migrate([this] { Change(); });
      } else if (!backup.has_value()) {
        backup.emplace(groups_.Save(), model_);
      } else {
        groups_.Restore(backup->first, unix_ms());
        model_ = std::exchange(backup, std::nullopt)->second;
        listings_ = {};  // a restore starts new processes
      }
      CheckListing();
      if (step % 20 == 0) CheckReads();
    }
    CheckReads();
    EXPECT_EQ(SetRules("p", {}).text(), "the fork 'f' needs its snapshot");
  }

 private:
  static constexpr int kNames = 90;
  static constexpr uint64_t kSnapshotId = 7;

  struct Version {
    uint64_t id = 0;
    uint32_t content = 0;  // its checksum; 0: a delete marker
    std::string tags = "";
  };
  using Model = std::map<std::string, std::vector<Version>>;  // by name; oldest first

  uint64_t unix_ms() const { return 1'800'000'000'000 + groups_.now_ms; }
  const master::MasterMachine& machine() const { return groups_.machine(/*stored=*/true); }

  master::mlog::Result SetRules(const std::string& bucket, const v1::BucketRules& rules) {
    v1::SetBucketRulesRequest request;
    request.set_bucket(bucket);
    request.set_revision(++last_id_);
    *request.mutable_rules() = rules;
    master::mlog::Command command;
    *command.mutable_set_bucket_rules() = master::ToRules(request);
    master::mlog::Result result;
    for (uint32_t shard = 0; shard < HistoryGroups::kShards; ++shard) {
      command.set_shard(shard);
      result = groups_.Apply(command);
    }
    return result;
  }

  template <typename Request>
  master::mlog::Result Send(Request request) {
    groups_.now_ms += rng_.Between(1, 20);
    const ShardId shard = machine().ShardOf(request.key());
    *request.mutable_request() = groups_.NextRequest(shard);
    master::mlog::Command command = master::ToCommand(shard, request, {unix_ms(), 60'000, 60'000});
    master::CompleteVersionOptions(command);
    if (rng_.OneIn(10)) groups_.Apply(command);  // its response is lost
    return groups_.Apply(command);
  }

  // As the client library does.
  template <typename Request>
  master::mlog::Result SendToFork(Request request) {
    const master::mlog::Result first = Send(request);
    if (first.reason() != v1::REASON_INHERITED) return first;
    request.mutable_precondition()->set_inherits(Read(machine(), request.key(), 0).has_value());
    return Send(request);
  }

  v1::PutInlineRequest NewValue(const std::string& key) {
    v1::PutInlineRequest put;
    put.set_key(key);
    put.set_value(absl::StrCat("value ", ++last_id_));
    put.set_crc32c(ComputeCrc32c(put.value()).value);
    return put;
  }

  v1::UpdateMetadataRequest NewTags(const std::string& key, uint64_t version_id) {
    v1::UpdateMetadataRequest update;
    update.set_key(key);
    update.set_version_id(version_id);
    update.add_metadata()->set_name("x-amz-tagging");
    update.mutable_metadata(0)->set_value(absl::StrCat(++last_id_));
    return update;
  }

  static std::string TagsOf(const v1::ObjectInfo& object) {
    return object.metadata().empty() ? "" : object.metadata(0).value();
  }

  std::optional<v1::ObjectInfo> Read(const master::MasterMachine& member, const std::string& key,
                                     std::optional<uint64_t> version_id) const {
    const auto found = master::FindOwnOrInherited(member, key, version_id);
    if (!found.ok()) {
      EXPECT_EQ(ReasonOf(found.status()), v1::REASON_OBJECT_NOT_FOUND) << found.status();
      return std::nullopt;
    }
    v1::ObjectInfo object;
    master::FillInfo(*found->record, object);
    if (found->source.has_value()) Inherit("f", source_, object);
    return object;
  }

  // Of the present, of a time, or of a snapshot that is then removed.
  void CreateFork() {
    v1::AsOf as_of;
    as_of.set_unix_ms(unix_ms());
    const uint64_t kind = rng_.Below(3);
    if (kind == 2) {
      as_of.set_snapshot_id(1);
      parent_rules_.mutable_snapshots()->add_snapshots()->set_id(1);
      SetRules("p", parent_rules_);
    }
    for (int i = 0; i < 150; ++i) ChangeParent();
    if (kind == 0) as_of.set_unix_ms(unix_ms());
    parent_rules_.clear_snapshots();
    v1::Snapshots::Snapshot& snapshot = *parent_rules_.mutable_snapshots()->add_snapshots();
    snapshot.set_id(kSnapshotId);
    snapshot.set_fork("f");
    if (kind == 1) snapshot.set_unix_ms(as_of.unix_ms());
    if (kind == 2) snapshot.set_like_id(1);
    for (const std::string& name : names_) {
      const auto shown = master::FindAsOf(machine(), "p/" + name, std::nullopt, as_of);
      if (!shown.ok()) continue;
      v1::ObjectInfo object;
      master::FillInfo(**shown, object);
      model_[name].push_back({0, object.crc32c(), TagsOf(object)});
    }
    v1::BucketRules rules;
    rules.set_versioning(v1::VERSIONING_ENABLED);
    *rules.mutable_fork() = source_;
    EXPECT_EQ(SetRules("p", parent_rules_).code() + SetRules("f", rules).code(), 0u);
  }

  // A few keys get most changes, so that they have long histories.
  const std::string& AnyName() { return names_[rng_.Below(rng_.OneIn(3) ? kNames : 4)]; }

  void ChangeParent() {
    const std::string key = "p/" + AnyName();
    std::vector<uint64_t> ids;
    machine().FindShard(machine().ShardOf(key))->ForEachEntry(key, 0, [&](const auto& entry) {
      ids.push_back(entry.version_id());
    });
    const uint64_t draw = rng_.Below(8);
    v1::DeleteObjectRequest deletion;
    deletion.set_key(key);
    if (draw < 2 || ids.empty()) {
      v1::PutInlineRequest put = NewValue(key);
      // An import, which makes its predecessor noncurrent in the past.
      if (rng_.OneIn(2) && names_[0] == key.substr(2)) {
        put.mutable_new_version()->set_modified_unix_ms(1'000'000 + last_id_);
        put.mutable_new_version()->set_continues_history(true);
      }
      Send(put);
    } else if (draw < 3) {
      Send(deletion);
    } else if (draw < 6) {
      deletion.set_version_id(ids[rng_.Below(ids.size())]);
      Send(deletion);
    } else {
      Send(NewTags(key, ids[rng_.Below(ids.size())]));
    }
  }

  void AddMarker(const std::string& name) {
    v1::DeleteObjectRequest deletion;
    deletion.set_key("f/" + name);
    deletion.set_mark_missing(rng_.OneIn(2));
    const bool exists = Current(name) != nullptr;
    const master::mlog::Result result = SendToFork(deletion);
    ASSERT_EQ(result.code() == 0, exists || deletion.mark_missing()) << name;
    if (result.code() == 0) model_[name].push_back({result.version_id()});
  }

  void WriteIf(const std::string& name) {
    v1::PutInlineRequest put = NewValue("f/" + name);
    const std::optional<v1::ObjectInfo> current = Read(machine(), put.key(), std::nullopt);
    const uint64_t generation = current.has_value() ? current->generation() : 0;
    const uint64_t expected = rng_.OneIn(2) ? generation : rng_.Below(2);
    if (rng_.OneIn(2)) put.mutable_precondition()->set_if_generation_match(expected);
    put.mutable_new_version()->set_if_no_entry(rng_.OneIn(5));
    const master::mlog::Result result = SendToFork(put);
    ASSERT_EQ(result.code() == 0, (!put.has_precondition() || expected == generation) &&
                                      (!put.new_version().if_no_entry() || model_[name].empty()))
        << name;
    if (result.code() == 0) model_[name].push_back({result.version_id(), put.crc32c()});
  }

  void RemoveVersion(const std::string& name) {
    std::vector<Version>& versions = model_[name];
    const uint64_t id =
        versions.empty() || rng_.OneIn(6) ? 0 : versions[rng_.Below(versions.size())].id;
    v1::DeleteObjectRequest deletion;
    deletion.set_key("f/" + name);
    deletion.set_version_id(id);
    deletion.mutable_expiry()->set_sole_entry(rng_.OneIn(4));
    const bool may = !deletion.expiry().sole_entry() || versions.size() == 1;
    const size_t removed = std::erase_if(versions, [&](auto& one) { return may && one.id == id; });
    ASSERT_EQ(SendToFork(deletion).code() == 0, removed == 1) << name;
  }

  void Tag(const std::string& name) {
    if (model_[name].empty() || model_[name].front().content == 0) return;
    Version& version = model_[name].front();
    const v1::UpdateMetadataRequest update = NewTags("f/" + name, version.id);
    if (Send(update).reason() == v1::REASON_INHERITED) {
      const auto found = master::FindOwnOrInherited(machine(), update.key(), 0);
      ASSERT_TRUE(found.ok());
      v1::PutInlineRequest copy;
      copy.set_key(update.key());
      copy.set_value(std::string(found->record->inline_data()));
      copy.set_crc32c(version.content);
      copy.mutable_new_version()->set_copies_inherited(true);
      copy.mutable_new_version()->set_modified_unix_ms(found->record->modified_unix_ms());
      ASSERT_EQ(Send(copy).code(), 0u);
      ASSERT_EQ(Send(copy).reason(), v1::REASON_GENERATION_MISMATCH);
      ASSERT_EQ(Send(update).code(), 0u);
    }
    version.tags = update.metadata(0).value();
  }

  void Change() {
    const uint64_t draw = rng_.Below(50);
    if (draw < 22) return ChangeParent();
    if (draw < 30) return WriteIf(AnyName());
    if (draw < 34) return AddMarker(AnyName());
    if (draw < 45) return RemoveVersion(AnyName());
    if (draw < 49) return Tag(AnyName());
    for (uint64_t i = rng_.Below(kNames - 40), end = i + 40; i < end; ++i) AddMarker(names_[i]);
  }

  const Version* Current(const std::string& name) {
    const std::vector<Version>& versions = model_[name];
    return versions.empty() || versions.back().content == 0 ? nullptr : &versions.back();
  }

  void CheckReads() {
    const master::MasterMachine& member = groups_.machine(rng_.OneIn(2));
    const auto expect = [&](const std::string& name, std::optional<uint64_t> id,
                            const Version* version) {
      const std::optional<v1::ObjectInfo> object = Read(member, "f/" + name, id);
      ASSERT_EQ(object.has_value(), version != nullptr && version->content != 0) << name;
      if (!object.has_value()) return;
      EXPECT_EQ(object->version_id(), version->id) << name;
      EXPECT_EQ(object->crc32c(), version->content) << name;
      EXPECT_EQ(TagsOf(*object), version->tags) << name;
    };
    for (const std::string& name : names_) {
      expect(name, std::nullopt, Current(name));
      const std::vector<Version>& versions = model_[name];
      if (versions.empty() || versions.front().id != 0) expect(name, 0, nullptr);
      for (const Version& version : versions) expect(name, version.id, &version);
    }
  }

  void CheckListing() {
    v1::ListObjectsRequest request;
    request.set_prefix(rng_.OneIn(4) ? "f/1" : "f/");
    if (rng_.OneIn(3)) request.set_delimiter("/");
    std::vector<std::string> expected;
    for (const std::string& name : names_) {
      if (Current(name) == nullptr || !("f/" + name).starts_with(request.prefix())) continue;
      const std::string entry = request.delimiter().empty()
                                    ? absl::StrCat("f/", name, " ", Current(name)->content)
                                    : "f/" + name.substr(0, 2);
      if (expected.empty() || expected.back() != entry) expected.push_back(entry);
    }
    std::vector<std::string> listed;
    std::string after;
    const size_t limit = rng_.Between(1, 40);
    for (bool more = true; more && listed.size() <= expected.size();) {
      auto read = listings_.Plan(machine(), source_, request);
      ASSERT_TRUE(read.ok()) << read.status();
      const absl::StatusOr<master::ListPage> page = (*read)(after, limit);
      ASSERT_TRUE(page.ok()) << page.status();
      more = page->more;
      for (const master::ListEntry& entry : page->entries) {
        after = KeyInBucket(entry.key, "f");
        listed.push_back(entry.object == nullptr
                             ? after
                             : absl::StrCat(after, " ", entry.object->crc32c().value));
      }
    }
    EXPECT_EQ(listed, expected);
  }

  Rng rng_;
  HistoryGroups groups_;
  master::ForkListings listings_;
  std::vector<std::string> names_;  // sorted
  v1::ForkSource source_;
  v1::BucketRules parent_rules_;
  Model model_;
  uint64_t last_id_ = 0;
};

TEST(ForkSimTest, AForkChangesOnlyByItsOwnWrites) {
  const auto [first, last] = SimSeeds(1, Scaled(12, 1000));
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    ForkWorld(seed).Run();
  }
}

}  // namespace
}  // namespace ballast::testing

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/commands.h"
#include "tests/sim/history/history_groups.h"
#include "tests/unit/replication/fake_remote.h"

namespace ballast::testing {

// Undo, snapshots and replication of two buckets, "v" with versioning and "u" without, against a model. The shards and
// the decisions about each key are the real ones. Requests and acknowledgements are lost or late, and the shards
// restart, migrate and are restored from a backup.
class HistoryWorld {
 public:
  explicit HistoryWorld(uint64_t seed);

  // Empty, or the first broken rule: "seed N at TIME: RULE: ...".
  std::string Run(int steps);

 private:
  static constexpr uint64_t kGraceMs = 60'000;

  struct Entry {
    uint64_t generation = 0;
    uint32_t content = 0;  // its checksum; 0: a delete marker
    uint64_t size_bytes = 0;
    uint64_t unix_ms = 0;
    uint64_t tag = 0;  // the time of its last change
  };
  struct Removed {
    Entry entry;
    uint64_t unix_ms = 0;
    uint64_t restored_as = 0;
  };
  struct Key {
    std::vector<Entry> entries;  // oldest first
    std::vector<Removed> removed;
    std::set<uint64_t>
        kept_in_copy;  // generations that have left the source, and must stay in the copy
    std::set<uint64_t> maybe_in_copy;  // likewise, but they may have left before they were sent
    uint64_t changed_unix_ms = 0;
    uint64_t removed_unix_ms = 0;
  };
  using Contents = std::map<std::string, Entry>;  // the newest entry of each key
  struct BucketModel {
    std::optional<uint64_t> window_ms;
    uint64_t disturbed_unix_ms = 0;  // undo need not reach back further
    uint64_t target = 0;
  };
  // A copy of it goes with a backup.
  struct Model {
    std::map<std::string, Key> keys;
    std::map<std::string, BucketModel> buckets;
    std::map<uint64_t, Contents> snapshots;
    std::map<uint64_t, Contents> moments;  // by time
  };

  // history_world.cc
  void Fail(const std::string& rule, const std::string& text);
  void Step();
  void Change();
  void Pass(uint64_t ms);
  void RunLeader();
  void SetRules(const std::string& bucket);
  void Write(const std::string& key);
  void Delete(const std::string& key);
  void RemoveVersion(const std::string& key, bool expires);
  void Tag(const std::string& key);
  void Undelete(const std::string& key);
  void Reclaim();
  void Add(const std::string& key, Entry entry);
  bool IsHeld(const std::string& key, uint64_t generation) const;
  Contents Newest() const;
  uint64_t unix_ms() const { return 1'800'000'000'000 + groups_.now_ms; }
  master::CommandContext Context() const { return {unix_ms(), kGraceMs, 3'600'000}; }
  ShardId ShardOf(const std::string& key) const { return groups_.machine(false).ShardOf(key); }
  const master::MasterMachine& AnyMember() { return groups_.machine(rng_.OneIn(2)); }
  template <typename Request>
  master::mlog::Result Send(Request request);
  master::mlog::Result Propose(master::mlog::Command command);

  // history_checks.cc
  std::vector<v1::ObjectInfo> EntriesOf(const std::string& key);
  v1::GetHistoryResponse::Bucket HistoryOf(const std::string& bucket);
  void CheckEntries();
  void CheckUndo(const std::string& bucket);
  void CheckPast(const v1::AsOf& as_of, const Contents& expected);
  void CheckSnapshots();
  void CheckNothingIsLeft();

  // history_copy.cc
  void Deliver(const std::string& bucket, bool with_faults);
  void Acknowledge(const v1::AcknowledgePendingKeysRequest& request);
  replication::FakeRemote& RemoteOf(const std::string& key);
  bool IsInCopy(const std::string& key, uint64_t generation);
  // "Complete up to T", if there is one.
  std::optional<uint64_t> CompleteUpTo(const std::string& bucket);
  void CheckCopy(const std::string& bucket);

  const uint64_t seed_;
  Rng rng_;
  std::string failure_;
  HistoryGroups groups_;
  const bool to_ballast_;
  const bool permanent_deletes_;
  Model model_;
  std::optional<std::pair<HistoryGroups::Backup, Model>> backup_;
  uint64_t restored_unix_ms_ = 0;
  uint64_t last_id_ = 0;
  std::map<std::string, replication::FakeRemote> remotes_;
  std::map<std::pair<std::string, uint64_t>, uint64_t> remote_tags_;  // by key and generation
  std::vector<v1::AcknowledgePendingKeysRequest> late_;
};

}  // namespace ballast::testing

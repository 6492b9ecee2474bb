// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "catalog/config/check_budget.h"
#include "protos/object_info.pb.h"
#include "replication/core/key_stores.h"

namespace ballast::replication {

struct KeyDifference {
  enum class Kind { kNone, kMissing, kDifferent, kExtra, kExpired };

  Kind kind = Kind::kNone;
  std::string detail = "";            // of the newest entry that differs
  std::vector<uint64_t> resend = {};  // the generations that can be repaired by sending them again
  bool has_gap = false;               // an older entry differs that cannot be

  bool is_loss() const { return kind == Kind::kMissing || kind == Kind::kDifferent; }
};

// Compares the entries of a key that have a receipt with the destination's. Both are oldest first, and nothing of
// the key is pending. Older replicas that the source no longer has are no difference.
// A current version that somebody else wrote is recognized only if it is described. Pure.
KeyDifference CompareKey(const std::vector<v1::ObjectInfo>& source,
                         const std::vector<RemoteEntry>& remote, const KeyRules& rules);

// Whether the destination's own lifecycle rules may have removed the replica of an entry.
using MayHaveExpired = std::function<bool(const v1::ObjectInfo& entry, bool is_current)>;

// As CompareKey, without the older entries that have expired or that the destination never held. kExpired if the
// current version has.
KeyDifference CompareUnexpired(const std::vector<v1::ObjectInfo>& source,
                               const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                               const MayHaveExpired& may_have_expired);

// Withdraws the repair of an entry that the destination keeps losing.
void LimitRepairs(const std::vector<v1::ObjectInfo>& source, const KeyRules& rules,
                  KeyDifference& difference);

struct ReplicaPair {
  const v1::ObjectInfo* version;
  const RemoteEntry* replica;
  bool is_newest;  // on both sides
};

// The versions whose replicas look intact, newest first. They point into the arguments.
std::vector<ReplicaPair> PairReplicas(const std::vector<v1::ObjectInfo>& source,
                                      const std::vector<RemoteEntry>& remote,
                                      const KeyRules& rules);

// For a replica whose data differs or cannot be read. It is replaced only if its origin shows that the source sent it.
KeyDifference DamageOf(const ReplicaPair& pair, const KeyRules& rules, bool unreadable);

// The entries of one key at a Ballast that the source does not have: versions, oldest first, and then markers.
// They may be foreign. Without `whole_history`, only a current version whose key the source has deleted counts.
std::vector<RemoteEntry> FindSurplus(const std::vector<v1::ObjectInfo>& source,
                                     const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                                     bool whole_history);

// What the checks of one target have found (docs/design/replication.md#checking-the-copy). Pure.

// Bytes of the version with this generation.
struct DataRange {
  uint64_t generation = 0;
  uint64_t offset = 0;
  uint64_t size = 0;
};

struct CheckedKey {
  std::string name;  // at the destination
  bool in_source = true;
  bool pending = false;  // so it was not compared
  KeyDifference difference = {};
  DataRange damage = {};    // where the data differs; of size 0 if it does not
  bool unreadable = false;  // the damage is a failure to read, which may pass
  bool resent = false;
  bool unread = false;  // a side did not provide the data
  uint64_t read_bytes = 0;

  bool repaired() const { return resent && !difference.has_gap; }
};

struct PassCounts {
  uint64_t keys = 0;
  uint64_t read_bytes = 0;
  uint64_t repaired_keys = 0;
  uint64_t expired_keys = 0;
  uint64_t unread_keys = 0;
  uint64_t unnamed_keys = 0;  // that differ, and did not fit into CheckState::differences
  bool lost_bucket = false;
};

struct KnownDifference {
  std::string detail;
  DataRange damage;
  bool repaired = false;  // or only suspected: it is kept to read `damage` again
  uint64_t pass = 0;      // that saw the key last
};

struct CheckState {
  static constexpr size_t kDifferencesMax = 32;
  static constexpr size_t kErrorBytesMax = 500;

  // What was known under another id of the target is void.
  void Bind(uint64_t target_id);
  // The destination may have lost the copy. A pass must begin and end before it counts as complete again.
  void Suspect();
  // Binds, and continues the running pass or begins one.
  void Resume(uint64_t target_id, uint64_t now_unix_ms);
  // Data counts as lost only if it was unreadable in an earlier pass too. Until then, this removes the difference.
  void DeferUnreadable(CheckedKey& key) const;
  // Counts the next key of the pass.
  void Add(const CheckedKey& key);
  void Finish(uint64_t now_unix_ms);
  // Updates only `differences`. False if a difference that was not repaired has found no place there.
  bool Remember(const CheckedKey& key);

  // The range that differed last time, if one of these versions has it.
  std::vector<DataRange> KnownDamage(absl::string_view key,
                                     const std::vector<DataRange>& versions) const;
  // Those that could not be repaired.
  uint64_t DifferingKeys() const;

  uint64_t target = 0;
  uint64_t pass = 0;
  bool running = false;
  std::string cursor;  // the last key of the running pass
  uint64_t started_unix_ms = 0;
  uint64_t worked_unix_ms = 0;
  uint64_t finished_unix_ms = 0;
  PassCounts current;
  PassCounts last;
  std::map<std::string, KnownDifference> differences;  // by key
  bool remote_versioned = false;
  uint64_t failures = 0;  // in a row
  std::string error;
  std::string bucket_created;  // as the destination lists it; empty: unknown
  bool suspected = false;
  std::string unreachable;  // why the remote bucket could not be asked last time
};

// When the background check runs, and what it reads (docs/design/replication.md#checking-the-copy). Pure.

// What the checks of a destination have used in the current interval.
struct CheckUsage {
  uint64_t since_unix_ms = 0;
  uint64_t requests = 0;
  uint64_t bytes = 0;
};

// Starts a new interval if the last has ended. Overdrafts are carried over, and savings are not.
CheckUsage AdvanceUsage(const CheckUsage& usage, const s3::CheckBudget& budget,
                        uint64_t now_unix_ms);

// Whether a pass is to begin or continue, for a target that has had its rules since `since_unix_ms`.
bool IsCheckDue(const CheckState& state, const s3::CheckBudget& budget, uint64_t since_unix_ms,
                uint64_t now_unix_ms);

// The ranges to read of a key with these versions, in one of a destination's `target_count` buckets.
// While a bucket does not change, successive passes read every byte of it.
std::vector<DataRange> PlanSample(const CheckState& state, const s3::CheckBudget& budget,
                                  const CheckUsage& usage, size_t target_count,
                                  absl::string_view key, const std::vector<DataRange>& versions);

}  // namespace ballast::replication

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {

// Both return OK, or INVALID_ARGUMENT naming the field.
absl::Status CheckBucketName(absl::string_view bucket);
absl::Status CheckBucketRules(const v1::master_log::BucketRules& rules);

// Whether they say nothing, so that a shard forgets the bucket.
bool RemovesRules(const v1::master_log::BucketRules& rules);

class Shard;
// The rules whose targets apply to a key: its bucket's, or else those of kUnbucketed. May be null.
const v1::master_log::BucketRules* ReplicationRulesOf(const Shard& shard, absl::string_view key);

// Of so many buckets, kVersionedBucketsMax may have state in each shard. Both limits are
// part of what the log means.
inline constexpr size_t kRuledBucketsMax = 100'000;

// Whether each shard keeps something of its own for these rules, which may be null.
bool HasShardState(const v1::master_log::BucketRules* rules);

class SharedRules;

// The bucket rules of one shard, as its differences from the SharedRules of its group. Sharing only
// saves space: Find returns the same whatever is shared, so members may share differently. Rules
// cannot belong to the group, because a shard that is frozen or has a higher write epoch differs.
//
// A returned pointer is valid until the bucket's rules change in any table of the group.
class RuleTable {
 public:
  using Rules = v1::master_log::BucketRules;
  using Entry = std::shared_ptr<const Rules>;
  // Ordered by bucket. They never change, so any thread may read them.
  using Entries = std::vector<Entry>;

  RuleTable() = default;
  // With exactly these rules.
  explicit RuleTable(std::shared_ptr<const SharedRules> shared);
  RuleTable(RuleTable&&) = default;
  RuleTable& operator=(RuleTable&&) = default;

  // Null if the bucket has none.
  const Rules* Find(absl::string_view bucket) const;
  // A private copy, for changes of the shard's state. Null unless HasShardState, which must stay so.
  Rules* FindOwn(absl::string_view bucket);
  void Set(const Rules& rules);
  void Erase(absl::string_view bucket);
  // INVALID_ARGUMENT if Set would exceed `buckets_max`, or the limit of buckets with state.
  absl::Status CheckLimits(const Rules& rules, size_t buckets_max) const;
  // Takes one of entries() or differences(). False if it is invalid.
  bool Import(const Rules& rules);

  size_t size() const { return size_; }
  bool shares() const { return shared_ != nullptr; }
  bool Differs(absl::string_view bucket) const { return own_.contains(bucket); }
  Entries entries() const;
  // One with only a name stands for shared rules that the shard lacks.
  Entries differences() const;
  // The rules that have replication targets, by bucket.
  std::map<std::string, Rules, std::less<>> Replicated() const;

 private:
  friend class SharedRules;

  const Rules* FindShared(absl::string_view bucket) const;
  // Null: none.
  void Assign(absl::string_view bucket, const Rules* rules);

  std::shared_ptr<const SharedRules> shared_;
  // Null hides the shared rules. Only those with HasShardState change in place.
  std::map<std::string, std::shared_ptr<Rules>, std::less<>> own_;
  size_t size_ = 0;
  size_t stateful_ = 0;
};

// The rules that most shards of a group have. Unless a method says otherwise, it keeps the rules of
// every table as they are.
class SharedRules : public std::enable_shared_from_this<SharedRules> {
 public:
  using Rules = RuleTable::Rules;
  using Tables = absl::Span<RuleTable* const>;

  const Rules* Find(absl::string_view bucket) const;
  size_t size() const { return rules_.size(); }
  RuleTable::Entries entries() const;

  // Takes the next of entries(). False if it is invalid. Requires: no table shares these.
  bool Import(const Rules& rules);
  // Become those of `table`. Requires: no table shares these.
  void CopyFrom(const RuleTable& table);
  // Makes a table that shares nothing share these. Adds the buckets that are worth a Fold.
  void Attach(RuleTable& table, std::set<std::string>& differing) const;
  // Shares the bucket's rules that a majority has, if there is one. `tables`: all that share these.
  void Fold(const std::string& bucket, Tables tables);
  // Shares `rules`, which may be null, and thereby gives them to the `followers`. Requires: these and
  // the `others` are all tables that share; no follower Differs, or has or gets state.
  void Replace(const std::string& bucket, const Rules* rules, Tables followers, Tables others);

 private:
  friend class RuleTable;

  void Store(const std::string& bucket, RuleTable::Entry rules);

  std::map<std::string, RuleTable::Entry, std::less<>> rules_;
  std::set<std::string> replicated_;
  size_t stateful_ = 0;
};

// What the masters enforce about encryption at rest. They have no keys, and know ciphertext by its
// metadata entry (catalog/FORMATS.md).

// ENCRYPTION_REQUIRED if the key's bucket has default encryption.
absl::Status CheckTakesPlaintext(const Shard& shard, absl::string_view key);
// The same if the command would make an unencrypted object or upload.
absl::Status CheckEncrypts(const Shard& shard, const v1::master_log::Command& command);
// The same for a leader, so that a refused value does not reach the log on the disks. A request that
// has a reply already passes, and gets that reply.
absl::Status CheckEncryptsBeforeLogging(const Shard& shard, const v1::master_log::Command& command);

// OBJECT_ENCRYPTED if its stored bytes are not its content.
absl::Status CheckIsPlaintext(const ObjectRecord& object);

}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "protos/protection.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/maintenance/erasure/conversion.h"
#include "services/master/maintenance/repair/repair_queue.h"

namespace ballast::master {

// Keeps a leader's ProtectionPolicy up to date with the settings and the disks.
//
// A disk counts while it is registered and not draining. A dead one counts for kOutageWindows times the
// period that declared it dead (an hour by default), so that an outage changes no profile. After that,
// stripes that have nowhere to rebuild its fragments are converted to a shorter profile.
//
// Not thread-safe.
class PolicyTracker {
 public:
  static constexpr int kOutageWindows = 240;

  // True if the policy has changed.
  bool Update(Fleet& fleet, SteadyTime now);

  const ProtectionPolicy& policy() const { return policy_; }
  // The capacity of a disk that counts is unknown, so the policy may still change.
  bool provisional() const { return provisional_; }

 private:
  struct Disk {
    uint64_t capacity_bytes = 0;  // the last reported; a failed disk reports none
    SteadyTime last_seen;         // when it was last not dead
  };

  // The disks that count.
  struct Topology {
    FailureDomains domains;
    size_t machines = 0;
    std::map<Tier, FailureDomains> of_tiers;

    friend bool operator==(const Topology&, const Topology&) = default;
  };

  Topology Survey(Fleet& fleet, SteadyTime now);

  std::map<ServerIndex, Disk> disks_;
  Topology topology_;
  uint64_t registry_version_ = 0;
  ProtectionPolicy policy_;
  bool provisional_ = false;
};

class Leader;

// Brings every chunk into the layout that the protection policy wants, a few at a time, within the
// rate limit of rebalancing and after repair. Transitions have the limits of repair while the store is idle. Whatever fails is found again by a later scan, also by the
// next leader, which releases the handles that this one has reserved.
//
// Concurrency: everything on the executor.
class ConversionLoop {
 public:
  explicit ConversionLoop(Leader& leader);

  void Tick();
  void UpdatePolicy();
  const ProtectionPolicy& policy() const { return tracker_.policy(); }

  void OnObjectChanged(ShardId shard, absl::string_view key, Generation generation);
  void OnShardReplaced(ShardId shard);
  // Whether a bucket's objects may be expendable depends on its rules.
  void OnBucketRulesChanged();
  void OnCommandResult(ServerIndex server, uint64_t command_id, const absl::Status& status);
  void OnSessionEnded(ServerIndex server);
  void OnReport();
  // A client is about to read or write chunks.
  void OnClientTransfer();
  // The chunk's parity does not match its data: it gets a new stripe of the same profile.
  void Recode(ChunkHandle chunk);

  // Empty if conversions may begin.
  std::string WhyNotBegin(bool yields_to_repair = true) const;
  bool IsConverting(ChunkHandle chunk) const { return attempts_.contains(chunk); }
  // Includes the work of BundleLoop.
  v1::ProtectionState State() const;
  const FailingChunks& failing() const { return failing_; }

 private:
  struct Attempt {
    std::optional<Conversion> conversion;  // absent while its handles are being reserved
    bool logging = false;                  // the attempt ends with the outcome of a proposal
    uint64_t policy_changes = 0;           // when it began
    ErasureProfile profile;
    std::optional<NotedObject> awaited_by = std::nullopt;
  };

  void Step();
  void Find();
  void BeginRecodes();
  void BeginSome();
  absl::StatusOr<ConversionTask> Plan(const MisstoredChunk& chunk, const ChunkRecord& record);
  void Begin(ConversionTask task, std::optional<NotedObject> awaited_by = std::nullopt);
  void Reexamine(const std::optional<NotedObject>& object);
  std::vector<PlacementCandidate> CandidatesFor(const ConversionTask& task, uint32_t count);
  void Advance(ChunkHandle chunk, Attempt& attempt);
  uint64_t Send(const Conversion& conversion, const Conversion::Order& order);
  void End(ChunkHandle chunk, const absl::Status& status);
  void ReleaseAbandoned();
  // None if the chunk is gone, or its shard is not maintained here.
  std::optional<ChunkRecord> FindRecord(ChunkHandle chunk) const;
  size_t AttemptsMax(bool unpaced = false) const;
  bool IsUnpaced(const MisstoredChunk& chunk) const;
  void DescribeClasses(v1::ProtectionState& state) const;

  Leader& leader_;
  PolicyTracker tracker_;
  uint64_t policy_changes_ = 0;
  ConversionPlanner planner_;
  FailingChunks failing_;
  std::deque<MisstoredChunk> queue_;
  std::map<ChunkHandle, Attempt> attempts_;
  std::set<ShardId> to_retry_;  // scanned again at retry_at_
  SteadyTime retry_at_;
  std::map<ChunkHandle, uint64_t> to_recode_;  // with the first fragment of the wrong stripe
  SteadyTime recode_at_;
  SteadyTime idle_from_;
  bool blocked_ = false;    // until the next tick
  size_t proposed_ = 0;     // commands other than an attempt's that have no outcome yet
  std::string last_error_;  // since the last success
  v1::ProtectionState totals_;
  LaterRun step_;
  Lifetime life_;
};

}  // namespace ballast::master

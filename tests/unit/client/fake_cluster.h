// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/master/routing_cache.h"
#include "client/public/cancellation.h"

namespace ballast::client {

// Virtual time for retry loops: waiting takes none and moves the clock.
class FakePacer final : public Pacer {
 public:
  SteadyTime Now() override;
  void Wait(absl::Duration duration, const Cancellation* cancel) override;
  absl::Duration waited() const;

 private:
  mutable absl::Mutex mu_;
  absl::Duration now_ ABSL_GUARDED_BY(mu_);
};

// A shard controller of one group, or whatever configuration a test sets. Also which group serves which
// shard while it moves: that is what a FakeMaster with SetCluster goes by.
class FakeCluster final : public ClusterSource {
 public:
  // Shards 0..15, all owned by group 1 with these masters.
  explicit FakeCluster(const std::vector<std::string>& masters);

  absl::StatusOr<v1::Configuration> CurrentConfiguration() override;
  std::vector<v1::MovingShard> MovingShards() override;

  void Set(const v1::Configuration& configuration);
  void FailWith(const absl::Status& status);
  int fetches() const;

  // --- groups and moves, each the next configuration ---
  void AddGroup(uint32_t group, const std::string& address);
  // Gives its shards to `heir` at once; nobody listens at its addresses any more.
  void RemoveGroup(uint32_t group, uint32_t heir);
  // `to` owns the shard from now on; who served it goes on until FinishMove.
  void BeginMove(uint32_t shard, uint32_t to);
  // --- no new configuration ---
  void Freeze(uint32_t shard);  // nobody serves it until FinishMove
  void FinishMove(uint32_t shard);
  bool IsMoving(uint32_t shard) const;
  bool IsFrozen(uint32_t shard) const;

  void Silence(const std::string& address);  // for good

  // What a master at this address says to a request for the shard; OK: it serves it.
  absl::Status Serve(const std::string& address, uint32_t shard) const;
  // False if it is of no group now.
  bool Listens(const std::string& address) const;

 private:
  struct Move {
    uint32_t from = 0;
    bool frozen = false;
  };
  uint32_t GroupOf(const std::string& address) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NextVersion() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    configuration_.set_version(configuration_.version() + 1);
  }

  mutable absl::Mutex mu_;
  v1::Configuration configuration_ ABSL_GUARDED_BY(mu_);
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
  int fetches_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint32_t, Move> moves_ ABSL_GUARDED_BY(mu_);  // by shard
  std::set<std::string> silent_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client

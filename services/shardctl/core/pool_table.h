// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/routing/hash_ring.h"
#include "protos/internal/shardctl_log.pb.h"
#include "protos/pool_service.pb.h"

namespace ballast::shardctl {

// The routing pools of the cluster, as the replicated log makes them; a part of ConfigMachine.
//
// Invariants: a pool's servers are ordered by id, each once; versions of a name never fall, also
// over deletion; the limits below hold. Concurrency: none. Failure: as pool_service.proto says; a
// failed change changes nothing.
class PoolTable {
 public:
  static constexpr size_t kPoolsMax = 1000;
  static constexpr int kServersMax = 10'000;        // of one pool
  static constexpr uint64_t kPointsMax = 1u << 21;  // of one pool
  static constexpr size_t kPoolBytesMax = size_t{3} << 20;
  static constexpr size_t kBytesMax = size_t{16} << 20;  // of all pools
  static constexpr uint32_t kPointsPerWeight = 1024;     // the default
  static constexpr double kWeightMax = 1000;

  using Command = v1::shardctl_log::Command;
  using Pool = v1::shardctl_log::Pool;

  absl::Status Apply(const Command::CreatePool& create);
  absl::Status Apply(const Command::DeletePool& erase);
  absl::Status Apply(const Command::PutPoolServer& put);
  absl::Status Apply(const Command::RemovePoolServer& remove);

  // Grows with every change.
  uint64_t version() const { return version_; }
  // Null if there is none. Valid until the next change.
  const Pool* Find(absl::string_view name) const;
  const std::map<std::string, Pool, std::less<>>& pools() const { return pools_; }

  void Save(v1::shardctl_log::Image* image) const;
  // DATA_LOSS: the image breaks an invariant; the table is empty then.
  absl::Status Restore(const v1::shardctl_log::Image& image);
  void Clear();

 private:
  absl::Status Change(Pool pool);  // replaces the pool of this name, within the limits

  std::map<std::string, Pool, std::less<>> pools_;
  uint64_t version_ = 0;
  size_t bytes_ = 0;  // of all pools, serialised
};

// POOL_NOT_FOUND.
absl::Status NoPool(absl::string_view name);

// What can be checked without the table: INVALID_ARGUMENT, naming the field.
absl::Status ValidatePoolName(absl::string_view name);
absl::Status ValidatePoolServerId(absl::string_view id);
absl::Status ValidateWeight(double weight);
absl::Status ValidatePointsPerWeight(uint32_t points);

// A server's points on the ring of a pool.
uint32_t PointsOf(const v1::shardctl_log::PoolServer& server, uint32_t points_per_weight);
v1::Pool ToWire(const v1::shardctl_log::Pool& pool);
// For HashRing::Make.
std::vector<HashRing::Server> RingServersOf(const v1::shardctl_log::Pool& pool);

// The rings of pools that were routed over lately, brought up to date when they are asked for: a
// few changed servers cost O(points), others a new ring.
//
// Concurrency: none. Pure; what it keeps can be made again from the pools, and is bounded.
class PoolRings {
 public:
  explicit PoolRings(size_t bytes_max = size_t{256} << 20) : bytes_max_(bytes_max) {}

  // Valid until the next call. Requires: a pool of PoolTable.
  const HashRing& RingOf(const v1::shardctl_log::Pool& pool);

  size_t size() const { return rings_.size(); }

 private:
  struct Kept {
    uint64_t version = 0;
    HashRing ring;
  };
  void MakeRoom(const std::string& keep);

  const size_t bytes_max_;
  std::map<std::string, Kept, std::less<>> rings_;
};

}  // namespace ballast::shardctl

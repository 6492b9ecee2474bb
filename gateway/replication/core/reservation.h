// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/steady_time.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// An endpoint's side of the reservation of one target in one master group, with the keys that it has fetched
// (docs/internals/protocols/replication.md#reservations). Pure.
class Reservation {
 public:
  // Whether it was ever granted.
  bool granted() const { return renewed_.has_value(); }
  bool IsRenewalDue(SteadyTime now) const;
  // Nothing may be written from then on. Requires: granted().
  SteadyTime writable_until() const;
  // Whether no response can continue it any more.
  bool HasLapsed(SteadyTime now) const;

  void FillRequest(v1::FetchPendingKeysRequest& request) const;
  // For the response to a request that was sent at `asked`. False if another endpoint may have had one of the keys
  // meanwhile, or may get it; the reservation is then over.
  bool Renew(const v1::FetchPendingKeysResponse& response, SteadyTime asked, SteadyTime now);

  size_t key_count() const { return keys_.size(); }
  // For a key of the last response. False if it has the key already.
  bool Add(const v1::PendingKey& key) { return keys_.try_emplace(key.key(), key.shard()).second; }
  void Remove(const std::string& key) { keys_.erase(key); }
  // How many more keys a fetch could skip, besides these.
  size_t Room() const;

 private:
  std::optional<SteadyTime> renewed_;
  uint64_t term_ = 0;
  std::vector<uint64_t> tenures_;
  std::map<std::string, uint32_t> keys_;  // with their shards
};

}  // namespace ballast::replication

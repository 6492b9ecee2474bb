// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/protection_policy.h"

namespace ballast::master {

// A replicated chunk that a client writes.
struct ChunkWrite {
  DraftId draft;  // 0: the write is only beginning
  uint32_t wanted_replicas = 0;
  uint32_t required_replicas = 0;
  uint64_t bytes = 0;
};

// Decides whether a new chunk is safe enough, for placement, for sealing and for `ballast status`
// (docs/internals/protocols/write_path.md#how-safe-a-write-must-be).
//
// A chunk needs as many of its wanted replicas, in as many failure domains, as the servers that take
// writes allow. What a client remembers never lowers that. A server on which a write has just failed
// is *excused* for some seconds, and FailsWrites says so for as long as a chunk may be sealed without it.
// An excuse alone does not confine a chunk to one domain; see MayBeConfined.
//
// The failure domains are the zones if there are several, else the hosts if there are several, else the servers.
//
// Concurrency: none. Ownership: the fleet outlives it.
class WriteSafety {
 public:
  explicit WriteSafety(const Fleet& fleet) : fleet_(fleet) {}

  void OnRegistryChanged();
  // A write of `draft` has just failed on these servers, named as in avoid_server_ids.
  void OnFailures(DraftId draft, const std::vector<std::string>& ids, SteadyTime now);
  // The server's heartbeats say from now on whether it takes writes.
  void OnSessionEnded(ServerIndex server) { failures_.erase(server); }
  void OnSealed(absl::Span<const ServerIndex> servers);
  // Forgets the excuses that have ended.
  void Expire(absl::FunctionRef<bool(DraftId)> is_being_written, SteadyTime now);

  // Fleet::Candidates for PlaceChunks, of which only those are still avoided that the chunk can do without.
  //   UNAVAILABLE / NOT_READY   it needs a server that is expected to report soon
  absl::StatusOr<std::vector<PlacementCandidate>> Candidates(
      const ChunkWrite& write, const std::vector<std::string>& avoid_ids, SteadyTime now, Rng& rng);
  // Makes PlaceChunks spread replicas over the failure domains.
  void UseDomainsAsZones(std::vector<PlacementCandidate>& candidates) const;
  bool MaySeal(const ChunkWrite& write, absl::Span<const ServerIndex> servers,
               SteadyTime now) const;
  // With a fragment on each server, no domain has more than `policy` allows.
  bool MaySealStripe(absl::Span<const ServerIndex> servers, const ProtectionPolicy& policy) const;
  // Whether a chunk on these servers has all the protection that a healthy cluster would give it.
  bool IsComplete(absl::Span<const ServerIndex> servers, uint32_t wanted_replicas) const;
  bool FailsWrites(ServerIndex server, SteadyTime now) const;

 private:
  struct Spread {
    size_t replicas = 0;
    size_t domains = 0;
  };
  struct Period {
    SteadyTime since;
    SteadyTime until;
  };
  struct Failure {
    SteadyTime latest;
    std::map<DraftId, Period> drafts;  // that failed there themselves
  };
  // The servers that a chunk could use. usable ⊆ untried ⊆ possible.
  struct Choice {
    Spread possible;  // they take writes by their heartbeats, or are expected to report soon
    Spread untried;   // they take writes, and this write has not failed on them
    Spread usable;    // they take writes, and are not excused
  };

  // The failure of another write excuses a server for `shared_excuse`.
  Choice ChoiceOf(const ChunkWrite& write, absl::Duration shared_excuse, SteadyTime now) const;
  Spread Needed(const ChunkWrite& write, const Choice& choice, SteadyTime now) const;
  bool MayBeConfined(const Choice& choice, SteadyTime now) const;
  Spread SpreadOf(absl::Span<const ServerIndex> servers) const;
  uint32_t DomainNumber(ServerIndex server) const;
  bool HasSpace(ServerIndex server, uint64_t bytes) const;
  bool IsExcused(ServerIndex server, DraftId draft, absl::Duration shared_excuse,
                 SteadyTime now) const;

  const Fleet& fleet_;
  std::vector<uint32_t> domains_;  // by server index
  size_t domain_count_ = 0;        // of the servers that may take replicas
  bool has_machines_ = false;      // the domains are zones or hosts
  std::map<ServerIndex, Failure> failures_;
  std::optional<Period> confined_;  // writes have found no second domain, and none has reached one
};

}  // namespace ballast::master

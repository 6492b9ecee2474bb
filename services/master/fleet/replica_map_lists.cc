// SPDX-License-Identifier: Apache-2.0
// The stages of lists: what reports make of them, and what is asked for.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/fleet/replica_map.h"

namespace ballast::master {
namespace {

constexpr uint64_t kEndOfSequences = ChunkHandle::kSequenceMax + 1;
// Any report, and any list that is emptied.
constexpr int64_t kReportWork = 32;

absl::Status CheckReplica(const v1::ReplicaReport& replica, ShardId shard) {
  const ChunkHandle handle(replica.handle());
  if (handle.shard() != shard || handle.sequence() == 0) {
    return InvalidArgument(
        absl::StrCat("report of shard ", shard.value(), " holds the handle ", handle.ToString()));
  }
  if (replica.length_bytes() > kChunkBytesMax) {
    return InvalidArgument(
        absl::StrCat("replica ", handle.ToString(), " is ", replica.length_bytes(), " bytes long"));
  }
  return absl::OkStatus();
}

}  // namespace

ReplicaMap::Scope ReplicaMap::ScopeOf(ServerIndex server, ShardId shard, int64_t& work,
                                      SteadyTime now) {
  Server& known = servers_[server];
  known.summed = false;
  return {server, shard, known.lists[shard], work, now, {}};
}

void ReplicaMap::SumUp(Server& server) const {
  if (std::exchange(server.summed, true)) {
    return;
  }
  server.all_complete = true;
  server.digest = 0;
  server.count = 0;
  for (const ShardId shard : catalog_.owned_shards()) {
    const auto it = server.lists.find(shard);
    if (it == server.lists.end() || it->second.stage != Stage::kComplete) {
      server.all_complete = false;
      return;
    }
    server.digest += it->second.digest.value();
    server.count += it->second.count;
  }
}

std::optional<uint64_t> ReplicaMap::WholeCount(ServerIndex server) {
  const auto known = servers_.find(server);
  if (known == servers_.end()) {
    return std::nullopt;
  }
  SumUp(known->second);
  return known->second.all_complete ? std::optional<uint64_t>(known->second.count) : std::nullopt;
}

void ReplicaMap::OnStreamBegan(ServerIndex server, Liveness::Holder holder, SteadyTime now) {
  Server& known = servers_[server];
  const bool same = std::exchange(known.holder, holder) == holder;
  known.began_at = now;
  known.summed = false;
  for (auto& [shard, list] : known.lists) {
    list.stage = same && list.IsAsTold() ? Stage::kRetained : Stage::kSilent;
  }
}

// --- stages --------------------------------------------------------------------------------------

void ReplicaMap::BeginList(List& list) {
  list.stage = Stage::kListing;
  list.digest = ReplicaDigest();
  list.count = 0;
  list.next_sequence = 0;
}

bool ReplicaMap::SkipTo(Scope& at, uint64_t sequence) {
  at.list.heard_at = at.now;
  at.list.next_sequence = Sweep(at, at.list.next_sequence, sequence, /*counted=*/false);
  return at.list.next_sequence == sequence;
}

bool ReplicaMap::EndList(Scope& at, const v1::ShardReport& report) {
  if (!SkipTo(at, kEndOfSequences)) {
    return false;
  }
  Settle(at, report);
  return true;
}

// What we could not account for (a removal of something we never heard of, facts lost with a slot)
// shows here as a difference.
void ReplicaMap::Settle(Scope& at, const v1::ShardReport& report) {
  if (at.list.digest.value() != report.digest() || at.list.count != report.replica_count()) {
    at.list.stage = Stage::kWantsList;
    return;
  }
  at.list.stage = Stage::kComplete;
  SetKnown(at.server, at.shard, at.list);
}

absl::StatusOr<ReplicaMap::Ingested> ReplicaMap::Ingest(ServerIndex server,
                                                        const v1::ShardReport& report,
                                                        Cursor& cursor, int64_t& work,
                                                        SteadyTime now) {
  const ShardId shard(report.shard());
  if (report.shard() >= catalog_.shard_count()) {
    return InvalidArgument(absl::StrCat("no such shard: ", report.shard()));
  }
  if (report.offer() && (report.full_begin() || report.full_end() || report.replicas_size() > 0 ||
                         report.removed_handles_size() > 0)) {
    return InvalidArgument(absl::StrCat("an offer of shard ", report.shard(), " is not empty"));
  }
  // No more than these can be taken in by this call.
  const int64_t checked =
      std::min<int64_t>(report.replicas_size(), cursor.replica + work / kReplicaWork + 1);
  for (int i = cursor.replica; i < checked; ++i) {
    RETURN_IF_ERROR(CheckReplica(report.replicas(i), shard));
  }
  if (catalog_.chunks(shard) == nullptr) {
    return Ingested();  // the server's configuration differs from ours for a moment
  }
  Scope at = ScopeOf(server, shard, work, now);
  at.out.done = report.offer() ? TakeOffer(at, report, cursor) : TakeReplicas(at, report, cursor);
  work -= kReportWork;
  return std::move(at.out);
}

bool ReplicaMap::TakeReplicas(Scope& at, const v1::ShardReport& report, Cursor& cursor) {
  if (!std::exchange(cursor.begun, true) && report.full_begin()) {
    BeginList(at.list);
  }
  const bool listing = at.list.stage == Stage::kListing;
  if (!listing && at.list.stage != Stage::kComplete) {
    return true;  // nothing to build on: the list is to come, or is asked for
  }
  for (; cursor.replica < report.replicas_size(); ++cursor.replica) {
    if (at.work <= 0) {
      return false;
    }
    const v1::ReplicaReport& replica = report.replicas(cursor.replica);
    const uint64_t sequence = ChunkHandle(replica.handle()).sequence();
    if (listing) {
      if (sequence < at.list.next_sequence) {
        at.list.stage = Stage::kWantsList;  // not ascending
        return true;
      }
      if (!SkipTo(at, sequence)) {
        return false;
      }
      at.list.next_sequence = sequence + 1;
    }
    Put(at, replica, /*counted=*/!listing);
    at.work -= kReplicaWork;
  }
  if (listing) {
    return !report.full_end() || EndList(at, report);
  }
  if (!TakeRemovals(at, report, cursor)) {
    return false;
  }
  Settle(at, report);
  return true;
}

bool ReplicaMap::TakeRemovals(Scope& at, const v1::ShardReport& report, Cursor& cursor) {
  for (; cursor.removed < report.removed_handles_size(); ++cursor.removed) {
    if (at.work <= 0) {
      return false;
    }
    at.work -= kReplicaWork;
    const ChunkHandle handle(report.removed_handles(cursor.removed));
    if (handle.shard() == at.shard) {
      SweepWindow(at, handle.sequence(), handle.sequence() + 1, /*counted=*/true);
    }
  }
  return true;
}

bool ReplicaMap::TakeOffer(Scope& at, const v1::ShardReport& report, Cursor& cursor) {
  if (!std::exchange(cursor.begun, true)) {
    if (at.list.IsAsTold()) {
      Settle(at, report);
    } else {
      at.list.stage = Stage::kWantsList;
    }
    if (at.list.stage == Stage::kComplete || report.replica_count() > 0) {
      return true;
    }
    BeginList(at.list);  // it holds nothing: that is all of its list
  }
  return at.list.stage != Stage::kListing || EndList(at, report);
}

ReplicaMap::Ingested ReplicaMap::IngestEmptyLists(ServerIndex server,
                                                  absl::Span<const ShardId> named,
                                                  EmptyCursor& cursor, int64_t& work,
                                                  SteadyTime now) {
  Ingested out;
  for (const ShardId shard : catalog_.owned_shards()) {
    if (shard < cursor.next || std::binary_search(named.begin(), named.end(), shard)) {
      continue;
    }
    if (std::exchange(cursor.next, shard) != shard) {
      cursor.list = Cursor();
    }
    Scope at = ScopeOf(server, shard, work, now);
    at.out = std::move(out);
    at.out.done = TakeOffer(at, v1::ShardReport::default_instance(), cursor.list);
    work -= kReportWork;
    out = std::move(at.out);
    if (!out.done) {
      return out;
    }
  }
  return out;
}

// --- questions -----------------------------------------------------------------------------------

std::vector<ShardId> ReplicaMap::NextAsks(ServerIndex server, SteadyTime now,
                                          absl::Duration patience, size_t asks_max) {
  std::vector<ShardId> asks;
  Server& known = servers_[server];
  SumUp(known);
  if (known.all_complete) {
    return asks;
  }
  for (const ShardId shard : catalog_.owned_shards()) {
    if (asks.size() == asks_max) {
      break;
    }
    List& list = known.lists[shard];
    const bool due = list.stage == Stage::kWantsList ||
                     (list.stage != Stage::kComplete &&
                      now - std::max(known.began_at, list.heard_at) >= patience);
    if (due && now >= list.next_ask_at) {
      list.next_ask_at = now + patience;
      asks.push_back(shard);
    }
  }
  return asks;
}

bool ReplicaMap::WantsAllDigests(ServerIndex server, uint64_t digest, uint64_t count,
                                 SteadyTime now, absl::Duration patience) {
  Server& known = servers_[server];
  SumUp(known);
  const bool asked_lately =
      known.digests_asked_at.has_value() && now - *known.digests_asked_at < patience;
  if (!known.all_complete || asked_lately || (known.digest == digest && known.count == count)) {
    return false;
  }
  known.digests_asked_at = now;
  return true;
}

}  // namespace ballast::master

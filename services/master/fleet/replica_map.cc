// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/replica_map.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::master {

// What is held where, in records and beside them.

namespace {

constexpr uint8_t kHeldMask = ChunkRecord::kLive | ChunkRecord::kCorrupt;

uint8_t FlagsFor(bool sound, bool verified) {
  if (!sound) {
    return ChunkRecord::kCorrupt;
  }
  return static_cast<uint8_t>(ChunkRecord::kLive | (verified ? ChunkRecord::kVerified : 0));
}

bool Fits(const ChunkRecord& record, const ReplicaFacts& facts) {
  return record.length_bytes() == facts.length_bytes && record.crc32c().value == facts.crc32c;
}

ReplicaFacts FactsIn(const ChunkRecord& record, uint8_t flags) {
  return {record.length_bytes(), record.crc32c().value, (flags & ChunkRecord::kCorrupt) != 0};
}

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

void ReplicaMap::UpdateRecord(ChunkHandle handle, absl::FunctionRef<void(ChunkRecord&)> change) {
  if (ChunkTable* const table = catalog_.chunks(handle.shard())) {
    table->Update(handle.sequence(), change);
  }
}

const ReplicaMap::List* ReplicaMap::FindList(ServerIndex server, ShardId shard) const {
  const auto known = servers_.find(server);
  if (known == servers_.end()) {
    return nullptr;
  }
  const auto list = known->second.lists.find(shard);
  return list == known->second.lists.end() ? nullptr : &list->second;
}

void ReplicaMap::OnServerForgotten(ServerIndex server) {
  servers_.erase(server);
  for (auto& [shard, known] : known_) {
    if (server.value() < known.size()) {
      known[server.value()] = false;
    }
  }
  erase_if(specials_, [server](const auto& special) { return special.first.second == server; });
}

// --- what is held --------------------------------------------------------------------------------

void ReplicaMap::Put(Scope& at, const v1::ReplicaReport& replica, bool counted) {
  const ChunkHandle handle(replica.handle());
  const ReplicaFacts facts{replica.length_bytes(), replica.crc32c(), replica.corrupt()};
  const SpecialKey key(handle, at.server);
  auto special = specials_.empty() ? specials_.end() : specials_.find(key);

  std::optional<ReplicaFacts> before;
  if (special != specials_.end()) {
    before = special->second.facts;
  }
  bool has_record = false;
  bool sound = false;
  bool in_record = false;
  UpdateRecord(handle, [&](ChunkRecord& record) {
    const uint8_t flags = record.FlagsOf(at.server);
    if (!before.has_value() && (flags & kHeldMask) != 0) {
      before = FactsIn(record, flags);
    }
    const bool fits = Fits(record, facts);
    has_record = true;
    sound = fits && !facts.corrupt;
    in_record = record.SetLiveFlags(at.server, FlagsFor(sound, replica.verified())) && fits;
  });
  if (counted && before.has_value()) {
    at.list.digest.Remove(handle, *before);
  } else {
    ++at.list.count;
  }
  at.list.digest.Add(handle, facts);
  at.out.appeared += before.has_value() ? 0 : 1;

  if (!in_record) {
    specials_[key] = {facts, replica.verified()};
    if (!has_record) {
      NoteAbove(handle, at.server);
    }
  } else if (special != specials_.end()) {
    specials_.erase(special);
  }
  if (has_record && !sound) {
    at.out.odd.push_back(handle);
  }
}

std::optional<uint64_t> ReplicaMap::NextFrom(ShardId shard, uint64_t sequence) const {
  if (sequence > ChunkHandle::kSequenceMax) {
    return std::nullopt;
  }
  std::optional<uint64_t> next = catalog_.chunks(shard)->FirstFrom(sequence);
  const auto special = specials_.lower_bound({ChunkHandle(shard, sequence), ServerIndex(0)});
  if (special != specials_.end() && special->first.first.shard() == shard) {
    const uint64_t other = special->first.first.sequence();
    next = next.has_value() ? std::min(*next, other) : other;
  }
  return next;
}

uint64_t ReplicaMap::Sweep(Scope& at, uint64_t begin, uint64_t end, bool counted) {
  constexpr uint64_t kWindow = ChunkTable::kPageRecords;
  if (begin < end && end - begin <= kWindow) {
    SweepWindow(at, begin, end, counted);
    return end;
  }
  while (begin < end) {
    if (at.work <= 0) {
      return begin;
    }
    const std::optional<uint64_t> next = NextFrom(at.shard, begin);
    if (!next.has_value() || *next >= end) {
      return end;
    }
    const uint64_t window_end = std::min(end, (*next / kWindow + 1) * kWindow);
    SweepWindow(at, *next, window_end, counted);
    begin = window_end;
  }
  return end;
}

void ReplicaMap::SweepWindow(Scope& at, uint64_t begin, uint64_t end, bool counted) {
  at.work -= static_cast<int64_t>(end - begin);
  const auto forget = [&](ChunkHandle handle, const ReplicaFacts& facts) {
    if (counted) {
      at.list.digest.Remove(handle, facts);
      --at.list.count;
    }
  };
  auto it = specials_.empty()
                ? specials_.end()
                : specials_.lower_bound({ChunkHandle(at.shard, begin), ServerIndex(0)});
  while (it != specials_.end() && it->first.first.shard() == at.shard &&
         it->first.first.sequence() < end) {
    --at.work;
    if (it->first.second != at.server) {
      ++it;
      continue;
    }
    const ChunkHandle handle = it->first.first;
    forget(handle, it->second.facts);
    it = specials_.erase(it);
    UpdateRecord(handle, [&](ChunkRecord& record) {
      if ((record.FlagsOf(at.server) & ChunkRecord::kLiveViewMask) != 0) {
        record.SetLiveFlags(at.server, 0);
        at.out.odd.push_back(handle);
      }
    });
  }
  ChunkTable& table = *catalog_.chunks(at.shard);
  table.ForEachOn(at.server, begin, end, [&](uint64_t sequence, ChunkRecord& record) {
    const uint8_t flags = record.FlagsOf(at.server);
    if ((flags & ChunkRecord::kLiveViewMask) == 0) {
      return;
    }
    const ChunkHandle handle(at.shard, sequence);
    if ((flags & kHeldMask) != 0) {
      forget(handle, FactsIn(record, flags));
    }
    record.SetLiveFlags(at.server, 0);
    OnChunkAdded(handle, record);  // its slot may be what another one's waited for
    at.out.odd.push_back(handle);
  });
}

void ReplicaMap::GiveUpSlot(ServerIndex server, ChunkHandle handle) {
  UpdateRecord(handle, [&](ChunkRecord& record) {
    if ((record.FlagsOf(server) & ChunkRecord::kLiveViewMask) != 0) {
      KeepBeside(server, handle, record);
      record.SetLiveFlags(server, 0);
    }
  });
}

void ReplicaMap::FillSlots(ChunkHandle handle, absl::FunctionRef<bool(ServerIndex)> may) {
  if (!specials_.empty()) {
    UpdateRecord(handle, [&](ChunkRecord& record) { FillSlots(handle, record, may); });
  }
}

void ReplicaMap::FillSlots(ChunkHandle handle, ChunkRecord& record,
                           absl::FunctionRef<bool(ServerIndex)> may) {
  auto it = specials_.lower_bound({handle, ServerIndex(0)});
  while (it != specials_.end() && it->first.first == handle) {
    const ServerIndex server = it->first.second;
    const ReplicaFacts& facts = it->second.facts;
    const bool fits = Fits(record, facts);
    const bool sound = fits && !facts.corrupt;
    const bool kept =
        may(server) && record.SetLiveFlags(server, FlagsFor(sound, it->second.verified));
    it = kept && fits ? specials_.erase(it) : std::next(it);
  }
}

void ReplicaMap::OnVerified(ServerIndex server, ChunkHandle handle) {
  UpdateRecord(handle, [server](ChunkRecord& record) {
    const uint8_t flags = record.FlagsOf(server);
    if ((flags & ChunkRecord::kLive) != 0) {
      record.SetLiveFlags(server, flags | ChunkRecord::kVerified);
    }
  });
}

// --- in step with the log ------------------------------------------------------------------------

void ReplicaMap::OnChunkAdded(ChunkHandle handle, ChunkRecord& record) {
  FillSlots(handle, record, [](ServerIndex) { return true; });
}

void ReplicaMap::OnChunkSealed(ChunkHandle handle, ChunkRecord& record) {
  OnChunkAdded(handle, record);
  record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
    if (flags == ChunkRecord::kLogged) record.SetLiveFlags(server, ChunkRecord::kAwaited);
  });
}

void ReplicaMap::OnChunkRemoved(ChunkHandle handle, const ChunkRecord& record) {
  record.ForEachReplica([&](ServerIndex server, uint8_t) { KeepBeside(server, handle, record); });
}

void ReplicaMap::KeepBeside(ServerIndex server, ChunkHandle handle, const ChunkRecord& record) {
  const uint8_t flags = record.FlagsOf(server);
  const List* const list = FindList(server, handle.shard());
  // Without a list of this term the flag is an earlier term's and says nothing.
  if ((flags & kHeldMask) != 0 && list != nullptr &&
      (list->known || list->stage == Stage::kListing)) {
    // A special one (facts that do not fit) keeps what its server said.
    specials_.try_emplace(
        SpecialKey(handle, server),
        SpecialReplica{FactsIn(record, flags), (flags & ChunkRecord::kVerified) != 0});
  }
}

void ReplicaMap::OnShardReplaced(ShardId shard) {
  const bool ours = catalog_.chunks(shard) != nullptr;
  for (auto& [server, known] : servers_) {
    known.lists.erase(shard);
    if (ours) {  // what the server said of it before was ignored
      known.lists[shard].stage = Stage::kWantsList;
    }
    known.summed = false;  // it may have come, or gone
  }
  known_[shard].clear();
  auto it = specials_.lower_bound({ChunkHandle(shard, 0), ServerIndex(0)});
  while (it != specials_.end() && it->first.first.shard() == shard) {
    it = specials_.erase(it);
  }
  above_.erase(shard);
}

// --- metadata that is older than the chunks ------------------------------------------------------

void ReplicaMap::SetManaged(ServerIndex server, bool managed) {
  if (managed) {
    unmanaged_.erase(server);
  } else {
    unmanaged_.insert(server);
  }
}

void ReplicaMap::NoteAbove(ChunkHandle handle, ServerIndex server) {
  if (handle.sequence() > catalog_.marks(handle.shard()).allocated &&
      !unmanaged_.contains(server)) {
    const SpecialKey key(handle, server);
    SpecialKey& lowest = above_.try_emplace(handle.shard(), key).first->second;
    lowest = std::min(lowest, key);
  }
}

std::optional<ChunkHandle> ReplicaMap::FirstAbove(ShardId shard) {
  const auto known = above_.find(shard);
  if (known == above_.end()) {
    return std::nullopt;
  }
  SpecialKey& lowest = known->second;
  const HandleMarks marks = catalog_.marks(shard);
  if (lowest.first.sequence() > marks.quarantined_below && specials_.contains(lowest) &&
      !unmanaged_.contains(lowest.second)) {
    return lowest.first;
  }
  for (auto it =
           specials_.upper_bound({ChunkHandle(shard, marks.allocated), ServerIndex(~uint32_t{0})});
       it != specials_.end() && it->first.first.shard() == shard; ++it) {
    if (!unmanaged_.contains(it->first.second)) {
      lowest = it->first;
      return lowest.first;
    }
  }
  above_.erase(known);
  return std::nullopt;
}

std::vector<ChunkHandle> ReplicaMap::ChunksAbove() {
  std::vector<ChunkHandle> chunks;
  for (const ShardId shard : std::ranges::to<std::vector>(std::views::keys(above_))) {
    if (const std::optional<ChunkHandle> first = FirstAbove(shard)) {
      chunks.push_back(*first);
    }
  }
  return chunks;
}

// --- reading -------------------------------------------------------------------------------------

bool ReplicaMap::IsComplete(ServerIndex server, ShardId shard) const {
  const List* const list = FindList(server, shard);
  return list != nullptr && list->stage == Stage::kComplete;
}

bool ReplicaMap::IsKnown(ServerIndex server, ShardId shard) const {
  const List* const list = FindList(server, shard);
  return list != nullptr && list->known;
}

void ReplicaMap::SetKnown(ServerIndex server, ShardId shard, List& list) {
  if (std::exchange(list.known, true)) {
    return;
  }
  std::vector<bool>& known = known_[shard];
  if (known.size() <= server.value()) {
    known.resize(server.value() + 1);
  }
  known[server.value()] = true;
}

const std::vector<bool>& ReplicaMap::KnownServers(ShardId shard) const {
  static const auto& kNone = *new std::vector<bool>();
  const auto it = known_.find(shard);
  return it == known_.end() ? kNone : it->second;
}

uint64_t ReplicaMap::ReplicaCount(ServerIndex server) const {
  uint64_t count = 0;
  if (const auto known = servers_.find(server); known != servers_.end()) {
    for (const auto& [shard, list] : known->second.lists) {
      count += list.count;
    }
  }
  return count;
}

std::optional<ReplicaFacts> ReplicaMap::HeldFacts(ServerIndex server, ChunkHandle handle) const {
  if (const auto it = specials_.find({handle, server}); it != specials_.end()) {
    return it->second.facts;
  }
  const ChunkTable* const table = catalog_.chunks(handle.shard());
  const auto record = table == nullptr ? std::nullopt : table->Get(handle.sequence());
  if (!record.has_value()) {
    return std::nullopt;
  }
  const uint8_t flags = record->FlagsOf(server);
  return (flags & kHeldMask) == 0 ? std::nullopt : std::make_optional(FactsIn(*record, flags));
}

void ReplicaMap::ForEachSpecial(ChunkHandle handle, ServerIndex server,
                                absl::FunctionRef<bool(const Special&)> visit) const {
  for (auto it = specials_.lower_bound({handle, server}); it != specials_.end(); ++it) {
    if (!visit({it->first.first, it->first.second, it->second.facts})) {
      return;
    }
  }
}

// The stages of lists: what reports make of them, and what is asked for.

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

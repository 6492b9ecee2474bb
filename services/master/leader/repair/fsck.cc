// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/fsck.h"

#include <algorithm>
#include <iterator>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

using Finding = v1::FsckResponse::Finding;

// Of a whole search, so that its caller gets a response in time.
constexpr uint64_t kVisitsMax = 200'000;

constexpr ServerIndex kNoServer(0);
// Looked at in one call, so that it takes about a millisecond.
constexpr size_t kExaminedMax = 4096;
constexpr int kFindingsMax = 1000;
// Read in one call: some seconds' work of a slow disk, and never less than one chunk.
constexpr uint64_t kBytesOfServerMax = uint64_t{64} << 20;
constexpr size_t kChunksReadMax = 512;
constexpr char kWrongParityText[] =
    "its parity does not match its data, and is being computed again";

absl::Status UnknownServer() {
  return MakeError(v1::REASON_UNKNOWN_SERVER, "no such chunk server is registered");
}

constexpr absl::Duration kTick = absl::Milliseconds(50);

CheckedReplica::Outcome OutcomeOf(const absl::Status& status) {
  if (status.ok()) {
    return CheckedReplica::Outcome::kSound;
  }
  switch (ReasonOf(status)) {
    case v1::REASON_CHUNK_NOT_FOUND:
      return CheckedReplica::Outcome::kMissing;
    case v1::REASON_CHECKSUM_MISMATCH:
      return CheckedReplica::Outcome::kDamaged;
    default:
      return CheckedReplica::Outcome::kUnanswered;
  }
}

}  // namespace

void Fsck::AddFinding(ChunkHandle handle, ServerIndex server, Finding::Kind kind, std::string text,
                      v1::FsckResponse& response) const {
  const v1::RegisteredServer* const entry = leader_.fleet.directory().Find(server);
  const std::string server_id = entry == nullptr ? std::string() : entry->server_id();
  const bool is_known = absl::c_any_of(response.findings(), [&](const Finding& finding) {
    return finding.handle() == handle.value() && finding.kind() == kind &&
           finding.server_id() == server_id;
  });
  if (!is_known) {
    Finding& finding = *response.add_findings();
    finding.set_handle(handle.value());
    finding.set_kind(kind);
    const Shard* const shard = leader_.machine().FindShard(handle.shard());
    if (shard != nullptr && shard->drafts().Owns(handle.sequence())) {
      text += " (of an unfinished write)";
    }
    if (kind == Finding::KIND_LOST && leader_.parity_adoption.Awaits(handle.shard())) {
      absl::StrAppend(&text, "; do not delete it: ", kSearchingForParity);
    }
    finding.set_text(std::move(text));
    finding.set_server_id(server_id);
  }
}

// --- the metadata and what was reported ----------------------------------------------------------

void Fsck::ExamineChunk(const ChunkStatus& chunk, v1::FsckResponse& response) {
  const auto find = [&](Finding::Kind kind, std::string text) {
    AddFinding(chunk.handle, kNoServer, kind, std::move(text), response);
  };
  const ChunkNeed need = Assess(leader_.fleet.Servers(), chunk).need;
  if (need == ChunkNeed::kLost && chunk.IsExpendable(leader_.fleet.Servers())) return;
  if (chunk.stripe.has_value() && chunk.present() == 0 &&
      (need != ChunkNeed::kNone || chunk.bundled())) {
    const StripeStatus& stripe = *chunk.stripe;
    AddFinding(stripe.bundled() ? chunk.handle : stripe.chunk, kNoServer,
               need == ChunkNeed::kLost ? Finding::KIND_LOST : Finding::KIND_SHORT,
               absl::StrCat(stripe.Fragments([](const ReplicaStatus& r) { return r.present(); }),
                            " of ", stripe.layout.profile.fragments(),
                            stripe.bundled() ? " pieces of its bundle; " : " fragments; ",
                            stripe.layout.profile.data, " are needed to read it"),
               response);
  } else if (chunk.stripe.has_value() && need == ChunkNeed::kSpread) {
    find(Finding::KIND_MISPLACED,
         "too close to other fragments of its stripe, and there is space elsewhere");
  } else if (need == ChunkNeed::kLost) {
    find(Finding::KIND_LOST, "no readable copy");
  } else if (need == ChunkNeed::kCopy) {
    find(Finding::KIND_SHORT,
         absl::StrCat(chunk.at_hand(), " of ", chunk.wanted_replicas, " replicas"));
  } else if (need == ChunkNeed::kTrim) {
    find(Finding::KIND_SURPLUS,
         absl::StrCat(chunk.staying(), " replicas, ", chunk.wanted_replicas, " wanted"));
  } else if (need == ChunkNeed::kSpread) {
    find(Finding::KIND_MISPLACED, "two replicas in one zone, and there is room in another");
  }
  if (chunk.stripe.has_value() && chunk.stripe->wrong_parity && chunk.stripe->index == 0) {
    AddFinding(chunk.stripe->chunk, kNoServer, Finding::KIND_CORRUPT, kWrongParityText, response);
  }
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.damaged) {
      AddFinding(chunk.handle, replica.server, Finding::KIND_CORRUPT, "checksum mismatch",
                 response);
    } else if (replica.missing) {
      AddFinding(chunk.handle, replica.server, Finding::KIND_MISSING, "its file is gone", response);
    }
  }
}

void Fsck::ExamineStrays(ChunkHandle from, ChunkHandle to, v1::FsckResponse& response) {
  leader_.fleet.replicas.ForEachSpecial(from, kNoServer, [&](const ReplicaMap::Special& special) {
    if (special.handle > to || response.findings_size() >= 2 * kFindingsMax) {
      return false;
    }
    if (leader_.catalog().StandingOf(special.handle) == HandleStanding::kUnaccounted) {
      const HandleMarks marks = leader_.catalog().marks(special.handle.shard());
      AddFinding(special.handle, special.server, Finding::KIND_QUARANTINED,
                 absl::StrCat(special.handle.sequence() > marks.quarantined_below
                                  ? "not in the metadata; kept; "
                                  : "not in the restored metadata; kept; ",
                              FormatBytes(special.facts.length_bytes)),
                 response);
    }
    return true;
  });
}

v1::FsckResponse Fsck::Examine(ChunkHandle after, ChunkHandle until) {
  v1::FsckResponse response;
  size_t examined = 0;
  size_t to_scan = 0;  // objects that NameObjects will visit
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    if (shard < after.shard() || shard > until.shard()) {
      continue;
    }
    const uint64_t end =
        shard == until.shard() ? until.sequence() : uint64_t{ChunkHandle::kSequenceMax};
    uint64_t begin = shard == after.shard() ? after.sequence() + 1 : 0;
    const int findings_before = response.findings_size();
    const ChunkTable& table = *leader_.catalog().chunks(shard);
    const bool settled = leader_.fleet.ReportsOf(shard) != nullptr;
    response.set_shards_unsettled(response.shards_unsettled() + (settled ? 0 : 1));
    while (begin <= end) {
      const std::optional<uint64_t> first = settled ? table.FirstFrom(begin) : std::nullopt;
      const uint64_t last =
          first.has_value()
              ? std::min(end,
                         (*first / ChunkTable::kPageRecords + 1) * ChunkTable::kPageRecords - 1)
              : end;
      if (first.has_value()) {
        const ShardReports& reports = *leader_.fleet.ReportsOf(shard);
        table.ForEach(*first, last + 1, [&](uint64_t sequence, const ChunkRecord& record) {
          ++examined;
          ExamineChunk(DiscountMissing(StatusOfChunk(leader_.fleet.Servers(), reports,
                                                     ChunkHandle(shard, sequence), record)),
                       response);
        });
      }
      ExamineStrays(ChunkHandle(shard, begin), ChunkHandle(shard, last), response);
      begin = last + 1;
      if (begin > end && response.findings_size() > findings_before) {
        to_scan += leader_.machine().FindShard(shard)->objects().size();
      }
      if (examined >= kExaminedMax || to_scan >= kExaminedMax ||
          response.findings_size() >= kFindingsMax) {
        response.set_chunks_examined(examined);
        response.set_more(true);
        response.set_next_after(ChunkHandle(shard, last).value());
        return response;
      }
    }
  }
  response.set_chunks_examined(examined);
  return response;
}

void Fsck::FindOwners(ChunkOwnerSearch search, OwnersDone done) {
  if (!search.Step(leader_.machine(), kExaminedMax)) return done(search.owners());
  leader_.executor().Post(
      life_.Guard([this, search = std::move(search), done = std::move(done)]() mutable {
        FindOwners(std::move(search), std::move(done));
      }));
}

void Fsck::NameObjects(v1::FsckResponse page, absl::AnyInvocable<void(v1::FsckResponse)> done) {
  std::set<ChunkHandle> handles;
  for (const Finding& finding : page.findings()) {
    if (finding.kind() != Finding::KIND_QUARANTINED) handles.insert(ChunkHandle(finding.handle()));
  }
  auto name = [page = std::move(page), done = std::move(done)](const ChunkOwners& owners) mutable {
    for (Finding& finding : *page.mutable_findings()) {
      if (const auto owner = owners.find(ChunkHandle(finding.handle())); owner != owners.end()) {
        finding.set_key(owner->second.key);
        finding.set_version_id(owner->second.version_id);
      }
    }
    done(std::move(page));
  };
  FindOwners(ChunkOwnerSearch(handles), std::move(name));
}

v1::FsckResponse Fsck::Page(ChunkHandle after) { return Examine(after, ChunkHandle(~uint64_t{0})); }

// --- replicas read from their disks --------------------------------------------------------------

Fsck::ToRead Fsck::ChooseToRead(ChunkHandle after) {
  ToRead chosen;
  std::map<ServerIndex, uint64_t> bytes;
  size_t chunks = 0;
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    if (shard < after.shard() || leader_.fleet.ReportsOf(shard) == nullptr) {
      continue;
    }
    chosen.shards.insert(shard);
    const ChunkTable& table = *leader_.catalog().chunks(shard);
    auto next = table.FirstFrom(shard == after.shard() ? after.sequence() + 1 : 0);
    for (; next.has_value(); next = table.FirstFrom(*next + 1)) {
      const ChunkStatus chunk = *leader_.fleet.FindChunk(ChunkHandle(shard, *next));
      const auto would_be_too_much = [&](const ReplicaStatus& replica) {
        return replica.present() && bytes[replica.server] + chunk.length_bytes > kBytesOfServerMax;
      };
      if (chunks == kChunksReadMax || (chunks > 0 && chunk.Count(would_be_too_much) > 0)) {
        return chosen;
      }
      for (const ReplicaStatus& replica : chunk.replicas) {
        if (replica.present()) {
          bytes[replica.server] += chunk.length_bytes;
          chosen.replicas.push_back({.handle = chunk.handle,
                                     .server = replica.server,
                                     .length_bytes = chunk.length_bytes});
        }
      }
      if (chunk.stripe.has_value() && chunk.stripe->index == 0) {
        if (const std::optional<ServerIndex> checker =
                leader_.scrub.CheckerOf(chunk.stripe->chunk)) {
          chosen.replicas.push_back(
              {.handle = chunk.stripe->chunk, .server = *checker, .of_parity = true});
        }
      }
      chosen.until = chunk.handle;
      ++chunks;
    }
  }
  chosen.until.reset();  // to the end
  return chosen;
}

void Fsck::AddChecks(const std::vector<CheckedReplica>& checked, v1::FsckResponse& response) const {
  using Check = CheckedReplica::Outcome;
  for (auto first = checked.begin(); first != checked.end();) {
    const auto last = std::find_if(first, checked.end(), [&](const CheckedReplica& replica) {
      return replica.handle != first->handle || replica.of_parity != first->of_parity;
    });
    const ChunkTable* const table = leader_.catalog().chunks(first->handle.shard());
    // It may have been collected or converted while its replicas were being read.
    const bool exists =
        table != nullptr && (first->of_parity ? table->GetChunk(first->handle.sequence())
                                              : table->Get(first->handle.sequence()));
    if (exists && first->of_parity && first->outcome == Check::kDamaged) {
      AddFinding(first->handle, kNoServer, Finding::KIND_CORRUPT, kWrongParityText, response);
    }
    if (!exists || first->of_parity) {
      first = last;
      continue;
    }
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(first->handle);
    bool lost = true;
    for (auto it = first; it != last; ++it) {
      const ReplicaStatus* const replica = chunk->Find(it->server);
      if (it->outcome == Check::kMissing && (replica == nullptr || replica->trimmed) &&
          chunk->at_hand() >= static_cast<int>(chunk->wanted_replicas)) {
        lost = false;  // it has moved meanwhile
        continue;
      }
      lost = lost && (it->outcome == Check::kDamaged || it->outcome == Check::kMissing);
      if (it->outcome == Check::kSound || it->outcome == Check::kDamaged) {
        response.set_replicas_read(response.replicas_read() + 1);
        response.set_bytes_read(response.bytes_read() + it->length_bytes);
      }
      if (it->outcome == Check::kDamaged) {
        AddFinding(it->handle, it->server, Finding::KIND_CORRUPT, "checksum mismatch", response);
      } else if (it->outcome == Check::kMissing) {
        AddFinding(it->handle, it->server, Finding::KIND_MISSING, "its file is gone", response);
      } else if (it->outcome == Check::kUnanswered) {
        AddFinding(it->handle, it->server, Finding::KIND_UNCHECKED, it->text, response);
      }
    }
    // Whether a stripe is lost follows from its servers' reports.
    if (lost && !chunk->stripe.has_value()) {
      AddFinding(first->handle, kNoServer, Finding::KIND_LOST, "no replica can be read", response);
    }
    first = last;
  }
}

void Fsck::DeepPage(ChunkHandle after, absl::AnyInvocable<void(v1::FsckResponse)> done) {
  ToRead to_read = ChooseToRead(after);
  const ChunkHandle until = to_read.until.value_or(ChunkHandle(~uint64_t{0}));
  leader_.checks.Run(
      std::move(to_read.replicas),
      [this, after, until, read = std::move(to_read.shards),
       done = std::move(done)](std::vector<CheckedReplica> checked) mutable {
        v1::FsckResponse response = Examine(after, until);
        AddChecks(checked, response);
        if (!response.more() && until != ChunkHandle(~uint64_t{0})) {
          response.set_more(true);
          response.set_next_after(until.value());
        }
        // Also those that were reported, or arrived, while the others were read.
        uint32_t unread = 0;
        for (const ShardId shard : leader_.catalog().owned_shards()) {
          response.set_chunks_total(response.chunks_total() +
                                    leader_.catalog().chunks(shard)->stored_count());
          if (shard >= after.shard() && shard <= until.shard() && !read.contains(shard)) ++unread;
        }
        if (unread > response.shards_unsettled()) response.set_shards_unsettled(unread);
        NameObjects(std::move(response), std::move(done));
      });
}

// --- an operator's questions ---------------------------------------------------------------------

void Fsck::CheckRemoval(const std::vector<std::string>& server_ids, RemovalDone done) {
  std::set<ServerIndex> servers;
  for (const std::string& id : server_ids) {
    const v1::RegisteredServer* const entry = leader_.fleet.directory().FindById(id);
    if (entry == nullptr) {
      done(UnknownServer());
      return;
    }
    servers.emplace(entry->server_index());
  }
  GoOnChecking(std::make_unique<RemovalCheck>(std::move(servers)), std::move(done));
}

void Fsck::GoOnChecking(std::unique_ptr<RemovalCheck> check, RemovalDone done) {
  const auto reports = [this](ShardId shard) { return leader_.fleet.ReportsOf(shard); };
  if (!check->Step(leader_.machine(), leader_.fleet.Servers(), reports, kExaminedMax)) {
    done(check->result());
    return;
  }
  leader_.executor().Post(
      life_.Guard([this, check = std::move(check), done = std::move(done)]() mutable {
        GoOnChecking(std::move(check), std::move(done));
      }));
}

absl::Status Fsck::PurgeQuarantined(ChunkHandle handle, absl::string_view server_id) {
  const v1::RegisteredServer* const entry = leader_.fleet.directory().FindById(server_id);
  if (entry == nullptr) {
    return UnknownServer();
  }
  const ServerIndex server(entry->server_index());
  const std::optional<ReplicaFacts> facts = leader_.fleet.replicas.HeldFacts(server, handle);
  if (!facts.has_value()) {
    return MakeError(v1::REASON_CHUNK_NOT_FOUND, "the server does not report this chunk");
  }
  if (leader_.catalog().StandingOf(handle) != HandleStanding::kUnaccounted) {
    return MakeError(v1::REASON_REPLICA_EXISTS,
                     "it is not quarantined: the metadata accounts for this handle");
  }
  if (leader_.adoption.MayBeNeeded(handle.shard(), facts->length_bytes)) {
    for (const ShardId shard : leader_.catalog().owned_shards()) {
      if (!leader_.parity_adoption.Awaits(shard)) continue;
      return MakeError(v1::REASON_UNSAFE_CHANGE,
                       absl::StrCat(kSearchingForParity,
                                    ", which may recover objects that seem lost; delete nothing, "
                                    "add a disk if the disks are full, wait, and try again"));
    }
    return MakeError(v1::REASON_UNSAFE_CHANGE,
                     "it may hold data of an object that cannot be read now; start all disks, "
                     "wait some minutes while the store recovers what it can from them, and only "
                     "then restore or delete the objects that 'ballast fsck' reports as lost");
  }
  leader_.commands.Delete(server, handle, facts->length_bytes, v1::Command::Delete::CAUSE_PURGE);
  leader_.commands.Flush();
  return absl::OkStatus();
}

DeepCheck::DeepCheck(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {}

void DeepCheck::Run(std::vector<CheckedReplica> replicas, Done done) {
  auto call = std::make_unique<Call>();
  call->began = call->heard = leader_.Now();
  call->results = std::move(replicas);
  call->done = std::move(done);
  for (size_t i = 0; i < call->results.size(); ++i) {
    call->open.emplace(Key(call->results[i].server, call->results[i].handle), i);
  }
  calls_.push_back(std::move(call));
  step_.Soon();
}

void DeepCheck::OnChecked(ServerIndex server, ChunkHandle handle, const absl::Status& status,
                          bool of_parity) {
  for (const std::unique_ptr<Call>& call : calls_) {
    const auto open = call->open.find({server, handle});
    if (open != call->open.end() && call->results[open->second].of_parity == of_parity) {
      CheckedReplica& result = call->results[open->second];
      result.outcome = OutcomeOf(status);
      result.text = std::string(status.message());
      call->open.erase(open);
      call->heard = leader_.Now();
      step_.Soon();  // the report that tells the same comes with the answer
    }
  }
}

void DeepCheck::DropSilent(Call& call) {
  const SteadyTime now = leader_.Now();
  const bool late = now - call.heard >= kSilenceMax || now - call.began >= kTimeMax;
  for (auto it = call.open.begin(); it != call.open.end();) {
    const bool dead = leader_.fleet.liveness.state(it->first.first) == LivenessState::kDead;
    CheckedReplica& result = call.results[it->second];
    if (dead || late) {
      result.text = dead ? "its server is dead" : "its server gave no answer";
    }
    const bool moot = result.of_parity && leader_.scrub.CheckerOf(result.handle) != result.server;
    it = dead || late || moot ? call.open.erase(it) : std::next(it);
  }
}

void DeepCheck::Step() {
  std::vector<std::unique_ptr<Call>> ended;
  for (auto it = calls_.begin(); it != calls_.end();) {
    Call& call = **it;
    DropSilent(call);
    size_t parity_checks = 0;
    for (const auto& [key, place] : call.open) {
      if (!call.results[place].of_parity) {
        leader_.commands.Verify(key.first, key.second, kUnderWayMax);
      } else if (++parity_checks <= kUnderWayMax) {
        leader_.scrub.Check(key.second, v1::TRAFFIC_CLASS_REPAIR);
      }
    }
    if (call.open.empty()) {
      ended.push_back(std::move(*it));
      it = calls_.erase(it);
    } else {
      ++it;
    }
  }
  leader_.commands.Flush();
  if (!calls_.empty()) {
    step_.After(kTick);
  }
  for (const std::unique_ptr<Call>& call : ended) {
    call->done(std::move(call->results));
  }
}

ChunkOwnerSearch::ChunkOwnerSearch(const std::set<ChunkHandle>& handles) {
  for (const ChunkHandle handle : handles) wanted_[handle.shard()].insert(handle.sequence());
}

size_t ChunkOwnerSearch::Visit(const Shard& shard, const ObjectRecord& object) {
  std::set<uint64_t>& wanted = wanted_.begin()->second;
  if (wanted.empty()) return ShardCursor::kUnfinished;
  const auto claim = [&](uint64_t sequence) {
    if (wanted.erase(sequence) == 0) return;
    owners_[ChunkHandle(shard.id(), sequence)] = {std::string(object.key()), PublicIdOf(object)};
  };
  ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t sequence) {
    claim(sequence);
    const auto record = shard.chunks().GetChunk(sequence);
    if (!record.has_value()) return;
    const PieceSet pieces = PiecesOf(shard.chunks(), sequence, *record);
    for (uint32_t i = 0; i < pieces.layout.profile.fragments(); ++i) {
      if (!pieces.bundle.has_value() || !pieces.bundle->IsLiveMember(i)) claim(pieces.piece(i));
    }
  });
  const size_t cost = 1 + object.chunk_count();
  visits_ += cost;
  return cost;
}

bool ChunkOwnerSearch::Step(const MasterMachine& machine, uint64_t visits_max) {
  const uint64_t until = std::min(visits_ + visits_max, kVisitsMax);
  while (!wanted_.empty()) {
    const auto& [id, wanted] = *wanted_.begin();
    const Shard* const shard = id.value() < machine.shard_count() ? machine.FindShard(id) : nullptr;
    if (shard == nullptr || !shard->owned() || wanted.empty() ||
        cursor_.table() == ShardCursor::Table::kDeleted) {
      wanted_.erase(wanted_.begin());
      cursor_ = {};
      continue;
    }
    if (visits_ >= until) return visits_ < kVisitsMax;
    size_t visits_left = until - visits_;
    const auto visit = [&](const ObjectRecord& object) { return Visit(*shard, object); };
    // A damaged database only leaves chunks without a name; `status` reports the damage.
    cursor_.Step(*shard, visits_left, visit, [](const DoomedEntry&) { return 1; }).IgnoreError();
  }
  return false;
}

}  // namespace ballast::master

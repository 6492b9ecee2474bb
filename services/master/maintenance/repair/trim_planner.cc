// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/trim_planner.h"

#include <iterator>
#include <optional>

namespace ballast::master {
namespace {

enum class MemberTrim { kDelete, kWait, kRevoke };

// The trim of a member relies on its bundle as well as on the replica that it keeps. Damaged replicas
// and those on draining servers go regardless, since a rebuild or a drain may be waiting for that.
MemberTrim JudgeMemberTrim(const CopyView& view, const ChunkStatus& chunk, ServerIndex server) {
  if (!chunk.bundled() || !chunk.stripe->is_member() || view.HoldsCorrupt(server, chunk.handle) ||
      view.FindServer(server).draining) {
    return MemberTrim::kDelete;
  }
  if (chunk.unbundling()) {
    return chunk.present() < static_cast<int>(chunk.wanted_replicas) ? MemberTrim::kRevoke
                                                                     : MemberTrim::kDelete;
  }
  const int readable =
      chunk.stripe->Fragments([](const ReplicaStatus& r) { return r.counts && r.alive; });
  return readable < static_cast<int>(chunk.stripe->layout.profile.fragments())
             ? MemberTrim::kWait
             : MemberTrim::kDelete;
}

}  // namespace

void TrimPlanner::Note(ChunkHandle handle) {
  shards_.insert(handle.shard());
  noted_.insert(handle);
}

void TrimPlanner::NoteShard(ShardId shard) {
  shards_.insert(shard);
  const auto of_shard = [shard](const auto& entry) { return entry.first.first.shard() == shard; };
  erase_if(progress_, of_shard);
  erase_if(checks_, of_shard);
}

void TrimPlanner::OnChecked(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
  const auto trim = progress_.lower_bound({handle, ServerIndex(0)});
  if (trim != progress_.end() && trim->first.first == handle) {
    uint64_t& check = checks_[{handle, server}];
    check = std::max(check, command_id);
    if (IsOverdue(trim->second)) noted_.insert(handle);
  }
}

void TrimPlanner::OnDeleted(ServerIndex server, ChunkHandle handle) {
  const auto trim = progress_.find({handle, server});
  if (trim != progress_.end()) {
    trim->second.done = true;
  }
}

void TrimPlanner::OnSessionEnded(ServerIndex server) {
  erase_if(checks_, [&](const auto& check) { return check.first.second == server; });
  for (auto& [key, progress] : progress_) {
    progress.done = progress.done && key.second != server;
  }
}

uint64_t TrimPlanner::CheckOf(ChunkHandle handle, ServerIndex server) const {
  const auto it = checks_.find({handle, server});
  return it == checks_.end() ? 0 : it->second;
}

TrimPlanner::Others TrimPlanner::Judge(const ChunkStatus& chunk, Key key,
                                       const Progress& progress) const {
  Others others;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.server == key.second) {
      continue;
    }
    others.possible += replica.counts || replica.expected ? 1 : 0;
    if (replica.counts && replica.current && replica.alive) {
      const uint64_t check = CheckOf(key.first, replica.server);
      others.checked += check > progress.seen ? 1 : 0;
      others.read += check > progress.stale() ? 1 : 0;
      others.fresh += check > std::max(progress.stale(), last_old_command_) ? 1 : 0;
    }
  }
  return others;
}

void TrimPlanner::VerifyOthers(const ChunkStatus& chunk, Key key, uint64_t since, bool urgent,
                               Emit emit) const {
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.server != key.second && replica.counts && replica.alive &&
        CheckOf(key.first, replica.server) <= since) {
      emit({TrimStep::Kind::kVerify, key.first, replica.server, 0, urgent});
    }
  }
}

void TrimPlanner::Examine(const CopyView& view, Key key, uint32_t keep, Emit emit) {
  using Kind = TrimStep::Kind;
  const auto [handle, server] = key;
  Progress& progress = progress_.try_emplace(key, Progress{view.LastCommand()}).first->second;
  const std::optional<ChunkStatus> chunk = view.FindChunk(handle);
  if (chunk.has_value() && view.FindServer(server).removed) {
    emit({Kind::kFinish, handle, server});
    return;
  }
  if (!chunk.has_value() || !view.IsListComplete(server, handle.shard())) {
    progress.waited = view.LastCommand();
    return;
  }
  const std::optional<uint32_t> held = view.HeldBytes(server, handle);
  if (!held.has_value()) {
    // With more holders than a record can name, one may be held and not seen. A delete may be queued
    // behind a rebuild that has removed the damaged fragment, and would then remove the new one.
    if ((!chunk->full || chunk->Find(server) != nullptr) &&
        !view.IsUnderWay(server, CommandKind::kDelete, handle)) {
      emit({Kind::kFinish, handle, server});
    }
    return;
  }
  if (view.FindServer(server).gone()) {
    progress.waited = view.LastCommand();
    return;
  }
  if (progress.kept) {
    emit({Kind::kRevoke, handle, server});
    return;
  }
  if (view.IsUnderWay(server, CommandKind::kKeep, handle)) {
    return;
  }
  const uint32_t needed = keep == 0 ? chunk->wanted_replicas : keep;
  const Others others = Judge(*chunk, key, progress);
  if (progress.deleted != 0 && others.checked < needed) {
    emit({Kind::kKeep, handle, server});  // what it relied on holds no longer
  } else if (progress.done || view.IsUnderWay(server, CommandKind::kDelete, handle)) {
    return;
  } else if (const MemberTrim verdict = JudgeMemberTrim(view, *chunk, server);
             verdict == MemberTrim::kWait && others.possible >= needed) {
    progress.waited = view.LastCommand();
  } else if (others.fresh >= needed) {
    if (verdict == MemberTrim::kRevoke) emit({Kind::kKeep, handle, server});
    if (verdict != MemberTrim::kDelete) return;
    const uint64_t given = emit({Kind::kDelete, handle, server, *held});
    progress.deleted = given != 0 ? given : progress.deleted;
  } else if (others.possible >= needed) {
    const uint64_t since =
        std::max(progress.stale(), others.read >= needed ? last_old_command_ : 0);
    VerifyOthers(*chunk, key, since, IsOverdue(progress) && others.fresh > 0, emit);
  } else if (view.IsSettled(handle.shard())) {
    emit({Kind::kKeep, handle, server});
  }
}

void TrimPlanner::Tidy(ChunkHandle handle, const TrimSet* trims) {
  const Key first(handle, ServerIndex(0));
  for (auto it = progress_.lower_bound(first);
       it != progress_.end() && it->first.first == handle;) {
    const bool over = trims == nullptr || !trims->Contains(handle.sequence(), it->first.second);
    it = over ? progress_.erase(it) : std::next(it);
  }
  const auto left = progress_.lower_bound(first);
  if (left == progress_.end() || left->first.first != handle) {
    auto last = checks_.lower_bound(first);
    while (last != checks_.end() && last->first.first == handle) {
      last = checks_.erase(last);
    }
  }
}

void TrimPlanner::ExamineNoted(const CopyView& view, const ChunkCatalog& catalog,
                               size_t examine_max, Emit emit) {
  while (!noted_.empty() && examine_max-- > 0) {
    const ChunkHandle handle = *noted_.begin();
    noted_.erase(noted_.begin());
    const TrimSet* const trims = catalog.trims(handle.shard());
    Tidy(handle, trims);
    if (trims != nullptr) {
      trims->ForEachFrom({handle.sequence(), ServerIndex(0)},
                         [&](uint64_t sequence, ServerIndex server, uint32_t keep) {
                           if (sequence != handle.sequence()) return false;
                           Examine(view, {handle, server}, keep, emit);
                           return true;
                         });
    }
  }
}

void TrimPlanner::Step(const CopyView& view, const ChunkCatalog& catalog, size_t examine_max,
                       Emit emit) {
  last_old_command_ = view.LastOldCommand();
  ExamineNoted(view, catalog, examine_max, emit);
  size_t examined = 0;
  auto shard = shards_.lower_bound(next_.first.shard());
  TrimSet::Key from = shard != shards_.end() && *shard == next_.first.shard()
                          ? TrimSet::Key(next_.first.sequence(), next_.second)
                          : TrimSet::Key();
  while (shard != shards_.end()) {
    const TrimSet* const trims = catalog.trims(*shard);
    if (trims == nullptr || trims->empty()) {
      shard = shards_.erase(shard);
      from = {};
      continue;
    }
    bool more = false;
    trims->ForEachFrom(from, [&](uint64_t sequence, ServerIndex server, uint32_t keep) {
      if (examined == examine_max) {
        next_ = {ChunkHandle(*shard, sequence), server};
        more = true;
        return false;
      }
      ++examined;
      Examine(view, {ChunkHandle(*shard, sequence), server}, keep, emit);
      return true;
    });
    if (more) {
      return;
    }
    ++shard;
    from = {};
  }
  next_ = Key();
}

}  // namespace ballast::master

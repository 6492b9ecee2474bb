// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/chunk_checkers.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "services/chunkserver/core/chunk_index.h"

namespace ballast::testing {
namespace {

// Longer than any pause of a server with a delete in its queue.
constexpr absl::Duration kLateDelete = absl::Seconds(30);
// Within this time every leader learns that a server was removed.
constexpr absl::Duration kLossIsKnown = absl::Seconds(20);

using chunkserver::StoreLayout;

// The handle of a chunk file's path; none for other files.
std::optional<ChunkHandle> HandleOf(absl::string_view path, const std::string& folder) {
  if (!absl::StartsWith(path, StoreLayout(folder).ChunksFolder())) {
    return std::nullopt;
  }
  return StoreLayout::HandleOfName(path.substr(path.rfind('/') + 1));
}

}  // namespace

ChunkChecker::ChunkChecker(SimScheduler& sim, uint64_t seed, size_t groups, uint32_t shard_count)
    : sim_(sim), seed_(seed), log_(groups, shard_count) {}

void ChunkChecker::Violate(const std::string& what) {
  if (violation_.empty()) {
    violation_ = absl::StrCat("seed ", seed_, " at ",
                              absl::FormatDuration(sim_.SteadyNow().SinceOrigin()), ": ", what);
  }
}

void ChunkChecker::OnOldTrims(const master::MasterMachine* log) {
  for (auto& [key, trim] : old_trims_) {
    const std::set<DiskId>& sound = chunks_.at(key.first).sound;
    const auto is_there = [&, on = key.second](DiskId disk) { return disks_[disk]->server == on; };
    // Once it is gone, whatever comes to that server is another replica.
    trim.until = std::any_of(sound.begin(), sound.end(), is_there)
                     ? std::min(trim.until, Entitled())
                     : absl::ZeroDuration();
  }
  if (log == nullptr) {
    return;
  }
  log->ForEachShard([&](const master::Shard& shard) {
    shard.trims().ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
      OldTrim& trim =
          old_trims_
              .try_emplace({ChunkHandle(shard.id(), sequence), server},
                           OldTrim{keep, sim_.SteadyNow().SinceOrigin(), absl::ZeroDuration()})
              .first->second;
      trim.keep = keep;
      trim.until = absl::InfiniteDuration();
    });
  });
}

void ChunkChecker::CheckHeldBack() {
  for (ChunkHandle handle : std::set<ChunkHandle>(held_back_)) {
    if (!log_.StoredChunk(handle).has_value()) {
      continue;
    }
    held_back_.erase(handle);
    Chunk& chunk = chunks_.at(handle);
    chunk.held_back.reset();
    if (chunk.sound.empty()) {
      Violate(absl::StrCat("I1: chunk ", handle.ToString(), " is sealed and has no replica left"));
    }
  }
}

std::vector<ChunkChecker::Place> ChunkChecker::OnCommit(size_t group, RaftIndex index,
                                                        absl::string_view command) {
  if (const auto broken = log_.Apply(group, index, command); !broken.empty()) Violate(broken);
  CheckHeldBack();
  CheckNewStripes();
  CheckBundleChanges();
  std::vector<Place> fresh;
  std::map<Place, absl::Duration> trims;
  log_.ForEachShard([&](const master::Shard& shard) {
    shard.trims().ForEach([&](uint64_t sequence, ServerIndex server, uint32_t) {
      const Place place(ChunkHandle(shard.id(), sequence), server);
      const auto known = trims_since_.find(place);
      if (known == trims_since_.end()) {
        fresh.push_back(place);
        LeaveHome(place.first, server);
      }
      trims[place] = known == trims_since_.end() ? sim_.SteadyNow().SinceOrigin() : known->second;
    });
  });
  trims_since_ = std::move(trims);
  return fresh;
}

void ChunkChecker::OnVerifyOrder(DiskId disk, ChunkHandle handle) {
  read_orders_[{handle, disk}] = sim_.SteadyNow().SinceOrigin();
}

ChunkChecker::Rotten ChunkChecker::TakenNow(DiskId disk, ChunkHandle handle,
                                            absl::Duration until) const {
  const auto order = read_orders_.find({handle, disk});
  return {until, order == read_orders_.end() ? -absl::InfiniteDuration() : order->second};
}

// --- disks --------------------------------------------------------------------------------------

DiskId ChunkChecker::AddDisk(MemFileSystem& fs, const std::string& folder,
                             const std::string& cluster_id, uint64_t capacity_bytes) {
  const DiskId id = disks_.size();
  auto disk = std::make_unique<Disk>();
  disk->fs = &fs;
  disk->folder = folder;
  disk->cluster_id = cluster_id;
  disk->capacity_bytes = capacity_bytes;
  disk->containers = std::make_unique<ContainerView>(fs, folder, cluster_id);
  disks_.push_back(std::move(disk));
  fs.SetObserver([this, id](const std::string& what) { OnDiskOperation(id, what); });
  return id;
}

void ChunkChecker::LoseDisk(DiskId disk) {
  disks_[disk]->fs->SetObserver(nullptr);
  disks_[disk]->lost = true;
  for (auto& [handle, chunk] : chunks_) {
    if (chunk.sound.erase(disk) > 0) {
      chunk.rotten[disk] = TakenNow(disk, handle, Entitled());
      CheckNotLost(handle, chunk);
    }
  }
}

std::vector<ChunkHandle> ChunkChecker::ChunksOn(DiskId disk) const {
  std::vector<ChunkHandle> handles;
  for (const std::string& path : disks_[disk]->fs->Files()) {
    if (const auto handle = HandleOf(path, disks_[disk]->folder)) {
      handles.push_back(*handle);
    }
  }
  for (const ChunkHandle handle : disks_[disk]->containers->Handles()) handles.push_back(handle);
  return handles;
}

std::vector<DiskId> ChunkChecker::SoundOn(ChunkHandle handle) const {
  const auto it = chunks_.find(handle);
  return it == chunks_.end()
             ? std::vector<DiskId>()
             : std::vector<DiskId>(it->second.sound.begin(), it->second.sound.end());
}

void ChunkChecker::OnProcessEnd(DiskId disk) {
  disks_[disk]->touched.clear();
  disks_[disk]->given_up.clear();
  disks_[disk]->containers->InvalidateAll();
  for (ChunkHandle handle : std::exchange(disks_[disk]->rotting, {})) {
    std::map<DiskId, Rotten>& rotten = chunks_.at(handle).rotten;
    if (rotten.contains(disk)) {
      rotten[disk].until = Entitled();
    }
  }
  for (ChunkHandle handle : ChunksOn(disk)) {
    dirty_.insert({disk, handle});
  }
  for (const auto& [handle, chunk] : chunks_) {
    if (chunk.sound.contains(disk)) {
      dirty_.insert({disk, handle});
    }
    // Without a scrubber's notes the next process does not know what this one had noticed.
    if (chunk.rotten.contains(disk)) {
      disks_[disk]->unseen.insert(handle);
    }
  }
}

void ChunkChecker::OnRot(DiskId disk, ChunkHandle handle) {
  disks_[disk]->containers->InvalidateAll();
  const auto it = chunks_.find(handle);
  if (it != chunks_.end() && it->second.sound.contains(disk)) {
    it->second.rotten[disk] = TakenNow(disk, handle, absl::InfiniteDuration());
    disks_[disk]->rotting.insert(handle);
    disks_[disk]->unseen.insert(handle);
  }
  Examine(disk, handle);
}

absl::Duration ChunkChecker::Entitled() const {
  return sim_.SteadyNow().SinceOrigin() + kLateDelete;
}

void ChunkChecker::LookForNoticed(DiskId disk, chunkserver::ChunkStore& store) {
  std::erase_if(disks_[disk]->given_up, [&](ChunkHandle handle) {
    return !chunks_.at(handle).sound.contains(disk) || store.Stat(handle).ok();
  });
  for (ChunkHandle handle : std::set<ChunkHandle>(disks_[disk]->unseen)) {
    const auto facts = store.Stat(handle);
    if (facts.ok() ? facts->state == chunkserver::ReplicaState::kCorrupt : store.serving()) {
      disks_[disk]->unseen.erase(handle);
      std::map<DiskId, Rotten>& rotten = chunks_.at(handle).rotten;
      if (disks_[disk]->rotting.erase(handle) > 0 && rotten.contains(disk)) {
        rotten[disk].until = Entitled();
      }
    }
  }
}

std::optional<ChunkHandle> ChunkChecker::SomeChunk() const {
  for (int tries = 0; tries < 8 && !chunks_.empty(); ++tries) {
    const ChunkHandle handle = made_[sim_.rng().Below(made_.size())];
    if (log_.StoredChunk(handle).has_value()) {
      return handle;
    }
  }
  return std::nullopt;
}

void ChunkChecker::OnDiskOperation(DiskId id, const std::string& what) {
  Disk& disk = *disks_[id];
  const std::vector<absl::string_view> words = absl::StrSplit(what, ' ');
  if (disk.containers->IsContainer(words[1])) {
    OnContainerOperation(id, words);
  } else if (words[0] == "remove") {
    if (const auto handle = HandleOf(words[1], disk.folder)) {
      if (SoundRecords(disk, *handle) == 0) CheckRemoval(id, *handle);
      dirty_.insert({id, *handle});
      disk.touched.insert(*handle);
    }
  } else if (words[0] == "rename" || words[0] == "link") {
    counts_.links += words[0] == "link" ? 1 : 0;
    for (const absl::string_view path : {words[1], words[2]}) {
      if (const auto handle = HandleOf(path, disk.folder)) {
        dirty_.insert({id, *handle});
        disk.touched.insert(*handle);
      }
    }
  } else if (absl::StartsWith(what, "sync folder")) {
    if (absl::EndsWith(what, "/containers")) disk.containers->InvalidateAll();
    for (ChunkHandle handle : std::exchange(disk.touched, {})) {
      dirty_.insert({id, handle});
    }
  } else if (words[0] == "write" || words[0] == "truncate") {
    if (const auto handle = HandleOf(words[1], disk.folder)) {
      Violate(absl::StrCat("chunk ", handle->ToString(), " is changed in place: ", what));
    }
  }
}

void ChunkChecker::Examine(DiskId id, ChunkHandle handle) {
  const auto it = chunks_.find(handle);
  if (it == chunks_.end()) {
    return;
  }
  const Disk& disk = *disks_[id];
  const bool sound = !disk.lost && (HasSoundFile(disk, handle) || SoundRecords(disk, handle) > 0);
  if (it->second.stripe.has_value()) ExamineFragment(id, handle, it->second, sound);
  if (sound) {
    OnSoundPiece(id, handle, it->second);
    it->second.sound.insert(id);
    it->second.rotten.erase(id);
  } else if (it->second.sound.erase(id) > 0) {
    CheckNotLost(handle, it->second);
  }
}

void ChunkChecker::AfterStep() {
  for (DiskId id = 0; id < disks_.size(); ++id) {
    if (disks_[id]->lost) continue;
    for (ChunkHandle handle : disks_[id]->containers->TakeChanged()) dirty_.insert({id, handle});
  }
  for (const auto& [disk, handle] : std::exchange(dirty_, {})) {
    Examine(disk, handle);
  }
}

// --- rules --------------------------------------------------------------------------------------

bool ChunkChecker::Needed(ChunkHandle handle, const Chunk& chunk) const {
  if (old_folder_ && IsDoomed(handle)) {
    return false;
  }
  return log_.StoredChunk(handle).has_value() ||
         (chunk.acked && !chunk.held_back.has_value() && log_.IsReferenced(handle));
}

bool ChunkChecker::IsDoomed(ChunkHandle handle) const {
  const master::Shard* const shard = log_.FindShard(handle.shard());
  bool found = false;
  if (shard != nullptr) {
    shard->doomed().Export([&](const master::mlog::Doomed& entry) {
      for (const master::mlog::Run& run : entry.chunks()) {
        found = found || (handle.sequence() >= run.first_sequence() &&
                          handle.sequence() - run.first_sequence() < run.count());
      }
    });
  }
  return found;
}

void ChunkChecker::CheckNotLost(ChunkHandle handle, const Chunk& chunk) {
  if (const auto bundle = BundleOf(handle)) return CheckMembersNotLost(handle.shard(), *bundle);
  const bool lost = IsFragment(chunk) ? !IsDecodable(*chunk.stripe) : chunk.sound.empty();
  if (lost && chunk.acked && Needed(handle, chunk)) {
    Violate(absl::StrCat("I1: chunk ", handle.ToString(), " cannot be restored from the disks"));
  }
}

std::optional<ChunkChecker::Trim> ChunkChecker::TrimOf(ChunkHandle handle,
                                                       ServerIndex server) const {
  const master::Shard* const shard = log_.FindShard(handle.shard());
  const auto record = log_.StoredChunk(handle);
  if (shard == nullptr || !record.has_value()) {
    return std::nullopt;
  }
  std::optional<uint32_t> keep = shard->trims().KeepOf(handle.sequence(), server);
  absl::Duration since;
  if (const auto logged = trims_since_.find({handle, server}); logged != trims_since_.end()) {
    since = logged->second;
  }
  const auto old = old_trims_.find({handle, server});
  if (old != old_trims_.end() && old->second.until > sim_.SteadyNow().SinceOrigin()) {
    since = keep.has_value() ? std::min(since, old->second.since) : old->second.since;
    keep = keep.value_or(old->second.keep);
  }
  if (!keep.has_value()) {
    return std::nullopt;
  }
  return Trim{static_cast<int>(*keep == 0 ? record->wanted_replicas() : *keep), since};
}

int ChunkChecker::OthersThatCount(DiskId disk, ChunkHandle handle, const Chunk& chunk,
                                  const std::optional<Trim>& trim) const {
  std::set<DiskId> others = chunk.sound;
  for (const auto& [server, rotten] : chunk.rotten) {
    if (trim.has_value() && rotten.until > sim_.SteadyNow().SinceOrigin() &&
        rotten.read_order >= trim->since) {
      others.insert(server);
    }
  }
  const auto is_logged = [&](DiskId on) {
    return trims_since_.contains({handle, disks_[on]->server});
  };
  return static_cast<int>(std::count_if(others.begin(), others.end(), [&](DiskId other) {
    // One that was trimmed later is deleted only once enough are checked without this one.
    const std::optional<Trim> theirs = TrimOf(handle, disks_[other]->server);
    if (other == disk || disks_[other]->given_up.contains(handle)) return false;
    if (!theirs.has_value()) return true;
    // The leader cannot know a trim in the log of an old copy. If that is carried out after all, it is checked then.
    return trim.has_value() &&
           (theirs->since > trim->since || (is_logged(disk) && !is_logged(other) &&
                                            TakenNow(other, handle, {}).read_order >= trim->since));
  }));
}

std::string ChunkChecker::Describe(ChunkHandle handle, const Chunk& chunk) const {
  const auto record = log_.StoredChunk(handle);
  std::string text;
  for (DiskId id = 0; id < disks_.size(); ++id) {
    const ServerIndex server = disks_[id]->server;
    std::string state = chunk.sound.contains(id) ? " sound" : "";
    if (const auto rotten = chunk.rotten.find(id); rotten != chunk.rotten.end()) {
      absl::StrAppend(&state, " rotten, last verified at ",
                      absl::FormatDuration(rotten->second.read_order));
    }
    if (record.has_value() && (record->FlagsOf(server) & master::ChunkRecord::kLogged) != 0)
      state += " logged";
    if (const std::optional<Trim> trim = TrimOf(handle, server)) {
      absl::StrAppend(&state, " trimmed at ", absl::FormatDuration(trim->since));
    }
    if (!state.empty()) absl::StrAppend(&text, "[server ", server.value(), ":", state, "]");
  }
  return text;
}

void ChunkChecker::CheckRemoval(DiskId id, ChunkHandle handle) {
  Examine(id, handle);
  ++counts_.removed;
  const auto it = chunks_.find(handle);
  const std::string name =
      absl::StrCat("chunk ", handle.ToString(), " on server ", disks_[id]->server.value());
  if (it == chunks_.end()) {
    Violate(absl::StrCat("I6: ", name, " is removed, and nobody has ever written it"));
    return;
  }
  const Chunk& chunk = it->second;
  if (!chunk.sound.contains(id)) {
    return;  // never durable, or damaged: it is no replica that counts
  }
  if (!disks_[id]->given_up.insert(handle).second) return;
  if (!Needed(handle, chunk)) {
    if (!log_.IsProvableGarbage(handle) && !IsDoomed(handle)) {
      Violate(absl::StrCat("I6: ", name, " is removed, and the log ",
                           log_.IsReferenced(handle) ? "has allocated it and not sealed it"
                                                     : "cannot account for it"));
    }
    return;
  }
  const std::optional<Trim> trim = TrimOf(handle, disks_[id]->server);
  if (!trim.has_value()) {
    Violate(absl::StrCat("I2: ", name, " is removed, and no trim of it is logged"));
    return;
  }
  ++counts_.removed_by_trim;
  const int others = OthersThatCount(id, handle, chunk, trim);
  if (others < trim->keep) {
    Violate(absl::StrCat("I2: ", name, " is removed with ", others, " others, to keep are ",
                         trim->keep, "; ", Describe(handle, chunk)));
  }
  const size_t wanted = std::min<size_t>(WantedOf(handle), chunk.acked_on);
  if (calm_ && static_cast<size_t>(others) < wanted) {
    Violate(absl::StrCat("I2: ", name, " is removed with ", others,
                         " others though nothing went wrong, wanted are ", wanted));
  }
}

bool ChunkChecker::MayDestroy(DiskId disk, ChunkHandle handle) const {
  const auto it = chunks_.find(handle);
  if (it == chunks_.end() || !it->second.sound.contains(disk)) {
    return true;
  }
  if (IsFragment(it->second)) return MayDestroyFragments(disk, *it->second.stripe, handle);
  if (BundleOf(handle).has_value()) return MayDestroyPiece(disk, handle, /*whole_disk=*/false);
  const bool matters =
      Needed(handle, it->second) || (it->second.server_acked && log_.IsReferenced(handle));
  if (!matters) {
    return true;
  }
  // Whatever was checked before, and whoever believes what: one that is sound and not trimmed now
  // goes only by a later trim, for which the others are read anew.
  return OthersThatCount(disk, handle, it->second, std::nullopt) > 0;
}

bool ChunkChecker::MayDestroy(DiskId disk) const {
  const absl::Duration known = sim_.SteadyNow().SinceOrigin() + kLossIsKnown;
  return std::all_of(chunks_.begin(), chunks_.end(), [&](const auto& entry) {
    if (IsFragment(entry.second)) return MayDestroyFragments(disk, *entry.second.stripe, {});
    if (BundleOf(entry.first)) return MayDestroyPiece(disk, entry.first, /*whole_disk=*/true);
    const bool told_in_time = known < entry.second.held_back.value_or(absl::ZeroDuration());
    return told_in_time || MayDestroy(disk, entry.first);
  });
}

void ChunkChecker::OnChunkMade(ChunkHandle handle, std::shared_ptr<const std::string> bytes) {
  if (!chunks_.emplace(handle, Chunk{std::move(bytes), false, false, 0, {}, {}, {}, {}}).second) {
    Violate(absl::StrCat("handle ", handle.ToString(), " was given out twice"));
  }
  made_.push_back(handle);
}

void ChunkChecker::OnServerAck(DiskId disk, ChunkHandle handle) {
  Examine(disk, handle);
  Chunk& chunk = chunks_.at(handle);
  chunk.server_acked = true;
  if (!chunk.sound.contains(disk)) {
    Violate(absl::StrCat("I1: server ", disks_[disk]->server.value(), " acknowledges chunk ",
                         handle.ToString(), ", which is not durable there"));
  }
}

void ChunkChecker::OnChunkAcked(ChunkHandle handle) {
  Chunk& chunk = chunks_.at(handle);
  chunk.acked = true;
  chunk.acked_on = chunk.sound.size();
  ++counts_.chunks_acked;
  CheckNotLost(handle, chunk);
}

void ChunkChecker::OnHeldBack(ChunkHandle handle, absl::Duration until) {
  chunks_.at(handle).held_back = until;
  held_back_.insert(handle);
  if (on_held_back_) {
    on_held_back_(handle);
  }
}

void ChunkChecker::OnRead(ChunkHandle handle, absl::string_view bytes) {
  ++counts_.reads;
  const auto it = chunks_.find(handle);
  if (it == chunks_.end() || *it->second.bytes != bytes) {
    Violate(absl::StrCat("I3: wrong bytes were returned for chunk ", handle.ToString()));
  }
}

const std::string* ChunkChecker::BytesOf(ChunkHandle handle) const {
  const auto it = chunks_.find(handle);
  return it == chunks_.end() ? nullptr : it->second.bytes.get();
}

const std::string& ChunkChecker::ContentOf(ChunkHandle chunk) const {
  return coded_inline_.contains(chunk) ? *coded_inline_.at(chunk) : *chunks_.at(chunk).bytes;
}

// --- the end ------------------------------------------------------------------------------------

uint64_t ChunkChecker::FreeBytes(const Disk& disk) const {
  uint64_t used = 0;
  for (const std::string& path : disk.fs->Files()) {
    used += disk.fs->FileSize(path).value_or(0);
  }
  return disk.capacity_bytes - std::min(used, disk.capacity_bytes);
}

bool ChunkChecker::CouldHaveOneMore(ChunkHandle handle, const Chunk& chunk) const {
  return std::any_of(disks_.begin(), disks_.end(), [&](const auto& disk) {
    return !disk->lost && !Holds(*disk, handle) &&
           FreeBytes(*disk) > 2 * (chunk.bytes->size() + chunkserver::kChunkPrefixBytes);
  });
}

std::string ChunkChecker::Unfinished() const {
  std::string out;
  const auto add = [&](const auto&... what) {
    if (out.size() < 800) {
      absl::StrAppend(&out, "\n  ", what...);
    }
  };
  log_.ForEachShard([&](const master::Shard& shard) {
    if (shard.drafts().size() + shard.doomed().handle_count() > 0) {
      add("shard ", shard.id().value(), ": ", shard.drafts().size(), " drafts, ",
          shard.doomed().handle_count(), " doomed");
    }
    shard.trims().ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
      add("chunk ", ChunkHandle(shard.id(), sequence).ToString(), " has a trim on server ",
          server.value(), " that keeps ", keep);
    });
  });
  std::set<std::pair<size_t, ChunkHandle>> lying;  // by position of the disk
  for (size_t id = 0; id < disks_.size(); ++id) {
    const auto& disk = disks_[id];
    if (disk->lost) {
      continue;
    }
    for (const ChunkHandle handle : ChunksOn(id)) {
      lying.insert({id, handle});
      if (!log_.IsReferenced(handle)) {
        add("garbage: chunk ", handle.ToString(), " on server ", disk->server.value());
      }
    }
    for (const std::string& path : disk->fs->Files()) {
      if (absl::StartsWith(path, StoreLayout(disk->folder).StagingFolder() + "/")) {
        add("staging: ", path, " on server ", disk->server.value());
      }
    }
  }
  for (const auto& [handle, chunk] : chunks_) {
    const auto record = log_.StoredChunk(handle);
    if (!record.has_value()) {
      continue;
    }
    // Rot that nobody has noticed is not repaired.
    const auto unseen = std::count_if(disks_.begin(), disks_.end(), [h = handle](const auto& disk) {
      return !disk->lost && disk->unseen.contains(h);
    });
    if (chunk.sound.size() + static_cast<size_t>(unseen) < WantedOf(handle) &&
        CouldHaveOneMore(handle, chunk)) {
      add("chunk ", handle.ToString(), " has ", chunk.sound.size(), " replicas, wanted are ",
          WantedOf(handle));
    }
    for (size_t id = 0; id < disks_.size(); ++id) {
      const Disk& disk = *disks_[id];
      const bool noticed = !disk.lost && !chunk.sound.contains(static_cast<DiskId>(id)) &&
                           !disk.unseen.contains(handle);
      if (noticed && unseen == 0 && chunk.sound.size() >= WantedOf(handle) &&
          lying.contains({id, handle})) {
        add("chunk ", handle.ToString(), " lies damaged on server ", disk.server.value());
      }
    }
    for (DiskId id : chunk.sound) {
      const ServerIndex server = disks_[id]->server;
      if ((record->FlagsOf(server) & master::ChunkRecord::kLogged) == 0 &&
          record->LoggedServers().size() < kReplicasMax) {
        add("chunk ", handle.ToString(), " lies on server ", server.value(), " and is not logged; ",
            Describe(handle, chunk));
      }
    }
    for (ServerIndex server : record->LoggedServers()) {
      bool there = false;
      for (DiskId id = 0; id < disks_.size(); ++id) {
        there |= ServerOn(id) == server && (chunk.sound.contains(id) || chunk.rotten.contains(id));
      }
      const bool lost = std::all_of(disks_.begin(), disks_.end(), [&](const auto& disk) {
        return disk->server != server || disk->lost;
      });
      if (!there && !lost) {
        add("chunk ", handle.ToString(), " is logged on server ", server.value(),
            " and does not lie there");
      }
    }
  }
  return out;
}

}  // namespace ballast::testing

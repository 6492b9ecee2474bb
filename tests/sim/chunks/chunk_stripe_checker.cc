// SPDX-License-Identifier: Apache-2.0
// The part of the checker that is about erasure-coded chunks.
#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "services/chunkserver/core/chunk_index.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/write_safety.h"
#include "tests/sim/chunks/chunk_checkers.h"
#include "tests/sim/chunks/reference_code.h"

namespace ballast::testing {
namespace {

ChunkHandle NthFragment(ChunkHandle first, uint32_t index) {
  return ChunkHandle(first.value() + index);
}

// fn(ChunkHandle chunk, const StripeLayout&)
template <typename Fn>
void ForEachLoggedStripe(const CommittedLogs& log, const Fn& fn) {
  log.ForEachShard([&](const master::Shard& shard) {
    shard.chunks().ForEachChunk(0, shard.allocated_mark() + 1,
                                [&](uint64_t sequence, const master::ChunkRecord& record) {
                                  if (const auto layout = record.stripe()) {
                                    fn(ChunkHandle(shard.id(), sequence), *layout);
                                  }
                                });
  });
}

// Empty if the object is stored as the policy says.
std::string PolicyBreach(const master::ProtectionPolicy& policy, const v1::Registry& registry,
                         const master::Shard& shard, const master::ObjectRecord& object) {
  const StorageClass of = policy.ClassFor(shard, object);
  master::ReplicaRule rule{object.replica_source(), object.wanted_replicas(), of};
  if (rule.source != master::mlog::REPLICA_SOURCE_EXPLICIT) {
    rule.wanted = policy.OwnReplicas(object.key(), of).value_or(policy.default_replicas());
  }
  std::string out;
  const auto check = [&](uint64_t sequence, const master::ChunkRecord& chunk) {
    const master::StripeLayout layout = chunk.stripe().value_or(master::StripeLayout{sequence, {}});
    const ErasureProfile profile = chunk.length_bytes() < kCodedChunkBytesMin
                                       ? ErasureProfile()
                                       : policy.ProfileFor(object.key(), rule);
    if (const auto bundle = shard.chunks().bundles().Of(sequence)) {
      const ErasureProfile goal = policy.ProfileFor(object.key(), rule);
      if (bundle->profile.parity != goal.parity) {
        absl::StrAppend(&out, "\n  ", object.key(), " is in a bundle of ",
                        bundle->profile.ToString(), ", the policy says ", goal.ToString());
      }
    }
    const uint32_t replicas = shard.chunks().Get(layout.first)->wanted_replicas();
    for (uint64_t piece = layout.first; piece < layout.end(); ++piece) {
      for (const ServerIndex index : shard.chunks().Get(piece)->LoggedServers()) {
        const v1::RegisteredServer& server = registry.servers(static_cast<int>(index.value()) - 1);
        if (server.state() == v1::SERVER_STATE_REMOVED ||
            policy.classes().IsHome(of, policy.classes().TierOfLabel(server.label()))) {
          continue;
        }
        absl::StrAppend(&out, "\n  ", object.key(), " of ", StorageClassName(of), " has ",
                        ChunkHandle(shard.id(), piece).ToString(), " on server ", index.value());
      }
    }
    if (layout.profile != profile || replicas != (profile.coded() ? 1 : rule.wanted)) {
      absl::StrAppend(&out, "\n  chunk ", ChunkHandle(shard.id(), sequence).ToString(), " of ",
                      object.key(), " is ", replicas, " x ", layout.profile.ToString(),
                      ", the policy says ", profile.ToString(), " for ", rule.wanted, " replicas");
    }
  };
  for (const master::Run& run : object.chunks()) {
    shard.chunks().ForEachChunk(run.first, run.end(), check);
  }
  return out;
}

}  // namespace

// --- new stripes --------------------------------------------------------------------------------

void ChunkChecker::AddStripe(ChunkHandle first, ErasureProfile profile, const Bytes& whole,
                             bool converted) {
  stripes_[first] = {profile, whole, converted, /*logged=*/false, {}};
  std::vector<Bytes>& fragments = encodings_[{whole.get(), profile}];
  for (uint32_t i = 0; i < profile.fragments(); ++i) {
    if (fragments.size() == i) {
      fragments.push_back(std::make_shared<std::string>(ReferenceFragment(*whole, profile, i)));
    }
    OnChunkMade(NthFragment(first, i), fragments[i]);
    chunks_.at(NthFragment(first, i)).stripe = first;
  }
}

std::vector<ChunkChecker::Bytes> ChunkChecker::OnStripeMade(ChunkHandle chunk, ChunkHandle first,
                                                            ErasureProfile profile,
                                                            const Bytes& whole) {
  coded_inline_[chunk] = whole;
  AddStripe(first, profile, whole, /*converted=*/false);
  return encodings_.at({whole.get(), profile});
}

void ChunkChecker::OnCopyOrder(DiskId disk, ChunkHandle handle,
                               const v1::Command::Replicate& order) {
  const v1::Command::Derivation& derivation = order.derivation();
  if (derivation.check_only()) return;
  if (derivation.has_bundle()) return AddParity(handle, derivation);
  if (order.has_derivation()) {
    const ChunkHandle first(handle.value() - derivation.index());
    if (!stripes_.contains(first)) {
      const Chunk& source = chunks_.at(ChunkHandle(derivation.source().fragments(0).handle()));
      AddStripe(first, ErasureProfile::Of(derivation),
                source.stripe.has_value() ? stripes_.at(*source.stripe).whole : source.bytes,
                /*converted=*/true);
    }
  }
  const auto chunk = chunks_.find(handle);
  if (chunk == chunks_.end() || !IsFragment(chunk->second) ||
      !log_.StoredChunk(handle).has_value()) {
    return;
  }
  for (const auto& [sibling, home] : stripes_.at(*chunk->second.stripe).homes) {
    if (sibling != handle && home == disk && chunks_.at(sibling).sound.contains(disk)) {
      Violate(absl::StrCat("spread: fragment ", handle.ToString(), " is sent to server ",
                           disks_[disk]->server.value(), ", which holds ", sibling.ToString()));
    }
  }
}

void ChunkChecker::CheckNewStripes() {
  if (stripes_.empty()) return;
  ForEachLoggedStripe(log_, [&](ChunkHandle chunk, const master::StripeLayout& layout) {
    const ChunkHandle first(chunk.shard(), layout.first);
    const auto known = stripes_.find(first);
    if (known != stripes_.end() && known->second.logged) {
      // The leader drops a location that stays unreported, and may then send a sibling there.
      std::erase_if(known->second.homes, [&](const auto& home) {
        const auto record = log_.StoredChunk(home.first);
        return record.has_value() &&
               (record->FlagsOf(disks_[home.second]->server) & master::ChunkRecord::kLogged) == 0;
      });
      return;
    }
    const auto coded = coded_inline_.find(chunk);
    const std::string* const whole =
        coded == coded_inline_.end() ? BytesOf(chunk) : coded->second.get();
    if (known == stripes_.end() || known->second.profile != layout.profile ||
        known->second.whole.get() != whole) {
      return Violate(
          absl::StrCat("I1: chunk ", chunk.ToString(), " gets a stripe that is not its"));
    }
    Stripe& stripe = known->second;
    stripe.logged = true;
    ++(stripe.converted ? counts_.conversions : counts_.stripes_written);
    for (uint32_t i = 0; i < layout.profile.fragments(); ++i) {
      CheckNewFragment(NthFragment(first, i), stripe);
    }
    CheckNotLost(first, chunks_.at(first));
  });
}

void ChunkChecker::CheckNewFragment(ChunkHandle handle, Stripe& stripe) {
  Chunk& chunk = chunks_.at(handle);
  const master::ChunkRecord record = *log_.StoredChunk(handle);
  if (record.length_bytes() != chunk.bytes->size() ||
      record.crc32c() != ComputeCrc32c(*chunk.bytes)) {
    Violate(absl::StrCat("I3: fragment ", handle.ToString(), " is logged with wrong bytes"));
  }
  for (DiskId disk = 0; disk < disks_.size(); ++disk) {
    if ((record.FlagsOf(disks_[disk]->server) & master::ChunkRecord::kLogged) == 0) continue;
    const auto rotten = chunk.rotten.find(disk);
    if (chunk.sound.contains(disk)) {
      stripe.homes[handle] = disk;
    } else if (rotten == chunk.rotten.end()) {
      Violate(absl::StrCat("I1: fragment ", handle.ToString(), " is logged and is not stored"));
    } else if (stripe.converted && rotten->second.read_order == -absl::InfiniteDuration()) {
      Violate(absl::StrCat("I1: fragment ", handle.ToString(),
                           " is logged, and was destroyed before it was read back"));
    }
  }
  chunk.acked = true;
  chunk.acked_on = chunk.sound.size();
}

// --- fragments on disks -------------------------------------------------------------------------

bool ChunkChecker::IsFragment(const Chunk& chunk) const {
  return chunk.stripe.has_value() && stripes_.at(*chunk.stripe).profile.coded();
}

void ChunkChecker::ExamineFragment(DiskId id, ChunkHandle handle, Chunk& chunk, bool sound) {
  const Stripe& stripe = stripes_.at(*chunk.stripe);
  if (sound) {
    counts_.rebuilds += stripe.logged && chunk.sound.empty() ? 1 : 0;
    const bool is_new = !std::exchange(chunk.server_acked, true);
    if (is_new && stripe.converted && on_derived_) on_derived_(handle, id);
    return;
  }
  LeaveHome(handle, disks_[id]->server);
  const Disk& disk = *disks_[id];
  const std::optional<std::string> file = disk.fs->DurableContent(PathOf(disk, handle));
  if (!stripe.logged || !file.has_value()) return;
  const auto header = chunkserver::DecodeChunkPrefix(*file, file->size());
  if (header.ok() && header->crc32c == ComputeCrc32c(absl::string_view(*file).substr(
                                           chunkserver::kChunkPrefixBytes))) {
    Violate(absl::StrCat("I3: fragment ", handle.ToString(), " on server ", disk.server.value(),
                         " has wrong bytes and a valid checksum"));
  }
}

void ChunkChecker::LeaveHome(ChunkHandle handle, ServerIndex server) {
  const auto chunk = chunks_.find(handle);
  if (chunk == chunks_.end() || !chunk->second.stripe.has_value()) return;
  std::erase_if(stripes_.at(*chunk->second.stripe).homes, [&](const auto& home) {
    return home.first == handle && disks_[home.second]->server == server;
  });
}

bool ChunkChecker::IsDecodable(ChunkHandle first) const {
  const ErasureProfile profile = stripes_.at(first).profile;
  uint32_t sound = 0;
  for (uint32_t i = 0; i < profile.fragments(); ++i) {
    sound += chunks_.at(NthFragment(first, i)).sound.empty() ? 0 : 1;
  }
  return sound >= profile.data;
}

bool ChunkChecker::MayDestroyFragments(DiskId disk, ChunkHandle first,
                                       std::optional<ChunkHandle> only) const {
  const ErasureProfile profile = stripes_.at(first).profile;
  uint32_t lost = 0;
  for (uint32_t i = 0; i < profile.fragments(); ++i) {
    const ChunkHandle handle = NthFragment(first, i);
    const Chunk& chunk = chunks_.at(handle);
    const DiskId gone = only.value_or(handle) == handle ? disk : disks_.size();
    lost += chunk.server_acked && OthersThatCount(gone, handle, chunk, std::nullopt) == 0 ? 1 : 0;
  }
  return lost <= profile.parity || !log_.IsReferenced(first);
}

std::vector<std::vector<ChunkHandle>> ChunkChecker::LoggedStripes() const {
  std::vector<std::vector<ChunkHandle>> stripes;
  ForEachLoggedStripe(log_, [&](ChunkHandle chunk, const master::StripeLayout& layout) {
    if (!layout.profile.coded()) return;
    std::vector<ChunkHandle>& fragments = stripes.emplace_back();
    for (uint64_t sequence = layout.first; sequence < layout.end(); ++sequence) {
      fragments.emplace_back(chunk.shard(), sequence);
    }
  });
  return stripes;
}

// --- the end ------------------------------------------------------------------------------------

std::string ChunkChecker::Unprotected(const v1::Registry& registry,
                                      const std::map<DiskId, std::string>& zones) const {
  const v1::Settings& settings = registry.settings();
  if (settings.protections().empty()) return "";
  std::map<std::string, std::vector<DiskId>> by_zone;
  for (const auto& [id, zone] : zones) {
    if (!disks_[id]->lost) by_zone[zone].push_back(id);
  }
  const ClassMap classes(registry);
  FailureDomains domains;
  std::map<Tier, FailureDomains> of_tiers;
  std::vector<uint32_t> disk_counts;
  for (const auto& [zone, ids] : by_zone) {
    std::map<Tier, std::vector<uint64_t>> in_zone;
    for (const DiskId id : ids) {
      const auto server = std::ranges::find(registry.servers(), disks_[id]->server.value(),
                                            &v1::RegisteredServer::server_index);
      const Tier tier =
          server == registry.servers().end() ? 0 : classes.TierOfLabel(server->label());
      if (tier != 0) in_zone[tier].push_back(disks_[id]->capacity_bytes);
    }
    for (const auto& [tier, capacities] : in_zone) of_tiers[tier].push_back(capacities);
    domains.emplace_back(ids.size(), disks_[ids.front()]->capacity_bytes);
    disk_counts.push_back(static_cast<uint32_t>(ids.size()));
  }
  const master::ProtectionPolicy policy(settings, domains, 0, classes, of_tiers);
  std::string out;
  log_.ForEachShard([&](const master::Shard& shard) {
    for (const auto& [first, end] : shard.reserved()) {
      absl::StrAppend(&out, "\n  reserved: ", ChunkHandle(shard.id(), first).ToString());
    }
    shard.objects().Scan("", "", [&](const master::ObjectRecord& object) {
      out += PolicyBreach(policy, registry, shard, object);
      return true;
    });
  });
  for (const auto& [name, bundle] : bundles_) {
    if (bundle.draining) absl::StrAppend(&out, "\n  bundle ", name.ToString(), " is draining");
  }
  std::vector<std::vector<ChunkHandle>> sets = LoggedStripes();
  std::ranges::move(LoggedBundles(), std::back_inserter(sets));
  for (const std::vector<ChunkHandle>& fragments : sets) {
    const auto add = [&](const auto&... what) {
      absl::StrAppend(&out, "\n  stripe ", fragments.front().ToString(), " has ", what...);
    };
    size_t in_all = 0;
    for (const auto& [zone, ids] : by_zone) {
      size_t in_zone = 0;
      for (const DiskId id : ids) {
        const auto held =
            static_cast<size_t>(std::ranges::count_if(fragments, [&](ChunkHandle handle) {
              return Holds(*disks_[id], handle) || disks_[id]->unseen.contains(handle);
            }));
        if (held > 1) add(held, " fragments on server ", disks_[id]->server.value());
        in_zone += held;
      }
      if (in_zone > SpreadLimit(disk_counts, static_cast<uint32_t>(fragments.size()))) {
        add(in_zone, " fragments in ", zone);
      }
      in_all += in_zone;
    }
    if (in_all != fragments.size()) add(in_all, " files for ", fragments.size(), " fragments");
  }
  return out;
}

}  // namespace ballast::testing

// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/report_builder.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/routing/replica_digest.h"

namespace ballast::chunkserver {
namespace {

void FillReplica(ChunkHandle handle, const ReplicaFacts& facts, v1::ReplicaReport* out) {
  out->set_handle(handle.value());
  out->set_length_bytes(facts.length_bytes);
  out->set_crc32c(facts.crc32c.value);
  out->set_verified(facts.state == ReplicaState::kVerified);
  out->set_corrupt(facts.state == ReplicaState::kCorrupt);
}

void FillDigest(ShardId shard, const ToldLists& told, v1::ShardReport* out) {
  out->set_shard(shard.value());
  out->set_digest(told.digest);
  out->set_replica_count(told.count);
}

// What one replica adds to its shard's digest.
uint64_t HashOf(ChunkHandle handle, const ReplicaFacts& facts) {
  return ReplicaHash(handle,
                     ballast::ReplicaFacts{.length_bytes = facts.length_bytes,
                                           .crc32c = facts.crc32c.value,
                                           .corrupt = facts.state == ReplicaState::kCorrupt});
}

}  // namespace

void ReportBuilder::Leave(const Shard& shard) {
  if (shard.Settled()) {
    --settled_;
    all_.digest -= shard.told.digest;
    all_.count -= shard.told.count;
  }
}

void ReportBuilder::Enter(ShardId id, const Shard& shard) {
  if (shard.Settled()) {
    ++settled_;
    all_.digest += shard.told.digest;
    all_.count += shard.told.count;
  }
  if (shard.HasNews()) {
    news_.insert(id);
  } else {
    news_.erase(id);
  }
}

std::optional<ToldLists> ReportBuilder::AllTold() const {
  return settled_ == shards_.size() ? std::make_optional(all_) : std::nullopt;
}

void ReportBuilder::Start(ShardId id) {
  const auto it = shards_.find(id);
  if (it == shards_.end() || it->second.listing) {
    List(id);
    return;
  }
  Leave(it->second);
  it->second.offer_due = true;
  Enter(id, it->second);
}

void ReportBuilder::Stop(ShardId id) {
  const auto it = shards_.find(id);
  if (it != shards_.end()) {
    Leave(it->second);
    shards_.erase(it);
    news_.erase(id);
  }
}

void ReportBuilder::List(ShardId id) {
  Shard& shard = shards_[id];
  Leave(shard);
  shard = Shard();
  Enter(id, shard);
}

void ReportBuilder::StartAnew() {
  for (const auto& [id, shard] : shards_) {
    List(id);
  }
}

void ReportBuilder::OnReply(const v1::HeartbeatReply& reply) {
  for (const uint32_t asked : reply.resend_shards()) {
    if (Reports(ShardId(asked))) {
      List(ShardId(asked));
    }
  }
  if (reply.tell_digests()) {
    digests_due_ = shards_.size();
  }
}

void ReportBuilder::OnChange(ChunkHandle handle, const std::optional<ReplicaFacts>& before) {
  const auto it = shards_.find(handle.shard());
  if (it == shards_.end()) {
    return;
  }
  Shard& shard = it->second;
  if (shard.listing && handle.sequence() >= shard.next) {
    return;  // the list has yet to come to it, and will have it as it is then
  }
  shard.changed.try_emplace(handle, before);  // only the first one is what the master knows
  news_.insert(it->first);
}

void ReportBuilder::OnRead(ChunkHandle handle) {
  if (shards_.count(handle.shard()) == 0) {
    return;
  }
  const auto it = heat_.find(handle);
  if (it != heat_.end()) {
    ++it->second;
  } else if (heat_.size() < kHeatMax) {
    heat_.emplace(handle, 1);
  }
}

// --- what is sent --------------------------------------------------------------------------------

size_t ReportBuilder::ListPage(ShardId id, Shard& shard, size_t replicas_max,
                               v1::ShardReport* report) {
  if (shard.next == 0) {
    report->set_full_begin(true);
  }
  size_t used = 0;
  bool more = false;
  index_.VisitShard(id, shard.next, [&](ChunkHandle handle, const ReplicaFacts& facts) {
    if (used == replicas_max) {
      more = true;
      return false;
    }
    FillReplica(handle, facts, report->add_replicas());
    shard.told.digest += HashOf(handle, facts);
    ++shard.told.count;
    shard.next = handle.sequence() + 1;
    ++used;
    return true;
  });
  if (!more) {
    shard.listing = false;
    report->set_full_end(true);
  }
  return used;
}

size_t ReportBuilder::Changes(Shard& shard, size_t replicas_max, v1::ShardReport* report) {
  size_t used = 0;
  auto it = shard.changed.begin();
  for (; it != shard.changed.end() && used < replicas_max; ++it) {
    const ChunkHandle handle = it->first;
    const std::optional<ReplicaFacts>& told = it->second;
    const std::optional<ReplicaFacts> now = index_.Find(handle);
    if (now == told) {
      continue;  // came and went between two reports
    }
    if (told.has_value()) {
      shard.told.digest -= HashOf(handle, *told);
      --shard.told.count;
    }
    if (now.has_value()) {
      shard.told.digest += HashOf(handle, *now);
      ++shard.told.count;
      FillReplica(handle, *now, report->add_replicas());
    } else {
      report->add_removed_handles(handle.value());
    }
    ++used;
  }
  shard.changed.erase(shard.changed.begin(), it);
  return used;
}

void ReportBuilder::Build(size_t replicas_max, size_t reports_max, bool with_heat,
                          ReportList* out) {
  CHECK_GT(replicas_max, 0u);
  const size_t all_max = static_cast<size_t>(out->size()) + reports_max;
  const auto room = [&] { return all_max - static_cast<size_t>(out->size()); };
  size_t replicas_left = replicas_max;
  std::set<ShardId> reported;
  while (!news_.empty() && replicas_left > 0 && room() > 0) {
    auto it = news_.lower_bound(next_news_);
    if (it == news_.end()) {
      it = news_.begin();
    }
    const ShardId id = *it;
    if (!reported.insert(id).second) {
      break;  // once round: no shard waits for a large one
    }
    next_news_ = id.Next();
    Shard& shard = shards_.at(id);
    Leave(shard);
    v1::ShardReport* const report = out->Add();
    if (shard.listing) {
      replicas_left -= ListPage(id, shard, replicas_left, report);
    } else if (std::exchange(shard.offer_due, false)) {
      report->set_offer(true);
    } else {
      replicas_left -= Changes(shard, replicas_left, report);
    }
    FillDigest(id, shard.told, report);
    Enter(id, shard);
  }
  AddDigests(room(), reported, out);
  if (with_heat) {
    AddHeat(replicas_left, room(), out);
  }
}

void ReportBuilder::AddDigests(size_t reports_max, const std::set<ShardId>& reported,
                               ReportList* out) {
  for (digests_due_ = std::min(digests_due_, shards_.size()); digests_due_ > 0 && reports_max > 0;
       --digests_due_) {
    auto it = shards_.lower_bound(next_digest_);
    if (it == shards_.end()) {
      it = shards_.begin();
    }
    next_digest_ = it->first.Next();
    if (!it->second.Settled() || reported.count(it->first) != 0) {
      continue;
    }
    FillDigest(it->first, it->second.told, out->Add());
    --reports_max;
  }
}

void ReportBuilder::AddHeat(size_t replicas_max, size_t reports_max, ReportList* out) {
  v1::ShardReport* report = nullptr;
  for (const auto& [handle, reads] : heat_) {
    const auto shard = shards_.find(handle.shard());
    if (replicas_max == 0 || shard == shards_.end() || !shard->second.Settled()) {
      continue;
    }
    const auto facts = index_.Find(handle);
    // One that has changed since goes out with its change, which must be told before its heat.
    if (!facts.has_value() || shard->second.changed.count(handle) != 0) {
      continue;
    }
    if (report == nullptr || report->shard() != handle.shard().value()) {
      if (reports_max == 0) {
        break;
      }
      --reports_max;
      report = out->Add();
      FillDigest(handle.shard(), shard->second.told, report);
    }
    v1::ReplicaReport* replica = report->add_replicas();
    FillReplica(handle, *facts, replica);
    replica->set_reads_since_last(reads);
    --replicas_max;
  }
  heat_.clear();
}

}  // namespace ballast::chunkserver

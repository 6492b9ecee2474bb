// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/spare_drafts.h"

#include <set>
#include <utility>

#include "common/types/limits.h"

namespace ballast::master {
namespace {

constexpr uint32_t kSpareChunksMax = kSpareHandlesMax / (1 + kFragmentsMax);
constexpr size_t kSparesPerEntryMax = kEntryCommandsMax / 2;
// Spares are used only for so long after a write that logged its draft. An older copy of the
// metadata may know every spare, but is detected by that write's handles.
constexpr uint64_t kSpareWindowMs = 10'000;

mlog::Result BegunWithSpare(const Draft& spare, const mlog::Command::BeginWrite& begin) {
  const uint64_t first = spare.allocated().front().first;
  mlog::Result result;
  result.set_draft_id(spare.id.value());
  result.set_wanted_replicas(begin.wanted_replicas());
  result.set_required_replicas(begin.required_replicas());
  result.mutable_allocated()->set_first_sequence(first);
  result.mutable_allocated()->set_count(begin.chunk_count());
  result.mutable_fragments()->set_first_sequence(first + begin.chunk_count());
  result.mutable_fragments()->set_count(begin.fragment_count());
  return result;
}

}  // namespace

std::optional<mlog::Result> SpareDrafts::TryBegin(const v1::BeginWriteRequest& request,
                                                  const mlog::Command& command) {
  const mlog::Command::BeginWrite& begin = command.begin_write();
  if (!request.accepts_spare() || request.no_placement() || begin.upload_id() != 0 ||
      begin.chunk_count() == 0 || begin.chunk_count() > kSpareChunksMax ||
      proposer_.log() == nullptr || !proposer_.log()->room().growth.ok()) {
    return std::nullopt;
  }
  const Shard& shard = *machine_.FindShard(ShardId(command.shard()));
  // The log responds to the retry of a logged request, and reports an expired session.
  if (!shard.sessions().IsNew(command.request())) return std::nullopt;
  if (shard.drafts().size() >= kDraftsPerShardMax) return std::nullopt;
  if (converting_.contains(shard.id())) {
    if (shard.reserved().empty()) converting_.erase(shard.id());
    return std::nullopt;
  }

  const uint64_t now_ms = proposer_.NowMs();
  const uint32_t handle_count = begin.chunk_count() + begin.fragment_count();
  Stock& stock = stocks_[handle_count];
  stock.resize(machine_.shard_count());
  if (now_ms < window_end_ms_) {
    const Draft* const spare = Take(stock[command.shard()], shard, begin.expiry_ms(), now_ms);
    if (spare != nullptr) return BegunWithSpare(*spare, begin);
  }
  window_end_ms_ = now_ms + kSpareWindowMs;
  size_t left = kSparesPerEntryMax;
  for (uint32_t id = 0; id < stock.size() && left > 0; ++id) {
    if (Fill(stock, ShardId(id), handle_count, begin.expiry_ms(), now_ms)) --left;
  }
  return std::nullopt;
}

void SpareDrafts::OnProposing(const mlog::Command& command) {
  if (command.has_abort_write()) Release(DraftId(command.abort_write().draft_id()));
  if (!command.seal_chunks().has_binding()) return;
  const Shard& shard = *machine_.FindShard(ShardId(command.shard()));
  const Draft* const spare = shard.drafts().FindSpare(DraftId(command.seal_chunks().draft_id()));
  if (spare == nullptr) return;
  Release(spare->id);
  const auto stock = stocks_.find(static_cast<uint32_t>(spare->allocated_count()));
  if (stock == stocks_.end()) return;
  Fill(stock->second, shard.id(), stock->first, spare->expiry_ms, proposer_.NowMs());
}

const Draft* SpareDrafts::Take(Slot& slot, const Shard& shard, uint64_t expiry_ms,
                               uint64_t now_ms) {
  if (slot.spare == DraftId() || now_ms >= slot.usable_until_ms) return nullptr;
  const Draft* const spare = shard.drafts().FindSpare(std::exchange(slot, Slot()).spare);
  const bool usable = spare != nullptr && spare->expiry_ms == expiry_ms &&
                      !shard.IsQuarantined(spare->allocated().front().first);
  return usable ? spare : nullptr;
}

bool SpareDrafts::Fill(Stock& stock, ShardId id, uint32_t handle_count, uint64_t expiry_ms,
                       uint64_t now_ms) {
  Slot& slot = stock[id.value()];
  if (now_ms < slot.usable_until_ms) return false;
  const Shard* const shard = machine_.FindShard(id);
  // Small objects gain the most, so other sizes must not crowd them out.
  const size_t limit = handle_count == 1 ? kSparesPerShardMax : kSparesPerShardMax / 2;
  if (shard == nullptr || !shard->owned() || shard->drafts().spares().size() >= limit) return false;
  // In an old copy of the metadata, a spare would hide newer handles that are yet to be reported.
  if (!fleet_.IsSettled(id)) return false;
  mlog::Command command;
  command.set_shard(id.value());
  command.mutable_reserve_draft()->set_handle_count(handle_count);
  command.mutable_reserve_draft()->set_expiry_ms(expiry_ms);
  const uint64_t until_ms = now_ms + expiry_ms;
  slot = {DraftId(), until_ms};
  proposer_.Propose(
      std::move(command),
      life_.Guard([this, &slot, until_ms](const absl::StatusOr<mlog::Result>& result) {
        const bool reserved = result.ok() && result->code() == 0;
        slot = reserved ? Slot{DraftId(result->draft_id()), until_ms} : Slot();
        if (reserved) reserved_.insert(slot.spare);
      }));
  return true;
}

void PlanQuarantineOfSpares(const MasterMachine& machine, std::vector<mlog::Command>& commands) {
  std::set<uint32_t> planned;
  for (const mlog::Command& command : commands) planned.insert(command.shard());
  std::vector<mlog::Command> skips;
  for (uint32_t id = 0; id < machine.shard_count(); ++id) {
    const Shard* const shard = machine.FindShard(ShardId(id));
    if (shard == nullptr || !shard->serving() || shard->drafts().spares().empty()) continue;
    const uint64_t newest = shard->drafts().spares().rbegin()->second.allocated().front().first;
    if (planned.contains(id) || shard->IsQuarantined(newest)) continue;
    mlog::Command& skip = skips.emplace_back();
    skip.set_shard(id);
    skip.mutable_skip_handles()->set_seen_handle(ChunkHandle(shard->id(), newest).value());
  }
  // First, because the other commands remove the evidence by which a new leader would try again.
  commands.insert(commands.begin(), skips.begin(), skips.end());
}

}  // namespace ballast::master

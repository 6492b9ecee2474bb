// SPDX-License-Identifier: Apache-2.0
// The store's reports to the masters.
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

void ChunkStore::NoteChangeLocked(ChunkHandle handle) {
  if (changed_.has_value()) changed_->push_back(handle);
}

void ChunkStore::Notify(ChunkHandle handle, const std::optional<ReplicaFacts>& before) {
  const std::optional<ReplicaFacts> now = index_.Find(handle);
  const bool only_verified = before.has_value() && before->state == ReplicaState::kUnverified &&
                             now.has_value() && now->state == ReplicaState::kVerified;
  if (!only_verified) NoteChangeLocked(handle);
  for (auto& [id, builder] : reporters_) {
    builder.OnChange(handle, before);
  }
  if (options_.on_news != nullptr) {
    options_.on_news();
  }
}

ChunkStore::ReporterId ChunkStore::AddReporter() {
  absl::MutexLock lock(&mu_);
  const ReporterId id = next_reporter_++;
  reporters_.emplace(id, ReportBuilder(index_));
  return id;
}

void ChunkStore::RemoveReporter(ReporterId id) {
  absl::MutexLock lock(&mu_);
  reporters_.erase(id);
}

void ChunkStore::StartReports(ReporterId id, absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&mu_);
  for (const ShardId shard : shards) {
    reporters_.at(id).Start(shard);
  }
}

void ChunkStore::StopReports(ReporterId id, absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&mu_);
  for (const ShardId shard : shards) {
    reporters_.at(id).Stop(shard);
  }
}

bool ChunkStore::HasNews(ReporterId id) {
  absl::MutexLock lock(&mu_);
  return reporters_.at(id).HasNews();
}

void ChunkStore::AnswerReports(ReporterId id, const v1::HeartbeatReply& reply) {
  absl::MutexLock lock(&mu_);
  reporters_.at(id).OnReply(reply);
}

void ChunkStore::BuildReports(ReporterId id, size_t replicas_max, size_t reports_max,
                              bool with_heat,
                              google::protobuf::RepeatedPtrField<v1::ShardReport>* out) {
  absl::MutexLock lock(&mu_);
  reporters_.at(id).Build(replicas_max, reports_max, with_heat, out);
}

std::optional<ToldLists> ChunkStore::AllTold(ReporterId id) {
  absl::MutexLock lock(&mu_);
  return reporters_.at(id).AllTold();
}

void ChunkStore::CountRead(ChunkHandle handle) {
  absl::MutexLock lock(&mu_);
  ++counters_.reads;
  for (auto& [id, builder] : reporters_) {
    builder.OnRead(handle);
  }
}

}  // namespace ballast::chunkserver

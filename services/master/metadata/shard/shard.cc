// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard/shard.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/base/check.h"
#include "common/routing/shard_router.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"

// What is common to all commands, and those about objects and sessions. Drafts: shard_writes.cc;
// images: shard_image.cc.

namespace ballast::master {
namespace {

// True for operations of clients, which must carry a request and apply exactly once.
bool NeedsRequest(mlog::Command::OpCase op) {
  switch (op) {
    case mlog::Command::kPutInline:
    case mlog::Command::kDeleteObject:
    case mlog::Command::kBeginWrite:
    case mlog::Command::kAllocateChunks:
    case mlog::Command::kSealChunks:
    case mlog::Command::kCommit:
    case mlog::Command::kAbortWrite:
    case mlog::Command::kSetReplication:
    case mlog::Command::kBeginUpload:
    case mlog::Command::kFinishPart:
    case mlog::Command::kUpdateMetadata:
    case mlog::Command::kSetObjectLock:
    case mlog::Command::kRestoreDeleted:
      return true;
    default:
      return false;
  }
}

uint64_t WallClockOf(const mlog::Command& command) {
  return std::max({command.wall_unix_ms(), command.put_inline().modified_unix_ms(),
                   command.commit().modified_unix_ms(),
                   command.restore_deleted().modified_unix_ms()});
}

uint64_t SaturatingAdd(uint64_t a, uint64_t b) {
  return a + b < a ? std::numeric_limits<uint64_t>::max() : a + b;
}

}  // namespace

Shard::Shard(ShardId id, uint32_t shard_count, std::shared_ptr<ObjectDatabase> database)
    : id_(id),
      shard_count_(shard_count),
      database_(std::move(database)),
      received_(database_, TableKind::kReceived),
      objects_(database_, TableKind::kObjects),
      versions_(database_),
      auxiliary_(database_) {
  CHECK_LT(id.value(), shard_count);
}

mlog::Result Shard::Apply(const mlog::Command& command, uint64_t now_ms) {
  CHECK(serving());
  return ApplyAnyway(command, now_ms, now_ms);
}

mlog::Result Shard::ApplyAnyway(const mlog::Command& command, uint64_t now_ms, uint64_t exact_ms) {
  lock_clock_ms_ = exact_ms + lock_clock_offset_ms_;
  command_ = &command;
  command_unix_ms_ = WallClockOf(command);
  if (!NeedsRequest(command.op_case())) return Execute(command, now_ms);
  if (command.delete_object().lost()) return ExecuteOnKey(command, now_ms);
  if (!command.has_request() || ChunkHandle(command.request().session_id()).shard() != id_) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "request.session_id is not of the key's shard");
  }
  SessionTable::Verdict verdict = sessions_.Admit(command.request(), now_ms);
  if (verdict.admission != SessionTable::Admission::kExecute) return std::move(verdict.result);
  const std::unique_ptr<mlog::Command> waived = WaiveLostConditions(command);
  mlog::Result result = ExecuteOnKey(waived != nullptr ? *waived : command, now_ms);
  sessions_.Record(command.request(), result);
  return result;
}

bool Shard::IsDue(const Draft& draft, uint64_t now_ms) const {
  if (draft.is_upload()) now_ms += clock_periods_.DowntimeSince(ClockAt(draft.renewed_ms));
  return draft.due_ms() <= now_ms;
}

LockTime Shard::LockTimeFor(const ObjectRecord& version, uint64_t unix_ms) const {
  const uint64_t counted_ms =
      clock_periods_.ClockFor(version.lock(), version.generation().value(), lock_clock_ms_);
  return {unix_ms, lock_clock_ms_, counted_ms - lock_clock_ms_};
}

mlog::Result Shard::Execute(const mlog::Command& command, uint64_t now_ms) {
  if (auto refusal = CheckCommandConditions(command)) return *std::move(refusal);
  switch (command.op_case()) {
    case mlog::Command::kOpenSession:
      return OpenSession(now_ms);
    case mlog::Command::kCloseSession:
      sessions_.Close(SessionId(command.close_session().session_id()));
      return {};
    case mlog::Command::kExpireSessions:
      for (uint64_t session : command.expire_sessions().session_ids()) {
        sessions_.CloseIfIdle(SessionId(session), command.expire_sessions().idle_ms(), now_ms);
      }
      return {};
    case mlog::Command::kPutInline:
      return PutInline(command, now_ms);
    case mlog::Command::kDeleteObject:
      return Delete(command, now_ms);
    case mlog::Command::kBeginWrite:
      return BeginWrite(command.begin_write(), now_ms);
    case mlog::Command::kReserveDraft:
      return ReserveDraft(command.reserve_draft(), now_ms);
    case mlog::Command::kAllocateChunks:
      return AllocateChunks(command.allocate_chunks(), now_ms);
    case mlog::Command::kSealChunks:
      return SealChunks(command.seal_chunks(), now_ms);
    case mlog::Command::kCommit:
      return Commit(command, now_ms);
    case mlog::Command::kBeginUpload:
      return BeginUpload(command.begin_upload(), now_ms);
    case mlog::Command::kFinishPart:
      return FinishPart(command.finish_part(), now_ms);
    case mlog::Command::kAbortWrite: {
      const DraftId id(command.abort_write().draft_id());
      if (drafts_.FindDraftOrSpare(id) != nullptr) EndDraft(id, /*keep_chunks=*/false);
      return {};
    }
    case mlog::Command::kExpireDrafts:
      for (uint64_t number : command.expire_drafts().draft_ids()) {
        const Draft* draft = drafts_.FindDraftOrSpare(DraftId(number));
        if (draft != nullptr && IsDue(*draft, now_ms)) EndDraft(draft->id, false);
      }
      return {};
    case mlog::Command::kRemoveDoomed:
      RemoveDoomed(std::min<uint64_t>(command.remove_doomed().handles_max(), kRemoveDoomedMax),
                   now_ms);
      return {};
    case mlog::Command::kShortenGrace:
      if (command.has_undo()) {
        const auto own_window_ms = [this](const DoomedEntry& entry) {
          return deleted_.RemainingMs(auxiliary_, entry.key, entry.generation, lock_clock_ms_,
                                      /*default_window_ms=*/0, clock_periods_);
        };
        EndDefaultWindows(doomed_, now_ms, command.shorten_grace().due_until_ms(), own_window_ms);
        return {};
      }
      doomed_.DueBy(SaturatingAdd(now_ms, command.shorten_grace().grace_ms()),
                    command.shorten_grace().keeps_windows(),
                    command.shorten_grace().due_until_ms());
      return {};
    case mlog::Command::kRestoreDeleted:
      return RestoreDeleted(command, now_ms);
    case mlog::Command::kExpireDeleted:
      ExpireDeleted(command.expire_deleted(), now_ms);
      return {};
    case mlog::Command::kScanForTarget:
      ScanForTarget(command.scan_for_target());
      return {};
    case mlog::Command::kAcknowledgePending:
      return AcknowledgePending(command.acknowledge_pending());
    case mlog::Command::kUpdateLocations:
      return UpdateLocations(command.update_locations());
    case mlog::Command::kTrim:
      return Trim(command.trim());
    case mlog::Command::kRevokeTrim:
      return EndTrim(command.revoke_trim().handle(), command.revoke_trim().server_index(), false);
    case mlog::Command::kFinishTrim:
      return EndTrim(command.finish_trim().handle(), command.finish_trim().server_index(), true);
    case mlog::Command::kSetReplication:
      return SetReplication(command);
    case mlog::Command::kUpdateMetadata:
      return UpdateMetadata(command);
    case mlog::Command::kSetBucketRules:
      return SetBucketRules(command.set_bucket_rules(), kVersionedBucketsMax);
    case mlog::Command::kSetGroupRules:
      return SetBucketRules(command.set_group_rules(), kRuledBucketsMax);
    case mlog::Command::kSetObjectLock:
      return SetObjectLock(command);
    case mlog::Command::kAcknowledgeEvents:
      events_.Acknowledge(command.acknowledge_events());
      stored_events_.Acknowledge(auxiliary_, command.acknowledge_events(), lock_clock_ms_);
      return {};
    case mlog::Command::kAddEvents:
      AddEvents(command);
      return {};
    case mlog::Command::kMaintainEvents:
      MaintainEvents();
      return {};
    case mlog::Command::kObserveClock:
      clock_periods_.Apply(command.observe_clock(), retained_until_clock_ms_);
      return {};
    case mlog::Command::kRaiseWriteEpoch:
      return RaiseWriteEpoch(command.raise_write_epoch());
    case mlog::Command::kFollowDefaultReplicas:
      return FollowDefaultReplicas(command.follow_default_replicas());
    case mlog::Command::kReserveHandles:
      return ReserveHandles(command.reserve_handles());
    case mlog::Command::kReleaseHandles:
      reserved_.erase(command.release_handles().first_sequence());
      return {};
    case mlog::Command::kConvertChunk:
      return ConvertChunk(command.convert_chunk());
    case mlog::Command::kFormBundle:
      return FormBundle(command.form_bundle());
    case mlog::Command::kDrainBundle:
      return DrainBundle(command.drain_bundle().first_parity());
    case mlog::Command::kDissolveBundle:
      return DissolveBundle(command.dissolve_bundle().first_parity());
    case mlog::Command::kSkipHandles:
      return SkipHandles(ChunkHandle(command.skip_handles().seen_handle()));
    case mlog::Command::kApplyConfiguration:
    case mlog::Command::kReceiveShard:
    case mlog::Command::kReplayCommands:
    case mlog::Command::kInstallShard:
    case mlog::Command::kFreezeShard:
    case mlog::Command::kReleaseShard:
    case mlog::Command::kFinishShard:
    case mlog::Command::kKeepShard:
    case mlog::Command::kSetLostServers:
    case mlog::Command::OP_NOT_SET:
      break;
  }
  return Refusal(v1::REASON_INVALID_ARGUMENT, "not a command for a shard");
}

absl::Status Shard::CheckKey(absl::string_view key) const {
  if (absl::Status status = ValidateKey(key); !status.ok()) return status;
  if (ShardOfKey(key, shard_count_) != id_) return InvalidArgument("the key is of another shard");
  return absl::OkStatus();
}

mlog::Result Shard::OpenSession(uint64_t now_ms) {
  const SessionId id(ChunkHandle(id_, last_session_ + 1).value());
  if (!sessions_.Open(id, now_ms)) {
    return Refusal(v1::REASON_OVERLOADED, "too many sessions are open in this shard");
  }
  ++last_session_;
  mlog::Result result;
  result.set_session_id(id.value());
  return result;
}

mlog::Result Shard::PutInline(const mlog::Command& command, uint64_t now_ms) {
  const mlog::Command::PutInline& op = command.put_inline();
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  if (op.value().size() > InlineLimitOf(op.key())) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "value is too long to be stored inline");
  }
  if (ComputeCrc32c(op.value()).value != op.crc32c()) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "crc32c does not fit the value");
  }
  absl::StatusOr<MetadataList> metadata = CheckedMetadata(op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  if (!Matches(op)) return GenerationMismatch();
  ObjectFacts facts;
  facts.key = op.key();
  facts.size_bytes = op.value().size();
  facts.crc32c = Crc32c{op.crc32c()};
  facts.modified_unix_ms = op.modified_unix_ms();
  facts.is_inline = true;
  facts.inline_data = op.value();
  facts.metadata = *std::move(metadata);
  if (absl::Status status = PrepareEntry(command.version(), facts); !status.ok()) {
    return Refusal(status);
  }
  return AddEntry(std::move(facts), op.grace_ms(), now_ms);
}

void Shard::Doom(const ObjectRecord& object, uint64_t grace_ms, uint64_t now_ms,
                 mlog::Doomed::Undo undo) {
  if (object.chunks().empty()) return;
  DoomedEntry entry;
  entry.undo = undo;
  entry.due_ms = SaturatingAdd(now_ms, grace_ms);
  entry.key = std::string(object.key());
  entry.generation = object.generation();
  entry.size_bytes = object.size_bytes();
  entry.wanted_replicas = object.wanted_replicas();
  if (entry.restorable()) entry.replica_source = object.replica_source();
  entry.chunks.assign(object.chunks().begin(), object.chunks().end());
  entry.disk_bytes = DiskBytesOf(entry, chunks_);
  doomed_.Add(std::move(entry));
  // Its stripes may still await a conversion, which a scan of the objects would no longer find.
  if (observer_ != nullptr && undo != mlog::Doomed::UNDO_UNSPECIFIED &&
      object.size_bytes() >= kCodedChunkBytesMin) {
    observer_->OnObjectChanged(id_, object.key(), object.generation());
  }
}

void Shard::EraseChunk(uint64_t sequence) {
  if (MarkMemberDead(sequence)) return;
  EraseFragments(sequence);
  if (observer_ != nullptr) {
    const auto record = chunks_.Get(sequence);
    CHECK(record.has_value());
    observer_->OnChunkRemoved(ChunkHandle(id_, sequence), *record);
  }
  CHECK(chunks_.Erase(sequence)) << " sequence " << sequence;
  if (trims_.RemoveChunk(sequence) && observer_ != nullptr) {
    observer_->OnTrimsChanged(ChunkHandle(id_, sequence));
  }
}

mlog::Result Shard::UpdateLocations(const mlog::Command::UpdateLocations& op) {
  if (static_cast<size_t>(op.changes_size()) > kUpdateLocationsMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "too many changes in one command");
  }
  for (const mlog::Command::UpdateLocations::Change& change : op.changes()) {
    const ChunkHandle handle(change.handle());
    if (handle.shard() != id_ || !chunks_.Get(handle.sequence())) continue;  // it went meanwhile
    const ServerList add(change.add_servers().begin(), change.add_servers().end());
    const ServerList drop(change.drop_servers().begin(), change.drop_servers().end());
    if (chunks_.ChangeLogged(handle.sequence(), add, drop) && observer_ != nullptr) {
      chunks_.Update(handle.sequence(),
                     [&](ChunkRecord& record) { observer_->OnLocationsChanged(handle, record); });
    }
  }
  return {};
}

mlog::Result Shard::Trim(const mlog::Command::Trim& op) {
  const ChunkHandle handle(op.handle());
  if (handle.shard() != id_ || !chunks_.Get(handle.sequence()).has_value()) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "no such chunk");
  }
  if (op.server_index() == 0 || op.server_index() > kServerIndexMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "server_index is out of range");
  }
  if (op.keep_replicas() > kReplicasMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "keep_replicas is not 0..5");
  }
  if (trims_.size() >= kTrimsPerShardMax) {
    return Refusal(v1::REASON_OVERLOADED, "too many trims are under way in this shard");
  }
  if (trims_.Add(handle.sequence(), ServerIndex(op.server_index()), op.keep_replicas()) &&
      observer_ != nullptr) {
    observer_->OnTrimsChanged(handle);
  }
  return {};
}

mlog::Result Shard::EndTrim(uint64_t number, uint32_t server_index, bool gone) {
  const ChunkHandle handle(number);
  const ServerIndex server(server_index);
  if (handle.shard() != id_ || !trims_.Remove(handle.sequence(), server)) return {};
  if (observer_ != nullptr) observer_->OnTrimsChanged(handle);
  const bool exists = chunks_.Get(handle.sequence()).has_value();
  if (gone && exists && chunks_.ChangeLogged(handle.sequence(), {}, {server}) &&
      observer_ != nullptr) {
    chunks_.Update(handle.sequence(),
                   [&](ChunkRecord& record) { observer_->OnLocationsChanged(handle, record); });
  }
  return {};
}

mlog::Result Shard::SkipHandles(ChunkHandle seen) {
  if (seen.shard() != id_ || seen.sequence() > allocated_mark_ + kSkippedHandles) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "seen_handle is not within reach of this shard");
  }
  if (seen.sequence() <= quarantined_below_) return {};  // it was skipped before
  if (!CanAllocate(kSkippedHandles)) {
    return Refusal(v1::REASON_OVERLOADED, "the shard has no chunk handles left");
  }
  allocated_mark_ += kSkippedHandles;
  quarantined_below_ = allocated_mark_;
  quarantine_exempt_.clear();
  return {};
}

bool Shard::IsQuarantined(uint64_t sequence) const {
  if (sequence > quarantined_below_) return false;
  const auto run = std::ranges::upper_bound(quarantine_exempt_, sequence, {}, &Run::end);
  return run == quarantine_exempt_.end() || sequence < run->first;
}

}  // namespace ballast::master

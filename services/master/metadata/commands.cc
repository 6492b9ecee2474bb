// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/commands.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/storage_class.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

// A command with shard and request identity. `operation` is the request without its identity.
mlog::Command Begin(ShardId shard, const v1::RequestId& id, mlog::Command::OpCase kind,
                    const google::protobuf::MessageLite& operation) {
  mlog::Command command = CommandFor(shard);
  mlog::Request& request = *command.mutable_request();
  request.set_session_id(id.session_id());
  request.set_sequence(id.sequence());
  request.set_first_incomplete(id.first_incomplete());
  request.set_writer(static_cast<uint32_t>(id.writer()));
  std::string bytes(1, static_cast<char>(kind));
  CHECK(operation.AppendToString(&bytes));
  request.set_fingerprint(ComputeCrc32c(bytes).value);
  return command;
}

template <typename Request>
Request WithoutIdentity(const Request& request) {
  Request operation = request;
  operation.clear_request();
  return operation;
}

// The same where all the rest of the request is the operation.
template <typename Request>
mlog::Command Begin(ShardId shard, const Request& request, mlog::Command::OpCase kind) {
  return Begin(shard, request.request(), kind, WithoutIdentity(request));
}

template <typename Request, typename Op>
void CopyPrecondition(const Request& request, mlog::Command& command, Op& op) {
  const v1::Precondition& precondition = request.precondition();
  if (precondition.has_if_generation_match()) {
    op.set_if_generation_match(precondition.if_generation_match());
  }
  if (precondition.if_generation_match() > 0 && precondition.has_if_modified_unix_ms()) {
    command.set_if_modified_unix_ms(precondition.if_modified_unix_ms());
  }
  if (precondition.has_write_epoch()) command.set_write_epoch(precondition.write_epoch());
  if (precondition.has_inherits()) command.mutable_version()->set_inherits(precondition.inherits());
}

mlog::SealedStripe ToSealed(const v1::Stripe& stripe) {
  mlog::SealedStripe sealed;
  ErasureProfile::Of(stripe).CopyTo(*sealed.mutable_layout());
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    if (sealed.crc32c().empty()) {
      sealed.mutable_layout()->set_first_fragment(ChunkHandle(fragment.handle()).sequence());
    }
    sealed.add_crc32c(fragment.crc32c());
    for (const v1::ReplicaLocation& server : fragment.replicas()) {
      sealed.add_server_indexes(server.server_index());
    }
  }
  return sealed;
}

ReplicaSource SourceOfRequested(uint32_t wanted_replicas) {
  return wanted_replicas == 0 ? mlog::REPLICA_SOURCE_DEFAULT : mlog::REPLICA_SOURCE_EXPLICIT;
}

// The leader then replaces it by the class in which the chunks are stored (FollowBucket).
template <typename Op>
void RequestClass(absl::string_view name, Op& op) {
  if (!name.empty()) op.set_storage_class(ClassNumber(StorageClassNamed(name)));
}

// What all commands have that store a new object at a key.
template <typename Request, typename Op>
void CopyReplacement(const Request& request, const CommandContext& context, mlog::Command& command,
                     Op& op) {
  CopyPrecondition(request, command, op);
  op.set_modified_unix_ms(context.wall_unix_ms);
  op.set_grace_ms(context.grace_ms);
  command.mutable_undo()->set_default_window_ms(context.grace_ms);
  CopyNewVersion(request.new_version(), command);
}

}  // namespace

absl::StatusOr<MetadataList> CheckedMetadata(
    const google::protobuf::RepeatedPtrField<mlog::Metadata>& metadata) {
  MetadataList list;
  size_t bytes = 0;
  std::vector<absl::string_view> names;
  for (const mlog::Metadata& entry : metadata) {
    if (entry.name().empty()) return InvalidArgument("metadata: a name is empty");
    bytes += entry.name().size() + entry.value().size();
    if (bytes > kUserMetadataBytesMax) return InvalidArgument("metadata is over 8 KiB");
    names.push_back(entry.name());
    list.emplace_back(entry.name(), entry.value());
  }
  std::sort(names.begin(), names.end());
  if (std::adjacent_find(names.begin(), names.end()) != names.end()) {
    return InvalidArgument("metadata: a name comes twice");
  }
  return list;
}

absl::StatusOr<MetadataList> MergedMetadata(
    MetadataList own, const google::protobuf::RepeatedPtrField<mlog::Metadata>& later) {
  ASSIGN_OR_RETURN(const MetadataList entries, CheckedMetadata(later));
  for (const auto& entry : entries) {
    const auto same = std::ranges::find(own, entry.first, &MetadataList::value_type::first);
    if (same != own.end()) {
      same->second = entry.second;
    } else {
      own.push_back(entry);
    }
  }
  google::protobuf::RepeatedPtrField<mlog::Metadata> merged;
  ToProtos(own, merged);
  return CheckedMetadata(merged);
}

bool SetsOnlyStorageClass(const mlog::Command::UpdateMetadata& op) {
  return !op.has_modified_unix_ms() && op.remove_prefixes().empty() && op.metadata_size() == 1 &&
         op.metadata(0).name() == kStorageClassEntry;
}

mlog::Command ToCommand(ShardId shard, const v1::UpdateMetadataRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kUpdateMetadata);
  mlog::Command::UpdateMetadata& op = *command.mutable_update_metadata();
  op.set_key(request.key());
  CopyPrecondition(request, command, op);
  *op.mutable_remove_prefixes() = request.remove_prefixes();
  CopyMetadata(request.metadata(), *op.mutable_metadata());
  if (request.touch()) op.set_modified_unix_ms(context.wall_unix_ms);
  op.set_transition(SetsOnlyStorageClass(op));
  command.set_wall_unix_ms(context.wall_unix_ms);
  command.mutable_undo()->set_default_window_ms(context.grace_ms);
  if (request.has_version_id()) command.mutable_version()->set_version_id(request.version_id());
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::SetObjectLockRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kSetObjectLock);
  command.mutable_set_object_lock()->set_key(request.key());
  command.set_wall_unix_ms(context.wall_unix_ms);
  command.mutable_version()->set_bypass_governance(request.bypass_governance());
  if (request.has_version_id()) command.mutable_version()->set_version_id(request.version_id());
  CopyLock(request.lock(), command);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::PutInlineRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kPutInline);
  mlog::Command::PutInline& op = *command.mutable_put_inline();
  op.set_key(request.key());
  op.set_value(request.value());
  op.set_crc32c(request.crc32c());
  CopyMetadata(request.metadata(), *op.mutable_metadata());
  CopyReplacement(request, context, command, op);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::DeleteObjectRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kDeleteObject);
  mlog::Command::Delete& op = *command.mutable_delete_object();
  op.set_key(request.key());
  CopyPrecondition(request, command, op);
  op.set_grace_ms(request.no_grace() ? 0 : context.grace_ms);
  command.mutable_undo()->set_default_window_ms(context.grace_ms);
  command.mutable_undo()->set_erases(request.no_grace());
  command.set_wall_unix_ms(context.wall_unix_ms);
  CopyVersionOptions(request, command);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::BeginWriteRequest& request, uint32_t wanted,
                        uint32_t required, const CommandContext& context) {
  v1::BeginWriteRequest operation = WithoutIdentity(request);
  operation.clear_chunk_bytes();
  operation.clear_avoid_server_ids();
  operation.clear_with_stripes();
  mlog::Command command = Begin(shard, request.request(), mlog::Command::kBeginWrite, operation);
  mlog::Command::BeginWrite& op = *command.mutable_begin_write();
  op.set_key(request.key());
  op.set_wanted_replicas(wanted);
  op.set_replica_source(SourceOfRequested(request.wanted_replicas()));
  op.set_required_replicas(required);
  op.set_chunk_count(request.chunk_count());
  op.set_expiry_ms(context.draft_expiry_ms);
  op.set_upload_id(request.upload_id());
  op.set_part_number(request.part_number());
  RequestClass(request.storage_class(), op);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::AllocateChunksRequest& request) {
  v1::AllocateChunksRequest operation = WithoutIdentity(request);
  operation.clear_chunk_bytes();
  operation.clear_avoid_server_ids();
  operation.clear_remembered_server_ids();
  operation.clear_with_stripes();
  mlog::Command command =
      Begin(shard, request.request(), mlog::Command::kAllocateChunks, operation);
  command.mutable_allocate_chunks()->set_draft_id(request.draft_id());
  command.mutable_allocate_chunks()->set_chunk_count(request.chunk_count());
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::SealChunksRequest& request) {
  mlog::Command command = Begin(shard, request, mlog::Command::kSealChunks);
  mlog::Command::SealChunks& op = *command.mutable_seal_chunks();
  op.set_draft_id(request.draft_id());
  for (const v1::SealedChunk& chunk : request.chunks()) {
    mlog::SealedChunk& out = *op.add_chunks();
    out.set_handle(chunk.handle());
    out.set_position(chunk.position());
    out.set_length_bytes(chunk.length_bytes());
    out.set_crc32c(chunk.crc32c());
    out.set_content_bytes(chunk.content().length_bytes());
    out.set_content_crc32c(chunk.content().crc32c());
    *out.mutable_server_indexes() = chunk.server_indexes();
    if (chunk.has_stripe()) *out.mutable_stripe() = ToSealed(chunk.stripe());
  }
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::SealChunksRequest& request,
                        const v1::Settings& settings) {
  mlog::Command command = ToCommand(shard, request);
  if (!request.has_binding()) return command;
  const uint32_t requested = request.binding().wanted_replicas();
  const ReplicaCounts replicas = ReplicasOf(requested, settings);
  mlog::Command::BeginWrite& binding = *command.mutable_seal_chunks()->mutable_binding();
  binding.set_key(request.binding().key());
  binding.set_wanted_replicas(replicas.wanted);
  binding.set_required_replicas(replicas.required);
  binding.set_replica_source(SourceOfRequested(requested));
  RequestClass(request.binding().storage_class(), binding);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::CommitObjectRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kCommit);
  mlog::Command::Commit& op = *command.mutable_commit();
  op.set_key(request.key());
  op.set_draft_id(request.draft_id());
  op.set_size_bytes(request.size_bytes());
  op.set_crc32c(request.crc32c());
  op.set_chunk_count(request.chunk_count());
  *op.mutable_part_ids() = request.part_ids();
  op.set_part_digests(request.part_digests());
  CopyMetadata(request.metadata(), *op.mutable_metadata());
  CopyReplacement(request, context, command, op);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::RestoreDeletedRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kRestoreDeleted);
  mlog::RestoreDeleted& op = *command.mutable_restore_deleted();
  op.set_key(request.key());
  op.set_generation(request.generation());
  CopyReplacement(request, context, command, op);
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::AbortWriteRequest& request) {
  mlog::Command command = Begin(shard, request, mlog::Command::kAbortWrite);
  command.mutable_abort_write()->set_draft_id(request.draft_id());
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::SetReplicationRequest& request,
                        const v1::Settings& settings) {
  mlog::Command command = Begin(shard, request, mlog::Command::kSetReplication);
  mlog::Command::SetReplication& op = *command.mutable_set_replication();
  op.set_key(request.key());
  op.set_wanted_replicas(ReplicasOf(request.wanted_replicas(), settings).wanted);
  op.set_replica_source(SourceOfRequested(request.wanted_replicas()));
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::BeginUploadRequest& request, uint32_t wanted,
                        uint32_t required, const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kBeginUpload);
  mlog::Command::BeginUpload& op = *command.mutable_begin_upload();
  op.set_key(request.key());
  op.set_wanted_replicas(wanted);
  op.set_replica_source(SourceOfRequested(request.wanted_replicas()));
  op.set_required_replicas(required);
  op.set_expiry_ms(request.keep_ms() == 0 ? kUploadKeepMsDefault : request.keep_ms());
  CopyMetadata(request.metadata(), *op.mutable_metadata());
  for (const v1::UserMetadata& entry : request.metadata()) {
    if (entry.name() == kStorageClassEntry) RequestClass(entry.value(), op);
  }
  op.set_begun_unix_ms(context.wall_unix_ms);
  if (request.has_write_epoch()) command.set_write_epoch(request.write_epoch());
  return command;
}

mlog::Command ToCommand(ShardId shard, const v1::FinishPartRequest& request,
                        const CommandContext& context) {
  mlog::Command command = Begin(shard, request, mlog::Command::kFinishPart);
  mlog::Command::FinishPart& op = *command.mutable_finish_part();
  op.set_draft_id(request.draft_id());
  op.set_size_bytes(request.size_bytes());
  op.set_crc32c(request.crc32c());
  op.set_chunk_count(request.chunk_count());
  CopyMetadata(request.metadata(), *op.mutable_metadata());
  op.set_modified_unix_ms(context.wall_unix_ms);
  return command;
}

ReplicaCounts ReplicasOf(uint32_t wanted_replicas, const v1::Settings& settings) {
  const uint32_t wanted = wanted_replicas == 0 ? settings.default_replicas() : wanted_replicas;
  return {wanted, std::min(settings.min_replicas(), wanted)};
}

mlog::Command ToCommand(const v1::BatchRequest::Operation& operation, uint32_t shard_count,
                        const v1::Settings& settings, const CommandContext& context) {
  const auto of_key = [&](const auto& request) { return ShardOfKey(request.key(), shard_count); };
  using Operation = v1::BatchRequest::Operation;
  switch (operation.op_case()) {
    case Operation::kPutInline:
      return ToCommand(of_key(operation.put_inline()), operation.put_inline(), context);
    case Operation::kDeleteObject:
      return ToCommand(of_key(operation.delete_object()), operation.delete_object(), context);
    case Operation::kBeginWrite: {
      const v1::BeginWriteRequest& begin = operation.begin_write();
      const ReplicaCounts replicas = ReplicasOf(begin.wanted_replicas(), settings);
      return ToCommand(of_key(begin), begin, replicas.wanted, replicas.required, context);
    }
    case Operation::kSealChunks:
      return ToCommand(ChunkHandle(operation.seal_chunks().draft_id()).shard(),
                       operation.seal_chunks(), settings);
    case Operation::kCommitObject:
      return ToCommand(of_key(operation.commit_object()), operation.commit_object(), context);
    case Operation::kSetReplication: {
      mlog::Command command =
          ToCommand(of_key(operation.set_replication()), operation.set_replication(), settings);
      command.set_wall_unix_ms(context.wall_unix_ms);
      return command;
    }
    case Operation::kGetObject:
    case Operation::kStatObject:
    case Operation::OP_NOT_SET:
      break;
  }
  return CommandFor(operation.has_stat_object() ? of_key(operation.stat_object())
                                                : of_key(operation.get_object()));
}

}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/master/metadata_client.h"
#include "common/base/crc.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "tests/unit/client/fake_master.h"

// Large writes, batches and moves of the fake master.

namespace ballast::client {

absl::StatusOr<std::vector<v1::ChunkPlacement>> FakeMaster::Place(
    Draft& draft, uint32_t count, const google::protobuf::RepeatedPtrField<std::string>& avoid,
    bool with_stripes, bool any_just_failed) {
  const auto locate = [](const Server& server, v1::ReplicaLocation* location) {
    location->set_server_id(server.id);
    location->set_server_index(server.index);
    location->set_address(absl::StrCat(server.id, ":1"));
  };
  std::vector<Server> chosen;
  std::vector<Server> avoided;
  for (const Server& server : servers_) {
    const bool avoid_it = std::find(avoid.begin(), avoid.end(), server.id) != avoid.end();
    (avoid_it ? avoided : chosen).push_back(server);
  }
  const std::vector<Server> willing = chosen;
  const bool codes = with_stripes && profile_.coded() && willing.size() >= profile_.fragments();
  // Avoided ones only where there are not enough others. A failure shortens the chain.
  const uint32_t enough = any_just_failed ? std::min(required_, draft.wanted) : draft.wanted;
  for (const Server& server : avoided) {
    if (chosen.size() < enough) {
      chosen.push_back(server);
    }
  }
  if (chosen.size() < std::min(required_, draft.wanted)) {
    return MakeError(v1::REASON_TOO_FEW_SERVERS,
                     absl::StrCat(chosen.size(), " servers, ", required_, " needed"));
  }
  chosen.resize(std::min<size_t>(chosen.size(), draft.wanted));
  std::vector<v1::ChunkPlacement> placements;
  for (uint32_t i = 0; i < count; ++i) {
    v1::ChunkPlacement placement;
    placement.set_handle(next_id_++);
    draft.handles.insert(placement.handle());
    for (const Server& server : chosen) {
      locate(server, placement.add_servers());
    }
    for (uint32_t index = 0; codes && index < profile_.fragments(); ++index) {
      profile_.CopyTo(*placement.mutable_stripe());
      v1::Stripe::Fragment* const fragment = placement.mutable_stripe()->add_fragments();
      fragment->set_handle(next_id_++);
      locate(willing[index], fragment->add_replicas());
    }
    placements.push_back(std::move(placement));
  }
  return placements;
}

absl::Status FakeMaster::BeginWrite(const v1::BeginWriteRequest& request,
                                    v1::BeginWriteResponse* response) {
  Draft draft;
  draft.key = request.key();
  draft.wanted = request.wanted_replicas() == 0 ? wanted_ : request.wanted_replicas();
  draft.upload = request.upload_id();
  draft.part.set_part_number(request.part_number());
  if (draft.upload != 0 && !drafts_.contains(draft.upload)) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such upload");
  }
  auto placed = Place(draft, request.chunk_count(), request.avoid_server_ids(),
                      request.with_stripes(), /*any_just_failed=*/false);
  if (!placed.ok()) {
    return placed.status();
  }
  response->mutable_chunks()->Assign(placed->begin(), placed->end());
  if (request.no_placement()) {
    for (v1::ChunkPlacement& chunk : *response->mutable_chunks()) {
      chunk.clear_servers();
    }
  }
  const ShardId shard = ShardOf(SessionId(request.request().session_id()));
  response->set_draft_id(ChunkHandle(shard, next_id_++).value());
  response->set_required_replicas(std::min(required_, draft.wanted));
  response->set_wanted_replicas(draft.wanted);
  response->set_expiry_ms(expiry_ms_);
  response->set_compress(compress_);
  drafts_[response->draft_id()] = std::move(draft);
  return absl::OkStatus();
}

absl::Status FakeMaster::AllocateChunks(const v1::AllocateChunksRequest& request,
                                        v1::AllocateChunksResponse* response) {
  allocations_.push_back(request);
  const auto it = drafts_.find(request.draft_id());
  if (it == drafts_.end()) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such draft");
  }
  auto placed =
      Place(it->second, request.chunk_count(), request.avoid_server_ids(), request.with_stripes(),
            request.avoid_server_ids_size() > request.remembered_server_ids_size());
  if (!placed.ok()) {
    return placed.status();
  }
  response->mutable_chunks()->Assign(placed->begin(), placed->end());
  return absl::OkStatus();
}

absl::Status FakeMaster::SealChunks(const v1::SealChunksRequest& request, v1::SealChunksResponse*) {
  const auto it = drafts_.find(request.draft_id());
  if (it == drafts_.end()) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such draft");
  }
  for (const v1::SealedChunk& chunk : request.chunks()) {
    if (!it->second.handles.contains(chunk.handle()) || chunk.length_bytes() == 0 ||
        (chunk.has_stripe()
             ? !chunk.server_indexes().empty() || !ValidateStripe(chunk.stripe()).ok()
             : chunk.server_indexes_size() <
                   static_cast<int>(std::min(required_, it->second.wanted)))) {
      return InvalidArgument("bad sealed chunk");
    }
    it->second.sealed[chunk.position()] = chunk;
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::CommitObject(const v1::CommitObjectRequest& request,
                                      v1::CommitObjectResponse* response) {
  const auto it = drafts_.find(request.draft_id());
  if (it == drafts_.end()) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such draft");
  }
  const bool is_upload = it->second.upload == it->first;
  if (absl::Status status = Check(request.key(), request.precondition()); !status.ok()) {
    if (!is_upload) {
      drafts_.erase(it);
    }
    return status;
  }
  std::vector<v1::SealedChunk> chunks;
  for (const auto& [position, sealed] : it->second.sealed) {
    if (position != chunks.size()) {
      return InvalidArgument("gap in the positions");
    }
    chunks.push_back(sealed);
  }
  for (const uint64_t id : request.part_ids()) {
    const auto part = drafts_.find(id);
    if (part == drafts_.end() || part->second.upload != it->first || !part->second.finished) {
      return InvalidArgument("not a finished part of this upload");
    }
    for (const auto& [position, sealed] : part->second.sealed) {
      chunks.push_back(sealed);
    }
  }
  v1::GetObjectResponse object;
  uint64_t offset = 0;
  Crc32c crc;
  for (const v1::SealedChunk& sealed : chunks) {
    v1::ChunkInfo* const chunk = object.add_chunks();
    chunk->set_handle(sealed.handle());
    chunk->set_position(static_cast<uint64_t>(object.chunks_size() - 1));
    chunk->set_length_bytes(sealed.length_bytes());
    chunk->set_crc32c(sealed.crc32c());
    if (sealed.has_content()) {
      chunk->mutable_stored()->set_length_bytes(sealed.length_bytes());
      chunk->mutable_stored()->set_crc32c(sealed.crc32c());
      chunk->set_length_bytes(sealed.content().length_bytes());
      chunk->set_crc32c(sealed.content().crc32c());
    }
    chunk->set_offset_bytes(offset);
    if (sealed.has_stripe()) *chunk->mutable_stripe() = sealed.stripe();
    for (const uint32_t index : sealed.server_indexes()) {
      v1::ReplicaLocation* const replica = chunk->add_replicas();
      replica->set_server_index(index);
      replica->set_server_id(absl::StrCat("s", index));
      replica->set_address(absl::StrCat("s", index, ":1"));
    }
    offset += chunk->length_bytes();
    crc = ConcatCrc32c(crc, Crc32c{chunk->crc32c()}, chunk->length_bytes());
  }
  response->set_size_bytes(is_upload ? offset : 0);
  response->set_crc32c(is_upload ? crc.value : 0);
  if (!is_upload && (offset != request.size_bytes() || crc.value != request.crc32c() ||
                     request.chunk_count() != static_cast<uint64_t>(object.chunks_size()))) {
    return InvalidArgument("size, count or checksum do not add up");
  }
  v1::ObjectInfo& info = *object.mutable_object();
  info.set_key(request.key());
  info.set_size_bytes(offset);
  info.set_crc32c(crc.value);
  info.set_chunk_count(static_cast<uint32_t>(object.chunks_size()));
  info.set_wanted_replicas(it->second.wanted);
  *info.mutable_metadata() = it->second.metadata;
  info.mutable_metadata()->MergeFrom(request.metadata());
  EndDraft(it->first);
  response->set_generation(Store(std::move(object)));
  return absl::OkStatus();
}

absl::Status FakeMaster::AbortWrite(const v1::AbortWriteRequest& request, v1::AbortWriteResponse*) {
  EndDraft(request.draft_id());
  return absl::OkStatus();
}

void FakeMaster::EndDraft(uint64_t id) {
  std::erase_if(drafts_,
                [id](const auto& one) { return one.first == id || one.second.upload == id; });
}

// --- uploads ---------------------------------------------------------------------------------

absl::Status FakeMaster::BeginUpload(const v1::BeginUploadRequest& request,
                                     v1::BeginUploadResponse* response) {
  const ShardId shard = ShardOf(SessionId(request.request().session_id()));
  const uint64_t id = ChunkHandle(shard, next_id_++).value();
  Draft& draft = drafts_[id];
  draft.key = request.key();
  draft.wanted = request.wanted_replicas() == 0 ? wanted_ : request.wanted_replicas();
  draft.upload = id;
  draft.metadata = request.metadata();
  response->set_upload_id(id);
  return absl::OkStatus();
}

absl::Status FakeMaster::FinishPart(const v1::FinishPartRequest& request, v1::FinishPartResponse*) {
  const auto it = drafts_.find(request.draft_id());
  if (it == drafts_.end()) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such part");
  }
  const uint32_t number = it->second.part.part_number();
  std::erase_if(drafts_, [&](const auto& one) {
    return one.second.upload == it->second.upload && one.second.finished &&
           one.second.part.part_number() == number;
  });
  it->second.finished = true;
  it->second.part.set_part_id(it->first);
  it->second.part.set_size_bytes(request.size_bytes());
  *it->second.part.mutable_metadata() = request.metadata();
  return absl::OkStatus();
}

absl::Status FakeMaster::ListParts(const v1::ListPartsRequest& request,
                                   v1::ListPartsResponse* response) {
  if (!drafts_.contains(request.upload_id())) {
    return MakeError(v1::REASON_DRAFT_ENDED, "no such upload");
  }
  std::map<uint32_t, v1::PartInfo> parts;
  for (const auto& [id, draft] : drafts_) {
    if (draft.upload == request.upload_id() && draft.finished) {
      parts[draft.part.part_number()] = draft.part;
    }
  }
  for (const auto& [number, part] : parts) {
    *response->add_parts() = part;
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::ListUploads(const v1::ListUploadsRequest& request,
                                     v1::ListUploadsResponse* response) {
  std::set<std::pair<std::string, uint64_t>> uploads;
  for (const auto& [id, draft] : drafts_) {
    if (draft.upload == id && Serve(ChunkHandle(id).shard()).ok()) {
      uploads.emplace(draft.key, id);
    }
  }
  for (auto it = uploads.upper_bound({request.after_key(), request.after_upload_id()});
       it != uploads.end() && !response->more(); ++it) {
    if (response->uploads_size() == static_cast<int>(request.limit())) {
      response->set_more(true);
    } else {
      response->add_uploads()->set_key(it->first);
      response->mutable_uploads()->rbegin()->set_upload_id(it->second);
    }
  }
  return absl::OkStatus();
}

// --- the rest --------------------------------------------------------------------------------

absl::Status FakeMaster::SetReplication(const v1::SetReplicationRequest& request,
                                        v1::SetReplicationResponse*) {
  const auto it = objects_.find(request.key());
  if (it == objects_.end()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, request.key());
  }
  if (it->second.object().is_inline()) {
    return MakeError(v1::REASON_OBJECT_INLINE, request.key());
  }
  it->second.mutable_object()->set_wanted_replicas(request.wanted_replicas());
  return absl::OkStatus();
}

absl::Status FakeMaster::Batch(const v1::BatchRequest& request, v1::BatchResponse* response) {
  for (const auto& operation : request.operations()) {
    auto* const outcome = response->add_outcomes();
    absl::Status status;
    // One fault of the pseudo-method "BatchOperation" hits one operation.
    std::deque<Fault>& faults = faults_["BatchOperation"];
    if (!faults.empty() && !faults.front().execute) {
      status = faults.front().status;
      faults.pop_front();
    } else {
      // The answer's field is called like the request's.
      const auto* const op = operation.GetReflection()->GetOneofFieldDescriptor(
          operation, operation.GetDescriptor()->FindOneofByName("op"));
      status = Execute(operation.GetReflection()->GetMessage(operation, op),
                       outcome->GetReflection()->MutableMessage(
                           outcome, outcome->GetDescriptor()->FindFieldByName(op->name())));
    }
    if (!status.ok()) {
      outcome->clear_reply();
      outcome->set_code(static_cast<uint32_t>(status.code()));
      *outcome->mutable_error() = DetailOf(status).value_or(v1::ErrorDetail());
      outcome->set_text(std::string(status.message()));
    }
  }
  return absl::OkStatus();
}

// Every move of an odd handle whose shard is served is made; the others' chunks are not known.
absl::Status FakeMaster::MoveReplicas(const v1::MoveReplicasRequest& request,
                                      v1::MoveReplicasResponse* response) {
  moves_.push_back(request);
  for (const auto& move : request.moves()) {
    auto* const outcome = response->add_outcomes();
    absl::Status status = Serve(ChunkHandle(move.handle()).shard());
    if (status.ok() && move.handle() % 2 == 1) {
      outcome->set_bytes_copied(move.handle());
      ++executions_["MoveReplicas"];
      continue;
    }
    status.Update(MakeError(v1::REASON_CHUNK_NOT_FOUND, "even"));
    outcome->set_code(static_cast<uint32_t>(status.code()));
    *outcome->mutable_error() = *DetailOf(status);
    outcome->set_text(std::string(status.message()));
  }
  return absl::OkStatus();
}

absl::Status FakeMaster::CheckBalance(const v1::CheckBalanceRequest&,
                                      v1::CheckBalanceResponse* response) {
  response->set_average_utilization_pct(50);
  return absl::OkStatus();
}

std::vector<v1::MoveReplicasRequest> FakeMaster::moves() const {
  absl::MutexLock lock(&mu_);
  return moves_;
}

}  // namespace ballast::client

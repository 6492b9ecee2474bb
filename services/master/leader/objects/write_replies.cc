// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/write_replies.h"

#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/metadata/objects/encryption_rules.h"

namespace ballast::master {

absl::StatusOr<PlacedWrite> PlaceFirstChunks(const MasterMachine& machine, PlacementView& view,
                                             const v1::BeginWriteRequest& request,
                                             mlog::Command& command) {
  const Shard& shard = *machine.FindShard(ShardId(command.shard()));
  FollowBucket(shard, view.policy(), command);
  v1::master_log::Command::BeginWrite& begin = *command.mutable_begin_write();
  ReplicaRule replicas{begin.replica_source(), begin.wanted_replicas(),
                       StorageClassNumbered(begin.storage_class())};
  if (request.plaintext()) RETURN_IF_ERROR(CheckTakesPlaintext(shard, request.key()));
  const DraftTable& drafts = shard.drafts();
  // If the upload is not there, the log says so.
  if (const Draft* upload = drafts.Find(DraftId(request.upload_id()))) {
    begin.set_wanted_replicas(upload->wanted_replicas);
    begin.set_required_replicas(upload->required_replicas);
    replicas = ReplicasOfNextChunk(drafts, *upload, view.policy());
  }
  PlacedWrite placed{shard.id(), static_cast<uint32_t>(begin.expiry_ms())};
  if (request.no_placement()) {
    placed.chains.resize(request.chunk_count());
    return placed;
  }
  PlacementRequest placement = ToPlacement(request, replicas, begin.required_replicas());
  if (request.with_stripes()) {
    StripePlacements& stripes = placed.stripes;
    stripes.profile = view.policy().ProfileFor(request.key(), replicas);
    stripes.stripes = view.PlaceStripes(placement, stripes.profile);
    begin.set_fragment_count(stripes.fragment_count());
    placement.is_fallback = !stripes.stripes.empty();
  }
  ASSIGN_OR_RETURN(placed.chains, view.PlaceChunks(placement));
  return placed;
}

StripePlacements PlaceNextStripes(const MasterMachine& machine, PlacementView& view,
                                  const v1::AllocateChunksRequest& request) {
  const DraftId id(request.draft_id());
  const Shard* const shard = machine.FindShard(ChunkHandle(id.value()).shard());
  const Draft* draft = shard == nullptr ? nullptr : shard->drafts().Find(id);
  if (draft == nullptr || !request.with_stripes()) return {};
  if (draft->is_part()) draft = shard->drafts().Find(draft->upload);
  const ReplicaRule replicas = ReplicasOfNextChunk(shard->drafts(), *draft, view.policy());
  const ErasureProfile profile = view.policy().ProfileFor(draft->key, replicas);
  return {profile, view.PlaceStripes(ToPlacement(request, replicas, 0), profile)};
}

namespace {

StorageClass ClassOfBucket(const Shard& shard, absl::string_view key) {
  const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key));
  return StorageClassNumbered(rules == nullptr ? 0 : rules->storage_class());
}

// Whether the writer of a new object or part should compress it: as its bucket says, or else the store.
bool ShouldCompress(const MasterMachine& machine, const PlacementView& view,
                    absl::string_view key) {
  const Shard* const shard = machine.FindShard(machine.ShardOf(key));
  // Backups and offline tools read the store's own records.
  if (shard == nullptr || IsReservedKey(key)) return false;
  const v1::master_log::BucketRules* const rules = shard->FindRules(BucketOfKey(key));
  const auto own = static_cast<v1::Compression>(rules == nullptr ? 0 : rules->compression());
  return (own == v1::COMPRESSION_UNSPECIFIED ? view.compression() : own) == v1::COMPRESSION_ON;
}

// `op` has the key and the metadata of a new object.
template <typename Op>
void NameClassOfBucket(const Shard& shard, Op& op) {
  const StorageClass of_bucket = ClassOfBucket(shard, op.key());
  if (of_bucket == StorageClass::kStandard) return;
  const absl::string_view name = StorageClassName(of_bucket);
  size_t bytes = sizeof(kStorageClassEntry) + name.size();
  for (const mlog::Metadata& entry : op.metadata()) {
    if (entry.name() == kStorageClassEntry) return;
    bytes += entry.name().size() + entry.value().size();
  }
  if (bytes > kUserMetadataBytesMax) return;
  mlog::Metadata& entry = *op.add_metadata();
  entry.set_name(kStorageClassEntry);
  entry.set_value(std::string(name));
}

}  // namespace

void FollowBucket(const Shard& shard, const ProtectionPolicy& policy,
                  v1::master_log::Command& command) {
  if (command.has_begin_upload()) NameClassOfBucket(shard, *command.mutable_begin_upload());
  if (!command.version().copies_inherited()) {
    if (command.has_put_inline()) NameClassOfBucket(shard, *command.mutable_put_inline());
    if (command.has_commit() && command.commit().part_ids().empty()) {
      NameClassOfBucket(shard, *command.mutable_commit());
    }
  }
  const auto follow = [&](auto& op) {
    const StorageClass named = op.has_storage_class() ? StorageClassNumbered(op.storage_class())
                                                      : ClassOfBucket(shard, op.key());
    const StorageClass stored = policy.ClassFor(shard, op.key(), named);
    if (named != StorageClass::kStandard) op.set_storage_class(ClassNumber(stored));
    const std::optional<uint32_t> replicas = policy.OwnReplicas(op.key(), stored);
    if (!replicas.has_value() || op.replica_source() != v1::master_log::REPLICA_SOURCE_DEFAULT)
      return;
    op.set_replica_source(v1::master_log::REPLICA_SOURCE_BUCKET);
    op.set_wanted_replicas(*replicas);
    op.set_required_replicas(std::min(op.required_replicas(), *replicas));
  };
  if (command.has_begin_write()) follow(*command.mutable_begin_write());
  if (command.has_begin_upload()) follow(*command.mutable_begin_upload());
  if (command.seal_chunks().has_binding()) {
    follow(*command.mutable_seal_chunks()->mutable_binding());
  }
}

void AddStripes(ShardId shard, const v1::master_log::Run& fragments, StripePlacements stripes,
                google::protobuf::RepeatedPtrField<v1::ChunkPlacement>& chunks) {
  const size_t count = std::min<size_t>({stripes.stripes.size(), static_cast<size_t>(chunks.size()),
                                         fragments.count() / stripes.profile.fragments()});
  uint64_t sequence = fragments.first_sequence();
  for (size_t i = 0; i < count; ++i) {
    v1::Stripe& stripe = *chunks[static_cast<int>(i)].mutable_stripe();
    stripes.profile.CopyTo(stripe);
    for (v1::ReplicaLocation& server : stripes.stripes[i]) {
      v1::Stripe::Fragment& fragment = *stripe.add_fragments();
      fragment.set_handle(ChunkHandle(shard, sequence++).value());
      *fragment.add_replicas() = std::move(server);
    }
  }
}

void FillBegun(const MasterMachine& machine, PlacementView& view,
               const v1::BeginWriteRequest& request, const mlog::Result& result, PlacedWrite placed,
               v1::BeginWriteResponse& response) {
  if (request.no_placement()) view.LeaveToCaller(DraftId(result.draft_id()));
  response.set_draft_id(result.draft_id());
  response.set_wanted_replicas(result.wanted_replicas());
  response.set_required_replicas(result.required_replicas());
  response.set_expiry_ms(placed.expiry_ms);
  response.set_checks_safety(true);
  response.set_compress(ShouldCompress(machine, view, request.key()));
  response.set_may_link(view.MayLink());
  AddPlacements(placed.shard, result.allocated(), std::move(placed.chains), response);
  AddStripes(placed.shard, result.fragments(), std::move(placed.stripes),
             *response.mutable_chunks());
}

void FillCommitted(const v1::master_log::Result& result, v1::CommitObjectResponse& response) {
  response.set_generation(result.generation());
  response.set_size_bytes(result.size_bytes());
  response.set_crc32c(result.crc32c());
  response.set_version_id(result.version_id());
}

void FillStored(const v1::master_log::Result& result, v1::PutInlineResponse& response) {
  response.set_generation(result.generation());
  response.set_version_id(result.version_id());
}

void FillDeleted(const v1::master_log::Result& result, v1::DeleteObjectResponse& response) {
  response.set_generation(result.generation());
  response.set_delete_marker(result.delete_marker());
  response.set_version_id(result.version_id());
}

}  // namespace ballast::master

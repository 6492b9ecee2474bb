// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/write_replies.h"

#include <map>
#include <memory>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/requests.h"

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

namespace {

using Operation = v1::BatchRequest::Operation;
using Outcome = v1::BatchResponse::Outcome;

// The object that an operation reads or changes. None for the steps before a commit: no read sees
// them.
std::optional<absl::string_view> ObjectOf(const Operation& operation) {
  switch (operation.op_case()) {
    case Operation::kPutInline:
      return operation.put_inline().key();
    case Operation::kDeleteObject:
      return operation.delete_object().key();
    case Operation::kCommitObject:
      return operation.commit_object().key();
    case Operation::kSetReplication:
      return operation.set_replication().key();
    case Operation::kGetObject:
      return operation.get_object().key();
    case Operation::kStatObject:
      return operation.stat_object().key();
    case Operation::kBeginWrite:
    case Operation::kSealChunks:
    case Operation::OP_NOT_SET:
      break;
  }
  return std::nullopt;
}

bool IsRead(const Operation& operation) {
  return operation.has_get_object() || operation.has_stat_object();
}

class BatchCall : public std::enable_shared_from_this<BatchCall> {
 public:
  BatchCall(const BatchTools& tools, const v1::BatchRequest& request,
            std::vector<mlog::Command> commands, v1::BatchResponse& response,
            absl::AnyInvocable<void()> done)
      : tools_(tools),
        request_(request),
        commands_(std::move(commands)),
        response_(response),
        done_(std::move(done)),
        reply_bytes_(BegunBytesMax(request)) {
    for (int i = 0; i < request.operations_size(); ++i) response.add_outcomes();
  }

  void NextRound() {
    if (begin_ == request_.operations_size()) {
      done_();
      return;
    }
    end_ = EndOfRound();
    bool reads = false;
    for (int i = begin_; i < end_; ++i) reads |= IsRead(request_.operations(i));
    if (!reads) {
      Mutate();
      return;
    }
    ReplicatedLog* log = tools_.proposer->log();
    if (log == nullptr) {
      GiveUp(NotReadyError("the master is stopping", absl::Milliseconds(100)));
      return;
    }
    log->ReadBarrier([self = shared_from_this()](absl::Status barrier) {
      if (!barrier.ok()) {
        self->GiveUp(barrier);
        return;
      }
      self->Read();
      self->Mutate();
    });
  }

 private:
  // What this round and the later ones were to do has not been done, and will not be.
  void GiveUp(const absl::Status& why) {
    for (int i = begin_; i < request_.operations_size(); ++i) {
      SetStatus(why, *response_.mutable_outcomes(i));
    }
    done_();
  }

  int EndOfRound() const {
    std::set<absl::string_view> read;
    std::set<absl::string_view> written;
    int end = begin_;
    for (; end < request_.operations_size(); ++end) {
      const Operation& operation = request_.operations(end);
      const std::optional<absl::string_view> object = ObjectOf(operation);
      if (!object.has_value()) continue;
      const bool reads = IsRead(operation);
      if ((reads ? written : read).contains(*object)) break;
      (reads ? read : written).insert(*object);
    }
    return end;
  }

  void Read() {
    for (int i = begin_; i < end_; ++i) {
      const Operation& operation = request_.operations(i);
      if (!IsRead(operation)) continue;
      Outcome& outcome = *response_.mutable_outcomes(i);
      if (reply_bytes_ > kReplyBytesTarget) {
        SetStatus(MakeError(v1::REASON_OVERLOADED, "the batch's reply is full: get this one anew"),
                  outcome);
        continue;
      }
      const absl::Status status =
          operation.has_stat_object()
              ? ReadInfo(*tools_.machine, *tools_.view, operation.stat_object(),
                         *outcome.mutable_stat_object())
              : ReadObject(*tools_.machine, *tools_.view, operation.get_object(),
                           *outcome.mutable_get_object());
      if (!status.ok()) outcome.clear_reply();
      SetStatus(status, outcome);
      reply_bytes_ += outcome.ByteSizeLong();
    }
  }

  // Servers first, as in the unary call: a write that cannot succeed now leaves no draft behind.
  // False if there are none; then the operation has its outcome.
  bool Place(int i) {
    const v1::BeginWriteRequest& request = request_.operations(i).begin_write();
    absl::StatusOr<PlacedWrite> placed =
        PlaceFirstChunks(*tools_.machine, *tools_.view, request, commands_[i]);
    if (!placed.ok()) {
      SetStatus(placed.status(), *response_.mutable_outcomes(i));
      return false;
    }
    placed_[i] = *std::move(placed);
    return true;
  }

  // True if the operation has its outcome.
  bool BeginWithSpare(SpareDrafts* spares, int i) {
    if (spares == nullptr) return false;
    const auto begun = spares->TryBegin(request_.operations(i).begin_write(), commands_[i]);
    if (!begun.has_value()) return false;
    Tell(i, *begun);
    response_.mutable_outcomes(i)->mutable_begin_write()->set_spare(true);
    return true;
  }

  void Mutate() {
    SpareDrafts* const spares = tools_.spares();
    std::vector<mlog::Command> commands;
    std::vector<int> places;
    for (int i = begin_; i < end_; ++i) {
      if (IsRead(request_.operations(i))) continue;
      const auto shard = tools_.machine->Serving(ShardId(commands_[i].shard()));
      if (absl::Status allowed =
              shard.ok() ? CheckEncryptsBeforeLogging(**shard, commands_[i]) : shard.status();
          !allowed.ok()) {
        SetStatus(allowed, *response_.mutable_outcomes(i));
        continue;
      }
      if (request_.operations(i).has_begin_write() && (!Place(i) || BeginWithSpare(spares, i))) {
        continue;
      }
      FollowBucket(**shard, tools_.view->policy(), commands_[i]);
      if (absl::Status there = CheckReplicas(*tools_.machine, *tools_.view, commands_[i]);
          !there.ok()) {
        SetStatus(there, *response_.mutable_outcomes(i));
        continue;
      }
      if (spares != nullptr) spares->OnProposing(commands_[i]);
      commands.push_back(std::move(commands_[i]));
      places.push_back(i);
    }
    ProposeAll(
        *tools_.proposer, std::move(commands),
        [self = shared_from_this(), places = std::move(places)](const ProposedResults& results) {
          absl::Status failed;
          for (size_t i = 0; i < places.size(); ++i) {
            self->Tell(places[i], results[i]);
            failed.Update(results[i].status());
          }
          self->begin_ = self->end_;
          if (failed.ok()) {
            self->NextRound();
          } else {
            // Later operations on the same keys must not overtake these.
            self->GiveUp(NotReadyError("an earlier part of the batch did not get through",
                                       absl::ZeroDuration()));
          }
        });
  }

  void Tell(int place, const absl::StatusOr<mlog::Result>& proposed) {
    Outcome& outcome = *response_.mutable_outcomes(place);
    const absl::Status status = proposed.ok() ? ToStatus(*proposed) : proposed.status();
    SetStatus(status, outcome);
    if (!status.ok()) return;
    const mlog::Result& result = *proposed;
    switch (request_.operations(place).op_case()) {
      case Operation::kPutInline:
        FillStored(result, *outcome.mutable_put_inline());
        return;
      case Operation::kDeleteObject:
        FillDeleted(result, *outcome.mutable_delete_object());
        return;
      case Operation::kBeginWrite:
        FillBegun(*tools_.machine, *tools_.view, request_.operations(place).begin_write(), result,
                  std::move(placed_.at(place)), *outcome.mutable_begin_write());
        return;
      case Operation::kSealChunks:
        outcome.mutable_seal_chunks();
        return;
      case Operation::kCommitObject:
        FillCommitted(result, *outcome.mutable_commit_object());
        return;
      case Operation::kSetReplication:
        outcome.mutable_set_replication();
        return;
      case Operation::kGetObject:
      case Operation::kStatObject:
      case Operation::OP_NOT_SET:
        CHECK(false) << "no mutation";
    }
  }

  const BatchTools tools_;
  const v1::BatchRequest& request_;
  std::vector<mlog::Command> commands_;
  v1::BatchResponse& response_;
  absl::AnyInvocable<void()> done_;
  int begin_ = 0;  // the round: operations [begin_, end_)
  int end_ = 0;
  std::map<int, PlacedWrite> placed_;  // by place
  size_t reply_bytes_;                 // of reads so far, and what all begin_write may take
};

}  // namespace

void RunBatch(const BatchTools& tools, const v1::BatchRequest& request,
              std::vector<mlog::Command> commands, v1::BatchResponse& response,
              absl::AnyInvocable<void()> done) {
  CHECK_EQ(commands.size(), static_cast<size_t>(request.operations_size()));
  std::make_shared<BatchCall>(tools, request, std::move(commands), response, std::move(done))
      ->NextRound();
}

namespace {

using Standing = PlacementView::Standing;

absl::Status Unheard() {
  return NotReadyError("chunk servers that hold parts of the object have not reported yet",
                       absl::Milliseconds(200));
}

// A writer that seals a chunk still has its bytes, and stores them again sooner than a server is declared dead.
bool IsOverdue(const PlacementView& view, Standing standing) {
  return standing == Standing::kUnheard && !view.AwaitsFirstHeartbeats();
}

using Servers = absl::InlinedVector<ServerIndex, kFragmentsMax>;

// A stripe is sealed whole or not at all.
absl::Status CheckStripeServers(const PlacementView& view, StorageClass of,
                                mlog::SealedStripe& stripe) {
  bool unheard = false;
  for (const uint32_t index : stripe.server_indexes()) {
    const Standing standing = view.StandingOf(ServerIndex(index));
    if (standing == Standing::kGone || IsOverdue(view, standing)) {
      stripe.clear_server_indexes();
      return absl::OkStatus();
    }
    unheard |= standing == Standing::kUnheard;
  }
  if (unheard) return Unheard();
  const Servers servers(stripe.server_indexes().begin(), stripe.server_indexes().end());
  if (!view.MaySealStripe(servers, of)) stripe.clear_server_indexes();
  return absl::OkStatus();
}

// False for a stripe that was placed before the protection was raised.
bool HasEnoughParity(const mlog::SealedStripe& stripe, const ProtectionPolicy& policy,
                     absl::string_view key, const ReplicaRule& replicas) {
  if (!policy.enabled()) return true;
  const ErasureProfile now = policy.ProfileFor(key, replicas);
  return stripe.layout().parity_fragments() >= (now.coded() ? now.parity : replicas.wanted - 1);
}

absl::Status CheckSeal(const Shard& shard, const PlacementView& view,
                       mlog::Command::SealChunks& seal) {
  const Draft* draft = shard.drafts().Find(DraftId(seal.draft_id()));
  std::optional<Draft> bound;
  if (const Draft* const spare = shard.drafts().FindSpare(DraftId(seal.draft_id()));
      spare != nullptr && seal.has_binding()) {
    draft = &bound.emplace(spare->BoundTo(seal.binding()));
  }
  if (draft == nullptr) return absl::OkStatus();  // the machine says so, or answers a retry
  if (view.IsLeftToCaller(draft->id)) return absl::OkStatus();
  const int required = static_cast<int>(draft->required_replicas);
  const ReplicaRule replicas = ReplicasOfNextChunk(shard.drafts(), *draft, view.policy());
  for (mlog::SealedChunk& chunk : *seal.mutable_chunks()) {
    const bool sealed = shard.chunks().GetChunk(ChunkHandle(chunk.handle()).sequence()).has_value();
    if (chunk.has_stripe()) {
      if (sealed) continue;
      RETURN_IF_ERROR(CheckStripeServers(view, replicas.storage_class, *chunk.mutable_stripe()));
      if (!HasEnoughParity(chunk.stripe(), view.policy(), draft->key, replicas)) {
        chunk.mutable_stripe()->clear_server_indexes();
      }
      continue;
    }
    // A binding may require more than when the chunk was placed. The machine has it written again.
    if (chunk.server_indexes_size() < required && !seal.has_binding()) {
      return InvalidArgument("chunks.server_indexes are fewer than the required replicas");
    }
    if (sealed) continue;
    std::vector<uint32_t> left;
    int there = 0;
    for (uint32_t index : chunk.server_indexes()) {
      const Standing standing = view.StandingOf(ServerIndex(index));
      if (standing != Standing::kGone) left.push_back(index);
      there += standing == Standing::kThere ? 1 : 0;
    }
    if (there < required && static_cast<int>(left.size()) >= required) {
      if (view.AwaitsFirstHeartbeats()) return Unheard();
      left.clear();
    }
    const ChunkWrite write{draft->id, replicas.wanted, draft->required_replicas,
                           chunk.length_bytes(), replicas.storage_class};
    if (!view.MaySeal(write, Servers(left.begin(), left.end()))) left.clear();
    chunk.mutable_server_indexes()->Assign(left.begin(), left.end());
  }
  return absl::OkStatus();
}

// All that is sealed in these drafts, which are of one object.
absl::Status CheckSealed(const Shard& shard, const PlacementView& view,
                         const std::vector<const Draft*>& drafts) {
  absl::flat_hash_map<ServerIndex, Standing> known;  // an object has up to 64 Ki chunks
  uint64_t short_of = 0;
  bool unheard = false;
  uint32_t required = 0;
  uint32_t there = 0;
  uint32_t perhaps = 0;
  const auto count = [&](uint64_t sequence, const ChunkRecord& record) {
    record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
      if ((flags & ChunkRecord::kLogged) == 0 || (flags & ChunkRecord::kCorrupt) != 0 ||
          shard.trims().Contains(sequence, server)) {
        return;
      }
      const auto [it, is_new] = known.try_emplace(server);
      if (is_new) it->second = view.StandingOf(server);
      there += it->second == Standing::kThere ? 1 : 0;
      perhaps += it->second == Standing::kUnheard ? 1 : 0;
    });
  };
  const auto look = [&](uint64_t sequence, const ChunkRecord& record) {
    const StripeLayout stripe = record.stripe().value_or(StripeLayout{sequence, {}});
    const ErasureProfile profile = stripe.profile;
    there = perhaps = 0;
    shard.chunks().ForEach(stripe.first, stripe.end(), [&](uint64_t at, const ChunkRecord& stored) {
      const uint32_t there_before = there;
      const uint32_t perhaps_before = perhaps;
      count(at, stored);
      if (!profile.coded()) return;
      there = std::min(there, there_before + 1);  // a fragment counts once
      perhaps = there > there_before ? perhaps_before : std::min(perhaps, perhaps_before + 1);
    });
    // A stripe was sealed whole, and is in the same state as those of objects that were committed earlier.
    // Waiting for more would never end where the remaining disks cannot take another fragment.
    const uint32_t needed = profile.coded() ? profile.data : required;
    if (there >= needed) return;
    const bool may_be = there + perhaps >= needed;
    unheard |= may_be;
    short_of += may_be ? 0 : 1;
  };
  for (const Draft* draft : drafts) {
    if (draft == nullptr || view.IsLeftToCaller(draft->id)) continue;
    required = draft->required_replicas;
    for (const Draft::PositionedRun& part : draft->SealedRuns()) {
      shard.chunks().ForEachChunk(part.run.first, part.run.end(), look);
    }
  }
  if (short_of > 0) {
    return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                     absl::StrCat("for ", short_of, " chunks of the object, fewer than ", required,
                                  " replicas, or too few fragments, are on live chunk servers"));
  }
  return unheard ? Unheard() : absl::OkStatus();
}

}  // namespace

absl::Status CheckReplicas(const MasterMachine& machine, const PlacementView& view,
                           mlog::Command& command) {
  const Shard* const shard = machine.FindShard(ShardId(command.shard()));
  if (shard == nullptr) return absl::OkStatus();
  if (command.has_seal_chunks()) return CheckSeal(*shard, view, *command.mutable_seal_chunks());
  std::vector<const Draft*> drafts;
  const auto add = [&](uint64_t id) { drafts.push_back(shard->drafts().Find(DraftId(id))); };
  if (command.has_commit()) add(command.commit().draft_id());
  for (const uint64_t part : command.commit().part_ids()) add(part);
  if (command.has_finish_part()) add(command.finish_part().draft_id());
  return CheckSealed(*shard, view, drafts);
}

}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/conversion.h"

#include <algorithm>
#include <utility>

#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "services/master/metadata/chunks/stripe_table.h"

namespace ballast::master {
namespace {

// Longer than a chunk server works on one command.
constexpr absl::Duration kConversionTimeout = absl::Hours(1);
constexpr absl::Duration kFragmentReportTimeout = absl::Minutes(1);

absl::Status ConversionFailed(absl::string_view why) {
  return MakeError(v1::REASON_COPY_FAILED, why);
}

}  // namespace

Conversion::Conversion(ConversionTask task, uint64_t first_fragment, SteadyTime now)
    : task_(std::move(task)), first_fragment_(first_fragment), deadline_(now + kConversionTimeout) {
  for (const ServerIndex server : task_.servers) {
    const auto index = static_cast<uint32_t>(task_.profile.coded() ? pieces_.size() : 0);
    Piece& piece = pieces_.emplace_back();
    piece.derive.order = {Order::Kind::kDerive, server, HandleOf(index), index};
    piece.verify.order = {Order::Kind::kVerify, server, HandleOf(index), index};
    piece.label.order = {Order::Kind::kLabel, server, HandleOf(index), index};
  }
  decode_.order = {Order::Kind::kDecode, task_.servers.back(), HandleOf(task_.profile.fragments()),
                   0};
  decode_.done = !task_.profile.coded();
}

bool Conversion::OnResult(ServerIndex server, uint64_t command_id, const absl::Status& status) {
  const auto take = [&](Action& action) {
    if (command_id == 0 || action.command_id != command_id || action.order.server != server) {
      return false;
    }
    action.done = status.ok();
    if (!action.done) failure_.Update(status);
    return true;
  };
  return take(decode_) || std::any_of(pieces_.begin(), pieces_.end(), [&](Piece& piece) {
           return take(piece.derive) || take(piece.verify) || take(piece.label);
         });
}

void Conversion::OnSessionEnded(ServerIndex server) {
  if (std::count(task_.servers.begin(), task_.servers.end(), server) > 0) {
    failure_.Update(ConversionFailed("a server of the new stripe has disconnected"));
  }
}

bool Conversion::Advance(Action& action, const World& world) {
  if (!action.done && action.command_id == 0) action.command_id = world.send(action.order);
  return action.done;
}

absl::StatusOr<bool> Conversion::AdvancePiece(Piece& piece, const World& world) const {
  const Order& order = piece.derive.order;
  if (!world.takes_replicas(order.server)) {
    return ConversionFailed("a server of the new stripe no longer accepts data");
  }
  if (!Advance(piece.derive, world) || !Advance(piece.verify, world)) return false;
  const std::optional<ReplicaFacts> facts = world.reported(order.server, order.handle);
  if (!facts.has_value() && !piece.crc32c.has_value()) return false;
  if (!facts.has_value() || facts->corrupt ||
      facts->crc32c != piece.crc32c.value_or(facts->crc32c) ||
      facts->length_bytes != task_.geometry().FragmentBytes(order.index)) {
    return ConversionFailed("a new fragment is damaged or gone");
  }
  piece.crc32c = facts->crc32c;
  return true;
}

absl::StatusOr<bool> Conversion::Step(const World& world) {
  RETURN_IF_ERROR(failure_);
  if (world.now > deadline_) return ConversionFailed("timed out");
  bool stored = true;
  for (Piece& piece : pieces_) {
    ASSIGN_OR_RETURN(const bool done, AdvancePiece(piece, world));
    stored &= done;
  }
  if (!stored) {
    if (std::all_of(pieces_.begin(), pieces_.end(), [](const Piece& p) { return p.verify.done; })) {
      deadline_ = std::min(deadline_, world.now + kFragmentReportTimeout);
    }
    return false;
  }
  if (decode_.command_id == 0) deadline_ = world.now + kConversionTimeout;
  if (CombineFragments(task_.geometry(), Checksums()) != task_.facts.crc32c.value) {
    return ConversionFailed("the new data fragments do not have the chunk's checksum");
  }
  if (!Advance(decode_, world)) return false;
  bool labelled = true;
  for (Piece& piece : pieces_) labelled &= Advance(piece.label, world);
  return labelled;
}

std::vector<uint32_t> Conversion::Checksums() const {
  std::vector<uint32_t> checksums(task_.profile.fragments());
  for (const Piece& piece : pieces_) checksums[piece.derive.order.index] = *piece.crc32c;
  return checksums;
}

v1::master_log::Command Conversion::Command() const {
  mlog::Command command = CommandFor(task_.chunk.shard());
  v1::master_log::Command::ConvertChunk& op = *command.mutable_convert_chunk();
  op.set_handle(task_.chunk.value());
  op.set_if_first_fragment(task_.old_first_fragment);
  op.set_if_wanted_replicas(task_.facts.wanted_replicas);
  if (task_.new_class.has_value()) op.set_storage_class(ClassNumber(*task_.new_class));
  v1::master_log::SealedStripe& stripe = *op.mutable_stripe();
  *stripe.mutable_layout() = ToLogged(StripeLayout{first_fragment_, task_.profile});
  for (const uint32_t crc32c : Checksums()) stripe.add_crc32c(crc32c);
  for (const ServerIndex server : task_.servers) stripe.add_server_indexes(server.value());
  return command;
}

namespace {

using Findings = ConversionPlanner::Findings;
using World = ConversionPlanner::World;

constexpr size_t kNotedObjectsMax = 16384;

// Null if the shard is not maintained here, or its counters show that nothing in it needs a change.
const Shard* ShardToExamine(const World& world, ShardId id) {
  const Shard* const shard = world.machine.FindShard(id);
  if (shard == nullptr || !shard->owned()) return nullptr;
  const auto& layouts = shard->chunks().layouts();
  const ErasureProfile usual = world.policy.ProfileOfBucket("");
  if (layouts.size() > layouts.count(usual)) return shard;
  const bool has_rules = world.policy.has_buckets() || world.policy.classes().has_other_classes();
  for (const ObjectTable* table : {&shard->objects(), &shard->versions().records()}) {
    for (const auto& [rule, count] : table->counts().chunked) {
      if (has_rules || rule.source == mlog::REPLICA_SOURCE_BUCKET ||
          rule.storage_class != StorageClass::kStandard ||
          (!layouts.empty() && world.policy.ProfileFor("", rule) != usual)) {
        return shard;
      }
    }
  }
  return nullptr;
}

void ExamineRuns(const Shard& shard, absl::Span<const Run> runs, ErasureProfile profile,
                 StorageClass storage_class, Findings& found, bool only_coded = false) {
  const auto examine = [&](uint64_t sequence, const ChunkRecord& chunk) {
    const MisstoredChunk goal{ChunkHandle(shard.id(), sequence), profile, chunk.wanted_replicas(),
                              storage_class};
    if (chunk.length_bytes() >= kCodedChunkBytesMin && !goal.IsMetBy(chunk) &&
        (chunk.stripe().value_or(StripeLayout()).profile.coded() || !only_coded)) {
      found.chunks.push_back(goal);
    }
  };
  for (const Run& run : runs) shard.chunks().ForEachChunk(run.first, run.end(), examine);
}

void ExamineObject(const World& world, const Shard& shard, const ObjectRecord& object,
                   Findings& found) {
  if (object.chunks().empty()) return;
  const ReplicaRule now = object.rule();
  const ReplicaRule next = world.policy.RuleFor(shard, object, world.registry_version);
  const ErasureProfile profile = world.policy.ProfileFor(object.key(), next);
  if (next == now) return ExamineRuns(shard, object.chunks(), profile, now.storage_class, found);
  // The stripes of a new class come first. Otherwise repair would copy replicas there, only to have them converted.
  if (next.storage_class != now.storage_class && profile.coded()) {
    const size_t before = found.chunks.size();
    ExamineRuns(shard, object.chunks(), profile, next.storage_class, found);
    if (found.chunks.size() > before) {
      found.chunks.back().awaited_by = {shard.id(), std::string(object.key()), object.generation()};
      return;
    }
  }
  const std::optional<uint32_t> own = world.policy.OwnReplicas(object.key(), next.storage_class);
  const bool has_class =
      now.storage_class != StorageClass::kStandard || next.storage_class != StorageClass::kStandard;
  // The other objects are DefaultReplicasPlanner's.
  if (!own.has_value() && now.source != mlog::REPLICA_SOURCE_BUCKET && !has_class) return;
  mlog::Command& command = found.commands.emplace_back(CommandFor(shard.id()));
  mlog::Command::FollowDefaultReplicas& op = *command.mutable_follow_default_replicas();
  op.set_default_replicas(own.value_or(world.policy.default_replicas()));
  op.set_registry_version(world.registry_version);
  op.set_new_source(own.has_value() ? mlog::REPLICA_SOURCE_BUCKET : mlog::REPLICA_SOURCE_DEFAULT);
  if (has_class) op.set_storage_class(ClassNumber(next.storage_class));
  *(object.in_history() ? op.add_versions() : op.add_keys()) = std::string(object.position());
}

// Uploads can stay open for weeks, and must not hold up a drain.
void ExamineDrafts(const World& world, const Shard& shard, Findings& found) {
  shard.drafts().ForEach([&](const Draft& draft) {
    if (!draft.finished()) return;
    const ReplicaRule rule = shard.drafts().Find(draft.upload)->rule();
    ExamineRuns(shard, draft.PrefixRuns(), world.policy.ProfileFor(draft.key, rule),
                rule.storage_class, found);
  });
}

// A stripe that no longer fits the disks would hold up a drain for the whole undo window. Replicas are not
// worth coding.
void ExamineDeleted(const World& world, const Shard& shard, const DoomedEntry& entry,
                    Findings& found) {
  if (entry.chunks.empty()) return;
  const StorageClass of = shard.chunks().GetChunk(entry.chunks.front().first)->storage_class();
  ExamineRuns(shard, entry.chunks, world.policy.ProfileOfBucket(BucketOfKey(entry.key), of), of,
              found, /*only_coded=*/true);
}

void ExamineNext(const World& world, const Shard& shard, ShardCursor& cursor, size_t& visits_left,
                 Findings& found) {
  const auto visit_object = [&](const ObjectRecord& object) {
    ExamineObject(world, shard, object, found);
    return 1 + object.chunk_count();
  };
  const auto visit_deleted = [&](const DoomedEntry& entry) -> size_t {
    if (!entry.restorable()) return 1;
    ExamineDeleted(world, shard, entry, found);
    return CountOf(entry.chunks);
  };
  // What is behind damage in the database keeps its layout.
  cursor.Step(shard, visits_left, visit_object, visit_deleted).IgnoreError();
}

}  // namespace

void ConversionPlanner::NoteObject(ShardId shard, absl::string_view key, Generation generation) {
  // Generation 0 stands for drafts, which only a scan examines.
  if (generation != Generation(0) && noted_.size() < kNotedObjectsMax) {
    noted_.push_back({shard, std::string(key), generation});
  } else {
    Scan(shard);
  }
}

Findings ConversionPlanner::Step(const World& world, size_t visits_max) {
  Findings found;
  // Half is left for the scan, so that steady writing does not stop it.
  size_t visits_left = visits_max;
  while (!noted_.empty() && visits_left > visits_max / 2) {
    const NotedObject noted = std::move(noted_.front());
    noted_.pop_front();
    const Shard* const shard = ShardToExamine(world, noted.shard);
    if (shard == nullptr) continue;
    const ObjectRecord* const object = shard->FindGeneration(noted.key, noted.generation);
    if (object != nullptr) {
      ExamineObject(world, *shard, *object, found);
    } else if (const DoomedEntry* const entry = shard->doomed().Find(noted.generation);
               entry != nullptr && entry->restorable()) {
      ExamineDeleted(world, *shard, *entry, found);
    }
    visits_left -=
        std::min<size_t>(visits_left, 1 + (object == nullptr ? 0 : object->chunk_count()));
  }
  while (visits_left > 0 && shards_left() > 0) {
    const bool begins = !scan_.has_value();
    if (begins) {
      const auto next = queued_.lower_bound(next_);
      scan_ = Position{queued_.extract(next == queued_.end() ? queued_.begin() : next).value()};
      next_ = scan_->shard.Next();
    }
    const Shard* const shard = ShardToExamine(world, scan_->shard);
    if (shard != nullptr && begins) ExamineDrafts(world, *shard, found);
    if (shard != nullptr) ExamineNext(world, *shard, scan_->entries, visits_left, found);
    if (shard == nullptr || scan_->entries.done()) scan_.reset();
  }
  return found;
}

}  // namespace ballast::master

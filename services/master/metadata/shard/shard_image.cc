// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/shard/shard.h"
#include "services/master/metadata/shard/shard_import.h"
#include "services/master/metadata/shard/shard_reading.h"

// A shard's image: import of bytes that nobody vouches for.

namespace ballast::master {
namespace {

// Records come in ascending rank.
int RankOf(int kind) {
  using Record = mlog::ImageRecord;
  static constexpr int kOrder[] = {
      Record::kShardHeader, Record::kObject,      Record::kVersion,     Record::kAuxiliary,
      Record::kChunkPage,   Record::kBundle,      Record::kDraft,       Record::kDoomed,
      Record::kTrim,        Record::kSession,     Record::kBucketRules, Record::kEvent,
      Record::kUndoState,   Record::kTargetState, Record::kEventQueue,  Record::kReceived};
  return static_cast<int>(std::find(std::begin(kOrder), std::end(kOrder), kind) - kOrder);
}

bool HasReservedHandle(const mlog::Draft& draft, const std::map<uint64_t, uint64_t>& reserved) {
  return std::any_of(draft.allocated().begin(), draft.allocated().end(), [&](const mlog::Run& run) {
    const auto after = reserved.lower_bound(run.first_sequence() + run.count());
    return after != reserved.begin() && std::prev(after)->second > run.first_sequence();
  });
}

bool IsValidVersion(const ObjectFacts& facts) {
  if (!facts.notes.empty() && !mlog::EntryNotes().ParseFromString(facts.notes)) return false;
  if (!mlog::RetentionMode_IsValid(facts.lock.mode) ||
      !mlog::LegalHold_IsValid(facts.lock.legal_hold) || facts.lock.until_unix_ms >= kUnixMsEnd) {
    return false;
  }
  if (!facts.is_delete_marker) return facts.in_history == (facts.noncurrent_unix_ms != 0);
  return facts.in_history && facts.is_inline && facts.size_bytes == 0 &&
         facts.lock == VersionLock{};
}

}  // namespace

// Builds a new shard from records in their order; the caller throws it away on any error.
class Shard::Importer {
 public:
  Importer(Shard& shard, bool of_checkpoint) : shard_(shard), of_checkpoint_(of_checkpoint) {}

  absl::StatusOr<ImageStamp> ImportHeader(const mlog::ImageRecord& record) {
    const mlog::ShardHeader& header = record.shard_header();
    if (!record.has_shard_header()) return absl::DataLossError("not a shard image");
    if (header.format() != (of_checkpoint_ ? kShardCheckpointFormat : kShardImageFormat)) {
      return absl::DataLossError(absl::StrCat("shard image of unknown format ", header.format()));
    }
    if (header.shard() != shard_.id_.value()) {
      return absl::DataLossError(
          absl::StrCat("image is of shard ", header.shard(), ", not ", shard_.id_.value()));
    }
    constexpr uint64_t kMax = ChunkHandle::kSequenceMax;
    if (header.state() < mlog::SHARD_STATE_NONE || header.state() > mlog::SHARD_STATE_FROZEN ||
        header.allocated_mark() > kMax || header.last_draft() > kMax ||
        header.last_session() > kMax || header.quarantined_below() > header.allocated_mark()) {
      return absl::DataLossError("shard image: header out of range");
    }
    shard_.state_ = header.state();
    shard_.acquired_version_ = ConfigVersion(header.acquired_config_version());
    shard_.allocated_mark_ = header.allocated_mark();
    shard_.last_draft_ = header.last_draft();
    shard_.followed_registry_version_ = header.followed_registry_version();
    shard_.write_epoch_ = header.write_epoch();
    shard_.last_session_ = header.last_session();
    shard_.last_generation_ = header.last_generation();
    shard_.quarantined_below_ = header.quarantined_below();
    uint64_t exempt_end = 1;
    for (const mlog::Run& run : header.quarantine_exempt()) {
      if (run.first_sequence() < exempt_end || run.first_sequence() > header.quarantined_below() ||
          run.count() == 0 || run.count() - 1 > header.quarantined_below() - run.first_sequence()) {
        return absl::DataLossError("shard image: quarantine exemptions out of range");
      }
      exempt_end = run.first_sequence() + run.count();
      shard_.quarantine_exempt_.push_back({run.first_sequence(), run.count()});
    }
    shard_.fence_base_ = header.fence_base();
    uint64_t reserved_end = 1;
    for (const mlog::Run& run : header.reserved()) {
      if (run.first_sequence() < reserved_end || run.first_sequence() > header.allocated_mark() ||
          run.count() == 0 || run.count() - 1 > header.allocated_mark() - run.first_sequence()) {
        return absl::DataLossError("shard image: reserved handles out of range");
      }
      reserved_end = run.first_sequence() + run.count();
      shard_.reserved_[run.first_sequence()] = reserved_end;
    }
    shard_.lock_clock_offset_ms_ = header.lock_clock_offset_ms();
    shard_.retained_until_clock_ms_ = header.retained_until_clock_ms();
    if (!shard_.clock_periods_.Import(header)) return Damaged("clock periods out of range");
    shard_.move_ = {.peer = GroupId(header.peer_group()),
                    .version = ConfigVersion(header.moving_version()),
                    .received_bytes = header.received_bytes(),
                    .received_all = header.received_all(),
                    .replayed = header.replayed(),
                    .kept = header.kept()};
    shard_.digest_ = header.digest();
    shard_.time_offset_ms_ = header.time_offset_ms();
    if (header.shares_rules() && !shard_.rules_.shares())
      return Damaged("its group's rules are missing");
    if (!header.shares_rules()) shard_.rules_ = RuleTable();
    return ImageStamp{RaftIndex(header.applied_index()), header.group_time_ms(),
                      header.shares_rules()};
  }

  absl::Status Import(const mlog::ImageRecord& record) {
    const int kind = record.record_case();
    if (!record.has_chunk_page() && !chunks_.LinkStripes()) {
      return Damaged("a stripe is inconsistent");
    }
    if (RankOf(kind) < RankOf(last_case_) || !ImportRecord(record)) {
      return absl::DataLossError(
          absl::StrCat("image of shard ", shard_.id_.value(), ": bad record of kind ", kind));
    }
    last_case_ = kind;
    return absl::OkStatus();
  }

  // Proves what only the whole can show.
  absl::Status Finish() {
    if (!chunks_.LinkStripes()) return Damaged("a stripe is inconsistent");
    RETURN_IF_ERROR(of_checkpoint_ ? AdoptTables() : CheckOwners());
    if (!HistoryImport::MatchesRules(shard_.targets_, shard_.rules_.Replicated()) ||
        (!of_checkpoint_ &&
         !history_.MatchesCounts(shard_.deleted_, shard_.targets_, shard_.stored_events_))) {
      return Damaged("deleted entries, events or pending keys do not match their counters");
    }
    shard_.chunks_.ClearMarks();
    return absl::OkStatus();
  }

 private:
  bool ImportObject(const mlog::Object& proto, bool in_history) {
    if (shard_.database_ != nullptr) shard_.database_->TrimCache();
    if (in_history ? !FollowsInHistory(proto) : proto.key() <= last_.key) return false;
    if (!shard_.CheckKey(proto.key()).ok()) return false;
    if (proto.generation() == 0 || proto.generation() > shard_.last_generation_) return false;
    absl::StatusOr<MetadataList> metadata = CheckedMetadata(proto.metadata());
    if (!metadata.ok()) return false;
    if (!mlog::ReplicaSource_IsValid(proto.replica_source())) return false;
    if (proto.storage_class() >= (proto.is_inline() ? 1 : kStorageClasses)) return false;
    if (proto.is_inline()) {
      if (proto.size_bytes() > InlineLimitOf(proto.key()) ||
          (!LacksValue(proto) && (proto.inline_data().size() != proto.size_bytes() ||
                                  ComputeCrc32c(proto.inline_data()).value != proto.crc32c())) ||
          proto.wanted_replicas() != 0 || proto.chunks_size() != 0) {
        return false;
      }
    } else if (!proto.inline_data().empty() || proto.wanted_replicas() == 0 ||
               proto.wanted_replicas() > kReplicasMax) {
      return false;
    }
    ObjectFacts& facts = last_;
    facts.key = proto.key();
    facts.inline_data = proto.inline_data();
    facts.omits_value = LacksValue(proto);
    facts.metadata = *std::move(metadata);
    facts.in_history = in_history;
    ImportAttributes(proto, facts);
    uint64_t count = 0;
    for (const Run& run : facts.chunks) {
      if (run.count == 0 || run.count > kChunksPerObjectMax - count) return false;
      count += run.count;
    }
    if (!IsValidVersion(facts)) return false;
    if (!facts.is_inline) {
      chunked_.emplace_back(facts.size_bytes, facts.chunks.size());
      runs_.insert(runs_.end(), facts.chunks.begin(), facts.chunks.end());
    }
    if (in_history) {
      shard_.versions_.Put(facts);
    } else {
      shard_.objects_.Append(ObjectRecord(facts));
    }
    return true;
  }

  // Whether a version may follow the entries that have been imported.
  bool FollowsInHistory(const mlog::Object& proto) const {
    if (!proto.has_version_id() && shard_.FindEntry(proto.key(), 0) != nullptr) return false;
    const bool noncurrent = proto.noncurrent_unix_ms() != 0;
    if (last_.in_history && proto.key() <= last_.key) {
      return noncurrent && proto.key() == last_.key &&
             proto.generation() < last_.generation.value();
    }
    const ObjectRecord* const current = shard_.objects_.Find(proto.key());
    return current == nullptr ? !noncurrent
                              : noncurrent && proto.generation() < current->generation().value();
  }

  bool ImportTrim(const mlog::TrimRecord& proto) {
    const ChunkHandle handle(proto.handle());
    const ServerIndex server(proto.server_index());
    if (handle.shard() != shard_.id_ || !shard_.chunks_.Get(handle.sequence()).has_value() ||
        server.value() == 0 || server.value() > kServerIndexMax ||
        proto.keep_replicas() > kReplicasMax || !shard_.trims_.IsLast(handle.sequence(), server) ||
        shard_.trims_.size() >= kTrimsPerShardMax) {
      return false;
    }
    return shard_.trims_.Add(handle.sequence(), server, proto.keep_replicas());
  }

  bool ImportRecord(const mlog::ImageRecord& record) {
    if (of_checkpoint_ && (record.has_object() || record.has_version() || record.has_received() ||
                           record.has_auxiliary())) {
      return false;
    }
    switch (record.record_case()) {
      case mlog::ImageRecord::kObject:
        return ImportObject(record.object(), /*in_history=*/false);
      case mlog::ImageRecord::kVersion:
        return ImportObject(record.version(), /*in_history=*/true);
      case mlog::ImageRecord::kBucketRules:
        return shard_.rules_.Import(record.bucket_rules());
      case mlog::ImageRecord::kEvent:
        return shard_.events_.Import(record.event(), shard_.last_generation_);
      case mlog::ImageRecord::kEventQueue:
        return shard_.stored_events_.Import(record.event_queue());
      case mlog::ImageRecord::kAuxiliary:
        return history_.ImportRecord(record.auxiliary(), shard_.auxiliary_);
      case mlog::ImageRecord::kUndoState:
        return shard_.deleted_.Import(record.undo_state());
      case mlog::ImageRecord::kTargetState:
        return HistoryImport::ImportTarget(record.target_state(), shard_.targets_);
      case mlog::ImageRecord::kChunkPage:
        return chunks_.ImportPage(record.chunk_page());
      case mlog::ImageRecord::kBundle:
        return chunks_.ImportBundle(record.bundle());
      case mlog::ImageRecord::kDraft:
        return IsIssued(record.draft().draft_id(), shard_.last_draft_) &&
               (record.draft().spare() || shard_.CheckKey(record.draft().key()).ok()) &&
               !HasReservedHandle(record.draft(), shard_.reserved_) &&
               shard_.drafts_.Import(record.draft(), shard_.allocated_mark_, shard_.chunks_);
      case mlog::ImageRecord::kDoomed:
        return shard_.CheckKey(record.doomed().key()).ok() &&
               shard_.doomed_.Import(record.doomed(), shard_.last_generation_, shard_.chunks_);
      case mlog::ImageRecord::kTrim:
        return ImportTrim(record.trim());
      case mlog::ImageRecord::kSession:
        return IsIssued(record.session().session_id(), shard_.last_session_) &&
               shard_.sessions_.Import(record.session());
      case mlog::ImageRecord::kReceived:
        AppendReceived(shard_.received_, record.received().data());
        received_bytes_ += record.received().data().size();
        return shard_.state_ == mlog::SHARD_STATE_INCOMING && !shard_.move_.received_all;
      default:
        return false;
    }
  }

  // A counter's id of this shard that has been given out.
  bool IsIssued(uint64_t id, uint64_t last) const {
    const ChunkHandle parts(id);
    return parts.shard() == shard_.id_ && parts.sequence() > 0 && parts.sequence() <= last;
  }

  // Marks an object's chunks; false if they are not its own or do not add up.
  bool ClaimChunks(absl::Span<const Run> runs, uint64_t size_bytes) {
    uint64_t bytes = 0;
    for (const Run& run : runs) {
      for (uint64_t i = 0; i < run.count; ++i) {
        if (!shard_.chunks_.Mark(run.first + i)) return false;
        const ChunkRecord record = *shard_.chunks_.GetChunk(run.first + i);
        bytes += shard_.chunks_.ContentOf(run.first + i, record).length_bytes;
      }
    }
    return bytes == size_bytes;
  }

  // Proves that every chunk has one owner.
  absl::Status CheckOwners() {
    if (shard_.state_ == mlog::SHARD_STATE_INCOMING && !shard_.move_.received_all &&
        received_bytes_ != shard_.move_.received_bytes) {
      return Damaged("what was received is not whole");
    }
    uint64_t claimed = shard_.doomed_.handle_count() + CountOf(runs_);
    shard_.drafts_.ForEach([&claimed](const Draft& draft) { claimed += draft.sealed_count(); });
    absl::Span<const Run> rest = runs_;
    for (const auto& [size_bytes, run_count] : chunked_) {
      if (!ClaimChunks(rest.first(run_count), size_bytes)) {
        return Damaged("an object's chunks do not add up");
      }
      rest.remove_prefix(run_count);
    }
    return claimed == shard_.chunks_.chunk_count() ? absl::OkStatus()
                                                   : Damaged("chunks that belong to nothing");
  }

  absl::Status AdoptTables() {
    for (StoredTable& stored : shard_.database_->ClaimTables(shard_.id_)) {
      ObjectTable& table = *TablesOf(shard_)[static_cast<size_t>(KindOf(stored.id))];
      if (table.id() != 0) return Damaged("two tables of one kind");
      table.Adopt(std::move(stored));
    }
    return absl::OkStatus();
  }

  absl::Status Damaged(absl::string_view what) const {
    return absl::DataLossError(absl::StrCat("image of shard ", shard_.id_.value(), ": ", what));
  }

  Shard& shard_;
  const bool of_checkpoint_;
  // Of the objects that are not inline, so that they need not be read again: size and number of runs.
  std::vector<std::pair<uint64_t, size_t>> chunked_;
  Runs runs_;
  ChunkImport chunks_{shard_};
  ObjectFacts last_;  // of the latest object; its memory is used again
  HistoryImport history_;
  uint64_t received_bytes_ = 0;
  int last_case_ = mlog::ImageRecord::kShardHeader;
};

Shard::Reading::Reading(ShardId id, uint32_t shard_count, std::shared_ptr<ObjectDatabase> database,
                        bool of_checkpoint)
    : imported_{Shard(id, shard_count, std::move(database)), {}},
      importer_(std::make_unique<Importer>(imported_.shard, of_checkpoint)),
      reader_("") {}

Shard::Reading::~Reading() = default;

void Shard::Reading::Add(absl::string_view piece) {
  crc_ = ExtendCrc32c(crc_, piece);
  if (!status_.ok()) return;
  if (has_times_ || !rest_.empty()) {
    rest_.append(piece.data(), piece.size());
    piece = rest_;
  }
  if (has_times_) return;
  reader_.Continue(piece);
  while (status_.ok() && !has_times_ && reader_.HasNext()) status_ = Take();
  rest_ = std::string(reader_.rest());
}

absl::Status Shard::Reading::Take() {
  ASSIGN_OR_RETURN(const bool more, reader_.Next(record_));
  if (!has_header_) {
    if (!more) return absl::DataLossError("shard image without a header");
    ASSIGN_OR_RETURN(imported_.stamp, importer_->ImportHeader(record_));
    has_header_ = true;
    return absl::OkStatus();
  }
  if (!more) {
    ended_ = has_times_ = true;
    return absl::OkStatus();
  }
  has_times_ = !record_.has_object() && !record_.has_version() && !record_.has_auxiliary() &&
               !record_.has_chunk_page() && !record_.has_bundle();
  return has_times_ ? absl::OkStatus() : importer_->Import(record_);
}

absl::StatusOr<Shard::Imported> Shard::Reading::Finish(std::optional<uint64_t> now_ms) && {
  RETURN_IF_ERROR(status_);
  reader_.Continue(rest_);
  while (!has_times_) {
    RETURN_IF_ERROR(Take());  // it is cut off
  }
  if (ended_ && !rest_.empty()) return absl::DataLossError("bytes behind a shard's image");
  const uint64_t then_ms = imported_.stamp.group_time_ms;
  const int64_t offset_ms = static_cast<int64_t>(now_ms.value_or(then_ms) - then_ms);
  for (bool more = !ended_; more;) {
    if (offset_ms != 0) ShiftTimes(record_, offset_ms);
    RETURN_IF_ERROR(importer_->Import(record_));
    ASSIGN_OR_RETURN(more, reader_.Next(record_));
  }
  RETURN_IF_ERROR(importer_->Finish());
  return std::move(imported_);
}

absl::StatusOr<Shard::Imported> Shard::Import(ShardId id, uint32_t shard_count,
                                              absl::string_view image,
                                              std::shared_ptr<ObjectDatabase> database,
                                              bool of_checkpoint,
                                              std::shared_ptr<const SharedRules> rules) {
  Reading reading(id, shard_count, std::move(database), of_checkpoint);
  if (rules != nullptr) reading.OfferRules(RuleTable(std::move(rules)));
  reading.Add(image);
  return std::move(reading).Finish();
}

}  // namespace ballast::master

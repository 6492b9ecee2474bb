// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/buckets.h"

#include "absl/strings/str_cat.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/buckets/forks.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/documents/setting_table.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "client/health/protection.h"
#include "client/object/uploads.h"
#include "client/object/versions.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

constexpr int kTriesMax = 100;

std::string KeyOf(const std::string& name) {
  return absl::StrCat(kReservedPrefix, client::kBucketDirectory, "/", name);
}

client::Records BucketRecords(client::Client& client) { return {client, client::kBucketDirectory}; }

absl::Status NoSuchBucket(const std::string& name) {
  return WithElement(
      MakeError(kNoSuchBucket, absl::StrCat("the bucket '", name, "' does not exist")),
      "BucketName", name);
}

bool IsNoSuchBucket(const absl::Status& status) {
  return ErrorOf(status).name == kNoSuchBucket.name;
}

absl::StatusOr<Bucket> UnlessView(absl::StatusOr<Bucket> record) {
  if (!record.ok() || record->view.empty()) return record;
  return MakeError(kInvalidBucketState,
                   absl::StrCat("'", record->name, "' is a read-only view, not a bucket"));
}

// It has targets of replication, and no other setting.
absl::Status CheckUnbucketed(Bucket record) {
  record.replication.clear();
  record.rules_pending = false;
  return EncodeBucket(record) == EncodeBucket(Bucket()) ? absl::OkStatus()
                                                        : CheckBucketName(record.name);
}

absl::Status Contended() {
  return MakeError(kOperationAborted, "concurrent requests keep changing the bucket; try again");
}

// The first objects must not be older than the history. After a failure, Lifecycle begins it.
void BeginClockHistory(client::Client& client) {
  if (client.Stat(kClockHistoryKey).ok()) return;  // a refused write would also wait for the log
  const WallReading wall = ReadWallClock();
  const std::string text = ClockHistory(wall.time, wall.synchronized).Serialize();
  client::Records(client).Store(kClockHistoryKey, text, 0).status().IgnoreError();
}

// Tries an idempotent change of all shards in a store of one group. This saves the two queries of the
// controller that finding all groups takes. Absent unless the group has changed every shard.
template <typename Response, typename Request>
absl::StatusOr<std::optional<Response>> AskSoleGroup(client::Client& client,
                                                     const Request& request) {
  client::MetadataClient& metadata = client.metadata();
  ASSIGN_OR_RETURN(const ShardConfig config, metadata.routing().Configuration());
  if (config.groups.size() != 1) return std::nullopt;
  absl::StatusOr<Response> response = metadata.Ask<Response>(config.groups[0].group, request, {});
  if (ReasonOf(response.status()) == v1::REASON_UNKNOWN_GROUP) return std::nullopt;
  RETURN_IF_ERROR(response.status());
  if (response->shards_size() != std::ssize(config.owners)) return std::nullopt;
  return *std::move(response);
}

absl::Status SetShardRules(client::Client& client, const v1::SetBucketRulesRequest& request) {
  ASSIGN_OR_RETURN(const auto all, AskSoleGroup<v1::SetBucketRulesResponse>(client, request));
  return all.has_value() ? absl::OkStatus() : client::Versions(client).SetRules(request);
}

}  // namespace

absl::StatusOr<Bucket> Buckets::Load(const std::string& name) {
  if (name != kUnbucketed) RETURN_IF_ERROR(CheckBucketName(name));
  const uint64_t epoch = epoch_;
  auto got = BucketRecords(client_).Read(name, cancel_);
  if (ReasonOf(got.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    if (name != kUnbucketed) return NoSuchBucket(name);
    got.emplace().text = "{}";  // it always exists, and has a record only for its targets
  }
  RETURN_IF_ERROR(got.status());
  NoteBucketRecordBytes(name, got->text.size());
  ASSIGN_OR_RETURN(Bucket bucket, DecodeBucket(name, got->text));
  bucket.generation = got->generation;
  bucket.write_epoch = epoch;
  ParseSettings(bucket);
  return bucket;
}

std::optional<Bucket> Buckets::LearnGeneration(const std::string& name, uint64_t generation) {
  std::optional<Bucket> known = known_.Find(name, RealClock().SteadyNow());
  if (known.has_value() && known->generation < generation) known_.Forget(name);
  return known;
}

void Buckets::ParseSettings(Bucket& bucket) {
  const std::optional<Bucket> known = LearnGeneration(bucket.name, bucket.generation);
  bucket.rules =
      known.has_value() && known->lifecycle == bucket.lifecycle
          ? known->rules
          : std::make_shared<std::vector<LifecycleRule>>(ParseLifecycle(bucket.lifecycle));
  bucket.access = known.has_value() && known->generation == bucket.generation
                      ? known->access
                      : std::make_shared<iam::BucketAccess>(ParseAccess(bucket));
}

absl::StatusOr<bool> Buckets::Store(Bucket& bucket) {
  if (bucket.name == kUnbucketed) RETURN_IF_ERROR(CheckUnbucketed(bucket));
  std::string text = EncodeBucket(bucket);
  if (bucket.generation == 0 && bucket.periods_unix_ms.size() > 1) {
    ASSIGN_OR_RETURN(text, DeletedBuckets(client_).EncodeRestored(bucket));
  }
  const auto stored =
      BucketRecords(client_).Store(bucket.name, text, bucket.generation, BucketAttributes(bucket));
  if (absl::IsInvalidArgument(stored.status())) {
    return MakeError(kEntityTooLarge, stored.status().message());
  }
  NoteBucketRecordBytes(bucket.name, text.size());
  known_.Forget(bucket.name);
  exists_.Forget(bucket.name);
  if (ReasonOf(stored.status()) == v1::REASON_GENERATION_MISMATCH) return false;
  RETURN_IF_ERROR(stored.status());
  bucket.generation = *stored;
  return true;
}

void Buckets::LearnEpoch(uint64_t epoch) {
  uint64_t known = epoch_;
  while (known < epoch && !epoch_.compare_exchange_weak(known, epoch)) {
  }
}

absl::StatusOr<Bucket> Buckets::Find(const std::string& name, uint64_t epoch_min) {
  auto known = known_.Find(name, RealClock().SteadyNow());
  if (known.has_value() && known->write_epoch >= epoch_min) return UnlessView(*std::move(known));
  LearnEpoch(epoch_min);
  return FindCurrent(name);
}

absl::StatusOr<Bucket> Buckets::FindCurrent(const std::string& name) {
  return UnlessView(FindRecord(name, Freshness::kCurrent));
}

absl::StatusOr<bool> Buckets::HasRecord(const std::string& name) {
  const SteadyTime now = RealClock().SteadyNow();
  if (const std::optional<bool> known = exists_.Find(name, now); known.has_value()) return *known;
  if (!CheckBucketName(name).ok()) return false;
  const absl::Status found = FindRecord(name, Freshness::kCurrent).status();
  if (!IsNoSuchBucket(found)) RETURN_IF_ERROR(found);
  exists_.Keep(name, now, found.ok());
  return found.ok();
}

absl::StatusOr<Bucket> Buckets::FindRecord(const std::string& name, Freshness freshness) {
  SteadyTime now = RealClock().SteadyNow();
  if (freshness == Freshness::kRecent) {
    if (auto known = known_.Find(name, now); known.has_value()) return *std::move(known);
  }
  absl::StatusOr<Bucket> bucket;
  RETURN_IF_ERROR(RunInTurnOfBucket(name, [&] {
    now = RealClock().SteadyNow();  // so that the wait does not outdate the cached record
    bucket = Load(name);
  }));
  if (bucket.ok() && bucket->state == Bucket::State::kDeleted) bucket = NoSuchBucket(name);
  if (bucket.ok()) {
    known_.Keep(name, now, *bucket);
  } else if (IsNoSuchBucket(bucket.status())) {
    known_.Forget(name);
  }
  return bucket;
}

absl::StatusOr<std::vector<std::string>> Buckets::ListNames() { return ListFirstNames(SIZE_MAX); }

absl::StatusOr<std::vector<std::string>> Buckets::ListFirstNames(size_t count) {
  const client::ListOptions options{.prefix = KeyOf(""), .cancel = cancel_};
  client::ObjectLister lister = client_.Lister(options);
  std::vector<std::string> names;
  for (bool more = true; more && names.size() < count;) {
    const size_t wanted = std::min<size_t>(count - names.size(), kListPageMax);
    ASSIGN_OR_RETURN(const auto page, lister.Next(wanted));
    more = page.size() == wanted;
    for (const v1::ObjectInfo& object : page) {
      std::string name = object.key().substr(options.prefix.size());
      if (CheckBucketName(name).ok()) names.push_back(std::move(name));
    }
  }
  return names;
}

// See programs/ballastd/FORMATS.md. A damaged record opens nothing.
absl::StatusOr<bool> Buckets::ReplacesMinio() {
  const client::Records records(client_, "start");
  const absl::StatusOr<client::Records::Record> root = records.Read("root_key");
  if (root.ok()) {
    const auto fields = nlohmann::json::parse(root->text, nullptr, /*allow_exceptions=*/false);
    if (!fields.is_object() || fields.contains("id")) return true;
  }
  absl::Status status = root.status();
  if (status.ok() || absl::IsNotFound(status)) status = records.Read("minio_conversion").status();
  if (absl::IsNotFound(status)) return false;
  if (status.ok() || client::IsUnreadableRecord(status)) return true;
  return status;
}

absl::Status Buckets::Create(const Bucket& fresh) { return FindOrCreate(fresh).status(); }

absl::StatusOr<Bucket> Buckets::FindOrCreate(const Bucket& fresh, bool* is_new) {
  RETURN_IF_ERROR(CheckBucketName(fresh.name));
  for (int i = 0; i < kTriesMax; ++i) {
    absl::StatusOr<Bucket> found = Load(fresh.name);
    if (found.ok() && !found->view.empty() && fresh.view.empty()) {
      return MakeError(kBucketAlreadyExists,
                       "a read-only view has this name; see 'ballast view list'");
    }
    if (found.ok() && found->state == Bucket::State::kDeleted) {
      RETURN_IF_ERROR(Purge(*found));
    } else if (!IsNoSuchBucket(found.status())) {
      return found.ok() && found->rules_pending ? SettleRules(fresh.name) : found;
    }
    if (fresh.periods_unix_ms.empty()) RETURN_IF_ERROR(CheckNewBucketName(fresh.name));
    if (ParseViewName(fresh.name).has_value()) {
      return MakeError(
          kInvalidBucketName,
          "names of the forms BUCKET--at-TIME and BUCKET--snap-NAME are reserved for views");
    }
    // A user must not gain, nor a view hide, the objects that gRPC clients have stored under this name.
    const bool adopts = fresh.owner.empty() && fresh.view.empty() && fresh.fork.empty();
    if (const absl::Status empty = adopts ? absl::OkStatus() : CheckEmpty(fresh.name);
        !empty.ok()) {
      return ErrorOf(empty).name == kBucketNotEmpty.name
                 ? MakeError(kBucketAlreadyExists, "the store has objects under this name")
                 : empty;
    }
    Bucket created = fresh;
    created.generation = 0;
    if (fresh.view.empty()) {
      ASSIGN_OR_RETURN(created.from_minio, fresh.from_minio ? true : ReplacesMinio());
      RETURN_IF_ERROR(ApplyAutoEncryption(client_, created));
      RETURN_IF_ERROR(AddStoreTargets(client_, created));
      RETURN_IF_ERROR(DeletedBuckets(client_).BeginPeriod(created));
    }
    created.rules_pending = HasShardRules(created);
    if (created.rules_pending) RETURN_IF_ERROR(CheckGroupsTakeRules(fresh.name));
    ASSIGN_OR_RETURN(const bool stored, Store(created));
    if (!stored) continue;
    if (is_new != nullptr) *is_new = true;
    BeginClockHistory(client_);
    return created.rules_pending ? SettleRules(fresh.name) : created;
  }
  return Contended();
}

absl::Status Buckets::CheckEmpty(const std::string& name) {
  const client::ListOptions list{.prefix = name + "/", .limit = 1};
  ASSIGN_OR_RETURN(const auto page, client::Versions(client_).List(list));
  return page.objects.empty()
             ? absl::OkStatus()
             : MakeError(kBucketNotEmpty,
                         absl::StrCat("the bucket still has objects, versions or delete markers; "
                                      "delete them first ('ballast bucket usage ",
                                      name, "' counts them)"));
}

absl::Status Buckets::Delete(const std::string& name) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(Bucket bucket, FindCurrent(name));
    RETURN_IF_ERROR(CheckNoSnapshots(bucket, "it cannot be deleted"));
    if (!bucket.fork.empty()) {
      // An empty fork has lost all that it inherited, and no write can bring that back.
      RETURN_IF_ERROR(SettleRules(name).status());
      const absl::Status empty = CheckEmpty(name);
      if (ErrorOf(empty).name == kBucketNotEmpty.name) {
        return MakeError(kBucketNotEmpty,
                         absl::StrCat("the fork still has own or inherited objects, versions or "
                                      "delete markers; delete them first, or run 'ballast bucket "
                                      "remove ",
                                      name, " --force'"));
      }
      RETURN_IF_ERROR(empty);
      RETURN_IF_ERROR(EndFork(*this, bucket, ForkEnd::kDeleted));
      continue;
    }
    RETURN_IF_ERROR(CheckEmpty(name));
    RETURN_IF_ERROR(CheckDelivered(client_, bucket));
    if (bucket.state == Bucket::State::kOpen) {
      bucket.state = Bucket::State::kClosing;
      ASSIGN_OR_RETURN(const bool closing, Store(bucket));
      if (!closing) continue;
    }
    // From here on a write must first reopen the bucket, which changes the record's generation.
    RETURN_IF_ERROR(InvalidateReads());
    RETURN_IF_ERROR(CheckEmpty(name));
    RETURN_IF_ERROR(CheckDelivered(client_, bucket));
    RETURN_IF_ERROR(RecordBucketDeletions(client_, bucket));
    bucket.state = Bucket::State::kDeleted;
    ASSIGN_OR_RETURN(const bool deleted, Store(bucket));
    if (!deleted) continue;
    // The bucket is gone even if this fails; creating it again finishes the work.
    if (const absl::Status purged = Purge(bucket); !purged.ok()) {
      LogWarning("s3.bucket_cleanup_failed",
                 {{"bucket", name},
                  {"error", purged.ToString(absl::StatusToStringMode::kWithNoExtraData)}});
    }
    return absl::OkStatus();
  }
  return Contended();
}

absl::Status Buckets::RemoveView(const Bucket& record) {
  const absl::Status status = BucketRecords(client_).RemoveIf(record.name, record.generation);
  known_.Forget(record.name);
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) return NoSuchBucket(record.name);
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH ? Contended() : status;
}

absl::Status Buckets::Purge(const Bucket& deleted) {
  const std::string key = KeyOf(deleted.name);
  // If somebody else has finished this purge meanwhile, uploads and deleted entries may be those of a new bucket.
  const auto is_finished = [&]() -> absl::StatusOr<bool> {
    const auto record = client_.Stat(key);
    if (ReasonOf(record.status()) == v1::REASON_OBJECT_NOT_FOUND) return true;
    RETURN_IF_ERROR(record.status());
    return record->generation() != deleted.generation;
  };
  while (true) {
    ASSIGN_OR_RETURN(const client::UploadPage page,
                     client_.uploads().List(deleted.name + "/", "", 0, kListPageMax));
    if (page.uploads.empty()) break;
    ASSIGN_OR_RETURN(const bool finished, is_finished());
    if (finished) return absl::OkStatus();
    for (const v1::UploadInfo& upload : page.uploads) {
      RETURN_IF_ERROR(client_.uploads().Abort(upload.upload_id()));
    }
  }
  ASSIGN_OR_RETURN(const bool finished, is_finished());
  if (finished) return absl::OkStatus();
  // This also detaches its deleted entries from the name.
  v1::SetBucketRulesRequest none;
  none.set_bucket(deleted.name);
  none.set_revision(deleted.generation);
  absl::StatusOr<bool> kept;
  absl::Status removed;
  // Each step waits for a server. Their order does not matter, because a crash repeats all three.
  RETURN_IF_ERROR(client::CallInParallel(3, [&](int step) {
    if (step == 0) return (kept = DeletedBuckets(client_).Keep(deleted, key)).status();
    if (step == 1) return client::EndBucketProtection(client_, deleted.name);
    removed = SetShardRules(client_, none);
    return absl::OkStatus();
  }));
  const bool is_full =
      ReasonOf(removed) == v1::REASON_NO_SPACE || ReasonOf(removed) == v1::REASON_METADATA_FULL;
  if (*kept || HasShardRules(deleted) || !is_full) RETURN_IF_ERROR(removed);
  const absl::Status status = BucketRecords(client_).RemoveIf(deleted.name, deleted.generation);
  const v1::Reason reason = ReasonOf(status);
  return reason == v1::REASON_OBJECT_NOT_FOUND || reason == v1::REASON_GENERATION_MISMATCH
             ? absl::OkStatus()
             : status;
}

absl::Status Buckets::Change(const std::string& name, const std::function<void(Bucket&)>& change) {
  return TryChange(name, [&](Bucket& bucket) {
    change(bucket);
    return absl::OkStatus();
  });
}

absl::Status Buckets::TryChange(const std::string& name,
                                const std::function<absl::Status(Bucket&)>& change) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(Bucket bucket, FindCurrent(name));
    const bool was_plain = bucket.encryption.empty();
    RETURN_IF_ERROR(change(bucket));
    RETURN_IF_ERROR(ApplyAutoEncryption(client_, bucket));
    const bool changes_rules = was_plain != bucket.encryption.empty();
    bucket.rules_pending |= changes_rules;
    bucket.state = Bucket::State::kOpen;
    ASSIGN_OR_RETURN(const bool stored, Store(bucket));
    if (stored) return changes_rules ? SettleRules(name).status() : absl::OkStatus();
  }
  return Contended();
}

absl::Status Buckets::CheckGroupsTakeRules(const std::string& name) {
  v1::SetBucketRulesRequest probe;
  probe.set_bucket(name);
  probe.set_revision(1);  // the lowest, so it changes nothing
  return SetShardRules(client_, probe);
}

absl::Status Buckets::ChangeRules(const std::string& name,
                                  const std::function<absl::Status(Bucket&)>& change) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(Bucket bucket, FindCurrent(name));
    if (bucket.versioning.empty()) RETURN_IF_ERROR(CheckGroupsTakeRules(name));
    RETURN_IF_ERROR(change(bucket));
    RETURN_IF_ERROR(ApplyAutoEncryption(client_, bucket));
    if (bucket.versioning != kVersioningEnabled) {
      RETURN_IF_ERROR(CheckNoSnapshots(bucket, "versioning cannot be suspended"));
      RETURN_IF_ERROR(CheckNoFork(bucket, "versioning cannot be suspended"));
    }
    bucket.state = Bucket::State::kOpen;
    bucket.rules_pending = true;
    ASSIGN_OR_RETURN(const bool stored, Store(bucket));
    if (stored) return SettleRules(name).status();
  }
  return Contended();
}

absl::Status Buckets::SendRules(const Bucket& bucket) {
  v1::SetBucketRulesRequest request;
  request.set_bucket(bucket.name);
  ASSIGN_OR_RETURN(*request.mutable_rules(), RulesOf(bucket.versioning, bucket.object_lock));
  if (!bucket.notification.empty()) {
    ASSIGN_OR_RETURN(*request.mutable_rules()->mutable_notifications(),
                     LoadNotifications(bucket.notification, kChangeEventTypes));
  }
  if (!bucket.replication.empty()) {
    ASSIGN_OR_RETURN(const Replication replication, ParseReplication(bucket.replication));
    ASSIGN_OR_RETURN(*request.mutable_rules()->mutable_replication(), ShardTargetsOf(replication));
  }
  RETURN_IF_ERROR(AddSnapshotRules(bucket, *request.mutable_rules()));
  ASSIGN_OR_RETURN(const std::optional<Fork> fork, ForkOf(bucket));
  if (fork.has_value() && !fork->ending) {
    request.mutable_rules()->mutable_fork()->set_parent(fork->of.bucket);
    request.mutable_rules()->mutable_fork()->set_snapshot_id(fork->snapshot_id);
  }
  if (!bucket.undo.empty()) {
    ASSIGN_OR_RETURN(const UndoWindow window, UndoWindowOf(bucket));
    v1::UndoWindow& undo = *request.mutable_rules()->mutable_undo();
    if (window.has_value()) undo.set_window_ms(*window);
  }
  if (!bucket.compression.empty()) {
    ASSIGN_OR_RETURN(const v1::Compression compression, ParseCompression(bucket.compression));
    request.mutable_rules()->set_compression(compression);
  }
  if (!bucket.storage_class.empty())
    request.mutable_rules()->set_storage_class(bucket.storage_class);
  if (bucket.name != kUnbucketed)
    request.mutable_rules()->set_encrypted(!bucket.encryption.empty());
  request.set_revision(bucket.generation);
  request.set_write_epoch(bucket.write_epoch);
  absl::Status status = SetShardRules(client_, request);
  if (ReasonOf(status) == v1::REASON_STALE_WRITE_EPOCH) LearnEpoch(DetailOf(status)->write_epoch());
  return status;
}

absl::Status Buckets::ResendRules(const std::string& name) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(const Bucket bucket, FindCurrent(name));
    if (bucket.state != Bucket::State::kOpen) return absl::OkStatus();
    absl::Status status = SendRules(bucket);
    if (ReasonOf(status) != v1::REASON_STALE_WRITE_EPOCH) return status;
  }
  return Contended();
}

absl::StatusOr<Bucket> Buckets::SettleRules(const std::string& name) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(Bucket bucket, FindCurrent(name));
    if (!bucket.rules_pending) return bucket;
    // The epoch keeps the rules of an open bucket from arriving after its deletion.
    if (bucket.state == Bucket::State::kOpen) {
      const absl::Status status = SendRules(bucket);
      if (ReasonOf(status) == v1::REASON_STALE_WRITE_EPOCH) continue;
      RETURN_IF_ERROR(status);
      ASSIGN_OR_RETURN(const std::optional<Fork> fork, ForkOf(bucket));
      if (fork.has_value() && fork->ending) {
        RETURN_IF_ERROR(CleanUpFork(client_, *this, name, *fork));
        bucket.fork.clear();
      }
      bucket.rules_pending = false;
    }
    bucket.state = Bucket::State::kOpen;
    ASSIGN_OR_RETURN(const bool stored, Store(bucket));
    if (stored && !bucket.rules_pending) return bucket;
  }
  return Contended();
}

absl::StatusOr<uint64_t> Buckets::Admit(const Bucket& seen, uint64_t begun_unix_ms,
                                        uint64_t epoch_min) {
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(Bucket bucket, Find(seen.name, epoch_min));
    // A new bucket that is older than the request only shows that `seen` came from the cache.
    if (bucket.created_unix_ms != seen.created_unix_ms && bucket.created_unix_ms > begun_unix_ms) {
      return NoSuchBucket(seen.name);
    }
    if (bucket.created_unix_ms != seen.created_unix_ms && bucket.owner != seen.owner) {
      return MakeError(kOperationAborted, "the bucket was created again by another account");
    }
    if (bucket.state == Bucket::State::kOpen) return bucket.write_epoch;
    bucket.state = Bucket::State::kOpen;
    RETURN_IF_ERROR(Store(bucket).status());
  }
  return Contended();
}

absl::Status Buckets::InvalidateReads() {
  v1::RaiseWriteEpochRequest request;
  uint64_t epoch = epoch_ + 1;
  request.set_epoch(epoch);
  ASSIGN_OR_RETURN(const auto all, AskSoleGroup<v1::RaiseWriteEpochResponse>(client_, request));
  if (!all.has_value() || all->previous_epoch_max() >= epoch) {
    const uint64_t known = all.has_value() ? all->previous_epoch_max() : epoch - 1;
    ASSIGN_OR_RETURN(epoch, client::RaiseWriteEpoch(client_.metadata(), known, {}));
  }
  LearnEpoch(epoch);
  return absl::OkStatus();
}

}  // namespace ballast::s3

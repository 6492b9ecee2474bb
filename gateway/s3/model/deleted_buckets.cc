// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/deleted_buckets.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/object/all_shards.h"
#include "client/object/history.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "client/public/sink.h"
#include "client/public/source.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/undo_window.h"
#include "protos/replication.pb.h"

namespace ballast::s3 {
namespace {

constexpr size_t kDeletedOfOneNameMax = 8;
constexpr size_t kPeriodsMax = 32;
constexpr uint64_t kDeletedRecordBytesMax = (kDeletedOfOneNameMax + 1) << 20;
constexpr int kKeepTriesMax = 100;

std::string DeletedBucketsPrefix() { return absl::StrCat(kReservedPrefix, "s3/deleted_buckets/"); }

// The latest clock of the groups' leaders, which give deleted entries their times.
absl::StatusOr<uint64_t> ReadLeadersClock(client::Client& client, client::Cancellation* cancel) {
  const auto responses = client::AskAllShards<v1::GetReplicationBacklogResponse>(
      client.metadata(), v1::GetReplicationBacklogRequest(), {cancel, {}});
  RETURN_IF_ERROR(client::ExplainOldMaster(responses.status()));
  uint64_t unix_ms = 0;
  for (const auto& response : *responses) unix_ms = std::max(unix_ms, response.unix_ms());
  return unix_ms;
}

DeletedBucket EndPeriod(Bucket bucket, uint64_t unix_ms) {
  std::vector<uint64_t> periods = PeriodsOf(bucket);
  if (periods.size() % 2 == 1) periods.push_back(unix_ms);
  if (periods.size() > 2 * kPeriodsMax) periods.erase(periods.begin(), periods.begin() + 2);
  bucket.periods_unix_ms = std::move(periods);
  bucket.state = Bucket::State::kOpen;
  bucket.rules_pending = false;
  bucket.snapshots.clear();
  bucket.replication.clear();
  return {.bucket = std::move(bucket)};
}

bool HasOwnWindow(const Bucket& bucket) {
  return UndoWindowOf(bucket).value_or(UndoWindow()).has_value();
}

// `window_ms` is what the shards have for the name, which a later bucket may have changed.
uint64_t ExpiryOf(const DeletedBucket& deleted, uint64_t window_ms) {
  const UndoWindow own = UndoWindowOf(deleted.bucket).value_or(UndoWindow());
  return deleted.deleted_unix_ms() + std::min(window_ms, own.value_or(window_ms));
}

}  // namespace

absl::StatusOr<DeletedBuckets::Record> DeletedBuckets::Load(const std::string& name) {
  std::string text;
  client::GetOptions get;
  get.cancel = cancel_;
  const auto got = client_.Get(DeletedBucketsPrefix() + name,
                               *client::MakeStringSink(&text, kDeletedRecordBytesMax), get);
  if (ReasonOf(got.status()) == v1::REASON_OBJECT_NOT_FOUND) return Record();
  RETURN_IF_ERROR(got.status());
  Record record{.buckets = {}, .generation = got->object.generation()};
  const nlohmann::json entries = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!entries.is_array()) return record;
  for (const nlohmann::json& entry : entries) {
    if (!entry.contains("bucket") || !entry.contains("generation") ||
        !entry["generation"].is_number_unsigned()) {
      continue;
    }
    absl::StatusOr<Bucket> bucket = DecodeBucket(name, entry["bucket"].dump());
    if (!bucket.ok() || bucket->periods_unix_ms.empty() || bucket->periods_unix_ms.size() % 2 == 1)
      continue;
    bucket->generation = entry["generation"].get<uint64_t>();
    record.buckets.push_back({.bucket = *std::move(bucket)});
  }
  return record;
}

absl::Status DeletedBuckets::Store(const std::string& name, const Record& record) {
  const std::string key = DeletedBucketsPrefix() + name;
  if (record.buckets.empty())
    return client_.Delete(key, {.if_generation_match = record.generation}).status();
  std::string text;
  for (const DeletedBucket& deleted : record.buckets) {
    absl::StrAppend(&text, text.empty() ? "[" : ",", R"({"generation":)", deleted.bucket.generation,
                    R"(,"bucket":)", EncodeBucket(deleted.bucket), "}");
  }
  text += "]";
  client::PutOptions put;
  put.if_generation_match = record.generation;
  put.cancel = cancel_;
  return client_.Put(key, *client::MakeStringSource(text), put).status();
}

absl::StatusOr<bool> DeletedBuckets::Keep(const Bucket& deleted, const std::string& record_key) {
  const absl::StatusOr<uint64_t> now_unix_ms = ReadLeadersClock(client_, cancel_);
  if (ReasonOf(now_unix_ms.status()) == v1::REASON_NOT_SUPPORTED_YET) return false;
  RETURN_IF_ERROR(now_unix_ms.status());
  for (int i = 0; i < kKeepTriesMax; ++i) {
    ASSIGN_OR_RETURN(Record record, Load(deleted.name));
    if (!record.buckets.empty() && record.buckets.front().bucket.generation == deleted.generation)
      return true;
    // If somebody else has finished the deletion, the time may already be that of a later bucket.
    const auto current = client_.Stat(record_key);
    if (ReasonOf(current.status()) == v1::REASON_OBJECT_NOT_FOUND) return true;
    RETURN_IF_ERROR(current.status());
    if (current->generation() != deleted.generation) return true;
    std::erase_if(record.buckets, [&](const DeletedBucket& earlier) {
      return earlier.bucket.created_unix_ms == deleted.created_unix_ms;
    });
    record.buckets.insert(record.buckets.begin(), EndPeriod(deleted, *now_unix_ms));
    if (record.buckets.size() > kDeletedOfOneNameMax) record.buckets.pop_back();
    const absl::Status stored = Store(deleted.name, record);
    const v1::Reason reason = ReasonOf(stored);
    if (reason == v1::REASON_GENERATION_MISMATCH) continue;
    if (reason == v1::REASON_NO_SPACE || reason == v1::REASON_METADATA_FULL) {
      LogWarning("s3.deleted_bucket_not_kept",
                 {{"bucket", deleted.name}, {"why", "the store is full"}});
      return false;
    }
    RETURN_IF_ERROR(stored);
    return true;
  }
  return MakeError(kOperationAborted, "concurrent requests keep changing the bucket; try again");
}

absl::Status DeletedBuckets::BeginPeriod(Bucket& fresh) {
  ASSIGN_OR_RETURN(const Record record, Load(fresh.name));
  std::vector<uint64_t>& periods = fresh.periods_unix_ms;
  if (periods.size() % 2 == 1) periods.clear();
  if (record.buckets.empty() && periods.empty()) return absl::OkStatus();
  uint64_t from_unix_ms = periods.empty() ? fresh.created_unix_ms : periods.back() + 1;
  for (const DeletedBucket& earlier : record.buckets) {
    from_unix_ms = std::max(from_unix_ms, earlier.deleted_unix_ms() + 1);
  }
  periods.push_back(from_unix_ms);
  if (fresh.undo.empty() && !record.buckets.empty() &&
      HasOwnWindow(record.buckets.front().bucket)) {
    fresh.undo = EncodeUndoWindow(UndoWindow());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<DeletedBucket>> DeletedBuckets::Find(const std::string& name,
                                                                uint64_t now_unix_ms) {
  ASSIGN_OR_RETURN(Record record, Load(name));
  if (record.buckets.empty()) return record.buckets;
  ASSIGN_OR_RETURN(const auto history, client::History(client_, cancel_).Get({name}));
  for (DeletedBucket& deleted : record.buckets)
    deleted.expires_unix_ms = ExpiryOf(deleted, history[0].window_ms());
  std::erase_if(record.buckets, [&](const DeletedBucket& deleted) {
    return deleted.expires_unix_ms <= std::max(now_unix_ms, deleted.deleted_unix_ms());
  });
  return std::move(record.buckets);
}

absl::StatusOr<std::vector<std::string>> DeletedBuckets::ListNames() {
  std::vector<std::string> names;
  client::ListOptions list;
  list.prefix = DeletedBucketsPrefix();
  list.cancel = cancel_;
  auto lister = client_.Lister(list);
  while (true) {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    for (const v1::ObjectInfo& object : page)
      names.push_back(object.key().substr(list.prefix.size()));
    if (page.size() < kListPageMax) return names;
  }
}

absl::Status DeletedBuckets::Sweep(uint64_t now_unix_ms) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListNames());
  absl::Status first;
  for (const std::string& name : names) {
    const absl::Status status = SweepName(name, now_unix_ms);
    if (absl::IsCancelled(status)) return status;
    const v1::Reason reason = ReasonOf(status);
    if (reason != v1::REASON_GENERATION_MISMATCH && reason != v1::REASON_OBJECT_NOT_FOUND)
      first.Update(status);
  }
  return first;
}

absl::Status DeletedBuckets::SweepName(const std::string& name, uint64_t now_unix_ms) {
  ASSIGN_OR_RETURN(Record record, Load(name));
  if (record.generation == 0) return absl::OkStatus();
  if (record.buckets.empty()) return Store(name, record);
  ASSIGN_OR_RETURN(const auto history, client::History(client_, cancel_).Get({name}));
  const Bucket newest = record.buckets.front().bucket;
  // The masters must agree, in case this machine's clock is ahead.
  const size_t expired = std::erase_if(record.buckets, [&](const DeletedBucket& deleted) {
    return ExpiryOf(deleted, history[0].window_ms()) <= now_unix_ms &&
           deleted.deleted_unix_ms() <= history[0].complete_from_unix_ms();
  });
  if (expired == 0) return absl::OkStatus();
  const bool newest_stays =
      !record.buckets.empty() && record.buckets.front().bucket.generation == newest.generation;
  if (!newest_stays && HasOwnWindow(newest)) {
    // Above the revision that Buckets left on the shards, and below any of a later bucket.
    v1::SetBucketRulesRequest none;
    none.set_bucket(name);
    none.set_revision(newest.generation);
    RETURN_IF_ERROR(client::Versions(client_, cancel_).SetRules(none));
  }
  return Store(name, record);
}

}  // namespace ballast::s3

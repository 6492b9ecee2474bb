// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/deleted_buckets.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "catalog/documents/setting_table.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "client/object/all_shards.h"
#include "client/object/versions.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "protos/replication.pb.h"

namespace ballast::s3 {
namespace {

constexpr size_t kDeletedOfOneOwnerMax = 8;
constexpr size_t kPeriodsMax = 32;
constexpr absl::string_view kDeletedBucketDirectory = "s3/deleted_buckets";
constexpr int kKeepTriesMax = 100;

client::Records DeletedRecords(client::Client& client) { return {client, kDeletedBucketDirectory}; }

const client::RecordKind& KindOfDirectory(absl::string_view directory) {
  return *client::KindOfRecord(absl::StrCat(kReservedPrefix, directory, "/"));
}

std::string EncodeWithUnknownFields(const Bucket& bucket, const std::string& stored) {
  return client::PlanRecord(KindOfDirectory(client::kBucketDirectory), EncodeBucket(bucket),
                            {.body = stored})
      .body;
}

// The latest clock of the groups' leaders, which give deleted entries their times.
absl::StatusOr<uint64_t> ReadLeadersClock(client::Client& client, client::Cancellation* cancel) {
  const auto responses = client::AskAllShards<v1::GetReplicationBacklogResponse>(
      client.metadata(), v1::GetReplicationBacklogRequest(), {cancel, {}});
  RETURN_IF_ERROR(responses.status());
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
  for (const setting::Row& row : setting::Rows()) {
    if (!row.undo.how.has_value()) row.Copy(Bucket(), bucket);
  }
  return {.bucket = std::move(bucket)};
}

std::string EncodeDeleted(const std::vector<DeletedBucket>& buckets) {
  std::string text;
  for (const DeletedBucket& deleted : buckets) {
    absl::StrAppend(&text, text.empty() ? "[" : ",", R"({"generation":)", deleted.bucket.generation,
                    R"(,"bucket":)", EncodeWithUnknownFields(deleted.bucket, deleted.stored), "}");
  }
  return text + "]";
}

// Drops the oldest buckets of the newest one's owner until the record fits, so that nobody displaces those of
// another. False if that takes the newest one too.
bool FitRecord(std::vector<DeletedBucket>& buckets) {
  const std::string owner = buckets.front().bucket.owner;
  const auto is_own = [&](const DeletedBucket& one) { return one.bucket.owner == owner; };
  auto count = static_cast<size_t>(std::count_if(buckets.begin(), buckets.end(), is_own));
  const uint64_t bytes_max = KindOfDirectory(kDeletedBucketDirectory).bytes_max;
  for (; count > kDeletedOfOneOwnerMax || EncodeDeleted(buckets).size() > bytes_max; --count) {
    if (count == 1) return false;
    buckets.erase(std::prev(std::find_if(buckets.rbegin(), buckets.rend(), is_own).base()));
  }
  return true;
}

}  // namespace

std::string DeletedBucket::HistoryName() const {
  return absl::StrCat(bucket.name, "/", bucket.generation);
}

absl::StatusOr<DeletedBuckets::Record> DeletedBuckets::Load(const std::string& name) {
  const auto got = DeletedRecords(client_).Read(name, cancel_);
  if (ReasonOf(got.status()) == v1::REASON_OBJECT_NOT_FOUND) return Record();
  RETURN_IF_ERROR(got.status());
  Record record{.buckets = {}, .generation = got->generation};
  const nlohmann::json entries =
      nlohmann::json::parse(got->text, nullptr, /*allow_exceptions=*/false);
  if (!entries.is_array()) return record;
  for (const nlohmann::json& entry : entries) {
    if (!entry.contains("bucket") || !entry.contains("generation") ||
        !entry["generation"].is_number_unsigned()) {
      continue;
    }
    std::string stored = entry["bucket"].dump();
    absl::StatusOr<Bucket> bucket = DecodeBucket(name, stored);
    if (!bucket.ok() || bucket->periods_unix_ms.empty() || bucket->periods_unix_ms.size() % 2 == 1)
      continue;
    bucket->generation = entry["generation"].get<uint64_t>();
    record.buckets.push_back({.bucket = *std::move(bucket), .stored = std::move(stored)});
  }
  return record;
}

absl::Status DeletedBuckets::Store(const std::string& name, const Record& record) {
  const client::Records records = DeletedRecords(client_);
  if (record.buckets.empty()) return records.RemoveIf(name, record.generation);
  return records.Store(name, EncodeDeleted(record.buckets), record.generation, {}, cancel_)
      .status();
}

absl::StatusOr<std::string> DeletedBuckets::EncodeRestored(const Bucket& restored) {
  ASSIGN_OR_RETURN(const Record record, Load(restored.name));
  for (const DeletedBucket& deleted : record.buckets) {
    if (deleted.bucket.created_unix_ms == restored.created_unix_ms)
      return EncodeWithUnknownFields(restored, deleted.stored);
  }
  return EncodeBucket(restored);
}

absl::StatusOr<bool> DeletedBuckets::Keep(const Bucket& deleted, const std::string& record_key) {
  ASSIGN_OR_RETURN(const uint64_t now_unix_ms, ReadLeadersClock(client_, cancel_));
  for (int i = 0; i < kKeepTriesMax; ++i) {
    ASSIGN_OR_RETURN(Record record, Load(deleted.name));
    if (!record.buckets.empty() && record.buckets.front().bucket.generation == deleted.generation)
      return true;
    // If somebody else has finished the deletion, the time may already be that of a later bucket.
    const auto current = client::Records(client_).Read(record_key, cancel_);
    if (ReasonOf(current.status()) == v1::REASON_OBJECT_NOT_FOUND) return true;
    RETURN_IF_ERROR(current.status());
    if (current->generation != deleted.generation) return true;
    std::erase_if(record.buckets, [&](const DeletedBucket& earlier) {
      return earlier.bucket.created_unix_ms == deleted.created_unix_ms;
    });
    record.buckets.insert(record.buckets.begin(), EndPeriod(deleted, now_unix_ms));
    record.buckets.front().stored = current->text;
    if (!FitRecord(record.buckets)) {
      LogWarning("s3.deleted_bucket_not_kept",
                 {{"bucket", deleted.name}, {"why", "too many deleted buckets have this name"}});
      return false;
    }
    const absl::Status stored = Store(deleted.name, record);
    const v1::Reason reason = ReasonOf(stored);
    if (reason == v1::REASON_GENERATION_MISMATCH) continue;
    const bool gives_way = UndoWindowOf(deleted).value_or(UndoWindow()).value_or(0) == 0;
    if (gives_way && (reason == v1::REASON_NO_SPACE || reason == v1::REASON_METADATA_FULL)) {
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
  return absl::OkStatus();
}

absl::Status DeletedBuckets::AttachEntries(const DeletedBucket& restored) {
  v1::SetBucketRulesRequest request;
  request.set_bucket(restored.bucket.name);
  request.set_revision(restored.bucket.generation);
  request.mutable_rules()->mutable_undo();
  return client::Versions(client_, cancel_).SetRules(request);
}

absl::StatusOr<std::vector<v1::GetHistoryResponse::Bucket>> DeletedBuckets::ReadExpiry(
    Record& record, uint64_t now_unix_ms) {
  std::vector<std::string> names;
  names.reserve(record.buckets.size());
  for (const DeletedBucket& deleted : record.buckets) names.push_back(deleted.HistoryName());
  ASSIGN_OR_RETURN(auto histories, client::History(client_, cancel_).Get(names));
  for (size_t i = 0; i < names.size(); ++i) {
    DeletedBucket& deleted = record.buckets[i];
    const UndoWindow own = UndoWindowOf(deleted.bucket).value_or(UndoWindow());
    deleted.expires_unix_ms = deleted.deleted_unix_ms() + own.value_or(histories[i].window_ms());
    // The entries' window runs on the lock clock, which stops with the store and ignores a wrong wall clock.
    if (histories[i].deleted_entries() > 0) {
      deleted.expires_unix_ms =
          std::max({deleted.expires_unix_ms, now_unix_ms + 1, deleted.deleted_unix_ms() + 1});
    }
  }
  return histories;
}

absl::StatusOr<std::vector<DeletedBucket>> DeletedBuckets::Find(const std::string& name,
                                                                uint64_t now_unix_ms) {
  ASSIGN_OR_RETURN(Record record, Load(name));
  RETURN_IF_ERROR(ReadExpiry(record, now_unix_ms).status());
  std::erase_if(record.buckets, [&](const DeletedBucket& deleted) {
    return deleted.expires_unix_ms <= std::max(now_unix_ms, deleted.deleted_unix_ms());
  });
  return std::move(record.buckets);
}

absl::StatusOr<std::vector<std::string>> DeletedBuckets::ListNames() {
  ASSIGN_OR_RETURN(const auto records, DeletedRecords(client_).ReadAll(cancel_));
  std::vector<std::string> names;
  for (const auto& [name, record] : records) {
    if (record.unreadable.ok()) names.push_back(name);
  }
  return names;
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
  ASSIGN_OR_RETURN(const auto histories, ReadExpiry(record, now_unix_ms));
  Record rest{.buckets = {}, .generation = record.generation};
  for (size_t i = 0; i < histories.size(); ++i) {
    DeletedBucket& deleted = record.buckets[i];
    // The masters must agree, in case this machine's clock is ahead.
    if (deleted.expires_unix_ms > now_unix_ms ||
        deleted.deleted_unix_ms() > histories[i].complete_from_unix_ms()) {
      rest.buckets.push_back(std::move(deleted));
    }
  }
  return rest.buckets.size() == histories.size() ? absl::OkStatus() : Store(name, rest);
}

absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket) {
  return DecodeUndoWindow(bucket.undo, bucket.name);
}

std::string EncodeUndoWindow(UndoWindow window) {
  return window.has_value() ? nlohmann::json{{"window_ms", *window}}.dump() : "{}";
}

std::vector<uint64_t> PeriodsOf(const Bucket& bucket) {
  if (bucket.periods_unix_ms.empty()) return {bucket.created_unix_ms};
  return bucket.periods_unix_ms;
}

bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms) {
  for (size_t i = 0; i < periods.size(); i += 2) {
    if (unix_ms >= periods[i] && (i + 1 == periods.size() || unix_ms <= periods[i + 1])) {
      return true;
    }
  }
  return false;
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/bucket_deletions.h"

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/algorithm/container.h"
#include "admin/standby/bucket_settings.h"
#include "admin/standby/entries.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/destinations.h"
#include "catalog/config/standby_role.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "catalog/records/write_fence.h"
#include "client/master/writer_scope.h"
#include "client/object/versions.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "replication/source_reports.h"

namespace ballast::admin::standby {
namespace {

constexpr size_t kRetainedPerCallMax = 20'000;

absl::Status UnlessAbsent(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

// Absent if there is nothing to send: the remote bucket is not the deleted one's, or is in use again.
absl::StatusOr<std::optional<BucketDeletion>> PlanBucketDeletion(client::Client& client,
                                                                 const std::string& destination,
                                                                 const std::string& name,
                                                                 const std::string& text,
                                                                 const s3::Bucket* present) {
  const nlohmann::json record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!client::HasShapeOf(record, {{"owner", ""}, {"created_unix_ms", 0U}, {"unix_ms", 0U}}))
    return std::nullopt;
  const s3::BucketClaims claims(client, destination);
  s3::Bucket deleted;
  deleted.name = name;
  deleted.created_unix_ms = record["created_unix_ms"];
  ASSIGN_OR_RETURN(const bool was_copied, claims.IsHeldBy(deleted));
  if (!was_copied && deleted.created_unix_ms != 0) return std::nullopt;
  if (present != nullptr) {
    ASSIGN_OR_RETURN(const bool is_in_use, claims.IsHeldBy(*present));
    if (is_in_use) return std::nullopt;
  }
  BucketDeletion deletion;
  ASSIGN_OR_RETURN(const s3::Destination remote, s3::Destinations(client).Describe(destination));
  deletion.set_source(remote.SourceId(client.cluster().cluster_id()));
  deletion.set_name(name);
  deletion.set_unix_ms(record["unix_ms"].get<uint64_t>());
  // Such a bucket claims the remote one as soon as that is empty.
  deletion.set_keeps_bucket(present != nullptr && record["owner"] == present->owner);
  return std::optional(deletion);
}

// Retains the source's versions, or the markers. Returns how many stay; OUT_OF_RANGE if there are too many.
absl::StatusOr<size_t> RetainEntries(client::Client& client, const BucketDeletion& deletion,
                                     bool markers, absl::FunctionRef<absl::Status()> go_on) {
  const std::string peer = BucketIdOf(deletion.source(), deletion.name());
  client::Versions versions(client);
  size_t retained = 0;
  size_t staying = 0;
  const auto retain = [&](const std::vector<v1::ObjectInfo>& page) -> absl::Status {
    RETURN_IF_ERROR(go_on());
    if (retained >= kRetainedPerCallMax) return absl::OutOfRangeError("more entries remain");
    std::vector<client::Deletion> batch;
    for (const v1::ObjectInfo& entry : page) {
      if (entry.is_delete_marker() != markers) continue;
      if (!markers &&
          (entry.modified_unix_ms() > deletion.unix_ms() || !s3::IsSharedWith(entry, peer))) {
        ++staying;
        continue;
      }
      batch.push_back({entry.key(), entry.version_id(), entry.generation()});
      batch.back().new_version.emplace().set_retains(true);
    }
    for (const auto& result : versions.DeleteAll(batch)) {
      const bool is_locked = ReasonOf(result.status()) == v1::REASON_OBJECT_LOCKED;
      if (!is_locked) RETURN_IF_ERROR(UnlessAbsent(result.status()));
      ++(is_locked ? staying : retained);
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(versions.ForEachPage(deletion.name() + "/", retain));
  return staying;
}

absl::Status DeleteEmptiedBucket(client::Client& client, const std::string& source,
                                 const s3::Bucket& bucket) {
  const client::Records entries(client, "s3/standby/entries/bucket");
  const absl::StatusOr<client::Records::Record> record = entries.Read(bucket.name);
  RETURN_IF_ERROR(UnlessAbsent(record.status()));
  const Entry entry = DecodeEntry(record.ok() ? record->text : "").value_or(Entry());
  ASSIGN_OR_RETURN(const auto reports, s3::ReadSourceReports(client, nullptr));
  const auto also_uses = [&](const s3::SourceReport& one) {
    return one.bucket == bucket.name && !one.ended &&
           (one.cluster_id != source || one.source_bucket != bucket.name);
  };
  if (!entry.other_policies.empty() || (!entry.source.empty() && entry.source != source) ||
      absl::c_any_of(reports, also_uses)) {
    return absl::OkStatus();
  }
  s3::Buckets buckets(client);
  // The source's keys would reach it if it is restored after a promotion.
  RETURN_IF_ERROR(buckets.Change(bucket.name, [&](s3::Bucket& current) {
    if (entry.bucket.has_value() && s3::MayDeny(entry.bucket->policy()))
      ApplyDenies(OnlyPolicy(*entry.bucket), current);
  }));
  absl::Status deleted = buckets.Delete(bucket.name);
  if (deleted.ok()) {
    RETURN_IF_ERROR(UnlessAbsent(client::Records(client, "s3/standby/own").Remove(bucket.name)));
    return UnlessAbsent(entries.Remove(bucket.name));
  }
  RETURN_IF_ERROR(buckets.Change(bucket.name, [&](s3::Bucket& current) {
    s3::setting::RowOf("policy").Copy(bucket, current);
  }));
  if (s3::ErrorOf(deleted).http_status != s3::kBucketNotEmpty.http_status) return deleted;
  LogWarning("replication.bucket_kept", {{"bucket", bucket.name}, {"why", deleted.message()}});
  return absl::OkStatus();
}

}  // namespace

absl::Status SendBucketDeletions(client::Client& client, const std::string& destination,
                                 absl::FunctionRef<absl::Status(const BucketDeletion&)> send) {
  const client::Records records(client, s3::kBucketDeletionDirectory + destination);
  ASSIGN_OR_RETURN(const auto all, records.ReadAll());
  for (const auto& [name, record] : all) {
    const auto present = s3::Buckets(client).FindRecord(name, s3::Freshness::kCurrent);
    if (client::IsUnreadableRecord(present.status())) continue;
    RETURN_IF_ERROR(UnlessAbsent(present.status()));
    // The record precedes the deletion, which may still fail.
    if (present.ok() && present->state == s3::Bucket::State::kClosing) continue;
    ASSIGN_OR_RETURN(const std::optional<BucketDeletion> deletion,
                     PlanBucketDeletion(client, destination, name, record.text,
                                        present.ok() ? &*present : nullptr));
    if (deletion.has_value()) RETURN_IF_ERROR(send(*deletion));
    RETURN_IF_ERROR(UnlessAbsent(records.RemoveIf(name, record.generation)));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> ApplyBucketDeletion(client::Client& client, const BucketDeletion& deletion,
                                         absl::FunctionRef<absl::Status()> go_on) {
  RETURN_IF_ERROR(s3::CheckBucketName(deletion.name()));
  const client::WriterScope scope(v1::WRITER_STORE);
  const auto bucket = s3::Buckets(client).FindRecord(deletion.name(), s3::Freshness::kCurrent);
  RETURN_IF_ERROR(UnlessAbsent(bucket.status()));
  if (!bucket.ok() || !bucket->view.empty()) return true;
  // A switch has left this bucket in use here.
  ASSIGN_OR_RETURN(const v1::WriteFence fence, client::ReadWriteFence(client));
  if (absl::c_linear_search(fence.open_buckets(), deletion.name())) return true;
  // A marker may hide a version that stays.
  for (const bool markers : {false, true}) {
    const absl::StatusOr<size_t> staying = RetainEntries(client, deletion, markers, go_on);
    if (absl::IsOutOfRange(staying.status())) return false;
    RETURN_IF_ERROR(staying.status());
    if (*staying == 0) continue;
    LogWarning("replication.bucket_kept", {{"bucket", deletion.name()},
                                           {"why", "it has locked versions, or those of others"}});
    return true;
  }
  if (!deletion.keeps_bucket())
    RETURN_IF_ERROR(DeleteEmptiedBucket(client, deletion.source(), *bucket));
  return true;
}

}  // namespace ballast::admin::standby

// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/methods/buckets/key_history.h"
#include "admin/methods/buckets/undo.h"
#include "admin/methods/call.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/effective_rights.h"
#include "admin/rate_limits.h"
#include "admin/request_checks.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/forks.h"
#include "catalog/buckets/quotas.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/clients.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/storage.h"
#include "client/object/forks.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/class_map.h"
#include "common/types/error.h"
#include "common/types/feature_level.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_views.pb.h"
#include "protos/versions.pb.h"
#include "s3/local_operations.h"

namespace ballast::admin {
namespace {

absl::StatusOr<s3::Bucket> FindFork(s3::Buckets& buckets, const std::string& name) {
  ASSIGN_OR_RETURN(s3::Bucket bucket, buckets.FindCurrent(name));
  if (bucket.fork.empty())
    return absl::FailedPreconditionError(absl::StrCat("the bucket '", name, "' is no fork"));
  return bucket.rules_pending ? buckets.SettleRules(name) : bucket;
}

// A key can only stop inheriting, so one pass finds all that must be copied.
absl::Status DetachFork(Call& call, const api::DetachForkRequest& request,
                        Stream<api::DetachForkResponse> stream) {
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket fork, FindFork(buckets, request.bucket()));
  std::atomic<uint64_t> objects = 0;
  std::atomic<uint64_t> bytes = 0;
  const auto report = [&](bool done) {
    api::DetachForkResponse response;
    response.set_copied_objects(objects);
    response.set_copied_bytes(bytes);
    response.set_done(done);
    return stream(response);
  };
  KeyRestorer workers(call, fork);
  const auto copy_page = [&](const std::vector<v1::ObjectInfo>& page) -> absl::Status {
    const auto copy = [&](size_t i) -> absl::Status {
      ASSIGN_OR_RETURN(const uint64_t generation,
                       client::CopyInherited(call.client, page[i], &call.cancel));
      if (generation == 0) return absl::OkStatus();
      ++objects;
      bytes += s3::PlainSizeOf(page[i]);
      return absl::OkStatus();
    };
    ASSIGN_OR_RETURN(const auto results,
                     workers.PerformAll(page.size(), copy, [&] { return report(false); }));
    for (size_t i = 0; i < page.size(); ++i) {
      if (results[i].ok()) continue;
      return client::Annotate(results[i], absl::StrCat("it is still a fork; cannot copy '",
                                                       PrintableText(page[i].key()), "': "));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      client::Versions(call.client, &call.cancel).ForEachPage(fork.name + "/", copy_page));
  RETURN_IF_ERROR(s3::EndFork(buckets, fork, s3::ForkEnd::kDetached));
  return report(true);
}

// Sets `fork` and `forks`.
void DescribeForks(const s3::Bucket& bucket, api::Bucket& message) {
  if (const std::optional<s3::Fork> fork = s3::ForkOf(bucket).value_or(std::nullopt)) {
    api::Fork& own = *message.mutable_fork();
    own.set_name(bucket.name);
    own.set_parent(fork->of.bucket);
    if (fork->of.at_unix_ms != 0) own.set_at_unix_ms(fork->of.at_unix_ms);
    if (!fork->of.snapshot.empty()) own.set_snapshot(fork->of.snapshot);
  }
  for (const s3::Snapshot& one : s3::SnapshotsOf(bucket).value_or(std::vector<s3::Snapshot>())) {
    if (!one.fork.empty()) message.add_forks(one.fork);
  }
}

// Deletes the versions of a fork and ends it, which leaves an empty bucket. FAILED_PRECONDITION
// for any other bucket.
absl::Status EmptyFork(Call& call, const std::string& name) {
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket fork, FindFork(buckets, name));
  if (!fork.object_lock.empty())
    return absl::FailedPreconditionError("a fork with object lock cannot be removed by force");
  const auto guard = [&](uint64_t epoch_min) { return buckets.Admit(fork, 0, epoch_min); };
  client::Versions versions(call.client, &call.cancel, /*own_entries=*/true);
  RETURN_IF_ERROR(versions.ForEachPage(name + "/", [&](const std::vector<v1::ObjectInfo>& page) {
    std::vector<client::Deletion> deletions;
    for (const v1::ObjectInfo& entry : page) {
      if (!IsWhiteout(entry.is_delete_marker(), entry.modified_unix_ms()))
        deletions.push_back({entry.key(), entry.version_id()});
    }
    absl::c_reverse(deletions);  // so that no earlier version becomes current
    for (const auto& result : versions.DeleteAll(deletions, guard)) {
      if (ReasonOf(result.status()) != v1::REASON_OBJECT_NOT_FOUND)
        RETURN_IF_ERROR(result.status());
    }
    return absl::OkStatus();
  }));
  return s3::EndFork(buckets, fork, s3::ForkEnd::kDeleted);
}

api::Bucket BucketMessage(const s3::Bucket& bucket, const v1::BucketUsage& usage) {
  api::Bucket message;
  message.set_name(bucket.name);
  message.set_created_unix_ms(bucket.created_unix_ms);
  message.set_versioning(bucket.versioning.empty() ? "off"
                                                   : absl::AsciiStrToLower(bucket.versioning));
  message.set_object_lock(!bucket.object_lock.empty());
  message.set_default_encryption(!bucket.encryption.empty());
  message.set_public_(s3::IsPublicBucket(bucket, RealClock().WallNow()));
  message.set_quota_bytes(bucket.quota_bytes);
  if (bucket.limits().any()) *message.mutable_limits() = LimitsMessage(bucket.limits());
  if (!bucket.compression.empty() && bucket.compression != s3::kDefaultCompression) {
    message.set_compression(bucket.compression);
  }
  if (StorageClassNamed(bucket.storage_class) != StorageClass::kStandard) {
    message.set_storage_class(bucket.storage_class);
  }
  DescribeForks(bucket, message);
  message.set_used_bytes(s3::UsedBytes(usage));
  message.set_objects(usage.objects());
  message.set_object_bytes(usage.object_bytes());
  message.set_noncurrent_versions(usage.noncurrent_versions());
  message.set_noncurrent_bytes(usage.noncurrent_bytes());
  message.set_delete_markers(usage.delete_markers());
  message.set_uploads(usage.uploads());
  message.set_upload_bytes(usage.upload_bytes());
  const absl::StatusOr<v1::BucketRules> rules = s3::RulesOf(bucket.versioning, bucket.object_lock);
  if (rules.ok() && rules->default_mode() != v1::RETENTION_MODE_UNSPECIFIED) {
    message.set_default_retention(absl::StrCat(
        absl::AsciiStrToLower(s3::ModeText(rules->default_mode())), " ",
        absl::ToInt64Hours(absl::Milliseconds(rules->default_retention_ms())) / 24, "d"));
  }
  return message;
}

absl::StatusOr<api::ListBucketsResponse> ListBuckets(Call& call,
                                                     const api::ListBucketsRequest& request) {
  s3::Buckets records(call.client);
  std::vector<s3::Bucket> buckets;
  if (request.bucket().empty()) {
    ASSIGN_OR_RETURN(buckets, records.List());
  } else {
    ASSIGN_OR_RETURN(buckets.emplace_back(), records.FindCurrent(request.bucket()));
  }
  std::vector<std::string> names;
  names.reserve(buckets.size());
  for (const s3::Bucket& bucket : buckets) names.push_back(bucket.name);
  // MinIO's API shows the usage of all buckets, or the settings of one.
  std::vector<v1::BucketUsage> usage(buckets.size());
  if (!call.is_brief || request.bucket().empty()) {
    ASSIGN_OR_RETURN(usage, client::Versions(call.client, &call.cancel).Usage(names));
  }
  api::ListBucketsResponse response;
  for (size_t i = 0; i < buckets.size(); ++i)
    *response.add_buckets() = BucketMessage(buckets[i], usage[i]);
  if (call.is_brief && request.bucket().empty()) return response;
  ASSIGN_OR_RETURN(const auto history, client::History(call.client, &call.cancel).Get(names));
  for (int i = 0; i < response.buckets_size(); ++i)
    *response.mutable_buckets(i)->mutable_undo() = UndoStateOf(buckets[i], history[i]);
  return response;
}

absl::StatusOr<api::Bucket> ReadBucket(Call& call, const std::string& name) {
  if (name.empty()) return absl::InvalidArgumentError("BUCKET: the name is empty");
  api::ListBucketsRequest request;
  request.set_bucket(name);
  ASSIGN_OR_RETURN(const api::ListBucketsResponse response, ListBuckets(call, request));
  return response.buckets(0);
}

absl::StatusOr<api::Bucket> GetBucket(Call& call, const api::GetBucketRequest& request) {
  return ReadBucket(call, request.bucket());
}

absl::StatusOr<api::Bucket> SetQuota(Call& call, const api::SetQuotaRequest& request) {
  uint64_t bytes = request.quota_bytes();
  if (request.has_quota()) {
    ASSIGN_OR_RETURN(bytes, ParseQuota(request.quota()));
  } else if (!request.has_quota_bytes()) {
    return absl::InvalidArgumentError("either 'quota_bytes' or 'quota' is required");
  }
  // Reading the usage first also fails early on masters that do not count it.
  ASSIGN_OR_RETURN(api::Bucket bucket, ReadBucket(call, request.bucket()));
  RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& record) {
    api::Bucket present = BucketMessage(record, {});
    // JavaScript rounds large numbers.
    const uint64_t edited = request.edited().quota_bytes();
    if (static_cast<double>(edited) == static_cast<double>(record.quota_bytes))
      present.set_quota_bytes(edited);
    RETURN_IF_ERROR(CheckEdited(request, present, {"created_unix_ms", "quota_bytes"}, "the quota"));
    record.quota_bytes = bytes;
    return absl::OkStatus();
  }));
  bucket.set_quota_bytes(bytes);
  return bucket;
}

absl::StatusOr<api::Bucket> SetBucketLimits(Call& call,
                                            const api::SetBucketLimitsRequest& request) {
  RETURN_IF_ERROR(CheckLimitsChange(request.limits()));
  RETURN_IF_ERROR(ReadBucket(call, request.bucket()).status());
  RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& record) {
    RETURN_IF_ERROR(CheckEdited(request, BucketMessage(record, {}), {"created_unix_ms", "limits"},
                                "a rate limit"));
    const RateLimits limits = MergeLimits(request.limits(), record.limits());
    record.requests_per_second = limits.requests_per_second;
    record.bytes_per_second = limits.bytes_per_second;
    return absl::OkStatus();
  }));
  return ReadBucket(call, request.bucket());
}

absl::StatusOr<api::Bucket> SetBucketCompression(Call& call,
                                                 const api::SetBucketCompressionRequest& request) {
  RETURN_IF_ERROR(s3::ParseCompression(request.compression()).status());
  RETURN_IF_ERROR(ReadBucket(call, request.bucket()).status());
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets.FindCurrent(request.bucket()));
  const auto check = [&request](const s3::Bucket& record) {
    return CheckEdited(request, BucketMessage(record, {}), {"created_unix_ms", "compression"},
                       "the compression");
  };
  RETURN_IF_ERROR(check(bucket));
  if (!bucket.compression.empty() || request.compression() != s3::kDefaultCompression) {
    RETURN_IF_ERROR(buckets.ChangeRules(request.bucket(), [&](s3::Bucket& record) {
      RETURN_IF_ERROR(check(record));
      record.compression = request.compression();
      return absl::OkStatus();
    }));
  }
  return ReadBucket(call, request.bucket());
}

absl::StatusOr<api::Bucket> SetBucketClass(Call& call, const api::SetBucketClassRequest& request) {
  RETURN_IF_ERROR(ValidateClassName(request.storage_class()));
  RETURN_IF_ERROR(ReadBucket(call, request.bucket()).status());
  RETURN_IF_ERROR(client::CheckRecordLevel(call.client, kClassesLevel, &call.cancel));
  RETURN_IF_ERROR(s3::Buckets(call.client).ChangeRules(request.bucket(), [&](s3::Bucket& record) {
    RETURN_IF_ERROR(CheckEdited(request, BucketMessage(record, {}),
                                {"created_unix_ms", "storage_class"}, "the storage class"));
    record.storage_class = request.storage_class();
    return absl::OkStatus();
  }));
  return ReadBucket(call, request.bucket());
}

// The methods that run an operation of S3 on a bucket.

struct BucketOperation {
  absl::string_view method;
  std::string bucket;
  std::string subresource = "";
  std::string body = "";
  std::vector<s3::HeaderField> headers = {};
};

absl::string_view ConditionValue(const Grant& grant, const char* key) {
  const auto found = grant.context.find(key);
  if (found == grant.context.end() || found->second.empty()) return "";
  return found->second.front();
}

absl::StatusOr<std::string> RunBucketOperation(Call& call, BucketOperation operation) {
  const Grant& grant = call.grant;
  // Policies see the connection of this call.
  for (const auto& [key, name] :
       {std::pair("aws:referer", "referer"), std::pair("aws:useragent", "user-agent")}) {
    if (!grant.context.contains(key)) continue;
    operation.headers.push_back({name, ConditionValue(grant, key)});
  }
  if (const auto clients = grant.context.find(s3::iam::kClientAddressesKey);
      clients != grant.context.end()) {
    for (const std::string& address : clients->second)
      operation.headers.push_back({"x-forwarded-for", address});
    const bool secure = ConditionValue(grant, s3::iam::kClientsSecureKey) == "true";
    operation.headers.push_back({"x-forwarded-proto", secure ? "https" : "http"});
  }
  const std::string peer = absl::StrCat("[", ConditionValue(grant, "aws:sourceip"), "]:0");
  s3::Request request;
  request.method = operation.method;
  request.headers = operation.headers;
  request.peer = peer;
  request.over_tls = ConditionValue(grant, "aws:securetransport") == "true";
  request.tls_version = ConditionValue(grant, "s3:tlsversion");
  s3::Caller caller;
  if (grant.principal != nullptr) caller.access_key_id = call.access_key_id;
  caller.signed_at = RealClock().WallNow();
  s3::iam::Principal store;
  store.account = s3::iam::kStoreAccount;
  s3::EndpointOptions options = call.endpoint != nullptr ? *call.endpoint : s3::EndpointOptions();
  options.region = call.region;
  return s3::LocalOperations(call.client, std::move(options))
      .Run(grant.principal != nullptr ? *grant.principal : store, caller, request, operation.bucket,
           operation.subresource, operation.body);
}

absl::Status ConflictAsPrecondition(const absl::Status& status) {
  return s3::ErrorOf(status).http_status == 409 ? absl::FailedPreconditionError(status.message())
                                                : status;
}

absl::Status RunBucketChange(Call& call, BucketOperation operation) {
  return ConflictAsPrecondition(RunBucketOperation(call, std::move(operation)).status());
}

absl::Status CheckBucketSubresource(absl::string_view setting) {
  std::vector<absl::string_view> known;
  for (const s3::setting::Row& row : s3::setting::Rows()) {
    if (*row.subresource != '\0') known.emplace_back(row.subresource);
  }
  if (absl::c_linear_search(known, setting)) return absl::OkStatus();
  return absl::InvalidArgumentError("'setting' must be one of " + absl::StrJoin(known, ", "));
}

// Default encryption creates the key ring, and only an endpoint knows which master key must wrap it.
absl::Status CheckMasterKeyIsKnown(Call& call) {
  if (call.endpoint != nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto ring, s3::KeyRingStore(call.client, "").Describe());
  if (ring.has_value()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the store has no key ring yet, and only an S3 endpoint knows the master key; use "
      "--endpoint");
}

absl::Status RunBucketCreation(Call& call, BucketOperation put) {
  const absl::Status status = RunBucketOperation(call, std::move(put)).status();
  if (const std::string code = s3::ErrorOf(status).name;
      code == s3::kBucketAlreadyExists.name || code == s3::kBucketAlreadyOwned.name) {
    return absl::AlreadyExistsError(status.message());
  }
  return status;
}

absl::StatusOr<api::CreateBucketResponse> CreateBucket(Call& call,
                                                       const api::CreateBucketRequest& request) {
  BucketOperation put{"PUT", request.bucket()};
  if (request.object_lock()) put.headers.push_back({s3::param::kBucketLock.name, "true"});
  RETURN_IF_ERROR(RunBucketCreation(call, std::move(put)));
  api::CreateBucketResponse response;
  response.set_bucket(request.bucket());
  return response;
}

absl::StatusOr<api::Fork> CreateFork(Call& call, const api::CreateForkRequest& request) {
  for (const std::string& name : {request.parent(), request.name()}) {
    if (const absl::Status valid = s3::CheckBucketName(name); !valid.ok())
      return client::Annotate(valid, absl::StrCat("'", PrintableText(name), "': "));
  }
  std::string source = request.parent();
  if (request.has_at_unix_ms()) source = s3::TimeViewName(source, request.at_unix_ms());
  if (request.has_snapshot()) {
    RETURN_IF_ERROR(s3::CheckSnapshotName(request.snapshot()));
    source = s3::SnapshotViewName(source, request.snapshot());
  }
  const BucketOperation put{.method = "PUT",
                            .bucket = request.name(),
                            .headers = {{s3::param::kForkSource.name, source}}};
  // The first try shows that nothing else stands in the way.
  absl::Status status = RunBucketCreation(call, put);
  if (s3::ErrorOf(status).name == s3::kInvalidBucketState.name && request.enable_versioning()) {
    if (source != request.parent()) {
      return absl::FailedPreconditionError(
          absl::StrCat(status.message(), "; that does not bring back an earlier state"));
    }
    RETURN_IF_ERROR(RunBucketChange(
        call, {"PUT", request.parent(), "versioning",
               "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"}));
    status = RunBucketCreation(call, put);
  }
  RETURN_IF_ERROR(ConflictAsPrecondition(status));
  ASSIGN_OR_RETURN(const s3::Bucket bucket, s3::Buckets(call.client).FindCurrent(request.name()));
  return BucketMessage(bucket, {}).fork();
}

absl::StatusOr<api::RemoveBucketResponse> RemoveBucket(Call& call,
                                                       const api::RemoveBucketRequest& request) {
  const BucketOperation removal{"DELETE", request.bucket()};
  absl::Status status = RunBucketOperation(call, removal).status();
  // Only a caller who may delete the bucket learns that it is not empty.
  if (request.force() && s3::ErrorOf(status).name == s3::kBucketNotEmpty.name) {
    RETURN_IF_ERROR(EmptyFork(call, request.bucket()));
    status = RunBucketOperation(call, removal).status();
  }
  RETURN_IF_ERROR(ConflictAsPrecondition(status));
  api::RemoveBucketResponse response;
  response.set_bucket(request.bucket());
  return response;
}

absl::StatusOr<api::BucketSetting> GetBucketSetting(Call& call,
                                                    const api::GetBucketSettingRequest& request) {
  RETURN_IF_ERROR(CheckBucketSubresource(request.setting()));
  const auto document = RunBucketOperation(call, {"GET", request.bucket(), request.setting()});
  const s3::S3Error error = s3::ErrorOf(document.status());
  const bool is_unset = error.http_status == 404 && error.name != s3::kNoSuchBucket.name;
  if (!is_unset) RETURN_IF_ERROR(document.status());
  api::BucketSetting response;
  response.set_bucket(request.bucket());
  response.set_setting(request.setting());
  response.set_document(document.value_or(""));
  return response;
}

absl::StatusOr<api::BucketSetting> SetBucketSetting(Call& call,
                                                    const api::SetBucketSettingRequest& request) {
  RETURN_IF_ERROR(CheckBucketSubresource(request.setting()));
  BucketOperation change{request.remove() ? "DELETE" : "PUT", request.bucket(), request.setting(),
                         request.document()};
  if (!request.remove()) {
    if (request.document().empty()) {
      return absl::InvalidArgumentError("either 'document' or 'remove' is required");
    }
    if (request.setting() == "encryption") RETURN_IF_ERROR(CheckMasterKeyIsKnown(call));
  }
  RETURN_IF_ERROR(RunBucketChange(call, std::move(change)));
  api::BucketSetting response;
  response.set_bucket(request.bucket());
  response.set_setting(request.setting());
  response.set_document(request.document());
  return response;
}

}  // namespace

void AddBucketMethods(Handlers& handlers) {
  handlers.Add(ListBuckets, GetBucket, SetQuota, SetBucketLimits, SetBucketCompression,
               SetBucketClass, CreateBucket, CreateFork, DetachFork, RemoveBucket, GetBucketSetting,
               SetBucketSetting);
}

}  // namespace ballast::admin

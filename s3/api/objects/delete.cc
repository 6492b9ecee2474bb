// SPDX-License-Identifier: Apache-2.0
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/pattern.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "s3/admission/rate_limiter.h"
#include "s3/api/access/permissions.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/call.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/list.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"

namespace ballast::s3 {
namespace {

using PurgedEntries = std::vector<v1::ObjectInfo>;

absl::Status ForEachPurgedPage(Call& call,
                               absl::FunctionRef<absl::Status(const PurgedEntries&)> visit) {
  const std::string key = call.key();
  const std::string directory = absl::EndsWith(key, "/") ? key : key + "/";
  return client::Versions(call.client).ForEachPage(key, [&](PurgedEntries& page) {
    std::erase_if(page, [&](const v1::ObjectInfo& entry) {
      return entry.key() != key && !absl::StartsWith(entry.key(), directory);
    });
    return visit(page);
  });
}

absl::Status AuthorizePurge(Call& call, const Bucket& bucket, const PurgedEntries& entries) {
  const iam::RequestBudget of_page;
  for (const v1::ObjectInfo& entry : entries) {
    ObjectTarget target{bucket, absl::string_view(entry.key()).substr(bucket.name.size() + 1)};
    if (!bucket.versioning.empty()) target.version_id = RememberVersionId(call, VersionIdOf(entry));
    RETURN_IF_ERROR(Authorize(call, "s3:DeleteObject", target));
    call.kept_ids.clear();  // a purge has no bound
  }
  return absl::OkStatus();
}

absl::Status DeletePurged(Call& call, const PurgedEntries& entries) {
  std::vector<client::Deletion> deletions;
  for (const v1::ObjectInfo& entry : entries) {
    client::Deletion& deletion = deletions.emplace_back();
    deletion.key = entry.key();
    deletion.version_id = entry.version_id();
    AddEventOrigin(call, deletion.new_version);
  }
  // Oldest first, so that no earlier version of the page becomes current for a moment.
  absl::c_reverse(deletions);
  for (const auto& result : client::Versions(call.client).DeleteAll(deletions, GuardOf(call))) {
    if (ReasonOf(result.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(result.status());
  }
  return absl::OkStatus();
}

constexpr size_t kDeletedMax = 1000;

// The conditions on one object, from headers or from the document of DeleteObjects.
struct DeleteConditions {
  std::string etag;
  std::optional<uint64_t> size;
  std::optional<absl::Time> modified;

  bool empty() const { return etag.empty() && !size.has_value() && !modified.has_value(); }
};

using Deleted = absl::StatusOr<v1::DeleteObjectResponse>;

struct Deletion {
  std::string key;
  std::string version;
  DeleteConditions conditions;
  Deleted result = v1::DeleteObjectResponse();
};

// Deleting what is not there succeeds, as on S3: a retried request must succeed.
Deleted IgnoreMissing(Deleted deleted) {
  if (ReasonOf(deleted.status()) == v1::REASON_OBJECT_NOT_FOUND) return v1::DeleteObjectResponse();
  return deleted;
}

// Likewise. If the key was left with its delete marker, the result names that.
Deleted ResultOf(Call& call, const client::Deletion& deletion, Deleted deleted) {
  const bool may_have_marker =
      !deleted.ok() && !deletion.version_id.has_value() && !call.bucket.versioning.empty();
  deleted = IgnoreMissing(std::move(deleted));
  if (!deleted.ok() || !may_have_marker) return deleted;
  if (const std::optional<uint64_t> marker = FindCurrentMarker(call, deletion.key)) {
    deleted->set_delete_marker(true);
    deleted->set_version_id(*marker);
  }
  return deleted;
}

absl::StatusOr<client::Deletion> Prepare(Call& call, absl::string_view key,
                                         std::optional<uint64_t> version_id) {
  client::Deletion deletion{absl::StrCat(KeyPrefixOf(call.name.bucket), key), version_id};
  deletion.mark_missing = !version_id.has_value() && call.dialect->marks_missing_keys;
  if (version_id.has_value()) {
    ASSIGN_OR_RETURN(deletion.bypass_governance, BypassesGovernance(call, key, version_id));
  }
  return deletion;
}

bool ComparesAttributes(const Call& call, const DeleteConditions& conditions) {
  return ComparesAttributes(call) || (!conditions.etag.empty() && conditions.etag != "*") ||
         conditions.size.has_value() || conditions.modified.has_value();
}

absl::Status CheckDeleteConditions(Call& call, const v1::ObjectInfo& object,
                                   std::optional<uint64_t> version_id,
                                   const DeleteConditions& conditions) {
  if (ComparesAttributes(call, conditions)) {
    const absl::string_view key =
        absl::string_view(object.key()).substr(KeyPrefixOf(call.name.bucket).size());
    RETURN_IF_ERROR(AuthorizeComparison(call, {call.bucket, key, version_id, &object}));
  }
  RETURN_IF_ERROR(CheckConditions(call.request, object, /*is_read=*/false));
  if (!conditions.etag.empty() && !NamesEtag(conditions.etag, EtagOf(object)))
    return ConditionFailed("If-Match");
  if (conditions.size.value_or(PlainSizeOf(object)) != PlainSizeOf(object))
    return ConditionFailed(param::kIfMatchSize.name);
  if (conditions.modified.has_value() &&
      !IsSameSecond(*conditions.modified, object.modified_unix_ms())) {
    return ConditionFailed(param::kIfMatchModified.name);
  }
  return absl::OkStatus();
}

// Checks the conditions, and makes `deletion` apply only to the object that has satisfied them.
absl::Status PinIf(Call& call, client::Deletion& deletion, const DeleteConditions& conditions) {
  deletion.mark_missing = false;
  const auto object = client::Versions(call.client).Stat(deletion.key, deletion.version_id);
  const bool if_exists = !deletion.version_id.has_value() && !ComparesAttributes(call, conditions);
  if (client::DeleteMarkerOf(object.status()).has_value() && !if_exists) {
    return MakeError(kPreconditionFailed, "a delete marker satisfies no condition");
  }
  RETURN_IF_ERROR(object.status());
  RETURN_IF_ERROR(CheckDeleteConditions(call, *object, deletion.version_id, conditions));
  Pin{object->generation(), object->modified_unix_ms()}.ApplyTo(deletion);
  return absl::OkStatus();
}

// A missing object satisfies every condition, and gets no delete marker.
Deleted DeleteIf(Call& call, client::Deletion deletion, const DeleteConditions& conditions) {
  Deleted deleted;
  const absl::Status status = AgainIfReplaced(call, [&]() -> absl::Status {
    RETURN_IF_ERROR(PinIf(call, deletion, conditions));
    deleted = client::Versions(call.client).Delete(deletion, GuardOf(call));
    return deleted.status();
  });
  return IgnoreMissing(status.ok() ? deleted : status);
}

absl::StatusOr<Deletion> ParseDeletion(pugi::xml_node object) {
  RETURN_IF_ERROR(CheckChildren(object, {"Key", "VersionId", "ETag", "Size", "LastModifiedTime"}));
  Deletion deletion{object.child_value("Key"), TextOf(object, "VersionId"), {}};
  if (deletion.key.empty()) return MakeError(kMalformedXml, "an Object has no Key");
  DeleteConditions& conditions = deletion.conditions;
  conditions.etag = TextOf(object, "ETag");
  conditions.modified = ParseHttpDate(TextOf(object, "LastModifiedTime"));
  if (uint64_t size = 0; absl::SimpleAtoi(TextOf(object, "Size"), &size)) conditions.size = size;
  if ((object.child("ETag") && conditions.etag.empty()) ||
      (object.child("Size") && !conditions.size.has_value()) ||
      (object.child("LastModifiedTime") && !conditions.modified.has_value())) {
    return MakeError(kMalformedXml, "an Object has an invalid ETag, Size or LastModifiedTime");
  }
  return deletion;
}

absl::StatusOr<client::Deletion> AuthorizeEntry(Call& call, Deletion& deletion) {
  ASSIGN_OR_RETURN(deletion.key, ResolveKey(*call.dialect, call.client, call.bucket, deletion.key));
  RETURN_IF_ERROR(CheckVersion(deletion.version));
  const std::optional<uint64_t> version_id = RememberVersionId(call, deletion.version);
  RETURN_IF_ERROR(Authorize(call, "s3:DeleteObject", {call.bucket, deletion.key, version_id}));
  return Prepare(call, deletion.key, version_id);
}

// Sets the result of each.
void DeleteAll(Call& call, std::vector<Deletion>& deletions) {
  std::vector<client::Deletion> batch;
  std::vector<Deletion*> batched;
  for (Deletion& deletion : deletions) {
    absl::StatusOr<client::Deletion> prepared = AuthorizeEntry(call, deletion);
    if (!prepared.ok()) {
      deletion.result = prepared.status();
      continue;
    }
    AddEventOrigin(call, prepared->new_version);
    if (const absl::Status pinned = deletion.conditions.empty()
                                        ? absl::OkStatus()
                                        : PinIf(call, *prepared, deletion.conditions);
        !pinned.ok()) {
      deletion.result = IgnoreMissing(pinned);
    } else {
      batch.push_back(*std::move(prepared));
      batched.push_back(&deletion);
    }
  }
  const auto results = client::Versions(call.client).DeleteAll(batch, GuardOf(call));
  for (size_t i = 0; i < batched.size(); ++i) {
    const DeleteConditions& conditions = batched[i]->conditions;
    batched[i]->result = conditions.empty() ? ResultOf(call, batch[i], results[i])
                         : ReasonOf(results[i].status()) == v1::REASON_GENERATION_MISMATCH
                             ? DeleteIf(call, batch[i], conditions)
                             : IgnoreMissing(results[i]);
  }
}

absl::StatusOr<std::vector<Deletion>> ReadDeletions(Call& call, bool& quiet) {
  XmlList request;
  ASSIGN_OR_RETURN(const pugi::xml_node root, ReadXmlList(call, request, "Delete"));
  RETURN_IF_ERROR(CheckChildren(root, {"*Object/", "Quiet"}));
  if (root.child("Quiet") && !absl::SimpleAtob(TextOf(root, "Quiet"), &quiet)) {
    return MakeError(kMalformedXml, "Quiet must be true or false");
  }
  const auto objects = root.children("Object");
  const auto count = static_cast<size_t>(std::distance(objects.begin(), objects.end()));
  if (count == 0 || count > kDeletedMax) {
    return MakeError(kMalformedXml, "a Delete must name 1 to 1000 objects");
  }
  std::vector<Deletion> deletions;
  deletions.reserve(count);
  size_t bytes = 0;
  for (const pugi::xml_node object : objects) {
    for (const pugi::xml_node field : object) bytes += std::strlen(field.child_value());
    if (bytes > kXmlBytesMax) {
      return MakeError(kEntityTooLarge, "the keys and conditions are longer than 2 MiB");
    }
    ASSIGN_OR_RETURN(deletions.emplace_back(), ParseDeletion(object));
  }
  return deletions;
}

}  // namespace

absl::Status Purge(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  if (!bucket.object_lock.empty()) {
    return WithCause(MakeError(kInvalidRequest, "a bucket with object lock cannot be purged"),
                     "locked purge");
  }
  RETURN_IF_ERROR(CheckNoSnapshots(bucket, "it cannot be purged"));
  const auto authorize = [&](const PurgedEntries& page) {
    return AuthorizePurge(call, bucket, page);
  };
  RETURN_IF_ERROR(ForEachPurgedPage(call, authorize));
  return ForEachPurgedPage(call, [&](const PurgedEntries& page) -> absl::Status {
    RETURN_IF_ERROR(authorize(page));  // it may have new keys
    return DeletePurged(call, page);
  });
}

absl::Status DeleteObject(Call& call) {
  const DeleteConditions conditions{"", call.arguments.Number(param::kIfMatchSize),
                                    call.arguments.Date(param::kIfMatchModified)};
  if (call.arguments.Text(param::kForceDelete) == "true") {
    const bool restricted =
        !conditions.empty() || HasWriteConditions(call) || call.version_id().has_value() ||
        call.arguments.Has(param::kImportedTime) || call.arguments.Has(param::kIfNewest);
    if (restricted)
      return MakeError(kInvalidRequest, "a purge takes no version, condition or time");
    RETURN_IF_ERROR(Purge(call));
    return call.response.Send(204);
  }
  ASSIGN_OR_RETURN(client::Deletion deletion, Prepare(call, call.name.key, call.version_id()));
  ASSIGN_OR_RETURN(deletion.new_version, NewVersionOf(call, call.name.key));
  ASSIGN_OR_RETURN(const std::string kept_id, RequestedKeptId(call));
  if (deletion.new_version.has_value()) deletion.new_version->set_kept_marker_id(kept_id);
  AddEventOrigin(call, deletion.new_version);
  ASSIGN_OR_RETURN(const Pin newest, CheckNewestEntry(call));
  if (newest.generation.has_value() && deletion.version_id.has_value()) {
    return MakeError(kInvalidRequest,
                     absl::StrCat("give versionId or ", kIfNewestHeader, ", not both"));
  }
  newest.ApplyTo(deletion);
  ASSIGN_OR_RETURN(
      const v1::DeleteObjectResponse deleted,
      conditions.empty() && !HasWriteConditions(call)
          ? ResultOf(call, deletion, client::Versions(call.client).Delete(deletion, GuardOf(call)))
          : DeleteIf(call, deletion, conditions));
  if (deleted.delete_marker()) call.response.AddHeader("x-amz-delete-marker", "true");
  const uint64_t version_id = deletion.version_id.value_or(deleted.version_id());
  const bool names_version = deleted.delete_marker() ||
                             (deletion.version_id.has_value() && !call.bucket.versioning.empty());
  if (names_version && (version_id != 0 || NamesNullVersion(call))) {
    call.response.AddHeader("x-amz-version-id", KnownVersionId(call, version_id));
  }
  return call.response.Send(204);
}

absl::Status DeleteObjects(Call& call) {
  if (call.arguments.Text(param::kForceDelete) == "true")
    return MakeError(kNotImplemented, "x-minio-force-delete applies only to DeleteObject");
  bool quiet = false;
  ASSIGN_OR_RETURN(std::vector<Deletion> deletions, ReadDeletions(call, quiet));
  DeleteAll(call, deletions);
  // Then no entry was authorized. Clients retry a request, but not its entries.
  if (call.throttle != nullptr) RETURN_IF_ERROR(call.throttle->status());
  ListedEntries entries;
  for (const Deletion& deletion : deletions) {
    const absl::Status& status = deletion.result.status();
    const S3Error error = status.ok() ? S3Error{"", 200} : ErrorOf(ToS3(status));
    call.entries.push_back({deletion.key, deletion.version, error.http_status, error.name,
                            std::string(status.message())});
    if (status.ok() && quiet) continue;
    const pugi::xml_node entry = entries.Add(status.ok() ? "Deleted" : "Error");
    AddText(entry, "Key", deletion.key);
    if (!deletion.version.empty()) AddText(entry, "VersionId", deletion.version);
    if (status.ok() && deletion.result->delete_marker()) {
      AddText(entry, "DeleteMarker", "true");
      AddText(entry, "DeleteMarkerVersionId", KnownVersionId(call, deletion.result->version_id()));
    }
    if (status.ok()) continue;
    AddText(entry, "Code", error.name);
    AddText(entry, "Message", PrintableText(status.message()));
  }
  pugi::xml_document document;
  return entries.Send(call, document, AddRoot(document, "DeleteResult"));
}

}  // namespace ballast::s3

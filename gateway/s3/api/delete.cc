// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr size_t kDeletedMax = 1000;

// The conditions on one object, from headers or from the document of DeleteObjects.
struct DeleteConditions {
  std::string etag;
  std::optional<uint64_t> size;
  std::optional<absl::Time> modified;

  bool empty() const { return etag.empty() && !size.has_value() && !modified.has_value(); }
};

struct Deletion {
  std::string key;
  std::string version;
  DeleteConditions conditions;
  absl::Status status;
};

absl::Status IgnoreMissing(const absl::Status& status) {
  return ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND ? absl::OkStatus() : status;
}

// A missing object satisfies every condition, as on S3: a retried request must succeed.
absl::Status DeleteIf(Call& call, const std::string& key, const DeleteConditions& conditions) {
  return IgnoreMissing(AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, call.client.Stat(key));
    RETURN_IF_ERROR(CheckConditions(call.request, object, /*is_read=*/false));
    if (!conditions.etag.empty() && !NamesEtag(conditions.etag, EtagOf(object)))
      return ConditionFailed("If-Match");
    if (conditions.size.value_or(object.size_bytes()) != object.size_bytes())
      return ConditionFailed(param::kIfMatchSize.name);
    if (conditions.modified.has_value() &&
        !IsSameSecond(*conditions.modified, object.modified_unix_ms())) {
      return ConditionFailed(param::kIfMatchModified.name);
    }
    client::DeleteOptions options;
    Pin{object.generation(), object.modified_unix_ms()}.ApplyTo(options);
    return call.client.Delete(key, options).status();
  }));
}

absl::StatusOr<Deletion> ParseDeletion(pugi::xml_node object) {
  RETURN_IF_ERROR(CheckChildren(object, {"Key", "VersionId", "ETag", "Size", "LastModifiedTime"}));
  Deletion deletion{object.child_value("Key"), TextOf(object, "VersionId"), {}, {}};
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
  deletion.status = CheckVersion(deletion.version);
  return deletion;
}

// Sets the status of each.
void DeleteAll(Call& call, std::vector<Deletion>& deletions) {
  std::vector<client::BatchOperation> batch;
  std::vector<Deletion*> batched;
  for (Deletion& deletion : deletions) {
    if (!deletion.status.ok()) continue;
    const std::string key = absl::StrCat(call.name.bucket, "/", deletion.key);
    if (!deletion.conditions.empty()) {
      deletion.status = DeleteIf(call, key, deletion.conditions);
      continue;
    }
    batch.emplace_back().kind = client::BatchOperation::Kind::kDelete;
    batch.back().key = key;
    batched.push_back(&deletion);
  }
  const auto results = call.client.Batch(batch);
  for (size_t i = 0; i < batched.size(); ++i)
    batched[i]->status = IgnoreMissing(results[i].status());
}

}  // namespace

absl::Status DeleteObject(Call& call) {
  const DeleteConditions conditions{"", call.arguments.Number(param::kIfMatchSize),
                                    call.arguments.Date(param::kIfMatchModified)};
  RETURN_IF_ERROR(conditions.empty() && !HasWriteConditions(call)
                      ? IgnoreMissing(call.client.Delete(call.key(), {}).status())
                      : DeleteIf(call, call.key(), conditions));
  return call.response.Send(204);
}

absl::Status DeleteObjects(Call& call) {
  pugi::xml_document request;
  RETURN_IF_ERROR(ReadXml(call, request, "Delete").status());
  const pugi::xml_node root = request.document_element();
  RETURN_IF_ERROR(CheckChildren(root, {"*Object/", "Quiet"}));
  bool quiet = false;
  if (root.child("Quiet") && !absl::SimpleAtob(TextOf(root, "Quiet"), &quiet)) {
    return MakeError(kMalformedXml, "Quiet must be true or false");
  }
  std::vector<Deletion> deletions;
  for (const pugi::xml_node object : root.children("Object")) {
    ASSIGN_OR_RETURN(deletions.emplace_back(), ParseDeletion(object));
  }
  if (deletions.empty() || deletions.size() > kDeletedMax) {
    return MakeError(kMalformedXml, "a Delete must name 1 to 1000 objects");
  }
  DeleteAll(call, deletions);
  pugi::xml_document document;
  pugi::xml_node result = AddRoot(document, "DeleteResult");
  for (const Deletion& deletion : deletions) {
    if (deletion.status.ok() && quiet) continue;
    const pugi::xml_node entry = result.append_child(deletion.status.ok() ? "Deleted" : "Error");
    AddText(entry, "Key", deletion.key);
    if (!deletion.version.empty()) AddText(entry, "VersionId", deletion.version);
    if (deletion.status.ok()) continue;
    AddText(entry, "Code", ErrorOf(ToS3(deletion.status)).name);
    AddText(entry, "Message", PrintableText(deletion.status.message()));
  }
  return SendXml(call, ToText(document));
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "common/base/status_macros.h"
#include "gateway/s3/api/edited_state.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/setting_handlers.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/tags.h"

namespace ballast::s3 {
namespace {

absl::StatusOr<Tags> ReadTags(Call& call, size_t count_max) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "Tagging").status());
  return ParseTagging(document.document_element(), count_max);
}

// Changes only the object that the caller was authorized for.
absl::Status UpdateCheckedTags(Call& call, const Tags& tags, client::MetadataUpdate update) {
  update.version_id = call.version_id();
  return AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
    RETURN_IF_ERROR(AuthorizeChange(call, object, tags));
    RETURN_IF_ERROR(CheckEdited(call, object));
    update.if_generation_match = object.generation();
    RETURN_IF_ERROR(ExplainMissing(call, call.client.UpdateMetadata(call.key(), update)));
    AddVersionId(call, object.version_id());
    return absl::OkStatus();
  });
}

absl::Status ReplaceObjectTags(Call& call, const Tags& tags, int status) {
  client::MetadataUpdate update{.remove_prefixes = {kTaggingName}};
  SetEntry(update.metadata, kTaggingName, EncodeTags(tags));
  RETURN_IF_ERROR(call.checks_object || call.arguments.Has(param::kEdited)
                      ? UpdateCheckedTags(call, tags, update)
                      : UpdateVersion(call, update));
  return call.response.Send(status);
}

}  // namespace

absl::Status GetObjectTagging(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  RETURN_IF_ERROR(AuthorizeRead(call, object));
  AddVersionId(call, object.version_id());
  AddState(call, object);
  return SendXml(call, TaggingDocument(DecodeTags(MetadataOf(object, kTaggingName))));
}

absl::Status PutObjectTagging(Call& call) {
  ASSIGN_OR_RETURN(const Tags tags, ReadTags(call, kObjectTagsMax));
  return ReplaceObjectTags(call, tags, 200);
}

absl::Status DeleteObjectTagging(Call& call) { return ReplaceObjectTags(call, {}, 204); }

absl::Status GetBucketTagging(Call& call) { return GetBucketSetting(call); }

absl::Status PutBucketTagging(Call& call) {
  ASSIGN_OR_RETURN(const Tags tags, ReadTags(call, kBucketTagsMax));
  RETURN_IF_ERROR(StoreSetting(call, &Bucket::tagging, TaggingDocument(tags)));
  return call.response.Send(200);
}

absl::Status DeleteBucketTagging(Call& call) { return DeleteBucketSetting(call); }

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/listed_metadata.h"

#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/types/key.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/model/object_attributes.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// Clients compare names exactly: "content-type", but "X-Amz-Meta-Color". What XML cannot hold is omitted.
void AddListedHeader(pugi::xml_node node, std::string name, absl::string_view value) {
  const auto fits_name = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_.", c);
  };
  const auto is_control = [](char c) { return absl::ascii_iscntrl(c) && c != '\t'; };
  if (!absl::c_all_of(name, fits_name) || !IsValidUtf8(value) ||
      absl::c_any_of(value, is_control)) {
    return;
  }
  if (absl::StartsWith(name, "x-amz-")) {
    for (size_t i = 0; i < name.size(); ++i) {
      if (i == 0 || name[i - 1] == '-') name[i] = absl::ascii_toupper(name[i]);
    }
  }
  AddText(node, name.c_str(), value);
}

}  // namespace

void AddListedMetadata(Call& call, absl::string_view key, const v1::ObjectInfo& object,
                       pugi::xml_node entry) {
  if (call.arguments.Text(param::kListMetadata) != "true") return;
  ObjectTarget target{call.bucket, key, std::nullopt, &object};
  if (object.noncurrent_unix_ms() != 0) target.version_id = object.version_id();
  if (const absl::string_view tags = MetadataOf(object, kTaggingName);
      !tags.empty() && Authorize(call, "s3:GetObjectTagging", target).ok()) {
    AddText(entry, "UserTags", EncodeTags(DecodeTags(tags)));
  }
  if (!Authorize(call, "s3:GetObject", target).ok()) return;
  const pugi::xml_node node = entry.append_child("UserMetadata");
  for (const v1::UserMetadata& one : object.metadata()) {
    const ObjectAttribute& row = AttributeOf(one.name());
    if (row.is_foreign() || row.kind == ObjectAttribute::Kind::kDescription) {
      AddListedHeader(node, HeaderOfEntry(one.name()), one.value());
    }
  }
  if (node.child("content-type").empty()) AddText(node, "content-type", "binary/octet-stream");
  for (const auto& [name, value] : EncryptionHeaders(MetadataOf(object, kEncryptionName))) {
    AddListedHeader(node, name, value);
  }
}

}  // namespace ballast::s3

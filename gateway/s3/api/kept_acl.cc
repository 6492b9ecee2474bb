// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/kept_acl.h"

#include <algorithm>
#include <optional>

#include "common/base/status_macros.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_attributes.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/stored_access.h"

namespace ballast::s3 {

absl::Status KeepAcl(Call& call, const v1::ObjectInfo& version, client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kKeepAcl)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, ParseAclHeaders(call.request));
  if (version.key() != call.key() || acl.has_value()) {
    return MakeError(kInvalidRequest,
                     "x-amz-ballast-keep-acl needs a version of the same key, and excludes an ACL");
  }
  const iam::BucketAccess& bucket = *call.bucket.access;
  if (bucket.ownership == iam::Ownership::kBucketOwnerEnforced) return absl::OkStatus();
  const auto is_access = [](absl::string_view name) {
    return AttributeOf(name).kind == ObjectAttribute::Kind::kAccess;
  };
  const auto grants = iam::DecodeGrants(
      AccessEntry(call.bucket.promoted, version, kObjectGrantsName, kSentGrantsName));
  if (grants.has_value()) RETURN_IF_ERROR(CheckPublicGrants(bucket, *grants));
  client::MetadataPairs kept;
  for (const v1::UserMetadata& entry : version.metadata()) {
    // Every copy inherits the entry kAclName.
    if (is_access(entry.name()) && entry.name() != kAclName)
      kept.emplace_back(entry.name(), entry.value());
  }
  client::MetadataPairs own;
  std::ranges::copy_if(metadata, std::back_inserter(own),
                       [&](const auto& entry) { return is_access(entry.first); });
  if (std::ranges::is_permutation(kept, own)) return absl::OkStatus();
  RETURN_IF_ERROR(Authorize(call, "s3:PutObjectAcl", {call.bucket, call.name.key}));
  std::erase_if(metadata, [&](const auto& entry) { return is_access(entry.first); });
  metadata.insert(metadata.end(), kept.begin(), kept.end());
  return absl::OkStatus();
}

}  // namespace ballast::s3

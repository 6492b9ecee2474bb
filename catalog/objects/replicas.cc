// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/replicas.h"

#include "catalog/buckets/stored_access.h"
#include "catalog/documents/tags.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

// The owner is always among them: it marks a replica that arrived with its ACL.
Tags EntriesOnPath(const v1::ObjectInfo& object, ObjectPath path) {
  Tags entries;
  for (const v1::UserMetadata& entry : object.metadata()) {
    const ObjectAttribute& row = AttributeOf(entry.name());
    if (row.On(path) != AttributeRule::How::kInEntries) continue;
    if (!row.sent_name.empty() && entry.name() == row.sent_name) {
      entries[std::string(row.name)] = entry.value();
    } else {
      entries.emplace(entry.name(), entry.value());
    }
  }
  entries.emplace(kObjectOwnerName, kDefaultAccess);
  return entries;
}

}  // namespace

std::string EncodeEntries(const v1::ObjectInfo& object, ObjectPath path) {
  return EncodeTags(EntriesOnPath(object, path));
}

absl::StatusOr<client::MetadataPairs> ReceiveEntries(absl::string_view text) {
  const Tags entries = DecodeTags(text);
  if (!entries.contains(kObjectOwnerName)) {
    return MakeError(kInvalidArgument, "the entries of a replica must name its owner");
  }
  client::MetadataPairs metadata;
  for (const auto& [name, value] : entries) {
    const ObjectAttribute& row = AttributeOf(name);
    if (row.On(ObjectPath::kToBallast) != AttributeRule::How::kInEntries || name.empty() ||
        name == row.sent_name || !IsValidUtf8(name)) {
      return MakeError(kInvalidArgument, "an entry of the replica has an invalid or reserved name");
    }
    metadata.emplace_back(row.sent_name.empty() ? name : std::string(row.sent_name), value);
  }
  return metadata;
}

absl::StatusOr<client::MetadataUpdate> PlanAccessUpdate(const v1::ObjectInfo& object,
                                                        absl::string_view text) {
  ASSIGN_OR_RETURN(const client::MetadataPairs received, ReceiveEntries(text));
  Tags wanted = DecodeTags(text);
  Tags present = HasUnknownAccess(object) ? Tags() : EntriesOnPath(object, ObjectPath::kToBallast);
  const auto changes = [&](const ObjectAttribute& row) {
    return wanted[std::string(row.name)] != present[std::string(row.name)];
  };
  client::MetadataUpdate update;
  update.remove_prefixes = {kAclName};  // of all access entries
  for (const auto& [name, value] : received) {
    const ObjectAttribute& row = AttributeOf(name);
    if (row.kind != ObjectAttribute::Kind::kAccess) {
      return MakeError(kInvalidArgument, "only the owner and the ACL of a replica can change");
    }
    if (changes(row)) update.metadata.emplace_back(name, value);
  }
  for (const v1::UserMetadata& entry : object.metadata()) {
    const ObjectAttribute& row = AttributeOf(entry.name());
    if (row.kind == ObjectAttribute::Kind::kAccess && !changes(row) && !HasUnknownAccess(object)) {
      update.metadata.emplace_back(entry.name(), entry.value());
    }
  }
  update.if_generation_match = object.generation();
  return update;
}

}  // namespace ballast::s3

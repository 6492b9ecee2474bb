// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/public/client.h"
#include "gateway/s3/model/object_attributes.h"
#include "gateway/s3/model/object_facts.h"

// The metadata entries that pass between two Ballasts in their stored form, encoded like tags
// (docs/internals/protocols/delivery.md#owners-and-acls). Pure.

namespace ballast::s3 {

// Those that the table gives to this path. An intact replica has the same text as its source. Never empty.
std::string EncodeEntries(const v1::ObjectInfo& object, ObjectPath path);

// What a new replica stores. InvalidArgument for an entry that the table does not give to replication.
absl::StatusOr<client::MetadataPairs> ReceiveEntries(absl::string_view text);

// Gives `object` the owner and ACL in `text`. What is equal stays as it is stored. InvalidArgument.
absl::StatusOr<client::MetadataUpdate> PlanAccessUpdate(const v1::ObjectInfo& object,
                                                        absl::string_view text);

}  // namespace ballast::s3

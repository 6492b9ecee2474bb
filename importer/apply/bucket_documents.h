// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "admin/message_json.h"

// The documents of S3 that both `ballast apply` and `ballast bucket` write. Pure.

namespace ballast::apply {

// The root of a document that the store has sent; empty if there is none.
pugi::xml_node LoadXml(pugi::xml_document& document, const std::string& text);

std::string VersioningDocument(absl::string_view status);

// Changes the algorithm and the key, and keeps the rest of `stored`, which may be empty.
std::string WithDefaultEncryption(const std::string& stored, bool uses_kms, const std::string& key);

// `access` is "read", "download", "upload" or "public"; "none" gives an empty text.
std::string AnonymousPolicy(const std::string& bucket, absl::string_view access);

// An AccessControlPolicy without its grants to everybody; empty if it has no such grant.
std::string WithoutAnonymousGrants(const std::string& acl);
std::string OwnerOfAcl(const std::string& acl);
// The one that gives its owner all rights, and nobody else any.
std::string PrivateAcl(const std::string& owner);

// The fields of a bucket that stand for a document, each with its subresource.
inline constexpr std::pair<const char*, const char*> kDocumentFields[] = {
    {"retention", "object-lock"},
    {"encryption", "encryption"},
    {"tags", "tagging"},
    {"lifecycle", "lifecycle"},
    {"cors", "cors"},
    {"website", "website"},
    {"events", "notification"},
    {"ownership", "ownershipControls"},
    {"acl", "acl"},
    {"public_access_block", "publicAccessBlock"}};

// The value of such a field that has the meaning of `document`, which may be empty. It is the document
// itself if that has an element without a field.
admin::Json DescribeDocument(absl::string_view field, const std::string& document);

}  // namespace ballast::apply

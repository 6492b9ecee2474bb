// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>

#include "absl/strings/string_view.h"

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

}  // namespace ballast::apply

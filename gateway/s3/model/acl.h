// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <pugixml.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "gateway/s3/http/request.h"

// Access control lists. The store has one owner, so an ACL only decides whether everybody may read.
// One that grants anything else is NotImplemented. Pure.

namespace ballast::s3 {

inline constexpr char kOwnerId[] = "ballast";

enum class Acl { kPrivate, kPublicRead };

// From x-amz-acl or x-amz-grant-*; absent if there is neither. InvalidArgument, InvalidRequest.
absl::StatusOr<std::optional<Acl>> ParseAclHeaders(const Request& request);
// From the root of an AccessControlPolicy. MalformedXML; AccessDenied for another owner.
absl::StatusOr<Acl> ParseAclDocument(pugi::xml_node root);

std::string AclDocument(Acl acl);
void AddOwner(pugi::xml_node node, const char* element = "Owner");

}  // namespace ballast::s3

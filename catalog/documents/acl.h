// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/request.h"

// The headers and documents of ACLs, ownership controls and the public access block. Pure.

namespace ballast::s3 {

// An ACL as a request gives it. Its grantees may not exist.
struct RequestedAcl {
  struct Entry {
    iam::Grant grant;
    bool by_email = false;  // the grantee is an email address
  };

  std::string canned;  // if not empty, there are no entries
  std::vector<Entry> entries;
  std::string owner;  // that a document names; may be empty
};

// From x-amz-acl or x-amz-grant-*; absent if there is neither. InvalidArgument, InvalidRequest.
absl::StatusOr<std::optional<RequestedAcl>> ParseAclHeaders(const Request& request);
// From the root of an AccessControlPolicy. MalformedXML, InvalidArgument.
absl::StatusOr<RequestedAcl> ParseAclDocument(pugi::xml_node root);
// Requires: a name that ParseAclHeaders accepts.
iam::Grants CannedGrants(absl::string_view name, absl::string_view owner,
                         absl::string_view bucket_owner);
// Whether it lets everybody read.
bool RequestsPublicRead(const RequestedAcl& acl);

using DisplayNames = std::function<std::string(absl::string_view account)>;
std::string AclDocument(absl::string_view owner, iam::Grants grants, const DisplayNames& names,
                        bool names_types = false);
void AddAccount(pugi::xml_node node, const char* element, absl::string_view account,
                absl::string_view display_name);

// kUnset if there is no such setting.
iam::Ownership ParseOwnership(absl::string_view name);
// The setting's name, from the root of an OwnershipControls. MalformedXML.
absl::StatusOr<std::string> ParseOwnershipControls(pugi::xml_node root);
std::string OwnershipDocument(absl::string_view name);

// From the root of a PublicAccessBlockConfiguration. MalformedXML.
absl::StatusOr<iam::PublicAccessBlock> ParsePublicAccessBlock(pugi::xml_node root);
// From a stored document. An empty one blocks nothing, and a damaged one everything.
iam::PublicAccessBlock LoadPublicAccessBlock(absl::string_view text);
std::string PublicAccessBlockDocument(const iam::PublicAccessBlock& block);

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/acl.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

using iam::Permission;

constexpr size_t kGrantsMax = 100;

constexpr std::pair<absl::string_view, Permission> kGrantHeaders[] = {
    {"x-amz-grant-read", Permission::kRead},
    {"x-amz-grant-write", Permission::kWrite},
    {"x-amz-grant-read-acp", Permission::kReadAcp},
    {"x-amz-grant-write-acp", Permission::kWriteAcp},
    {"x-amz-grant-full-control", Permission::kFullControl},
};

constexpr std::pair<const char*, const char*> kGranteeTypes[] = {
    {"ID", "CanonicalUser"}, {"URI", "Group"}, {"EmailAddress", "AmazonCustomerByEmail"}};

constexpr std::pair<const char*, const char*> kGroupUris[] = {
    {iam::kAllUsers, "http://acs.amazonaws.com/groups/global/AllUsers"},
    {iam::kAuthenticatedUsers, "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"},
    {iam::kLogDelivery, "http://acs.amazonaws.com/groups/s3/LogDelivery"},
};

constexpr absl::string_view kCannedAcls[] = {
    "private",       "public-read",       "public-read-write",         "authenticated-read",
    "aws-exec-read", "bucket-owner-read", "bucket-owner-full-control", "log-delivery-write"};

constexpr std::pair<const char*, bool iam::PublicAccessBlock::*> kBlockSettings[] = {
    {"BlockPublicAcls", &iam::PublicAccessBlock::block_acls},
    {"IgnorePublicAcls", &iam::PublicAccessBlock::ignore_acls},
    {"BlockPublicPolicy", &iam::PublicAccessBlock::block_policy},
    {"RestrictPublicBuckets", &iam::PublicAccessBlock::restrict_policy},
};

// `type` is ID, URI or EmailAddress, in any case.
absl::Status AddGrant(absl::string_view type, absl::string_view grantee, Permission permission,
                      RequestedAcl& acl) {
  RequestedAcl::Entry entry{{std::string(grantee), permission},
                            absl::EqualsIgnoreCase(type, "emailaddress")};
  bool valid = !grantee.empty() && !entry.grant.is_group() &&
               (entry.by_email || absl::EqualsIgnoreCase(type, "id"));
  for (const auto& [group, uri] : kGroupUris) {
    if (!absl::EqualsIgnoreCase(type, "uri") || grantee != uri) continue;
    entry.grant.grantee = group;
    valid = true;
  }
  if (!valid)
    return MakeError(kInvalidArgument, absl::StrCat("invalid grantee ", type, "=", grantee));
  if (acl.entries.size() == kGrantsMax)
    return MakeError(kMalformedAcl, "an ACL has at most 100 grants");
  acl.entries.push_back(std::move(entry));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<RequestedAcl>> ParseAclHeaders(const Request& request) {
  RequestedAcl acl;
  for (const auto& [header, permission] : kGrantHeaders) {
    const absl::string_view value = request.Get(header);
    if (value.empty()) continue;
    for (const absl::string_view grant : absl::StrSplit(value, ',', absl::SkipWhitespace())) {
      auto [type, grantee] = std::pair<absl::string_view, absl::string_view>(
          absl::StrSplit(absl::StripAsciiWhitespace(grant), absl::MaxSplits('=', 1)));
      grantee = absl::StripSuffix(absl::StripPrefix(grantee, "\""), "\"");
      RETURN_IF_ERROR(AddGrant(type, grantee, permission, acl));
    }
  }
  acl.canned = std::string(request.Get("x-amz-acl"));
  if (acl.canned.empty()) return acl.entries.empty() ? std::nullopt : std::optional(acl);
  if (!acl.entries.empty())
    return MakeError(kInvalidRequest, "give a canned ACL or grants, not both");
  if (!absl::c_linear_search(kCannedAcls, acl.canned))
    return MakeError(kInvalidArgument, absl::StrCat("unknown canned ACL '", acl.canned, "'"));
  return acl;
}

absl::StatusOr<RequestedAcl> ParseAclDocument(pugi::xml_node root) {
  RETURN_IF_ERROR(CheckChildren(root, {"Owner/", "AccessControlList/"}));
  RETURN_IF_ERROR(CheckChildren(root.child("Owner"), {"ID", "DisplayName"}));
  RETURN_IF_ERROR(CheckChildren(root.child("AccessControlList"), {"*Grant/"}));
  RequestedAcl acl;
  acl.owner = TextOf(root.child("Owner"), "ID");
  for (const pugi::xml_node grant : root.child("AccessControlList").children("Grant")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    RETURN_IF_ERROR(CheckChildren(grant, {"Grantee/", "Permission"}));
    RETURN_IF_ERROR(CheckChildren(grantee, {"ID", "URI", "EmailAddress", "DisplayName", "Type"}));
    const Permission permission = iam::ParsePermission(TextOf(grant, "Permission"));
    const absl::string_view given_type = grantee.attribute("xsi:type").value();
    const size_t before = acl.entries.size();
    for (const auto& [element, type] : kGranteeTypes) {
      const std::string name = TextOf(grantee, element);
      if (name.empty()) continue;
      if (!given_type.empty() && given_type != type) {
        return MakeError(kMalformedXml,
                         absl::StrCat("a Grantee with ", element, " has the type ", type));
      }
      RETURN_IF_ERROR(AddGrant(element, name, permission, acl));
    }
    // This is how MinIO shows the owner.
    if (acl.entries.size() == before && permission == Permission::kFullControl && grantee &&
        !grant.next_sibling("Grant") && before == 0) {
      acl.canned = "private";
    } else if (acl.entries.size() != before + 1 || permission == Permission::kNone) {
      return MakeError(kMalformedXml, "a Grant needs a Grantee and a valid Permission");
    }
  }
  return acl;
}

iam::Grants CannedGrants(absl::string_view name, absl::string_view owner,
                         absl::string_view bucket_owner) {
  iam::Grants grants = iam::DefaultGrants(owner, absl::StartsWith(name, "public-read"));
  if (name == "public-read-write") {
    grants.push_back({iam::kAllUsers, Permission::kWrite});
  } else if (name == "authenticated-read") {
    grants.push_back({iam::kAuthenticatedUsers, Permission::kRead});
  } else if (name == "log-delivery-write") {
    grants.push_back({iam::kLogDelivery, Permission::kWrite});
    grants.push_back({iam::kLogDelivery, Permission::kReadAcp});
  } else if (absl::StartsWith(name, "bucket-owner-") && owner != bucket_owner) {
    grants.push_back({std::string(bucket_owner),
                      name == "bucket-owner-read" ? Permission::kRead : Permission::kFullControl});
  }
  return grants;
}

bool RequestsPublicRead(const RequestedAcl& acl) {
  return absl::StartsWith(acl.canned, "public-read") ||
         absl::c_any_of(acl.entries, [](const RequestedAcl::Entry& entry) {
           return iam::AllowsPublicRead({entry.grant});
         });
}

std::string AclDocument(absl::string_view owner, iam::Grants grants, const DisplayNames& names,
                        bool names_types) {
  // S3 specifies no order. Users get Ceph's, and the store's own account keeps the released one.
  if (owner != iam::kStoreAccount) {
    std::stable_partition(grants.begin(), grants.end(),
                          [](const iam::Grant& grant) { return grant.is_group(); });
  }
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "AccessControlPolicy");
  AddAccount(root, "Owner", owner, names(owner));
  pugi::xml_node list = root.append_child("AccessControlList");
  for (const iam::Grant& grant : grants) {
    pugi::xml_node one = list.append_child("Grant");
    if (!grant.is_group()) AddAccount(one, "Grantee", grant.grantee, names(grant.grantee));
    for (const auto& [group, uri] : kGroupUris) {
      if (grant.grantee == group) AddText(one.append_child("Grantee"), "URI", uri);
    }
    pugi::xml_node grantee = one.child("Grantee");
    grantee.append_attribute("xmlns:xsi") = "http://www.w3.org/2001/XMLSchema-instance";
    grantee.append_attribute("xsi:type") = grant.is_group() ? "Group" : "CanonicalUser";
    if (names_types) AddText(grantee, "Type", grantee.attribute("xsi:type").value());
    AddText(one, "Permission", iam::PermissionName(grant.permission));
  }
  return ToText(document);
}

void AddAccount(pugi::xml_node node, const char* element, absl::string_view account,
                absl::string_view display_name) {
  const pugi::xml_node child = node.append_child(element);
  AddText(child, "ID", account);
  AddText(child, "DisplayName", display_name);
}

iam::Ownership ParseOwnership(absl::string_view name) {
  return name == "ObjectWriter"           ? iam::Ownership::kObjectWriter
         : name == "BucketOwnerPreferred" ? iam::Ownership::kBucketOwnerPreferred
         : name == "BucketOwnerEnforced"  ? iam::Ownership::kBucketOwnerEnforced
                                          : iam::Ownership::kUnset;
}

absl::StatusOr<std::string> ParseOwnershipControls(pugi::xml_node root) {
  RETURN_IF_ERROR(CheckChildren(root, {"Rule/"}));
  RETURN_IF_ERROR(CheckChildren(root.child("Rule"), {"ObjectOwnership"}));
  std::string name = TextOf(root.child("Rule"), "ObjectOwnership");
  if (ParseOwnership(name) != iam::Ownership::kUnset) return name;
  return MakeError(
      kMalformedXml,
      "ObjectOwnership must be BucketOwnerEnforced, BucketOwnerPreferred or ObjectWriter");
}

std::string OwnershipDocument(absl::string_view name) {
  pugi::xml_document document;
  AddText(AddRoot(document, "OwnershipControls").append_child("Rule"), "ObjectOwnership", name);
  return ToText(document);
}

absl::StatusOr<iam::PublicAccessBlock> ParsePublicAccessBlock(pugi::xml_node root) {
  RETURN_IF_ERROR(CheckChildren(
      root, {"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"}));
  iam::PublicAccessBlock block;
  for (const auto& [element, setting] : kBlockSettings) {
    const std::string text = absl::AsciiStrToLower(TextOf(root, element));
    if (root.child(element) && text != "true" && text != "false")
      return MakeError(kMalformedXml, absl::StrCat(element, " must be true or false"));
    block.*setting = text == "true";
  }
  return block;
}

iam::PublicAccessBlock LoadPublicAccessBlock(absl::string_view text) {
  if (text.empty()) return {};
  const iam::PublicAccessBlock everything{true, true, true, true};
  pugi::xml_document document;
  const auto root = ParseRoot(document, text, "PublicAccessBlockConfiguration");
  return root.ok() ? ParsePublicAccessBlock(*root).value_or(everything) : everything;
}

std::string PublicAccessBlockDocument(const iam::PublicAccessBlock& block) {
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "PublicAccessBlockConfiguration");
  for (const auto& [element, setting] : kBlockSettings)
    AddText(root, element, block.*setting ? "true" : "false");
  return ToText(document);
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/acl.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr char kAllUsers[] = "http://acs.amazonaws.com/groups/global/AllUsers";

struct GrantHeader {
  absl::string_view name;
  absl::string_view permission;
};
constexpr GrantHeader kGrantHeaders[] = {
    {"x-amz-grant-read", "READ"},
    {"x-amz-grant-write", "WRITE"},
    {"x-amz-grant-read-acp", "READ_ACP"},
    {"x-amz-grant-write-acp", "WRITE_ACP"},
    {"x-amz-grant-full-control", "FULL_CONTROL"},
};

constexpr std::pair<const char*, const char*> kGranteeTypes[] = {
    {"ID", "CanonicalUser"}, {"URI", "Group"}, {"EmailAddress", "AmazonCustomerByEmail"}};

absl::Status UnsupportedGrant() {
  return MakeError(
      kNotImplemented,
      "an ACL can only grant READ to everybody; use access keys for other permissions");
}

// `type` is ID, URI or EmailAddress, in any case.
absl::Status AddGrant(absl::string_view type, absl::string_view grantee,
                      absl::string_view permission, Acl& acl) {
  if (absl::EqualsIgnoreCase(type, "id") && grantee == kOwnerId) return absl::OkStatus();
  if (!absl::EqualsIgnoreCase(type, "uri") || grantee != kAllUsers || permission != "READ") {
    return UnsupportedGrant();
  }
  acl = Acl::kPublicRead;
  return absl::OkStatus();
}

absl::StatusOr<Acl> ParseCannedAcl(absl::string_view name) {
  if (name == "public-read") return Acl::kPublicRead;
  if (name == "private" || name == "bucket-owner-read" || name == "bucket-owner-full-control") {
    return Acl::kPrivate;
  }
  if (name == "public-read-write" || name == "authenticated-read" || name == "aws-exec-read" ||
      name == "log-delivery-write") {
    return UnsupportedGrant();
  }
  return MakeError(kInvalidArgument, absl::StrCat("unknown canned ACL '", name, "'"));
}

}  // namespace

absl::StatusOr<std::optional<Acl>> ParseAclHeaders(const Request& request) {
  std::optional<Acl> acl;
  for (const GrantHeader& header : kGrantHeaders) {
    for (const absl::string_view grant :
         absl::StrSplit(request.Get(header.name), ',', absl::SkipWhitespace())) {
      auto [type, grantee] = std::pair<absl::string_view, absl::string_view>(
          absl::StrSplit(absl::StripAsciiWhitespace(grant), absl::MaxSplits('=', 1)));
      grantee = absl::StripSuffix(absl::StripPrefix(grantee, "\""), "\"");
      acl = acl.value_or(Acl::kPrivate);
      RETURN_IF_ERROR(AddGrant(type, grantee, header.permission, *acl));
    }
  }
  const absl::string_view canned = request.Get("x-amz-acl");
  if (canned.empty()) return acl;
  if (acl.has_value()) return MakeError(kInvalidRequest, "give a canned ACL or grants, not both");
  ASSIGN_OR_RETURN(acl, ParseCannedAcl(canned));
  return acl;
}

absl::StatusOr<Acl> ParseAclDocument(pugi::xml_node root) {
  RETURN_IF_ERROR(CheckChildren(root, {"Owner/", "AccessControlList/"}));
  RETURN_IF_ERROR(CheckChildren(root.child("Owner"), {"ID", "DisplayName"}));
  if (const std::string owner = TextOf(root.child("Owner"), "ID");
      !owner.empty() && owner != kOwnerId) {
    return MakeError(kAccessDenied, "an ACL cannot change the owner");
  }
  RETURN_IF_ERROR(CheckChildren(root.child("AccessControlList"), {"*Grant/"}));
  Acl acl = Acl::kPrivate;
  for (const pugi::xml_node grant : root.child("AccessControlList").children("Grant")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    RETURN_IF_ERROR(CheckChildren(grant, {"Grantee/", "Permission"}));
    RETURN_IF_ERROR(CheckChildren(grantee, {"ID", "URI", "EmailAddress", "DisplayName"}));
    const std::string permission = TextOf(grant, "Permission");
    bool named = false;
    const absl::string_view given_type = grantee.attribute("xsi:type").value();
    for (const auto& [element, type] : kGranteeTypes) {
      if (const std::string name = TextOf(grantee, element); !name.empty()) {
        if (!given_type.empty() && given_type != type) {
          return MakeError(kMalformedXml,
                           absl::StrCat("a Grantee with ", element, " has the type ", type));
        }
        RETURN_IF_ERROR(AddGrant(element, name, permission, acl));
        named = true;
      }
    }
    if (!named || absl::c_none_of(kGrantHeaders, [&](const GrantHeader& known) {
          return known.permission == permission;
        })) {
      return MakeError(kMalformedXml, "a Grant needs a Grantee and a valid Permission");
    }
  }
  return acl;
}

std::string AclDocument(Acl acl) {
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "AccessControlPolicy");
  AddOwner(root);
  pugi::xml_node list = root.append_child("AccessControlList");
  const auto grant = [&list](const char* type, const char* permission) {
    pugi::xml_node one = list.append_child("Grant");
    pugi::xml_node grantee = one.append_child("Grantee");
    grantee.append_attribute("xmlns:xsi") = "http://www.w3.org/2001/XMLSchema-instance";
    grantee.append_attribute("xsi:type") = type;
    AddText(one, "Permission", permission);
    return grantee;
  };
  const pugi::xml_node owner = grant("CanonicalUser", "FULL_CONTROL");
  AddText(owner, "ID", kOwnerId);
  AddText(owner, "DisplayName", kOwnerId);
  if (acl == Acl::kPublicRead) AddText(grant("Group", "READ"), "URI", kAllUsers);
  return ToText(document);
}

void AddOwner(pugi::xml_node node, const char* element) {
  const pugi::xml_node owner = node.append_child(element);
  AddText(owner, "ID", kOwnerId);
  AddText(owner, "DisplayName", kOwnerId);
}

}  // namespace ballast::s3

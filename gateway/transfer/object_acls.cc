// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/object_acls.h"

#include <algorithm>
#include <pugixml.hpp>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/policy/account_ids.h"
#include "gateway/transfer/setting_documents.h"

namespace ballast::s3::importer {
namespace {

constexpr char kObjectAclsNote[] = "object ACLs";
constexpr char kPublishesHeader[] = "x-amz-ballast-publishes-objects";

struct ListedAcl {
  std::string owner;
  std::set<std::pair<std::string, std::string>>
      grants;  // id or URI, and permission; not the owner's
};

ListedAcl ParseListedAcl(const std::string& document) {
  pugi::xml_document xml;
  xml.load_buffer(document.data(), document.size());
  const pugi::xml_node root = xml.document_element();
  ListedAcl acl{TextOf(root.child("Owner"), "ID"), {}};
  for (const pugi::xml_node grant : root.child("AccessControlList").children("Grant")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    std::string name = TextOf(grantee, "URI") + TextOf(grantee, "ID");
    if (name.empty()) name = TextOf(grantee, "EmailAddress");
    if (!name.empty() && name != acl.owner) acl.grants.emplace(name, TextOf(grant, "Permission"));
  }
  return acl;
}

// Empty if the store does not have the document, or does not show it to this key.
absl::StatusOr<StoreReply> ReadIfShown(Store& store, const StoreRequest& request,
                                       const char* subresource) {
  absl::StatusOr<StoreReply> reply =
      store.CallWithRetries(request.With("GET", {{subresource, ""}}));
  if (reply.ok() || absl::IsUnavailable(reply.status()) || absl::IsCancelled(reply.status()))
    return reply;
  return StoreReply();
}

// The objects of a removed user must not open to the bucket's owner.
bool KeepsOwner(const BucketJob& job, const std::string& owner) {
  return job.acls.users.contains(owner) ||
         (!job.acls.users.empty() && absl::StartsWith(owner, iam::kRemovedUserPrefix));
}

Headers GrantHeaders(const BucketJob& job, const std::string& document,
                     const char* subject = kObjectAclsNote) {
  const ListedAcl acl = ParseListedAcl(document);
  Headers headers;
  const auto add = [&](const char* type, absl::string_view name, absl::string_view permission) {
    std::string& list =
        headers["x-amz-grant-" +
                absl::StrReplaceAll(absl::AsciiStrToLower(permission), {{"_", "-"}})];
    absl::StrAppend(&list, list.empty() ? "" : ",", type, "=\"", name, "\"");
  };
  for (const auto& [name, permission] : acl.grants) {
    const bool is_public = absl::StrContains(name, "/groups/global/");
    if (is_public ? job.copies_acls : job.acls.users.contains(name)) {
      add(is_public ? "uri" : "id", name, permission);
    } else {
      job.report.AddNote(
          job.bucket, subject,
          absl::StrCat("the grant ", permission, " for ", name.substr(name.rfind('/') + 1),
                       " is not copied",
                       is_public && !job.options.object_acls ? "; see --object-acls" : ""));
    }
  }
  if (headers.empty()) return {{kAclName, kPrivate}};
  if (const Translation canned = TranslateAcl(document); canned.dropped.empty())
    return {{kAclName, canned.text}};
  add("id", KeepsOwner(job, acl.owner) ? acl.owner : std::string(iam::kStoreAccount),
      "FULL_CONTROL");
  return headers;
}

}  // namespace

bool NamesKnownUsers(const BucketJob& job, const StoreReply& acl) {
  if (job.acls.assign == nullptr || !acl.headers.contains(kPublishesHeader)) return false;
  const ListedAcl listed = ParseListedAcl(acl.body);
  return job.acls.users.contains(listed.owner) ||
         std::any_of(listed.grants.begin(), listed.grants.end(),
                     [&job](const auto& grant) { return job.acls.users.contains(grant.first); });
}

absl::Status CopyOwnerAndGrants(const BucketJob& job, const StoreReply& acl) {
  const auto put = [&job](Headers headers) {
    StoreRequest request = job.Request().With("PUT", {{"acl", ""}});
    request.headers = std::move(headers);
    return job.destination.CallWithRetries(request).status();
  };
  // Only an ACL that is set while the store owns the bucket publishes its objects.
  if (job.copies_acls && HeaderOf(acl.headers, kPublishesHeader) == "true") {
    RETURN_IF_ERROR(put({{kAclName, kPublicRead}}));
  }
  const std::string owner = ParseListedAcl(acl.body).owner;
  if (job.acls.users.contains(owner)) {
    const absl::Status assigned = job.acls.assign(owner);
    if (!absl::IsPermissionDenied(assigned)) RETURN_IF_ERROR(assigned);
    if (!assigned.ok()) job.report.AddNote(job.bucket, "owner", std::string(assigned.message()));
  }
  ++job.report.counts.settings;
  return put(GrantHeaders(job, acl.body, "ACL"));
}

absl::Status ReadAclContext(BucketJob& job) {
  if (job.source.is_on_disks()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const StoreReply versioning,
                   ReadIfShown(job.source, job.Request(), "versioning"));
  job.acls.from_ballast = versioning.headers.contains(kBucketIdHeader);
  if (!job.acls.from_ballast && !job.copies_acls && !job.options.object_acls)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const StoreReply acl, ReadIfShown(job.source, job.Request(), "acl"));
  job.acls.bucket_owner = ParseListedAcl(acl.body).owner;
  for (Store* const store : {&job.source, &job.destination}) {
    if (!store->is_source() && !job.destination_exists) continue;
    ASSIGN_OR_RETURN(const StoreReply controls,
                     ReadIfShown(*store, job.Request(), "ownershipControls"));
    job.acls.disabled |= absl::StrContains(controls.body, "BucketOwnerEnforced");
  }
  return absl::OkStatus();
}

void AskForAccess(const BucketJob& job, StoreRequest& read) {
  if (job.acls.from_ballast) read.headers[kPeerHeader] = "import";
}

absl::Status AddObjectAcl(const BucketJob& job, const StoreRequest& original,
                          const Headers& described, Headers& headers) {
  const std::string stored = HeaderOf(described, kEntriesHeader);
  const bool may_have_acl = job.acls.from_ballast
                                ? stored != absl::StrCat(kObjectOwnerName, "=", kDefaultAccess)
                                : job.options.object_acls && !job.source.is_on_disks();
  if (job.acls.disabled || (!job.copies_acls && !may_have_acl)) return absl::OkStatus();
  const absl::StatusOr<StoreReply> reply = job.source.Call(original.With("GET", {{"acl", ""}}));
  if (!job.copies_acls && absl::IsPermissionDenied(reply.status())) {
    job.report.AddNote(job.bucket, kObjectAclsNote, "the source's key may not read them");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(reply.status());
  const ListedAcl acl = ParseListedAcl(reply->body);
  const bool has_owner = acl.owner != job.acls.bucket_owner;
  if (!job.copies_acls && !has_owner && acl.grants.empty() &&
      !absl::StrContains(stored, "=private"))
    return absl::OkStatus();
  headers.merge(GrantHeaders(job, reply->body));
  if (has_owner && KeepsOwner(job, acl.owner)) {
    headers[kOwnerHeader] = acl.owner;
  } else if (has_owner) {
    job.report.AddNote(job.bucket, kObjectAclsNote,
                       absl::StrCat("the objects of ", acl.owner, " go to the bucket's owner"));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> RefreshObjectAcl(const BucketJob& job, const StoreRequest& original,
                                      const StoreRequest& copy) {
  if (job.acls.disabled ||
      !(job.copies_acls || (job.acls.from_ballast && job.options.refresh_tags)))
    return false;
  ASSIGN_OR_RETURN(const StoreReply found, ReadIfShown(job.destination, copy, "acl"));
  const ListedAcl present = ParseListedAcl(found.body);
  if (present.grants.empty()) return false;
  ASSIGN_OR_RETURN(const StoreReply source, job.source.Call(original.With("GET", {{"acl", ""}})));
  ListedAcl wanted = ParseListedAcl(source.body);
  wanted.grants.emplace(wanted.owner, "FULL_CONTROL");
  wanted.grants.emplace(iam::kStoreAccount, "FULL_CONTROL");
  if (std::includes(wanted.grants.begin(), wanted.grants.end(), present.grants.begin(),
                    present.grants.end()))
    return false;
  StoreRequest request = copy.With("PUT", {{"acl", ""}});
  request.headers = GrantHeaders(job, source.body);
  if (!job.options.dry_run) RETURN_IF_ERROR(job.destination.Call(request).status());
  return true;
}

}  // namespace ballast::s3::importer

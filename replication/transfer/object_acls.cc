// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/object_acls.h"

#include <algorithm>
#include <pugixml.hpp>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/objects/replicas.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "replication/transfer/bucket_settings.h"
#include "replication/transfer/setting_documents.h"

namespace ballast::s3::importer {
namespace {

constexpr char kObjectAclsNote[] = "object ACLs";
constexpr char kPublishesHeader[] = "x-amz-ballast-publishes-objects";

using ListedGrant = std::pair<std::string, std::string>;  // id or URI, and permission

struct ListedAcl {
  std::string owner;
  std::set<ListedGrant> grants;  // not the owner's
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

bool IsForEveryone(const ListedGrant& grant) {
  return absl::StrContains(grant.first, "/groups/global/");
}

std::string NameOfGrant(const ListedGrant& grant) {
  return absl::StrCat("the grant ", grant.second, " for ",
                      grant.first.substr(grant.first.rfind('/') + 1));
}

Headers HeadersOfAcl(const ListedAcl& acl) {
  if (acl.grants.empty()) return {{kAclName, kPrivate}};
  Headers headers;
  const auto add = [&](const ListedGrant& grant) {
    std::string& list =
        headers["x-amz-grant-" +
                absl::StrReplaceAll(absl::AsciiStrToLower(grant.second), {{"_", "-"}})];
    absl::StrAppend(&list, list.empty() ? "" : ",", IsForEveryone(grant) ? "uri" : "id", "=\"",
                    grant.first, "\"");
  };
  for (const ListedGrant& grant : acl.grants) add(grant);
  add({acl.owner, "FULL_CONTROL"});
  return headers;
}

absl::Status WriteListedAcl(const BucketJob& job, const StoreRequest& target,
                            const ListedAcl& acl) {
  if (job.options.dry_run) return absl::OkStatus();
  StoreRequest request = target.With("PUT", {{"acl", ""}});
  request.headers = HeadersOfAcl(acl);
  return job.destination.CallWithRetries(request).status();
}

ListedAcl WithoutRevoked(ListedAcl copy, const ListedAcl& source) {
  std::erase_if(copy.grants, [&](const ListedGrant& grant) {
    return !source.grants.contains(grant) && grant.first != source.owner &&
           grant.first != iam::kStoreAccount;
  });
  return copy;
}

// Notes those that cannot be copied.
ListedAcl WithSourceGrants(const BucketJob& job, ListedAcl copy, const ListedAcl& source,
                           const char* subject) {
  for (const ListedGrant& grant : source.grants) {
    if (grant.first == copy.owner || copy.grants.contains(grant)) continue;
    if (IsForEveryone(grant) ? job.copies_acls : job.acls.users.contains(grant.first)) {
      copy.grants.insert(grant);
      continue;
    }
    const bool has_remedy = IsForEveryone(grant) && !job.options.object_acls &&
                            absl::string_view(subject) == kObjectAclsNote;
    job.report.AddNote(
        job.bucket, subject,
        absl::StrCat(NameOfGrant(grant), " is not copied",
                     has_remedy ? "; run again with --object-acls --refresh-tags" : ""));
  }
  return copy;
}

Headers GrantHeaders(const BucketJob& job, const std::string& document,
                     const char* subject = kObjectAclsNote) {
  const ListedAcl source = ParseListedAcl(document);
  ListedAcl acl = WithSourceGrants(job, {}, source, subject);
  if (const Translation canned = TranslateAcl(document);
      !acl.grants.empty() && canned.dropped.empty())
    return {{kAclName, canned.text}};
  acl.owner = KeepsOwner(job, source.owner) ? source.owner : std::string(iam::kStoreAccount);
  return HeadersOfAcl(acl);
}

struct BucketAclPair {
  ListedAcl source;
  ListedAcl copy;
  bool has_source = false;
  bool shares_users = false;  // the source's ids are the names of users
  bool copy_publishes = false;
};

absl::StatusOr<BucketAclPair> ReadBucketAcls(const BucketJob& job) {
  if (!job.destination_exists) return BucketAclPair();
  ASSIGN_OR_RETURN(const StoreReply copy, ReadIfShown(job.destination, job.Request(), "acl"));
  if (copy.body.empty()) return BucketAclPair();
  ASSIGN_OR_RETURN(const StoreReply source, ReadIfShown(job.source, job.Request(), "acl"));
  return BucketAclPair{
      .source = ParseListedAcl(source.body),
      .copy = ParseListedAcl(copy.body),
      .has_source = absl::StrContains(source.body, "<AccessControlPolicy"),
      .shares_users = job.acls.assign != nullptr && source.headers.contains(kPublishesHeader),
      .copy_publishes = HeaderOf(copy.headers, kPublishesHeader) == "true"};
}

void NoteRevokedGrants(const BucketJob& job, const BucketAclPair& acls) {
  if (job.options.dry_run && job.options.force_settings && acls.has_source) return;
  const ListedAcl kept = WithoutRevoked(acls.copy, acls.source);
  for (const ListedGrant& grant : acls.copy.grants) {
    if (kept.grants.contains(grant)) continue;
    job.report.AddNote(
        job.bucket, "ACL",
        absl::StrCat(
            "only the destination has ", NameOfGrant(grant),
            acls.copy_publishes && IsForEveryone(grant)
                ? ", so objects without an ACL of their own are public"
                : "",
            acls.has_source && !job.options.force_settings ? "; --force-settings removes it" : ""));
  }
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
  // Only an ACL that is set while the store owns the bucket publishes its objects.
  if (job.copies_acls && HeaderOf(acl.headers, kPublishesHeader) == "true") {
    RETURN_IF_ERROR(WriteSetting(job, "acl", "", {{kAclName, kPublicRead}}));
  }
  const std::string owner = ParseListedAcl(acl.body).owner;
  if (job.acls.users.contains(owner)) {
    const absl::Status assigned = job.acls.assign(owner);
    if (!absl::IsPermissionDenied(assigned)) RETURN_IF_ERROR(assigned);
    if (!assigned.ok()) job.report.AddNote(job.bucket, "owner", std::string(assigned.message()));
  }
  ++job.report.counts.settings;
  return WriteSetting(job, "acl", "", GrantHeaders(job, acl.body, "ACL"));
}

absl::StatusOr<bool> RevokeBucketGrants(const BucketJob& job, bool with_owner) {
  ASSIGN_OR_RETURN(BucketAclPair acls, ReadBucketAcls(job));
  const bool reassigns = with_owner && acls.shares_users && acls.copy.owner != acls.source.owner &&
                         acls.copy.owner != iam::kStoreAccount;
  if (reassigns && !job.options.dry_run) {
    const bool is_known = job.acls.users.contains(acls.source.owner);
    RETURN_IF_ERROR(job.acls.assign(is_known ? acls.source.owner : iam::kStoreAccount));
    ASSIGN_OR_RETURN(acls, ReadBucketAcls(job));
  }
  if (reassigns) ++job.report.counts.settings;
  const ListedAcl kept = WithoutRevoked(acls.copy, acls.source);
  if (!acls.has_source || kept.grants == acls.copy.grants) return reassigns;
  RETURN_IF_ERROR(WriteListedAcl(job, job.Request(), kept));
  ++job.report.counts.settings;
  return true;
}

absl::Status ReconcileBucketAcl(const BucketJob& job, bool has_policy) {
  ASSIGN_OR_RETURN(const BucketAclPair acls, ReadBucketAcls(job));
  NoteRevokedGrants(job, acls);
  const bool copies = job.options.force_settings && has_policy;
  const char* const remedy = job.options.force_settings ? "; it waits for the source's policy"
                                                        : "; --force-settings copies it";
  ListedAcl wanted = acls.copy;
  if (const std::string& owner = acls.source.owner;
      acls.shares_users && owner != wanted.owner &&
      (owner == iam::kStoreAccount || job.acls.users.contains(owner))) {
    if (copies) {
      if (!job.options.dry_run) RETURN_IF_ERROR(job.acls.assign(owner));
      wanted.owner = owner;
      ++job.report.counts.settings;
    } else {
      job.report.AddNote(job.bucket, "owner", absl::StrCat("the source's is ", owner, remedy));
    }
  }
  for (const ListedGrant& grant : acls.source.grants) {
    if (grant.first == wanted.owner || wanted.grants.contains(grant)) continue;
    const bool is_known = acls.shares_users && job.acls.users.contains(grant.first);
    if (is_known && copies) {
      wanted.grants.insert(grant);
    } else {
      job.report.AddNote(
          job.bucket, "ACL",
          absl::StrCat(NameOfGrant(grant), " is not copied", is_known ? remedy : ""));
    }
  }
  if (wanted.grants == acls.copy.grants) return absl::OkStatus();
  RETURN_IF_ERROR(WriteListedAcl(job, job.Request(), wanted));
  ++job.report.counts.settings;
  return absl::OkStatus();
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
  if (found.body.empty() || (present.grants.empty() && !job.options.refresh_tags)) return false;
  const absl::StatusOr<StoreReply> reply = job.source.Call(original.With("GET", {{"acl", ""}}));
  if (present.grants.empty() && absl::IsPermissionDenied(reply.status())) {
    job.report.AddNote(job.bucket, kObjectAclsNote, "the source's key may not read them");
    return false;
  }
  RETURN_IF_ERROR(reply.status());
  const ListedAcl source = ParseListedAcl(reply->body);
  const ListedAcl kept = WithoutRevoked(present, source);
  const bool revokes = kept.grants != present.grants;
  if (!revokes && !job.options.refresh_tags) return false;
  const ListedAcl wanted = WithSourceGrants(job, kept, source, kObjectAclsNote);
  if (wanted.grants != kept.grants) {
    const absl::Status status = WriteListedAcl(job, copy, wanted);
    if (status.ok()) return true;
    if (!absl::IsPermissionDenied(status)) return status;
    // A refused grant must not hold back a revocation.
    job.report.AddNote(job.bucket, kObjectAclsNote, std::string(status.message()));
  }
  if (revokes) RETURN_IF_ERROR(WriteListedAcl(job, copy, kept));
  return revokes;
}

}  // namespace ballast::s3::importer

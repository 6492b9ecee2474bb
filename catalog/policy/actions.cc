// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/actions.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/policy/pattern.h"

namespace ballast::s3::iam {
namespace {

using enum Action::Scope;
using enum Permission;

// The most frequent come first.
constexpr Action kActions[] = {
    {"s3:GetObject", kObject, kRead, "s3:GetObjectVersion"},
    {"s3:PutObject", kKey, kWrite},
    {"s3:DeleteObject", kKey, kWrite, "s3:DeleteObjectVersion"},
    {"s3:ListBucket", kBucket, kRead, "s3:ListBucketVersions"},
    {"s3:GetObjectVersion", kObject, kRead},
    {"s3:DeleteObjectVersion", kKey, kWrite},
    {"s3:GetObjectAcl", kObject, kReadAcp, "s3:GetObjectVersionAcl"},
    {"s3:GetObjectVersionAcl", kObject, kReadAcp},
    {"s3:PutObjectAcl", kObject, kWriteAcp, "s3:PutObjectVersionAcl"},
    {"s3:PutObjectVersionAcl", kObject, kWriteAcp},
    {"s3:GetObjectTagging", kObject, kNone, "s3:GetObjectVersionTagging"},
    {"s3:GetObjectVersionTagging", kObject},
    {"s3:PutObjectTagging", kObject, kNone, "s3:PutObjectVersionTagging"},
    {"s3:PutObjectVersionTagging", kObject},
    {"s3:DeleteObjectTagging", kObject, kNone, "s3:DeleteObjectVersionTagging"},
    {"s3:DeleteObjectVersionTagging", kObject},
    {"s3:AbortMultipartUpload", kKey, kWrite},
    {"s3:ListMultipartUploadParts", kKey, kWrite},
    {"s3:GetObjectRetention", kKey},
    {"s3:PutObjectRetention", kKey},
    {"s3:GetObjectLegalHold", kKey},
    {"s3:PutObjectLegalHold", kKey},
    {"s3:RestoreObject", kKey},
    {"s3:BypassGovernanceRetention", kKey},
    {"s3:ReplicateObject", kKey},
    {"s3:ReplicateDelete", kKey},

    {"s3:ListBucketVersions", kBucket, kRead},
    {"s3:ListBucketMultipartUploads", kBucket, kRead},
    {"s3:GetBucketAcl", kBucket, kReadAcp},
    {"s3:PutBucketAcl", kBucket, kWriteAcp},
    {"s3:CreateBucket", kBucket},
    {"s3:DeleteBucket", kBucket},
    {"s3:GetBucketLocation", kBucket},
    {"s3:GetBucketCORS", kBucket},
    {"s3:PutBucketCORS", kBucket},
    {"s3:GetLifecycleConfiguration", kBucket},
    {"s3:PutLifecycleConfiguration", kBucket},
    {"s3:GetBucketTagging", kBucket},
    {"s3:PutBucketTagging", kBucket},
    {"s3:GetBucketVersioning", kBucket},
    {"s3:PutBucketVersioning", kBucket},
    {"s3:GetBucketObjectLockConfiguration", kBucket},
    {"s3:PutBucketObjectLockConfiguration", kBucket},
    {"s3:GetEncryptionConfiguration", kBucket},
    {"s3:PutEncryptionConfiguration", kBucket},
    {"s3:GetBucketPolicy", kBucket},
    {"s3:PutBucketPolicy", kBucket},
    {"s3:DeleteBucketPolicy", kBucket},
    {"s3:GetBucketPolicyStatus", kBucket},
    {"s3:GetBucketOwnershipControls", kBucket},
    {"s3:PutBucketOwnershipControls", kBucket},
    {"s3:GetBucketPublicAccessBlock", kBucket},
    {"s3:PutBucketPublicAccessBlock", kBucket},
    {"s3:GetAccelerateConfiguration", kBucket},
    {"s3:GetBucketLogging", kBucket},
    {"s3:GetBucketNotification", kBucket},
    {"s3:PutBucketNotification", kBucket},
    {"s3:ListenBucketNotification", kBucket},
    {"s3:GetReplicationConfiguration", kBucket},
    {"s3:PutReplicationConfiguration", kBucket},
    {"s3:GetBucketRequestPayment", kBucket},
    {"s3:GetBucketWebsite", kBucket},
    {"s3:PutBucketWebsite", kBucket},
    {"s3:DeleteBucketWebsite", kBucket},
    // Their operations require another action, but a Deny of these holds too.
    {"s3:GetObjectAttributes", kObject, kRead, "s3:GetObjectVersionAttributes"},
    {"s3:GetObjectVersionAttributes", kObject, kRead},
    {"s3:HeadBucket", kBucket, kRead},
    {"s3:DeleteBucketCors", kBucket},
    // They stand for the reads and writes that are not implemented.
    {"s3:Get*", kBucket},
    {"s3:*", kBucket},

    {"s3:ListAllMyBuckets", kService},
    {"s3:ListenNotification", kService},
    {"sts:AssumeRole", kService},
    {"sts:AssumeRoleWithLDAPIdentity", kService},
    {"sts:AssumeRoleWithWebIdentity", kService},
    {"sts:TagSession", kService},
};

// No operation requires these, but policies that were written for Amazon or MinIO name them.
constexpr absl::string_view kUnusedActions =
    "ForceDeleteBucket GetAccountPublicAccessBlock GetAnalyticsConfiguration "
    "GetIntelligentTieringConfiguration GetInventoryConfiguration GetMetricsConfiguration "
    "GetObjectTorrent GetObjectVersionForReplication GetObjectVersionTorrent "
    "InitiateReplication ListTagsForResource "
    "ObjectOwnerOverrideToBucketOwner PutAccelerateConfiguration PutAccountPublicAccessBlock "
    "PutAnalyticsConfiguration PutBucketLogging PutBucketRequestPayment "
    "PutIntelligentTieringConfiguration PutInventoryConfiguration "
    "PutMetricsConfiguration PutObjectFanOut ReplicateTags "
    "ResetBucketReplicationState TagResource UntagResource";

constexpr absl::string_view kAdminActionsOnBuckets[] = {
    "admin:AddView",        "admin:AssignBucket",    "admin:CreateSnapshot",
    "admin:ExplainAccess",  "admin:ExplainObject",   "admin:ListDeleted",
    "admin:ListSnapshots",  "admin:ListViews",       "admin:RemovePolicy",
    "admin:RemoveSnapshot", "admin:RemoveView",      "admin:Rewind",
    "admin:SetPolicy",      "admin:SetReplicas",     "admin:SetUndoWindow",
    "admin:Undelete",       "admin:SetBucketLimits", "admin:SetBucketCompression",
    "admin:DetachFork",     "admin:SetBucketClass"};

}  // namespace

bool Action::reads() const {
  return absl::StartsWith(name, "s3:Get") || absl::StartsWith(name, "s3:List") ||
         name == "s3:HeadBucket";
}

absl::string_view Action::without_version() const {
  if (!absl::StrContains(name, "Version")) return "";
  for (const Action& plain : kActions) {
    if (plain.for_version == name) return plain.name;
  }
  return "";
}

absl::string_view Action::backdates() const {
  return name == "s3:ReplicateObject"   ? "s3:PutObject"
         : name == "s3:ReplicateDelete" ? "s3:DeleteObject"
                                        : "";
}

absl::Span<const Action> Actions() { return kActions; }

const Action* FindAction(absl::string_view name, bool names_version) {
  for (const Action& action : kActions) {
    if (action.name != name && !absl::EqualsIgnoreCase(action.name, name)) continue;
    return names_version && !action.for_version.empty() ? FindAction(action.for_version) : &action;
  }
  return nullptr;
}

bool MatchesSomeAction(absl::string_view text) {
  const Pattern pattern = Pattern::Plain(text, {.wildcards = true, .ignores_case = true});
  for (const absl::string_view name : absl::StrSplit(kUnusedActions, ' ')) {
    if (pattern.Matches(absl::StrCat("s3:", name), {})) return true;
  }
  return absl::c_any_of(kActions, [&](const Action& one) { return pattern.Matches(one.name, {}); });
}

bool IsAdminActionOnBucket(absl::string_view name) {
  return absl::c_any_of(kAdminActionsOnBuckets,
                        [&](absl::string_view one) { return absl::EqualsIgnoreCase(one, name); });
}

}  // namespace ballast::s3::iam

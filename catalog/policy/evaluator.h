// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "catalog/policy/actions.h"
#include "catalog/policy/context.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "common/types/objects/rate_limits.h"

// Decides every request; docs/s3/access.md lists the rules in the order in which they apply. Pure.

namespace ballast::s3::iam {

// A named policy that a principal has.
struct AttachedPolicy {
  std::string name;
  std::string group;  // through which it has it; empty: directly
  std::shared_ptr<const Policy> policy;
};

// A user of the LDAP directory. The DNs are normalized.
struct DirectoryUser {
  std::string dn;
  std::string username;  // empty: unknown
  std::vector<std::string> groups;
};

// Who makes a request.
struct Principal {
  std::string account;  // a user or kStoreAccount; empty: anonymous
  // The limits of the access key.
  bool read_only = false;
  std::vector<std::string> buckets;  // empty: all
  // Of the user.
  bool creates_buckets = false;
  std::shared_ptr<const Policy> policy;
  // Of temporary credentials.
  bool in_session = false;
  std::shared_ptr<const Policy> session_policy;
  std::string session_id = "";
  std::map<std::string, std::string> session_tags = {};
  // Of the user or of an OpenID session.
  std::vector<AttachedPolicy> attached = {};
  std::vector<std::string> groups = {};                         // the enabled ones
  std::map<std::string, std::vector<std::string>> claims = {};  // by lower-case name, for jwt: keys
  bool manages_keys = false;
  // Only the principal's own policies give it rights, their actions and resources match as in MinIO, and
  // what it creates belongs to the store.
  bool minio_rules = false;
  // Narrows the access key, as a session's policy does.
  std::shared_ptr<const Policy> key_policy = nullptr;
  std::string account_id = "";  // see account_ids.h; empty: the same as `account`
  RateLimits limits = {};       // of the user
  std::shared_ptr<const DirectoryUser> directory = nullptr;
  bool by_password = false;         // the session is an LDAP login, and stands for the user
  std::string session_key_id = "";  // the access key that started the session, if any

  // What stored owners and grants call the account.
  const std::string& id() const { return account_id.empty() ? account : account_id; }
  bool anonymous() const { return account.empty(); }
  bool is_store() const { return account == kStoreAccount; }
  // The store's keys with a policy are the service accounts of MinIO's root user.
  bool acts_as_in_minio() const { return minio_rules || (is_store() && key_policy != nullptr); }
  // Whether the credentials have fewer rights, or a shorter life, than their account.
  bool narrowed() const {
    return read_only || !buckets.empty() || key_policy != nullptr ||
           (in_session && (!by_password || session_policy != nullptr));
  }
};

enum class Ownership { kUnset, kObjectWriter, kBucketOwnerPreferred, kBucketOwnerEnforced };

struct PublicAccessBlock {
  bool block_acls = false;
  bool ignore_acls = false;
  bool block_policy = false;
  bool restrict_policy = false;
};

struct BucketAccess {
  std::string owner;  // empty: the bucket does not exist
  Grants grants;
  bool publishes_objects = false;  // everybody may read the objects that have no ACL
  bool versioned = false;          // now or earlier
  Ownership ownership = Ownership::kUnset;
  PublicAccessBlock block;
  std::shared_ptr<const Policy> policy;
  bool promoted = false;  // replicas have the owners and grants of their source
  // Users who only share their name with a user of that source, and an id that nobody has in place of each.
  std::map<std::string, std::string> namesakes = {};
  // Users whose name or groups meant somebody else where `policy` was written.
  std::vector<std::string> policy_strangers = {};
};

struct ObjectAccess {
  std::string owner;
  Grants grants;
  bool noncurrent = false;
  std::map<std::string, std::string> tags;
};

struct AccessRequest {
  const Principal& principal;
  const Action& action;
  const BucketAccess& access;
  absl::string_view bucket = "";
  absl::string_view key = "";
  // For an action on a stored object. Null: an object of the bucket's owner without grants or tags.
  const ObjectAccess* object = nullptr;
  // The action sets the ACL or the tags of the object that the request creates, or shares an object as its
  // owner. The right to that comes from the bucket, not from the object.
  bool creates_object = false;
  // The request continues an upload, whose start satisfied the conditions on the new object.
  bool continues_upload = false;
  // Needed only if NeedsContext(). The keys of the principal and the object are added here.
  Context context = {};
  bool in_view = false;  // the caller names no version, and gets an earlier one
  std::optional<uint64_t> version_id = std::nullopt;  // that the caller names
  // Set by Evaluate: even under MinIO's rules, it takes the action's form for versions.
  bool hidden_version = false;
  // The request is about all objects of the bucket. A statement that may tell them apart then
  // applies if it is a Deny, and not if it is an Allow.
  bool every_object = false;
};

struct Decision {
  enum class Basis {
    kNothing,
    kReadOnlyKey,
    kKeyBuckets,
    kUserPolicy,
    kSessionPolicy,  // without a statement: none of them allows it
    kBucketPolicy,
    kStore,
    kEveryUser,
    kCreatesBuckets,
    kBucketOwner,
    kObjectOwner,
    kBucketGrant,
    kObjectGrant,
    kIgnoredAcls,
    kRestrictedPolicy,
    kNamedPolicy,
    kKeyPolicy,  // without a statement: none of them allows it
  };

  bool allowed = false;
  Basis basis = Basis::kNothing;
  // They point into the request's policies and ACLs.
  const Statement* statement = nullptr;
  const Grant* grant = nullptr;
  const AttachedPolicy* attached = nullptr;
  // The action that a policy would have to allow. Set by Evaluate and CheckKeyLimits.
  absl::string_view action = "";

  // Whether a statement or a limit forbids the request, so that no grant could allow it.
  bool forbidden() const;
};

bool InvolvesPolicy(const Principal& principal, const BucketAccess& access);
// Whether the decision needs AccessRequest::context.
bool NeedsContext(const Principal& principal, const BucketAccess& access);
// Whether the decision needs AccessRequest::object.
bool DependsOnObject(const Principal& principal, const Action& action, const BucketAccess& access);

// The denial, if the limits of the access key exclude the action. Evaluate includes this check.
std::optional<Decision> CheckKeyLimits(const Principal& principal, const Action& action,
                                       absl::string_view bucket);
Decision Evaluate(AccessRequest request);
// Whether the principal's policies allow an action such as "admin:CreateUser". Only a pattern that starts
// with "admin:" allows one. A key that is read-only or limited to buckets has none, and the store's own account only those
// that the policy of its key allows. An action on buckets is allowed even if a Resource limits it.
Decision EvaluateAdmin(const Principal& principal, absl::string_view action, Context context);
// The same for one bucket, or if that is empty for the whole store.
Decision EvaluateAdminOn(const Principal& principal, absl::string_view action,
                         absl::string_view bucket, Context context);

// Rules out, much faster than Evaluate, the buckets in which a principal has no right. It may pass
// others too, so it decides nothing. It disregards the owners and grants of single objects.
class BucketSieve {
 public:
  explicit BucketSieve(const Principal& principal);  // which must outlive it

  bool Passes(absl::string_view bucket, const BucketAccess& access) const;

 private:
  const Principal& principal_;
  // The beginnings of the resources that policies allow, without kArnPrefix.
  std::vector<std::string> of_user_;
  std::vector<std::string> of_key_;
};

// The account that owns a bucket which this principal creates.
absl::string_view OwnerOfNewBucket(const Principal& principal);
// The account that owns an object which this principal writes.
absl::string_view OwnerOfNewObject(const Principal& principal, const BucketAccess& access,
                                   bool gives_owner_full_control);

std::string ResourceArn(const Action& action, absl::string_view bucket, absl::string_view key);
// A short name such as "bucket_policy".
absl::string_view BasisName(Decision::Basis basis);
// The reason as a phrase. Only with `details` does it name the statement or grant.
std::string Describe(const Decision& decision, bool details);
// The reason of a denial for the caller, which says whether a Deny statement matched.
std::string DescribeDenial(const Decision& decision);

}  // namespace ballast::s3::iam

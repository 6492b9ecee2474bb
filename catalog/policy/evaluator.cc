// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/evaluator.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/policy/clients.h"
#include "catalog/policy/pattern.h"
#include "common/types/limits.h"

namespace ballast::s3::iam {
namespace {

// Whether a policy of the principal or the bucket has the trait.
bool AnyPolicy(const Principal& principal, const BucketAccess& access, bool Policy::*trait) {
  const auto has = [trait](const std::shared_ptr<const Policy>& policy) {
    return policy != nullptr && (*policy).*trait;
  };
  return has(access.policy) || has(principal.policy) || has(principal.session_policy) ||
         has(principal.key_policy) ||
         absl::c_any_of(principal.attached,
                        [&](const AttachedPolicy& one) { return has(one.policy); });
}

void AddDirectoryKeys(const Principal& principal, const BucketAccess& access, Context& context) {
  const DirectoryUser& user = *principal.directory;
  context["aws:userid"] = context["ldap:user"] = {user.dn};
  if (!user.username.empty()) {
    context["ldap:username"] = {user.username};
    if (user.username != kStoreAccount) context["aws:username"] = {user.username};
  }
  // There can be hundreds.
  if (!user.groups.empty() && AnyPolicy(principal, access, &Policy::names_groups))
    context["aws:groups"] = context["ldap:groups"] = user.groups;
}

// Adds the condition keys that describe the caller.
void AddPrincipalKeys(const Principal& principal, const BucketAccess& access, Context& context) {
  context["aws:principaltype"] = {principal.anonymous()  ? "Anonymous"
                                  : principal.in_session ? "AssumedRole"
                                  : principal.is_store() ? "Account"
                                                         : "User"};
  context["aws:userid"] = {principal.anonymous() ? "anonymous" : principal.account};
  context["aws:principalaccount"] = context["aws:userid"];
  if (principal.anonymous()) return;
  context["aws:username"] = {principal.account};
  context["aws:principalarn"] = {ArnOfAccount(principal.account)};
  AddTagKeys(kPrincipalTagPrefix, principal.session_tags, context);
  if (!principal.groups.empty()) context["aws:groups"] = principal.groups;
  if (principal.directory != nullptr) AddDirectoryKeys(principal, access, context);
  for (const auto& [name, values] : principal.claims) {
    if (!values.empty()) context[absl::StrCat(kClaimPrefix, name)] = values;
  }
}

using Basis = Decision::Basis;

bool NamesPrincipal(const Statement& statement, const Principal& principal) {
  const bool named = absl::c_any_of(statement.principals, [&](const std::string& name) {
    return name == "*" || name == principal.account ||
           (principal.in_session && name == ArnOfSession(principal.account, principal.session_id));
  });
  return named != statement.not_principal;
}

bool MatchesAny(const std::vector<Pattern>& patterns, absl::string_view text,
                const Context& context) {
  return absl::c_any_of(patterns, [&](const Pattern& one) { return one.Matches(text, context); });
}

// A Deny also covers the action's form for versions. An Allow covers backdating only through a
// pattern that singles it out, which "s3:*" does not. In MinIO, an Allow covers the form for versions too,
// s3:GetObjectVersion covers s3:GetObject, and only s3:DeleteObject allows deleting a version.
bool CoversAction(const Statement& statement, const AccessRequest& request, bool as_minio) {
  const Action& action = request.action;
  const auto covers = [&](absl::string_view name) {
    return MatchesAny(statement.actions, name, request.context) != statement.not_action;
  };
  if (as_minio && !statement.not_action) {
    if (action.name == "s3:GetObject" && covers(action.for_version)) return true;
    if (action.name == "s3:DeleteObjectVersion" && statement.allows)
      return covers(action.without_version()) && (!request.hidden_version || covers(action.name));
  }
  if (!statement.allows || (as_minio && !statement.not_action && action.backdates().empty() &&
                            !request.hidden_version)) {
    const absl::string_view plain = action.without_version();
    return covers(action.name) || (!plain.empty() && covers(plain));
  }
  const absl::string_view ordinary = action.backdates();
  if (ordinary.empty()) return covers(action.name);
  return !statement.not_action && absl::c_any_of(statement.actions, [&](const Pattern& one) {
    return one.Matches(action.name, request.context) && !one.Matches(ordinary, request.context);
  });
}

// In MinIO, aws:groups has the groups of an OpenID token. Here they count only for a Deny, so that
// a provider cannot claim a group of the store.
bool HoldsForTokenGroups(const Condition& condition, const AccessRequest& request) {
  if (condition.key() != "aws:groups") return false;
  const auto groups = request.principal.claims.find("groups");
  if (groups == request.principal.claims.end()) return false;
  size_t copied_bytes = 0;
  for (const auto& [key, values] : request.context) {
    for (const std::string& value : values) copied_bytes += key.size() + value.size();
  }
  if (!DecisionBudget::Spend(copied_bytes)) return false;
  Context context = request.context;
  std::vector<std::string>& all = context["aws:groups"];
  all.insert(all.end(), groups->second.begin(), groups->second.end());
  return condition.Holds(context);
}

bool TellsObjectsApart(absl::string_view key) {
  return absl::StartsWith(key, kExistingTagPrefix) || key == "s3:versionid" || key == "s3:prefix" ||
         key == "s3:delimiter" || key == "s3:max-keys";
}

bool ConditionsHold(const Statement& statement, const AccessRequest& request, bool as_minio) {
  const bool from_minio = as_minio || statement.from_minio;
  return absl::c_all_of(statement.conditions, [&](const Condition& condition) {
    if (request.continues_upload && DescribesNewObject(condition.key())) return statement.allows;
    if (request.every_object && TellsObjectsApart(condition.key())) return !statement.allows;
    if (from_minio && condition.key() == "s3:locationconstraint" &&
        request.action.name != "s3:CreateBucket") {  // MinIO has no such key then
      if (condition.Holds({}, statement.allows, from_minio) != statement.allows)
        return !statement.allows;
    }
    return condition.Holds(request.context, statement.allows, from_minio) ||
           (!statement.allows && HoldsForTokenGroups(condition, request));
  });
}

// Whether one of the statement's patterns matches all objects of the bucket, or may match any.
bool NamesObjects(const Statement& statement, const AccessRequest& request, bool all) {
  const std::string start = absl::StrCat(kArnPrefix, request.bucket, "/");
  return absl::c_any_of(statement.resources, [&](const Pattern& one) {
    // Only a wildcard matches these bytes, which are no UTF-8.
    if (all) {
      return one.Matches(start, request.context) &&
             one.Matches(start + std::string(kKeyBytesMax, '\xff'), request.context);
    }
    const std::string beginning = one.Beginning(request.context);
    return beginning.starts_with(start) || (!one.IsFixed() && start.starts_with(beginning));
  });
}

// In MinIO, BUCKET/* also names the bucket.
// Computes `arn` if it is empty.
bool CoversResource(const Statement& statement, const AccessRequest& request, std::string& arn,
                    bool as_minio) {
  const Action::Scope scope = request.action.scope;
  if (request.every_object && (scope == Action::Scope::kObject || scope == Action::Scope::kKey)) {
    return NamesObjects(statement, request, statement.allows != statement.not_resource) !=
           statement.not_resource;
  }
  if (arn.empty()) arn = ResourceArn(request.action, request.bucket, request.key);
  const bool matches = MatchesAny(statement.resources, arn, request.context) ||
                       (as_minio && request.action.scope == Action::Scope::kBucket &&
                        MatchesAny(statement.resources, arn + "/", request.context));
  return matches != statement.not_resource;
}

// Only "*" matches the empty name, which stands for the whole store. MinIO ignores the resource of its own
// actions, and the parser has judged that of a kms: action.
bool CoversAdminBucket(const Statement& statement, const AccessRequest& request) {
  if (!statement.admin_buckets.has_value()) return true;
  const absl::string_view action = request.action.name;
  if (request.action.scope != Action::Scope::kBucket &&
      (request.principal.minio_rules || IsAdminActionOnBucket(action) ||
       absl::StartsWith(action, kKmsActionPrefix))) {
    return true;
  }
  if (request.bucket.empty())
    return !statement.not_resource && MatchesAny(*statement.admin_buckets, "", {});
  return MatchesAny(*statement.admin_buckets, request.bucket, request.context) !=
         statement.not_resource;
}

// A Deny that names the action holds whatever its Resource is. One of "*" must cover the store or the bucket.
bool CoversAdminRequest(const Statement& statement, const AccessRequest& request) {
  if (MatchesAny(statement.admin_actions, request.action.name, request.context))
    return !statement.allows || CoversAdminBucket(statement, request);
  if (statement.allows || !CoversAction(statement, request, /*as_minio=*/false)) return false;
  std::string store = absl::StrCat(kArnPrefix, "*");
  std::string bucket;
  return CoversResource(statement, request, store, /*as_minio=*/false) ||
         (!request.bucket.empty() && CoversResource(statement, request, bucket, /*as_minio=*/true));
}

// MinIO ignores the Resource of a statement about STS.
bool DeniesLogin(const Statement& statement, const AccessRequest& request) {
  return !statement.allows && !statement.not_action &&
         absl::StartsWith(request.action.name, "sts:AssumeRoleWith") &&
         absl::c_any_of(statement.actions, [&](const Pattern& one) {
           return one.Matches(request.action.name, {}) && !one.Matches("s3:GetObject", {});
         });
}

bool Applies(const Statement& statement, const AccessRequest& request, std::string& arn,
             bool as_minio) {
  if (!NamesPrincipal(statement, request.principal)) return false;
  if (IsAdminAction(request.action.name))
    return CoversAdminRequest(statement, request) && ConditionsHold(statement, request, as_minio);
  if (DeniesLogin(statement, request)) return ConditionsHold(statement, request, as_minio);
  return CoversAction(statement, request, as_minio) &&
         CoversResource(statement, request, arn, as_minio) &&
         ConditionsHold(statement, request, as_minio);
}

// The first statements of each effect that apply.
struct Verdict {
  const Statement* deny = nullptr;
  const Statement* allow = nullptr;
};

// Stands for a policy whose evaluation exceeds the budget.
const Statement& ExcessOfWork() {
  static const auto* const kDenial = [] {
    auto* const denial = new Statement();
    denial->sid = "takes too much work for a request with such long values or so many addresses";
    return denial;
  }();
  return *kDenial;
}

Verdict Judge(const Policy* policy, const AccessRequest& request, bool as_minio) {
  Verdict verdict;
  if (policy == nullptr) return verdict;
  std::string arn;
  for (const Statement& statement : policy->statements) {
    const Statement*& first = statement.allows ? verdict.allow : verdict.deny;
    if (first == nullptr && Applies(statement, request, arn, as_minio)) first = &statement;
    if (DecisionBudget::StepsLeft() < 0) return {.deny = &ExcessOfWork()};
  }
  return verdict;
}

// What the user's own policy and the named ones say. The basis is kNothing if no statement applies.
Decision JudgeIdentity(const AccessRequest& request) {
  const Principal& principal = request.principal;
  const Verdict own = Judge(principal.policy.get(), request, principal.minio_rules);
  if (own.deny != nullptr) return {false, Basis::kUserPolicy, own.deny};
  Decision decision;
  if (own.allow != nullptr) decision = {true, Basis::kUserPolicy, own.allow};
  for (const AttachedPolicy& attached : principal.attached) {
    const Verdict named = Judge(attached.policy.get(), request, principal.minio_rules);
    if (named.deny != nullptr) return {false, Basis::kNamedPolicy, named.deny, nullptr, &attached};
    if (named.allow != nullptr && !decision.allowed)
      decision = {true, Basis::kNamedPolicy, named.allow, nullptr, &attached};
  }
  return decision;
}

// The denial, unless the policies of the key and of the session both allow the request.
std::optional<Decision> CheckNarrowingPolicies(const AccessRequest& request) {
  const Principal& principal = request.principal;
  const Verdict key = Judge(principal.key_policy.get(), request, principal.acts_as_in_minio());
  if (principal.key_policy != nullptr && (key.deny != nullptr || key.allow == nullptr))
    return Decision{false, Basis::kKeyPolicy, key.deny};
  const Verdict session = Judge(principal.session_policy.get(), request, principal.minio_rules);
  if (principal.session_policy != nullptr && (session.deny != nullptr || session.allow == nullptr))
    return Decision{false, Basis::kSessionPolicy, session.deny};
  return std::nullopt;
}

// MinIO requires the right to the bucket's policy for any ACL, so "s3:*" on a prefix publishes nothing.
Decision JudgeAclAsMinio(const AccessRequest& request) {
  const Action& action =
      *FindAction(request.action.reads() ? "s3:GetBucketPolicy" : "s3:PutBucketPolicy");
  AccessRequest of_policy{request.principal, action, request.access, request.bucket};
  of_policy.context = request.context;
  Decision decision = CheckNarrowingPolicies(of_policy).value_or(
      request.principal.is_store() ? Decision{true, Basis::kStore} : JudgeIdentity(of_policy));
  decision.action = action.name;
  return decision;
}

// Otherwise a Deny could lock everybody out for good.
bool RepairsPolicy(const AccessRequest& request) {
  const absl::string_view action = request.action.name;
  return (request.principal.is_store() || request.principal.id() == request.access.owner) &&
         (action == "s3:GetBucketPolicy" || action == "s3:PutBucketPolicy" ||
          action == "s3:DeleteBucketPolicy");
}

// Owning an object is no right to tag it: tags decide the bucket's policy and lifecycle rules.
bool ActsAsWriter(const AccessRequest& request) {
  const Action& action = request.action;
  return request.creates_object ||
         (action.scope == Action::Scope::kObject && action.permission == Permission::kNone &&
          !action.reads() && request.object != nullptr &&
          request.object->owner == request.principal.id());
}

Basis InherentRight(const AccessRequest& request) {
  const Principal& principal = request.principal;
  const Action& action = request.action;
  if (principal.anonymous()) return Basis::kNothing;
  if (!action.backdates().empty() && (!principal.is_store() || !principal.buckets.empty()))
    return Basis::kNothing;
  if (principal.is_store()) return Basis::kStore;
  // Tags can satisfy conditions that the user does not.
  if (action.name == "sts:TagSession") return Basis::kNothing;
  if (principal.minio_rules)
    return action.name == "sts:AssumeRole" ? Basis::kEveryUser : Basis::kNothing;
  if (action.scope == Action::Scope::kService) return Basis::kEveryUser;
  if (action.name == "s3:CreateBucket")
    return principal.creates_buckets ? Basis::kCreatesBuckets : Basis::kNothing;
  if (action.scope == Action::Scope::kObject && request.object != nullptr &&
      !ActsAsWriter(request)) {
    if (principal.id() == request.object->owner) return Basis::kObjectOwner;
    // The content and the ACL of another account's object are closed to the bucket's owner.
    if (action.permission != Permission::kNone) return Basis::kNothing;
  }
  return principal.id() == request.access.owner ? Basis::kBucketOwner : Basis::kNothing;
}

// What a grant's permission would cover, but must not reach.
bool IsWithheld(const Grant& grant, const AccessRequest& request) {
  const absl::string_view action = request.action.name;
  if (action == "s3:DeleteObjectVersion") return request.access.versioned;
  if (!grant.is_public()) return false;
  if (action == "s3:ListBucketVersions") return request.access.versioned;
  if (action == "s3:ListBucketMultipartUploads") return request.access.publishes_objects;
  return request.object != nullptr && request.object->noncurrent;
}

Decision JudgeGrants(const AccessRequest& request) {
  const bool as_writer = ActsAsWriter(request);
  const bool on_object = request.action.scope == Action::Scope::kObject && !as_writer;
  const Permission needed = as_writer ? Permission::kWrite : request.action.permission;
  Decision decision;
  if (needed == Permission::kNone || (on_object && request.object == nullptr) ||
      request.access.ownership == Ownership::kBucketOwnerEnforced) {
    return decision;
  }
  const Principal& principal = request.principal;
  for (const Grant& grant : on_object ? request.object->grants : request.access.grants) {
    const bool named = grant.grantee == kAllUsers || grant.grantee == principal.id() ||
                       (grant.grantee == kAuthenticatedUsers && !principal.anonymous());
    if (!named || (grant.permission != needed && grant.permission != Permission::kFullControl) ||
        IsWithheld(grant, request)) {
      continue;
    }
    if (grant.is_public() && request.access.block.ignore_acls) {
      decision = {false, Basis::kIgnoredAcls, nullptr, &grant};
      continue;
    }
    decision = {true, on_object ? Basis::kObjectGrant : Basis::kBucketGrant, nullptr, &grant};
    if (!grant.is_public()) break;
  }
  return decision;
}

Decision JudgeAdmin(const Principal& principal, const Action& action, absl::string_view bucket,
                    Context context) {
  if (principal.read_only) return {false, Basis::kReadOnlyKey};
  if (!principal.buckets.empty()) return {false, Basis::kKeyBuckets};
  if (!IsAdminAction(action.name)) return {};
  const BucketAccess no_bucket;
  AccessRequest request{principal, action, no_bucket, bucket};
  request.context = std::move(context);
  AddPrincipalKeys(principal, request.access, request.context);
  return DecideForAllClients(request, [&] {
    const Decision identity = JudgeIdentity(request);
    if (identity.forbidden()) return identity;
    if (const auto denial = CheckNarrowingPolicies(request)) return *denial;
    return principal.is_store() && principal.key_policy != nullptr ? Decision{true, Basis::kStore}
                                                                   : identity;
  });
}

// Whether a caller under MinIO's rules may do this to the request's key.
bool MayAlso(const AccessRequest& request, absl::string_view action) {
  AccessRequest other{request.principal, *FindAction(action), request.access, request.bucket,
                      request.key};
  other.context = request.context;
  other.every_object = request.every_object;
  other.context["s3:prefix"] = {std::string(request.key)};
  return !CheckNarrowingPolicies(other).has_value() &&
         Judge(other.access.policy.get(), other, /*as_minio=*/false).deny == nullptr &&
         (other.principal.is_store() || JudgeIdentity(other).allowed);
}

// In MinIO a plain action reaches every version whose id the caller knows, but ids are random. Ours can
// be guessed. This tells whether the caller could not have found out the id there.
bool ReachesHiddenVersion(const AccessRequest& request) {
  const bool has_id = request.version_id.value_or(0) != 0;
  bool is_hidden = false;
  if (request.action.scope == Action::Scope::kObject) {
    is_hidden =
        request.in_view || (has_id && request.object != nullptr && request.object->noncurrent);
  } else if (has_id && request.action.name == "s3:DeleteObjectVersion") {
    // A reader learns each id in turn by deleting the current version.
    is_hidden = !MayAlso(request, "s3:GetObject");
  }
  return is_hidden && !MayAlso(request, "s3:ListBucketVersions");
}

// A stranger gets only what the policy also gives to a user of another name and without groups.
Verdict JudgeBucketPolicy(const AccessRequest& request) {
  const Policy* const policy = request.access.policy.get();
  Verdict verdict = Judge(policy, request, /*as_minio=*/false);
  if (!absl::c_linear_search(request.access.policy_strangers, request.principal.account))
    return verdict;
  Principal renamed = request.principal;
  renamed.account = absl::StrCat(kRemovedUserPrefix, renamed.account);
  AccessRequest other = request;
  AddPrincipalKeys(renamed, other.access, other.context);
  other.context.erase("aws:groups");
  const Verdict for_others = Judge(policy, other, /*as_minio=*/false);
  if (verdict.deny == nullptr) verdict.deny = for_others.deny;
  if (for_others.allow == nullptr) verdict.allow = nullptr;
  return verdict;
}

Decision JudgeRequest(const AccessRequest& request) {
  const Principal& principal = request.principal;
  const BucketAccess& access = request.access;
  const Decision identity = JudgeIdentity(request);
  if (identity.forbidden()) return identity;
  const Verdict bucket = JudgeBucketPolicy(request);
  if (bucket.deny != nullptr && !RepairsPolicy(request))
    return {false, Basis::kBucketPolicy, bucket.deny};
  if (const auto denial = CheckNarrowingPolicies(request)) return *denial;

  if (principal.acts_as_in_minio() && absl::EndsWith(request.action.name, "Acl"))
    return JudgeAclAsMinio(request);
  if (const Basis right = InherentRight(request); right != Basis::kNothing) return {true, right};
  if (identity.allowed || principal.minio_rules) return identity;
  const Decision granted = JudgeGrants(request);
  if (bucket.allow == nullptr) return granted;
  if (!access.block.restrict_policy || !access.policy->is_public)
    return {true, Basis::kBucketPolicy, bucket.allow};
  return granted.allowed ? granted : Decision{false, Basis::kRestrictedPolicy, bucket.allow};
}

struct BasisText {
  absl::string_view name;
  absl::string_view phrase;
};
// In the order of Basis.
constexpr BasisText kBasisTexts[] = {
    {"none", "no policy, ownership or grant allows it"},
    {"read_only_key", "the access key is read-only"},
    {"key_buckets", "the access key is restricted to other buckets"},
    {"user_policy", "the user's policy"},
    {"session_policy", "the session's policy"},
    {"bucket_policy", "the bucket's policy"},
    {"store_key", "the access key belongs to the store's own account"},
    {"every_user", "every user may do this"},
    {"creates_buckets", "the user may create buckets"},
    {"bucket_owner", "the user owns the bucket"},
    {"object_owner", "the user owns the object"},
    {"bucket_acl", "the bucket's ACL"},
    {"object_acl", "the object's ACL"},
    {"ignore_public_acls", "IgnorePublicAcls disables the public ACL"},
    {"restrict_public_buckets", "RestrictPublicBuckets disables the bucket's public policy"},
    {"named_policy", "a named policy"},
    {"key_policy", "the access key's policy"},
};

}  // namespace

bool Decision::forbidden() const {
  return !allowed && basis != Basis::kNothing && basis != Basis::kIgnoredAcls &&
         basis != Basis::kRestrictedPolicy;
}

bool InvolvesPolicy(const Principal& principal, const BucketAccess& access) {
  return access.policy != nullptr || principal.policy != nullptr ||
         principal.session_policy != nullptr || principal.key_policy != nullptr ||
         !principal.attached.empty();
}

bool NeedsContext(const Principal& principal, const BucketAccess& access) {
  return AnyPolicy(principal, access, &Policy::needs_context);
}

bool DependsOnObject(const Principal& principal, const Action& action, const BucketAccess& access) {
  return action.scope == Action::Scope::kObject &&
         (!principal.is_store() || InvolvesPolicy(principal, access));
}

std::optional<Decision> CheckKeyLimits(const Principal& principal, const Action& action,
                                       absl::string_view bucket) {
  // A listing of buckets is filtered, and a session inherits the limits.
  if (action.scope == Action::Scope::kService) return std::nullopt;
  if (principal.read_only && !action.reads()) {
    return Decision{.basis = Basis::kReadOnlyKey, .action = action.name};
  }
  if (!principal.buckets.empty() && !absl::c_linear_search(principal.buckets, bucket))
    return Decision{.basis = Basis::kKeyBuckets, .action = action.name};
  return std::nullopt;
}

Decision Evaluate(AccessRequest request) {
  const Principal& principal = request.principal;
  const BucketAccess& access = request.access;
  if (const auto denial = CheckKeyLimits(principal, request.action, request.bucket)) return *denial;
  if (NeedsContext(principal, access)) {
    AddPrincipalKeys(principal, request.access, request.context);
    if (!access.owner.empty()) {
      request.context["s3:resourceaccount"] = {std::string(NameOfAccount(access.owner))};
      request.context["aws:resourceaccount"] = {std::string(NameOfAccount(access.owner))};
    }
    if (request.object != nullptr)
      AddTagKeys(kExistingTagPrefix, request.object->tags, request.context);
  }
  Decision decision = DecideForAllClients(request, [&] {
    request.hidden_version = principal.acts_as_in_minio() && ReachesHiddenVersion(request);
    return JudgeRequest(request);
  });
  if (decision.action.empty()) decision.action = request.action.name;
  // See CoversAction.
  if (principal.acts_as_in_minio() && decision.action == "s3:DeleteObjectVersion" &&
      !request.hidden_version && decision.statement == nullptr) {
    decision.action = request.action.without_version();
  }
  return decision;
}

Decision EvaluateAdmin(const Principal& principal, absl::string_view action, Context context) {
  return JudgeAdmin(principal, {action, Action::Scope::kService}, "", std::move(context));
}

Decision EvaluateAdminOn(const Principal& principal, absl::string_view action,
                         absl::string_view bucket, Context context) {
  if (!IsAdminActionOnBucket(action)) return EvaluateAdmin(principal, action, std::move(context));
  return JudgeAdmin(principal, {action, Action::Scope::kBucket}, bucket, std::move(context));
}

BucketSieve::BucketSieve(const Principal& principal) : principal_(principal) {
  Context context;
  AddPrincipalKeys(principal, BucketAccess(), context);
  const auto add = [&](const Policy* policy, std::vector<std::string>& beginnings) {
    if (policy == nullptr) return;
    for (const Statement& statement : policy->statements) {
      if (!statement.allows) continue;
      if (statement.not_resource) beginnings.emplace_back();
      for (const Pattern& resource : statement.resources) {
        const std::string beginning = resource.Beginning(context);
        beginnings.push_back(beginning.substr(std::min(beginning.size(), kArnPrefix.size())));
      }
    }
  };
  add(principal.policy.get(), of_user_);
  for (const AttachedPolicy& attached : principal.attached) add(attached.policy.get(), of_user_);
  add(principal.key_policy.get(), of_key_);
}

bool BucketSieve::Passes(absl::string_view bucket, const BucketAccess& access) const {
  const auto is_in_bucket = [bucket](absl::string_view beginning) {
    return absl::StartsWith(bucket, beginning) ||
           (absl::ConsumePrefix(&beginning, bucket) && beginning.front() == '/');
  };
  if ((!principal_.buckets.empty() && !absl::c_linear_search(principal_.buckets, bucket)) ||
      (principal_.key_policy != nullptr && absl::c_none_of(of_key_, is_in_bucket))) {
    return false;
  }
  const auto is_granted = [this](const Grant& grant) {
    return grant.is_public() || grant.grantee == principal_.id();
  };
  const auto allows_principal = [this](const Statement& statement) {
    return statement.allows && NamesPrincipal(statement, principal_);
  };
  return principal_.is_store() || principal_.id() == access.owner || access.publishes_objects ||
         absl::c_any_of(of_user_, is_in_bucket) || absl::c_any_of(access.grants, is_granted) ||
         (access.policy != nullptr && absl::c_any_of(access.policy->statements, allows_principal));
}

absl::string_view OwnerOfNewBucket(const Principal& principal) {
  return principal.minio_rules ? absl::string_view(kStoreAccount) : principal.id();
}

absl::string_view OwnerOfNewObject(const Principal& principal, const BucketAccess& access,
                                   bool gives_owner_full_control) {
  // In the store's buckets, users act for the store, as IAM users do for their account.
  const bool writer_owns =
      access.ownership == Ownership::kObjectWriter ||
      (access.ownership == Ownership::kUnset && access.owner != kStoreAccount) ||
      (access.ownership == Ownership::kBucketOwnerPreferred && !gives_owner_full_control);
  return writer_owns && !principal.anonymous() && !principal.is_store() && !principal.minio_rules
             ? principal.id()
             : access.owner;
}

std::string ResourceArn(const Action& action, absl::string_view bucket, absl::string_view key) {
  if (action.scope == Action::Scope::kService) return absl::StrCat(kArnPrefix, "*");
  if (action.scope == Action::Scope::kBucket) return absl::StrCat(kArnPrefix, bucket);
  return absl::StrCat(kArnPrefix, bucket, "/", key);
}

// The wording of the evaluator's decisions.

absl::string_view BasisName(Basis basis) { return kBasisTexts[static_cast<size_t>(basis)].name; }

std::string Describe(const Decision& decision, bool details) {
  std::string text(kBasisTexts[static_cast<size_t>(decision.basis)].phrase);
  const Statement* const statement = decision.statement;
  if (decision.attached != nullptr && decision.attached->name.empty()) {
    return details ? absl::StrCat("the user's group '", decision.attached->group, "' is disabled")
                   : "a group of the user is disabled";
  }
  if (details && decision.attached != nullptr) {
    const AttachedPolicy& attached = *decision.attached;
    text = absl::StrCat("policy '", attached.name, "'");
    if (!attached.group.empty()) absl::StrAppend(&text, " of group '", attached.group, "'");
  }
  if ((decision.basis == Basis::kSessionPolicy || decision.basis == Basis::kKeyPolicy) &&
      statement == nullptr)
    return text + " does not allow it";
  if (statement != nullptr && statement->number == 0)
    return absl::StrCat(text, " ", statement->sid.empty() ? "cannot be read" : statement->sid);
  if (statement != nullptr && decision.basis != Basis::kRestrictedPolicy)
    text += decision.allowed ? " allows it" : " denies it";
  if (details && statement != nullptr) {
    absl::StrAppend(&text, " in statement ", statement->number);
    if (!statement->sid.empty()) absl::StrAppend(&text, " (", statement->sid, ")");
  }
  if (const Grant* const grant = decision.grant; details && grant != nullptr) {
    absl::StrAppend(&text, decision.allowed ? " grants " : " that grants ",
                    PermissionName(grant->permission), " to ",
                    NameOfAccount(grant->grantee).substr(grant->is_group() ? 1 : 0));
  }
  return text;
}

std::string DescribeDenial(const Decision& decision) {
  // A disabled group and an unreadable policy act as a Deny that nobody wrote.
  const bool is_explicit = decision.statement != nullptr && !decision.statement->allows &&
                           decision.statement->number != 0 &&
                           (decision.attached == nullptr || !decision.attached->name.empty());
  return absl::StrCat(Describe(decision, /*details=*/false), is_explicit ? " (explicit Deny)" : "");
}

}  // namespace ballast::s3::iam

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/policy/context.h"
#include "catalog/policy/pattern.h"
#include "common/base/ip_network.h"

namespace ballast::s3::iam {

struct ConditionOperator;

using Network = IpNetwork;

// Whether the public addresses in these networks are more than those of one /8 (IPv6: /32).
bool IsPublicRange(std::vector<Network> networks);

// One operator applied to one key, as in {"StringLike": {"s3:prefix": ["a/*", "b/*"]}}. Pure.
//
// One of the values must match, or none under a negated operator. A missing key makes the condition
// false, except under a negated operator, ...IfExists and ForAllValues.
class Condition {
 public:
  // INVALID_ARGUMENT for an unknown operator or key, or a value of the wrong type.
  static absl::StatusOr<Condition> Parse(absl::string_view operator_name, absl::string_view key,
                                         const std::vector<std::string>& values, bool variables);

  bool Holds(const Context& context) const;
  // The same in a statement with this effect. Tags that differ only in case cannot outvote each other:
  // an Allow needs all of them to fit, and a Deny one. With `from_minio`, an Allow must also hold as
  // MinIO reads it, and a Deny holds in either reading.
  bool Holds(const Context& context, bool allows, bool from_minio = false) const;
  // Whether only particular callers or networks can satisfy it.
  bool RestrictsCaller() const;
  const std::string& key() const { return key_; }
  const std::vector<Network>& networks() const { return networks_; }

 private:
  enum class Quantifier { kNone, kAny, kAll };

  absl::Status AddValue(const std::string& value, bool variables);
  bool HoldsFor(Quantifier quantifier, const Context& context) const;
  bool HoldsInMinio(const Context& context, bool allows) const;
  bool MatchesOne(const std::string& given, const Context& context) const;

  const ConditionOperator* operator_ = nullptr;
  Quantifier quantifier_ = Quantifier::kNone;
  bool if_exists_ = false;
  std::string key_;
  // The operator's type selects one of them.
  std::vector<Pattern> patterns_;
  std::vector<double> numbers_;  // dates in Unix seconds
  std::vector<Network> networks_;
};

// Policy documents in the language of IAM. Pure.

inline constexpr size_t kPolicyBytesMax = 20 * 1024;
inline constexpr absl::string_view kArnPrefix = "arn:aws:s3:::";
inline constexpr absl::string_view kAdminPrefix = "admin:";
inline constexpr absl::string_view kKmsActionPrefix = "kms:";

// Whether it starts with either prefix.
bool IsAdminAction(absl::string_view action);

struct Statement {
  size_t number = 0;  // from 1; 0 stands for a policy that cannot be read or evaluated
  std::string sid;
  bool allows = false;
  std::vector<std::string> principals;  // accounts, or "*"
  std::vector<Pattern> actions;
  std::vector<Pattern> admin_actions;  // those of `actions` that start with "admin:" or "kms:"
  std::vector<Pattern> resources;      // empty if all actions are of admin: or kms:
  bool not_principal = false;
  bool not_action = false;
  bool not_resource = false;
  std::vector<Condition> conditions;
  bool from_minio = false;  // of a bucket's policy that was written for MinIO
  // For admin_actions: the buckets that Resource covers whole, or NotResource in part. Absent without either.
  std::optional<std::vector<Pattern>> admin_buckets = std::nullopt;

  // Whether it allows something to callers that it does not name.
  bool IsPublic() const;
};

struct Policy {
  std::vector<Statement> statements;
  bool is_public = false;      // some statement IsPublic(), or their networks together are
  bool needs_context = false;  // it has conditions or variables
  std::string text;
  bool names_groups = false;  // it may use aws:groups or ldap:groups
};

// The policy of `bucket`, whose statements name principals, or without one that of a user or session.
// INVALID_ARGUMENT, with the statement's number, for anything that is not understood, and for a Deny
// with an action that it can never match.
absl::StatusOr<Policy> ParsePolicy(absl::string_view text, absl::string_view bucket = "");

// The same for a stored text, which may have such a Deny. Null if it is empty. A text that cannot be parsed
// denies everything.
std::shared_ptr<const Policy> LoadPolicy(absl::string_view text, absl::string_view bucket = "");

// The policy within what `aws s3api`, `aws iam` or `mc` print about one. Any other text stays as it is.
std::string UnwrapPolicy(const std::string& text);

// For a named policy or that of a key, which may have been written for MinIO: it may have no statement or
// a Deny that never matches, and it has variables without a Version.
absl::StatusOr<Policy> ParseNamedPolicy(absl::string_view text);
// As LoadPolicy.
std::shared_ptr<const Policy> LoadNamedPolicy(absl::string_view text);

// A sentence for each statement with an action that it can never match.
std::vector<std::string> PolicyWarnings(absl::string_view text, absl::string_view bucket = "");

}  // namespace ballast::s3::iam

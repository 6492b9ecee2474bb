// SPDX-License-Identifier: Apache-2.0
#pragma once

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

}  // namespace ballast::s3::iam

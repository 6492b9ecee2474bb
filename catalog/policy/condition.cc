// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/condition.h"

#include <cmath>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/pattern.h"
#include "common/base/status_macros.h"

namespace ballast::s3::iam {

struct ConditionOperator {
  enum Type { kText, kTextAnyCase, kWildcards, kBinary, kBool, kNull, kNumber, kDate, kAddress };
  enum Order { kLess = 1, kEqual = 2, kGreater = 4 };

  absl::string_view name;
  Type type;
  bool negated = false;
  int orders = kEqual;  // of the request's value against the policy's
};

namespace {

using Op = ConditionOperator;

constexpr size_t kStepsPerParsedByte = 8;

constexpr Op kOperators[] = {
    {"StringEquals", Op::kText},
    {"StringNotEquals", Op::kText, true},
    {"StringEqualsIgnoreCase", Op::kTextAnyCase},
    {"StringNotEqualsIgnoreCase", Op::kTextAnyCase, true},
    {"StringLike", Op::kWildcards},
    {"StringNotLike", Op::kWildcards, true},
    {"ArnEquals", Op::kWildcards},
    {"ArnNotEquals", Op::kWildcards, true},
    {"ArnLike", Op::kWildcards},
    {"ArnNotLike", Op::kWildcards, true},
    {"NumericEquals", Op::kNumber},
    {"NumericNotEquals", Op::kNumber, true},
    {"NumericLessThan", Op::kNumber, false, Op::kLess},
    {"NumericLessThanEquals", Op::kNumber, false, Op::kLess | Op::kEqual},
    {"NumericGreaterThan", Op::kNumber, false, Op::kGreater},
    {"NumericGreaterThanEquals", Op::kNumber, false, Op::kGreater | Op::kEqual},
    {"DateEquals", Op::kDate},
    {"DateNotEquals", Op::kDate, true},
    {"DateLessThan", Op::kDate, false, Op::kLess},
    {"DateLessThanEquals", Op::kDate, false, Op::kLess | Op::kEqual},
    {"DateGreaterThan", Op::kDate, false, Op::kGreater},
    {"DateGreaterThanEquals", Op::kDate, false, Op::kGreater | Op::kEqual},
    {"Bool", Op::kBool},
    {"BinaryEquals", Op::kBinary},
    {"IpAddress", Op::kAddress},
    {"NotIpAddress", Op::kAddress, true},
    {"Null", Op::kNull},
};

std::optional<double> ParseQuantity(Op::Type type, absl::string_view text) {
  if (double number = 0; absl::SimpleAtod(text, &number) && std::isfinite(number)) return number;
  if (type != Op::kDate) return std::nullopt;
  for (const char* format : {absl::RFC3339_full, "%Y-%m-%dT%H:%M%Ez", "%Y-%m-%d"}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) {
      return absl::ToDoubleSeconds(time - absl::UnixEpoch());
    }
  }
  return std::nullopt;
}

bool IsPrivateNetwork(const Network& network) {
  for (const char* range : {"10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
                            "172.16.0.0/12", "192.168.0.0/16", "::1", "fc00::/7", "fe80::/10"}) {
    if (Network::Parse(range).value_or(Network()).Contains(network)) return true;
  }
  return false;
}

bool IsEmptyInMinioIfMissing(absl::string_view key) {
  return key == "aws:referer" || key == "aws:useragent" || key == "aws:username" ||
         key == "s3:versionid" || key == "s3:signatureversion" || key == "s3:authtype";
}

absl::Span<const std::string> ValuesOf(const std::string& key, const Context& context) {
  const auto found = context.find(key);
  return found == context.end() ? absl::Span<const std::string>() : found->second;
}

// The values that MinIO would give the key in this request.
absl::Span<const std::string> ValuesInMinio(const std::string& key, const Context& context) {
  static const auto& empty_value = *new std::vector<std::string>{""};
  const auto is = [&context](const char* other, const char* value) {
    return absl::c_linear_search(ValuesOf(other, context), value);
  };
  if (key == "aws:userid" && is("aws:principaltype", "Anonymous")) return empty_value;
  if (key == "s3:signatureage" && !is("s3:authtype", "REST-QUERY-STRING")) return {};
  if (context.contains(key)) return ValuesOf(key, context);
  if (IsEmptyInMinioIfMissing(key)) return empty_value;
  return {};
}

// NAME and arn:aws:kms:NAME are one key. The ARN counts only for a pattern that needs one of its
// colons, which no name has; otherwise "a*" would match every key.
bool MatchesKmsKey(const Pattern& pattern, absl::string_view id, const Context& context) {
  constexpr absl::string_view kBeforeKeyName = "arn:aws:kms:";
  if (!DecisionBudget::Spend(kStepsPerParsedByte * (kBeforeKeyName.size() + id.size())))
    return false;
  const absl::string_view name = absl::StripPrefix(id, kBeforeKeyName);
  const std::string arn = absl::StrCat(kBeforeKeyName, name);
  return pattern.Matches(name, context) ||
         (pattern.Matches(arn, context) &&
          !pattern.Matches(absl::StrReplaceAll(arn, {{":", "\n"}}), context));
}

}  // namespace

bool IsPublicRange(std::vector<Network> networks) {
  std::erase_if(networks, IsPrivateNetwork);
  absl::c_sort(networks,
               [](const Network& a, const Network& b) { return a.prefix_bits < b.prefix_bits; });
  std::vector<Network> disjoint;
  double v4_share = 0;
  double v6_share = 0;
  for (const Network& network : networks) {
    if (absl::c_any_of(disjoint, [&](const Network& wider) { return wider.Contains(network); }))
      continue;
    disjoint.push_back(network);
    const int narrow_bits = network.IsIpv4() ? Network::kMappedPrefixBits + 8 : 32;
    (network.IsIpv4() ? v4_share : v6_share) += std::ldexp(1.0, narrow_bits - network.prefix_bits);
  }
  return v4_share > 1 || v6_share > 1;
}

absl::StatusOr<Condition> Condition::Parse(absl::string_view operator_name, absl::string_view key,
                                           const std::vector<std::string>& values, bool variables) {
  Condition condition;
  absl::string_view name = operator_name;
  if (absl::ConsumePrefix(&name, "ForAnyValue:")) {
    condition.quantifier_ = Quantifier::kAny;
  } else if (absl::ConsumePrefix(&name, "ForAllValues:")) {
    condition.quantifier_ = Quantifier::kAll;
  }
  condition.if_exists_ = absl::ConsumeSuffix(&name, "IfExists");
  condition.operator_ = absl::c_find_if(kOperators, [&](const Op& op) { return op.name == name; });
  if (condition.operator_ == std::end(kOperators) ||
      (condition.operator_->type == Op::kNull && name != operator_name)) {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown condition operator '", operator_name, "'"));
  }
  ASSIGN_OR_RETURN(condition.key_, ParseKey(key));
  const bool names_principal = condition.key_ == "aws:principalarn";
  for (const std::string& value : values) {
    RETURN_IF_ERROR(
        condition.AddValue(names_principal ? NormalizedPrincipalArn(value) : value, variables));
  }
  return condition;
}

absl::Status Condition::AddValue(const std::string& value, bool variables) {
  const Op::Type type = operator_->type;
  const absl::Status invalid = absl::InvalidArgumentError(
      absl::StrCat("'", value, "' is not a valid value for ", operator_->name));
  if (type == Op::kNumber || type == Op::kDate) {
    const std::optional<double> number = ParseQuantity(type, value);
    if (!number.has_value()) return invalid;
    numbers_.push_back(*number);
  } else if (type == Op::kAddress) {
    // Version 0.3 stored values such as "10", which it took for the end of an IPv6 address.
    const bool is_word = value.find_first_of(".:") == value.npos;
    const std::optional<Network> network = Network::Parse(is_word ? "::ffff:" + value : value);
    if (!network.has_value()) return invalid;
    networks_.push_back(*network);
  } else if (type == Op::kBool || type == Op::kNull) {
    if (!absl::EqualsIgnoreCase(value, "true") && !absl::EqualsIgnoreCase(value, "false"))
      return invalid;
    patterns_.push_back(Pattern::Plain(value, {.ignores_case = true}));
  } else if (type == Op::kBinary) {
    std::string bytes;
    if (!absl::Base64Unescape(value, &bytes)) return invalid;
    patterns_.push_back(Pattern::Plain(bytes, {}));
  } else {
    const PatternSyntax syntax{type == Op::kWildcards, type == Op::kTextAnyCase};
    ASSIGN_OR_RETURN(patterns_.emplace_back(), variables ? Pattern::WithVariables(value, syntax)
                                                         : Pattern::Plain(value, syntax));
  }
  return absl::OkStatus();
}

bool Condition::MatchesOne(const std::string& given, const Context& context) const {
  const size_t parse_steps = patterns_.empty() ? kStepsPerParsedByte * given.size() : 0;
  if (!DecisionBudget::Spend(parse_steps + numbers_.size() + networks_.size())) return false;
  if (!numbers_.empty()) {
    const std::optional<double> number = ParseQuantity(operator_->type, given);
    return number.has_value() && absl::c_any_of(numbers_, [&](double bound) {
             const int order = *number < bound   ? Op::kLess
                               : *number > bound ? Op::kGreater
                                                 : Op::kEqual;
             return (operator_->orders & order) != 0;
           });
  }
  if (!networks_.empty()) {
    const std::optional<Network> host = Network::Parse(given);
    return host.has_value() &&
           absl::c_any_of(networks_, [&](const Network& one) { return one.Contains(*host); });
  }
  const bool names_kms_key = key_ == "s3:x-amz-server-side-encryption-aws-kms-key-id";
  return absl::c_any_of(patterns_, [&](const Pattern& one) {
    return names_kms_key ? MatchesKmsKey(one, given, context) : one.Matches(given, context);
  });
}

bool Condition::Holds(const Context& context) const { return HoldsFor(quantifier_, context); }

bool Condition::Holds(const Context& context, bool allows, bool from_minio) const {
  const bool of_tag =
      quantifier_ == Quantifier::kNone && absl::StrContains(key_, '/') && context.contains(key_);
  const bool holds = HoldsFor(!of_tag  ? quantifier_
                              : allows ? Quantifier::kAll
                                       : Quantifier::kAny,
                              context);
  if (holds != allows || if_exists_) return holds;
  // Only in MinIO does an empty value stand for one of these keys.
  from_minio |= IsEmptyInMinioIfMissing(key_) && absl::c_any_of(patterns_, [&](const Pattern& one) {
                  return one.IsFixed() && one.Matches("", context);
                });
  return from_minio ? HoldsInMinio(context, allows) : holds;
}

// MinIO negates the result for all values, and no comparison holds for a missing key.
bool Condition::HoldsInMinio(const Context& context, bool allows) const {
  const absl::Span<const std::string> values = ValuesInMinio(key_, context);
  if (operator_->type == Op::kNull) return MatchesOne(values.empty() ? "true" : "false", context);
  if (!numbers_.empty() && values.empty()) return false;
  // The spelling of most clients, which MinIO keeps.
  bool adds_slash = key_ == "s3:x-amz-copy-source" && operator_->negated == allows;
  const bool needs_all = quantifier_ == Quantifier::kAll;
  for (const std::string& value : values) {
    const bool matches = std::exchange(adds_slash, false) ? DecisionBudget::Spend(value.size()) &&
                                                                MatchesOne("/" + value, context)
                                                          : MatchesOne(value, context);
    if (matches != needs_all || DecisionBudget::StepsLeft() < 0)
      return matches != operator_->negated;
  }
  return needs_all != operator_->negated;
}

bool Condition::HoldsFor(Quantifier quantifier, const Context& context) const {
  const auto found = context.find(key_);
  const bool missing = found == context.end();
  if (operator_->type == Op::kNull) return MatchesOne(missing ? "true" : "false", context);
  const bool needs_all =
      quantifier == Quantifier::kAll || (quantifier == Quantifier::kNone && operator_->negated);
  if (missing) return if_exists_ || needs_all;
  for (const std::string& given : found->second) {
    const bool holds = MatchesOne(given, context) != operator_->negated;
    if (holds != needs_all || DecisionBudget::StepsLeft() < 0) return holds;
  }
  return needs_all;
}

bool Condition::RestrictsCaller() const {
  const Context anonymous = {{"aws:principalaccount", {"anonymous"}},
                             {"aws:userid", {"anonymous"}}};
  return IdentifiesCaller(key_) && !operator_->negated && !if_exists_ &&
         quantifier_ != Quantifier::kAll && operator_->type != Op::kNull && numbers_.empty() &&
         !Holds(anonymous) && !IsPublicRange(networks_) &&
         absl::c_all_of(patterns_, [](const Pattern& one) { return one.IsFixed(); });
}

}  // namespace ballast::s3::iam

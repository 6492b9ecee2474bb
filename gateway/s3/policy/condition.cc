// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/condition.h"

#include <arpa/inet.h>

#include <cmath>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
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

constexpr int kMappedPrefixBits = 96;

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

std::optional<Network> ParseNetwork(absl::string_view text) {
  const size_t slash = text.find('/');
  std::string address(text.substr(0, slash));
  const bool v4 = !absl::StrContains(address, ':');
  if (v4) address.insert(0, "::ffff:");
  Network network;
  if (absl::StrContains(address, '\0') ||
      ::inet_pton(AF_INET6, address.c_str(), network.address.data()) != 1) {
    return std::nullopt;
  }
  if (slash == text.npos) return network;
  uint32_t bits = 0;
  if (!absl::SimpleAtoi(text.substr(slash + 1), &bits) || bits > (v4 ? 32u : 128u))
    return std::nullopt;
  network.prefix_bits = static_cast<int>(bits) + (v4 ? kMappedPrefixBits : 0);
  return network;
}

bool IsIpv4(const Network& network) {
  constexpr std::array<uint8_t, 12> kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
  return network.prefix_bits >= kMappedPrefixBits &&
         std::equal(kMapped.begin(), kMapped.end(), network.address.begin());
}

bool Contains(const Network& network, const Network& host) {
  if (IsIpv4(network) != IsIpv4(host)) return false;
  for (int bit = 0; bit < network.prefix_bits; ++bit) {
    if (((network.address[bit / 8] ^ host.address[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
  }
  return true;
}

}  // namespace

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
  for (const std::string& value : values) RETURN_IF_ERROR(condition.AddValue(value, variables));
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
    const std::optional<Network> network = ParseNetwork(value);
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
    const std::optional<Network> host = ParseNetwork(given);
    return host.has_value() &&
           absl::c_any_of(networks_, [&](const Network& one) { return Contains(one, *host); });
  }
  return absl::c_any_of(patterns_, [&](const Pattern& one) { return one.Matches(given, context); });
}

bool Condition::Holds(const Context& context) const {
  const auto found = context.find(key_);
  const bool missing = found == context.end();
  if (operator_->type == Op::kNull) return MatchesOne(missing ? "true" : "false", context);
  const bool needs_all =
      quantifier_ == Quantifier::kAll || (quantifier_ == Quantifier::kNone && operator_->negated);
  if (missing) return if_exists_ || needs_all;
  const auto holds = [&](const std::string& given) {
    return MatchesOne(given, context) != operator_->negated;
  };
  return needs_all ? absl::c_all_of(found->second, holds) : absl::c_any_of(found->second, holds);
}

bool Condition::RestrictsCaller() const {
  // Amazon counts wider networks than these as public.
  const auto narrow = [](const Network& network) {
    return network.prefix_bits >= (IsIpv4(network) ? kMappedPrefixBits + 8 : 32);
  };
  return IdentifiesCaller(key_) && !operator_->negated && !if_exists_ &&
         quantifier_ != Quantifier::kAll && operator_->type != Op::kNull && numbers_.empty() &&
         absl::c_all_of(networks_, narrow) &&
         absl::c_all_of(patterns_, [](const Pattern& one) { return one.IsFixed(); });
}

}  // namespace ballast::s3::iam

// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/policy.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/policy/actions.h"
#include "catalog/policy/grants.h"
#include "common/base/json_syntax.h"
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

namespace {

using Scope = Action::Scope;

bool CanNameResourceOf(Scope scope, absl::string_view resource) {
  if (scope == Scope::kService)
    return Pattern::Plain(resource, {.wildcards = true}).Matches(absl::StrCat(kArnPrefix, "*"), {});
  const absl::string_view path = absl::StripPrefix(resource, kArnPrefix);
  const size_t variable = path.find("${");
  const size_t slash = path.substr(0, variable).find('/');
  if (scope == Scope::kBucket) return slash == path.npos;
  if (slash != path.npos) return slash + 1 < path.size();
  return variable != path.npos || path.find_first_of("*?") != path.npos;
}

// The implemented actions that the statement reaches through this one of its patterns.
std::vector<const Action*> ActionsReachedBy(const Statement& statement, absl::string_view text) {
  const Pattern pattern = Pattern::Plain(text, {.wildcards = true, .ignores_case = true});
  std::vector<const Action*> reached;
  for (const Action& action : Actions()) {
    if (absl::StrContains(action.name, '*') || !pattern.Matches(action.name, {})) continue;
    reached.push_back(&action);
    if (!statement.allows && !action.for_version.empty())
      reached.push_back(FindAction(action.for_version));
  }
  return reached;
}

// How far an action gets: 0 if no resource fits it, and otherwise one more than the number of leading
// conditions that it can satisfy.
size_t ChecksPassedBy(const Action& action, const Statement& statement,
                      absl::Span<const std::string> resources) {
  if (!statement.not_resource && absl::c_none_of(resources, [&](const std::string& one) {
        return CanNameResourceOf(action.scope, one);
      })) {
    return 0;
  }
  const auto failing = absl::c_find_if(statement.conditions, [&](const Condition& condition) {
    return !condition.Holds({}) && !CanHaveKey(action, condition.key());
  });
  return 1 + (failing - statement.conditions.begin());
}

// Why one of a statement's actions can never match a request: none of the resources is of its kind, or a condition
// needs a key that it never has. Empty if there is no such action. The texts are those of the document. Pure.
std::string FindDefect(const Statement& statement, absl::Span<const std::string> actions,
                       absl::Span<const std::string> resources) {
  // Thousands of patterns can reach the same action.
  std::map<const Action*, size_t> passed;
  for (const std::string& name : actions) {
    const std::vector<const Action*> reached = ActionsReachedBy(statement, name);
    if (reached.empty()) continue;
    size_t most = 0;
    for (const Action* action : reached) {
      if (!passed.contains(action)) passed[action] = ChecksPassedBy(*action, statement, resources);
      most = std::max(most, passed[action]);
      if (most > statement.conditions.size()) break;
    }
    if (most == 0) {
      const Scope scope = reached.front()->scope;
      return absl::StrCat(name, " applies to none of the resources; it needs one like ", kArnPrefix,
                          scope == Scope::kService  ? "*"
                          : scope == Scope::kBucket ? "BUCKET"
                                                    : "BUCKET/*");
    }
    if (most <= statement.conditions.size()) {
      return absl::StrCat(name, " never has the condition key ",
                          statement.conditions[most - 1].key());
    }
  }
  return "";
}

using Json = nlohmann::json;

constexpr int kJsonDepthMax = 8;

template <typename... Parts>
absl::Status Malformed(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// A repeated member is refused, because the parser would drop the first one, which may be a Deny.
absl::StatusOr<Json> ParseJson(absl::string_view text) {
  absl::Status status;
  std::vector<std::set<std::string>> names;
  const auto watch = [&](int depth, Json::parse_event_t event, Json& value) {
    if (depth > kJsonDepthMax) status.Update(Malformed("the policy is nested too deeply"));
    if (event == Json::parse_event_t::object_start) names.emplace_back();
    if (event == Json::parse_event_t::object_end) names.pop_back();
    if (event == Json::parse_event_t::key && !names.back().insert(value.get<std::string>()).second)
      status.Update(Malformed("'", value.get<std::string>(), "' is given twice"));
    return true;
  };
  // The parser would take a NUL for the end of the text.
  if (absl::StrContains(text, '\0')) return Malformed(InvalidJsonText("the policy", text));
  Json json = Json::parse(text.begin(), text.end(), watch, /*allow_exceptions=*/false);
  if (json.is_discarded()) return Malformed(InvalidJsonText("the policy", text));
  RETURN_IF_ERROR(status);
  return json;
}

absl::Status CheckMembers(const Json& json, absl::string_view what,
                          std::initializer_list<absl::string_view> known) {
  if (!json.is_object()) return Malformed(what, " must be a JSON object");
  for (const auto& member : json.items()) {
    if (!absl::c_linear_search(known, member.key()))
      return Malformed("unknown element '", member.key(), "' in ", what);
  }
  return absl::OkStatus();
}

// Empty if there is no such member.
absl::StatusOr<std::string> StringMember(const Json& json, const char* name) {
  if (!json.contains(name)) return "";
  if (!json[name].is_string()) return Malformed(name, " must be a string");
  return json[name].get<std::string>();
}

std::vector<const Json*> OneOrMany(const Json& json) {
  if (!json.is_array()) return {&json};
  std::vector<const Json*> items;
  for (const Json& item : json) items.push_back(&item);
  return items;
}

// With `scalars`, numbers and booleans count as their text.
absl::StatusOr<std::vector<std::string>> Strings(const Json& json, absl::string_view what,
                                                 bool scalars = false) {
  std::vector<std::string> texts;
  for (const Json* item : OneOrMany(json)) {
    if (item->is_string()) {
      texts.push_back(item->get<std::string>());
    } else if (scalars && (item->is_number() || item->is_boolean())) {
      texts.push_back(item->dump());
    } else {
      return Malformed(what, " must be a string or a list of strings");
    }
  }
  if (texts.empty()) return Malformed(what, " must not be empty");
  return texts;
}

// The member `name` or Not`name`.
absl::StatusOr<const Json*> EitherMember(const Json& json, const std::string& name, bool& negated) {
  negated = json.contains("Not" + name);
  if (negated == json.contains(name))
    return Malformed("exactly one of ", name, " and Not", name, " is required");
  return &json[negated ? "Not" + name : name];
}

// As MinIO's policies have them.
bool IsStsWithoutResource(const Json& statement) {
  return statement.contains("Action") && !statement.contains("Resource") &&
         !statement.contains("NotResource") &&
         absl::c_all_of(OneOrMany(statement["Action"]), [](const Json* name) {
           return name->is_string() && absl::StartsWithIgnoreCase(name->get<std::string>(), "sts:");
         });
}

// Of BUCKET/KEY. The name of a variable may have a slash too.
absl::string_view BucketPatternOf(absl::string_view path) {
  size_t end = path.find_first_of("/{");
  while (end != path.npos && path[end] == '{') end = path.find_first_of("/{", path.find('}', end));
  return path.substr(0, end);
}

class StatementParser {
 public:
  StatementParser(absl::string_view bucket, bool variables)
      : bucket_(bucket), variables_(variables) {}

  absl::Status Parse(const Json& json, Statement& statement) const {
    RETURN_IF_ERROR(CheckMembers(json, "a statement",
                                 {"Sid", "Effect", "Principal", "NotPrincipal", "Action",
                                  "NotAction", "Resource", "NotResource", "Condition"}));
    ASSIGN_OR_RETURN(statement.sid, StringMember(json, "Sid"));
    ASSIGN_OR_RETURN(const std::string effect, StringMember(json, "Effect"));
    if (effect != "Allow" && effect != "Deny") return Malformed("Effect must be Allow or Deny");
    statement.allows = effect == "Allow";
    RETURN_IF_ERROR(ParsePrincipals(json, statement));
    ASSIGN_OR_RETURN(const size_t s3_actions, ParseActions(json, statement));
    if (s3_actions > 0 || statement.not_action) RETURN_IF_ERROR(ParseResources(json, statement));
    if (statement.allows && !statement.admin_actions.empty()) ParseAdminBuckets(json, statement);
    return json.contains("Condition") ? ParseConditions(json["Condition"], statement)
                                      : absl::OkStatus();
  }

 private:
  absl::Status ParsePrincipals(const Json& json, Statement& statement) const {
    if (bucket_.empty()) {
      statement.principals = {"*"};
      return json.contains("Principal") || json.contains("NotPrincipal")
                 ? Malformed("only the policy of a bucket names principals")
                 : absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const Json* const given,
                     EitherMember(json, "Principal", statement.not_principal));
    if (statement.not_principal && statement.allows) return Malformed("NotPrincipal requires Deny");
    if (given->is_string() && *given == "*") {
      statement.principals = {"*"};
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(CheckMembers(*given, "a Principal other than \"*\"",
                                 {"AWS", "CanonicalUser", "Service", "Federated"}));
    if (given->empty()) return Malformed("Principal must not be empty");
    for (const auto& member : given->items()) {
      ASSIGN_OR_RETURN(const auto names, Strings(member.value(), member.key()));
      // No request comes from a service or an identity provider.
      if (member.key() == "Service" || member.key() == "Federated") continue;
      for (const std::string& name : names) {
        const std::optional<std::string> account = AccountOfPrincipal(name);
        if (!account.has_value()) return Malformed("invalid principal '", name, "'");
        statement.principals.push_back(*account);
      }
    }
    return absl::OkStatus();
  }

  // Rights to single keys do not exist, so an Allow for some keys allows nothing.
  static bool CoversAllKmsKeys(const Json& json) {
    const Json given = json.value("Resource", Json());
    if (given.empty()) return json.value("NotResource", Json()).empty();
    return absl::c_any_of(OneOrMany(given), [](const Json* item) {
      return *item == "*" || *item == "arn:minio:kms:::*" || *item == "arn:aws:s3:::*";
    });
  }

  // Returns how many of them are actions of S3.
  absl::StatusOr<size_t> ParseActions(const Json& json, Statement& statement) const {
    ASSIGN_OR_RETURN(const Json* const given, EitherMember(json, "Action", statement.not_action));
    ASSIGN_OR_RETURN(const auto names, Strings(*given, "Action"));
    size_t of_s3 = 0;
    for (const std::string& name : names) {
      const auto of_service = [&](absl::string_view prefix) {
        return bucket_.empty() && name.size() > prefix.size() &&
               absl::StartsWithIgnoreCase(name, prefix);
      };
      const bool of_admin = of_service(kAdminPrefix);
      const bool of_kms = of_service(kKmsActionPrefix);
      if (!of_admin && !of_kms) {
        if (!MatchesSomeAction(name)) return Malformed("unknown action '", name, "'");
        ++of_s3;
      }
      statement.actions.push_back(Pattern::Plain(name, {.wildcards = true, .ignores_case = true}));
      const bool applies = of_admin || (of_kms && (!statement.allows || CoversAllKmsKeys(json)));
      if (applies && !statement.not_action)
        statement.admin_actions.push_back(statement.actions.back());
    }
    return of_s3;
  }

  absl::Status ParseResources(const Json& json, Statement& statement) const {
    if (bucket_.empty() && IsStsWithoutResource(json)) {
      statement.resources = {Pattern::Plain("*", {.wildcards = true})};
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const Json* const given,
                     EitherMember(json, "Resource", statement.not_resource));
    ASSIGN_OR_RETURN(const auto names, Strings(*given, "Resource"));
    for (const std::string& name : names) {
      absl::string_view path = name;
      if (name != "*" && (!absl::ConsumePrefix(&path, kArnPrefix) || path.empty())) {
        return Malformed("the resource '", name, "' must be * or start with ", kArnPrefix,
                         "BUCKET");
      }
      const absl::string_view bucket = path.substr(0, path.find('/'));
      const PatternSyntax syntax{.wildcards = true};
      if (!bucket_.empty() && !absl::StrContains(bucket, "${") &&
          !Pattern::Plain(bucket, syntax).Matches(bucket_, {})) {
        return Malformed("the resource '", name, "' is not in this bucket");
      }
      ASSIGN_OR_RETURN(
          statement.resources.emplace_back(),
          variables_ ? Pattern::WithVariables(name, syntax) : Pattern::Plain(name, syntax));
    }
    return absl::OkStatus();
  }

  // It cannot fail, because stored statements may have anything here. What is not understood allows nothing.
  void ParseAdminBuckets(const Json& json, Statement& statement) const {
    const bool negated = json.value("Resource", Json()).empty();
    const Json given = json.value(negated ? "NotResource" : "Resource", Json());
    if (given.empty()) return;
    statement.not_resource = negated;
    std::vector<Pattern>& buckets = statement.admin_buckets.emplace();
    const PatternSyntax syntax{.wildcards = true};
    for (const Json* item : OneOrMany(given)) {
      const std::string name = item->is_string() ? item->get<std::string>() : "";
      const absl::string_view path = absl::StripPrefix(name, kArnPrefix);
      const absl::string_view bucket = BucketPatternOf(path);
      if (!negated && path != bucket && path.substr(bucket.size()) != "/*") continue;
      const absl::StatusOr<Pattern> pattern =
          variables_ ? Pattern::WithVariables(bucket, syntax) : Pattern::Plain(bucket, syntax);
      if (pattern.ok() && (name == "*" || path != name)) {
        buckets.push_back(*pattern);
      } else if (negated) {
        buckets.push_back(Pattern::Plain("*", syntax));
      }
    }
  }

  absl::Status ParseConditions(const Json& json, Statement& statement) const {
    if (!json.is_object()) return Malformed("Condition must be a JSON object");
    for (const auto& group : json.items()) {
      if (!group.value().is_object() || group.value().empty())
        return Malformed("'", group.key(), "' must be a JSON object with condition keys");
      for (const auto& member : group.value().items()) {
        ASSIGN_OR_RETURN(const auto values, Strings(member.value(), member.key(), true));
        ASSIGN_OR_RETURN(statement.conditions.emplace_back(),
                         Condition::Parse(group.key(), member.key(), values, variables_));
      }
    }
    return absl::OkStatus();
  }

  const absl::string_view bucket_;
  const bool variables_;
};

bool AreTogetherPublic(const std::vector<Statement>& statements) {
  std::vector<Network> networks;
  for (const Statement& statement : statements) {
    if (statement.IsPublic()) return true;
    if (!statement.allows || !absl::c_linear_search(statement.principals, "*")) continue;
    // A condition that names the callers has no networks, and is the better restriction.
    const Condition* limit = nullptr;
    for (const Condition& one : statement.conditions) {
      if (one.RestrictsCaller() && (limit == nullptr || one.networks().empty())) limit = &one;
    }
    if (limit != nullptr) absl::c_copy(limit->networks(), std::back_inserter(networks));
  }
  return IsPublicRange(std::move(networks));
}

struct Defect {
  bool allows = false;
  std::string text;
};

// Looks for defects only if `defects` is not null.
absl::StatusOr<Policy> ParseDocument(absl::string_view text, absl::string_view bucket,
                                     std::vector<Defect>* defects, bool named = false) {
  if (text.size() > kPolicyBytesMax)
    return Malformed("a policy has at most ", kPolicyBytesMax, " bytes");
  ASSIGN_OR_RETURN(const Json json, ParseJson(text));
  RETURN_IF_ERROR(CheckMembers(json, "the policy", {"Version", "Id", "ID", "Statement"}));
  RETURN_IF_ERROR(StringMember(json, "Id").status());
  ASSIGN_OR_RETURN(const std::string version, StringMember(json, "Version"));
  if (json.contains("Version") && !(named && version.empty()) && version != "2012-10-17" &&
      version != "2008-10-17")
    return Malformed("Version must be 2012-10-17 or 2008-10-17");
  Policy policy;
  policy.text = std::string(text);
  const std::string unescaped = absl::AsciiStrToLower(json.dump());
  policy.needs_context = absl::StrContains(unescaped, "${");
  policy.names_groups = absl::StrContains(unescaped, ":groups");
  if (named && json.contains("Statement") && json["Statement"].empty()) return policy;
  if (!json.contains("Statement") || json["Statement"].empty())
    return Malformed("the policy has no statement");
  const StatementParser parser(bucket,
                               /*variables=*/version == "2012-10-17" || (named && version.empty()));
  for (const Json* item : OneOrMany(json["Statement"])) {
    Statement& statement = policy.statements.emplace_back();
    statement.number = policy.statements.size();
    if (const absl::Status status = parser.Parse(*item, statement); !status.ok())
      return Malformed("statement ", statement.number, ": ", status.message());
    policy.needs_context |= !statement.conditions.empty();
    if (defects == nullptr || statement.not_action || statement.resources.empty()) continue;
    ASSIGN_OR_RETURN(const auto actions, Strings((*item)["Action"], "Action"));
    ASSIGN_OR_RETURN(const auto resources, Strings(item->value("Resource", Json("*")), "Resource"));
    if (const std::string why = FindDefect(statement, actions, resources); !why.empty()) {
      defects->push_back(
          {statement.allows, absl::StrCat("statement ", statement.number, ": ", why)});
    }
  }
  policy.is_public = !bucket.empty() && AreTogetherPublic(policy.statements);
  return policy;
}

std::shared_ptr<const Policy> SharedOrDenial(absl::StatusOr<Policy> parsed) {
  if (parsed.ok()) return std::make_shared<Policy>(*std::move(parsed));
  auto policy = std::make_shared<Policy>();
  Statement& denial = policy->statements.emplace_back();
  denial.not_principal = denial.not_action = denial.not_resource = true;
  return policy;
}

}  // namespace

bool IsAdminAction(absl::string_view action) {
  return absl::StartsWith(action, kAdminPrefix) || absl::StartsWith(action, kKmsActionPrefix);
}

bool Statement::IsPublic() const {
  return allows && absl::c_linear_search(principals, "*") &&
         absl::c_none_of(conditions, [](const Condition& one) { return one.RestrictsCaller(); });
}

absl::StatusOr<Policy> ParsePolicy(absl::string_view text, absl::string_view bucket) {
  std::vector<Defect> defects;
  ASSIGN_OR_RETURN(Policy policy, ParseDocument(text, bucket, &defects));
  for (const Defect& defect : defects) {
    if (!defect.allows) return Malformed(defect.text);
  }
  return policy;
}

std::string UnwrapPolicy(const std::string& text) {
  std::string inner = text;
  for (int depth = 0; depth < 3; ++depth) {
    // The reader refuses repeated names, which must not get lost here.
    const Json json = ParseJson(inner).value_or(Json());
    if (!json.is_object() || json.contains("Statement")) break;
    for (const char* name :
         {"policyInfo", "anonymous", "Policy", "PolicyVersion", "PolicyDocument", "Document"}) {
      if (!json.contains(name)) continue;
      inner = json[name].is_string() ? json[name].get<std::string>() : json[name].dump();
      break;
    }
  }
  return inner;
}

std::vector<std::string> PolicyWarnings(absl::string_view text, absl::string_view bucket) {
  std::vector<Defect> defects;
  ParseDocument(text, bucket, &defects).IgnoreError();
  return std::ranges::to<std::vector>(std::views::transform(defects, &Defect::text));
}

std::shared_ptr<const Policy> LoadPolicy(absl::string_view text, absl::string_view bucket) {
  return text.empty() ? nullptr : SharedOrDenial(ParseDocument(text, bucket, nullptr));
}

absl::StatusOr<Policy> ParseNamedPolicy(absl::string_view text) {
  return ParseDocument(text, "", nullptr, /*named=*/true);
}

std::shared_ptr<const Policy> LoadNamedPolicy(absl::string_view text) {
  return text.empty() ? nullptr : SharedOrDenial(ParseNamedPolicy(text));
}

}  // namespace ballast::s3::iam

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/policy/context.h"

namespace ballast::s3::iam {

struct PatternSyntax {
  bool wildcards = false;  // * for any text, including slashes, and ? for one character
  bool ignores_case = false;
};

// A text of a policy, with wildcards and variables such as ${aws:username}. Pure.
//
// The value of a variable is literal text, even if it contains a wildcard. If a variable has neither
// a value nor a default, the pattern matches nothing.
class Pattern {
 public:
  // Without variables.
  static Pattern Plain(absl::string_view text, PatternSyntax syntax);
  // INVALID_ARGUMENT for a variable that is malformed or not a supported key.
  static absl::StatusOr<Pattern> WithVariables(absl::string_view text, PatternSyntax syntax);

  bool Matches(absl::string_view text, const Context& context) const;
  // Whether it has neither wildcards nor variables.
  bool IsFixed() const;
  // A text with which every match begins. It ends before a variable that `context` lacks.
  std::string Beginning(const Context& context) const;

 private:
  struct Variable {
    size_t position;  // in symbols_
    std::string key;
    std::optional<std::string> fallback;
  };

  void Append(absl::string_view text, bool wildcards, std::u16string& symbols) const;
  bool MatchSymbols(const std::u16string& symbols, absl::string_view text) const;

  bool ignores_case_ = false;
  std::u16string symbols_;  // bytes, and two values above them for the wildcards
  std::vector<Variable> variables_;
};

// Bounds the work of decisions, which can be the product of the sizes of a policy and a request. A step is about
// one comparison of two characters. Each object is the budget of its thread until it is destroyed.

inline constexpr int64_t kRequestStepsMax = 10'000'000;
// What each decision may use before it draws on its request. Ordinary policies need less.
inline constexpr int64_t kDecisionSteps = 10'000;
inline constexpr int64_t kDecisionStepsPerPolicyByte = 2;

// Shared by the decisions of one request. Without it, each decision counts as a request.
class RequestBudget {
 public:
  RequestBudget();
  ~RequestBudget();
  RequestBudget(const RequestBudget&) = delete;
  RequestBudget& operator=(const RequestBudget&) = delete;

 private:
  friend class DecisionBudget;

  RequestBudget* const outer_;
  int64_t steps_left_ = kRequestStepsMax;
};

// Without one, as when a policy is parsed, there is no limit. They do not nest.
class DecisionBudget {
 public:
  explicit DecisionBudget(size_t policy_bytes);
  ~DecisionBudget();
  DecisionBudget(const DecisionBudget&) = delete;
  DecisionBudget& operator=(const DecisionBudget&) = delete;

  // Negative once it is exceeded. The results of patterns and conditions are then meaningless.
  static int64_t StepsLeft();
  // False if that exceeds it.
  static bool Spend(size_t steps);
};

}  // namespace ballast::s3::iam

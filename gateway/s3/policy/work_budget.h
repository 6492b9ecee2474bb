// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

// Bounds the work of decisions, which can be the product of the sizes of a policy and a request. A step is about
// one comparison of two characters. Each object is the budget of its thread until it is destroyed.

namespace ballast::s3::iam {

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

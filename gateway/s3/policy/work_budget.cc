// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/work_budget.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ballast::s3::iam {
namespace {

constexpr int64_t kUnlimitedSteps = std::numeric_limits<int64_t>::max();

thread_local RequestBudget* current_request = nullptr;
thread_local int64_t decision_steps_left = kUnlimitedSteps;

}  // namespace

RequestBudget::RequestBudget() : outer_(std::exchange(current_request, this)) {}

RequestBudget::~RequestBudget() { current_request = outer_; }

DecisionBudget::DecisionBudget(size_t policy_bytes) {
  decision_steps_left =
      kDecisionSteps + kDecisionStepsPerPolicyByte * static_cast<int64_t>(policy_bytes) +
      (current_request == nullptr ? kRequestStepsMax : current_request->steps_left_);
}

DecisionBudget::~DecisionBudget() {
  const int64_t left = std::exchange(decision_steps_left, kUnlimitedSteps);
  if (current_request == nullptr) return;
  current_request->steps_left_ = std::clamp<int64_t>(left, 0, current_request->steps_left_);
}

int64_t DecisionBudget::StepsLeft() { return decision_steps_left; }

bool DecisionBudget::Spend(size_t steps) {
  decision_steps_left -= static_cast<int64_t>(steps);
  return decision_steps_left >= 0;
}

}  // namespace ballast::s3::iam

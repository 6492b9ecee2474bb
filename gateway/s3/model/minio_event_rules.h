// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

// A NotificationConfiguration of another store, or one whose targets have changed. Pure.

namespace ballast::s3 {

struct AdoptedEventRules {
  std::string document;              // that LoadNotifications accepts; empty if no rule remains
  std::vector<std::string> dropped;  // each shows a rule, and the reason
};

// Keeps all rules and events that Ballast can deliver.
AdoptedEventRules AdoptEventRules(absl::string_view xml);

// Removes from a stored document the rules of each broker whose entry `is_gone`, and describes them.
// The document stays valid, also without rules.
std::vector<std::string> RemoveBrokerRules(
    std::string& xml, absl::FunctionRef<bool(const std::string& entry)> is_gone);

// One line with each rule's target, events and filters.
std::string DescribeEventRules(absl::string_view xml);

}  // namespace ballast::s3

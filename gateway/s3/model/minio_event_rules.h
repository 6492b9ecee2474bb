// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// A NotificationConfiguration of another store. Pure.

namespace ballast::s3 {

struct AdoptedEventRules {
  std::string document;              // that LoadNotifications accepts; empty if no rule remains
  std::vector<std::string> dropped;  // each shows a rule, and the reason
};

// Keeps all rules and events that Ballast can deliver.
AdoptedEventRules AdoptEventRules(absl::string_view xml);

// One line with each rule's target, events and filters.
std::string DescribeEventRules(absl::string_view xml);

}  // namespace ballast::s3

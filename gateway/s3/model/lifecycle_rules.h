// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::s3 {

// What a bucket's rules (the XML of LifecycleConfiguration) remove.
struct LifecycleRule {
  std::string prefix;
  absl::Duration object_age = absl::InfiniteDuration();  // since the last change
  absl::Time object_date = absl::InfiniteFuture();       // from then on, whatever their age
  absl::Duration upload_age = absl::InfiniteDuration();  // of uploads that were not completed
};

// OK if each rule that is in force does something here, and nothing but that. NotImplemented, InvalidArgument
absl::Status CheckLifecycle(pugi::xml_node rules);

// The rules that are in force. Pure.
std::vector<LifecycleRule> ParseLifecycle(absl::string_view rules);

}  // namespace ballast::s3

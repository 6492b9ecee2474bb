// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "common/base/ip_network.h"
#include "gateway/s3/model/errors.h"

// The rules for the names of buckets. Errors are InvalidBucketName. Pure.

namespace ballast::s3 {

inline absl::Status CheckBucketName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.' || c == '_' ||
           absl::ascii_isupper(c);
  };
  if (name.empty() || name.size() > 63 || !std::all_of(name.begin(), name.end(), allowed) ||
      !absl::ascii_isalnum(name.front()) || !absl::ascii_isalnum(name.back())) {
    return MakeError(kInvalidBucketName,
                     "a bucket name has 1 to 63 letters, digits, dots, hyphens and underscores, "
                     "and starts and ends with a letter or digit");
  }
  return absl::OkStatus();
}

// Such names cannot be part of a host name. Buckets that have them stay usable.
inline absl::Status CheckNewBucketName(absl::string_view name) {
  const bool malformed = absl::StrContains(name, "..") || absl::StrContains(name, ".-") ||
                         absl::StrContains(name, "-.") || IpNetwork::Parse(name).has_value();
  return malformed ? MakeError(kInvalidBucketName,
                               "a bucket name must not be an IP address, or have a dot next to "
                               "another dot or a hyphen")
                   : absl::OkStatus();
}

}  // namespace ballast::s3

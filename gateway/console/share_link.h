// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/time/time.h"

namespace ballast::s3::console {

struct ShareLink {
  std::string s3_url;  // scheme://host[:port]
  std::string region;
  std::string access_key_id;
  std::string secret;
  std::string bucket;
  std::string key;
  std::string version_id;  // empty: the current version
  absl::Time signed_at;
  absl::Duration valid_for;
};

// A presigned GET in the form that browsers send unchanged. Pure.
std::string PresignedUrl(const ShareLink& link);

}  // namespace ballast::s3::console

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast::s3 {

// What happened to one of the objects that a DeleteObjects request names.
struct EntryOutcome {
  std::string key;
  std::string version_id;
  int http_status = 0;
  std::string error;  // the S3 error code; empty on success
  std::string reason = "";
};

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::s3 {

struct TraceOutputOptions {
  std::string endpoint;  // the URL that the lines come from
  bool json = false;
  bool names_endpoint = false;  // in text; JSON always does
};

// What `ballast trace` prints for a line of the stream: one line, or nothing for a keepalive.
// INVALID_ARGUMENT if it is no line of a trace. Pure.
absl::StatusOr<std::string> FormatTraceLine(absl::string_view line,
                                            const TraceOutputOptions& options);

}  // namespace ballast::s3

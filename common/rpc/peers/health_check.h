// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast {

// Asks gRPC's health service of the server at `address` (host:port) whether `what` is well; empty:
// the server as a whole. One try. Needs no cluster id. Blocks for up to `timeout`.
//   UNAVAILABLE         nobody listens there
//   DEADLINE_EXCEEDED   it is silent
//   NOT_FOUND           the server has nothing to say of it
//   UNIMPLEMENTED       whoever listens there offers no health service
absl::StatusOr<bool> AskHealth(const std::string& address, absl::string_view what,
                               absl::Duration timeout);

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/overload.h"

#include <atomic>
#include <cstdint>

namespace ballast::s3 {
namespace {

std::atomic<int64_t> overloaded_until_ms{INT64_MIN};

}  // namespace

void NoteOverload(SteadyTime now) {
  overloaded_until_ms = absl::ToInt64Milliseconds(now.SinceOrigin() + absl::Minutes(1));
}

std::optional<JobProblem> AssessOverload(SteadyTime now) {
  if (absl::ToInt64Milliseconds(now.SinceOrigin()) >= overloaded_until_ms) return std::nullopt;
  return JobProblem{
      "the endpoint is overloaded and has refused requests with SlowDown in the last minute",
      "use fewer connections, spread them over more endpoints, or add CPU, memory or disks"};
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "common/base/check.h"

#include <cstdio>
#include <cstdlib>

#include "absl/synchronization/mutex.h"

namespace ballast::internal {
namespace {

#ifdef NDEBUG
// Debian's Abseil looks for deadlocks at every lock, also in release builds. Their destructors do not report
// a mutex's end, so it finds false cycles. This is in the one file that every program and client links.
[[gnu::constructor]] void DisableDeadlockDetection() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}
#endif

}  // namespace

CheckFailure::CheckFailure(const char* file, int line, std::string_view what) {
  stream_ << file << ":" << line << ": CHECK failed: " << what;
}

CheckFailure::~CheckFailure() {
  stream_ << "\n";
  const std::string text = stream_.str();
  std::fwrite(text.data(), 1, text.size(), stderr);
  std::fflush(stderr);
  std::abort();
}

}  // namespace ballast::internal

// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/line_queue.h"

#include <utility>

#include "common/env/clock.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3 {

void LineQueue::Push(absl::string_view line) {
  const absl::MutexLock lock(&mu_);
  if (lines_.empty()) changed_.NotifyAll();
  if (lost_ > 0 || lines_.size() + line.size() > bytes_max_) {
    ++lost_;
  } else {
    lines_.append(line.data(), line.size());
  }
}

std::string LineQueue::Take(absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  changed_.WaitFor(mu_, timeout, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return closed_ || lost_ > 0 || !lines_.empty();
  });
  if (lost_ > 0) lines_ += LostLinesLine(RealClock().WallNow(), std::exchange(lost_, 0));
  return std::exchange(lines_, {});
}

void LineQueue::Close() {
  const absl::MutexLock lock(&mu_);
  closed_ = true;
  changed_.NotifyAll();
}

bool LineQueue::WaitUntilClosed(absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  return changed_.WaitFor(mu_, timeout,
                          [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return closed_; });
}

}  // namespace ballast::s3

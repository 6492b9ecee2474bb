// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/recent_log.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <deque>

#include "absl/base/thread_annotations.h"
#include "absl/strings/ascii.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"

namespace ballast::s3 {
namespace {

constexpr size_t kRecentLinesMax = 1000;
constexpr size_t kRecentLineBytesMax = 1024;

struct RecentLines {
  absl::Mutex mu;
  std::deque<RecentLine> lines ABSL_GUARDED_BY(mu);
  uint64_t end ABSL_GUARDED_BY(mu) = 0;
};

// Leaked, because threads may log while the process exits.
RecentLines& ProcessLines() {
  static auto* const kLines = new RecentLines;
  return *kLines;
}

ssize_t KeepAndWrite(void* original, const char* data, size_t size) {
  constexpr size_t kTimeBytes = sizeof("2000-01-01T00:00:00.000Z") - 1;
  const absl::string_view line(data, size);
  if (size > kTimeBytes + 3 && line.substr(kTimeBytes - 1, 2) == "Z ") {
    RecentLines& recent = ProcessLines();
    const absl::MutexLock lock(&recent.mu);
    if (recent.lines.size() == kRecentLinesMax) recent.lines.pop_front();
    recent.lines.push_back({std::string(line.substr(0, kTimeBytes)), line[kTimeBytes + 1],
                            std::string(absl::StripAsciiWhitespace(
                                line.substr(kTimeBytes + 3, kRecentLineBytesMax)))});
    ++recent.end;
  }
  return static_cast<ssize_t>(std::fwrite(data, 1, size, static_cast<FILE*>(original)));
}

}  // namespace

void KeepRecentLog() {
  cookie_io_functions_t functions = {};
  functions.write = KeepAndWrite;
  FILE* const stream = fopencookie(stderr, "w", functions);
  if (stream == nullptr) return;
  (void)std::setvbuf(stream, nullptr, _IONBF, 0);
  stderr = stream;  // glibc documents it as an ordinary variable
}

std::vector<RecentLine> ReadRecentLog(uint64_t& position) {
  RecentLines& recent = ProcessLines();
  const absl::MutexLock lock(&recent.mu);
  const uint64_t count = std::min<uint64_t>(recent.end - position, recent.lines.size());
  position = recent.end;
  return {recent.lines.end() - static_cast<std::ptrdiff_t>(count), recent.lines.end()};
}

}  // namespace ballast::s3

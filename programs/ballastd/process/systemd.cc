// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/systemd.h"

#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"
#include "common/env/executor.h"
#include "common/env/semaphore.h"

// Of libsystemd, whose package in conda-forge has no headers.
extern "C" int sd_notify(int unset_environment, const char* state);

namespace ballast::standalone {
namespace {

constexpr char kWarningPriority[] = "<4>";

// The variable is also inherited by processes whose output is redirected.
bool IsJournal(int fd) {
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat info = {};
  return stream != nullptr && fstat(fd, &info) == 0 &&
         absl::StrCat(info.st_dev, ":", info.st_ino) == stream;
}

absl::string_view PriorityOf(absl::string_view line) {
  constexpr absl::string_view kTime = "2000-01-01T00:00:00.000";
  const absl::string_view rest = absl::ClippedSubstr(line, kTime.size());
  if (absl::StartsWith(rest, "Z D ")) return "<7>";
  if (absl::StartsWith(rest, "Z I ")) return "<6>";
  return absl::StartsWith(rest, "Z W ") ? kWarningPriority : "<3>";
}

ssize_t WriteToJournal(void* /*cookie*/, const char* data, size_t size) {
  static bool continued = false;  // guarded by the lock of the stream
  WriteAll(STDERR_FILENO, WithPriorities({data, size}, continued));
  if (size > 0) continued = data[size - 1] != '\n';
  return static_cast<ssize_t>(size);
}

}  // namespace

std::string WithPriorities(absl::string_view text, bool continued) {
  std::string marked;
  for (; !text.empty(); continued = false) {
    const size_t end = text.find('\n');
    const absl::string_view line = end == text.npos ? text : text.substr(0, end + 1);
    absl::StrAppend(&marked, continued ? "" : PriorityOf(line), line);
    text.remove_prefix(line.size());
  }
  return marked;
}

void UseJournalPriorities() {
  if (!IsJournal(STDERR_FILENO)) return;
  cookie_io_functions_t functions = {};
  functions.write = WriteToJournal;
  FILE* const stream = fopencookie(nullptr, "w", functions);
  if (stream == nullptr) return;
  (void)std::setvbuf(stream, nullptr, _IONBF, 0);
  stderr = stream;  // glibc documents it as an ordinary variable
}

absl::string_view JournalWarningPrefix() {
  return IsJournal(STDOUT_FILENO) ? kWarningPriority : "";
}

namespace {

constexpr absl::Duration kStartExtension = absl::Seconds(90);
// For the handover of leadership, and for the stop watchdog to give up a hung disk.
constexpr absl::Duration kStopMargin = absl::Seconds(35);
// systemd drops a message of more than 4096 bytes, and an escaped byte takes up to six.
constexpr size_t kStatusBytesMax = 600;
constexpr int kUnsentProgressMax = 64;
constexpr absl::Duration kStateChangeWaitMax = absl::Seconds(2);

absl::string_view NotifySocketName() {
  return absl::NullSafeStringView(std::getenv("NOTIFY_SOCKET"));
}

// sd_notify waits while the manager's queue is full, so it has a thread, which is never joined.
Executor& NotifyThread() {
  static Executor* const thread = MakeThreadExecutor("notify").release();
  return *thread;
}

void SendProgress(const std::string& message) {
  static std::atomic<int> unsent = 0;
  if (!HasServiceManager() || unsent >= kUnsentProgressMax) return;
  ++unsent;
  NotifyThread().Post([message] {
    sd_notify(0, message.c_str());
    --unsent;
  });
}

// Unlike progress, a change of state is not repeated, and an exit may follow it. So it is never
// dropped, the caller waits briefly for it, and its loss is logged.
void SendStateChange(const std::string& message) {
  if (!HasServiceManager()) return;
  const auto sent = std::make_shared<Semaphore>();
  NotifyThread().Post([message, sent] {
    if (const int result = sd_notify(0, message.c_str()); result < 0) {
      LogWarning("ballastd.notify_failed",
                 {{"socket", NotifySocketName()}, {"error", std::strerror(-result)}});
    }
    sent->Post();
  });
  sent->WaitFor(kStateChangeWaitMax);
}

std::string StatusField(absl::string_view status) {
  return absl::StrCat("STATUS=", PrintableText(status.substr(0, kStatusBytesMax)), "\n");
}

std::string ExtensionField(absl::Duration time) {
  return absl::StrCat("EXTEND_TIMEOUT_USEC=", absl::ToInt64Microseconds(time), "\n");
}

}  // namespace

bool HasServiceManager() { return !NotifySocketName().empty(); }

void ReportFailure(absl::string_view lines) {
  SendStateChange(StatusField(lines.substr(0, lines.find('\n'))));
  WriteAll(STDERR_FILENO, IsJournal(STDERR_FILENO) ? WithPriorities(lines, /*continued=*/false)
                                                   : std::string(lines));
}

void NotifyStatus(absl::string_view status) { SendProgress(StatusField(status)); }

void ExtendStartTimeout() { SendProgress(ExtensionField(kStartExtension)); }

void NotifyProgress(absl::string_view status) {
  SendProgress(StatusField(status) + ExtensionField(kStartExtension));
}

void NotifyReady(absl::string_view status) { SendStateChange("READY=1\n" + StatusField(status)); }

void NotifyStopping(absl::Duration drain) {
  SendStateChange("STOPPING=1\n" + StatusField("Stopping") + ExtensionField(drain + kStopMargin));
}

}  // namespace ballast::standalone

// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/systemd.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"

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

void ReportFailure(absl::string_view lines) {
  NotifyStatus(lines.substr(0, lines.find('\n')));
  WriteAll(STDERR_FILENO, IsJournal(STDERR_FILENO) ? WithPriorities(lines, /*continued=*/false)
                                                   : std::string(lines));
}

namespace {

constexpr absl::Duration kStartExtension = absl::Seconds(90);
// For the handover of leadership, and for the stop watchdog to give up a hung disk.
constexpr absl::Duration kStopMargin = absl::Seconds(35);
// systemd drops a message of more than 4096 bytes, and an escaped byte takes up to six.
constexpr size_t kStatusBytesMax = 600;

std::string NotifySocketName() {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  return name == nullptr ? "" : name;
}

// Returns 0 or the errno.
int SendNotification(const std::string& message, int flags) {
  const std::string name = NotifySocketName();
  if (name.empty()) return 0;
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (name.size() >= sizeof(address.sun_path)) return ENAMETOOLONG;
  name.copy(address.sun_path, name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const ssize_t sent = sendto(fd, message.data(), message.size(), flags | MSG_NOSIGNAL,
                              reinterpret_cast<const sockaddr*>(&address), length);
  const int error = sent < 0 ? errno : 0;
  close(fd);
  return error;
}

// Unlike progress, a change of state is not repeated, so it waits for a busy manager.
void SendStateChange(const std::string& message) {
  if (const int error = SendNotification(message, 0); error != 0) {
    LogWarning("ballastd.notify_failed",
               {{"socket", NotifySocketName()}, {"error", std::strerror(error)}});
  }
}

std::string StatusField(absl::string_view status) {
  return absl::StrCat("STATUS=", PrintableText(status.substr(0, kStatusBytesMax)), "\n");
}

std::string ExtensionField(absl::Duration time) {
  return absl::StrCat("EXTEND_TIMEOUT_USEC=", absl::ToInt64Microseconds(time), "\n");
}

}  // namespace

bool HasServiceManager() { return !NotifySocketName().empty(); }

void NotifyStatus(absl::string_view status) { SendNotification(StatusField(status), MSG_DONTWAIT); }

void ExtendStartTimeout() { SendNotification(ExtensionField(kStartExtension), MSG_DONTWAIT); }

void NotifyProgress(absl::string_view status) {
  SendNotification(StatusField(status) + ExtensionField(kStartExtension), MSG_DONTWAIT);
}

void NotifyReady(absl::string_view status) { SendStateChange("READY=1\n" + StatusField(status)); }

void NotifyStopping(absl::Duration drain) {
  SendStateChange("STOPPING=1\n" + StatusField("Stopping") + ExtensionField(drain + kStopMargin));
}

}  // namespace ballast::standalone

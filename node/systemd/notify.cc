// SPDX-License-Identifier: Apache-2.0
#include "node/systemd/notify.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"

namespace ballast::standalone {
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

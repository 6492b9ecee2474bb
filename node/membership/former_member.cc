// SPDX-License-Identifier: Apache-2.0
#include "node/membership/former_member.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/env/clock.h"
#include "common/env/file_system.h"
#include "common/rpc/own_address.h"
#include "common/security/crypto.h"
#include "common/types/node_addresses.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kListenForCalls = absl::Milliseconds(500);
constexpr int kCallPollMs = 50;
constexpr char kRejoinAdvice[] =
    "; mount its disks, or run 'ballast machine add' on another node and start this one with "
    "--join. To create a separate store instead, ";

// Empty if there is no state directory off the disks.
std::string MembershipFile(const std::vector<std::string>& disks, const std::string& disk) {
  std::string directory;
  for (const auto& [variable, below] :
       {std::pair("HOME", "/.local/state/ballast"), std::pair("XDG_STATE_HOME", "/ballast"),
        std::pair("STATE_DIRECTORY", "")}) {
    const char* const value = std::getenv(variable);
    if (value != nullptr && value[0] == '/') directory = absl::StrCat(value, below, "/");
  }
  for (const std::string& one : disks) {
    if (directory.empty() || directory.starts_with(one + "/")) return "";
  }
  return absl::StrCat(directory, "member-",
                      absl::BytesToHexString(security::Sha256(disk).substr(0, 8)));
}

// The IP address of a node that calls this port; empty if none does.
std::string AwaitMemberCall(uint16_t port) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (listener < 0) return "";
  const absl::Cleanup release = [listener] { close(listener); };
  const int on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in ip{};
  ip.sin_family = AF_INET;
  ip.sin_port = htons(port);
  auto* const generic = reinterpret_cast<sockaddr*>(&ip);
  if (bind(listener, generic, sizeof ip) != 0 || listen(listener, SOMAXCONN) != 0) return "";
  const auto readable = [](int fd) {
    pollfd state{.fd = fd, .events = POLLIN, .revents = 0};
    return poll(&state, 1, kCallPollMs) == 1;
  };
  for (const SteadyTime end = RealClock().SteadyNow() + kListenForCalls;
       RealClock().SteadyNow() < end;) {
    socklen_t size = sizeof ip;
    const int call = readable(listener) ? accept4(listener, generic, &size, SOCK_CLOEXEC) : -1;
    if (call < 0) continue;
    std::string text(sizeof kMemberCall - 1, '\0');
    if (readable(call)) (void)recv(call, text.data(), text.size(), MSG_DONTWAIT);
    close(call);
    char host[INET_ADDRSTRLEN] = {};
    if (text == kMemberCall) return inet_ntop(AF_INET, &ip.sin_addr, host, sizeof host);
  }
  return "";
}

}  // namespace

void RememberMembership(const std::vector<std::string>& disks, bool is_member) {
  for (const std::string& disk : disks) {
    const std::string path = MembershipFile(disks, disk);
    std::error_code error;
    if (path.empty() || std::filesystem::exists(path, error) == is_member) continue;
    if (is_member) {
      std::filesystem::create_directories(ParentPath(path), error);
      WriteFileAtomically(PosixFileSystem(), path, disk + "\n").IgnoreError();
    } else {
      std::filesystem::remove(path, error);
    }
  }
}

absl::Status CheckNotFormerMember(const std::vector<std::string>& disks,
                                  const std::string& address) {
  std::string files;
  for (const std::string& disk : disks) {
    const std::string path = MembershipFile(disks, disk);
    std::error_code error;
    if (std::filesystem::exists(path, error)) absl::StrAppend(&files, " ", path);
  }
  if (!files.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this machine was a node of a cluster, and its disks are empty", kRejoinAdvice,
                     "delete", files));
  }
  if ((!address.empty() && IsLoopbackAddress(address)) || !DefaultHost().ok()) {
    return absl::OkStatus();
  }
  const int port = address.empty() ? 7400 : std::atoi(address.c_str() + address.rfind(':') + 1);
  const std::string caller = AwaitMemberCall(static_cast<uint16_t>(port));
  if (caller.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("this machine is a node of the cluster of ", caller, ", and its disks are empty",
                   kRejoinAdvice, "remove it there first with 'ballast machine remove'"));
}

}  // namespace ballast::standalone

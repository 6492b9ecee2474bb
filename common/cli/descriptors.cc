// SPDX-License-Identifier: Apache-2.0
#include "common/cli/descriptors.h"

#include <poll.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/match.h"

namespace ballast {
namespace {

// More than anybody needs; "unlimited" is not taken at its word.
constexpr rlim_t kWanted = 1 << 20;

// http_proxy and https_proxy stay for `ballast import`; channels ignore them.
bool IsForOtherPrograms(absl::string_view name, absl::string_view value) {
  if (name == "GRPC_TRACE" || name == "GRPC_VERBOSITY") return false;  // they only log
  // With /dev/null, packaging/launcher.c keeps the bundled OpenSSL from reading the machine's file.
  if (name == "OPENSSL_CONF") return value != "/dev/null";
  return absl::StartsWithIgnoreCase(name, "GRPC_");
}

}  // namespace

void AllowManyDescriptors() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= kWanted) {
    return;
  }
  limit.rlim_cur = std::max(limit.rlim_cur, std::min(limit.rlim_max, kWanted));
  setrlimit(RLIMIT_NOFILE, &limit);
}

int WriteAll(int fd, absl::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd, bytes.data(), bytes.size());
    if (n >= 0) {
      bytes.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      pollfd ready = {fd, POLLOUT, 0};
      ::poll(&ready, 1, -1);
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

void ResetInheritedState() {
  std::vector<std::string> names;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const absl::string_view text = *entry;
    names.emplace_back(text.substr(0, text.find('=')));
  }
  for (const std::string& name : names) {
    const char* const value = std::getenv(name.c_str());
    if (value != nullptr && IsForOtherPrograms(name, value)) ::unsetenv(name.c_str());
  }
  ::umask(::umask(0) & (S_IRWXG | S_IRWXO));
  (void)std::signal(SIGCHLD, SIG_DFL);  // if ignored, the exit status of a child is lost
  (void)std::signal(SIGXFSZ, SIG_IGN);  // the write fails with EFBIG instead
}

void AllowLargeFiles() {
  rlimit limit = {};
  if (::getrlimit(RLIMIT_FSIZE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_FSIZE, &limit);
}

}  // namespace ballast

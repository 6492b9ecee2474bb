// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/local_clients.h"

#include <unistd.h>

#include <fstream>
#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/ip_network.h"
#include "common/env/peer_user.h"

namespace ballast::s3::console {
namespace {

bool ShowsProxy(const Request& request) {
  return request.from_trusted_proxy || request.http10 ||
         absl::c_any_of(request.headers, [](const HeaderField& header) {
           return header.name == "forwarded" || header.name == "via" ||
                  header.name == "x-real-ip" || absl::StartsWith(header.name, "x-forwarded-");
         });
}

// Reads the file, because getpwnam would load the host's libraries into a program that brings its own.
bool IsPrometheusUser(uid_t user) {
  std::ifstream accounts("/etc/passwd");
  for (std::string line; std::getline(accounts, line);) {
    if (absl::StartsWith(line, absl::StrCat("prometheus:x:", user, ":"))) return true;
  }
  return false;
}

}  // namespace

bool IsLocalScraper(const Request& request) {
  const absl::string_view address = AddressOfPeer(request.peer);
  if (ShowsProxy(request) || (!absl::StartsWith(address, "127.") && address != "::1")) return false;
  const std::optional<uid_t> user = PeerUserOf(request.socket);
  return user.has_value() && (*user == 0 || *user == ::geteuid() || IsPrometheusUser(*user));
}

}  // namespace ballast::s3::console

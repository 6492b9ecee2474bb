// SPDX-License-Identifier: Apache-2.0
#include "s3/http/own_certificate.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/host_name.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"

namespace ballast::s3 {
namespace {

// Not the addresses of IPv6, which change often and may be private to their interface.
void AddNamesOfMachine(std::set<std::string>& names) {
  boost::system::error_code ignored;
  const std::string host = absl::AsciiStrToLower(boost::asio::ip::host_name(ignored));
  if (FitsCertificate(host)) names.insert(host);
  names.insert({"localhost", "127.0.0.1", "::1"});
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    char text[NI_MAXHOST];
    if (one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
        ::getnameinfo(one->ifa_addr, sizeof(sockaddr_in), text, sizeof(text), nullptr, 0,
                      NI_NUMERICHOST) == 0) {
      names.insert(text);
    }
  }
  ::freeifaddrs(all);
}

}  // namespace

void OwnCertificate::UseSealingKey(const std::string& key) {
  const absl::MutexLock lock(&mu_);
  if (std::exchange(key_, key) != key) names_.clear();
}

absl::StatusOr<security::Credentials> OwnCertificate::Current(std::set<std::string> names) {
  AddNamesOfMachine(names);
  const absl::Time now = RealClock().WallNow();
  const int64_t month = (now - absl::UnixEpoch()) / absl::Hours(30 * 24);
  const absl::MutexLock lock(&mu_);
  if (names != names_ || month != month_) {
    const std::string secret = key_.empty() ? security::RandomBytes(32) : key_;
    ASSIGN_OR_RETURN(current_, security::IssueHttpsCertificate(secret, names, now));
    names_ = std::move(names);
    month_ = month;
  }
  return current_;
}

bool FitsCertificate(const std::string& name) {
  boost::system::error_code error;
  boost::asio::ip::make_address(name, error);
  const absl::string_view host = absl::StripPrefix(name, "*.");
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_';
  };
  return !host.empty() && (error ? std::ranges::all_of(host, is_plain) : !name.contains('%'));
}

}  // namespace ballast::s3

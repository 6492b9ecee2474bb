// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ballast::s3 {

// An HTTP or HTTPS URL as libcurl reads it, so that a check sees the host that a request reaches.
struct Url {
  // Requires "http://" or "https://" in lower case, a host, and printable ASCII without spaces.
  static std::optional<Url> Parse(absl::string_view text);

  // "https://host:443"
  std::string Origin() const;
  // Whether the host is localhost, [::1] or in 127.0.0.0/8. No name is looked up.
  bool IsLoopback() const;

  bool tls = false;
  bool has_user = false;  // an '@' precedes the host
  std::string host;       // an IPv6 address is in brackets
  std::string port;       // the scheme's, if the URL has none
};

}  // namespace ballast::s3

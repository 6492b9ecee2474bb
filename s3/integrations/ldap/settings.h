// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/config/minio_config.h"

namespace ballast::s3::ldap {

inline constexpr char kEntry[] = "identity_ldap";

struct Server {
  std::string host;  // without brackets
  int port = 0;

  std::string ToString() const;  // HOST:PORT
  bool operator==(const Server&) const = default;
};

// See docs/s3/sso.md#ldap-and-active-directory.
struct Settings {
  enum class Transport { kTls, kStartTls, kPlain };

  std::vector<Server> servers;  // tried in order
  std::string srv_record;       // a DNS name that lists the servers instead
  Transport transport = Transport::kTls;
  bool skip_verify = false;
  std::string authorities;  // PEM, in addition to the system's
  std::string bind_dn;
  std::string bind_password;  // empty: lookups are anonymous
  std::vector<std::string> user_bases;
  std::string user_filter;
  std::vector<std::string> group_bases;
  std::string group_filter;
  absl::Duration sync_interval;
  absl::Duration timeout;  // of each step: connecting, a bind, a search
  bool accept_new_ids = false;

  bool operator==(const Settings&) const = default;
};

// INVALID_ARGUMENT, which names the key. Pure.
absl::StatusOr<Settings> SettingsOf(const config::Settings& settings, const std::string& entry,
                                    const std::string& authorities);

}  // namespace ballast::s3::ldap

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "common/base/steady_time.h"

namespace ballast::s3::console {

struct Login {
  std::string access_key_id;
  std::string secret_hash;  // a login ends when its key gets another secret
  std::string csrf;
  // For the time in which the store cannot look up the key.
  iam::Principal last_principal = {};
  SteadyTime used_at = {};
  SteadyTime look_up_at = {};
  // The user's name at an OpenID provider or in the directory.
  std::string openid_name = "";
  std::string directory_name = "";
  // Set by the first verification. A gateway can outlast a restore of its cluster.
  std::optional<std::string> session_epoch = std::nullopt;
  std::optional<uint64_t> key_created_unix_ms = std::nullopt;  // likewise; see client::AccessKey

  // Whether the key exists only for this login.
  bool owns_key() const { return !openid_name.empty() || !directory_name.empty(); }
};

// The sessions of the console, by the hash of their cookie. Pure.
class LoginTable {
 public:
  static constexpr absl::Duration kLifetime = absl::Hours(12);
  // At a limit, the oldest login ends. The first keeps one key, or one user of an OpenID provider
  // or the directory, from displacing the logins of others.
  static constexpr size_t kLoginsPerKeyMax = 64;
  static constexpr size_t kLoginsMax = 16384;

  void Add(const std::string& cookie_hash, Login login, SteadyTime now);
  std::optional<Login> Find(const std::string& cookie_hash, SteadyTime now) const;
  // Replaces a login that still exists.
  void Update(const std::string& cookie_hash, Login login);
  void Remove(const std::string& cookie_hash) { entries_.erase(cookie_hash); }

 private:
  struct Entry {
    Login login;
    SteadyTime expires;
  };

  std::map<std::string, Entry> entries_;
};

// The console's cookies, which scripts cannot read. Pure.

struct Cookie {
  absl::string_view prefix;  // of its name
  absl::string_view same_site = "Strict";
  int lifetime_s = 0;  // 0: until the browser closes

  // Empty if the request has none.
  absl::string_view ValueIn(const Request& request) const;
  // An empty value removes the cookie. Without `path` it is valid for the request's directory, under
  // whatever path a proxy serves that.
  void Set(absl::string_view value, absl::string_view path, const Request& request,
           Response& response) const;
};

}  // namespace ballast::s3::console

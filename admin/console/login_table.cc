// SPDX-License-Identifier: Apache-2.0
#include "admin/console/login_table.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "s3/auth/signature_v4.h"

namespace ballast::s3::console {
namespace {

const std::string& HolderOf(const Login& login) {
  return login.owns_key() ? login.last_principal.account : login.access_key_id;
}

// Browsers share cookies among the ports of a host, so each console needs its own name.
std::string CookieStart(absl::string_view prefix, const Request& request) {
  return absl::StrCat(prefix, absl::BytesToHexString(Sha256(request.Get("host")).substr(0, 4)),
                      "=");
}

}  // namespace

void LoginTable::Add(const std::string& cookie_hash, Login login, SteadyTime now) {
  std::erase_if(entries_, [now](const auto& entry) { return entry.second.expires <= now; });
  auto oldest = entries_.end();
  auto oldest_of_key = entries_.end();
  size_t of_key = 0;
  for (auto it = entries_.begin(); it != entries_.end(); ++it) {
    const auto precedes = [&](auto other) {
      return other == entries_.end() || it->second.expires < other->second.expires;
    };
    if (precedes(oldest)) oldest = it;
    if (HolderOf(it->second.login) != HolderOf(login)) continue;
    ++of_key;
    if (precedes(oldest_of_key)) oldest_of_key = it;
  }
  if (of_key >= kLoginsPerKeyMax) {
    entries_.erase(oldest_of_key);
  } else if (entries_.size() >= kLoginsMax) {
    entries_.erase(oldest);
  }
  entries_[cookie_hash] = {std::move(login), now + kLifetime};
}

void LoginTable::Update(const std::string& cookie_hash, Login login) {
  if (const auto found = entries_.find(cookie_hash); found != entries_.end()) {
    found->second.login = std::move(login);
  }
}

std::optional<Login> LoginTable::Find(const std::string& cookie_hash, SteadyTime now) const {
  const auto found = entries_.find(cookie_hash);
  if (found == entries_.end() || found->second.expires <= now) return std::nullopt;
  return found->second.login;
}

absl::string_view Cookie::ValueIn(const Request& request) const {
  const std::string start = CookieStart(prefix, request);
  for (absl::string_view cookie : absl::StrSplit(request.Get("cookie"), ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (absl::ConsumePrefix(&cookie, start)) return cookie;
  }
  return "";
}

void Cookie::Set(absl::string_view value, absl::string_view path, const Request& request,
                 Response& response) const {
  std::string header =
      absl::StrCat(CookieStart(prefix, request), value, "; HttpOnly; SameSite=", same_site);
  if (request.over_tls || request.Get("x-forwarded-proto") == "https") header += "; Secure";
  if (!path.empty()) absl::StrAppend(&header, "; Path=", path);
  if (value.empty() || lifetime_s != 0)
    absl::StrAppend(&header, "; Max-Age=", value.empty() ? 0 : lifetime_s);
  response.AddHeader("Set-Cookie", header);
}

}  // namespace ballast::s3::console

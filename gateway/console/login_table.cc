// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/login_table.h"

#include <utility>

namespace ballast::s3::console {
namespace {

const std::string& HolderOf(const Login& login) {
  return login.owns_key() ? login.last_principal.account : login.access_key_id;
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

}  // namespace ballast::s3::console

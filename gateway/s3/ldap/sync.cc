// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/sync.h"

#include <optional>
#include <vector>

#include "client/public/cancellation.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/ldap/accounts.h"
#include "gateway/s3/ldap/lookup.h"

namespace ballast::s3::ldap {
namespace {

// If the directory shows nobody, wrong settings are more likely than that all users have left. A
// single one may have been its last.
absl::Status KeepPlausibleAbsences(Lookup& lookup, std::vector<const client::User*>& absent) {
  absl::Status status = lookup.CheckAnyUser();
  if (status.ok()) return status;
  std::erase_if(absent, [](const client::User* user) { return SuspendedSince(*user) != 0; });
  if (absent.size() > 1 || !lookup.CheckBases().ok()) absent.clear();
  return status;
}

}  // namespace

SyncResult SyncAccounts(client::Client& client, const Settings& settings,
                        client::Cancellation& cancel, absl::FunctionRef<void()> note_progress) {
  const auto opened = Lookup::Open(settings, &cancel);
  if (!opened.ok())
    return {.directory = opened.status(), .bind_refused = !absl::IsUnavailable(opened.status())};
  Lookup& lookup = **opened;
  Accounts accounts(client);
  const auto users = accounts.List();
  if (!users.ok()) return {.store = users.status()};
  SyncResult result{.directory = lookup.CheckBases()};
  const auto follow = [&](const client::User& user, const std::optional<Person>& found) {
    if (cancel.cancelled()) return;
    const absl::Status status = accounts.Follow(user, found, RealClock().WallNow());
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) result.store.Update(status);
    note_progress();
  };
  std::vector<const client::User*> absent;
  bool any_found = false;
  for (const client::User& user : *users) {
    const Person known = PersonOf(user);
    const auto found = lookup.FindUserByDn(known.dn, known.username);
    result.directory.Update(found.status());
    // Users must not keep their rights by joining more groups than the server lists.
    if (!found.ok() && !absl::IsResourceExhausted(found.status())) continue;
    if (found.ok() && found->has_value()) {
      any_found = true;
      follow(user, *found);
    } else {
      absent.push_back(&user);
    }
  }
  if (!any_found) result.directory.Update(KeepPlausibleAbsences(lookup, absent));
  for (const client::User* user : absent) {
    // Nothing is removed while the settings are in doubt.
    if (result.directory.ok() || SuspendedSince(*user) == 0) follow(*user, std::nullopt);
  }
  return result;
}

}  // namespace ballast::s3::ldap

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/sync.h"

#include <optional>
#include <vector>

#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/ldap/accounts.h"
#include "gateway/s3/ldap/lookup.h"

namespace ballast::s3::ldap {
namespace {

constexpr int kRebuildSampleUsers = 20;

// If most users seem to be namesakes, their entries have more likely been created again.
absl::Status CheckNotRebuilt(Lookup& lookup, const std::vector<client::User>& users) {
  int same = 0;
  int replaced = 0;
  for (const client::User& user : users) {
    if (same + replaced == kRebuildSampleUsers) break;
    if (user.disabled) continue;
    const Person known = PersonOf(user);
    const auto found = lookup.FindUserByDn(known.dn, known.username);
    if (absl::IsUnavailable(found.status())) return found.status();
    if (found.ok() && found->has_value()) ++(IsSamePerson(user, **found) ? same : replaced);
  }
  if (replaced < 2 || replaced <= same) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "most users have entries with new ids; if the directory was rebuilt, set accept_new_ids=on, "
      "and otherwise remove the suspended users");
}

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
  bool any_replaced = false;
  for (const client::User& user : *users) {
    const Person known = PersonOf(user);
    const auto found = lookup.FindUserByDn(known.dn, known.username);
    result.directory.Update(found.status());
    // Users must not keep their rights by joining more groups than the server lists.
    if (!found.ok() && !absl::IsResourceExhausted(found.status())) continue;
    const bool exists = found.ok() && found->has_value();
    any_found |= exists;
    if (exists && IsSamePerson(user, **found)) {
      follow(user, *found);
    } else {
      any_replaced |= exists;
      absent.push_back(&user);
    }
  }
  if (any_replaced) result.directory.Update(CheckNotRebuilt(lookup, *users));
  if (!any_found) result.directory.Update(KeepPlausibleAbsences(lookup, absent));
  for (const client::User* user : absent) {
    // Nothing is removed while the settings are in doubt.
    if (result.directory.ok() || SuspendedSince(*user) == 0) follow(*user, std::nullopt);
  }
  if (result.directory.ok()) result.directory = lookup.CheckGroupFilter().status();
  if (result.directory.ok()) result.directory = lookup.CheckAccountStates();
  return result;
}

absl::Status CheckReplacement(client::Client& client, Lookup& lookup, const Person& found) {
  const absl::StatusOr<client::User> user = client::Users(client).Find(AccountOf(found.dn));
  if (absl::IsNotFound(user.status())) return absl::OkStatus();
  if (!user.ok() || IsSamePerson(*user, found)) return user.status();
  ASSIGN_OR_RETURN(const std::vector<client::User> users, Accounts(client).List());
  return CheckNotRebuilt(lookup, users);
}

}  // namespace ballast::s3::ldap

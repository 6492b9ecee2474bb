// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/lookup.h"
#include "s3/integrations/ldap/person.h"
#include "s3/integrations/ldap/settings.h"

namespace ballast::s3::ldap {

// The directory of an endpoint. Its settings and mappings are at most a second old, and are read only
// on demand. Thread-safe; `client` outlives it. Failure: the client's.
class Directory {
 public:
  explicit Directory(client::Client& client);
  ~Directory();

  // Null if no directory is enabled. INVALID_ARGUMENT as SettingsOf.
  absl::StatusOr<std::shared_ptr<const Settings>> FindSettings();
  // The same pointer while they are unchanged.
  absl::StatusOr<std::shared_ptr<const Mappings>> FindMappings();
  // Makes earlier changes take effect here at once.
  void Forget();

  // Verifies a password for a client at `peer`. Its S3 errors reveal nothing about the directory.
  absl::StatusOr<Person> Authenticate(const std::string& name, const std::string& password,
                                      absl::string_view peer);

  // Runs the sync job if they have changed. It starts with the first directory. Calls do not overlap.
  void OnSettings(const config::Settings& settings, const std::string& authorities);
  // Interrupts all calls to the directory, now and later.
  void Stop();

  client::Client& client();

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

// The first failure of each.
struct SyncResult {
  absl::Status directory = absl::OkStatus();
  absl::Status store = absl::OkStatus();
  bool bind_refused = false;
};

// Compares every stored user with the directory. One whom it cannot look up stays as it is. Any number
// of endpoints may do this at once.
SyncResult SyncAccounts(client::Client& client, const Settings& settings,
                        client::Cancellation& cancel, absl::FunctionRef<void()> note_progress);

// Precedes Accounts::Update. FAILED_PRECONDITION if that would remove an earlier namesake while the
// directory seems to have been rebuilt.
absl::Status CheckReplacement(client::Client& client, Lookup& lookup, const Person& found);

}  // namespace ballast::s3::ldap

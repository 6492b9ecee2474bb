// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "gateway/s3/ldap/mappings.h"
#include "gateway/s3/ldap/person.h"
#include "gateway/s3/ldap/settings.h"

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

}  // namespace ballast::s3::ldap

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/records/sealing_keys.h"
#include "client/client.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {

// The masters keep role client from reading below access_keys/, and readers of access keys skip a
// name that starts with a dot.
inline constexpr absl::string_view kProviderDirectory = "access_keys/.openid";

struct StoredProvider {
  Provider settings;
  // Random bytes from which sessions are derived. They change with any setting but the rules for
  // service accounts, which ends the sessions.
  // Empty, like the client secret, if the record cannot be decrypted.
  std::string session_secret = "";
  std::set<std::string> nodes = {};  // whose variables describe it; empty: a command added it
  uint64_t generation = 0;
};

// The cluster's OpenID providers: one small object each (catalog/FORMATS.md). If the cluster has
// a sealing key, the secrets are encrypted with it before they leave this process. Nothing is cached.
//
// Concurrency: thread-safe. Failure: the client's. A call that was interrupted is completed by repeating it.
class ProviderStore {
 public:
  explicit ProviderStore(client::Client& client) : client_(client), keys_(client) {}

  // Sorted.
  absl::StatusOr<std::vector<std::string>> Names();
  // NOT_FOUND. A damaged record has only its name.
  absl::StatusOr<StoredProvider> Read(const std::string& name);

  // A provider that is replaced keeps its users. ALREADY_EXISTS unless `replace`; INVALID_ARGUMENT.
  absl::Status Add(const Provider& provider, bool replace);
  // Also removes the provider's users and their keys, and returns the number of users. NOT_FOUND.
  absl::StatusOr<uint64_t> Remove(const std::string& name);

  // Records that the variables of `node` describe the provider. ALREADY_EXISTS if a command added it.
  absl::Status Declare(const Provider& provider, const std::string& node);
  // Records that they do not, and returns whether that removed the provider. Its users stay, without rights,
  // for a provider with the same name, URL and client id.
  absl::StatusOr<bool> Withdraw(const std::string& name, const std::string& node);

 private:
  // `admit` sees the present record, whose generation is 0 if there is none, and may change its nodes.
  absl::Status Put(const Provider& provider,
                   absl::FunctionRef<absl::Status(StoredProvider&)> admit);
  absl::Status Write(const StoredProvider& provider);

  client::Client& client_;
  client::SealingKeys keys_;
};

}  // namespace ballast::s3::oidc

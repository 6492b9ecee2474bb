// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/records/records.h"
#include "client/client.h"
#include "client/master/recent_values.h"
#include "s3/integrations/oidc/provider.h"
#include "s3/integrations/oidc/provider_store.h"
#include "s3/integrations/oidc/relying_party.h"

namespace ballast::s3::oidc {

using ProviderPtr = std::shared_ptr<const StoredProvider>;

struct Subject {
  ProviderPtr provider;
  Identity identity;
};

// The providers of an endpoint, as of a second ago at most. One whose record cannot be decrypted does not
// exist here. Thread-safe; `client` outlives it. Failure: the client's.
class Providers {
 public:
  explicit Providers(client::Client& client) : store_(client), found_(client, kProviderDirectory) {}

  // Null if there is none.
  absl::StatusOr<ProviderPtr> Find(const std::string& name);
  // By name.
  absl::StatusOr<std::vector<ProviderPtr>> List();

  // The first provider that accepts the token, among those of the role. If no provider has that role, among
  // those with a policy claim or, for a pod, rules for service accounts.
  // RelyingParty's errors, and AccessDenied if a condition does not hold.
  absl::StatusOr<Subject> Verify(const Token& token, absl::string_view role_arn,
                                 absl::string_view access_token);

  // Makes earlier changes take effect here at once.
  void Forget();

  RelyingParty& party() { return party_; }

 private:
  ProviderStore store_;
  client::RecordCache found_;
  client::RecentValues<std::vector<std::string>> names_;  // one entry
  RelyingParty party_{Fetch, RealClock()};
};

}  // namespace ballast::s3::oidc

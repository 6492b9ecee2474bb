// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "absl/functional/function_ref.h"
#include "catalog/policy/evaluator.h"

// A request is decided for its connection, and for each client that its headers name without proof. The strictest
// decision holds, so a proxy lends its clients no right, and a forged header gives none. Pure.

namespace ballast::s3::iam {

// Keys of the context that no policy can name: the addresses of those clients, and their aws:SecureTransport.
inline constexpr char kClientAddressesKey[] = "clients:sourceip";
inline constexpr char kClientsSecureKey[] = "clients:securetransport";
// More count as an exceeded budget.
inline constexpr size_t kClientAddressesMax = 16;

// Calls `decide` within one DecisionBudget, and changes the request's context in between.
Decision DecideForAllClients(AccessRequest& request, absl::FunctionRef<Decision()> decide);

// Adds a client that is in no network that a policy would single out.
void AddUnknownClient(Context& context);

}  // namespace ballast::s3::iam

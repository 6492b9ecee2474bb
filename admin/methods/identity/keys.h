// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "catalog/identity/access_keys.h"

// Keeps administrators from locking themselves out.

namespace ballast::admin {

// FAILED_PRECONDITION if a key can administer the store now, and none could after `change` has edited
// each. A caller without a key is not refused: it stays an administrator, and can create one.
absl::Status CheckAdministratorRemains(Call& call,
                                       absl::FunctionRef<void(client::AccessKey&)> change);
// The same for the loss of all keys of a user.
absl::Status CheckAdministratorRemains(Call& call, const std::string& user);

}  // namespace ballast::admin

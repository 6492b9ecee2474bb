// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catalog/policy/evaluator.h"

namespace ballast::s3::console {

// Decides which pages the console shows.
enum class Role { kUser, kViewer, kAdmin };

// `context` has the request's condition keys.
Role RoleOf(const iam::Principal& principal, const iam::Context& context = {});
const char* RoleName(Role role);

}  // namespace ballast::s3::console

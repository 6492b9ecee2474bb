// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "protos/admin_integrations.pb.h"

namespace ballast::admin {

// The kinds of integration with the description of their keys, for forms and help. Pure.
std::vector<v1::admin::IntegrationKind> IntegrationKinds();

}  // namespace ballast::admin

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/types/span.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::s3::iam {

// Why one of a statement's actions can never match a request: none of the resources is of its kind, or a condition
// needs a key that it never has. Empty if there is no such action. The texts are those of the document. Pure.
std::string FindDefect(const Statement& statement, absl::Span<const std::string> actions,
                       absl::Span<const std::string> resources);

}  // namespace ballast::s3::iam

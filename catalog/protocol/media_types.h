// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"

namespace ballast::s3 {

// The Content-Type for a file or key, by its extension in any case. It is the same on every machine.
absl::string_view MediaTypeOf(absl::string_view name);

}  // namespace ballast::s3

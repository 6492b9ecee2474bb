// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "gateway/s3/api/call.h"
#include "gateway/s3/api/encryption.h"

namespace ballast::s3 {

// Fills `put` with all that the request and its bucket give to a new object, except the content and the
// conditions, and checks that the caller may set it. Returns the key for the content. `put` refers to `call`.
absl::StatusOr<std::optional<DataKey>> PrepareNewObject(Call& call, absl::string_view name,
                                                        client::PutOptions& put);

}  // namespace ballast::s3

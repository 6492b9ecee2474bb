// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/s3/api/call.h"

// Kept version ids in requests. Handlers pass ids as numbers, from which the text of a kept one cannot
// be computed, so a call remembers the texts that it has seen.

namespace ballast::s3 {

// As ReadVersionId, and remembers the text.
std::optional<uint64_t> RememberVersionId(Call& call, absl::string_view text);

// The text of an id that is the store's own, is in the request's parameters, or was remembered;
// otherwise empty.
std::string KnownVersionId(const Call& call, uint64_t version_id);
// The same, but also asks the masters for a version or the current marker of the request's key.
std::string FindVersionId(Call& call, uint64_t version_id);

// The value of kKeptIdName for the request's new entry; empty unless it has both an imported time and
// an id that can be kept. AccessDenied.
absl::StatusOr<std::string> RequestedKeptId(Call& call);

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace ballast {

// The associated data of the authority's sealed private key.
inline constexpr char kAuthorityKeyContext[] = "authority key";

}  // namespace ballast

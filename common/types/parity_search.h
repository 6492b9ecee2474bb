// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace ballast {

// Masters put this into RepairState.quarantined and into the refusal of a purge while a restored
// store may still recover objects. Clients of other releases match it, so it must never change.
inline constexpr absl::string_view kSearchingForParity = "the store is still searching for parity";

inline bool MentionsParitySearch(absl::string_view text) {
  return absl::StrContains(text, kSearchingForParity);
}

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "common/types/ids.h"
#include "protos/master_log.pb.h"
#include "services/master/metadata/chunk_table.h"

// A StripeLayout in log commands and images.
namespace ballast::master {

inline v1::master_log::StripeLayout ToLogged(const StripeLayout& stripe) {
  v1::master_log::StripeLayout logged;
  logged.set_first_fragment(stripe.first);
  stripe.profile.CopyTo(logged);
  return logged;
}

// Nothing if the codec is unknown, or a chunk of this length cannot have the layout.
inline std::optional<StripeLayout> ParseLayout(const v1::master_log::StripeLayout& logged,
                                               uint64_t chunk_bytes) {
  const StripeLayout stripe{logged.first_fragment(), ErasureProfile::Of(logged)};
  const bool valid = logged.codec() == 0 && StripeGeometry{stripe.profile, chunk_bytes}.valid() &&
                     stripe.first > 0 && stripe.first <= ChunkHandle::kSequenceMax - kFragmentsMax;
  return valid ? std::optional(stripe) : std::nullopt;
}

}  // namespace ballast::master

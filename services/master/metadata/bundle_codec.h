// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "protos/master_log.pb.h"
#include "services/master/metadata/bundle_table.h"

// A Bundle in log commands and images.
namespace ballast::master {

v1::master_log::Bundle ToLogged(const Bundle& bundle);

// Nothing unless the profile is valid, the pieces are different sequences, and some member is live.
std::optional<Bundle> ParseBundle(const v1::master_log::Bundle& logged);

// Whether the pieces can have these lengths.
bool HasValidLengths(const Bundle& bundle, absl::Span<const uint32_t> lengths);

}  // namespace ballast::master

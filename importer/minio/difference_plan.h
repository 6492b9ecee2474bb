// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "replication/transfer/key_plan.h"

// Which earlier copies of a key's versions are outdated. Pure.

namespace ballast::s3::importer {

// For each entry of the destination, an index into the source's history.
using Originals = std::vector<std::optional<size_t>>;

// By what listings show. The caller resets those whose other attributes differ.
Originals FindOriginals(const History& source, const History& destination,
                        Versioning source_versioning);

// The entries of the destination, in ascending order, without which it is a prefix of the source's
// convertible entries. Appending the rest then gives the source's history.
std::vector<size_t> PlanRemovals(const History& source, const Originals& originals);

}  // namespace ballast::s3::importer

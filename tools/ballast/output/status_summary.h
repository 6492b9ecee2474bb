// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "protos/admin_cluster.pb.h"
#include "protos/findings.pb.h"

// The text of `ballast status`. Pure.

namespace ballast::client {

// The number of lines does not grow with the disks, groups, buckets or findings.
std::string StatusSummaryText(const v1::admin::GetStatusResponse& status);

// Whole lines that the text of --verbose has too.
std::string StoredLine(const v1::admin::GetStatusResponse& status);
std::string LabeledFindingLine(const v1::Finding& finding);
// Explains why more objects are `affected` by a problem than are stored; otherwise empty.
std::string AffectedCountNote(const v1::admin::GetStatusResponse& status, uint64_t affected);

// "7.4 GiB at most for new objects, with 3 copies". Requires: has_usable_bytes().
std::string UsableText(const v1::Capacity& capacity);

}  // namespace ballast::client

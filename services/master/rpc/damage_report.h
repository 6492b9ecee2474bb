// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/raft/state_machine.h"
#include "common/types/cluster/nodes.h"

namespace ballast::master {

// The finding of `ballast status`, if there are such objects.
inline std::optional<NodeReport> ReportOf(const LostObjects& lost) {
  constexpr size_t kShownMax = 5;
  if (lost.count == 0) return std::nullopt;
  std::string text = absl::StrCat("a damaged block of the metadata database held the content of ",
                                  lost.count, lost.count == 1 ? " object" : " objects");
  for (size_t i = 0; i < std::min(lost.names.size(), kShownMax); ++i) {
    absl::StrAppend(&text, i == 0 ? ": " : ", ", PrintableKey(lost.names[i]));
  }
  if (lost.names.size() > kShownMax) text += " and more, which 'ballast backup FILE' lists";
  return NodeReport{.code = v1::Finding::CODE_METADATA_DAMAGED,
                    .severity = v1::Finding::SEVERITY_CRITICAL,
                    .text = text,
                    .remedy =
                        "check the disk, and write these objects again or delete them; an "
                        "earlier backup may have them (docs/operations/disks.md#damaged-metadata)"};
}

}  // namespace ballast::master

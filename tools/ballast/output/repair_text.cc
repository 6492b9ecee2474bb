// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/output/repair_text.h"

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::client {

std::string RepairPaceText(const v1::RepairState& repair) {
  const bool held = !repair.blocked().empty() || repair.only_last_copies();
  if (held && repair.copies_under_way() == 0) return "waiting";
  return absl::StrCat(FormatBytes(repair.bytes_per_second()), "/s, ", EtaText(repair.eta_ms()));
}

}  // namespace ballast::client

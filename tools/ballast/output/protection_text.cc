// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/output/protection_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/types/erasure_profile.h"
#include "common/types/profile_choice.h"
#include "gateway/admin/views.h"
#include "protos/protection.pb.h"

namespace ballast::client {
namespace {

// A lower bound: the totals do not tell how much the members of a bundle differ in length.
std::string CodedOverheadLine(const v1::ProtectionState& state) {
  double bytes = 0;
  double disk_bytes = 0;
  for (const v1::LayoutUsage& usage : state.layouts()) {
    const ErasureProfile profile = ErasureProfile::Of(usage);
    if (!profile.coded()) continue;
    bytes += static_cast<double>(usage.bytes());
    disk_bytes += static_cast<double>(usage.bytes()) * profile.fragments() / profile.data;
  }
  if (!state.bundles() || bytes == 0) return "";
  return absl::StrFormat(
      "coded chunks take at least %.2f of disk per byte; small ones of unequal length take more\n",
      disk_bytes / bytes);
}

}  // namespace

std::string ConversionText(const v1::ProtectionState& state) {
  if (!state.converting() || state.shards_left() == 0) return "";
  const uint32_t total = std::max(state.shards_total(), state.shards_left());
  return absl::StrCat(
      "converting: ", FormatBytes(state.bytes_converted()), " done, ",
      100 * (total - state.shards_left()) / total, "% of the objects checked",
      state.waiting_for().empty() ? "" : "; waiting: ", PrintableText(state.waiting_for()));
}

std::string ProtectionText(const ProtectionStatus& status) {
  std::string text = absl::StrFormat("%-20s  %-7s  %-7s  %-13s  %-6s  %s\n", "BUCKET", "SURVIVE",
                                     "ERASURE", "STORED AS", "COPIES", "DISK PER BYTE");
  std::string notes;
  for (const admin::ProtectionRow& row : admin::ProtectionRows(status)) {
    const uint32_t copies = FailuresOf(status.settings, row.bucket) + 1;
    absl::StrAppendFormat(&text, "%-20s  %-7d  %-7s  %-13s  %-6d  %.2f\n",
                          row.bucket.empty() ? "(default)" : PrintableText(row.bucket),
                          row.failures, row.setting, admin::LayoutName(row.profile), copies,
                          DiskBytesPerByte(row.profile, copies));
    if (ErasureProfile::Parse(row.setting).value_or(row.profile) != row.profile) {
      absl::StrAppend(&notes, "note: ", row.setting,
                      " is not used while it has more fragments than there are disks, or less "
                      "parity than the failures to survive\n");
    }
  }
  for (const v1::LayoutUsage& usage : status.state.layouts()) {
    absl::StrAppend(&text, "stored as ", admin::LayoutName(ErasureProfile::Of(usage)), ": ",
                    FormatBytes(usage.bytes()), " in ", usage.chunks(),
                    usage.chunks() == 1 ? " chunk\n" : " chunks\n");
  }
  if (!status.state.layouts().empty()) {
    text += "these totals omit replicated chunks under 1 MiB\n";
  }
  text += CodedOverheadLine(status.state);
  const std::string conversion = ConversionText(status.state);
  if (!conversion.empty()) {
    absl::StrAppend(&text, conversion, "\n");
  } else if (!status.state.waiting_for().empty()) {
    absl::StrAppend(&notes, "note: ", PrintableText(status.state.waiting_for()), "\n");
  } else if (status.state.converting() && status.state.bundles()) {
    text += "converting: recent changes; small objects stay replicated until they are bundled\n";
  }
  return text + notes;
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "client/cli/protection_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/types/erasure_profile.h"
#include "common/types/profile_choice.h"

namespace ballast::client {
namespace {

using Json = nlohmann::ordered_json;

// A setting and what it means with the present disks.
struct ProtectionRow {
  std::string bucket;
  uint32_t failures = 0;
  std::string setting;
  ErasureProfile profile;
};

std::vector<ProtectionRow> ProtectionRows(const ProtectionStatus& status) {
  const uint32_t of_store = status.settings.default_replicas() - 1;
  std::vector<ProtectionRow> rows;
  for (const v1::Protection& protection : status.settings.protections()) {
    ProtectionRow& row = rows.emplace_back();
    row.bucket = protection.bucket();
    row.failures = row.bucket.empty() ? of_store : protection.failures();
    row.setting = protection.mode() == v1::ERASURE_MODE_FIXED
                      ? ErasureProfile::Of(protection).ToString()
                  : protection.mode() == v1::ERASURE_MODE_AUTO    ? "auto"
                  : protection.mode() == v1::ERASURE_MODE_COMPACT ? "compact"
                                                                  : "off";
    for (const v1::ProtectionState::Profile& profile : status.state.profiles()) {
      if (profile.bucket() == row.bucket) row.profile = ErasureProfile::Of(profile);
    }
  }
  if (rows.empty()) rows.push_back({"", of_store, "off", {}});
  return rows;
}

std::string LayoutName(ErasureProfile profile) {
  return profile.coded() ? profile.ToString() : "replicas";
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
                                     "ERASURE", "LARGE OBJECTS", "COPIES", "DISK PER BYTE");
  std::string notes;
  for (const ProtectionRow& row : ProtectionRows(status)) {
    absl::StrAppendFormat(&text, "%-20s  %-7d  %-7s  %-13s  %-6d  %.2f\n",
                          row.bucket.empty() ? "(default)" : PrintableText(row.bucket),
                          row.failures, row.setting, LayoutName(row.profile), row.failures + 1,
                          DiskBytesPerByte(row.profile, row.failures + 1));
    if (row.profile.coded() && row.profile.parity < row.failures) {
      absl::StrAppend(&notes, "note: ", row.profile.ToString(),
                      " survives one disk or machine, as the metadata of this cluster does; with "
                      "'--erasure auto', the data survives ",
                      row.failures, "\n");
    }
    if (ErasureProfile::Parse(row.setting).value_or(row.profile) != row.profile) {
      absl::StrAppend(&notes, "note: ", row.setting,
                      " is not used while it has more fragments than there are disks, or less "
                      "parity than the failures to survive\n");
    }
  }
  for (const v1::LayoutUsage& usage : status.state.layouts()) {
    absl::StrAppend(&text, "stored as ", LayoutName(ErasureProfile::Of(usage)), ": ",
                    FormatBytes(usage.bytes()), " in ", usage.chunks(),
                    usage.chunks() == 1 ? " chunk\n" : " chunks\n");
  }
  const std::string conversion = ConversionText(status.state);
  if (!conversion.empty()) {
    absl::StrAppend(&text, conversion, "\n");
  } else if (!status.state.waiting_for().empty()) {
    absl::StrAppend(&notes, "note: ", PrintableText(status.state.waiting_for()), "\n");
  }
  return text + notes;
}

std::string ProtectionJson(const ProtectionStatus& status) {
  Json rules = Json::array();
  for (const ProtectionRow& row : ProtectionRows(status)) {
    rules.push_back({{"bucket", row.bucket},
                     {"survive", row.failures},
                     {"erasure", row.setting},
                     {"layout", LayoutName(row.profile)}});
  }
  Json layouts = Json::object();
  for (const v1::LayoutUsage& usage : status.state.layouts()) {
    layouts[LayoutName(ErasureProfile::Of(usage))] = {{"chunks", usage.chunks()},
                                                      {"bytes", usage.bytes()}};
  }
  const v1::ProtectionState& state = status.state;
  const Json json = {{"rules", rules},
                     {"layouts", layouts},
                     {"converting", state.converting()},
                     {"shards_left", state.shards_left()},
                     {"shards_total", state.shards_total()},
                     {"chunks_converted", state.chunks_converted()},
                     {"bytes_converted", state.bytes_converted()},
                     {"conversions_failed", state.conversions_failed()},
                     {"waiting_for", state.waiting_for()}};
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

}  // namespace ballast::client

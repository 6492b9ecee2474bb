// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/check_report.h"

#include <cstdint>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "gateway/admin/replication_report.h"

namespace ballast::admin {
namespace {

constexpr uint64_t kCheckFailuresMin = 3;  // for a finding

// Empty for none.
std::string KeysText(uint64_t count, const char* what) {
  return count == 0 ? "" : absl::StrCat(client::Quantity(count, "key", "keys"), " ", what);
}

std::string DifferingText(const api::CopyCheck& check) {
  return KeysText(check.differing_keys(), "missing or different, and not repaired");
}

std::string RepairedText(const api::CopyCheck& check) {
  return check.lost_bucket() ? "the remote bucket was gone, so the copy started again"
                             : KeysText(check.repaired_keys(), "lost or damaged, and sent again");
}

std::string ExpiredText(const api::CopyCheck& check) {
  return KeysText(check.expired_keys(), "removed by the destination's lifecycle rules");
}

std::string CheckFailureText(const api::CopyCheck& check) {
  return check.failures() < kCheckFailuresMin ? "" : "it keeps failing: " + check.error();
}

}  // namespace

std::string CheckText(const api::CopyCheck& check) {
  std::string text = "not finished yet";
  if (check.finished_unix_ms() != 0) {
    const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(check.finished_unix_ms()));
    text = absl::StrCat(absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone()), ": ",
                        client::Quantity(check.keys(), "key", "keys"), " compared, ",
                        FormatBytes(check.read_bytes()), " read");
  }
  for (const std::string& part : {DifferingText(check), RepairedText(check), ExpiredText(check),
                                  KeysText(check.unread_keys(), "could not be read"),
                                  KeysText(check.running_keys(), "compared in the running pass")}) {
    if (!part.empty()) absl::StrAppend(&text, "; ", part);
  }
  if (!check.error().empty()) absl::StrAppend(&text, "; the last attempt failed: ", check.error());
  return text;
}

client::Findings CheckFindings(const api::ReplicationStatus& status) {
  client::Findings findings;
  const auto add = [&](std::string (*text)(const api::CopyCheck&), v1::Finding::Code code,
                       const client::Remedy& remedy) {
    const auto applies = [text](const auto& target) { return !text(target.check()).empty(); };
    const auto count = absl::c_count_if(status.targets(), applies);
    if (count == 0) return;
    const api::ReplicationProgress& first = *absl::c_find_if(status.targets(), applies);
    findings.push_back(client::MakeFinding(
        code, remedy.text.empty() ? v1::Finding::SEVERITY_NOTICE : v1::Finding::SEVERITY_WARNING,
        {},
        absl::StrCat("check of ", TargetName(first),
                     count == 1 ? "" : absl::StrCat(" (and ", count - 1, " more)"), ": ",
                     text(first.check())),
        remedy));
  };
  add(DifferingText, v1::Finding::CODE_COPY_DIFFERS,
      {"see why, and run it again after the fix", "ballast replicate verify --repair"});
  add(RepairedText, v1::Finding::CODE_COPY_DIFFERS,
      {"look for the cause at the destination; the next clean check ends this warning",
       "ballast replicate verify"});
  add(CheckFailureText, v1::Finding::CODE_REPLICATION_FAILING,
      {"fix the destination, then run", "ballast replicate verify"});
  add(ExpiredText, v1::Finding::CODE_COPY_LIMITED, {});
  return findings;
}

}  // namespace ballast::admin

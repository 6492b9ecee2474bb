// SPDX-License-Identifier: Apache-2.0
#include "client/admin/findings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"

namespace ballast::client {

v1::Finding MakeFinding(v1::Finding::Code code, v1::Finding::Severity severity,
                        const Subject& subject, absl::string_view text, const Remedy& remedy) {
  v1::Finding finding;
  finding.set_code(code);
  finding.set_severity(severity);
  finding.set_text(PrintableText(text));
  finding.mutable_subject()->set_kind(subject.kind);
  finding.mutable_subject()->set_name(PrintableText(subject.name));
  finding.mutable_subject()->set_server_id(subject.server_id);
  finding.mutable_subject()->set_address(PrintableText(subject.address));
  if (!remedy.text.empty()) {
    finding.mutable_remedy()->set_text(PrintableText(remedy.text));
    finding.mutable_remedy()->set_command(PrintableText(remedy.command));
    finding.mutable_remedy()->set_destructive(remedy.destructive);
  }
  return finding;
}

std::string FindingLine(const v1::Finding& finding) {
  const v1::Finding::Remedy& remedy = finding.remedy();
  return absl::StrCat(finding.text(), remedy.text().empty() ? "" : "; ", remedy.text(),
                      remedy.command().empty() ? "" : ": ", remedy.command());
}

v1::Finding::Severity WorstSeverity(const Findings& findings) {
  v1::Finding::Severity worst = v1::Finding::SEVERITY_UNSPECIFIED;
  for (const v1::Finding& finding : findings) worst = std::max(worst, finding.severity());
  return worst;
}

std::string Quantity(uint64_t count, absl::string_view one, absl::string_view many) {
  return absl::StrCat(count, " ", count == 1 ? one : many);
}

}  // namespace ballast::client

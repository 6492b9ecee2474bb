// SPDX-License-Identifier: Apache-2.0
#include "tools/import/redundancy_check.h"

#include <algorithm>
#include <initializer_list>

#include "common/base/status_macros.h"

namespace ballast::s3::importer {
namespace {

absl::Status CheckNoneOf(const client::Redundancy& redundancy,
                         std::initializer_list<v1::Finding::Code> codes) {
  for (const v1::Finding& finding : redundancy.findings) {
    if (finding.severity() >= v1::Finding::SEVERITY_DEGRADED &&
        std::find(codes.begin(), codes.end(), finding.code()) != codes.end()) {
      return absl::UnavailableError("the conversion needs full redundancy: " + finding.text());
    }
  }
  return redundancy.known ? absl::OkStatus() : absl::UnavailableError(redundancy.text);
}

}  // namespace

absl::Status CheckFormed(const client::Redundancy& redundancy) {
  using v1::Finding;
  return CheckNoneOf(redundancy,
                     {Finding::CODE_NO_LEADER, Finding::CODE_MACHINE_DOWN,
                      Finding::CODE_TOO_FEW_VOTERS, Finding::CODE_VOTER_DOWN,
                      Finding::CODE_METADATA_DAMAGED, Finding::CODE_METADATA_LACKS_COPIES});
}

absl::Status CheckProtected(const client::Redundancy& redundancy) {
  using v1::Finding;
  RETURN_IF_ERROR(CheckFormed(redundancy));
  return CheckNoneOf(redundancy,
                     {Finding::CODE_OBJECTS_UNREADABLE, Finding::CODE_OBJECTS_LACK_COPIES,
                      Finding::CODE_OBJECTS_ON_ONE_MACHINE});
}

}  // namespace ballast::s3::importer

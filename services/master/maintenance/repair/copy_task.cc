// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_task.h"

namespace ballast::master {

absl::string_view CopyPurposeName(CopyPurpose purpose) {
  switch (purpose) {
    case CopyPurpose::kRequested:
      return "requested";
    case CopyPurpose::kRepair:
      return "repair";
    case CopyPurpose::kRebalance:
      return "rebalance";
    case CopyPurpose::kDrain:
      return "drain";
    case CopyPurpose::kSpread:
      return "spread over zones";
    case CopyPurpose::kRelocate:
      return "storage class";
  }
  return "";
}

}  // namespace ballast::master

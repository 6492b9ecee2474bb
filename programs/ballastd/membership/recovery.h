// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/disks/disk_survey.h"

namespace ballast::standalone {

// INVALID_ARGUMENT, naming the right value, unless `given` is the id of the surveyed store.
absl::Status CheckRecoveryConfirmed(const std::string& given, const Survey& survey);

// `ballastd --recover-once`: whether `given` is the code that confirms RecoverNode for this stopped
// node. If not, and `given` is not empty, it logs the code or why there is none. The code is a hash of
// the node's id and its position in the logs of the groups that have no majority. A recovery or a new
// leader therefore ends its validity, and a setting that is left behind does no harm.
bool CheckRecoveryCode(FileSystem& fs, const std::string& root, const std::string& given);

struct Recovery {
  bool alone = false;  // all other members of both groups are locked out
  std::string note;    // for the operator
};

// `ballastd --recover`: makes this stopped node the only voter of both groups below `root`, and
// records in `security` that the other members are to be locked out. In a cluster that may have
// several groups of masters, it follows recovery_plan.h instead. Repeatable after a crash.
//   FAILED_PRECONDITION   this node holds no metadata, or a majority of the voters responds
absl::StatusOr<Recovery> RecoverNode(FileSystem& fs, const std::string& root,
                                     security::SecurityStore& security,
                                     const std::function<void()>& before_change);

}  // namespace ballast::standalone

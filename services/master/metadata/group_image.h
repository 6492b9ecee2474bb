// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/raft/state_machine.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/objects/rule_table.h"

// The records of the image "group" (services/master/FORMATS.md).

namespace ballast::master {

struct GroupImage {
  v1::master_log::GroupHeader header;
  std::shared_ptr<SharedRules> rules;  // null unless header.holds_rules
};

// DATA_LOSS. The caller validates the header's other fields.
absl::StatusOr<GroupImage> ReadGroupImage(absl::string_view image);

// Later changes of the rules do not affect the result, which any one thread may read.
std::unique_ptr<ImagePieces> WriteGroupImage(const GroupImage& image);

}  // namespace ballast::master

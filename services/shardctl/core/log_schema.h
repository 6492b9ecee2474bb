// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/types/command_schema.h"

namespace ballast::shardctl {

// The schema of shardctl_log::Command, with the feature level of every command and field.
const CommandSchema& LogSchema();

}  // namespace ballast::shardctl

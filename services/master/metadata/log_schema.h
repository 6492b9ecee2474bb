// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/types/command_schema.h"

namespace ballast::master {

// The schema of master_log::Entry, with the feature level of every command and field.
const CommandSchema& LogSchema();

}  // namespace ballast::master

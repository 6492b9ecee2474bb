// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/types/command_schema.h"

namespace ballast::master {

// The schema of master_log::Entry, with the feature levels of new commands and fields.
const CommandSchema& LogSchema();

}  // namespace ballast::master

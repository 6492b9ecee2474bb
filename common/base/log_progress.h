// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/base/log.h"

namespace ballast {

// Writes a line of level I, also when only warnings are wanted. It is for long work that an operator waits for.
void LogProgress(absl::string_view event, std::initializer_list<LogField> fields);

}  // namespace ballast

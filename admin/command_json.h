// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/contract.h"

#include <string>
#include <vector>

// What `ballast --json` shows of a response. Scripts rely on these forms, so they do not follow the messages. Pure.

namespace ballast::admin {

// Lines of JSON without a final newline; empty if the subcommand prints nothing. `omitted` names a field
// to leave out.
std::string CommandJson(const Message& response, const std::string& omitted = "");

// The response's field `warnings`, if it has one.
std::vector<std::string> WarningsOf(const Message& response);

}  // namespace ballast::admin

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/object_path.h"

// Copies, moves and synchronizes files and objects, several at once. One that fails is reported, and
// keeps no other from being transferred.

namespace ballast::client {

// cp, mv and sync, and put and get with -r.
absl::Status RunTransfer(Command& command);

// Removes the objects and reports each result. `are_moved`: only each failure.
absl::Status RemoveObjects(Command& command, const std::vector<Removal>& removals,
                           bool are_moved = false);

// What the command line says of each object.
PutOptions PutOptionsOf(Command& command);
GetOptions GetOptionsOf(Command& command);

// Warns if the object has fewer copies than it should.
void NoteMissingCopies(const std::string& key, const PutResult& result);

}  // namespace ballast::client

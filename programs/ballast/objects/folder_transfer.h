// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "programs/ballast/command.h"

namespace ballast::client {

// Whole folders, for put -r and get -r: several files at once, one that fails keeps no other from being
// transferred, and each failure is said.

// Every file below options.file becomes an object: options.key, a slash, and its path there.
absl::Status PutFolder(Command& command);

// Every object whose key begins with options.key and a slash becomes a file below options.file.
absl::Status GetFolder(Command& command);

// The same by other means than command.client. A transfer is called from several threads at once, and
// returns what --json prints of it.
using PutOne =
    std::function<absl::StatusOr<std::string>(const std::string& key, Source&, Progress*)>;
using GetOne = std::function<absl::StatusOr<std::string>(
    const std::string& key, const std::string& file, Sink&, Progress*)>;
using VisitObject = std::function<absl::Status(const v1::ObjectInfo&)>;
using ListPrefix = std::function<absl::Status(const std::string& prefix, const VisitObject&)>;
absl::Status PutFolder(Command& command, const PutOne& put);
absl::Status GetFolder(Command& command, const ListPrefix& list, const GetOne& get);

// What the command line says of each object, whole folder or not.
PutOptions PutOptionsOf(Command& command);
GetOptions GetOptionsOf(Command& command);

// The file below `folder` for an object that is called `name` there. INVALID_ARGUMENT if it would lie
// elsewhere or has no name: a part between slashes is empty, "." or "..".
absl::StatusOr<std::string> PathBelow(const std::string& folder, absl::string_view name);

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast {

// Removes all permissions of group and others from `path` and everything below it, for data that
// an earlier release wrote. Symbolic links below `path` are not followed.
//
// A directory is changed after its contents, and private subdirectories are not entered. An
// interrupted run therefore resumes at the next start, and later starts read one directory.
// Failures are logged once and otherwise ignored: a read-only disk can still serve its data.
void MakeTreePrivate(const std::string& path);

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

// What ballastd recognizes in a directory by the names of its entries.

namespace ballast::standalone {

// True if a store has used the directory.
bool IsExistingDisk(const std::string& directory);

// True if MinIO has used the directory.
bool HasMinioData(const std::string& directory);

// Makes the store's entries private, and the directory itself unless something else uses it too.
void MakeDiskPrivate(const std::string& directory);

}  // namespace ballast::standalone

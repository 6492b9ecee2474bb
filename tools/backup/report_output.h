// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "client/backup/save.h"
#include "tools/backup/restore.h"

// What the subcommands print. Pure. JSON is one line without its newline.

namespace ballast::backup {

std::string SavedText(const SavedBackup& saved, const std::string& path);
std::string SavedJson(const SavedBackup& saved, const std::string& path);
std::string RestoreText(const RestoreReport& report, const RestoreOptions& options);
std::string RestoreJson(const RestoreReport& report);

}  // namespace ballast::backup

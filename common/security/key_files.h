// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"

// The wrapped forms of sealing keys and private keys (docs/internals/formats/security_directory.md),
// under the keys of wrapping_key.h.

namespace ballast::security {

std::string WithChecksum(const std::string& body);
// The lines between the title and the checksum.
std::optional<absl::string_view> VerifiedBody(absl::string_view text, absl::string_view title);

struct WrappedFile {
  std::string origin;
  bool is_private_key = false;
  std::string sealing_key_id;  // empty in format 2
  std::string wrapped;
  std::string path;
};

// Both require IsWrapping().
std::string WrappedSealingKeyText(const std::string& key);
std::string WrappedPrivateKeyText(const std::string& pem);
// Absent for a file that is in clear or damaged. Without its path.
std::optional<WrappedFile> ParseWrappedFile(absl::string_view text);

bool IsSealingKeyFileName(absl::string_view name);
// Skips what cannot be read.
std::vector<WrappedFile> ListWrappedFiles(FileSystem& fs, const std::string& directory);

// FAILED_PRECONDITION, which says what this process lacks to open the file.
absl::Status LockedFileError(const WrappedFile& file);
bool IsLockedFileError(const absl::Status& status);

}  // namespace ballast::security

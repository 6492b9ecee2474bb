// SPDX-License-Identifier: Apache-2.0
#include "node/start/master_key_file.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::standalone {
namespace {

// Absolute and without links, with a slash at the end. Empty if that cannot be determined.
std::string ResolvedAsDirectory(const std::string& path) {
  std::error_code error;
  const auto resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return error ? "" : (resolved / "").string();
}

}  // namespace

absl::StatusOr<std::optional<NodeReport>> CheckMasterKeyFile(
    const std::string& key_file, const std::vector<std::string>& directories, bool is_new_store) {
  if (key_file.empty()) return std::nullopt;
  const std::string file = ResolvedAsDirectory(key_file);
  for (const std::string& directory : directories) {
    const std::string disk = ResolvedAsDirectory(directory);
    if (disk.empty() || !absl::StartsWith(file, disk)) continue;
    const std::string text = absl::StrCat("the encryption key file ", key_file, " is on the disk ",
                                          directory, ", so that disk reveals encrypted objects");
    if (is_new_store) return absl::InvalidArgumentError(text + "; move it off the store's disks");
    return NodeReport{.code = v1::Finding::CODE_MASTER_KEY_ON_DISKS,
                      .severity = v1::Finding::SEVERITY_DEGRADED,
                      .text = text,
                      .remedy = "move it off the store's disks, and restart with its new path"};
  }
  return std::nullopt;
}

}  // namespace ballast::standalone

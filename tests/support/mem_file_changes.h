// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/match.h"

// Internal to MemFileSystem: how a change applies to file content and to a map of paths.

namespace ballast::testing {

inline constexpr uint64_t kSectorBytes = 512;

struct PendingWrite {
  uint64_t offset = 0;
  std::string data;
  bool truncates = false;  // then the file is cut or extended to `offset`
};

inline void ApplyWrite(std::string& content, const PendingWrite& write) {
  if (write.truncates) {
    content.resize(write.offset, '\0');
    return;
  }
  if (content.size() < write.offset + write.data.size()) {
    content.resize(write.offset + write.data.size(), '\0');
  }
  content.replace(write.offset, write.data.size(), write.data);
}

inline bool IsWithin(const std::string& path, const std::string& folder) {
  return path == folder || absl::StartsWith(path, folder + "/");
}

template <typename Names>
void RenameBelow(const std::string& from, const std::string& to, Names& names) {
  Names moved;
  for (auto it = names.lower_bound(from + "/"); it != names.end() && IsWithin(it->first, from);) {
    moved[to + it->first.substr(from.size())] = it->second;
    it = names.erase(it);
  }
  names.merge(moved);
}

}  // namespace ballast::testing

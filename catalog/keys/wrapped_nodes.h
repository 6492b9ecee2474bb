// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "protos/findings.pb.h"

// Which nodes wrap their sealing key (programs/ballastd/FORMATS.md#wrapping_key).

namespace ballast::client {

inline constexpr char kWrappingRecord[] = "wrapping_key";
inline constexpr char kWrappingWantedField[] = "wanted";
inline constexpr char kWrappingNodeField[] = "node ";  // and its id

struct WrappedNodes {
  bool wanted = false;
  size_t wrapped = 0;
  std::vector<std::string> unwrapped = {};  // for people
};

// Compares the fields of the record with the present nodes.
absl::StatusOr<WrappedNodes> CountWrappedNodes(Client& client,
                                               const std::map<std::string, std::string>& fields);
// The same for the stored record. Counts nothing unless wrapping is wanted.
absl::StatusOr<WrappedNodes> ReadWrappedNodes(Client& client, Cancellation* cancel);

// Absent also if a call fails.
std::optional<v1::Finding> FindUnwrappedSealingKey(Client& client, Cancellation* cancel);

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

// Errors that say that this machine's copies of the metadata are damaged or out of date. Their advice
// is for a store that is alone; a node of a cluster takes another node's copy instead.

namespace ballast::mirror {

inline constexpr char kLossPayload[] = "ballast/metadata-loss";

// The message is `loss` followed by `advice`.
inline absl::Status MetadataLost(absl::StatusCode code, absl::string_view loss,
                                 absl::string_view advice) {
  absl::Status status(code, absl::StrCat(loss, advice));
  status.SetPayload(kLossPayload, absl::Cord(loss));
  return status;
}

// The `loss` of a result of MetadataLost; none for any other status.
inline std::optional<std::string> LossOf(const absl::Status& status) {
  const auto loss = status.GetPayload(kLossPayload);
  return loss.has_value() ? std::optional(std::string(*loss)) : std::nullopt;
}

}  // namespace ballast::mirror

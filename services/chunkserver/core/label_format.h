// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"

// The records of a label file (docs/internals/formats/stripe.md). Pure.

namespace ballast::chunkserver {

inline constexpr size_t kLabelRecordBytes = 128;

// INVALID_ARGUMENT unless the label describes a stripe of which `fragment` is a part.
absl::Status ValidateLabel(ChunkHandle fragment, const v1::StripeLabel& label);

// Requires: ValidateLabel.
std::string EncodeLabel(ChunkHandle fragment, const v1::StripeLabel& label);

// The fragment that a record is for, without checking it. Requires: kLabelRecordBytes.
ChunkHandle FragmentOfLabelRecord(absl::string_view record);

// Nothing if the record is damaged, or of an unknown version.
std::optional<v1::StripeLabel> DecodeLabel(absl::string_view record);

}  // namespace ballast::chunkserver

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "absl/strings/string_view.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"

namespace ballast {

// The inline value of a reserved key may exceed kInlineBytesMax.
inline constexpr size_t kInlineRecordBytesMax = KiB(1008);

static_assert(kInlineRecordBytesMax + kKeyBytesMax + kUserMetadataBytesMax + KiB(4) <=
              kLogEntryBytesMax);
static_assert(kReplyBytesTarget + kLogEntryBytesMax <= kMessageBytesMax);

// `limit` is that of ordinary objects.
inline size_t InlineLimitOf(absl::string_view key, size_t limit = kInlineBytesMax) {
  return IsReservedKey(key) ? kInlineRecordBytesMax : limit;
}

}  // namespace ballast

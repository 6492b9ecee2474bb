// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "common/types/limits.h"

namespace ballast {

// True for well-formed UTF-8 (Unicode 15, table 3-7: no overlong forms, no surrogates, at most
// U+10FFFF).
bool IsValidUtf8(absl::string_view text);

// OK for a key of 1..1152 bytes of UTF-8 without NUL; otherwise INVALID_ARGUMENT, naming the rule.
absl::Status ValidateKey(absl::string_view key);

// As ValidateKey, but may be empty and may end inside a character: a prefix of a valid key.
absl::Status ValidatePrefix(absl::string_view prefix);

// U+10FFFF. A listing that continues after a prefix and this skips nearly all keys with that prefix.
inline constexpr absl::string_view kLastCharacter = "\xf4\x8f\xbf\xbf";

// Objects below this are the system's own: buckets, access keys. Lists for people leave them out, and no S3
// bucket can be called so.
inline constexpr absl::string_view kReservedPrefix = ".ballast/";
inline constexpr absl::string_view kAccessKeysPrefix = ".ballast/access_keys/";
// Followed by its id: the associated data of an access key's sealed secret.
inline constexpr absl::string_view kAccessKeyContext = "access key ";

inline bool IsReservedKey(absl::string_view key) { return absl::StartsWith(key, kReservedPrefix); }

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

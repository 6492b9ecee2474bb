// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast {

// A connection that carries bytes in both directions. Calls block; one thread at a time.
// After an error only destruction makes sense.
//   UNAVAILABLE         the connection has ended or failed
//   DEADLINE_EXCEEDED   a time limit of the implementation has passed
class ByteStream {
 public:
  virtual ~ByteStream() = default;

  // Reads from 1 to `bytes` bytes. Requires bytes > 0.
  virtual absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) = 0;
  // Sends all pieces, in order; nothing stays buffered in this process.
  virtual absl::Status Write(absl::Span<const absl::string_view> pieces) = 0;

  absl::Status ReadExactly(char* out, size_t bytes) {
    for (size_t done = 0; done < bytes;) {
      const absl::StatusOr<size_t> got = ReadSome(out + done, bytes - done);
      if (!got.ok()) return got.status();
      done += *got;
    }
    return absl::OkStatus();
  }
};

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::admin {

// Writes an uncompressed zip archive (APPNOTE 6.3, with ZIP64) to a stream. libzip cannot, because it seeks.
// Only the index stays in memory. Until Finish has written that, the output is no valid archive.
class ZipWriter {
 public:
  using Output = absl::FunctionRef<absl::Status(absl::string_view, absl::string_view)>;
  explicit ZipWriter(Output output, uint32_t file_mode = 0644)
      : output_(output), file_mode_(file_mode) {}

  // An entry is Begin, any number of Writes, and End. A name with a final slash is a directory.
  // Bytes of the name that could lead out of the target directory become %XX, so different names stay different.
  absl::Status Begin(absl::string_view name, absl::Time modified);
  absl::Status Write(absl::string_view data);
  void End();
  absl::Status Finish();

  uint64_t index_bytes() const { return index_bytes_; }

 private:
  absl::Status Send(absl::string_view data);

  const Output output_;
  const uint32_t file_mode_;
  std::string pending_;  // goes out with the next data
  uint64_t sent_bytes_ = 0;
  std::deque<std::string> index_;
  uint64_t index_bytes_ = 0;
  struct {
    std::string name;
    absl::Time modified;
    uint64_t offset = 0;
    uint64_t size = 0;
    uint32_t crc = 0;
  } entry_;
};

}  // namespace ballast::admin

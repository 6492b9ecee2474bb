// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "s3/body/checksum.h"

namespace ballast::s3 {

// MD5 (RFC 1321), which S3 requires of every stored byte and which limits the rate of a PUT. Each step
// depends on the previous one, so one input cannot use vector instructions, but several inputs can.
// OpenSSL offers no such interface.
class Md5 final : public Hasher {
 public:
  static constexpr size_t kBlockBytes = 64;
  static constexpr size_t kLanes = 8;

  void Add(absl::string_view bytes) override;
  std::string Finish() override;

  struct Lane {
    Md5* hasher = nullptr;
    const char* data = nullptr;
  };
  // Adds `bytes` bytes to each of up to kLanes different hashers, in little more time than to one.
  // Requires: these bytes, and all that were added before, are whole blocks.
  static void AddTogether(absl::Span<const Lane> lanes, size_t bytes);

 private:
  std::array<uint32_t, 4> state_ = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476};
  uint64_t length_bytes_ = 0;
  char partial_[kBlockBytes] = {};  // holds length_bytes_ % kBlockBytes
};

// Runs `hasher` on threads that the process shares, so that hashing overlaps with receiving and storing,
// and the MD5s of concurrent requests are computed together (md5.h). Requires: it has no input yet.
//
// Add copies its bytes, and waits while 4 MiB of this input are queued. Short inputs are hashed in place,
// and so is what exceeds 32 MiB for all inputs. `expected_bytes` is a hint; 0: unknown.
std::unique_ptr<Hasher> InBackground(std::unique_ptr<Hasher> hasher, uint64_t expected_bytes = 0);

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ballast::s3 {

enum class ChecksumKind {
  kMd5,  // of Content-MD5 and the ETag
  kCrc32,
  kCrc32c,
  kCrc64Nvme,
  kSha1,
  kSha256,
  kSha512,
  kMd5Checksum,  // of x-amz-checksum-md5
  kXxHash64,
  kXxHash3,
  kXxHash128,
};

struct Checksum {
  ChecksumKind kind;
  std::string value;  // raw bytes, most significant first
};

// "x-amz-checksum-crc32" and so on; absent for other headers. Content-MD5 is not among them.
std::optional<ChecksumKind> ChecksumKindOfHeader(absl::string_view lower_case_name);
std::string HeaderOfChecksumKind(ChecksumKind kind);  // CHECKs that it is not kMd5

// "CRC32" and so on, as x-amz-checksum-algorithm has it. Any case is accepted.
std::optional<ChecksumKind> ChecksumKindOfAlgorithm(absl::string_view algorithm);
std::string AlgorithmOfChecksumKind(ChecksumKind kind);

bool IsCrc(ChecksumKind kind);
// The CRC of two byte strings in a row, from the CRC of each. Requires: IsCrc(kind).
std::string CombineCrcs(ChecksumKind kind, absl::string_view first, absl::string_view second,
                        uint64_t second_bytes);

// Length of a checksum's value.
size_t ChecksumBytes(ChecksumKind kind);

// A checksum over bytes that come in pieces.
class Hasher {
 public:
  virtual ~Hasher() = default;
  virtual void Add(absl::string_view bytes) = 0;
  virtual std::string Finish() = 0;  // once, as Checksum::value
};
std::unique_ptr<Hasher> MakeHasher(ChecksumKind kind);

std::string ComputeChecksum(ChecksumKind kind, absl::string_view bytes);

// The CRC-64 of NVMe (polynomial 0xAD93D23594C93659, reflected, initial and final inversion) of
// A+B, given that of A and the bytes of B. The value of the empty string is 0.
uint64_t ExtendCrc64Nvme(uint64_t crc_of_a, absl::string_view b);

}  // namespace ballast::s3

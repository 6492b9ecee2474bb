// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ballast::s3 {

enum class ChecksumKind { kMd5, kCrc32, kCrc32c, kCrc64Nvme, kSha1, kSha256 };

struct Checksum {
  ChecksumKind kind;
  std::string value;  // raw bytes, most significant first
};

// "x-amz-checksum-crc32" and so on; absent for other headers. Content-MD5 is not among them.
std::optional<ChecksumKind> ChecksumKindOfHeader(absl::string_view lower_case_name);
std::string HeaderOfChecksumKind(ChecksumKind kind);  // CHECKs that it is not kMd5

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

}  // namespace ballast::s3

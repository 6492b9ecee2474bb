// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/checksum.h"

#include <openssl/evp.h>

#include <cstdint>

#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/crc32.h"
#include "common/base/crc32c.h"
#include "gateway/s3/body/crc64.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kHeaderPrefix = "x-amz-checksum-";

struct Kind {
  ChecksumKind kind;
  const char* name;  // in headers, and OpenSSL's
  size_t bytes;
};
constexpr Kind kKinds[] = {
    {ChecksumKind::kMd5, "md5", 16},      {ChecksumKind::kCrc32, "crc32", 4},
    {ChecksumKind::kCrc32c, "crc32c", 4}, {ChecksumKind::kCrc64Nvme, "crc64nvme", 8},
    {ChecksumKind::kSha1, "sha1", 20},    {ChecksumKind::kSha256, "sha256", 32},
};

const Kind& Find(ChecksumKind kind) {
  for (const Kind& known : kKinds) {
    if (known.kind == kind) {
      return known;
    }
  }
  CHECK(false) << "no kind of checksum";
}

class DigestHasher : public Hasher {
 public:
  explicit DigestHasher(const char* name) : context_(EVP_MD_CTX_new()) {
    EVP_MD* const kind = EVP_MD_fetch(nullptr, name, nullptr);
    CHECK(kind != nullptr && EVP_DigestInit_ex(context_, kind, nullptr) == 1) << name;
    EVP_MD_free(kind);  // the context has its own reference
  }
  ~DigestHasher() override { EVP_MD_CTX_free(context_); }
  DigestHasher(const DigestHasher&) = delete;
  DigestHasher& operator=(const DigestHasher&) = delete;

  void Add(absl::string_view bytes) override {
    CHECK_EQ(EVP_DigestUpdate(context_, bytes.data(), bytes.size()), 1);
  }
  std::string Finish() override {
    std::string value(EVP_MD_CTX_get_size(context_), '\0');
    CHECK_EQ(EVP_DigestFinal_ex(context_, reinterpret_cast<unsigned char*>(value.data()), nullptr),
             1);
    return value;
  }

 private:
  EVP_MD_CTX* const context_;
};

class CrcHasher : public Hasher {
 public:
  explicit CrcHasher(ChecksumKind kind) : kind_(kind) {}

  void Add(absl::string_view bytes) override {
    if (kind_ == ChecksumKind::kCrc32) {
      crc_ = ExtendCrc32(static_cast<uint32_t>(crc_), bytes);
    } else if (kind_ == ChecksumKind::kCrc32c) {
      crc_ = ExtendCrc32c(Crc32c{static_cast<uint32_t>(crc_)}, bytes).value;
    } else {
      crc_ = ExtendCrc64Nvme(crc_, bytes);
    }
  }
  std::string Finish() override {
    std::string value;
    for (size_t byte = ChecksumBytes(kind_); byte-- > 0;) {
      value += static_cast<char>(crc_ >> (8 * byte));
    }
    return value;
  }

 private:
  const ChecksumKind kind_;
  uint64_t crc_ = 0;
};

}  // namespace

std::optional<ChecksumKind> ChecksumKindOfHeader(absl::string_view lower_case_name) {
  if (absl::ConsumePrefix(&lower_case_name, kHeaderPrefix)) {
    for (const Kind& kind : kKinds) {
      if (kind.kind != ChecksumKind::kMd5 && kind.name == lower_case_name) {
        return kind.kind;
      }
    }
  }
  return std::nullopt;
}

std::string HeaderOfChecksumKind(ChecksumKind kind) {
  CHECK(kind != ChecksumKind::kMd5);
  return std::string(kHeaderPrefix) + Find(kind).name;
}

size_t ChecksumBytes(ChecksumKind kind) { return Find(kind).bytes; }

std::unique_ptr<Hasher> MakeHasher(ChecksumKind kind) {
  switch (kind) {
    case ChecksumKind::kCrc32:
    case ChecksumKind::kCrc32c:
    case ChecksumKind::kCrc64Nvme:
      return std::make_unique<CrcHasher>(kind);
    default:
      return std::make_unique<DigestHasher>(Find(kind).name);
  }
}

}  // namespace ballast::s3

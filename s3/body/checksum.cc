// SPDX-License-Identifier: Apache-2.0
#include "s3/body/checksum.h"

#include <openssl/evp.h>
#define XXH_INLINE_ALL  // so that the programs need no further shared library
#include <xxhash.h>

#include <algorithm>
#include <boost/endian/conversion.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "s3/body/md5.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kHeaderPrefix = "x-amz-checksum-";

struct Kind {
  ChecksumKind kind;
  const char* name;  // in headers, and OpenSSL's
  size_t bytes;
  uint64_t polynomial = 0;  // of a CRC, reflected
};
constexpr Kind kKinds[] = {
    {ChecksumKind::kMd5, "md5", 16},
    {ChecksumKind::kCrc32, "crc32", 4, 0xEDB88320},
    {ChecksumKind::kCrc32c, "crc32c", 4, 0x82F63B78},
    {ChecksumKind::kCrc64Nvme, "crc64nvme", 8, 0x9A6C9329AC4BC9B5},
    {ChecksumKind::kSha1, "sha1", 20},
    {ChecksumKind::kSha256, "sha256", 32},
    {ChecksumKind::kSha512, "sha512", 64},
    {ChecksumKind::kMd5Checksum, "md5", 16},
    {ChecksumKind::kXxHash64, "xxhash64", 8},
    {ChecksumKind::kXxHash3, "xxhash3", 8},
    {ChecksumKind::kXxHash128, "xxhash128", 16},
};

const Kind& Find(ChecksumKind kind) {
  for (const Kind& known : kKinds) {
    if (known.kind == kind) {
      return known;
    }
  }
  CHECK(false) << "no kind of checksum";
}

std::string BigEndian(uint64_t number, size_t bytes = 8) {
  unsigned char all[8];
  boost::endian::store_big_u64(all, number);
  return std::string(std::end(all) - bytes, std::end(all));
}

uint64_t FromBigEndian(absl::string_view bytes) {
  unsigned char all[8] = {};
  std::copy(bytes.begin(), bytes.end(), std::end(all) - bytes.size());
  return boost::endian::load_big_u64(all);
}

// The product of two polynomials modulo that of the CRC. The highest bit is the constant term.
uint64_t MultiplyPolynomials(const Kind& crc, uint64_t a, uint64_t b) {
  uint64_t product = 0;
  for (uint64_t bit = uint64_t{1} << (8 * crc.bytes - 1); bit != 0; bit >>= 1) {
    if ((a & bit) != 0) product ^= b;
    b = (b & 1) != 0 ? (b >> 1) ^ crc.polynomial : b >> 1;
  }
  return product;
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
  std::string Finish() override { return BigEndian(crc_, ChecksumBytes(kind_)); }

 private:
  const ChecksumKind kind_;
  uint64_t crc_ = 0;
};

class XxHash64Hasher : public Hasher {
 public:
  XxHash64Hasher() { CHECK(XXH64_reset(state_.get(), 0) == XXH_OK); }
  void Add(absl::string_view bytes) override {
    XXH64_update(state_.get(), bytes.data(), bytes.size());
  }
  std::string Finish() override { return BigEndian(XXH64_digest(state_.get())); }

 private:
  const std::unique_ptr<XXH64_state_t, decltype(&XXH64_freeState)> state_{XXH64_createState(),
                                                                          XXH64_freeState};
};

// Both widths of XXH3 share their state and its updates.
class XxHash3Hasher : public Hasher {
 public:
  explicit XxHash3Hasher(bool wide) : wide_(wide) {
    CHECK(XXH3_64bits_reset(state_.get()) == XXH_OK);
  }
  void Add(absl::string_view bytes) override {
    XXH3_64bits_update(state_.get(), bytes.data(), bytes.size());
  }
  std::string Finish() override {
    if (!wide_) return BigEndian(XXH3_64bits_digest(state_.get()));
    const XXH128_hash_t hash = XXH3_128bits_digest(state_.get());
    return BigEndian(hash.high64) + BigEndian(hash.low64);
  }

 private:
  const bool wide_;
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state_{XXH3_createState(),
                                                                        XXH3_freeState};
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

std::optional<ChecksumKind> ChecksumKindOfAlgorithm(absl::string_view algorithm) {
  return ChecksumKindOfHeader(absl::StrCat(kHeaderPrefix, absl::AsciiStrToLower(algorithm)));
}

std::string AlgorithmOfChecksumKind(ChecksumKind kind) {
  return absl::AsciiStrToUpper(Find(kind).name);
}

bool IsCrc(ChecksumKind kind) { return Find(kind).polynomial != 0; }

std::string CombineCrcs(ChecksumKind kind, absl::string_view first, absl::string_view second,
                        uint64_t second_bytes) {
  const Kind& crc = Find(kind);
  CHECK(IsCrc(kind) && first.size() == crc.bytes && second.size() == crc.bytes);
  // first * x^(8 * second_bytes) + second, by repeated squaring from x^8.
  uint64_t shifted = FromBigEndian(first);
  for (uint64_t power = uint64_t{1} << (8 * crc.bytes - 9); second_bytes != 0; second_bytes >>= 1) {
    if ((second_bytes & 1) != 0) shifted = MultiplyPolynomials(crc, shifted, power);
    power = MultiplyPolynomials(crc, power, power);
  }
  return BigEndian(shifted ^ FromBigEndian(second), crc.bytes);
}

std::string ComputeChecksum(ChecksumKind kind, absl::string_view bytes) {
  const std::unique_ptr<Hasher> hasher = MakeHasher(kind);
  hasher->Add(bytes);
  return hasher->Finish();
}

size_t ChecksumBytes(ChecksumKind kind) { return Find(kind).bytes; }

std::unique_ptr<Hasher> MakeHasher(ChecksumKind kind) {
  switch (kind) {
    case ChecksumKind::kMd5:
    case ChecksumKind::kMd5Checksum:
      return std::make_unique<Md5>();
    case ChecksumKind::kCrc32:
    case ChecksumKind::kCrc32c:
    case ChecksumKind::kCrc64Nvme:
      return std::make_unique<CrcHasher>(kind);
    case ChecksumKind::kXxHash64:
      return std::make_unique<XxHash64Hasher>();
    case ChecksumKind::kXxHash3:
    case ChecksumKind::kXxHash128:
      return std::make_unique<XxHash3Hasher>(kind == ChecksumKind::kXxHash128);
    default:
      return std::make_unique<DigestHasher>(Find(kind).name);
  }
}

}  // namespace ballast::s3

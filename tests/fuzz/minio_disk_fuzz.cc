// SPDX-License-Identifier: Apache-2.0
// Any bytes as each kind of file on MinIO's disks.
#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/deployment.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {
namespace {

// Otherwise no mutation would get past the checksum.
std::string WithRightChecksum(absl::string_view file) {
  constexpr size_t kHeadBytes = 8;
  constexpr size_t kChecksumBytes = 5;
  std::string fixed(file);
  if (file.size() < kHeadBytes) return fixed;
  PackedReader reader(file.substr(kHeadBytes));
  const absl::string_view versions = BytesOf(reader.Next());
  if (reader.rest().size() < kChecksumBytes) return fixed;
  const uint64_t checksum = XXH64(versions.data(), versions.size(), 0);
  size_t position = file.size() - reader.rest().size();
  fixed[position] = '\xce';
  for (const int shift : {24, 16, 8, 0}) fixed[++position] = static_cast<char>(checksum >> shift);
  return fixed;
}

// The path and the key are those of the corpus.
void ReadAsContent(const Version& version) {
  const auto content = DescribeContent(version.record, "sse-kms/seed.log",
                                       "main-key:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=");
  if (!content.ok() || !version.problem.ok()) return;
  const uint64_t offset = content->size_bytes / 3;
  const uint64_t size = content->size_bytes - offset;
  const auto bytes = ReadStream(ReadContent(version, *content, offset, size), MiB(1));
  if (bytes.ok()) CHECK_EQ(bytes->size(), size);
}

void ReadAsKey(absl::string_view file) {
  const std::string fixed = WithRightChecksum(file);
  const DiskCopy first{"", {}, ParseXlMeta(fixed)};
  const DiskCopy second{"", {}, ParseXlMeta(file)};
  Versions all = ResolveSet({&first}, /*set_size=*/1, /*absent=*/0);
  MergeVersions(ResolveSet({&first, &second}, /*set_size=*/3, /*absent=*/1), all);
  for (const Version& version : all.versions) {
    ReadAsContent(version);
    ChecksumHeaders(version.record);
    const absl::StatusOr<std::string> bytes = ReadVersion(version, MiB(1));
    if (bytes.ok()) CHECK_EQ(bytes->size(), version.record.coding.size_bytes);
  }
}

void ReadAsSystemFile(absl::string_view file) {
  ParseDiskFormat(file).IgnoreError();
  CountActivePools(file).IgnoreError();
  ParseBucketSettings(file).IgnoreError();
  IsSealedByKeyService(file);
  IdentityFiles files;
  for (const char* key : {"users/a/identity.json", "service-accounts/a/identity.json",
                          "policies/a/policy.json", "policydb/users/a.json"}) {
    files.Add(absl::StrCat(kIdentityPrefix, key), file).IgnoreError();
  }
}

}  // namespace
}  // namespace ballast::s3::importer::minio

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
  ballast::s3::importer::minio::ReadAsKey(bytes);
  ballast::s3::importer::minio::ReadAsSystemFile(bytes);
  return 0;
}

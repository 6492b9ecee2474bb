// SPDX-License-Identifier: Apache-2.0
#include <zip.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "gateway/admin/minio/iam_archive.h"

namespace ballast::admin::minio {
namespace {

constexpr absl::string_view kAssetPrefix = "iam-assets/";
constexpr absl::string_view kAssetSuffix = ".json";
constexpr zip_int64_t kZipEntriesMax = 1000;

using ZipSource = std::unique_ptr<zip_source_t, decltype(&zip_source_free)>;
using Zip = std::unique_ptr<zip_t, decltype(&zip_discard)>;

absl::Status DamagedArchive(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("the archive cannot be read: ", why));
}

absl::Status ArchiveTooLarge(size_t bytes_max) {
  return DamagedArchive(absl::StrCat("it holds more than ", bytes_max >> 20, " MiB"));
}

// Null if it fails. The result has a reference of its own to `source`.
Zip OpenZip(const ZipSource& source, int flags) {
  Zip zip(source == nullptr ? nullptr : zip_open_from_source(source.get(), flags, nullptr),
          zip_discard);
  if (zip != nullptr) zip_source_keep(source.get());
  return zip;
}

// Reads to the end, where the library verifies the checksum. The declared size is not trusted.
absl::StatusOr<std::string> ReadZipEntry(zip_t* zip, zip_int64_t index, size_t bytes_left,
                                         size_t bytes_max) {
  const std::unique_ptr<zip_file_t, decltype(&zip_fclose)> file(zip_fopen_index(zip, index, 0),
                                                                zip_fclose);
  if (file == nullptr) return DamagedArchive(zip_strerror(zip));
  std::string content;
  std::array<char, KiB(16)> buffer;
  while (true) {
    const zip_int64_t count = zip_fread(file.get(), buffer.data(), buffer.size());
    if (count < 0) return DamagedArchive(zip_file_strerror(file.get()));
    if (count == 0) return content;
    content.append(buffer.data(), count);
    if (content.size() > bytes_left) return ArchiveTooLarge(bytes_max);
  }
}

absl::StatusOr<ArchiveFiles> UnzipWithin(absl::string_view zip, absl::string_view prefix,
                                         absl::string_view suffix, int64_t entries_max,
                                         size_t bytes_max) {
  if (zip.size() > bytes_max) return ArchiveTooLarge(bytes_max);
  const ZipSource source(zip_source_buffer_create(zip.data(), zip.size(), 0, nullptr),
                         zip_source_free);
  const Zip archive = OpenZip(source, ZIP_RDONLY | ZIP_CHECKCONS);
  if (archive == nullptr) return DamagedArchive("it is not a ZIP file, or it is incomplete");
  const zip_int64_t count = zip_get_num_entries(archive.get(), 0);
  if (count > entries_max) return DamagedArchive("it has too many files");
  ArchiveFiles files;
  size_t bytes_left = bytes_max;
  for (zip_int64_t index = 0; index < count; ++index) {
    const char* const path = zip_get_name(archive.get(), index, 0);
    if (path == nullptr) return DamagedArchive(zip_strerror(archive.get()));
    absl::string_view name = path;
    if (!absl::ConsumePrefix(&name, prefix) || !absl::ConsumeSuffix(&name, suffix)) continue;
    ASSIGN_OR_RETURN(std::string content,
                     ReadZipEntry(archive.get(), index, bytes_left, bytes_max));
    bytes_left -= content.size();
    if (!files.emplace(name, std::move(content)).second)
      return DamagedArchive("it has two files of one name");
  }
  return files;
}

absl::StatusOr<ArchiveFiles> UnzipAssets(absl::string_view zip, size_t bytes_max) {
  ASSIGN_OR_RETURN(ArchiveFiles files,
                   UnzipWithin(zip, kAssetPrefix, kAssetSuffix, kZipEntriesMax, bytes_max));
  if (files.empty()) return DamagedArchive("it has no JSON file in iam-assets/");
  return files;
}

}  // namespace

absl::StatusOr<ArchiveFiles> UnzipFiles(absl::string_view zip, absl::string_view prefix,
                                        absl::string_view suffix, int64_t entries_max) {
  return UnzipWithin(zip, prefix, suffix, entries_max, kArchiveBytesMax);
}

absl::StatusOr<ArchiveFiles> UnzipArchive(absl::string_view zip) {
  return UnzipAssets(zip, kArchiveBytesMax);
}

size_t UploadedArchiveBytesMax() {
  return std::min<uint64_t>(kArchiveBytesMax, ProcessMemoryBudget().document_bytes / 8);
}

absl::StatusOr<ArchiveFiles> UnzipUploadedArchive(absl::string_view zip) {
  const size_t bytes_max = UploadedArchiveBytesMax();
  ASSIGN_OR_RETURN(ArchiveFiles files, UnzipAssets(zip, bytes_max));
  // No export comes near this density.
  const size_t values_max = bytes_max / 12;
  size_t values = 0;
  for (const auto& [name, text] : files) {
    values += std::count_if(text.begin(), text.end(),
                            [](char c) { return c == ',' || c == '[' || c == '{'; });
  }
  if (values > values_max)
    return DamagedArchive(absl::StrCat("it holds more than ", values_max, " values"));
  return files;
}

absl::StatusOr<std::string> ZipArchive(const ExportedArchive& archive) {
  const absl::Status failure = absl::InternalError("the ZIP file cannot be written");
  std::map<std::string, std::string> entries;
  for (const auto& [name, content] : archive.files)
    entries[absl::StrCat(kAssetPrefix, name, kAssetSuffix)] = content;
  for (const Omission& one : archive.omissions)
    absl::StrAppend(&entries["omitted.txt"], one.kind, " ", one.name, ": ", one.reason, "\n");

  const ZipSource target(zip_source_buffer_create(nullptr, 0, 0, nullptr), zip_source_free);
  Zip zip = OpenZip(target, ZIP_TRUNCATE);
  if (zip == nullptr) return failure;
  for (const auto& [path, content] : entries) {
    zip_source_t* const source = zip_source_buffer(zip.get(), content.data(), content.size(), 0);
    const zip_int64_t index =
        source == nullptr ? -1 : zip_file_add(zip.get(), path.c_str(), source, 0);
    if (index < 0) {
      zip_source_free(source);
      return failure;
    }
    constexpr zip_uint32_t kOwnerOnlyFile = 0100600U << 16;  // they hold secrets
    if (zip_file_set_external_attributes(zip.get(), index, 0, ZIP_OPSYS_UNIX, kOwnerOnlyFile) != 0)
      return failure;
  }
  zip_t* const closing = zip.release();
  if (zip_close(closing) != 0) {
    zip_discard(closing);
    return failure;
  }
  zip_stat_t facts;
  if (zip_source_stat(target.get(), &facts) != 0 || zip_source_open(target.get()) != 0)
    return failure;
  std::string bytes(facts.size, '\0');
  const zip_int64_t count = zip_source_read(target.get(), bytes.data(), bytes.size());
  zip_source_close(target.get());
  if (std::cmp_not_equal(count, bytes.size())) return failure;
  return bytes;
}

}  // namespace ballast::admin::minio

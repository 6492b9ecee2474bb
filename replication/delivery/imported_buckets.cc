// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/imported_buckets.h"

#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"

namespace ballast::replication {
namespace {

constexpr char kImportedDirectory[] = "s3/recovery/imported";

// A later bucket of the same name inherits nothing.
std::string ImportIdentity(const s3::Bucket& bucket, const std::string& url) {
  return absl::StrCat(absl::StripSuffix(url, "/"), " ", bucket.created_unix_ms, " ");
}

}  // namespace

absl::Status RecordImport(client::Client& client, const std::string& bucket, const std::string& url,
                          uint64_t unix_ms) {
  ASSIGN_OR_RETURN(const s3::Bucket found, s3::Buckets(client).FindCurrent(bucket));
  return client::Records(client, kImportedDirectory)
      .Store(bucket, absl::StrCat(ImportIdentity(found, url), unix_ms), std::nullopt)
      .status();
}

absl::StatusOr<uint64_t> ImportedUpTo(client::Client& client, const s3::Bucket& bucket,
                                      const std::string& url) {
  const auto record = client::Records(client, kImportedDirectory).Read(bucket.name);
  if (absl::IsNotFound(record.status())) return 0;
  RETURN_IF_ERROR(record.status());
  absl::string_view text = record->text;
  uint64_t unix_ms = 0;
  const bool matches =
      absl::ConsumePrefix(&text, ImportIdentity(bucket, url)) && absl::SimpleAtoi(text, &unix_ms);
  return matches ? unix_ms : 0;
}

}  // namespace ballast::replication

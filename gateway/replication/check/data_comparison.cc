// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/data_comparison.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/ciphertext_entries.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/transfer/http_client.h"

namespace ballast::replication {
namespace {

absl::StatusOr<DataResult> CompareBodies(s3::importer::HttpResponse& source,
                                         s3::importer::HttpResponse& replica,
                                         uint64_t& read_bytes) {
  absl::string_view ours;
  absl::string_view theirs;
  while (true) {
    if (ours.empty()) {
      ASSIGN_OR_RETURN(ours, source.Read());
    }
    if (theirs.empty()) {
      ASSIGN_OR_RETURN(theirs, replica.Read());
      read_bytes += theirs.size();
    }
    const size_t size = std::min(ours.size(), theirs.size());
    if (size == 0) return ours == theirs ? DataResult::kEqual : DataResult::kDifferent;
    if (ours.substr(0, size) != theirs.substr(0, size)) return DataResult::kDifferent;
    ours.remove_prefix(size);
    theirs.remove_prefix(size);
  }
}

// Stores report lost data with a 5xx response or a truncated body.
bool MayBeLostData(const absl::Status& status) {
  return !s3::importer::IsUnreachable(status) && s3::importer::ErrorCodeOf(status) != "SlowDown" &&
         !absl::StrContains(status.message(), ": HTTP 4");
}

}  // namespace

absl::StatusOr<DataResult> CompareData(client::Client& client, s3::KeyRingStore& ring,
                                       const v1::ObjectInfo& version, const DataRange& planned,
                                       s3::importer::Store& remote,
                                       s3::importer::StoreRequest request, uint64_t& read_bytes) {
  DataRange range = planned;
  if (s3::HasCustomerKey(version)) {  // the stored bytes are compared, which are more
    request.headers[s3::kCiphertextHeader] = "true";
    if (range.offset + range.size == s3::PlainSizeOf(version))
      range.size = version.size_bytes() - range.offset;
  }
  request.headers["range"] =
      absl::StrCat("bytes=", range.offset, "-", range.offset + range.size - 1);
  const auto compare = [&]() -> absl::StatusOr<DataResult> {
    ASSIGN_OR_RETURN(const auto source,
                     OpenSourceRange(client, ring, version, range.offset, range.size, KiB(256)));
    ASSIGN_OR_RETURN(const auto replica, remote.Open(request));
    // Some stores decompress an object, and some ignore the range.
    if (absl::StrContains(s3::MetadataOf(version, "content-encoding"), "gzip") &&
        !replica->headers().contains("content-encoding")) {
      return DataResult::kUnknown;
    }
    if (replica->status() != 206 &&
        s3::importer::HeaderOf(replica->headers(), "content-length") != absl::StrCat(range.size)) {
      return DataResult::kUnknown;
    }
    return CompareBodies(*source, *replica, read_bytes);
  };
  for (uint32_t attempt = 0;; ++attempt) {
    absl::StatusOr<DataResult> result = compare();
    if (result.ok() || absl::IsCancelled(result.status())) return result;
    if (absl::IsNotFound(result.status())) return DataResult::kUnreadable;
    if (!absl::IsUnavailable(result.status())) return DataResult::kUnknown;
    if (remote.AwaitRetry(attempt)) continue;
    if (MayBeLostData(result.status())) return DataResult::kUnreadable;
    return result;
  }
}

}  // namespace ballast::replication

// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/resumption.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/etags.h"
#include "gateway/transfer/listing_page.h"

namespace ballast::s3::importer {

void SplitUpload(Upload& upload) {
  upload.parts = EvenParts(upload.size_bytes);
  if (upload.to_ballast && !upload.etag.empty()) {
    upload.whole_digests["etag"] = absl::AsciiStrToLower(upload.etag);
    if (upload.checksum_kind.has_value()) {
      upload.whole_digests[HeaderOfChecksumKind(*upload.checksum_kind)] = upload.checksum;
    }
  }
  // Only a CRC can be computed from those of the parts.
  if (upload.checksum_kind.has_value() && !IsCrc(*upload.checksum_kind))
    upload.checksum_kind.reset();
}

bool IsWorthResuming(const Upload& upload) {
  return !upload.parts.empty() && upload.size_bytes >= MiB(1);
}

std::string FingerprintOf(const Upload& upload) {
  Tags fields = upload.attributes;
  fields[":bucket"] = upload.object.bucket;
  fields[":key"] = upload.object.key;
  fields[":parts"] = absl::StrJoin(upload.parts, ",");
  if (upload.checksum_kind.has_value()) {
    fields[HeaderOfChecksumKind(*upload.checksum_kind)] = upload.checksum;
  }
  return absl::BytesToHexString(Sha256(EncodeTags(fields)).substr(0, 16));
}

absl::StatusOr<StoredParts> ListStoredParts(Store& store, const StoreRequest& upload) {
  StoredParts parts;
  for (uint64_t after = 0;; after = parts.rbegin()->first) {
    StoreRequest list = upload.With("GET");
    if (after != 0) list.query.emplace_back("part-number-marker", absl::StrCat(after));
    ASSIGN_OR_RETURN(const StoreReply reply, store.CallWithRetries(list));
    pugi::xml_document document;
    document.load_buffer(reply.body.data(), reply.body.size());
    for (const pugi::xml_node node : document.document_element().children("Part")) {
      uint64_t number = 0;
      uint64_t size = 0;
      if (absl::SimpleAtoi(TextOf(node, "PartNumber"), &number) && number <= kUploadPartsMax &&
          absl::SimpleAtoi(TextOf(node, "Size"), &size)) {
        parts[number] = {size, BareEtag(TextOf(node, "ETag").substr(0, KiB(1)))};
      }
    }
    if (TextOf(document.document_element(), "IsTruncated") != "true" || parts.empty() ||
        parts.rbegin()->first <= after) {
      return parts;
    }
  }
}

absl::StatusOr<std::string> FindUploadByFingerprint(Store& store, const StoreRequest& object,
                                                    const std::string& fingerprint) {
  // A key sorts before all others that start with it, so the first page has its uploads.
  StoreRequest list =
      object.With("GET", {{"uploads", ""}, {"prefix", object.key}, {"encoding-type", "url"}});
  list.key.clear();
  ASSIGN_OR_RETURN(const StoreReply reply, store.CallWithRetries(list));
  pugi::xml_document document;
  document.load_buffer(reply.body.data(), reply.body.size());
  for (const pugi::xml_node node : document.document_element().children("Upload")) {
    if (TextOf(node, "BallastFingerprint") == fingerprint) return TextOf(node, "UploadId");
  }
  return "";
}

}  // namespace ballast::s3::importer

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/admission/document_work.h"

#include <algorithm>

namespace ballast::s3 {
namespace {

constexpr uint64_t kRequestStateBytes = KiB(64);
// A node of a tree takes 64 bytes for as few as two of the text.
constexpr uint64_t kXmlBytesPerByte = 64;
// The three bytes "{}," become a node and a message.
constexpr uint64_t kJsonBytesPerByte = 128;
// Longer bodies reach their limits on nodes first. It leaves listings a quarter of the least share.
constexpr uint64_t kParsedBytesMax = MiB(24);
// A page at the master, in transit, and here.
constexpr uint64_t kListedPageBytes = MiB(3);

Work ParsingWork(std::optional<uint64_t> body_bytes, uint64_t bytes_per_byte) {
  const uint64_t bytes = std::min(body_bytes.value_or(UINT64_MAX), kParsedBytesMax);
  return {Work::Kind::kParsing, body_bytes,
          std::min(kRequestStateBytes + bytes_per_byte * bytes, kParsedBytesMax)};
}

}  // namespace

Work XmlWork(std::optional<uint64_t> body_bytes) {
  return ParsingWork(body_bytes, kXmlBytesPerByte);
}

Work JsonWork(std::optional<uint64_t> body_bytes) {
  return ParsingWork(body_bytes, kJsonBytesPerByte);
}

Work ListingWork(uint64_t text_bytes) {
  return {Work::Kind::kListing, text_bytes, kListedPageBytes + text_bytes};
}

}  // namespace ballast::s3

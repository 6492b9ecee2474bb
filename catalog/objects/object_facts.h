// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "client/object/object_reader.h"
#include "client/object/object_writer.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/storage_class.h"
#include "protos/master_service.pb.h"
#include "protos/uploads.pb.h"

// How what S3 knows of an object lies in its metadata, and comes out again. Pure.
//
// Names of metadata are those of the headers that brought them ("content-type", "x-amz-meta-mtime",
// "x-amz-tagging"), and "etag" for an MD5 of the bytes, "parts" for how many an upload had, "part-sizes" for their
// lengths, "part-checksums" for their checksums, and "upload" for its id. "x-amz-acl" says whether its ACL lets everybody read.

namespace ballast::s3 {

inline constexpr char kEtagName[] = "etag";
inline constexpr char kPartsName[] = "parts";
inline constexpr char kPartSizesName[] = "part-sizes";
inline constexpr char kPartChecksumsName[] = "part-checksums";
inline constexpr char kUploadName[] = "upload";
inline constexpr char kTaggingName[] = "x-amz-tagging";
inline constexpr char kAclName[] = "x-amz-acl";
inline constexpr char kPrivate[] = "private";
inline constexpr char kPublicRead[] = "public-read";
inline constexpr char kRedirectName[] = "x-amz-website-redirect-location";
inline constexpr char kChecksumPrefix[] = "x-amz-checksum-";
inline constexpr char kChecksumAlgorithmName[] = "x-amz-checksum-algorithm";  // of an upload
inline constexpr char kChecksumTypeName[] = "x-amz-checksum-type";
// Those of an encrypted object (catalog/FORMATS.md). Every one has the first.
inline constexpr const char* kEncryptionName = kEncryptionEntry;
inline constexpr char kPlainSizeName[] = "x-ballast-plain-size";
inline constexpr char kPartGroupsName[] = "x-ballast-part-groups";
inline constexpr char kSealedChecksumsName[] = "x-ballast-sealed-checksums";
inline constexpr char kEncryptedPart[] =
    "part";  // kEncryptionName of a part; its upload has the key
inline constexpr char kFullObject[] = "FULL_OBJECT";
inline constexpr char kComposite[] = "COMPOSITE";

// The value with this name; empty if there is none.
template <typename Facts>
absl::string_view MetadataOf(const Facts& facts, absl::string_view name) {
  for (const v1::UserMetadata& entry : facts.metadata()) {
    if (entry.name() == name) return entry.value();
  }
  return "";
}

// Whether an object, or the part that was copied from it, is private even in a public bucket.
template <typename Facts>
bool IsPrivate(const Facts& facts) {
  return MetadataOf(facts, kAclName) == kPrivate;
}

// Of an object or upload: the name that it was given.
template <typename Facts>
absl::string_view StorageClassOf(const Facts& facts) {
  const absl::string_view name = MetadataOf(facts, kStorageClassEntry);
  return name.empty() ? "STANDARD" : name;
}

// Whether the stored bytes of an object, upload or part are ciphertext.
template <typename Facts>
bool IsEncrypted(const Facts& facts) {
  return !MetadataOf(facts, kEncryptionName).empty();
}

// Whether the endpoint keeps this entry for itself, and does not send it as a header.
bool IsInternalName(absl::string_view name);
// Whether this is the name of a checksum's value, such as "x-amz-checksum-crc32".
bool IsChecksumName(absl::string_view name);

// The checksums of an object or a part, as headers.
template <typename Facts>
client::MetadataPairs ChecksumsOf(const Facts& facts) {
  client::MetadataPairs checksums;
  for (const v1::UserMetadata& entry : facts.metadata()) {
    if (IsChecksumName(entry.name())) checksums.emplace_back(entry.name(), entry.value());
  }
  return checksums;
}
// kComposite or kFullObject; empty if the object has no checksum.
absl::string_view ChecksumTypeOf(const v1::ObjectInfo& object);
// "ChecksumCRC32" for "x-amz-checksum-crc32".
std::string ChecksumElement(absl::string_view name);

// Whether what a request or a form says under this name (lower case) is kept with the object.
bool IsStoredHeader(absl::string_view name);

// What a request to store an object says of it. MetadataTooLarge: it leaves no room for what is added here.
absl::StatusOr<client::MetadataPairs> MetadataOf(const Request& request);

// Without quotes: the MD5 where it is known; else made of what tells this state of the object from all others, and in
// the form of an upload's, which no client takes for an MD5.
std::string EtagOf(const v1::ObjectInfo& object);
std::string EtagOf(const v1::PartInfo& part);
// The size that S3 clients see.
uint64_t PlainSizeOf(const v1::ObjectInfo& object);
uint64_t PlainSizeOf(const v1::PartInfo& part);
bool IsMd5Etag(absl::string_view etag);
std::string Quoted(absl::string_view etag);

std::string HttpDate(uint64_t unix_ms);  // "Thu, 17 Dec 2026 15:45:30 GMT"
std::string XmlDate(uint64_t unix_ms);   // "2026-12-17T15:45:30.000Z"
// XmlDate in whole seconds, so that it equals the HttpDate of the same time.
std::string ListedDate(uint64_t unix_ms);
// The three forms of RFC 9110, a numeric zone, or RFC 3339.
std::optional<absl::Time> ParseHttpDate(absl::string_view text);
bool IsSameSecond(absl::Time time, uint64_t unix_ms);

// Headers of GET and HEAD but for the lengths and those that `replaced` names (lower case). With `checksums`,
// those that are stored.
void DescribeObject(const v1::ObjectInfo& object, bool checksums,
                    absl::Span<const absl::string_view> replaced, Response& response);

// NoSuchVersion unless the text is empty or has the form of a version id.
absl::Status CheckVersion(absl::string_view id);

// Whether a condition's list, as of If-Match, names this ETag.
bool NamesEtag(absl::string_view list, absl::string_view etag);

// If-Match and its kin, by RFC 9110; `prefix` before each header's name ("x-amz-copy-source-").
//   PreconditionFailed; NotModified, for reads
absl::Status CheckConditions(const Request& request, const v1::ObjectInfo& object, bool is_read,
                             absl::string_view prefix = "");

// Whether If-Range (empty: there is none) names the object as it is, by its ETag or date.
bool MatchesIfRange(absl::string_view header, const v1::ObjectInfo& object);

// `bytes=N-M`, `bytes=N-`, `bytes=-N` of so many bytes; none for other units and several ranges, which
// are answered whole. InvalidRange.
absl::StatusOr<std::optional<client::ByteRange>> ParseRange(absl::string_view header,
                                                            uint64_t size);
// The same before the size is known, for GetOptions. A suffix gets its length, at the start.
client::ByteRange GuessRange(absl::string_view header);

// The value of part-sizes: "8388608*6,1234" are six parts of 8 MiB and a last one. Empty if it would be longer than
// 1 KiB, as thousands of parts of different lengths are.
std::string PartSizes(absl::Span<const uint64_t> sizes);

// The length of each part. None if the object was not uploaded in parts, or they are not known.
std::vector<uint64_t> PartSizesOf(const v1::ObjectInfo& object);
// The checksums of a part, by its place in the object from 1; none if they are not known.
client::MetadataPairs PartChecksumsOf(const v1::ObjectInfo& object, uint64_t place);

// The bytes of a part, by its place in the object ("1" is the first); none: all, which are none or were never in parts.
//   InvalidArgument; InvalidPartNumber; InvalidRange for a part without bytes; NotImplemented if no sizes are known
absl::StatusOr<std::optional<client::ByteRange>> PartRange(const v1::ObjectInfo& object,
                                                           absl::string_view number);

}  // namespace ballast::s3

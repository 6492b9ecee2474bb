// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/object_facts.h"

#include <algorithm>
#include <limits>
#include <numeric>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/keys/frames.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/byte_units.h"
#include "common/types/limits.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kMetaPrefix = "x-amz-meta-";

// Checksums, ETag and sizes of parts take the rest of what an object can hold.
constexpr size_t kGivenMetadataBytesMax = kUserMetadataBytesMax - KiB(2);
constexpr size_t kPartSizesBytesMax = KiB(1);

std::string Derived(uint64_t identity, uint32_t crc32c, uint64_t size, absl::string_view parts) {
  return absl::StrCat(absl::Hex(identity, absl::kZeroPad16), absl::Hex(crc32c, absl::kZeroPad8),
                      absl::Hex(static_cast<uint32_t>(size), absl::kZeroPad8), "-",
                      parts.empty() ? "1" : parts);
}

}  // namespace

bool IsInternalName(absl::string_view name) {
  const ObjectAttribute& row = AttributeOf(name);
  return !row.is_foreign() && !row.PassesAsIs(ObjectPath::kWrite);
}

std::optional<absl::Time> ParseHttpDate(absl::string_view text) {
  if (text.empty()) return std::nullopt;
  for (const char* format :
       {"%a, %d %b %Y %H:%M:%S GMT", "%a, %d %b %Y %H:%M:%S %z", "%A, %d-%b-%y %H:%M:%S GMT",
        "%a %b %d %H:%M:%S %Y", absl::RFC3339_full}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  return std::nullopt;
}

bool IsSameSecond(absl::Time time, uint64_t unix_ms) {
  return absl::ToUnixSeconds(time) == static_cast<int64_t>(unix_ms / 1000);
}

bool IsChecksumName(absl::string_view name) {
  return absl::StartsWith(name, kChecksumPrefix) && name != kChecksumAlgorithmName &&
         name != kChecksumTypeName;
}

absl::string_view ChecksumTypeOf(const v1::ObjectInfo& object) {
  for (const v1::UserMetadata& entry : object.metadata()) {
    // A composite checksum ends with "-PARTS", and base64 has no hyphen.
    if (IsChecksumName(entry.name()))
      return absl::StrContains(entry.value(), '-') ? kComposite : kFullObject;
  }
  return "";
}

std::string ChecksumElement(absl::string_view name) {
  return "Checksum" + absl::AsciiStrToUpper(absl::StripPrefix(name, kChecksumPrefix));
}

bool IsStoredHeader(absl::string_view name) {
  return AttributeOf(name).PassesAsIs(ObjectPath::kWrite);
}

absl::StatusOr<client::MetadataPairs> MetadataOf(const Request& request) {
  client::MetadataPairs metadata;
  size_t bytes = 0;
  for (const HeaderField& field : request.headers) {
    // The envelope of the data key holds it.
    if (field.name == "x-amz-server-side-encryption-context") bytes += field.value.size();
    if (!IsStoredHeader(field.name)) continue;
    std::string value(field.value);
    if (field.name == "content-encoding") {  // its own framing is no property of the object
      std::vector<absl::string_view> codings = absl::StrSplit(field.value, ',');
      std::erase_if(codings, [](auto c) { return absl::StripAsciiWhitespace(c) == "aws-chunked"; });
      value = std::string(absl::StripAsciiWhitespace(absl::StrJoin(codings, ",")));
    }
    if (!value.empty() || absl::StartsWith(field.name, kMetaPrefix)) {
      bytes += field.name.size() + value.size();
      metadata.emplace_back(std::string(field.name), std::move(value));
    }
  }
  if (bytes > kGivenMetadataBytesMax) {
    return TooLarge(kMetadataTooLarge,
                    absl::StrCat("metadata and tags may have at most ", kGivenMetadataBytesMax,
                                 " bytes in all"),
                    bytes, kGivenMetadataBytesMax);
  }
  return metadata;
}

std::string EtagOf(const v1::ObjectInfo& object) {
  const absl::string_view known = MetadataOf(object, kEtagName);
  return !known.empty() ? std::string(known)
                        : Derived(object.generation(), object.crc32c(), object.size_bytes(),
                                  MetadataOf(object, kPartsName));
}

std::string EtagOf(const v1::PartInfo& part) {
  const absl::string_view known = MetadataOf(part, kEtagName);
  return !known.empty() ? std::string(known)
                        : Derived(part.part_id(), part.crc32c(), part.size_bytes(), "");
}

bool IsMd5Etag(absl::string_view etag) {
  return etag.size() == 32 && std::all_of(etag.begin(), etag.end(), absl::ascii_isxdigit);
}

std::string Quoted(absl::string_view etag) { return absl::StrCat("\"", etag, "\""); }

std::string HttpDate(uint64_t unix_ms) {
  return absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT",
                          absl::FromUnixMillis(static_cast<int64_t>(unix_ms)), absl::UTCTimeZone());
}

std::string XmlDate(uint64_t unix_ms) {
  // Not by FormatTime, which took a tenth of a list's time.
  const absl::CivilSecond time = absl::CivilSecond(1970) + static_cast<int64_t>(unix_ms / 1000);
  const auto two = [](int number) { return absl::Dec(number, absl::kZeroPad2); };
  return absl::StrCat(time.year(), "-", two(time.month()), "-", two(time.day()), "T",
                      two(time.hour()), ":", two(time.minute()), ":", two(time.second()), ".",
                      absl::Dec(unix_ms % 1000, absl::kZeroPad3), "Z");
}

// Damaged metadata gives a size all the same, so that listings work; reading the object then fails.
uint64_t PlainSizeOf(const v1::ObjectInfo& object) {
  if (!IsEncrypted(object)) return object.size_bytes();
  uint64_t size = 0;
  if (absl::SimpleAtoi(MetadataOf(object, kPlainSizeName), &size)) return size;
  return crypto::SegmentPlainBytes(object.size_bytes()).value_or(object.size_bytes());
}

uint64_t PlainSizeOf(const v1::PartInfo& part) {
  if (!IsEncrypted(part)) return part.size_bytes();
  return crypto::SegmentPlainBytes(part.size_bytes()).value_or(part.size_bytes());
}

std::string ListedDate(uint64_t unix_ms) { return XmlDate(unix_ms - unix_ms % 1000); }

void DescribeObject(const v1::ObjectInfo& object, bool checksums,
                    absl::Span<const absl::string_view> replaced, Response& response) {
  response.AddHeader("ETag", Quoted(EtagOf(object)));
  response.AddHeader("Last-Modified", HttpDate(object.modified_unix_ms()));
  response.AddHeader("Accept-Ranges", "bytes");
  bool has_type = std::ranges::contains(replaced, "content-type");
  for (const v1::UserMetadata& entry : object.metadata()) {
    if (entry.name() == kTaggingName) {
      const auto count = 1 + std::count(entry.value().begin(), entry.value().end(), '&');
      response.AddHeader("x-amz-tagging-count", absl::StrCat(count));
    } else if (IsChecksumName(entry.name())) {
      if (checksums) response.AddHeader(entry.name(), entry.value());
    } else if (AttributeOf(entry.name()).PassesAsIs(ObjectPath::kRead)) {
      if (entry.name() == kStorageClassEntry && entry.value() == "STANDARD") continue;
      const std::string name = HeaderOfEntry(entry.name());
      has_type |= name == "content-type";
      if (!std::ranges::contains(replaced, name)) response.AddHeader(name, entry.value());
    }
  }
  // Clients do not download an archived object unless it is restored.
  if (const absl::string_view name = StorageClassOf(object);
      name == "GLACIER" || name == "DEEP_ARCHIVE") {
    response.AddHeader("x-amz-restore", "ongoing-request=\"false\"");
  }
  if (const absl::string_view type = ChecksumTypeOf(object); checksums && !type.empty()) {
    response.AddHeader(kChecksumTypeName, type);
  }
  if (!has_type) {
    response.AddHeader("Content-Type", "binary/octet-stream");
  }
}

absl::Status CheckVersion(absl::string_view id) {
  return id.empty() || ReadVersionId(id).has_value()
             ? absl::OkStatus()
             : MakeError(kNoSuchVersion, "the version does not exist");
}

bool NamesEtag(absl::string_view list, absl::string_view etag) {
  for (absl::string_view one : absl::StrSplit(list, ',')) {
    one = absl::StripAsciiWhitespace(one);
    absl::ConsumePrefix(&one, "W/");
    if (one == "*" || one == etag || one == Quoted(etag)) {
      return true;
    }
  }
  return false;
}

absl::Status CheckConditions(const Request& request, const v1::ObjectInfo& object, bool is_read,
                             absl::string_view prefix) {
  const auto header = [&](absl::string_view name) {
    return request.Get(absl::StrCat(prefix, name));
  };
  const std::string etag = EtagOf(object);
  // Dates have whole seconds.
  const absl::Time modified =
      absl::FromUnixSeconds(static_cast<int64_t>(object.modified_unix_ms() / 1000));
  const auto failed = [&](absl::string_view name) {
    return ConditionFailed(absl::StrCat(prefix, name));
  };
  const auto unchanged = [&](absl::string_view name) {
    return is_read ? MakeError(kNotModified, "not modified") : failed(name);
  };
  if (const absl::string_view match = header("if-match"); !match.empty()) {
    if (!NamesEtag(match, etag)) return failed("If-Match");
  } else if (const auto since = ParseHttpDate(header("if-unmodified-since"));
             since.has_value() && modified > *since) {
    return failed("If-Unmodified-Since");
  }
  if (const absl::string_view none = header("if-none-match"); !none.empty()) {
    if (NamesEtag(none, etag)) return unchanged("If-None-Match");
  } else if (const auto since = ParseHttpDate(header("if-modified-since"));
             since.has_value() && modified <= *since) {
    return unchanged("If-Modified-Since");
  }
  return absl::OkStatus();
}

bool MatchesIfRange(absl::string_view header, const v1::ObjectInfo& object) {
  return header.empty() || header == Quoted(EtagOf(object)) ||
         header == HttpDate(object.modified_unix_ms());
}

absl::StatusOr<std::optional<client::ByteRange>> ParseRange(absl::string_view header,
                                                            uint64_t size) {
  if (!absl::ConsumePrefix(&header, "bytes=") || absl::StrContains(header, ',')) {
    return std::nullopt;
  }
  const std::vector<absl::string_view> ends = absl::StrSplit(header, '-');
  uint64_t first = 0;
  uint64_t last = 0;
  const bool has_first = ends.size() == 2 && absl::SimpleAtoi(ends[0], &first);
  const bool has_last = ends.size() == 2 && absl::SimpleAtoi(ends[1], &last);
  if (ends.size() != 2 || (!has_first && (!ends[0].empty() || !has_last)) ||
      (!has_last && !ends[1].empty()) || (has_first && has_last && last < first)) {
    return std::nullopt;
  }
  if (!has_first) {  // the last so many bytes
    if (last == 0 || size == 0) {
      return MakeError(kInvalidRange, "the range is empty");
    }
    const uint64_t length = std::min(last, size);
    return client::ByteRange{.offset_bytes = size - length, .length_bytes = length};
  }
  if (first >= size) {
    return MakeError(kInvalidRange, absl::StrCat("the object has ", size, " bytes"));
  }
  return client::ByteRange{
      .offset_bytes = first,
      .length_bytes = (has_last ? std::min(last, size - 1) : size - 1) - first + 1};
}

client::ByteRange GuessRange(absl::string_view header) {
  client::ByteRange range = ParseRange(header, std::numeric_limits<uint64_t>::max())
                                .value_or(std::nullopt)
                                .value_or(client::ByteRange{});
  if (absl::StartsWith(header, "bytes=-")) range.offset_bytes = 0;
  return range;
}

std::string PartSizes(absl::Span<const uint64_t> sizes) {
  std::string text;
  for (size_t first = 0, next = 0; first < sizes.size(); first = next) {
    while (next < sizes.size() && sizes[next] == sizes[first]) ++next;
    absl::StrAppend(&text, first == 0 ? "" : ",", sizes[first]);
    if (next - first > 1) absl::StrAppend(&text, "*", next - first);
  }
  return text.size() <= kPartSizesBytesMax ? text : "";
}

std::vector<uint64_t> PartSizesOf(const v1::ObjectInfo& object) {
  std::vector<uint64_t> sizes;
  uint64_t left = PlainSizeOf(object);
  // Any client of the cluster can write metadata, so they may not fit the object.
  for (const absl::string_view run : absl::StrSplit(MetadataOf(object, kPartSizesName), ',')) {
    const std::pair<absl::string_view, absl::string_view> pair = absl::StrSplit(run, '*');
    uint64_t size = 0;
    uint64_t count = 1;
    if (!absl::SimpleAtoi(pair.first, &size) ||
        (!pair.second.empty() && !absl::SimpleAtoi(pair.second, &count)) ||
        count > kUploadPartsMax - sizes.size() || (size > 0 && count > left / size)) {
      return {};
    }
    sizes.insert(sizes.end(), count, size);
    left -= count * size;
  }
  return sizes;
}

client::MetadataPairs PartChecksumsOf(const v1::ObjectInfo& object, uint64_t place) {
  client::MetadataPairs checksums = ChecksumsOf(object);
  if (MetadataOf(object, kPartsName).empty()) return checksums;
  const std::vector<absl::string_view> values =
      absl::StrSplit(MetadataOf(object, kPartChecksumsName), ',', absl::SkipEmpty());
  if (checksums.empty() || place == 0 || place > values.size()) return {};
  return {{checksums.front().first, std::string(values[place - 1])}};
}

absl::StatusOr<std::optional<client::ByteRange>> PartRange(const v1::ObjectInfo& object,
                                                           absl::string_view number) {
  uint64_t wanted = 0;
  if (!absl::SimpleAtoi(number, &wanted) || wanted == 0) {
    return WithElement(MakeError(kInvalidArgument, "partNumber must be a positive integer"),
                       "ArgumentName", "partNumber");
  }
  const absl::Status missing =
      WithElement(MakeError(kInvalidPartNumber, "the object has fewer parts"), "ActualPartCount",
                  absl::StrCat(std::max<size_t>(PartSizesOf(object).size(), 1)));
  if (MetadataOf(object, kPartsName).empty()) {
    return wanted == 1 ? absl::StatusOr<std::optional<client::ByteRange>>(std::nullopt) : missing;
  }
  const std::vector<uint64_t> sizes = PartSizesOf(object);
  if (sizes.empty()) {
    return MakeError(kNotImplemented, "the sizes of this object's parts are not known");
  }
  if (wanted > sizes.size()) return missing;
  if (PlainSizeOf(object) == 0) return std::nullopt;
  if (sizes[wanted - 1] == 0) return MakeError(kInvalidRange, "the part is empty");
  return client::ByteRange{
      .offset_bytes = std::accumulate(sizes.begin(), sizes.begin() + (wanted - 1), uint64_t{0}),
      .length_bytes = sizes[wanted - 1]};
}

}  // namespace ballast::s3

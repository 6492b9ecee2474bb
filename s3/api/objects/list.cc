// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/list.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "client/object/uploads.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "s3/admission/admission.h"
#include "s3/api/access/permissions.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/multipart.h"
#include "s3/api/objects/replicas.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kListedBucketsMax = 10'000;

// What the listings of a bucket have in common: their range, and how names are written.
class Listing {
 public:
  Listing(const Call& call, const Parameter& max, uint64_t page_max = kListPageMax)
      : call_(call),
        bucket_(KeyPrefixOf(call.bucket.name)),
        requested_(call.arguments.Number(max).value_or(page_max)),
        limit_(std::min(requested_, page_max)),
        encodes_(call.arguments.Has(param::kEncodingType)) {}

  uint64_t limit() const { return limit_; }
  std::string prefix() const { return absl::StrCat(bucket_, call_.arguments.Text(param::kPrefix)); }
  absl::string_view delimiter() const { return call_.arguments.Text(param::kDelimiter); }
  bool IsEmpty() const { return limit_ == 0 || prefix().size() > kKeyBytesMax; }

  // The cluster's key for a marker, cut to the longest key that there can be.
  std::string KeyOfMarker(absl::string_view marker) const {
    if (marker.empty()) return "";
    std::string key = absl::StrCat(bucket_, marker).substr(0, kKeyBytesMax);
    while (!IsValidUtf8(key)) key.pop_back();
    return key;
  }
  absl::string_view NameOf(absl::string_view key) const { return key.substr(bucket_.size()); }

  void AddName(pugi::xml_node node, const char* element, absl::string_view name) const {
    AddText(node, element, encodes_ ? UriEncode(name, Slash::kKept) : name);
  }
  void AddSummary(pugi::xml_node root, const char* max_element, bool truncated) const {
    AddName(root, "Prefix", call_.arguments.Text(param::kPrefix));
    if (!delimiter().empty()) AddName(root, "Delimiter", delimiter());
    AddNumber(root, max_element, call_.dialect->repeats_page_size ? requested_ : limit_);
    if (encodes_) AddText(root, "EncodingType", "url");
    AddText(root, "IsTruncated", truncated ? "true" : "false");
  }
  void AddCommonPrefix(ListedEntries& entries, absl::string_view key) const {
    AddName(entries.Add("CommonPrefixes", ListedEntries::Section::kPrefixes), "Prefix",
            NameOf(key));
  }

 private:
  const Call& call_;
  const std::string bucket_;
  const uint64_t requested_;
  const uint64_t limit_;
  const bool encodes_;
};

void AddChecksumKinds(pugi::xml_node node, const v1::ObjectInfo& object) {
  const absl::string_view type = ChecksumTypeOf(object);
  if (type.empty()) return;
  for (const auto& [name, value] : ChecksumsOf(object)) {
    AddText(node, "ChecksumAlgorithm",
            absl::AsciiStrToUpper(absl::StripPrefix(name, kChecksumPrefix)));
  }
  AddText(node, "ChecksumType", type);
}

// Clients compare names exactly: "content-type", but "X-Amz-Meta-Color". What XML cannot hold is omitted.
void AddListedHeader(pugi::xml_node node, std::string name, absl::string_view value) {
  const auto fits_name = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_.", c);
  };
  const auto is_control = [](char c) { return absl::ascii_iscntrl(c) && c != '\t'; };
  if (!absl::c_all_of(name, fits_name) || !IsValidUtf8(value) ||
      absl::c_any_of(value, is_control)) {
    return;
  }
  if (absl::StartsWith(name, "x-amz-")) {
    for (size_t i = 0; i < name.size(); ++i) {
      if (i == 0 || name[i - 1] == '-') name[i] = absl::ascii_toupper(name[i]);
    }
  }
  AddText(node, name.c_str(), value);
}

// If the request asks for them, adds the metadata and the tags that the caller may read to an entry.
void AddListedMetadata(Call& call, absl::string_view key, const v1::ObjectInfo& object,
                       pugi::xml_node entry) {
  if (call.arguments.Text(param::kListMetadata) != "true") return;
  ObjectTarget target{call.bucket, key, std::nullopt, &object};
  if (object.noncurrent_unix_ms() != 0) target.version_id = object.version_id();
  if (const absl::string_view tags = MetadataOf(object, kTaggingName);
      !tags.empty() && Authorize(call, "s3:GetObjectTagging", target).ok()) {
    AddText(entry, "UserTags", EncodeTags(DecodeTags(tags)));
  }
  if (!Authorize(call, "s3:GetObject", target).ok()) return;
  const pugi::xml_node node = entry.append_child("UserMetadata");
  for (const v1::UserMetadata& one : object.metadata()) {
    const ObjectAttribute& row = AttributeOf(one.name());
    if (row.is_foreign() || row.kind == ObjectAttribute::Kind::kDescription) {
      AddListedHeader(node, HeaderOfEntry(one.name()), one.value());
    }
  }
  if (const absl::string_view of = StorageClassOf(object); of != "STANDARD")
    AddText(node, "x-amz-storage-class", of);
  if (node.child("content-type").empty()) AddText(node, "content-type", "binary/octet-stream");
  for (const auto& [name, value] : EncryptionHeaders(MetadataOf(object, kEncryptionName))) {
    AddListedHeader(node, name, value);
  }
}

// One page of objects and its response.
class ObjectListing : public Listing {
 public:
  ObjectListing(Call& call, bool owners, bool versions = false)
      : Listing(call, param::kMaxKeys), call_(call), owners_(owners), versions_(versions) {}

  // Reads the page and returns the root of its document.
  absl::StatusOr<pugi::xml_node> Read(absl::string_view marker, const char* root_name) {
    if (call_.arguments.Text(param::kAllowUnordered) == "true" && !delimiter().empty()) {
      return MakeError(kInvalidArgument, "allow-unordered cannot be combined with a delimiter");
    }
    if (!IsEmpty()) RETURN_IF_ERROR(entries_.Fill(call_, [&] { return ReadEntries(marker); }));
    const pugi::xml_node root = AddRoot(document_, root_name);
    AddText(root, "Name", call_.name.bucket);
    AddSummary(root, "MaxKeys", more_);
    return root;
  }

  size_t size() const { return size_; }
  bool more() const { return more_; }
  absl::string_view last() const { return NameOf(last_.key()); }
  // Unlike a kept id, a generation is still a position after the client has deleted that entry.
  std::string next_version_marker() const {
    return VersionIdText(IsKeptVersionId(last_.version_id()) ? last_.generation()
                                                             : last_.version_id());
  }

  absl::Status Send() { return entries_.Send(call_, document_, document_.document_element()); }

 private:
  // A view has one version of each key.
  bool lists_history() const { return versions_ && call_.bucket.through == nullptr; }

  // It holds one page of the masters at a time.
  absl::Status ReadEntries(absl::string_view marker) {
    client::ListOptions list{.prefix = prefix(),
                             .start_after = KeyOfMarker(marker),
                             .delimiter = std::string(delimiter()),
                             .as_of = AsOfOf(call_.bucket)};
    std::optional<uint64_t> after = ReadVersionId(call_.arguments.Text(param::kVersionMarker));
    client::ObjectLister lister = call_.client.Lister(list);
    for (size_ = 0, more_ = true; more_ && size_ < limit() && !entries_.EndsPage();) {
      list.limit = limit() - size_;
      client::ListResult page;
      if (call_.bucket.name == kUnbucketed) {
        ASSIGN_OR_RETURN(page, ListUnbucketed(call_.client, list));
      } else if (lists_history()) {
        ASSIGN_OR_RETURN(page, client::Versions(call_.client).List(list, after));
      } else {
        ASSIGN_OR_RETURN(page.objects, lister.NextPage(list.limit));
        page.more = lister.MayHaveMore();
      }
      more_ = page.more && !page.objects.empty();
      for (v1::ObjectInfo& object : page.objects) {
        if (entries_.EndsPage()) {
          more_ = true;
          break;
        }
        AddEntry(object);
        ++size_;
        last_ = std::move(object);
      }
      list.start_after = last_.key();
      after = last_.is_folder() ? std::nullopt : std::optional(last_.generation());
    }
    return absl::OkStatus();
  }

  void AddEntry(const v1::ObjectInfo& object) {
    if (object.is_folder()) return AddCommonPrefix(entries_, object.key());
    const pugi::xml_node one = entries_.Add(!versions_                  ? "Contents"
                                            : object.is_delete_marker() ? "DeleteMarker"
                                                                        : "Version");
    AddName(one, "Key", NameOf(object.key()));
    if (versions_) {
      AddText(one, "VersionId", VersionIdOf(object));
      AddText(one, "IsLatest",
              !lists_history() || object.noncurrent_unix_ms() == 0 ? "true" : "false");
    }
    // Clients order versions by their dates, which whole seconds would not allow.
    const bool exact = versions_ && !call_.bucket.versioning.empty();
    AddText(one, "LastModified", (exact ? XmlDate : ListedDate)(object.modified_unix_ms()));
    if (owners_) AddOwner(call_, one, OwnerOf(*call_.bucket.access, object));
    if (object.is_delete_marker() && call_.dialect->has_redundant_elements) {
      AddNumber(one, "Size", 0);
      AddText(one, "StorageClass", "STANDARD");
    }
    if (object.is_delete_marker()) return;
    AddText(one, "ETag", Quoted(EtagOf(object)));
    AddChecksumKinds(one, object);
    AddNumber(one, "Size", PlainSizeOf(object));
    AddText(one, "StorageClass", StorageClassOf(object));
    AddListedMetadata(call_, NameOf(object.key()), object, one);
    if (const auto access = AccessForPeer(call_, NameOf(object.key()), object)) {
      AddText(one, "BallastAccess", *access);
    }
  }

  Call& call_;
  const bool owners_;
  const bool versions_;
  ListedEntries entries_;
  size_t size_ = 0;
  bool more_ = false;
  v1::ObjectInfo last_;
  pugi::xml_document document_;
};

absl::StatusOr<std::string> DecodeToken(absl::string_view token) {
  std::string name;
  if (!absl::WebSafeBase64Unescape(token, &name) || !IsValidUtf8(name)) {
    return MakeError(kInvalidArgument, "the continuation token is invalid");
  }
  return name;
}

constexpr size_t kUploadPageMin = 16;

// Returns the last entry if more follow. A common prefix is an entry with upload_id 0.
absl::StatusOr<std::optional<v1::UploadInfo>> ReadUploadEntries(Call& call, const Listing& listing,
                                                                ListedEntries& entries) {
  std::optional<v1::UploadInfo> last;
  uint64_t count = 0;
  const std::string prefix = listing.prefix();
  const std::string marker = listing.KeyOfMarker(call.arguments.Text(param::kKeyMarker));
  std::string after = marker;
  // Without an upload's id, the marker stands for all uploads of its key.
  uint64_t after_id =
      marker.empty()
          ? 0
          : ParseUploadId(call.arguments.Text(param::kUploadMarker)).value_or(UINT64_MAX);
  size_t page_size = std::min<size_t>(listing.limit() + 1, kListPageMax);
  for (bool more = !listing.IsEmpty() && call.bucket.through == nullptr; more;) {
    ASSIGN_OR_RETURN(client::UploadPage page,
                     call.client.uploads().List(prefix, after, after_id, page_size));
    more = page.more && !page.uploads.empty();
    const uint64_t count_before = count;
    std::string behind_prefix;  // if the page ends within a common prefix
    for (v1::UploadInfo& upload : page.uploads) {
      after = upload.key();
      after_id = upload.upload_id();
      const size_t found = absl::string_view(after).find(listing.delimiter(), prefix.size());
      behind_prefix.clear();
      if (!listing.delimiter().empty() && found != after.npos) {
        upload.set_key(after.substr(0, found + listing.delimiter().size()));
        behind_prefix = absl::StrCat(upload.key(), kLastCharacter);
        upload.set_upload_id(0);
        if (upload.key() <= (last.has_value() ? last->key() : marker)) continue;
      }
      if (++count > listing.limit() || entries.EndsPage()) return last;
      if (upload.upload_id() == 0) {
        listing.AddCommonPrefix(entries, upload.key());
      } else {
        const pugi::xml_node one = entries.Add("Upload");
        listing.AddName(one, "Key", listing.NameOf(upload.key()));
        AddText(one, "UploadId", UploadIdText(upload.upload_id()));
        AddText(one, "Initiated", ListedDate(upload.begun_unix_ms()));
        DescribeUpload(call, upload, one);
      }
      last = std::move(upload);
    }
    after = std::max(after, behind_prefix);
    // Pages shrink while most of their uploads fall into common prefixes.
    page_size = std::clamp<size_t>(4 * (count - count_before), kUploadPageMin, kListPageMax);
  }
  return std::nullopt;
}

// The start of `text` that may be part of a bucket's name, and so of a key.
std::string BucketNamePart(absl::string_view text) {
  constexpr size_t kNameBytesMax = 63;
  text = text.substr(0, kNameBytesMax);
  return std::string(text.begin(), std::find_if_not(text.begin(), text.end(), absl::ascii_isgraph));
}

// For an empty page. A caller without the right to list is denied, unless some bucket is visible.
absl::Status AuthorizeEmptyBucketList(Call& call) {
  absl::Status allowed = VisibleBuckets(call, {}).status();
  if (allowed.ok()) return allowed;
  RETURN_IF_ERROR(ScanReadable(call.buckets, client::ListOptions(), [&](Bucket&& bucket) {
    if (IsCallersBucket(call, bucket)) allowed = absl::OkStatus();
    return !allowed.ok();
  }));
  return allowed;
}

// Empty unless the caller may see it. A bucket is too large to be copied for each entry.
std::vector<Bucket> IfVisible(const Call& call, Bucket&& bucket) {
  std::vector<Bucket> one;
  one.push_back(std::move(bucket));
  return VisibleBuckets(call, std::move(one)).value_or(std::vector<Bucket>());
}

constexpr size_t kListedPieceBytes = KiB(64);
constexpr uint64_t kListedPageBytesMax = MiB(7);
constexpr uint64_t kListingGrowth = 8;
static_assert(kListedPageBytesMax < kListingGrowth * kListingBytesUsual);

}  // namespace

absl::Status ListBuckets(Call& call) {
  const uint64_t limit = call.arguments.Number(param::kMaxBuckets).value_or(UINT64_MAX);
  if (call.arguments.Has(param::kMaxBuckets) && (limit < 1 || limit > kListedBucketsMax)) {
    return MakeError(kInvalidArgument, "max-buckets must be 1 to 10000");
  }
  ASSIGN_OR_RETURN(const std::string after,
                   DecodeToken(call.arguments.Text(param::kContinuationToken)));
  const absl::string_view prefix = call.arguments.Text(param::kPrefix);
  const absl::string_view region = call.arguments.Text(param::kBucketRegion);
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListAllMyBucketsResult");
  AddOwner(call, root, call.principal.id());
  if (!prefix.empty()) AddText(root, "Prefix", prefix);
  pugi::xml_node list = root.append_child("Buckets");
  ListedEntries entries;
  uint64_t count = 0;
  std::string last;
  const auto add = [&](Bucket&& scanned) {
    const std::vector<Bucket> visible = IfVisible(call, std::move(scanned));
    if (visible.empty()) return true;
    const Bucket& bucket = visible.front();
    const std::string& name = RequestedNameOf(bucket);
    if (name <= after || !absl::StartsWith(name, prefix)) return true;
    if (++count > limit) return false;
    last = name;
    const pugi::xml_node one = entries.Add("Bucket");
    const View* const view = bucket.through.get();
    AddText(one, "Name", name);
    AddText(one, "CreationDate",
            XmlDate(view == nullptr ? bucket.created_unix_ms : view->created_unix_ms));
    AddText(one, "BucketRegion", call.options.region);
    if (view != nullptr) AddText(one, kViewOfElement, bucket.name);
    return !entries.IsFull();
  };
  if (region.empty() || region == call.options.region) {
    const client::ListOptions range{.prefix = BucketNamePart(prefix),
                                    .start_after = BucketNamePart(after),
                                    .limit = std::min<uint64_t>(limit, kListPageMax) + 1};
    RETURN_IF_ERROR(entries.Fill(call, [&] {
      count = 0;
      return ScanReadable(call.buckets, range, add);
    }));
  }
  if (count == 0) RETURN_IF_ERROR(AuthorizeEmptyBucketList(call));
  if (count > limit) AddText(root, "ContinuationToken", absl::WebSafeBase64Escape(last));
  return entries.Send(call, document, list);
}

absl::Status ListObjects(Call& call) {
  const absl::string_view marker = call.arguments.Text(param::kMarker);
  ObjectListing listing(call, /*owners=*/true);
  ASSIGN_OR_RETURN(const pugi::xml_node root, listing.Read(marker, "ListBucketResult"));
  listing.AddName(root, "Marker", marker);
  if (listing.more()) listing.AddName(root, "NextMarker", listing.last());
  return listing.Send();
}

absl::Status ListObjectsV2(Call& call) {
  const absl::string_view token = call.arguments.Text(param::kContinuationToken);
  const absl::string_view start_after = call.arguments.Text(param::kStartAfter);
  ASSIGN_OR_RETURN(const std::string last, DecodeToken(token));
  ObjectListing listing(call, call.arguments.Text(param::kFetchOwner) == "true");
  ASSIGN_OR_RETURN(const pugi::xml_node root,
                   listing.Read(token.empty() ? start_after : last, "ListBucketResult"));
  AddNumber(root, "KeyCount", listing.size());
  if (call.arguments.Has(param::kContinuationToken)) AddText(root, "ContinuationToken", token);
  if (!start_after.empty()) listing.AddName(root, "StartAfter", start_after);
  if (listing.more())
    AddText(root, "NextContinuationToken", absl::WebSafeBase64Escape(listing.last()));
  return listing.Send();
}

absl::Status ListVersions(Call& call) {
  const absl::string_view marker = call.arguments.Text(param::kKeyMarker);
  if (marker.empty() && call.arguments.Has(param::kVersionMarker)) {
    return MakeError(kInvalidArgument, "version-id-marker requires key-marker");
  }
  ObjectListing listing(call, /*owners=*/true, /*versions=*/true);
  ASSIGN_OR_RETURN(const pugi::xml_node root, listing.Read(marker, "ListVersionsResult"));
  listing.AddName(root, "KeyMarker", marker);
  AddText(root, "VersionIdMarker", call.arguments.Text(param::kVersionMarker));
  if (listing.more()) {
    listing.AddName(root, "NextKeyMarker", listing.last());
    AddText(root, "NextVersionIdMarker", listing.next_version_marker());
  }
  return listing.Send();
}

absl::Status ListUploads(Call& call) {
  const Listing listing(call, param::kMaxUploads, call.dialect->parts_per_page);
  ListedEntries entries;
  std::optional<v1::UploadInfo> last;
  RETURN_IF_ERROR(entries.Fill(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(last, ReadUploadEntries(call, listing, entries));
    return absl::OkStatus();
  }));
  const bool more = last.has_value();
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListMultipartUploadsResult");
  AddText(root, "Bucket", call.name.bucket);
  listing.AddName(root, "KeyMarker", call.arguments.Text(param::kKeyMarker));
  AddText(root, "UploadIdMarker", call.arguments.Text(param::kUploadMarker));
  listing.AddSummary(root, "MaxUploads", more);
  if (more) {
    const uint64_t id = last->upload_id();
    listing.AddName(root, "NextKeyMarker", listing.NameOf(last->key()));
    AddText(root, "NextUploadIdMarker", id == 0 ? "" : UploadIdText(id));
  }
  return entries.Send(call, document, root);
}

pugi::xml_node ListedEntries::Add(const char* name, Section section) {
  Flush();
  newest_section_ = section == Section::kMain ? &main_ : &prefixes_;
  return newest_.append_child(name);
}

void ListedEntries::Flush() {
  const pugi::xml_node element = newest_.first_child();
  if (element.empty()) return;
  printed_.clear();
  AppendText(element, printed_);
  newest_.remove_child(element);
  bytes_ += printed_.size();
  std::deque<std::string>& pieces = *newest_section_;
  for (absl::string_view rest = printed_; !rest.empty();) {
    if (pieces.empty() || pieces.back().size() == kListedPieceBytes) {
      pieces.emplace_back();
      if (pieces.size() > 1) pieces.back().reserve(kListedPieceBytes);
    }
    const size_t bytes = std::min(rest.size(), kListedPieceBytes - pieces.back().size());
    pieces.back().append(rest.data(), bytes);
    rest.remove_prefix(bytes);
  }
}

bool ListedEntries::IsFull() {
  Flush();
  return bytes_ > bytes_max_;
}

bool ListedEntries::EndsPage() { return IsFull() || bytes_ > kListedPageBytesMax; }

absl::Status ListedEntries::Fill(Call& call, absl::FunctionRef<absl::Status()> list) {
  for (bytes_max_ = kListingBytesUsual;; bytes_max_ *= kListingGrowth) {
    RETURN_IF_ERROR(call.AwaitTurn(ListingWork(bytes_max_)));
    RETURN_IF_ERROR(list());
    if (!IsFull()) return absl::OkStatus();
    main_.clear();
    prefixes_.clear();
    bytes_ = 0;
  }
}

absl::Status ListedEntries::Send(Call& call, const pugi::xml_document& document,
                                 pugi::xml_node parent) {
  Flush();
  // No text can contain a comment, so it marks the place.
  constexpr absl::string_view kMark = "<!---->";
  if (bytes_ > 0) parent.append_child(pugi::node_comment);
  const std::string text = ToText(document);
  if (bytes_ == 0) return SendXml(call, text);
  const absl::string_view frame = text;
  const size_t mark = frame.rfind(kMark);
  std::vector<absl::string_view> pieces = {frame.substr(0, mark)};
  pieces.insert(pieces.end(), main_.begin(), main_.end());
  pieces.insert(pieces.end(), prefixes_.begin(), prefixes_.end());
  pieces.push_back(frame.substr(mark + kMark.size()));
  const uint64_t bytes = frame.size() - kMark.size() + bytes_;
  // Only a listing has nothing left but its text, which a slow client may take long to read.
  if (call.ticket != nullptr && bytes_max_ != UINT64_MAX) {
    call.ticket->Shrink(bytes + 4 * kListedPieceBytes);
  }
  call.response.AddHeader("Content-Type", "application/xml");
  RETURN_IF_ERROR(call.response.Begin(200, bytes));
  RETURN_IF_ERROR(call.response.Write(pieces));
  return call.response.End();
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/listing_page.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer {
namespace {

absl::Status InvalidListing(absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("the listing is invalid: ", problem));
}

absl::StatusOr<std::string> ListedName(pugi::xml_node node, const char* element, bool encoded) {
  if (!encoded) return std::string(node.child_value(element));
  return UriDecode(node.child_value(element), Plus::kIsSpace);
}

absl::StatusOr<ListedEntry> ParseListedEntry(pugi::xml_node node, bool is_marker, bool encoded) {
  ListedEntry listed;
  ASSIGN_OR_RETURN(listed.key, ListedName(node, "Key", encoded));
  listed.is_latest = TextOf(node, "IsLatest") == "true";
  Entry& entry = listed.entry;
  entry.is_marker = is_marker;
  if (std::string id = TextOf(node, "VersionId"); !id.empty()) entry.version_id = std::move(id);
  absl::Time modified;
  if (listed.key.empty() ||
      !absl::ParseTime(absl::RFC3339_full, TextOf(node, "LastModified"), &modified, nullptr) ||
      (!is_marker && !absl::SimpleAtoi(TextOf(node, "Size"), &entry.size_bytes))) {
    return InvalidListing("an entry lacks its key, time or size");
  }
  // The destination takes no time before 1970.
  entry.modified_unix_ms = std::max<int64_t>(absl::ToUnixMillis(modified), 1000);
  if (!is_marker) entry.etag = BareEtag(TextOf(node, "ETag"));
  if (node.child("BallastAccess")) entry.access = TextOf(node, "BallastAccess");
  return listed;
}

void MergeByTime(std::vector<ListedEntry>& entries) {
  for (auto begin = entries.begin(); begin != entries.end();) {
    const auto end = std::find_if(begin, entries.end(),
                                  [&](const ListedEntry& one) { return one.key != begin->key; });
    const auto same_kind = [kind = begin->entry.is_marker](const ListedEntry& one) {
      return one.entry.is_marker == kind;
    };
    if (!std::all_of(begin, end, same_kind) && std::is_partitioned(begin, end, same_kind)) {
      std::stable_sort(begin, end, [](const ListedEntry& a, const ListedEntry& b) {
        return std::tie(a.is_latest, a.entry.modified_unix_ms) >
               std::tie(b.is_latest, b.entry.modified_unix_ms);
      });
    }
    begin = end;
  }
}

}  // namespace

std::string BareEtag(absl::string_view etag) {
  return std::string(absl::StripSuffix(absl::StripPrefix(etag, "\""), "\""));
}

absl::StatusOr<ListingPage> ParseListingPage(absl::string_view xml, bool versions,
                                             bool merge_by_time) {
  pugi::xml_document document;
  const auto root = ParseRoot(document, xml, versions ? "ListVersionsResult" : "ListBucketResult");
  if (!root.ok()) return InvalidListing(root.status().message());
  const bool encoded = TextOf(*root, "EncodingType") == "url";
  ListingPage page;
  for (const pugi::xml_node node : *root) {
    const absl::string_view name = node.name();
    if (name != "Version" && name != "DeleteMarker" && name != "Contents") continue;
    ASSIGN_OR_RETURN(ListedEntry listed, ParseListedEntry(node, name == "DeleteMarker", encoded));
    page.entries.push_back(std::move(listed));
  }
  std::stable_sort(page.entries.begin(), page.entries.end(),
                   [](const ListedEntry& a, const ListedEntry& b) { return a.key < b.key; });
  if (merge_by_time) MergeByTime(page.entries);
  if (TextOf(*root, "IsTruncated") != "true") return page;
  if (versions) {
    ASSIGN_OR_RETURN(std::string key, ListedName(*root, "NextKeyMarker", encoded));
    page.next.emplace_back("key-marker", std::move(key));
    if (std::string id = TextOf(*root, "NextVersionIdMarker"); !id.empty()) {
      page.next.emplace_back("version-id-marker", std::move(id));
    }
  } else {
    page.next.emplace_back("continuation-token", TextOf(*root, "NextContinuationToken"));
  }
  if (page.next.front().second.empty()) return InvalidListing("a truncated page has no marker");
  return page;
}

}  // namespace ballast::s3::importer

// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/endpoint_listing.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/listing_page.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::client {
namespace {

using s3::importer::ListedEntry;
using s3::importer::ListingPage;
using s3::importer::QueryPairs;

// With the common prefixes among its entries, which have only a key.
absl::StatusOr<ListingPage> ParsePageWithFolders(const std::string& xml, bool versions) {
  ASSIGN_OR_RETURN(ListingPage page,
                   s3::importer::ParseListingPage(xml, versions, /*merge_by_time=*/false));
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  for (const pugi::xml_node node : document.document_element().children("CommonPrefixes")) {
    ASSIGN_OR_RETURN(page.entries.emplace_back().key,
                     s3::UriDecode(node.child_value("Prefix"), s3::Plus::kIsSpace));
  }
  std::stable_sort(page.entries.begin(), page.entries.end(),
                   [](const ListedEntry& a, const ListedEntry& b) { return a.key < b.key; });
  return page;
}

// Joins the listings of buckets, which it must be given in key order.
class JoinedListing {
 public:
  JoinedListing(const CliOptions& options, EndpointClient& client, const std::string& prefix,
                const VisitPage& visit)
      : options_(options),
        client_(client),
        prefix_(prefix),
        visit_(visit),
        left_(options.limit == 0 ? UINT64_MAX : options.limit) {
    last_.set_key(options.start_after);
  }

  // `root` is the bucket's name and a slash.
  absl::Status AddBucket(const std::string& root) {
    const std::string& after = options_.start_after;
    const bool starts_inside = absl::StartsWith(after, root);
    if (!starts_inside && root < after) return absl::OkStatus();
    const bool versions = options_.versions;
    // One entry shows whether such a bucket is listed.
    const bool is_in_folder = !FolderOf(root).empty();
    for (QueryPairs next; left_ > 0;) {
      QueryPairs query = {
          {versions ? "versions" : "list-type", versions ? "" : "2"},
          {"encoding-type", "url"},
          {"prefix", prefix_.substr(std::min(root.size(), prefix_.size()))},
          {"max-keys", absl::StrCat(is_in_folder ? 1 : std::min<uint64_t>(left_, kListPageMax))}};
      if (!options_.delimiter.empty()) query.emplace_back("delimiter", options_.delimiter);
      if (next.empty() && starts_inside && after != root)
        query.emplace_back(versions ? "key-marker" : "start-after", after.substr(root.size()));
      query.insert(query.end(), next.begin(), next.end());
      ASSIGN_OR_RETURN(const std::string xml,
                       client_.ReadListing(root.substr(0, root.size() - 1), std::move(query)));
      ASSIGN_OR_RETURN(ListingPage page, ParsePageWithFolders(xml, versions));
      std::vector<v1::ObjectInfo> objects;
      for (const ListedEntry& listed : page.entries) {
        if (left_ == 0 || !Advance(root + listed.key, listed)) continue;
        objects.push_back(last_);
        --left_;
      }
      RETURN_IF_ERROR(visit_(objects));
      if (page.next.empty() || (is_in_folder && !page.entries.empty())) break;
      if (page.next == next) return absl::DataLossError("the listing does not advance");
      next = std::move(page.next);
    }
    return absl::OkStatus();
  }

 private:
  // Empty if there is none. Unlike in S3, the delimiter may be in the bucket's name.
  std::string FolderOf(const std::string& key) const {
    const std::string& delimiter = options_.delimiter;
    const size_t found = delimiter.empty() ? key.npos : key.find(delimiter, prefix_.size());
    return found == key.npos ? "" : key.substr(0, found + delimiter.size());
  }

  // Makes the entry `last_`, unless it is in a folder that was passed already.
  bool Advance(const std::string& key, const ListedEntry& listed) {
    v1::ObjectInfo object;
    if (const std::string folder = FolderOf(key); !folder.empty()) {
      if (folder <= last_.key()) return false;
      object.set_key(folder);
      object.set_is_folder(true);
    } else {
      object.set_key(key);
      object.set_size_bytes(listed.entry.size_bytes);
      object.set_modified_unix_ms(static_cast<uint64_t>(listed.entry.modified_unix_ms));
      s3::SetVersionId(listed.entry.version_id, object);
      object.set_is_delete_marker(listed.entry.is_marker);
      // A version becomes noncurrent when its successor is created.
      if (key == last_.key()) object.set_noncurrent_unix_ms(last_.modified_unix_ms());
    }
    last_ = std::move(object);
    return true;
  }

  const CliOptions& options_;
  EndpointClient& client_;
  const std::string& prefix_;
  const VisitPage& visit_;
  uint64_t left_;
  v1::ObjectInfo last_;
};

}  // namespace

absl::Status ListAtEndpoint(Command& command, EndpointClient& client, const std::string& prefix,
                            const VisitPage& visit) {
  if (IsReservedKey(prefix)) return InvalidArgument("system objects need --cluster");
  JoinedListing listing(command.options, client, prefix, visit);
  if (const size_t slash = prefix.find('/'); slash != prefix.npos) {
    return slash == 0 ? InvalidArgument("at an endpoint, a prefix starts with a bucket's name")
                      : listing.AddBucket(prefix.substr(0, slash + 1));
  }
  ASSIGN_OR_RETURN(const std::string xml, client.ReadListing("", {}));
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node all,
                   s3::ParseRoot(document, xml, "ListAllMyBucketsResult"));
  std::set<std::string> roots;  // "a-b/" sorts before "a/"
  for (const pugi::xml_node bucket : all.child("Buckets"))
    roots.insert(s3::TextOf(bucket, "Name") + "/");
  for (const std::string& root : roots) {
    if (!absl::StartsWith(root, prefix)) continue;
    const absl::Status status = listing.AddBucket(root);
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (code == "AccessDenied") {
      Complain(ErrorText(absl::StrCat(command.options.verb, " ", root), status));
      command.failed = true;
    } else if (code != "NoSuchBucket") {
      RETURN_IF_ERROR(status);
    }
  }
  return absl::OkStatus();
}

}  // namespace ballast::client

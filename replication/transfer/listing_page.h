// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replication/transfer/key_plan.h"

// Responses to ListObjectVersions and ListObjectsV2. Pure.

namespace ballast::s3::importer {

using QueryPairs = std::vector<std::pair<std::string, std::string>>;

struct ListedEntry {
  std::string key;
  Entry entry;
  bool is_latest = false;
};

struct ListingPage {
  std::vector<ListedEntry> entries;  // by key, then newest first
  QueryPairs next;                   // the parameters for the next page; empty on the last
};

// Some stores list a page's versions and its markers apart. With `merge_by_time`, a key whose
// entries look like that is put in order by their times.
absl::StatusOr<ListingPage> ParseListingPage(absl::string_view xml, bool versions,
                                             bool merge_by_time);

// An ETag without its quotes.
std::string BareEtag(absl::string_view etag);

}  // namespace ballast::s3::importer

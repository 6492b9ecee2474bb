// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/key_lister.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer {

KeyLister::KeyLister(Store& store, std::string bucket, std::string prefix, bool versions,
                     size_t page_entries)
    : store_(store), versions_(versions) {
  request_.bucket = std::move(bucket);
  request_.query = {{versions ? "versions" : "list-type", versions ? "" : "2"},
                    {"prefix", std::move(prefix)},
                    {"encoding-type", "url"},
                    {"max-keys", absl::StrCat(page_entries)}};
}

absl::Status KeyLister::ReadPage() {
  ASSIGN_OR_RETURN(const StoreReply reply,
                   store_.CallWithRetries(request_.With("GET", page_.next)));
  ASSIGN_OR_RETURN(ListingPage page, ParseListingPage(reply.body, versions_, merge_by_time_));
  if (!page.next.empty() && page.next == page_.next) {
    return absl::InvalidArgumentError("the listing does not advance");
  }
  page_ = std::move(page);
  position_ = 0;
  started_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<KeyHistory>> KeyLister::Next() {
  KeyHistory found;
  std::set<std::string> ids;  // a page may repeat entries of the one before
  while (true) {
    if (position_ == page_.entries.size()) {
      if (started_ && page_.next.empty()) break;
      RETURN_IF_ERROR(ReadPage());
      continue;
    }
    const ListedEntry& listed = page_.entries[position_];
    if (found.history.empty()) found.key = listed.key;
    if (listed.key != found.key) break;
    if (ids.insert(listed.entry.version_id).second) found.history.push_back(listed.entry);
    ++position_;
  }
  if (found.history.empty()) return std::nullopt;
  std::reverse(found.history.begin(), found.history.end());
  return found;
}

absl::StatusOr<History> KeyLister::First(const std::string& key) {
  // A key sorts before all others that start with it.
  ASSIGN_OR_RETURN(std::optional<KeyHistory> first, Next());
  return first.has_value() && first->key == key ? std::move(first->history) : History();
}

absl::StatusOr<History> ListKey(Store& store, const std::string& bucket, const std::string& key,
                                bool versions) {
  return KeyLister(store, bucket, key, versions, /*page_entries=*/100).First(key);
}

}  // namespace ballast::s3::importer

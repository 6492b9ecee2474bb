// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "gateway/transfer/listing_page.h"
#include "gateway/transfer/remote_store.h"

namespace ballast::s3::importer {

// Reads a bucket's listing key by key. Holds one page and the versions of one key. For one thread.
class KeyLister final : public KeyStream {
 public:
  // Without `versions` it uses ListObjectsV2, which every store has.
  KeyLister(Store& store, std::string bucket, std::string prefix, bool versions,
            size_t page_entries = 1000);

  // As in ParseListingPage. By default, only for a source.
  void set_merge_by_time(bool merge) { merge_by_time_ = merge; }
  // Before the first Next.
  void StartAfter(const std::string& key) {
    page_.next = QueryPairs(1, {versions_ ? "key-marker" : "start-after", key});
  }
  void AddHeader(const std::string& name, const std::string& value) {
    request_.headers[name] = value;
  }

  absl::StatusOr<std::optional<KeyHistory>> Next() override;
  // The present history of the key that is the prefix.
  absl::StatusOr<History> First(const std::string& key);

 private:
  absl::Status ReadPage();

  Store& store_;
  const bool versions_;
  bool merge_by_time_ = store_.is_source();
  StoreRequest request_;
  ListingPage page_;
  size_t position_ = 0;
  bool started_ = false;
};

// The present history of one key.
absl::StatusOr<History> ListKey(Store& store, const std::string& bucket, const std::string& key,
                                bool versions);

}  // namespace ballast::s3::importer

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

  absl::StatusOr<std::optional<KeyHistory>> Next() override;

 private:
  absl::Status ReadPage();

  Store& store_;
  const bool versions_;
  StoreRequest request_;
  ListingPage page_;
  size_t position_ = 0;
  bool started_ = false;
};

// The present history of one key.
absl::StatusOr<History> ListKey(Store& store, const std::string& bucket, const std::string& key,
                                bool versions);

}  // namespace ballast::s3::importer

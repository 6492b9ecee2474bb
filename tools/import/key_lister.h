// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "tools/import/listing_page.h"
#include "tools/import/remote_store.h"

namespace ballast::s3::importer {

struct KeyHistory {
  std::string key;
  History history;
};

// Reads a bucket's listing key by key. Holds one page and the versions of one key. For one thread.
class KeyLister {
 public:
  // Without `versions` it uses ListObjectsV2, which every store has.
  KeyLister(RemoteStore& store, std::string bucket, std::string prefix, bool versions,
            size_t page_entries = 1000);

  // Absent at the end.
  absl::StatusOr<std::optional<KeyHistory>> Next();

 private:
  absl::Status ReadPage();

  RemoteStore& store_;
  const bool versions_;
  StoreRequest request_;
  ListingPage page_;
  size_t position_ = 0;
  bool started_ = false;
};

// The present history of one key.
absl::StatusOr<History> ListKey(RemoteStore& store, const std::string& bucket,
                                const std::string& key, bool versions);

}  // namespace ballast::s3::importer

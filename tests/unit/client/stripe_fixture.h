// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_cat.h"
#include "tests/support/coded_chunk.h"
#include "tests/unit/client/client_fixture.h"

namespace ballast::client {

// A client whose master offers 4+2 on twelve servers. While none fails, fragment i is on server i + 1.
class StripeClientTest : public ClientTest {
 protected:
  static constexpr uint64_t kCodedChunk = MiB(1) + KiB(192);

  StripeClientTest() {
    master_.SetServers(12);
    master_.SetProfile({4, 2});
    options_.chunk_bytes = options_.stream_chunk_bytes = kCodedChunk;
    options_.ordered_piece_bytes = KiB(448);
  }

  static std::string HolderOf(uint32_t fragment) { return absl::StrCat("s", fragment + 1); }
  v1::ChunkInfo ChunkOf(const std::string& key, int position = 0) {
    return master_.Find(key).value().chunks(position);
  }
  // Without printing megabytes if it fails.
  ::testing::AssertionResult Holds(const std::string& key, const std::string& bytes) {
    const absl::StatusOr<std::string> read = Get(key);
    if (!read.ok()) return ::testing::AssertionFailure() << read.status();
    return ::testing::AssertionResult(*read == bytes) << "other bytes were read";
  }
};

}  // namespace ballast::client

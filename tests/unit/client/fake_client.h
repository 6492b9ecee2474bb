// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "client/client.h"
#include "tests/unit/client/fake_master.h"

namespace ballast::client {

// A whole Client over a FakeMaster and FakeChunks. Its shard controller never answers; it has known the
// cluster before.
struct FakeClient {
  FakeClient();

  // If not empty, the controller responds to GetSealingKey with it.
  static inline std::string sealing_key;
  // With an empty response.
  static inline bool responds_to_queries = false;
  // Of the last call to the controller.
  static inline std::atomic<int64_t> controller_limit_ms = 0;

  FakeMaster* master;  // the client's own
  std::unique_ptr<Client> client;
};

}  // namespace ballast::client

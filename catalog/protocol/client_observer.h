// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

namespace ballast::s3 {

// Is called before and after each read or write of body bytes, which may wait for the client.
class ClientObserver {
 public:
  virtual ~ClientObserver() = default;
  virtual void OnClientWait() = 0;
  // `bytes` is 0 after a failure. May block.
  virtual void OnClientDone(uint64_t bytes) = 0;
  // The most that the next read or write should move; above 0.
  virtual size_t PieceBytesMax() const { return SIZE_MAX; }
};

}  // namespace ballast::s3

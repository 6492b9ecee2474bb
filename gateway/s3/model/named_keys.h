// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/client_parts.h"
#include "common/base/steady_time.h"
#include "gateway/s3/crypto/key_service.h"

namespace ballast::s3 {

// The keys of SSE-KMS. Each is random, and is stored in a record of its name, wrapped by a master key of
// the key service (docs/internals/formats/encrypted_object.md#named-keys).
//
// Guarantees: a name never gets another key, so an endpoint with a different master key can neither read
// nor write. An opened key stays in memory. Concurrency: thread-safe.
// Failure, besides the client's and the service's: NOT_FOUND for an unknown name; UNIMPLEMENTED if the
// store has no named key at all; NOT_SUPPORTED_YET during an upgrade; DATA_LOSS.
class NamedKeys {
 public:
  struct Named {
    std::string name;
    crypto::Key key;
  };
  struct Listed {
    uint64_t created_unix_ms = 0;  // 0: the service has it, and it was never used
    bool is_default = false;
    absl::Status usable = absl::OkStatus();
  };

  // `service` outlives it. `may_add` is asked before a record is created.
  NamedKeys(client::Client& client, const crypto::KeyService& service,
            std::function<absl::Status()> may_add)
      : client_(client), service_(service), may_add_(std::move(may_add)) {}

  // For a new object. An empty name is the default key. The first use of a master key creates its record.
  absl::StatusOr<Named> CurrentKey(const std::string& name);
  absl::StatusOr<crypto::Key> FindKey(const std::string& name, const std::string& fingerprint);

  // Adds a key that the default master key wraps. ALREADY_EXISTS, INVALID_ARGUMENT.
  absl::Status Create(const std::string& name);
  // The stored keys and those of the service. It bypasses the cache.
  absl::StatusOr<std::map<std::string, Listed>> List(client::Cancellation* cancel = nullptr);
  // Fails unless the service opens every stored key.
  absl::Status CheckAll(client::Cancellation* cancel = nullptr);
  // Wraps each key again whose master key the service has. Idempotent.
  absl::Status Rewrap();

 private:
  struct Opened {
    Named named;
    std::string fingerprint;
    std::string record;
    SteadyTime fresh_until;
  };

  std::optional<Opened> Cached(const std::string& name);
  // Never empty.
  absl::StatusOr<std::vector<std::string>> MasterNames();
  // NOT_FOUND without a record.
  absl::StatusOr<Opened> Refresh(const std::string& name);
  absl::Status Add(const std::string& name, const std::string& master);

  client::Client& client_;
  const crypto::KeyService& service_;
  const std::function<absl::Status()> may_add_;
  absl::Mutex mu_;
  std::map<std::string, Opened> opened_ ABSL_GUARDED_BY(mu_);  // "": the default key
};

}  // namespace ballast::s3

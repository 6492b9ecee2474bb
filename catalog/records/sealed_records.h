// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/records/sealing_keys.h"
#include "client/client.h"

namespace ballast::s3 {

struct SealedRecord {
  std::map<std::string, std::string> fields;  // may be shown
  std::string secrets = "";                   // not empty, unless it was read without them
  uint64_t generation = 0;                    // set when it is read
};

// Named records with secrets, one small JSON object each. If the cluster has a sealing key, the secrets are
// encrypted with it before they leave this process.
//
// Concurrency: thread-safe. Failure: the client's, OBJECT_NOT_FOUND for an unknown name, and DATA_LOSS for a record
// that cannot be read.
class SealedRecords {
 public:
  // The texts are literals.
  struct Kind {
    absl::string_view prefix;
    absl::string_view noun;
    size_t count_max = 0;
    absl::string_view replace_hint;  // what to do if a name is in use
    absl::string_view repair_hint;   // and if a record cannot be read
  };

  SealedRecords(client::Client& client, Kind kind) : client_(client), keys_(client), kind_(kind) {}

  // Replaces the record of `generation`, or any if that is absent. With 0, ALREADY_EXISTS if there is one; otherwise
  // ABORTED if it has changed. INVALID_ARGUMENT for the name, or if there are too many.
  absl::Status Store(const std::string& name, const SealedRecord& record,
                     std::optional<uint64_t> generation);
  // Sorted.
  absl::StatusOr<std::vector<std::string>> Names();
  absl::StatusOr<SealedRecord> Read(const std::string& name, bool with_secrets);
  absl::Status Remove(const std::string& name);

 private:
  std::string ObjectKey(const std::string& name) const;
  absl::Status Explain(const std::string& name, const absl::Status& status) const;

  client::Client& client_;
  client::SealingKeys keys_;
  const Kind kind_;
};

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"
#include "client/client.h"

// The record of the stored configuration (catalog/FORMATS.md). Thread-safe.
// Failure: the client's, and DATA_LOSS if it is damaged or its sealing key is missing.

namespace ballast::s3::config {

// The masters keep role client from reading below access_keys/.
inline constexpr char kRecordKey[] = ".ballast/access_keys/.config/server";

struct Stored {
  // Normalized. Root access and `compression enable` have their own records, and are dropped here.
  Settings settings = {};
  // Each node's variables for integrations and providers, in the order of their last change.
  std::vector<std::pair<std::string, Values>> declared = {};
  std::string authorities = "";  // PEM, from the directory CAs of `authorities_node`
  std::string authorities_node = "";
  std::string restart_id = "";  // nodes restart when it changes
  uint64_t generation = 0;      // 0: there is no record
  bool lacks_key = false;       // it had no settings, and `declared` is lost

  // Those of all nodes; the latest change wins.
  Values Variables() const;
  // The same as settings, by MergeVariables, with those of this process last.
  Settings VariableSettings(const Settings& own = {}) const;
  // `settings`, overridden by VariableSettings().
  Settings Effective() const;
  bool operator==(const Stored&) const = default;
};

absl::StatusOr<Stored> Read(client::Client& client);
// 0 if there is no record.
absl::StatusOr<uint64_t> ReadGeneration(client::Client& client, client::Cancellation* cancel);
// The entries of the integrations in use; none if the record is unreadable, which has its own finding.
absl::StatusOr<std::vector<std::string>> ReadIntegrationNames(client::Client& client);

enum class IfUnreadable { kFail, kReplace };
// Writes the result of `change` if it differs. Repeats that if another writer was faster.
absl::Status Change(client::Client& client, IfUnreadable unreadable,
                    absl::FunctionRef<absl::Status(Stored&)> change);

}  // namespace ballast::s3::config

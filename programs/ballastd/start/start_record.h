// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"

namespace ballast::standalone {

// What one start of ballastd leaves for later ones, on any node: an object below kReservedPrefix, as a JSON
// object of strings (programs/ballastd/FORMATS.md). It is part of the metadata and its backups.
struct StartRecord {
  std::string name;
  std::map<std::string, std::string> fields;
  uint64_t generation = 0;  // 0: it does not exist

  // Empty if it is absent.
  std::string Field(const std::string& field) const;
};

// DATA_LOSS if it has another format.
absl::StatusOr<StartRecord> ReadStartRecord(client::Client& client, const std::string& name,
                                            client::Cancellation* cancel = nullptr);
// The same, but one that is unreadable has its generation and no fields.
absl::StatusOr<StartRecord> ReadStartRecordOrBlank(client::Client& client, const std::string& name);
// Durable on return, and updates the generation. GENERATION_MISMATCH if it was changed meanwhile.
absl::Status WriteStartRecord(client::Client& client, StartRecord& record);
// The same in place of whatever is stored, even if that is unreadable.
absl::Status ReplaceStartRecord(client::Client& client, StartRecord& record);

}  // namespace ballast::standalone

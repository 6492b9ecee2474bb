// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "common/types/feature_level.h"

namespace ballast::client {

// Keeps the bytes of system records in the metadata. Thread-safe. Failure: Client's.

// The metadata entry that repeats the envelope's level for listings.
inline constexpr char kRecordLevelEntry[] = "record-level";

struct StoredRecord {
  v1::ObjectInfo object;
  std::string bytes;
};

// Also reads a record in chunks, but does not wait long for one without a replica: CHUNK_UNAVAILABLE.
absl::StatusOr<StoredRecord> FetchRecord(Client& client, const std::string& key,
                                         Cancellation* cancel);

// Returns the generation. Compresses a value that is too large for the masters; INVALID_ARGUMENT if
// they cannot hold it even so.
absl::StatusOr<uint64_t> PutInlineRecord(Client& client, const std::string& key, std::string bytes,
                                         const PutOptions& options);
// The same, but writes such a value as chunks.
absl::StatusOr<uint64_t> PutRecord(Client& client, const std::string& key, const std::string& bytes,
                                   const PutOptions& options);

// NOT_SUPPORTED_YET unless all groups of masters have reached `level`.
absl::Status CheckRecordLevel(Client& client, FeatureLevel level, Cancellation* cancel = nullptr);

// Encrypts the secrets of all kinds of records with the current sealing key, if there
// is one. Skips those that are lost. The error of any other record, which still needs its key, is returned
// after the others are done.
absl::Status ResealRecords(Client& client);

// Whether the error concerns the store rather than one record, so that the others would fail too.
bool EndsResealing(const absl::Status& status);

// The forms in which earlier releases have stored system records (common/types/migrations.h).

// Releases up to 1.1 put two fields of a bucket into arrays. Gives them their plain values. Pure.
void UnguardBucket(nlohmann::json& record);

// Moves records from chunks into the metadata, and returns how many have to wait for a disk.
// Thread-safe. Failure: Client's.
absl::StatusOr<size_t> MigrateRecords(Client& client, Cancellation* cancel);

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"

namespace ballast::client {

// Below kReservedPrefix.
inline constexpr absl::string_view kUserDirectory = "s3/users";
inline constexpr absl::string_view kUserGroupDirectory = "s3/groups";
inline constexpr absl::string_view kNamedPolicyDirectory = "s3/policies";
inline constexpr absl::string_view kBucketDirectory = "s3/buckets";

// The system records of one directory below kReservedPrefix, by name. Each has a row in client/records/kinds.cc, and is
// stored in the metadata, in the envelope of client/records/envelope.h.
//
// Thread-safe. Failure: Client's, and those of IsUnreadableRecord.
class Records {
 public:
  struct Record {
    std::string text;
    uint64_t generation = 0;
    absl::Status unreadable = absl::OkStatus();  // only from ReadAll; the text is then empty
  };

  Records(Client& client, absl::string_view directory);
  // Of all directories: a name is the whole key.
  explicit Records(Client& client) : client_(client) {}

  // The attributes, by name.
  absl::StatusOr<std::map<std::string, v1::ObjectInfo>> List(Cancellation* cancel = nullptr) const;
  // NOT_FOUND.
  absl::StatusOr<Record> Read(absl::string_view name, Cancellation* cancel = nullptr) const;
  // Reads those that `wanted` selects by their attributes.
  absl::StatusOr<std::map<std::string, Record>> ReadAll(
      absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted) const;
  absl::StatusOr<std::map<std::string, Record>> ReadAll(
      absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel) const;
  absl::StatusOr<std::map<std::string, Record>> ReadAll() const;
  // As ReadAll, in the order of the names, with one batch in memory at a time.
  absl::Status ForEach(absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel,
                       absl::FunctionRef<void(const std::string& name, Record&&)> visit) const;
  // The same for the names that `range` selects by prefix and start_after, until `visit` returns false. It
  // lists range.limit names first, and twice as many each further time.
  absl::Status Scan(ListOptions range, absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted,
                    absl::FunctionRef<bool(const std::string& name, Record&&)> visit) const;
  // `generation` is the one to replace, or 0 for a new record; GENERATION_MISMATCH otherwise.
  // INVALID_ARGUMENT if it is too large.
  absl::Status Write(absl::string_view name, const nlohmann::json& record, uint64_t generation,
                     const MetadataPairs& metadata = {}) const;
  // The same, and returns the new generation.
  absl::StatusOr<uint64_t> Replace(absl::string_view name, const nlohmann::json& record,
                                   uint64_t generation, const MetadataPairs& metadata = {}) const;
  // The same for an encoded record. Without `generation`, it replaces any.
  absl::StatusOr<uint64_t> Store(absl::string_view name, const std::string& text,
                                 std::optional<uint64_t> generation,
                                 const MetadataPairs& metadata = {},
                                 Cancellation* cancel = nullptr) const;
  // NOT_FOUND.
  absl::Status Remove(absl::string_view name) const;
  // Also GENERATION_MISMATCH.
  absl::Status RemoveIf(absl::string_view name, uint64_t generation) const;

 private:
  Client& client_;
  const std::string prefix_;
};

// Whether the error concerns only one record: it is damaged or lost (DATA_LOSS), is in chunks that cannot be read now
// (UNAVAILABLE), or needs a newer release (FAILED_PRECONDITION). Such a record must not be taken for an absent one.
bool IsUnreadableRecord(const absl::Status& status);

// Runs a read and a conditional write again while another writer was faster, a bounded number of times.
absl::Status RepeatOnConflict(absl::FunctionRef<absl::Status()> attempt);

// Whether `record` has every member of `example` with the same type, and only strings in those that are arrays.
bool HasShapeOf(const nlohmann::json& record, const nlohmann::json& example);

// UTF-8 without control characters.
bool IsOneLine(absl::string_view text, size_t bytes_max);

// What MinIO accepts as the name of a user or the id of a key, and Ballast can keep: one word of 3 to 128 bytes without "=" and
// ",". It does not start like a group in an ACL, a reserved record or a session.
bool IsAdoptedName(absl::string_view name);
inline constexpr char kAdoptedNameRule[] =
    "3 to 128 bytes without spaces, '=' and ',', and not start with '*', '.' or '_STS'";

// Sorts, and removes repetitions.
void NormalizeNames(std::vector<std::string>& names);

}  // namespace ballast::client

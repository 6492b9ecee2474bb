// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"

namespace ballast::client {

// Below kReservedPrefix.
inline constexpr absl::string_view kUserDirectory = "s3/users";
inline constexpr absl::string_view kUserGroupDirectory = "s3/groups";
inline constexpr absl::string_view kNamedPolicyDirectory = "s3/policies";
inline constexpr absl::string_view kBucketDirectory = "s3/buckets";

// The system records of one directory below kReservedPrefix, by name. Each has a row in catalog/records/envelope.cc, and is
// stored in the metadata, in the envelope of catalog/records/envelope.h.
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
      absl::FunctionRef<bool(const v1::ObjectInfo&)> wanted, Cancellation* cancel = nullptr) const;
  absl::StatusOr<std::map<std::string, Record>> ReadAll(Cancellation* cancel = nullptr) const;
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

// OK instead of NOT_FOUND.
inline absl::Status IgnoreNotFound(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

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

// The decoded records of one reserved directory, each as it was at most a second ago. While many of them are in use,
// one listing confirms all whose generation is unchanged, which is much cheaper than reading each again. A caller of
// Find makes that listing. Bounded, because anybody may ask for names that do not exist. Thread-safe.
class RecordCache {
 public:
  RecordCache(Client& client, absl::string_view directory);

  // `read(generation)` returns a StatusOr<Value>, and sets the generation of the record that it came from. Null if
  // that is NOT_FOUND. All calls use the same Value.
  template <typename Value, typename Read>
  absl::StatusOr<std::shared_ptr<const Value>> Find(absl::string_view name, SteadyTime now,
                                                    Read read) {
    const auto load = [&read](uint64_t& generation) -> absl::StatusOr<Shared> {
      ASSIGN_OR_RETURN(Value value, read(generation));
      return Shared(std::make_shared<const Value>(std::move(value)));
    };
    ASSIGN_OR_RETURN(Shared value, FindShared(name, now, load));
    return std::static_pointer_cast<const Value>(std::move(value));
  }

  // Later calls of Find see the changes that were made before this one.
  void Forget();

 private:
  using Shared = std::shared_ptr<const void>;
  struct Entry {
    Shared value;
    uint64_t generation = 0;
    SteadyTime valid_until;
    uint64_t resets = 0;   // the value of resets_ before it was read or confirmed
    uint64_t used_in = 0;  // a period
  };

  absl::StatusOr<Shared> FindShared(absl::string_view name, SteadyTime now,
                                    absl::FunctionRef<absl::StatusOr<Shared>(uint64_t&)> load);
  // Whether a listing is due and worth its cost. Begins the next period when it is time.
  bool ShouldList(SteadyTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CountUse(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Confirm(SteadyTime now, uint64_t resets);

  Client& client_;
  const std::string prefix_;
  absl::Mutex mu_;
  absl::flat_hash_map<std::string, Entry> entries_ ABSL_GUARDED_BY(mu_);
  uint64_t resets_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t period_ ABSL_GUARDED_BY(mu_) = 0;
  SteadyTime period_ends_ ABSL_GUARDED_BY(mu_);
  size_t used_ ABSL_GUARDED_BY(mu_) = 0;    // existing records, in this period
  size_t listed_ ABSL_GUARDED_BY(mu_) = 0;  // by the latest listing
  bool period_listed_ ABSL_GUARDED_BY(mu_) = false;
  bool listing_ ABSL_GUARDED_BY(mu_) = false;
};

bool IsUserRecord(const std::string& text);
bool IsGroupRecord(const std::string& text);
bool IsPolicyRecord(const std::string& text);
bool IsAccessKeyRecord(const std::string& text);

}  // namespace ballast::client

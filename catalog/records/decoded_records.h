// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "catalog/records/records.h"

namespace ballast::client {

// The decoded records of one directory, kept from one listing to the next. Every call lists the directory, so it
// sees all earlier changes, from any process. It reads and decodes only the records that have changed.
//
// A record is read again after a minute, because its value can be lost while its attributes stay. Unreadable
// records, those in chunks, and those beyond the memory limit are read every time.
//
// Thread-safe. One object can serve all clients of a process. Failure: that of Records.
class DecodedRecords {
 public:
  using Filter = absl::FunctionRef<bool(const v1::ObjectInfo&)>;
  static bool All(const v1::ObjectInfo&) { return true; }

  // `directory` is as for Records. Empty: all directories.
  explicit DecodedRecords(absl::string_view directory);

  // As Records::ForEach. `decode(name, record)` returns a Value that depends on nothing else, and
  // `visit(name, value)` receives it. All calls decode in the same way.
  template <typename Value, typename Decode, typename Visit>
  absl::Status ForEach(Client& client, Decode decode, Visit visit, Filter wanted = All,
                       Cancellation* cancel = nullptr) {
    return ForEachShared(
        client, wanted, cancel,
        [&decode](const std::string& name, const Records::Record& record) -> Shared {
          return std::make_shared<const Value>(decode(name, record));
        },
        [&visit](const std::string& name, const void* value) {
          visit(name, *static_cast<const Value*>(value));
        });
  }

  // The values of a `decode` that returns a StatusOr<Value>, by name and without the errors.
  template <typename Value, typename Decode>
  absl::StatusOr<std::vector<Value>> ListSound(Client& client, Decode decode) {
    std::vector<Value> values;
    const auto add = [&values](const std::string&, const absl::StatusOr<Value>& value) {
      if (value.ok()) values.push_back(*value);
    };
    RETURN_IF_ERROR(ForEach<absl::StatusOr<Value>>(client, decode, add));
    return values;
  }

 private:
  using Shared = std::shared_ptr<const void>;
  struct Entry;
  struct Listing;

  absl::Status ForEachShared(
      Client& client, Filter wanted, Cancellation* cancel,
      absl::FunctionRef<Shared(const std::string&, const Records::Record&)> decode,
      absl::FunctionRef<void(const std::string&, const void*)> visit);

  const std::string directory_;
  absl::Mutex mu_;
  std::shared_ptr<const Listing> last_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client

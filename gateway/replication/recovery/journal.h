// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/public/client.h"
#include "gateway/s3/model/sealed_records.h"
#include "gateway/transfer/store.h"
#include "protos/replication.pb.h"

namespace ballast::recovery {

// The record that tells all endpoints where to write the journal of a destination. Thread-safe.
class JournalControl {
 public:
  struct State {
    std::string bucket = "";  // empty: the journal is off, and changes may be missing from it
    uint64_t round = 0;       // about the time when it began, in ms; it only grows
    std::string page_key = "";
    uint64_t generation = 0;  // of the record
  };

  JournalControl(client::Client& client, std::string destination);

  // Without a readable record, the journal is off and has no key.
  absl::StatusOr<State> Read();
  // ABORTED if the record has changed since it was read.
  absl::Status Write(const State& state);

 private:
  s3::SealedRecords records_;
  const std::string destination_;
};

// Writes the pending keys of one target to the destination before they are delivered, many to a
// file. Thread-safe. `client` and `store` outlive it.
class Journal {
 public:
  Journal(client::Client& client, s3::importer::Store& store, const std::string& destination,
          uint64_t target)
      : client_(client), store_(store), control_(client, destination), target_(target) {}

  void Add(const v1::PendingKey& key);
  // Returns when `key` may be delivered. If the destination refuses the file, the journal is turned
  // off, so that objects still arrive. `may_write` is called before a write.
  absl::Status Flush(const std::string& key, absl::FunctionRef<absl::Status()> may_write);

 private:
  using Keys = std::map<std::string, v1::PendingKey>;

  absl::Status Write(const Keys& keys, absl::FunctionRef<absl::Status()> may_write);

  client::Client& client_;
  s3::importer::Store& store_;
  JournalControl control_;
  const uint64_t target_;
  uint64_t last_unix_us_ = 0;  // used by the thread that writes

  absl::Mutex mu_;
  absl::CondVar written_;
  Keys waiting_ ABSL_GUARDED_BY(mu_);
  const Keys* writing_ ABSL_GUARDED_BY(mu_) = nullptr;
  absl::Status last_write_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::recovery

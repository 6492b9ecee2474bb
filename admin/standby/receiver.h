// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "admin/methods/call.h"
#include "admin/standby/progress.h"
#include "admin/standby/receive_plan.h"
#include "catalog/buckets/buckets.h"
#include "catalog/records/sealed_records.h"
#include "client/client.h"
#include "client/public/client.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

struct WholeTransfer {
  std::vector<api::ReceiveSettingsRequest> pages;  // at least one
  std::string caller_key;
};

// The pages that a copy has stored but not yet applied (replication/FORMATS.md#transfers). Each source
// has at most one staged and one committed transfer. Changes are durable, and require that `state` is held. For one thread.
class StagedTransfers {
 public:
  StagedTransfers(client::Client& client, Lease& state);

  // Returns whether the transfer is whole. A first page replaces the staged transfer. ABORTED if another page does not continue it.
  absl::StatusOr<bool> Stage(const api::ReceiveSettingsRequest& page);
  // Makes the whole staged transfer the committed one, with one write.
  absl::Status Commit(const std::string& source, const std::string& caller_key);
  // Of all sources.
  absl::Status DiscardStaged();

  std::vector<std::string> CommittedSources();
  // INVALID_ARGUMENT if a page is lost.
  absl::StatusOr<WholeTransfer> ReadCommitted(const std::string& source);
  absl::Status RemoveCommitted(const std::string& source);

 private:
  nlohmann::json& BySource(const char* field);
  // Stores the state, and removes the pages that it does not name.
  absl::Status Save();

  Lease& state_;
  s3::SealedRecords pages_;
};

// Holds the lease whose record says whether the store is promoted, so transfers, promotions and demotions exclude each other.
absl::Status WithState(Call& call, absl::FunctionRef<absl::Status(Lease&)> work);
// Renews the lease, unless the call was cancelled.
absl::Status GoOn(Call& call, Lease& state);
absl::Status WriteEntries(Call& call, Lease& state, const Entries& entries);
// Of those that version 1.1 applied page by page during its upgrade. Unless `dry_run`, `state` forgets them.
void WarnOfPartialTransfers(Lease& state, bool dry_run, api::PromoteCopyResponse& response);

// Applies each transfer of settings entirely or not at all. After any failure, every caller has
// its old rights, its new ones, or none. `state` is held. For one thread.
//
// No order of the writes is safe by itself, because one record can gain an Allow and lose a Deny.
// So what changes is first disabled, and gets its new value once the endpoints' caches expire.
class Receiver {
 public:
  Receiver(Call& call, Lease& state) : call_(call), state_(state), staged_(call.client, state) {}

  absl::StatusOr<api::ReceiveSettingsResponse> Receive(const api::ReceiveSettingsRequest& page);

  // Before a change of role: completes the committed transfers. Unless `dry_run`, it discards the staged ones, and disables
  // the identities of a source whose transfer can never be completed or, with `allow_incomplete`, keeps failing. Returns
  // warnings of those.
  absl::StatusOr<std::vector<std::string>> Settle(bool dry_run, bool allow_incomplete = false);

 private:
  struct Planned {
    StoredIdentities stored;
    Entries entries;
    ReceivePlan plan;
  };

  // Returns the errors, by source.
  std::map<std::string, absl::Status> CompleteInterrupted();
  absl::StatusOr<ReceivePlan> Complete(const std::string& source, bool resumes);
  absl::StatusOr<ReceivePlan> Apply(const WholeTransfer& transfer, bool resumes);
  absl::StatusOr<Planned> Plan(const WholeTransfer& transfer);
  // Returns whether that was needed.
  absl::StatusOr<bool> Close(const Planned& planned, bool resumes);
  absl::StatusOr<api::ReceiveSettingsResponse> ApplyHarmlessSettings(ReceivePlan plan);

  Call& call_;
  Lease& state_;
  StagedTransfers staged_;
};

// By bucket: the settings to which it returns when a source next sends it.
inline constexpr char kOwnSettingsDirectory[] = "s3/standby/own";

// An earlier record stays: the bucket has not returned to it yet.
absl::Status SaveOwnSettings(client::Client& client, const api::BucketSettings& settings);

}  // namespace ballast::admin::standby

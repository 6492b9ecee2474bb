// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/journal.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "gateway/replication/recovery/remote_files.h"
#include "gateway/s3/model/destinations.h"

namespace ballast::recovery {
namespace {

constexpr size_t kJournalPageBytes = MiB(4);

}  // namespace

JournalControl::JournalControl(client::Client& client, std::string destination)
    : records_(client, {.prefix = ".ballast/s3/recovery/journal/",
                        .noun = "recovery journal",
                        .count_max = s3::Destinations::kCountMax,
                        .replace_hint = "try again",
                        .repair_hint = "it will be replaced"}),
      destination_(std::move(destination)) {}

absl::StatusOr<JournalControl::State> JournalControl::Read() {
  absl::StatusOr<s3::SealedRecord> record = records_.Read(destination_, /*with_secrets=*/true);
  if (absl::IsNotFound(record.status()) || absl::IsDataLoss(record.status())) return State();
  RETURN_IF_ERROR(record.status());
  State state{.bucket = record->fields["bucket"],
              .page_key = record->secrets,
              .generation = record->generation};
  const bool is_valid = absl::SimpleAtoi(record->fields["round"], &state.round) &&
                        state.page_key.size() == security::kSealingKeyBytes;
  return is_valid ? state : State();
}

absl::Status JournalControl::Write(const State& state) {
  const s3::SealedRecord record{{{"bucket", state.bucket}, {"round", absl::StrCat(state.round)}},
                                state.page_key};
  return records_.Store(destination_, record,
                        state.generation == 0 ? std::nullopt : std::optional(state.generation));
}

void Journal::Add(const v1::PendingKey& key) {
  v1::PendingKey change;
  change.set_key(key.key());
  *change.mutable_entries() = key.entries();
  *change.mutable_removals() = key.removals();
  change.set_deleted_unix_ms(key.deleted_unix_ms());
  const absl::MutexLock lock(&mu_);
  waiting_[key.key()] = std::move(change);
}

absl::Status Journal::Flush(const std::string& key, absl::FunctionRef<absl::Status()> may_write) {
  Keys keys;
  {
    const absl::MutexLock lock(&mu_);
    while (writing_ != nullptr && (writing_->contains(key) || waiting_.contains(key))) {
      written_.Wait(&mu_);
      RETURN_IF_ERROR(last_write_);
    }
    if (!waiting_.contains(key)) return absl::OkStatus();
    keys.swap(waiting_);
    writing_ = &keys;
  }
  absl::Status status = Write(keys, may_write);
  const absl::MutexLock lock(&mu_);
  if (!status.ok()) waiting_.merge(keys);  // keeps those that were fetched again
  writing_ = nullptr;
  last_write_ = status;
  written_.SignalAll();
  return status;
}

// The round is read after the keys were fetched, so the inventory of a later round has their changes.
absl::Status Journal::Write(const Keys& keys, absl::FunctionRef<absl::Status()> may_write) {
  ASSIGN_OR_RETURN(JournalControl::State state, control_.Read());
  if (state.bucket.empty()) return absl::OkStatus();
  const RemoteFiles files(store_, state.bucket,
                          RemoteFiles::SourceName(client_.cluster().cluster_id()));
  absl::Status status;
  for (auto next = keys.begin(); next != keys.end() && status.ok();) {
    Page page;
    for (size_t bytes = 0; next != keys.end() && bytes < kJournalPageBytes; ++next) {
      *page.add_changes() = next->second;
      bytes += next->second.ByteSizeLong();
    }
    RETURN_IF_ERROR(may_write());
    last_unix_us_ =
        std::max<uint64_t>(last_unix_us_ + 1, absl::ToUnixMicros(RealClock().WallNow()));
    status = files.Write(state.page_key, JournalName(target_, state.round, last_unix_us_), page);
  }
  if (status.ok() || absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  LogWarning("replication.journal_refused",
             {{"bucket", state.bucket}, {"error", status.message()}});
  state.bucket.clear();
  return control_.Write(state);
}

}  // namespace ballast::recovery

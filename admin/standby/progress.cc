// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/progress.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "admin/standby/sender.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/destinations.h"
#include "catalog/config/stored_config.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/records/envelope.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "replication/recovery/description_writer.h"
#include "s3/auth/signature_v4.h"

namespace ballast::admin::standby {
namespace {

// A description restores nothing that the copy has lost since.
void WithdrawIfCopyDiffers(const api::ReplicationStatus& status, const s3::StoreRule& rule,
                           api::SettingsProgress& progress) {
  if (progress.description_state() != "complete") return;
  for (const api::ReplicationProgress& target : status.targets()) {
    if (target.destination() != rule.destination || target.check().differing_keys() == 0 ||
        target.remote_bucket() != rule.RemoteName(target.bucket())) {
      continue;
    }
    progress.set_description_state("pending");
    progress.set_description_error(absl::StrCat("the copy of '", target.bucket(), "' differs"));
    progress.clear_description_unix_ms();
    return;
  }
}

// An attempt that fails leaves no digest. In an unconfirmed copy it leaves no error either.
std::string FailureOfTransfer(client::Client& client, const Transfer& transfer,
                              client::Cancellation* cancel) {
  if (!transfer.digest.empty()) return transfer.error;
  const absl::Status confirmed = s3::CheckConfirmed(client, cancel);
  return absl::IsFailedPrecondition(confirmed) ? std::string(confirmed.message()) : transfer.error;
}

// Removes the paths that it finds from `unseen`.
absl::StatusOr<std::string> DigestListings(client::Client& client, std::set<std::string>& unseen,
                                           client::Cancellation* cancel) {
  std::string digest;
  for (const client::RecordKind& kind : client::RecordKinds()) {
    if (!kind.standby) continue;
    ASSIGN_OR_RETURN(const auto records, client::Records(client, kind.path).List(cancel));
    for (const auto& [name, record] : records) {
      unseen.erase(absl::StrCat(kind.path, name));
      recovery::AddToRecordDigest(record, digest);
    }
  }
  // A transfer also finds out which integrations the copy lacks.
  ASSIGN_OR_RETURN(const uint64_t configuration, s3::config::ReadGeneration(client, cancel));
  if (configuration != 0) digest = s3::Sha256(absl::StrCat(digest, configuration));
  return absl::BytesToHexString(digest);
}

constexpr absl::Duration kLeaseTime = absl::Seconds(15);

absl::Status HeldByAnother() {
  return absl::UnavailableError("another transfer of settings is in progress");
}

}  // namespace

absl::StatusOr<std::string> DigestSettings(client::Client& client, client::Cancellation* cancel) {
  std::set<std::string> none;
  return DigestListings(client, none, cancel);
}

bool SentCurrentSettings(client::Client& client, const std::string& digest,
                         std::set<std::string> read, client::Cancellation* cancel) {
  const absl::StatusOr<std::string> now = DigestListings(client, read, cancel);
  return now.ok() && *now == digest && read.empty();
}

absl::StatusOr<bool> AddProgress(client::Client& client, const std::string& destination,
                                 uint64_t unix_ms, api::ReplicationStatus& status,
                                 client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules, s3::LoadStoreRules(client, cancel));
  bool is_done = true;
  std::string digest;
  for (const s3::StoreRule& rule : rules) {
    if (!destination.empty() && rule.destination != destination) continue;
    if (status.settings().empty()) {
      ASSIGN_OR_RETURN(digest, DigestSettings(client, cancel));
    }
    Lease record(client, kTransferDirectory, rule.destination);
    RETURN_IF_ERROR(record.Read(cancel));
    const Transfer transfer = LastAttempt<Transfer>(record.content(), rule.id);
    api::SettingsProgress& progress = *status.add_settings();
    progress.set_destination(rule.destination);
    RETURN_IF_ERROR(AddDescriptionProgress(client, rule, progress, cancel));
    WithdrawIfCopyDiffers(status, rule, progress);
    if (transfer.digest == digest || (unix_ms != 0 && transfer.read_unix_ms > unix_ms)) {
      progress.set_state(transfer.unsupported ? "unsupported" : "complete");
    } else {
      progress.set_error(PrintableText(FailureOfTransfer(client, transfer, cancel)));
      progress.set_state(progress.error().empty() ? "pending" : "failing");
      is_done = false;
    }
    for (const std::string& warning : transfer.warnings) {
      progress.add_warnings(PrintableText(warning));
    }
  }
  return is_done;
}

Lease::Lease(client::Client& client, absl::string_view directory, std::string name)
    : client_(client),
      records_(client, directory),
      key_(absl::StrCat(kReservedPrefix, directory, "/", name)),
      name_(std::move(name)) {}

absl::StatusOr<uint64_t> Lease::WrittenUnixMs() const {
  ASSIGN_OR_RETURN(const v1::ObjectInfo record, client_.Stat(key_));
  return record.modified_unix_ms();
}

absl::Status Lease::Read(client::Cancellation* cancel) {
  absl::StatusOr<client::Records::Record> record = records_.Read(name_, cancel);
  if (absl::IsNotFound(record.status())) record = client::Records::Record();
  RETURN_IF_ERROR(record.status());
  if (record->generation != generation_) seen_ = RealClock().SteadyNow();
  generation_ = record->generation;
  content_ = ParseJson(record->text).value_or(nullptr);
  if (!content_.is_object()) content_ = nlohmann::json::object();
  return absl::OkStatus();
}

absl::Status Lease::Acquire() {
  RETURN_IF_ERROR(Read());
  if (content_["held"] == true && RealClock().SteadyNow() - seen_ < kLeaseTime) {
    return HeldByAnother();
  }
  return Store();
}

absl::Status Lease::Renew() {
  return RealClock().SteadyNow() - seen_ < kLeaseTime / 5 ? absl::OkStatus() : Store();
}

absl::Status Lease::Write(bool held) {
  content_["held"] = held;
  const absl::StatusOr<uint64_t> generation = records_.Replace(name_, content_, generation_);
  if (ReasonOf(generation.status()) == v1::REASON_GENERATION_MISMATCH) return HeldByAnother();
  ASSIGN_OR_RETURN(generation_, generation);
  seen_ = RealClock().SteadyNow();
  return absl::OkStatus();
}

}  // namespace ballast::admin::standby

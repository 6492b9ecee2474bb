// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/sender.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "admin/standby/transfer.h"
#include "admin/switchover/steps.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/destinations.h"
#include "catalog/config/standby_role.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/records.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "replication/recovery/description_writer.h"
#include "replication/recovery/format.h"

namespace ballast::admin::standby {
namespace {

constexpr absl::Duration kPollMin = absl::Milliseconds(500);
constexpr absl::Duration kPollMax = absl::Seconds(10);
constexpr int kPollCostFactor =
    30;  // with many identities, the digest takes a thirtieth of the time
constexpr absl::Duration kBackoffMax = absl::Seconds(10);
// Unchanged settings are sent again, because the destination may have lost them or resolved a conflict.
constexpr absl::Duration kRefreshInterval = absl::Hours(1);
constexpr absl::Duration kRefreshIntervalWithWarnings = absl::Minutes(1);
constexpr absl::Duration kTakeoverPoll = absl::Seconds(5);
constexpr absl::Duration kTakeoverPollAfterRefusal = absl::Minutes(1);
constexpr absl::Duration kTakeoverQuestionAtStartMax = absl::Seconds(5);

bool IsRunning(const std::future<absl::Status>& work) {
  return work.valid() && work.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
}

absl::Status StartThread(std::future<absl::Status>& result, std::function<absl::Status()> work) {
  try {
    result = std::async(std::launch::async, std::move(work));
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(error.what());
  }
  return absl::OkStatus();
}

// The refusal of an unconfirmed copy is not recorded, because the record would outlast a
// confirmation. AddProgress reports it for as long as it holds.
bool RecordsFailures(client::Client& client, client::Cancellation& cancel) {
  return !s3::NeedsConfirmation(client, &cancel).value_or(false);
}

bool MayTakeOver(const Transfer& last) {
  return !last.unsupported && (last.read_unix_ms != 0 || !last.error.empty());
}

absl::Status AskCopyAtStart(Call& brief, const s3::StoreRule& rule, client::Cancellation& cancel) {
  Lease record(brief.client, kTransferDirectory, rule.destination);
  RETURN_IF_ERROR(record.Read(&brief.cancel));
  if (!MayTakeOver(LastAttempt<Transfer>(record.content(), rule.id))) return absl::OkStatus();
  return switchover::YieldIfReplaced(brief.client, rule.destination, brief.cancel, cancel);
}

constexpr char kDescribedDirectory[] = "s3/recovery/written";
constexpr char kRequestedDirectory[] = "s3/recovery/requested";
constexpr absl::Duration kDescriptionInterval = absl::Minutes(5);
constexpr absl::Duration kIncompleteInterval = absl::Seconds(10);
constexpr absl::Duration kDigestIntervalMin = absl::Seconds(2);
constexpr int kDigestCostFactor = 100;

struct LastDescription {
  uint64_t rule = 0;
  uint64_t attempt_unix_ms = 0;
  std::string digest = "";
  std::string request = "";
  std::string state = "pending";
  std::string error = "";
  uint64_t complete_unix_ms = 0;
  bool has_more_work = false;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LastDescription, rule, attempt_unix_ms, digest, request, state,
                                   error, complete_unix_ms, has_more_work)

}  // namespace

void AskWhetherReplaced(client::Client& client) {
  client::Cancellation never;
  Call call{client, never, kTakeoverQuestionAtStartMax, {}};
  RunBriefly(call, kTakeoverQuestionAtStartMax, [&](Call& brief) {
    s3::RefreshReplaced(client, &brief.cancel).IgnoreError();
    const auto rules = s3::LoadStoreRules(client, &brief.cancel);
    std::vector<std::future<absl::Status>> answers;
    for (const s3::StoreRule& rule : rules.value_or(std::vector<s3::StoreRule>())) {
      answers.push_back(std::async(std::launch::async | std::launch::deferred,
                                   [&, rule] { return AskCopyAtStart(brief, rule, never); }));
    }
    for (auto& answer : answers) answer.get().IgnoreError();
  });
}

Sender::Sender(client::Client& client) : client_(client) {
  job_.Start({.name = "replication_settings", .interval = kPollMin, .first_delay = kPollMin},
             [this] { return Poll(); });
}

Sender::~Sender() {
  stop_.Cancel();
  job_.Stop();
  peers_.clear();  // waits for the transfers
}

// A failed transfer is no failure of the job: its record has the error, which the status shows.
JobResult Sender::Poll() {
  const SteadyTime begin = RealClock().SteadyNow();
  const absl::StatusOr<std::vector<s3::StoreRule>> rules = s3::LoadStoreRules(client_, &stop_);
  if (rules.ok()) WatchRole(*rules);
  if (!rules.ok() || rules->empty()) {
    // All endpoints ask the one group that has the rules, and more groups mean more endpoints.
    const auto groups = client_.metadata().routing().Groups();
    return s3::ResultOfRecordJob(
        rules.status(),
        std::clamp(2 * kPollMin * (groups.ok() ? std::ssize(*groups) : 1), 2 * kPollMin, kPollMax));
  }
  const absl::StatusOr<std::string> digest = DigestSettings(client_, &stop_);
  if (!digest.ok()) return s3::ResultOfRecordJob(digest.status(), 2 * kPollMin);
  const absl::Duration pause =
      std::clamp((RealClock().SteadyNow() - begin) * kPollCostFactor, kPollMin, kPollMax);
  absl::Status status;
  for (const s3::StoreRule& rule : *rules) {
    Peer fresh{.lease = Lease(client_, kTransferDirectory, rule.destination), .attempted = begin};
    status.Update(
        Serve(rule, *digest, peers_.try_emplace(rule.destination, std::move(fresh)).first->second));
  }
  status.Update(describer_.Poll(*rules));
  return s3::ResultOfRecordJob(status, pause);
}

// A store that yields, at whichever endpoint, records that and then removes a rule.
void Sender::WatchRole(const std::vector<s3::StoreRule>& rules) {
  std::vector<uint64_t> ids;
  ids.reserve(rules.size());
  for (const s3::StoreRule& rule : rules) ids.push_back(rule.id);
  if (ids != rule_ids_ && s3::RefreshReplaced(client_, &stop_).ok()) rule_ids_ = std::move(ids);
}

// An unreachable destination has its own findings, so errors only delay the next question.
void Sender::WatchForTakeover(const std::string& destination, Peer& peer) {
  const SteadyTime now = RealClock().SteadyNow();
  if (IsRunning(peer.asking)) return;
  if (peer.asking.valid()) {
    const absl::Status status = peer.asking.get();
    const bool refused = !status.ok() && !absl::IsUnavailable(status) && !absl::IsAborted(status);
    peer.next_question = now + (refused ? kTakeoverPollAfterRefusal : kTakeoverPoll);
  }
  if (now < peer.next_question) return;
  const auto ask = [this, destination] {
    return switchover::YieldIfReplaced(client_, destination, stop_, stop_);
  };
  if (!StartThread(peer.asking, ask).ok()) peer.next_question = now + kTakeoverPoll;
}

absl::Status Sender::Serve(const s3::StoreRule& rule, const std::string& digest, Peer& peer) {
  absl::Status sent;
  if (IsRunning(peer.sending)) return sent;
  if (peer.sending.valid()) {
    sent = peer.sending.get();
    peer.must_send = !sent.ok();
  }
  RETURN_IF_ERROR(peer.lease.Read());
  const Transfer last = LastAttempt<Transfer>(peer.lease.content(), rule.id);
  if (MayTakeOver(last)) WatchForTakeover(rule.destination, peer);
  const absl::Duration age = RealClock().SteadyNow() - peer.attempted;
  // An interrupted transfer leaves the lease held.
  const bool is_held = peer.lease.content()["held"] == true;
  const bool is_due =
      peer.must_send || last.digest != digest || is_held ||
      age >= (last.warnings.empty() ? kRefreshInterval : kRefreshIntervalWithWarnings);
  if (!is_due || (digest == peer.attempted_digest && age < peer.backoff)) return sent;
  const absl::Status acquired = peer.lease.Acquire();
  if (is_held && absl::IsUnavailable(acquired)) return sent;  // another endpoint sends
  RETURN_IF_ERROR(acquired);
  sent.Update(
      StartThread(peer.sending, [this, rule, digest, &peer] { return Send(rule, digest, peer); }));
  return sent;
}

// Requires: the lease is held.
absl::Status Sender::Send(const s3::StoreRule& rule, const std::string& digest, Peer& peer) {
  Transfer transfer = LastAttempt<Transfer>(peer.lease.content(), rule.id);
  const absl::StatusOr<uint64_t> acquired = peer.lease.WrittenUnixMs();
  const auto renew = [&] { return peer.lease.Renew(); };
  const bool records_failures = RecordsFailures(client_, stop_);
  absl::StatusOr<TransferResult> result =
      acquired.ok() ? TransferSettings(client_, rule.destination, stop_, renew) : acquired.status();
  peer.attempted = RealClock().SteadyNow();
  peer.attempted_digest = digest;
  peer.backoff =
      result.ok() ? absl::ZeroDuration() : std::clamp(2 * peer.backoff, kPollMin, kBackoffMax);
  if (result.ok()) {
    const bool current =
        SentCurrentSettings(client_, digest, std::move(result->identities), &stop_);
    transfer = {.rule = rule.id,
                .digest = current ? digest : "outdated",
                .read_unix_ms = *acquired,
                .unsupported = result->unsupported,
                .warnings = std::move(result->warnings)};
  } else {
    transfer.digest.clear();
    if (records_failures && !stop_.cancelled() && transfer.error != result.status().message()) {
      transfer.error = std::string(result.status().message());
      LogWarning("replication.settings_failed",
                 {{"destination", rule.destination}, {"error", transfer.error}});
    }
  }
  peer.lease.content() = transfer;
  return peer.lease.Release();
}

absl::Status Describer::Poll(const std::vector<s3::StoreRule>& rules) {
  absl::Status status;
  for (const s3::StoreRule& rule : rules) {
    Peer fresh{.lease = Lease(client_, kDescribedDirectory, rule.destination)};
    status.Update(
        Serve(rule, peers_.try_emplace(rule.destination, std::move(fresh)).first->second));
  }
  return status;
}

absl::Status Describer::Serve(const s3::StoreRule& rule, Peer& peer) {
  if (IsRunning(peer.writing)) return absl::OkStatus();
  if (peer.writing.valid()) RETURN_IF_ERROR(peer.writing.get());
  RETURN_IF_ERROR(peer.lease.Read(&stop_));
  const SteadyTime now = RealClock().SteadyNow();
  if (std::exchange(peer.seen, peer.lease.content()) != peer.lease.content()) peer.seen_since = now;
  const LastDescription last = LastAttempt<LastDescription>(peer.seen, rule.id);
  const auto requested =
      client::Records(client_, kRequestedDirectory).Read(rule.destination, &stop_);
  const std::string request = requested.ok() ? requested->text : last.request;
  const bool is_held = peer.lease.content()["held"] == true;
  const bool is_settled = last.state == "complete" && !last.has_more_work;
  if (!is_held && last.attempt_unix_ms != 0 && request == last.request &&
      now < peer.seen_since + (is_settled ? kDescriptionInterval : kIncompleteInterval)) {
    if (now < peer.next_digest) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string digest, recovery::DigestRecords(client_, stop_));
    peer.next_digest =
        now + std::max(kDigestIntervalMin, (RealClock().SteadyNow() - now) * kDigestCostFactor);
    if (digest == last.digest) return absl::OkStatus();
  }
  const absl::Status acquired = peer.lease.Acquire();
  if (absl::IsUnavailable(acquired)) return absl::OkStatus();  // another endpoint writes
  RETURN_IF_ERROR(acquired);
  return StartThread(peer.writing,
                     [this, rule, request, &peer] { return Write(rule, request, peer.lease); });
}

absl::Status Describer::Write(const s3::StoreRule& rule, const std::string& request, Lease& lease) {
  LastDescription last = LastAttempt<LastDescription>(lease.content(), rule.id);
  const auto write = [&]() -> absl::StatusOr<recovery::Described> {
    ASSIGN_OR_RETURN(last.attempt_unix_ms, lease.WrittenUnixMs());
    ASSIGN_OR_RETURN(last.digest, recovery::DigestRecords(client_, stop_));
    return recovery::WriteDescription(client_, rule, last.attempt_unix_ms, stop_,
                                      [&lease] { return lease.Renew(); });
  };
  const bool records_failures = RecordsFailures(client_, stop_);
  const absl::StatusOr<recovery::Described> described = write();
  if (stop_.cancelled()) return lease.Release();
  const std::string error = records_failures ? PrintableText(described.status().message()) : "";
  if (described.ok()) {
    last.state = described->complete_unix_ms == 0 ? "pending" : "complete";
    last.complete_unix_ms = described->complete_unix_ms;
    last.has_more_work = described->has_more_work;
    // The next digest would not show a record that was created, described and removed since the first.
    if (described->digest != last.digest) last.digest = "outdated";
  } else if (!records_failures) {
    last.state = "pending";
  } else if (ReasonOf(described.status()) == v1::REASON_NOT_SUPPORTED_YET) {
    last.state = "unsupported";
  } else if (std::exchange(last.state, "failing") != "failing") {
    LogWarning("replication.description_failed",
               {{"destination", rule.destination}, {"error", error}});
  }
  last.request = request;
  last.error = error;
  lease.content() = last;
  return lease.Release();
}

absl::Status AddDescriptionProgress(client::Client& client, const s3::StoreRule& rule,
                                    api::SettingsProgress& progress, client::Cancellation* cancel) {
  Lease record(client, kDescribedDirectory, rule.destination);
  RETURN_IF_ERROR(record.Read(cancel));
  const LastDescription last = LastAttempt<LastDescription>(record.content(), rule.id);
  progress.set_description_state(last.state);
  progress.set_description_error(last.error);
  progress.set_description_unix_ms(last.state == "unsupported" ? last.attempt_unix_ms
                                                               : last.complete_unix_ms);
  return absl::OkStatus();
}

absl::StatusOr<bool> AreDescribed(client::Client& client, const api::ReplicationStatus& status,
                                  uint64_t unix_ms, bool asks) {
  bool all = true;
  for (const api::SettingsProgress& progress : status.settings()) {
    if (progress.description_unix_ms() >= unix_ms) continue;
    if (asks) {
      const absl::Status asked =
          client::Records(client, kRequestedDirectory)
              .Store(progress.destination(), absl::StrCat(MakeSeed()), std::nullopt)
              .status();
      if (absl::IsPermissionDenied(asked)) continue;  // the role client may not ask for one
      RETURN_IF_ERROR(asked);
    }
    all = false;
  }
  return all;
}

}  // namespace ballast::admin::standby

// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/describer.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"
#include "gateway/replication/recovery/described_records.h"
#include "gateway/replication/recovery/description_writer.h"
#include "gateway/replication/recovery/format.h"

namespace ballast::admin::standby {
namespace {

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

LastDescription LastDescriptionIn(const nlohmann::json& record, uint64_t rule) {
  const LastDescription none{.rule = rule};
  return client::HasShapeOf(record, none) && record["rule"] == rule ? record.get<LastDescription>()
                                                                    : none;
}

}  // namespace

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
  if (peer.writing.valid()) {
    if (peer.writing.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      return absl::OkStatus();
    RETURN_IF_ERROR(peer.writing.get());
  }
  RETURN_IF_ERROR(peer.lease.Read(&stop_));
  const SteadyTime now = RealClock().SteadyNow();
  if (std::exchange(peer.seen, peer.lease.content()) != peer.lease.content()) peer.seen_since = now;
  const LastDescription last = LastDescriptionIn(peer.seen, rule.id);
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
  try {
    peer.writing = std::async(std::launch::async, [this, rule, request, &peer] {
      return Write(rule, request, peer.lease);
    });
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(error.what());
  }
  return absl::OkStatus();
}

absl::Status Describer::Write(const s3::StoreRule& rule, const std::string& request, Lease& lease) {
  LastDescription last = LastDescriptionIn(lease.content(), rule.id);
  const auto write = [&]() -> absl::StatusOr<recovery::Described> {
    ASSIGN_OR_RETURN(
        const v1::ObjectInfo acquired,
        client_.Stat(absl::StrCat(kReservedPrefix, kDescribedDirectory, "/", rule.destination)));
    last.attempt_unix_ms = acquired.modified_unix_ms();
    ASSIGN_OR_RETURN(last.digest, recovery::DigestRecords(client_, stop_));
    return recovery::WriteDescription(client_, rule, last.attempt_unix_ms, stop_,
                                      [&lease] { return lease.Renew(); });
  };
  const absl::StatusOr<recovery::Described> described = write();
  if (stop_.cancelled()) return lease.Release();
  const std::string error = PrintableText(described.status().message());
  if (described.ok()) {
    last.state = described->complete_unix_ms == 0 ? "pending" : "complete";
    last.complete_unix_ms = described->complete_unix_ms;
    last.has_more_work = described->has_more_work;
    // The next digest would not show a record that was created, described and removed since the first.
    if (described->digest != last.digest) last.digest = "outdated";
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
  const LastDescription last = LastDescriptionIn(record.content(), rule.id);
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

// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/receiver.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/standby/bucket_deletions.h"
#include "admin/standby/bucket_settings.h"
#include "admin/standby/entries.h"
#include "catalog/config/standby_role.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::admin::standby {
namespace {

constexpr char kPartialField[] = "partial";

// It is stored when the lease is released.
void ForgetPartialTransfer(Lease& state, const std::string& source) {
  nlohmann::json& sources = state.content()[kPartialField];
  if (sources.is_object()) sources.erase(source);
  if (sources.empty()) state.content().erase(kPartialField);
}

// Whether the store as a whole is failing. To abandon a transfer needs writes too, so that would not help.
bool IsStoreOutage(const absl::Status& error) {
  if (client::IsUnreadableRecord(error)) return false;
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         absl::IsCancelled(error) || absl::IsAborted(error) ||
         ReasonOf(error) == v1::REASON_OVERLOADED || ReasonOf(error) == v1::REASON_METADATA_FULL;
}

absl::Status CheckPage(const api::ReceiveSettingsRequest& page) {
  std::vector<api::StandbyEntry> names(page.left_out().begin(), page.left_out().end());
  if (page.has_after()) names.push_back(page.after());
  if (page.has_through()) names.push_back(page.through());
  for (const api::StandbyEntry& name : names) {
    RETURN_IF_ERROR(ParseEntryName(name.kind(), name.name()).status());
  }
  return page.has_position() && page.position().index() >= page.position().count()
             ? absl::InvalidArgumentError("a page's 'index' must be less than its 'count'")
             : absl::OkStatus();
}

absl::Status ReceiveBucket(s3::Buckets& buckets, const api::BucketSettings& settings) {
  ASSIGN_OR_RETURN(s3::Bucket bucket, buckets.FindCurrent(settings.name()));
  if (!bucket.view.empty()) return absl::OkStatus();
  if (!ApplyHarmlessRules(settings, bucket).empty()) {
    RETURN_IF_ERROR(buckets.ChangeRules(settings.name(), [&](s3::Bucket& current) {
      ApplyHarmlessRules(settings, current);
      return absl::OkStatus();
    }));
  }
  if (ApplyHarmless(settings, bucket).empty()) return absl::OkStatus();
  return buckets.Change(settings.name(),
                        [&](s3::Bucket& current) { ApplyHarmless(settings, current); });
}

// Takes out of force what a promotion has put in force.
absl::Status ReturnToOwnSettings(client::Client& client, s3::Buckets& buckets,
                                 const std::string& name, const std::string& saved) {
  api::BucketSettings own;
  if (!FromJson(ParseJson(saved).value_or(nullptr), UnknownFields::kIgnore, own).ok()) own.Clear();
  const absl::Status status = buckets.Change(name, [&own](s3::Bucket& current) {
    Withdraw(own, current);
    current.promoted = false;
  });
  if (s3::ErrorOf(status).name != s3::kNoSuchBucket.name) RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(buckets.InvalidateReads());
  return client::Records(client, kOwnSettingsDirectory).Remove(name);
}

absl::Status RemoveClosedGroupPolicy(client::Client& client) {
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(client).List());
  const bool is_used = absl::c_any_of(groups, [](const client::UserGroup& group) {
    return absl::c_linear_search(group.policies, kClosedGroupPolicy);
  });
  return is_used ? absl::OkStatus() : client::NamedPolicies(client).Remove(kClosedGroupPolicy);
}

// Says that the source has no mappings, users and keys.
WholeTransfer RevocationOfAll(const std::string& source, const std::string& caller_key) {
  api::ReceiveSettingsRequest page;
  page.set_source(source);
  *page.mutable_after() = EntryMessage({Kind::kMapping, ""});
  *page.mutable_through() = EntryMessage({Kind::kBucket, ""});
  return {.pages = {page}, .caller_key = caller_key};
}

constexpr char kStagedField[] = "staged";
constexpr char kCommittedField[] = "committed";
constexpr size_t kStagedPagesMax = 10'000;

struct TransferMark {
  std::string id;
  uint64_t pages = 0;
  std::string next;
  std::string caller;

  std::string PageName(uint64_t index) const { return absl::StrCat(id, "-", index); }
};
// The names of the members are the stored format.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TransferMark, id, pages, next, caller)

// Without pages if it is absent or damaged.
TransferMark MarkOfSource(const nlohmann::json& marks, const std::string& source) {
  try {
    return marks.at(source).get<TransferMark>();
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

// A page continues the one whose end is its beginning. The ends of a transfer are empty.
std::pair<std::string, std::string> EndsOfPage(const api::ReceiveSettingsRequest& page) {
  if (page.has_position()) {
    const auto& position = page.position();
    const auto end = [&position](uint32_t index) {
      return index == 0 || index == position.count()
                 ? ""
                 : absl::StrCat(position.transfer(), " ", index);
    };
    return {end(position.index()), end(position.index() + 1)};
  }
  const auto end = [](const api::StandbyEntry& entry) {
    return entry.kind().empty() ? "" : absl::StrCat(entry.kind(), "/", entry.name());
  };
  return {end(page.after()), end(page.through())};
}

}  // namespace

absl::Status WithState(Call& call, absl::FunctionRef<absl::Status(Lease&)> work) {
  Lease state(call.client, s3::kStandbyDirectory, "state");
  RETURN_IF_ERROR(call.Await(call.timeout, [&] { return state.Acquire(); }));
  absl::Status status = work(state);
  status.Update(state.Release());
  return status;
}

absl::Status GoOn(Call& call, Lease& state) {
  return call.cancel.cancelled() ? absl::CancelledError("interrupted; the same request continues")
                                 : state.Renew();
}

absl::Status WriteEntries(Call& call, Lease& state, const Entries& entries) {
  for (const auto& [name, entry] : entries) {
    RETURN_IF_ERROR(GoOn(call, state));
    RETURN_IF_ERROR(WriteEntry(call.client, name, entry));
  }
  return absl::OkStatus();
}

void WarnOfPartialTransfers(Lease& state, bool dry_run, api::PromoteCopyResponse& response) {
  const nlohmann::json sources = state.content().value(kPartialField, nlohmann::json::object());
  for (const auto& source : sources.items()) {
    response.add_warnings(absl::StrCat(
        "the last transfer of settings from the source ", source.key(),
        " was interrupted before this store was fully upgraded, so an Allow may lack its Deny; "
        "review the policies that were changed last"));
  }
  if (!dry_run) state.content().erase(kPartialField);
}

absl::StatusOr<api::ReceiveSettingsResponse> Receiver::Receive(
    const api::ReceiveSettingsRequest& page) {
  if (state_.content()["promoted"] == true) {
    return absl::FailedPreconditionError(
        "the destination has been promoted; remove this rule, or run 'ballast replicate demote' "
        "there");
  }
  api::ReceiveSettingsResponse response;
  if (page.has_bucket_deletion()) {
    RETURN_IF_ERROR(CompleteInterrupted()[page.bucket_deletion().source()]);
    const auto go_on = [this] { return GoOn(call_, state_); };
    ASSIGN_OR_RETURN(const bool finished,
                     ApplyBucketDeletion(call_.client, page.bucket_deletion(), go_on));
    response.set_deletion_unfinished(!finished);
    return response;
  }
  RETURN_IF_ERROR(CheckPage(page));
  ASSIGN_OR_RETURN(const bool is_whole, staged_.Stage(page));
  if (!is_whole) return response;
  // A transfer that keeps failing must not hold up the next, unless that covers only one range.
  const absl::Status earlier = CompleteInterrupted()[page.source()];
  if (page.position().count() == 1 && page.has_through()) RETURN_IF_ERROR(earlier);
  RETURN_IF_ERROR(staged_.Commit(page.source(), call_.access_key_id));
  ASSIGN_OR_RETURN(ReceivePlan plan, Complete(page.source(), /*resumes=*/!earlier.ok()));
  return ApplyHarmlessSettings(std::move(plan));
}

absl::StatusOr<std::vector<std::string>> Receiver::Settle(bool dry_run, bool allow_incomplete) {
  std::vector<std::string> warnings;
  for (const auto& [source, error] : CompleteInterrupted()) {
    const std::string problem =
        absl::StrCat("the last transfer of settings from the source ", source,
                     " cannot be completed (", error.message(), ")");
    const std::string advice = problem + "; follow 'ballast status', and try again";
    if (IsStoreOutage(error)) return absl::Status(error.code(), advice);
    if (!allow_incomplete && !absl::IsInvalidArgument(error) && !absl::IsAlreadyExists(error)) {
      return absl::FailedPreconditionError(
          advice +
          ". To continue with that source's users and keys disabled, run 'ballast replicate "
          "takeover --allow-incomplete'");
    }
    warnings.push_back(absl::StrCat(
        problem, ", so its users, keys and LDAP mappings stay disabled. Review its policies, of ",
        "which the last changed may deny everything, and detach '", kClosedGroupPolicy,
        "' from its groups"));
    if (dry_run) continue;
    RETURN_IF_ERROR(
        Apply(RevocationOfAll(source, call_.access_key_id), /*resumes=*/false).status());
    RETURN_IF_ERROR(staged_.RemoveCommitted(source));
  }
  if (!dry_run) RETURN_IF_ERROR(staged_.DiscardStaged());
  return warnings;
}

std::map<std::string, absl::Status> Receiver::CompleteInterrupted() {
  std::map<std::string, absl::Status> errors;
  for (const std::string& source : staged_.CommittedSources()) {
    const absl::Status status = Complete(source, /*resumes=*/true).status();
    if (!status.ok()) errors[source] = status;
  }
  return errors;
}

absl::StatusOr<ReceivePlan> Receiver::Complete(const std::string& source, bool resumes) {
  ASSIGN_OR_RETURN(const WholeTransfer transfer, staged_.ReadCommitted(source));
  ASSIGN_OR_RETURN(ReceivePlan plan, Apply(transfer, resumes));
  if (!transfer.pages.front().has_after()) ForgetPartialTransfer(state_, source);
  RETURN_IF_ERROR(staged_.RemoveCommitted(source));
  return plan;
}

absl::StatusOr<Receiver::Planned> Receiver::Plan(const WholeTransfer& transfer) {
  Planned planned;
  ASSIGN_OR_RETURN(planned.stored, ReadIdentities(call_.client));
  RETURN_IF_ERROR(GoOn(call_, state_));
  ASSIGN_OR_RETURN(planned.entries, ReadEntries(call_.client));
  ASSIGN_OR_RETURN(planned.plan, PlanTransfer(transfer.pages, planned.stored, planned.entries,
                                              transfer.caller_key));
  return planned;
}

absl::StatusOr<ReceivePlan> Receiver::Apply(const WholeTransfer& transfer, bool resumes) {
  ASSIGN_OR_RETURN(Planned planned, Plan(transfer));
  ASSIGN_OR_RETURN(const bool has_closed, Close(planned, resumes));
  if (has_closed) {
    ASSIGN_OR_RETURN(planned, Plan(transfer));
  }
  const auto go_on = [this] { return GoOn(call_, state_); };
  RETURN_IF_ERROR(WriteIdentities(call_.client, planned.plan.revocations, planned.stored, go_on));
  RETURN_IF_ERROR(WriteEntries(call_, state_, planned.plan.records));
  RETURN_IF_ERROR(WriteIdentities(call_.client, planned.plan.changes, planned.stored, go_on));
  if (planned.stored.policies.contains(kClosedGroupPolicy)) {
    client::CacheAge::AwaitExpiry();  // an endpoint may still have a closed group
    RETURN_IF_ERROR(go_on());
    RETURN_IF_ERROR(RemoveClosedGroupPolicy(call_.client));
  }
  return std::move(planned.plan);
}

absl::StatusOr<bool> Receiver::Close(const Planned& planned, bool resumes) {
  const ReceivePlan& plan = planned.plan;
  ASSIGN_OR_RETURN(const auto saved,
                   client::Records(call_.client, kOwnSettingsDirectory).ReadAll());
  const auto is_promoted = [&saved](const auto& bucket) { return saved.contains(bucket.name()); };
  const bool is_demoted =
      absl::c_any_of(plan.buckets, is_promoted) ||
      absl::c_any_of(planned.entries, [](const auto& one) { return one.second.offered; });
  if (!resumes && !is_demoted && !NeedsClosures(plan, planned.stored)) return false;
  // An identity without its entry would be the store's own, and an absent one is not revoked again.
  Entries received = plan.records;
  std::erase_if(received, [](const auto& one) {
    return one.first.kind == Kind::kBucket || one.second.state != Entry::State::kReceived;
  });
  const auto go_on = [this] { return GoOn(call_, state_); };
  RETURN_IF_ERROR(WriteEntries(call_, state_, received));
  const api::Identities closures = PlanClosures(plan, planned.stored);
  RETURN_IF_ERROR(WriteIdentities(call_.client, closures, planned.stored, go_on));
  client::CacheAge::AwaitExpiry();
  if (!is_demoted) return true;
  RETURN_IF_ERROR(WithdrawMappings(call_.client, plan.withdrawn, go_on));
  if (!plan.withdrawn.mappings().empty()) client::CacheAge::AwaitExpiry();
  s3::Buckets buckets(call_.client);
  for (const api::BucketSettings& bucket : plan.buckets) {
    if (!is_promoted(bucket)) continue;
    RETURN_IF_ERROR(go_on());
    RETURN_IF_ERROR(
        ReturnToOwnSettings(call_.client, buckets, bucket.name(), saved.at(bucket.name()).text));
  }
  client::CacheAge::AwaitExpiry();
  return true;
}

// They give no rights, and a promotion applies them too.
absl::StatusOr<api::ReceiveSettingsResponse> Receiver::ApplyHarmlessSettings(ReceivePlan plan) {
  s3::Buckets buckets(call_.client);
  for (const api::BucketSettings& settings : plan.buckets) {
    RETURN_IF_ERROR(GoOn(call_, state_));
    const absl::Status status = ReceiveBucket(buckets, settings);
    if (s3::ErrorOf(status).name != s3::kNoSuchBucket.name) RETURN_IF_ERROR(status);
    if (!status.ok()) plan.response.add_missing_buckets(settings.name());
  }
  return std::move(plan.response);
}

StagedTransfers::StagedTransfers(client::Client& client, Lease& state)
    : state_(state),
      pages_(client, {.prefix = ".ballast/s3/standby/pages/",
                      .noun = "staged page",
                      .count_max = kStagedPagesMax,
                      .replace_hint = "try again",
                      .repair_hint = "the next transfer replaces it"}) {}

nlohmann::json& StagedTransfers::BySource(const char* field) {
  nlohmann::json& marks = state_.content()[field];
  if (!marks.is_object()) marks = nlohmann::json::object();
  return marks;
}

absl::StatusOr<bool> StagedTransfers::Stage(const api::ReceiveSettingsRequest& page) {
  const auto [begin, end] = EndsOfPage(page);
  TransferMark mark = MarkOfSource(BySource(kStagedField), page.source());
  if (begin.empty()) {
    if (BySource(kStagedField).erase(page.source()) > 0) RETURN_IF_ERROR(Save());
    mark = {absl::BytesToHexString(security::RandomBytes(8)), 0, "", ""};
  } else if (begin != mark.next) {
    return absl::AbortedError(
        "this page does not continue the previous one; send the settings from the first page");
  }
  RETURN_IF_ERROR(pages_.Store(mark.PageName(mark.pages),
                               {.fields = {}, .secrets = page.SerializeAsString()}, std::nullopt));
  ++mark.pages;
  mark.next = end;
  nlohmann::json& marks = BySource(kStagedField);
  marks[page.source()] = mark;
  if (end.empty()) return true;
  const absl::Status stored = state_.Store();
  if (stored.ok()) return false;
  marks.erase(page.source());  // if it is too large, the lease could not be released
  return stored;
}

absl::Status StagedTransfers::Commit(const std::string& source, const std::string& caller_key) {
  TransferMark mark = MarkOfSource(BySource(kStagedField), source);
  mark.caller = caller_key;
  BySource(kStagedField).erase(source);
  BySource(kCommittedField)[source] = mark;
  return Save();
}

absl::Status StagedTransfers::DiscardStaged() {
  BySource(kStagedField).clear();
  return Save();
}

std::vector<std::string> StagedTransfers::CommittedSources() {
  std::vector<std::string> sources;
  for (const auto& mark : BySource(kCommittedField).items()) sources.push_back(mark.key());
  return sources;
}

absl::StatusOr<WholeTransfer> StagedTransfers::ReadCommitted(const std::string& source) {
  const TransferMark mark = MarkOfSource(BySource(kCommittedField), source);
  WholeTransfer transfer{.pages = {}, .caller_key = mark.caller};
  do {
    RETURN_IF_ERROR(state_.Renew());
    const auto record = pages_.Read(mark.PageName(transfer.pages.size()), /*with_secrets=*/true);
    if (absl::IsNotFound(record.status()) || absl::IsDataLoss(record.status())) {
      return absl::InvalidArgumentError(record.status().message());
    }
    RETURN_IF_ERROR(record.status());
    if (!transfer.pages.emplace_back().ParseFromString(record->secrets)) {
      return absl::InvalidArgumentError("a staged page is damaged");
    }
  } while (transfer.pages.size() < mark.pages);
  return transfer;
}

absl::Status StagedTransfers::RemoveCommitted(const std::string& source) {
  BySource(kCommittedField).erase(source);
  return Save();
}

absl::Status StagedTransfers::Save() {
  // In this order, a holder that has lost the lease removes no page of its successor.
  ASSIGN_OR_RETURN(const std::vector<std::string> names, pages_.Names());
  RETURN_IF_ERROR(state_.Store());
  std::set<std::string> used;
  for (const char* const field : {kStagedField, kCommittedField}) {
    const nlohmann::json& marks = BySource(field);
    for (const auto& mark : marks.items()) used.insert(MarkOfSource(marks, mark.key()).id);
  }
  for (const std::string& name : names) {
    if (used.contains(name.substr(0, name.find('-')))) continue;
    RETURN_IF_ERROR(state_.Renew());
    const absl::Status removed = pages_.Remove(name);
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

absl::Status SaveOwnSettings(client::Client& client, const api::BucketSettings& settings) {
  const client::Records records(client, kOwnSettingsDirectory);
  const absl::Status found = records.Read(settings.name()).status();
  return absl::IsNotFound(found) ? records.Write(settings.name(), ToJson(settings), 0) : found;
}

}  // namespace ballast::admin::standby

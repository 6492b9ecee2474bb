// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/provision.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "admin/contract.h"
#include "admin/methods/call.h"
#include "admin/methods/identity/identity_transfer.h"
#include "catalog/config/minio_config.h"
#include "catalog/config/stored_config.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "client/master/cache_age.h"
#include "client/master/writer_scope.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_plan.h"
#include "importer/apply/sections.h"
#include "protos/admin_views.pb.h"
#include "s3/api/parameters.h"
#include "s3/local_operations.h"

namespace ballast::apply {
namespace {

// The changes of a file's integrations and LDAP mappings. The arguments outlive it.
// Failure: the admin methods', with the line.
class IntegrationPlan {
 public:
  IntegrationPlan(const Document& document, const AdminCall& admin, Problems& problems, Mode mode,
                  Report& report)
      : document_(document), admin_(admin), problems_(problems), mode_(mode), report_(report) {}

  // Notes in `problems` what cannot be done, including references of buckets. It changes nothing.
  absl::Status Plan() {
    for (const Integration& one : document_.integrations) RETURN_IF_ERROR(PlanIntegration(one));
    for (const Mapping& one : document_.ldap_mappings) RETURN_IF_ERROR(PlanMapping(one));
    for (const WantedBucket& bucket : document_.buckets) {
      if (bucket.events.has_value()) RETURN_IF_ERROR(CheckTargets(*bucket.events));
    }
    return absl::OkStatus();
  }

  // The key services and event targets, which buckets need.
  absl::Status RunServices() { return Put(/*directory=*/false); }

  // The mappings and then the directory, which let people in.
  absl::Status RunDirectory() {
    for (const Mapping& one : mappings_) {
      api::AttachLdapPoliciesResponse response;
      RETURN_IF_ERROR(At(one.line, admin_(one.value, response)));
    }
    return Put(/*directory=*/true);
  }

  bool changes_access() const {
    return !mappings_.empty() || absl::c_any_of(integrations_, [](const Integration& one) {
      return one.value.entry() == s3::config::kLdap;
    });
  }

 private:
  using Integration = AtLine<v1::admin::PutIntegrationRequest>;
  using Mapping = AtLine<v1::admin::AttachLdapPoliciesRequest>;

  absl::Status At(int line, const absl::Status& status) const {
    return FailureAt(document_, line, status);
  }

  // A refusal becomes a problem; other errors are returned.
  absl::Status NoteRefusal(int line, const absl::Status& status) {
    if (!absl::IsInvalidArgument(status) && !absl::IsFailedPrecondition(status) &&
        !absl::IsNotFound(status)) {
      return At(line, status);
    }
    problems_.Add(line, status.message());
    return absl::OkStatus();
  }

  absl::Status PlanIntegration(const Integration& wanted) {
    api::PutIntegrationRequest request = wanted.value;
    if (const auto unset = document_.unset_secrets.find({"integration", request.entry()});
        unset != document_.unset_secrets.end()) {
      api::ListIntegrationsRequest list;
      list.set_skip_health(true);
      api::ListIntegrationsResponse stored;
      RETURN_IF_ERROR(At(wanted.line, admin_(list, stored)));
      if (!std::ranges::contains(stored.integrations(), request.entry(),
                                 &api::Integration::entry)) {
        problems_.Add(wanted.line, "a new integration needs its secret in " + unset->second);
        return absl::OkStatus();
      }
    }
    request.set_dry_run(true);
    if (mode_ == Mode::kStart) request.set_skip_test(true);
    api::PutIntegrationResponse response;
    const absl::Status status = admin_(request, response);
    // Only a running Vault can show that its new settings open the stored keys, and only a running
    // store can deliver a backlog or replace a damaged record.
    if (mode_ == Mode::kStart && (absl::IsFailedPrecondition(status) || absl::IsDataLoss(status))) {
      report_.postponed.push_back(request.entry());
      report_.warnings.push_back(
          Located(document_.path, wanted.line, absl::StrCat("NOT applied: ", status.message())));
      return absl::OkStatus();
    }
    if (!status.ok()) return NoteRefusal(wanted.line, status);
    const auto& keys = response.changed_keys();
    if (keys.empty()) {
      ++report_.unchanged;
      return absl::OkStatus();
    }
    integrations_.emplace_back(wanted).value.set_skip_test(true);
    report_.changes.push_back(
        {"integration", request.entry(), response.created(), {keys.begin(), keys.end()}});
    return absl::OkStatus();
  }

  absl::Status PlanMapping(const Mapping& wanted) {
    api::AttachLdapPoliciesRequest request = wanted.value;
    request.set_dry_run(true);
    api::AttachLdapPoliciesResponse response;
    const absl::Status status = admin_(request, response);
    if (!status.ok()) return NoteRefusal(wanted.line, status);
    if (response.attached().empty() && response.detached().empty()) {
      ++report_.unchanged;
      return absl::OkStatus();
    }
    for (const std::string& name : response.attached()) {
      if (document_.lines.contains({"policy", name})) continue;
      api::GetNamedPolicyRequest get;
      get.set_name(name);
      api::NamedPolicy policy;
      RETURN_IF_ERROR(NoteRefusal(wanted.line, admin_(get, policy)));
    }
    mappings_.push_back(wanted);
    const bool is_new =
        response.detached().empty() && response.attached_size() == response.policies_size();
    report_.changes.push_back(
        {request.has_user() ? "ldap_user" : "ldap_group", response.dn(), is_new, {}});
    return absl::OkStatus();
  }

  absl::Status CheckTargets(const AtLine<std::string>& rules) {
    ASSIGN_OR_RETURN(const v1::Notifications parsed, s3::ParseNotifications(rules.value));
    for (const v1::Subscription& rule : parsed.subscriptions()) {
      const std::string entry = s3::EntryOfEventTarget(rule.target());
      if (document_.lines.contains({"integration", entry}) ||
          document_.lines.contains({"webhook", rule.target()}))
        continue;
      if (!targets_.has_value())
        RETURN_IF_ERROR(At(rules.line, admin_(api::ListWebhooksRequest(), targets_.emplace())));
      const auto entry_of = [](const api::Webhook& one) {
        return s3::EntryOfEventTarget(one.name());
      };
      if (!std::ranges::contains(targets_->webhooks(), entry, entry_of)) {
        problems_.Add(rules.line,
                      absl::StrCat("events: neither the file nor the store has ", entry));
      }
    }
    return absl::OkStatus();
  }

  absl::Status Put(bool directory) {
    for (const Integration& one : integrations_) {
      if ((one.value.entry() == s3::config::kLdap) != directory) continue;
      api::PutIntegrationResponse response;
      RETURN_IF_ERROR(At(one.line, admin_(one.value, response)));
    }
    return absl::OkStatus();
  }

  const Document& document_;
  const AdminCall& admin_;
  Problems& problems_;
  const Mode mode_;
  Report& report_;
  std::vector<Integration> integrations_;  // that change
  std::vector<Mapping> mappings_;          // that change
  std::optional<v1::admin::ListWebhooksResponse> targets_;
};

constexpr absl::Duration kMethodTimeout = absl::Seconds(30);

class Applier {
  using Phase = s3::setting::Phase;

 public:
  Applier(const Document& document, BucketApi& api, const AdminCall& admin, Mode mode)
      : document_(document), api_(api), admin_(admin), mode_(mode), problems_(document.path) {}

  absl::StatusOr<Report> Run() {
    RETURN_IF_ERROR(integrations_.Plan());
    RETURN_IF_ERROR(sections_.Plan(problems_));
    for (const WantedBucket& bucket : document_.buckets) {
      absl::StatusOr<BucketPlan> plan = PlanBucket(bucket, api_, admin_, problems_);
      RETURN_IF_ERROR(At(bucket.line, absl::StrCat("bucket '", bucket.name, "'"), plan.status()));
      plans_.push_back(*std::move(plan));
      RETURN_IF_ERROR(CheckOwner(bucket));
      RETURN_IF_ERROR(CheckParent(bucket, plans_.back()));
    }
    ASSIGN_OR_RETURN(api::ImportIdentitiesResponse imported, Import(/*dry_run=*/true));
    RETURN_IF_ERROR(problems_.ToStatus());
    RETURN_IF_ERROR(ApplyProtections(document_, /*of_buckets=*/false, admin_, mode_, report_));
    // INVALID_ARGUMENT would promise that nothing was changed.
    const bool has_written =
        mode_ != Mode::kDryRun && std::ranges::any_of(report_.changes, [](const auto& one) {
          return one.kind == "protection" || one.kind == "settings";
        });
    if (const absl::Status status = ApplyClasses(document_, admin_, mode_, report_); !status.ok())
      return has_written ? absl::FailedPreconditionError(status.message()) : status;
    if (mode_ != Mode::kDryRun) RETURN_IF_ERROR(integrations_.RunServices());
    RETURN_IF_ERROR(CreateKmsKeys());
    if (mode_ == Mode::kDryRun) {
      RETURN_IF_ERROR(ApplyProtections(document_, /*of_buckets=*/true, admin_, mode_, report_));
      return MakeReport(imported);
    }
    RETURN_IF_ERROR(sections_.Run(/*webhooks=*/true));
    // Buckets have their protections before a new key works, and owners must exist. A policy opens
    // nothing before the users have lost the rights that the file takes from them.
    defers_opening_ = imported.updated_size() > 0 || integrations_.changes_access();
    RETURN_IF_ERROR(RunSteps(Phase::kRestrict));
    if (const auto status =
            ApplyProtections(document_, /*of_buckets=*/true, admin_, mode_, report_);
        !status.ok())
      return absl::FailedPreconditionError(status.message());
    if (imported.created_size() + imported.updated_size() > 0 || defers_opening_) {
      AwaitEndpoints();
      ASSIGN_OR_RETURN(imported, Import(/*dry_run=*/false));
      if (const absl::Status late = problems_.ToStatus(); !late.ok()) {
        return absl::AbortedError(
            absl::StrCat(late.message(), "\nthe store was changed meanwhile"));
      }
      RETURN_IF_ERROR(integrations_.RunDirectory());
      if (defers_opening_) AwaitEndpoints();
    }
    RETURN_IF_ERROR(RunSteps(Phase::kHandOver));
    RETURN_IF_ERROR(RunSteps(Phase::kOpen));
    RETURN_IF_ERROR(sections_.Run(/*webhooks=*/false));
    return MakeReport(imported);
  }

 private:
  absl::Status At(int line, absl::string_view subject, const absl::Status& status) const {
    return FailureAt(document_, line, status, subject);
  }

  absl::Status CreateKmsKeys() {
    api::ListKmsKeysResponse stored;
    // Without a master key there is no list, and the creation says why.
    if (!document_.kms_keys.empty()) admin_(api::ListKmsKeysRequest(), stored).IgnoreError();
    for (const auto& [name, line] : document_.kms_keys) {
      if (std::ranges::contains(stored.keys(), name, &api::ListKmsKeysResponse::Key::name)) {
        ++report_.unchanged;
        continue;
      }
      if (mode_ == Mode::kStart) {
        report_.warnings.push_back(
            Located(document_.path, line, "NOT applied: only 'ballast apply' creates KMS keys"));
        return absl::OkStatus();
      }
      api::CreateKmsKeyRequest request;
      request.set_name(name);
      api::CreateKmsKeyResponse response;
      if (mode_ == Mode::kApply) RETURN_IF_ERROR(At(line, "kms_keys", admin_(request, response)));
      report_.changes.push_back({"kms_key", name, true});
    }
    return absl::OkStatus();
  }

  // For a fork that the plan creates. An earlier entry of the file may create or version its parent.
  absl::Status CheckParent(const WantedBucket& bucket, const BucketPlan& plan) {
    if (!bucket.fork.has_value() || plan.steps.empty() || !plan.steps.front().setting.empty())
      return absl::OkStatus();
    const auto& [fork, line] = *bucket.fork;
    api::GetBucketRequest get;
    get.set_bucket(fork.parent());
    api::Bucket parent;
    const absl::Status found = admin_(get, parent);
    if (!absl::IsNotFound(found)) RETURN_IF_ERROR(At(line, "fork_of", found));
    bool can_have_forks = parent.versioning() == "enabled" && !parent.has_fork();
    for (const WantedBucket& earlier : absl::MakeConstSpan(document_.buckets.data(), &bucket)) {
      if (earlier.name != fork.parent() || !earlier.versioning.has_value()) continue;
      can_have_forks = earlier.versioning->value == s3::kVersioningEnabled &&
                       !earlier.fork.has_value() && !parent.has_fork();
    }
    if (!can_have_forks) {
      problems_.Add(
          line,
          "'fork_of' must be a versioned bucket that exists or is listed earlier, and no fork");
    }
    if (!can_have_forks || !fork.has_snapshot()) return absl::OkStatus();
    api::ListSnapshotsRequest list;
    list.set_bucket(fork.parent());
    api::ListSnapshotsResponse listed;
    if (found.ok()) RETURN_IF_ERROR(At(line, "fork_snapshot", admin_(list, listed)));
    if (!std::ranges::contains(listed.snapshots(), fork.snapshot(), &api::Snapshot::name))
      problems_.Add(line, "the parent has no snapshot with the name of 'fork_snapshot'");
    return absl::OkStatus();
  }

  absl::Status CheckOwner(const WantedBucket& bucket) {
    if (!bucket.owner.has_value() || bucket.owner->value == s3::iam::kStoreAccount ||
        document_.lines.contains({"user", bucket.owner->value}))
      return absl::OkStatus();
    api::GetUserRequest request;
    request.set_name(bucket.owner->value);
    api::User user;
    const absl::Status found = admin_(request, user);
    if (!absl::IsNotFound(found) && !absl::IsInvalidArgument(found))
      return At(bucket.owner->line, "owner", found);
    problems_.Check(bucket.owner->line, "owner", found);
    return absl::OkStatus();
  }

  // A user may be named only as a member.
  std::optional<int> LineOf(const std::string& kind, const std::string& name) const {
    if (const auto found = document_.lines.find({kind, name}); found != document_.lines.end())
      return found->second;
    for (const auto& group : document_.identities.groups()) {
      if (absl::c_linear_search(group.members(), name))
        return document_.lines.at({"group", group.name()});
    }
    return std::nullopt;
  }

  absl::StatusOr<api::ImportIdentitiesResponse> Import(bool dry_run) {
    api::ImportIdentitiesResponse response;
    int first_line = 0;
    for (const auto& [entry, line] : document_.lines) {
      const std::string& kind = entry.first;
      if (kind != "policy" && kind != "group" && kind != "user" && kind != "key") continue;
      if (first_line == 0 || line < first_line) first_line = line;
    }
    if (first_line == 0) return response;
    api::ImportIdentitiesRequest request;
    *request.mutable_identities() = document_.identities;
    request.set_dry_run(dry_run);
    constexpr absl::string_view kSubject = "policies, groups, users and keys";
    if (admin::JsonText(admin::ToJson(request)).size() + KiB(1) > admin::kRequestBytesMax) {
      problems_.Add(first_line, absl::StrCat("the ", kSubject, " exceed 1 MiB; split the file"));
      return response;
    }
    RETURN_IF_ERROR(At(first_line, kSubject, admin_(request, response)));
    for (const auto& entry : response.problems()) {
      problems_.Add(LineOf(entry.kind(), entry.name()).value_or(first_line),
                    absl::StrCat(entry.kind(), " '", entry.name(), "': ", entry.problem()));
    }
    return response;
  }

  // Endpoints cache buckets and identities separately, and could see their changes in the other order.
  void AwaitEndpoints() const {
    const auto changes_access = [](const BucketPlan& plan) {
      return absl::c_any_of(plan.steps, [&](const BucketPlan::Step& step) {
        const bool existed = !plan.steps.front().setting.empty();
        return existed && (step.setting == "policy" || step.setting == "anonymous");
      });
    };
    if (absl::c_any_of(plans_, changes_access)) client::CacheAge::AwaitExpiry();
  }

  // A policy is replaced in one write, unless users or the owner change between its two halves.
  absl::Status RunSteps(Phase phase) {
    const auto hands_over = [](const auto& step) { return step.phase == Phase::kHandOver; };
    for (size_t i = 0; i < plans_.size(); ++i) {
      const bool splits = defers_opening_ || absl::c_any_of(plans_[i].steps, hands_over);
      for (const BucketPlan::Step& step : plans_[i].steps) {
        const bool is_split = splits && step.close != nullptr;
        const bool closes = is_split && phase == Phase::kRestrict;
        if (!closes && phase != (is_split ? Phase::kOpen : step.phase)) continue;
        RETURN_IF_ERROR(At(step.line, absl::StrCat("bucket '", document_.buckets[i].name, "'"),
                           closes ? step.close() : step.run()));
      }
    }
    return absl::OkStatus();
  }

  Report MakeReport(const api::ImportIdentitiesResponse& imported) const {
    Report report = report_;
    report.warnings.insert(report.warnings.end(), document_.warnings.begin(),
                           document_.warnings.end());
    report.unchanged += imported.unchanged();
    for (size_t i = 0; i < plans_.size(); ++i) {
      if (plans_[i].steps.empty()) {
        ++report.unchanged;
        continue;
      }
      Report::Change& change = report.changes.emplace_back();
      change.kind = "bucket";
      change.name = document_.buckets[i].name;
      for (const BucketPlan::Step& step : plans_[i].steps) {
        change.created |= step.setting.empty();
        if (!step.setting.empty()) change.settings.push_back(step.setting);
      }
    }
    for (const auto& entry : imported.created())
      report.changes.push_back({entry.kind(), entry.name(), true, {}});
    for (const auto& entry : imported.updated())
      report.changes.push_back({entry.kind(), entry.name(), false, {}});
    return report;
  }

  const Document& document_;
  BucketApi& api_;
  const AdminCall& admin_;
  const Mode mode_;
  Problems problems_;
  Report report_;
  IntegrationPlan integrations_{document_, admin_, problems_, mode_, report_};
  SectionPlan sections_{document_, api_, admin_, mode_, report_};
  bool defers_opening_ = false;
  std::vector<BucketPlan> plans_;  // of document_.buckets
};

class LocalBuckets final : public BucketApi {
 public:
  LocalBuckets(client::Client& client, const s3::EndpointOptions& options)
      : operations_(client, options), buckets_(client) {
    principal_.account = s3::iam::kStoreAccount;
  }

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource, const std::string& body,
                                   const std::string& mode) override {
    s3::Request request;
    request.method = method;
    const bool is_policy = subresource == "policy";
    const s3::HeaderField header[] = {
        {(is_policy ? s3::param::kPolicyScope : s3::param::kTransitionMinimum).name,
         mode.empty() ? absl::string_view("all") : mode}};
    if (method == "PUT" && (is_policy || !mode.empty())) request.headers = header;
    return operations_.Run(principal_, s3::Caller(), request, bucket, subresource, body);
  }

  absl::StatusOr<std::string> ReadMode(const std::string& bucket,
                                       const std::string& subresource) override {
    ASSIGN_OR_RETURN(const s3::Bucket stored, buckets_.FindCurrent(bucket));
    if (subresource != "policy") return stored.transition_minimum;
    return stored.policy_for_anonymous ? kAnonymousScope : "";
  }

  absl::Status CheckEncryption() override {
    if (operations_.options().accepts_unavailable_keys) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto ring, operations_.key_ring().Describe());
    if (ring.has_value()) return operations_.key_ring().CheckOpens(*ring);
    return operations_.key_ring().CheckMayCreate();
  }

 private:
  s3::LocalOperations operations_;
  s3::Buckets buckets_;
  s3::iam::Principal principal_;
};

}  // namespace

std::string Summary(const Report& report) {
  const size_t created =
      absl::c_count_if(report.changes, [](const Report::Change& change) { return change.created; });
  return absl::StrCat(created, " created, ", report.changes.size() - created, " updated, ",
                      report.unchanged, " unchanged");
}

absl::StatusOr<Report> Apply(const Document& document, BucketApi& api, const AdminCall& admin,
                             bool dry_run) {
  ASSIGN_OR_RETURN(Report report,
                   Applier(document, api, admin, dry_run ? Mode::kDryRun : Mode::kApply).Run());
  if (dry_run || report.changes.empty()) return report;
  // For a later start with this file. An older store has no such records.
  api::RecordOriginResponse response;
  for (const auto& request : admin::PlanOriginRequests("", DigestDocument(document)))
    admin(request, response).IgnoreError();
  return report;
}

absl::StatusOr<Report> Provision(const Document& document, client::Client& client,
                                 const s3::EndpointOptions& endpoint, const std::string& node) {
  const client::WriterScope writer(v1::WRITER_STORE);  // a write fence must not prevent a start
  client::Cancellation cancel;
  const AdminCall run_here = [&](const admin::Message& request, admin::Message& response) {
    admin::Call call{client, cancel, kMethodTimeout, {}};
    return admin::RunMethod(call, request, [&](const admin::Message& result) {
      response.CopyFrom(result);
      return absl::OkStatus();
    });
  };
  ASSIGN_OR_RETURN(std::vector<std::string> entries, s3::config::ReadIntegrationNames(client));
  for (const auto& one : document.integrations) entries.push_back(one.value.entry());
  const bool has_vault = absl::c_any_of(entries, [](const std::string& entry) {
    return s3::config::IsEntryOf(entry, s3::config::kVault);
  });
  const std::unique_ptr<BucketApi> buckets =
      MakeLocalBuckets(client, endpoint.encryption_key_file, endpoint.kms_secret_key, has_vault);
  ASSIGN_OR_RETURN(const s3::StartOrigin origin, s3::StartOrigin::Read(client, node));
  ASSIGN_OR_RETURN(const Document changed,
                   WithoutRepetitions(document, origin, *buckets, run_here));
  ASSIGN_OR_RETURN(Report report, Applier(changed, *buckets, run_here, Mode::kStart).Run());
  Document applied = document;
  std::erase_if(applied.integrations, [&report](const auto& one) {
    return absl::c_linear_search(report.postponed, one.value.entry());
  });
  // What the store has refused is tried again at the next start.
  const auto was_refused = [&](int line) { return report.refused_lines.contains(line); };
  std::erase_if(applied.protections, [&](const auto& one) { return was_refused(one.line); });
  if (applied.settings.has_value() && was_refused(applied.settings->line)) applied.settings.reset();
  origin.Record(kFileEntryPrefix, DigestDocument(applied));
  return report;
}

std::unique_ptr<BucketApi> MakeLocalBuckets(client::Client& client,
                                            const std::string& encryption_key_file,
                                            const std::string& kms_secret_key,
                                            bool accepts_unavailable_keys) {
  s3::EndpointOptions options;
  options.encryption_key_file = encryption_key_file;
  options.kms_secret_key = kms_secret_key;
  options.accepts_unavailable_keys = accepts_unavailable_keys;
  return std::make_unique<LocalBuckets>(client, options);
}

}  // namespace ballast::apply

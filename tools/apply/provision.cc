// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/provision.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/master/cache_age.h"
#include "client/master/writer_scope.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/methods/supplied_identities.h"
#include "gateway/s3/model/stored_config.h"
#include "tools/apply/bucket_plan.h"
#include "tools/apply/integration_plan.h"
#include "tools/apply/repeated_start.h"

namespace ballast::apply {
namespace {

constexpr absl::Duration kMethodTimeout = absl::Seconds(30);

class Applier {
 public:
  Applier(const Document& document, BucketApi& api, const AdminCall& admin, Mode mode)
      : document_(document), api_(api), admin_(admin), mode_(mode), problems_(document.path) {}

  absl::StatusOr<Report> Run() {
    RETURN_IF_ERROR(integrations_.Plan());
    for (const WantedBucket& bucket : document_.buckets) {
      absl::StatusOr<BucketPlan> plan = PlanBucket(bucket, api_, admin_, problems_);
      RETURN_IF_ERROR(At(bucket.line, absl::StrCat("bucket '", bucket.name, "'"), plan.status()));
      plans_.push_back(*std::move(plan));
      RETURN_IF_ERROR(CheckOwner(bucket));
    }
    ASSIGN_OR_RETURN(api::ImportIdentitiesResponse imported, Import(/*dry_run=*/true));
    RETURN_IF_ERROR(problems_.ToStatus());
    if (mode_ == Mode::kDryRun) return MakeReport(imported);
    RETURN_IF_ERROR(integrations_.RunServices());
    // Buckets have their protections before a new key works, and owners must exist. A policy opens
    // nothing before the users have lost the rights that the file takes from them.
    defers_opening_ = imported.updated_size() > 0 || integrations_.changes_access();
    RETURN_IF_ERROR(RunSteps(/*late=*/false));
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
    RETURN_IF_ERROR(RunSteps(/*late=*/true));
    return MakeReport(imported);
  }

 private:
  absl::Status At(int line, absl::string_view subject, const absl::Status& status) const {
    if (status.ok()) return status;
    // INVALID_ARGUMENT would promise that nothing was changed.
    return {absl::IsInvalidArgument(status) ? absl::StatusCode::kFailedPrecondition : status.code(),
            Located(document_.path, line, absl::StrCat(subject, ": ", status.message()))};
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
      if (entry.first == "bucket" || entry.first == "integration" || entry.first == "DN") continue;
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

  absl::Status RunSteps(bool late) {
    for (size_t i = 0; i < plans_.size(); ++i) {
      for (const BucketPlan::Step& step : plans_[i].steps) {
        const bool is_split = defers_opening_ && step.close != nullptr;
        if (!is_split && (step.setting == "owner") != late) continue;
        RETURN_IF_ERROR(At(step.line, absl::StrCat("bucket '", document_.buckets[i].name, "'"),
                           is_split && !late ? step.close() : step.run()));
      }
    }
    return absl::OkStatus();
  }

  Report MakeReport(const api::ImportIdentitiesResponse& imported) const {
    Report report = integrations_.report();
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
  IntegrationPlan integrations_{document_, admin_, problems_, mode_};
  bool defers_opening_ = false;
  std::vector<BucketPlan> plans_;  // of document_.buckets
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
  origin.Record(kFileEntryPrefix, DigestDocument(applied));
  return report;
}

}  // namespace ballast::apply

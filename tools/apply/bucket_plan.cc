// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/bucket_plan.h"

#include <pugixml.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/interim_policy.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/xml.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_undo.pb.h"
#include "tools/apply/bucket_documents.h"

namespace ballast::apply {
namespace {

// The form in which documents are compared. JSON stays as it is.
std::string Comparable(const std::string& text) {
  pugi::xml_document document;
  return absl::StartsWith(text, "<") && LoadXml(document, text) ? s3::ToText(document) : text;
}

class BucketPlanner {
 public:
  BucketPlanner(const WantedBucket& wanted, BucketApi& api, const AdminCall& admin,
                Problems& problems)
      : wanted_(wanted), api_(api), admin_(admin), problems_(problems) {}

  absl::StatusOr<BucketPlan> Plan() {
    const absl::StatusOr<std::string> versioning = api_.Send("GET", wanted_.name, "versioning", "");
    exists_ = !absl::IsNotFound(versioning.status());
    if (exists_) {
      RETURN_IF_ERROR(versioning.status());
    } else {
      problems_.Check(wanted_.line, "name", s3::CheckNewBucketName(wanted_.name));
      AddRequest("", wanted_.line, "PUT", "", "");
    }
    versioning_ = versioning.value_or("");
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (row.apply.how.has_value()) RETURN_IF_ERROR(PlanRow(row));
    }
    return std::move(plan_);
  }

 private:
  // A setting needs a handler only if it is not a document that can be compared and replaced.
  absl::Status PlanRow(const s3::setting::Row& row) {
    const std::string field(row.apply.how->front());
    if (field == "encryption") return PlanEncryption();
    if (field == "versioning") return PlanVersioning();
    if (field == "object_lock") return PlanLock();
    if (field == "quota") return PlanQuota();
    if (field == "limits") return PlanLimits();
    if (field == "undo") return PlanUndoWindow();
    if (field == "compression") return PlanCompression();
    if (field == "anonymous") return PlanAcl();
    if (field == "policy") return PlanPolicy();
    if (field == "owner") return PlanOwner();
    return PlanDocument(field.c_str(), row.subresource, wanted_.DocumentOf(field)).status();
  }

  // Empty if the bucket has no such setting.
  absl::StatusOr<std::string> Read(const char* subresource) {
    if (!exists_) return "";
    absl::StatusOr<std::string> text = api_.Send("GET", wanted_.name, subresource, "");
    if (absl::IsNotFound(text.status())) return "";
    return text;
  }

  void AddRequest(const char* setting, int line, const char* method, const char* subresource,
                  const std::string& body) {
    plan_.steps.push_back(
        {setting, line, [&api = api_, name = wanted_.name, method, subresource, body] {
           return api.Send(method, name, subresource, body).status();
         }});
  }

  template <typename Response, typename Request>
  void AddCall(const char* setting, int line, const Request& request) {
    plan_.steps.push_back({setting, line, [&admin = admin_, request] {
                             Response response;
                             return admin(request, response);
                           }});
  }

  void AddWrite(const char* setting, const char* subresource, const AtLine<std::string>& document) {
    AddRequest(setting, document.line, document.value.empty() ? "DELETE" : "PUT", subresource,
               document.value);
  }

  // Returns whether it differs.
  absl::StatusOr<bool> PlanDocument(const char* setting, const char* subresource,
                                    const WantedBucket::Setting& document) {
    if (!document.has_value()) return false;
    ASSIGN_OR_RETURN(const std::string stored, Read(subresource));
    if (Comparable(stored) == Comparable(document->value)) return false;
    AddWrite(setting, subresource, *document);
    return true;
  }

  absl::Status PlanEncryption() {
    if (!wanted_.encryption.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string stored, Read("encryption"));
    AtLine<std::string> document = *wanted_.encryption;
    const auto present = s3::EncryptionSetting::Load(stored);
    const auto wanted = s3::EncryptionSetting::Load(document.value);
    if (wanted.uses_kms) {
      if (present.uses_kms && present.key_id == wanted.key_id) return absl::OkStatus();
      document.value = WithDefaultEncryption(stored, /*uses_kms=*/true, wanted.key_id);
    } else if (stored.empty() == document.value.empty()) {
      return absl::OkStatus();
    }
    AddWrite("encryption", "encryption", document);
    absl::Status usable = stored.empty() ? api_.CheckEncryption() : absl::OkStatus();
    if (!absl::IsFailedPrecondition(usable) && !absl::IsUnimplemented(usable)) return usable;
    problems_.Check(wanted_.encryption->line, "encryption", usable);
    return absl::OkStatus();
  }

  absl::Status PlanVersioning() {
    if (!wanted_.versioning.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string lock, Read("object-lock"));
    pugi::xml_document stored;
    if (const auto& state = wanted_.versioning;
        state->value != s3::TextOf(LoadXml(stored, versioning_), "Status")) {
      if (!lock.empty()) {
        problems_.Add(state->line, "the bucket has object lock, so versioning must stay enabled");
      } else if (state->value.empty()) {
        problems_.Add(state->line, "the bucket has been versioned; use 'versioning: suspended'");
      }
      AddWrite("versioning", "versioning", {VersioningDocument(state->value), state->line});
    }
    return absl::OkStatus();
  }

  absl::Status PlanLock() {
    if (!wanted_.locked.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string lock, Read("object-lock"));
    if (!wanted_.locked->value) {
      if (!lock.empty()) {
        problems_.Add(wanted_.locked->line,
                      "the bucket has object lock, which cannot be turned off");
      }
    } else if (lock.empty()) {
      AddWrite("object_lock", "object-lock",
               wanted_.retention.value_or(
                   AtLine<std::string>{s3::LockEnabledDocument(), wanted_.locked->line}));
    } else {
      return PlanDocument("retention", "object-lock", wanted_.retention).status();
    }
    return absl::OkStatus();
  }

  // Empty if the bucket does not exist.
  absl::StatusOr<v1::admin::Bucket> ReadSummary() {
    v1::admin::Bucket stored;
    if (exists_) {
      v1::admin::GetBucketRequest get;
      get.set_bucket(wanted_.name);
      RETURN_IF_ERROR(admin_(get, stored));
    }
    return stored;
  }

  absl::Status PlanUndoWindow() {
    if (!wanted_.undo_window_ms.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const v1::admin::Bucket stored, ReadSummary());
    const bool is_default = !stored.has_undo() || stored.undo().is_default();
    const auto& window_ms = wanted_.undo_window_ms->value;
    if (window_ms.has_value() ? !is_default && stored.undo().window_ms() == *window_ms
                              : is_default) {
      return absl::OkStatus();
    }
    v1::admin::SetUndoWindowRequest request;
    request.set_bucket(wanted_.name);
    if (window_ms.has_value()) {
      request.set_window_ms(*window_ms);
    } else {
      request.set_window("default");
    }
    AddCall<v1::admin::UndoState>("undo", wanted_.undo_window_ms->line, request);
    return absl::OkStatus();
  }

  absl::Status PlanCompression() {
    if (!wanted_.compression.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const v1::admin::Bucket stored, ReadSummary());
    const std::string& wanted = wanted_.compression->value;
    if (stored.compression() == (wanted == "default" ? "" : wanted)) return absl::OkStatus();
    v1::admin::SetBucketCompressionRequest request;
    request.set_bucket(wanted_.name);
    request.set_compression(wanted);
    AddCall<v1::admin::Bucket>("compression", wanted_.compression->line, request);
    return absl::OkStatus();
  }

  absl::Status PlanQuota() {
    if (!wanted_.quota_bytes.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const v1::admin::Bucket stored, ReadSummary());
    if (stored.quota_bytes() == wanted_.quota_bytes->value) return absl::OkStatus();
    v1::admin::SetQuotaRequest request;
    request.set_bucket(wanted_.name);
    request.set_quota_bytes(wanted_.quota_bytes->value);
    AddCall<v1::admin::Bucket>("quota", wanted_.quota_bytes->line, request);
    return absl::OkStatus();
  }

  absl::Status PlanLimits() {
    if (!wanted_.limits.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const v1::admin::Bucket stored, ReadSummary());
    if (admin::MergeLimits(stored.limits()) == admin::MergeLimits(wanted_.limits->value))
      return absl::OkStatus();
    v1::admin::SetBucketLimitsRequest request;
    request.set_bucket(wanted_.name);
    *request.mutable_limits() = wanted_.limits->value;
    AddCall<v1::admin::Bucket>("limits", wanted_.limits->line, request);
    return absl::OkStatus();
  }

  absl::Status PlanPolicy() {
    const char* const setting = wanted_.closes_acl ? "anonymous" : "policy";
    ASSIGN_OR_RETURN(const bool differs, PlanDocument(setting, "policy", wanted_.policy));
    if (!differs) return absl::OkStatus();
    s3::Bucket trial;
    trial.name = wanted_.name;
    ASSIGN_OR_RETURN(trial.public_access_block, Read("publicAccessBlock"));
    problems_.Check(wanted_.policy->line, setting, s3::SetPolicy(trial, wanted_.policy->value));
    ASSIGN_OR_RETURN(const std::string stored, Read("policy"));
    const std::string interim = s3::Intersection(stored, wanted_.policy->value);
    if (interim == wanted_.policy->value || !s3::SetPolicy(trial, interim).ok())
      return absl::OkStatus();
    plan_.steps.back().close = [&api = api_, name = wanted_.name, stored, interim] {
      if (interim == stored) return absl::OkStatus();
      return api.Send(interim.empty() ? "DELETE" : "PUT", name, "policy", interim).status();
    };
    return absl::OkStatus();
  }

  absl::Status PlanAcl() {
    if (!wanted_.closes_acl) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string text, Read("acl"));
    const std::string closed = WithoutAnonymousGrants(text);
    if (!closed.empty()) AddWrite("acl", "acl", {closed, wanted_.policy->line});
    return absl::OkStatus();
  }

  absl::Status PlanOwner() {
    if (!wanted_.owner.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string acl, Read("acl"));
    pugi::xml_document document;
    if (wanted_.owner->value != s3::TextOf(LoadXml(document, acl).child("Owner"), "ID")) {
      v1::admin::AssignBucketRequest request;
      request.set_bucket(wanted_.name);
      request.set_user(wanted_.owner->value);
      AddCall<v1::admin::AssignBucketResponse>("owner", wanted_.owner->line, request);
    }
    return absl::OkStatus();
  }

  WantedBucket wanted_;
  BucketApi& api_;
  const AdminCall& admin_;
  Problems& problems_;
  bool exists_ = false;
  std::string versioning_;  // the stored document
  BucketPlan plan_;
};

}  // namespace

absl::StatusOr<BucketPlan> PlanBucket(const WantedBucket& wanted, BucketApi& api,
                                      const AdminCall& admin, Problems& problems) {
  return BucketPlanner(wanted, api, admin, problems).Plan();
}

}  // namespace ballast::apply

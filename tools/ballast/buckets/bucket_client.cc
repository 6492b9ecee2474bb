// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/buckets/bucket_client.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/model/errors.h"
#include "gateway/transfer/store.h"
#include "protos/admin_s3.pb.h"
#include "tools/apply/endpoint_buckets.h"
#include "tools/ballast/buckets/settings.h"

namespace ballast::bucket_cli {

BucketClient::BucketClient(client::Command& command, std::string name)
    : command_(command),
      name_(std::move(name)),
      endpoint_(command.endpoint != nullptr ? apply::MakeEndpointBucketEditor(command) : nullptr) {}

absl::StatusOr<std::string> BucketClient::Read(const std::string& subresource) {
  if (endpoint_ != nullptr) {
    absl::StatusOr<std::string> document = endpoint_->Send("GET", name_, subresource, "");
    // A 404 without a code is a proxy's.
    const std::string code = s3::importer::ErrorCodeOf(document.status());
    if (absl::IsNotFound(document.status()) && !code.empty() && code != s3::kNoSuchBucket.name) {
      return "";
    }
    return document;
  }
  api::GetBucketSettingRequest request;
  request.set_bucket(name_);
  request.set_setting(subresource);
  ASSIGN_OR_RETURN(const auto setting, command_.Call<api::BucketSetting>(request));
  return setting.document();
}

absl::Status BucketClient::Write(const std::string& subresource, const std::string& document) {
  if (endpoint_ != nullptr) {
    return endpoint_->Send(document.empty() ? "DELETE" : "PUT", name_, subresource, document)
        .status();
  }
  api::SetBucketSettingRequest request;
  request.set_bucket(name_);
  request.set_setting(subresource);
  if (document.empty()) {
    request.set_remove(true);
  } else {
    request.set_document(document);
  }
  RETURN_IF_ERROR(command_.Call<api::BucketSetting>(request).status());
  if (subresource == "policy" && !document.empty()) {
    // Its warnings tell of a policy that is only for anonymous requests.
    api::GetPolicyRequest policy;
    policy.set_bucket(name_);
    command_.Call<api::GetPolicyResponse>(policy).IgnoreError();
  }
  return absl::OkStatus();
}

absl::Status BucketClient::Remove() {
  if (endpoint_ != nullptr) return endpoint_->Send("DELETE", name_, "", "").status();
  api::RemoveBucketRequest request;
  request.set_bucket(name_);
  return command_.Call<api::RemoveBucketResponse>(request).status();
}

absl::Status BucketClient::Print(absl::string_view setting, const std::string& summary) const {
  return client::PrintEither(command_,
                             admin::JsonText({{"bucket", name_}, {std::string(setting), summary}}),
                             absl::StrCat(name_, ": ", setting, " ", PrintableText(summary), "\n"));
}

absl::Status BucketClient::Show(const std::string& subresource) {
  ASSIGN_OR_RETURN(const Setting setting, FindSetting(subresource));
  ASSIGN_OR_RETURN(const std::string document, Read(subresource));
  return Print(setting.name, Summarize(setting, document));
}

absl::Status BucketClient::Replace(const std::string& subresource, const std::string& document) {
  ASSIGN_OR_RETURN(const Setting setting, FindSetting(subresource));
  RETURN_IF_ERROR(Write(subresource, document));
  // The caller may lack the right to read it back.
  return Print(setting.name, Summarize(setting, Read(subresource).value_or(document)));
}

}  // namespace ballast::bucket_cli

// SPDX-License-Identifier: Apache-2.0
// The methods that run an operation of S3 on a bucket.
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/local_operations.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/policy/clients.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

struct BucketOperation {
  absl::string_view method;
  std::string bucket;
  std::string subresource = "";
  std::string body = "";
  std::vector<s3::HeaderField> headers = {};
};

absl::string_view ConditionValue(const Grant& grant, const char* key) {
  const auto found = grant.context.find(key);
  if (found == grant.context.end() || found->second.empty()) return "";
  return found->second.front();
}

absl::StatusOr<std::string> RunBucketOperation(Call& call, BucketOperation operation) {
  const Grant& grant = call.grant;
  // Policies see the connection of this call.
  for (const auto& [key, name] :
       {std::pair("aws:referer", "referer"), std::pair("aws:useragent", "user-agent")}) {
    if (!grant.context.contains(key)) continue;
    operation.headers.push_back({name, ConditionValue(grant, key)});
  }
  if (const auto clients = grant.context.find(s3::iam::kClientAddressesKey);
      clients != grant.context.end()) {
    for (const std::string& address : clients->second)
      operation.headers.push_back({"x-forwarded-for", address});
    const bool secure = ConditionValue(grant, s3::iam::kClientsSecureKey) == "true";
    operation.headers.push_back({"x-forwarded-proto", secure ? "https" : "http"});
  }
  const std::string peer = absl::StrCat("[", ConditionValue(grant, "aws:sourceip"), "]:0");
  s3::Request request;
  request.method = operation.method;
  request.headers = operation.headers;
  request.peer = peer;
  request.over_tls = ConditionValue(grant, "aws:securetransport") == "true";
  request.tls_version = ConditionValue(grant, "s3:tlsversion");
  s3::Caller caller;
  if (grant.principal != nullptr) caller.access_key_id = call.access_key_id;
  caller.signed_at = RealClock().WallNow();
  s3::iam::Principal store;
  store.account = s3::iam::kStoreAccount;
  s3::EndpointOptions options = call.endpoint != nullptr ? *call.endpoint : s3::EndpointOptions();
  options.region = call.region;
  return s3::LocalOperations(call.client, std::move(options))
      .Run(grant.principal != nullptr ? *grant.principal : store, caller, request, operation.bucket,
           operation.subresource, operation.body);
}

absl::Status RunBucketChange(Call& call, BucketOperation operation) {
  const absl::Status status = RunBucketOperation(call, std::move(operation)).status();
  return s3::ErrorOf(status).http_status == 409 ? absl::FailedPreconditionError(status.message())
                                                : status;
}

absl::Status CheckBucketSubresource(absl::string_view setting) {
  std::vector<absl::string_view> known;
  for (const s3::setting::Row& row : s3::setting::Rows()) {
    if (*row.subresource != '\0') known.emplace_back(row.subresource);
  }
  if (absl::c_linear_search(known, setting)) return absl::OkStatus();
  return absl::InvalidArgumentError("'setting' must be one of " + absl::StrJoin(known, ", "));
}

// Default encryption creates the key ring, and only an endpoint knows which master key must wrap it.
absl::Status CheckMasterKeyIsKnown(Call& call) {
  if (call.endpoint != nullptr) return absl::OkStatus();
  s3::Encryption encryption(s3::EndpointOptions(), call.client);
  ASSIGN_OR_RETURN(const auto ring, encryption.ring().Describe());
  if (ring.has_value()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the store has no key ring yet, and only an S3 endpoint knows the master key; use "
      "--endpoint");
}

absl::StatusOr<api::CreateBucketResponse> CreateBucket(Call& call,
                                                       const api::CreateBucketRequest& request) {
  BucketOperation put{"PUT", request.bucket()};
  if (request.object_lock()) put.headers.push_back({s3::param::kBucketLock.name, "true"});
  const absl::Status status = RunBucketOperation(call, std::move(put)).status();
  if (const std::string code = s3::ErrorOf(status).name;
      code == s3::kBucketAlreadyExists.name || code == s3::kBucketAlreadyOwned.name) {
    return absl::AlreadyExistsError(status.message());
  }
  RETURN_IF_ERROR(status);
  api::CreateBucketResponse response;
  response.set_bucket(request.bucket());
  return response;
}

absl::StatusOr<api::RemoveBucketResponse> RemoveBucket(Call& call,
                                                       const api::RemoveBucketRequest& request) {
  RETURN_IF_ERROR(RunBucketChange(call, {"DELETE", request.bucket()}));
  api::RemoveBucketResponse response;
  response.set_bucket(request.bucket());
  return response;
}

absl::StatusOr<api::BucketSetting> GetBucketSetting(Call& call,
                                                    const api::GetBucketSettingRequest& request) {
  RETURN_IF_ERROR(CheckBucketSubresource(request.setting()));
  const auto document = RunBucketOperation(call, {"GET", request.bucket(), request.setting()});
  const s3::S3Error error = s3::ErrorOf(document.status());
  const bool is_unset = error.http_status == 404 && error.name != s3::kNoSuchBucket.name;
  if (!is_unset) RETURN_IF_ERROR(document.status());
  api::BucketSetting response;
  response.set_bucket(request.bucket());
  response.set_setting(request.setting());
  response.set_document(document.value_or(""));
  return response;
}

absl::StatusOr<api::BucketSetting> SetBucketSetting(Call& call,
                                                    const api::SetBucketSettingRequest& request) {
  RETURN_IF_ERROR(CheckBucketSubresource(request.setting()));
  BucketOperation change{request.remove() ? "DELETE" : "PUT", request.bucket(), request.setting(),
                         request.document()};
  if (!request.remove()) {
    if (request.document().empty()) {
      return absl::InvalidArgumentError("either 'document' or 'remove' is required");
    }
    if (request.setting() == "encryption") RETURN_IF_ERROR(CheckMasterKeyIsKnown(call));
  }
  RETURN_IF_ERROR(RunBucketChange(call, std::move(change)));
  api::BucketSetting response;
  response.set_bucket(request.bucket());
  response.set_setting(request.setting());
  response.set_document(request.document());
  return response;
}

}  // namespace

void AddBucketOperationMethods(Handlers& handlers) {
  handlers.Add(CreateBucket);
  handlers.Add(RemoveBucket);
  handlers.Add(GetBucketSetting);
  handlers.Add(SetBucketSetting);
}

}  // namespace ballast::admin

// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/admin/minio/handlers.h"

namespace ballast::admin::minio {
namespace {

absl::StatusOr<api::ListKmsKeysResponse> ReadKmsKeys(const Exchange& exchange) {
  auto response = exchange.Call<api::ListKmsKeysResponse>(api::ListKmsKeysRequest());
  if (!response.ok() || !response->keys().empty()) return response;
  return s3::MakeError(
      {"NotImplemented", 501},
      "the store has no named key; see MINIO_KMS_SECRET_KEY, --encryption-key-file and kms_vault");
}

std::string DefaultKmsKey(const api::ListKmsKeysResponse& response) {
  for (const auto& key : response.keys()) {
    if (key.is_default()) return key.name();
  }
  return "";
}

}  // namespace

Body CreateKmsKey(Exchange& exchange) {
  api::CreateKmsKeyRequest request;
  request.set_name(exchange.Parameter("key-id"));
  RETURN_IF_ERROR(Recode(exchange.Call<api::CreateKmsKeyResponse>(request).status(),
                         absl::StatusCode::kAlreadyExists, {"kms:KeyAlreadyExists", 409}));
  return "";
}

Body ListKmsKeys(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  const std::string pattern = exchange.Parameter("pattern");
  Value keys = Value::array();
  for (const auto& key : response.keys()) {
    if (!absl::StartsWith(key.name(), absl::StripSuffix(pattern, "*"))) continue;
    keys.push_back(
        {{"name", key.name()}, {"createdAt", TimeText(key.created_unix_ms())}, {"createdBy", ""}});
  }
  return TextOf(keys);
}

Body DescribeKmsKey(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  std::string name = exchange.Parameter("key-id");
  if (name.empty()) name = DefaultKmsKey(response);
  std::string problem = name.empty() ? "this endpoint has no named key" : "the key does not exist";
  for (const auto& key : response.keys()) {
    if (key.name() == name) problem = key.problem();
  }
  Value status = {{"key-id", name}};
  if (!problem.empty()) status["encryption-error"] = problem;
  return TextOf(status);
}

Body DescribeKms(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  Value status = {{"name", "Ballast"}, {"default-key-id", DefaultKmsKey(response)}};
  bool online = true;
  for (const auto& key : response.keys()) {
    if (key.is_default() && key.source() == "vault") online = key.problem().empty();
  }
  status["endpoints"][std::string(exchange.host)] = online ? "online" : "offline";
  return TextOf(status);
}

}  // namespace ballast::admin::minio

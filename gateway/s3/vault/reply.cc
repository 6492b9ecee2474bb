// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/reply.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace ballast::s3::vault {
namespace {

constexpr size_t kServerErrorBytesMax = 160;

std::string ErrorLine(const nlohmann::json& errors, const std::vector<std::string>& secrets) {
  std::string line;
  for (const nlohmann::json& one : errors) {
    if (one.is_string()) absl::StrAppend(&line, " ", one.get<std::string>());
  }
  for (const std::string& secret : secrets) {
    if (!secret.empty()) absl::StrReplaceAll({{secret, "***"}}, &line);
  }
  for (char& c : line) {
    if (!absl::ascii_isprint(c)) c = ' ';
  }
  absl::RemoveExtraAsciiWhitespace(&line);
  return line.substr(0, kServerErrorBytesMax);
}

void ReadAuth(nlohmann::json& auth, Reply& reply) {
  if (!auth.is_object() || !auth["client_token"].is_string()) return;
  const std::string token = auth["client_token"].get<std::string>();
  if (absl::c_all_of(token, absl::ascii_isgraph)) reply.token = token;
  if (auth["lease_duration"].is_number_unsigned()) {
    reply.lease = absl::Seconds(auth["lease_duration"].get<uint32_t>());
  }
}

}  // namespace

std::string RequestBody(const Fields& fields) {
  return nlohmann::json(fields).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

absl::StatusOr<Reply> ParseReply(int status, const std::string& body,
                                 const std::vector<std::string>& secrets) {
  if (status / 100 == 3) {
    return absl::UnavailableError("the server redirects; set endpoint to the active Vault server");
  }
  auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  Reply reply;
  reply.status = status;
  if (!json.is_object() || !(reply.ok() ? json.contains("data") : json.contains("errors"))) {
    return absl::UnavailableError(absl::StrCat(
        "the response (HTTP ", status, ") is not from Vault; check endpoint and its scheme"));
  }
  if (reply.ok()) {
    for (const auto& item : json["data"].items()) {
      if (item.value().is_string()) reply.data[item.key()] = item.value().get<std::string>();
    }
    ReadAuth(json["auth"], reply);
    return reply;
  }
  reply.error = ErrorLine(json["errors"], secrets);
  if (status == 400 || (status >= 403 && status <= 405)) return reply;
  return absl::UnavailableError(absl::StrCat("HTTP ", status, " from Vault: ", reply.error));
}

}  // namespace ballast::s3::vault

// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/json_messages.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/service.h"

namespace ballast::s3::console {
namespace {

constexpr size_t kJsonBytesMax = KiB(64);

absl::Status Send(int http_status, const nlohmann::json& body, Response& response) {
  response.AddHeader("Content-Type", "application/json");
  response.AddHeader("Cache-Control", "no-store");
  return response.Send(http_status,
                       body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

}  // namespace

absl::StatusOr<nlohmann::json> ReadJsonObject(const Request& request) {
  ASSIGN_OR_RETURN(const std::string text, ReadAll(*request.body, kJsonBytesMax));
  absl::StatusOr<nlohmann::json> body = admin::ParseJson(text);
  if (!body.ok()) return MakeError(kInvalidRequest, body.status().message());
  if (!body->is_object()) return MakeError(kInvalidRequest, "the body must be a JSON object");
  return body;
}

absl::StatusOr<std::string> StringField(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return std::string();
  if (found->is_string()) return found->get<std::string>();
  return MakeError(kInvalidRequest, absl::StrCat("'", name, "' must be a string"));
}

absl::Status SendJson(const nlohmann::json& body, Response& response) {
  return Send(200, body, response);
}

S3Error SendJsonError(const absl::Status& status, Response& response) {
  S3Error error = admin::HttpErrorOf(status);
  if (!response.begun()) {
    const nlohmann::json body = {{"error", error.name},
                                 {"message", PrintableText(status.message())}};
    Send(error.http_status, body, response).IgnoreError();
  }
  return error;
}

}  // namespace ballast::s3::console

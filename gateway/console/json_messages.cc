// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/json_messages.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/service.h"

namespace ballast::s3::console {
namespace {

constexpr size_t kJsonBytesMax = KiB(64);

absl::Status AppendValues(const nlohmann::json& value, std::vector<std::string>& values) {
  if (value.is_array()) {
    for (const nlohmann::json& element : value) RETURN_IF_ERROR(AppendValues(element, values));
  } else if (value.is_string()) {
    values.push_back(value.get<std::string>());
  } else if (value.is_number()) {
    values.push_back(value.dump());
  } else {
    return MakeError(kInvalidRequest, "arguments and flags must be strings or numbers");
  }
  return absl::OkStatus();
}

std::string DumpJson(const nlohmann::json& body) {
  return body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

absl::Status SendJsonText(int http_status, absl::string_view text, Response& response) {
  response.AddHeader("Content-Type", "application/json");
  response.AddHeader("Cache-Control", "no-store");
  return response.Send(http_status, text);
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

absl::StatusOr<CommandRequest> ParseCommandRequest(const nlohmann::json& object) {
  CommandRequest request;
  ASSIGN_OR_RETURN(request.name, StringField(object, "command"));
  if (const auto arguments = object.find("arguments"); arguments != object.end()) {
    RETURN_IF_ERROR(AppendValues(*arguments, request.arguments));
  }
  const auto flags = object.find("flags");
  if (flags == object.end()) return request;
  if (!flags->is_object()) return MakeError(kInvalidRequest, "'flags' must be an object");
  for (const auto& flag : flags->items()) {
    const nlohmann::json& value = flag.value();
    if (value.empty() || value == false) continue;
    std::vector<std::string>& values = request.flags[flag.key()];
    if (!value.is_boolean()) RETURN_IF_ERROR(AppendValues(value, values));
  }
  return request;
}

// The lines are not parsed again: the status of a large cluster is megabytes long.
absl::Status SendCommandOutput(const CommandOutput& output, Response& response) {
  const std::vector<absl::string_view> lines =
      absl::StrSplit(output.lines, '\n', absl::SkipEmpty());
  const std::string notes = DumpJson(std::string(absl::StripAsciiWhitespace(output.notes)));
  return SendJsonText(200,
                      absl::StrCat(R"({"output":[)", absl::StrJoin(lines, ","), R"(],"notes":)",
                                   notes, R"(,"failed":)", output.failed ? "true" : "false", "}"),
                      response);
}

absl::Status SendJson(const nlohmann::json& body, Response& response) {
  return SendJsonText(200, DumpJson(body), response);
}

S3Error SendJsonError(const absl::Status& status, Response& response) {
  S3Error error = admin::HttpErrorOf(status);
  if (!response.begun()) {
    const nlohmann::json body = {{"error", error.name},
                                 {"message", PrintableText(status.message())}};
    SendJsonText(error.http_status, DumpJson(body), response).IgnoreError();
  }
  return error;
}

}  // namespace ballast::s3::console

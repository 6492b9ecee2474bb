// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/error_response.h"

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "gateway/s3/api/sts.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/target.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/website_pages.h"

namespace ballast::s3 {

void SendError(const Request& request, const absl::Status& status, const std::string& request_id,
               ErrorFormat format, Response& response) {
  const absl::Status shown = ToS3(status);
  const S3Error error = ErrorOf(shown);
  // Without the query, which may hold a signature.
  const absl::string_view path = SplitTarget(request.target).path;
  // A client that goes away is not a failure of the store.
  // Nor is a refusal under load, which would flood the log.
  if (error.http_status >= 500 && !response.failed() && error.name != kSlowDown.name) {
    LogWarning("s3.failed",
               {{"method", request.method},
                {"target", path.substr(0, 200)},
                {"request_id", request_id},
                {"error", status.ToString(absl::StatusToStringMode::kWithNoExtraData)}});
  }
  if (response.begun()) return;
  if (error.http_status == kNotModified.http_status)
    return response.Send(error.http_status).IgnoreError();
  if (error.http_status == kServiceUnavailable.http_status) response.AddHeader("Retry-After", "1");
  const std::string message = PrintableText(shown.message());
  if (format == ErrorFormat::kWebsite) {
    response.AddHeader("Content-Type", "text/html; charset=utf-8");
    response.AddHeader("x-amz-error-code", error.name);
    return response.Send(error.http_status, WebsiteErrorPage(error, message, request_id))
        .IgnoreError();
  }
  response.AddHeader("Content-Type", "application/xml");
  if (format == ErrorFormat::kSts) {
    return response.Send(error.http_status, StsErrorDocument(error, message, request_id))
        .IgnoreError();
  }
  // MinIO's clients read these instead of the body that a response to HEAD lacks.
  if (request.method == "HEAD") {
    response.AddHeader("x-minio-error-code", error.name);
    response.AddHeader("x-minio-error-desc", absl::StrCat("\"", message, "\""));
  }
  pugi::xml_document document;
  const pugi::xml_node root = document.append_child("Error");
  AddText(root, "Code", error.name);
  AddText(root, "Message", message);
  for (const auto& [name, text] : ElementsOf(shown))
    AddText(root, name.c_str(), PrintableText(text));
  AddText(root, "Resource", PrintableText(path));
  AddText(root, "RequestId", request_id);
  response.Send(error.http_status, ToText(document)).IgnoreError();
}

}  // namespace ballast::s3

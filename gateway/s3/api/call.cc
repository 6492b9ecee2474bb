// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/call.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {

absl::StatusOr<std::string> ReadXml(Call& call, pugi::xml_document& document, const char* root) {
  ASSIGN_OR_RETURN(const auto payload, Payload::Open(call.request, call.caller));
  ASSIGN_OR_RETURN(std::string text, ReadAll(*payload, kXmlBytesMax));
  RETURN_IF_ERROR(ParseRoot(document, text, root).status());
  return text;
}

absl::Status CheckProtection(const Request& request) {
  for (const HeaderField& header : request.headers) {
    for (const char* name : {"x-amz-bucket-object-lock-enabled", "x-amz-object-lock-",
                             "x-amz-server-side-encryption"}) {
      if (absl::StartsWith(header.name, name) && !absl::EqualsIgnoreCase(header.value, "false")) {
        return MakeError(kNotImplemented, absl::StrCat("'", header.name, "' is not there"));
      }
    }
  }
  return absl::OkStatus();
}

absl::Status SendXml(Call& call, const std::string& text) {
  call.response.AddHeader("Content-Type", "application/xml");
  return call.response.Send(200, text);
}

}  // namespace ballast::s3

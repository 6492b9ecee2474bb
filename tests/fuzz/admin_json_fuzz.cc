// SPDX-License-Identifier: Apache-2.0
// A method's name and, on the following lines, any bytes as its request and as its response.
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/strings/str_split.h"
#include "admin/command_json.h"
#include "admin/message_json.h"
#include "common/base/check.h"

namespace ballast::admin {
namespace {

void Read(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(text, absl::MaxSplits('\n', 1));
  const absl::StatusOr<Method> method = Method::Named(parts.first);
  const absl::StatusOr<nlohmann::json> json = ParseJson(parts.second);
  if (!method.ok() || !json.ok()) return;

  const auto response = method->NewResponse();
  if (FromJson(*json, UnknownFields::kIgnore, *response).ok()) CommandJson(*response);

  const auto request = method->NewRequest();
  const absl::Status status = FromJson(*json, UnknownFields::kReject, *request);
  CHECK(ParseJson(RedactedText(*request)).ok());
  CHECK(status.ok() || absl::IsInvalidArgument(status));
  if (!status.ok()) return;
  CHECK(CheckKnownFields(*request).ok());
  const auto again = method->NewRequest();
  CHECK(FromJson(*ParseJson(JsonText(ToJson(*request))), UnknownFields::kReject, *again).ok());
  CHECK(again->SerializeAsString() == request->SerializeAsString());
}

}  // namespace
}  // namespace ballast::admin

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ballast::admin::Read({reinterpret_cast<const char*>(data), size});
  return 0;
}

// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/status_bridge.h"

#include <string>

#include "absl/strings/ascii.h"
#include "common/base/printable.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "protos/errors.pb.h"

namespace ballast {
namespace {

constexpr char kDetailUrl[] = "type.googleapis.com/ballast.v1.ErrorDetail";
constexpr size_t kMessageBytes = 1024;

// The text as it can travel: some HTTP/2 libraries drop a header that ends in a blank, and Protocol
// Buffers of most languages refuse a text that is no UTF-8, be it only for having been cut.
std::string MessageOf(const absl::Status& status) {
  std::string text =
      PrintableText(absl::StripAsciiWhitespace(status.message().substr(0, kMessageBytes)));
  if (text.size() > kMessageBytes) {
    text.resize(kMessageBytes);
    while (!text.empty() && !absl::ascii_isgraph(text.back())) {
      text.pop_back();  // half a character, or a blank
    }
  }
  return text;
}

}  // namespace

grpc::Status ToGrpc(const absl::Status& status) {
  if (status.ok()) {
    return grpc::Status::OK;
  }
  const auto code = static_cast<grpc::StatusCode>(status.code());
  const auto detail = DetailOf(status);
  std::string message = MessageOf(status);
  if (message.empty()) {
    message = detail.has_value() ? std::string(ReasonName(detail->reason()))
                                 : absl::StatusCodeToString(status.code());
  }
  if (!detail.has_value()) {
    return grpc::Status(code, message);
  }
  v1::StatusDetails details;
  details.set_code(static_cast<int>(status.code()));
  details.set_message(message);
  auto* packed = details.add_details();
  packed->set_type_url(kDetailUrl);
  packed->set_value(detail->SerializeAsString());
  return grpc::Status(code, message, details.SerializeAsString());
}

absl::Status FromGrpc(const grpc::Status& status) {
  if (status.ok()) {
    return absl::OkStatus();
  }
  v1::StatusDetails details;
  if (details.ParseFromString(status.error_details())) {
    for (const auto& packed : details.details()) {
      v1::ErrorDetail detail;
      if (packed.type_url() == kDetailUrl && detail.ParseFromString(packed.value()) &&
          CodeOf(detail.reason()) == static_cast<absl::StatusCode>(status.error_code())) {
        return MakeError(detail, status.error_message());
      }
    }
  }
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED && status.error_message().empty()) {
    return absl::UnimplementedError(
        "the server does not offer this call: it is still waiting for its peers (see its log), "
        "or is another kind of server");
  }
  absl::Status plain(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
  if (IsOutOfBuffers(plain)) {
    return absl::UnavailableError("the server has too many bytes in flight; retry later");
  }
  // A server that relays such a failure has added the advice already.
  if (absl::IsUnavailable(plain) && EndsAsUntrustedServer(plain)) {
    return absl::UnavailableError(
        status.error_message() +
        " (the credentials may be another cluster's, or from before a rotation of the keys)");
  }
  return plain;
}

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/peer.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/admin/message_json.h"
#include "gateway/replication/remote_bucket.h"

namespace ballast::admin::switchover {
namespace {

constexpr size_t kPeerLineBytesMax = MiB(32);
constexpr absl::Duration kStateSilenceMax = absl::Seconds(30);

absl::Status CannotSwitch() {
  return absl::UnimplementedError("it is not a Ballast, or runs a release that cannot switch");
}

// Returns whether it was the last line.
absl::StatusOr<bool> ReadPeerLine(const Method& method, absl::string_view line, Emit emit) {
  const nlohmann::json json = ParseJson(line).value_or(nullptr);
  api::Error error;
  if (json.contains("error") && FromJson(json["error"], UnknownFields::kIgnore, error).ok()) {
    const absl::Status status = FromError(error);
    return status.ok() || absl::IsUnimplemented(status) ? CannotSwitch() : status;
  }
  if (method.streams() && json.contains("done")) return true;
  const std::unique_ptr<Message> response = method.NewResponse();
  if (!json.contains(method.streams() ? "result"
                                      : std::string(response->GetDescriptor()->field(0)->name())) ||
      !FromJson(method.streams() ? json["result"] : json, UnknownFields::kIgnore, *response).ok()) {
    return CannotSwitch();
  }
  RETURN_IF_ERROR(emit(*response));
  return !method.streams();
}

}  // namespace

Peer::Peer(const s3::Destination& destination, const client::Cancellation& cancel)
    : store_(s3::StoreOptionsOf(destination), /*retries=*/0, cancel) {}

absl::StatusOr<api::SwitchState> Peer::State(bool brief) {
  api::GetSwitchStateRequest request;
  request.set_brief(brief);
  api::SwitchState state;
  RETURN_IF_ERROR(Invoke(request, [&state](const Message& response) {
    state.CopyFrom(response);
    return absl::OkStatus();
  }));
  return state;
}

absl::Status Peer::Run(const StepRequest& request, Report report) {
  return Invoke(request, [report](const Message& response) {
    return report(static_cast<const api::SwitchProgress&>(response));
  });
}

absl::Status Peer::Send(const api::ReceiveSettingsRequest& request) {
  return Invoke(request, [](const Message&) { return absl::OkStatus(); });
}

absl::Status Peer::Invoke(const Message& request, Emit emit) {
  const Method method = Method::Of(request);
  s3::importer::StoreRequest http;
  http.method = "POST";
  http.bucket = ".ballast";
  http.key = absl::StrCat(absl::StripPrefix(kHttpPrefix, "/.ballast/"), method.name());
  http.headers = {{"content-type", "application/json"}};
  http.document = JsonText(ToJson(request));
  if (!method.streams()) http.silence_max = kStateSilenceMax;
  ASSIGN_OR_RETURN(const std::unique_ptr<s3::importer::HttpResponse> reply, store_.Send(http));
  const std::string type = s3::importer::HeaderOf(reply->headers(), "content-type");
  if (type != "application/json" && type != "application/x-ndjson") {
    const absl::Status refusal = s3::importer::RefusalOf("it", reply->status(), "");
    return absl::IsUnavailable(refusal) ? refusal : CannotSwitch();
  }
  for (std::string text; text.size() <= kPeerLineBytesMax;) {
    ASSIGN_OR_RETURN(const absl::string_view piece, reply->Read());
    if (piece.empty()) break;
    absl::StrAppend(&text, piece);
    for (size_t end = text.find('\n'); end != std::string::npos; end = text.find('\n')) {
      ASSIGN_OR_RETURN(const bool last, ReadPeerLine(method, text.substr(0, end), emit));
      if (last) return absl::OkStatus();
      text.erase(0, end + 1);
    }
  }
  return absl::UnavailableError("its response is incomplete");
}

}  // namespace ballast::admin::switchover

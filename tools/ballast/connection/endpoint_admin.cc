// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/message_json.h"
#include "gateway/transfer/http_client.h"
#include "gateway/transfer/remote_store.h"
#include "protos/admin_cluster.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/connection/admin_clients.h"

namespace ballast::client {
namespace {

constexpr char kForeignPayload[] = "ballast/foreign-response";
constexpr size_t kResponseLineBytesMax = MiB(256);
constexpr absl::Duration kReconnectPause = absl::Milliseconds(250);
// A method that does not stream is silent until it has ended.
constexpr absl::Duration kMethodSilenceMax = absl::Minutes(30);

// The lines of a body.
class LineReader {
 public:
  explicit LineReader(s3::importer::HttpResponse& response) : response_(response) {}

  // UNAVAILABLE at the end.
  absl::StatusOr<std::string> Next() {
    for (size_t searched = 0; pending_.size() <= kResponseLineBytesMax;) {
      if (const size_t end = pending_.find('\n', searched); end != std::string::npos) {
        std::string line = pending_.substr(0, end);
        pending_.erase(0, end + 1);
        return line;
      }
      searched = pending_.size();
      ASSIGN_OR_RETURN(const absl::string_view bytes, response_.Read());
      if (bytes.empty()) return absl::UnavailableError("the endpoint's response ended early");
      absl::StrAppend(&pending_, bytes);
    }
    return absl::DataLossError("the endpoint's response is too large");
  }

 private:
  s3::importer::HttpResponse& response_;
  std::string pending_;
};

// None unless `line` has the field "error".
std::optional<absl::Status> ErrorIn(const nlohmann::json& line) {
  api::Error error;
  if (!line.is_object() || !line.contains("error") ||
      !admin::FromJson(line["error"], admin::UnknownFields::kIgnore, error).ok())
    return std::nullopt;
  return admin::FromError(error);
}

s3::importer::StoreOptions WithProbe(s3::importer::StoreOptions options) {
  options.probe_url = absl::StrCat(absl::StripSuffix(options.url, "/"), "/minio/health/live");
  return options;
}

class EndpointAdmin final : public AdminClient {
 public:
  EndpointAdmin(Command& command, absl::Duration patience)
      : command_(command),
        patience_(patience),
        store_(WithProbe(*command.endpoint), /*retries=*/0, command.cancel) {}

  absl::Status Invoke(const admin::Message& request, admin::Emit emit) override {
    const admin::Method method = admin::Method::Of(request);
    RETURN_IF_ERROR(admin::CheckUtf8Fields(request, /*also_bytes=*/true));
    s3::importer::StoreRequest http;
    http.method = "POST";
    http.bucket = ".ballast";
    http.key = absl::StrCat(absl::StripPrefix(admin::kHttpPrefix, "/.ballast/"), method.name());
    http.headers = {
        {"content-type", "application/json"},
        {"user-agent", "ballast"},
        {admin::kTimeoutHeader, absl::StrCat(absl::ToInt64Milliseconds(command_.options.timeout))}};
    http.document = admin::JsonText(admin::ToJson(request));
    http.at_most_once = !method.repeatable();
    http.silence_max = kMethodSilenceMax;
    for (SteadyTime deadline = RealClock().SteadyNow() + patience_;;) {
      Stage progress;
      absl::Status status = Try(method, http, progress, emit);
      if (progress.definite || !absl::IsUnavailable(status)) return status;
      if (progress.sent && !MayRepeat(method, progress.responded)) return LostCall(method, status);
      if (progress.responded) deadline = RealClock().SteadyNow() + patience_;
      if (RealClock().SteadyNow() >= deadline || command_.cancel.WaitFor(kReconnectPause))
        return status;
    }
  }

 private:
  struct Stage {
    bool sent = false;       // the server may have received the request
    bool responded = false;  // with a message of a stream
    bool definite = false;   // the status is the method's, or that of `emit`
  };

  absl::Status Foreign(int http_status) const {
    const std::string text =
        absl::StrCat(command_.endpoint->url, " responds with HTTP ", http_status);
    absl::Status status =
        http_status >= 500 && http_status != 501
            ? absl::UnavailableError(text + "; the store may be starting")
            : absl::FailedPreconditionError(text + ": it is not the S3 port of Ballast");
    status.SetPayload(kForeignPayload, absl::Cord());
    return status;
  }

  absl::Status Try(const admin::Method& method, const s3::importer::StoreRequest& http,
                   Stage& progress, admin::Emit emit) {
    const auto response = store_.Send(http);
    progress.sent = !s3::importer::WasNotSent(response.status());
    RETURN_IF_ERROR(response.status());
    const std::string type = s3::importer::HeaderOf((*response)->headers(), "content-type");
    if (type != "application/json" && type != "application/x-ndjson")
      return Foreign((*response)->status());
    for (LineReader lines(**response);;) {
      ASSIGN_OR_RETURN(const std::string text, lines.Next());
      const absl::StatusOr<nlohmann::json> line = admin::ParseJson(text);
      if (!line.ok() || !line->is_object()) return Foreign((*response)->status());
      const bool enveloped = method.streams() || (*response)->status() != 200;
      progress.definite = true;
      if (const auto error = enveloped ? ErrorIn(*line) : std::nullopt) return *error;
      if (enveloped && line->contains("done")) return absl::OkStatus();
      if (enveloped && !line->contains("result")) return Foreign((*response)->status());
      const std::unique_ptr<admin::Message> message = method.NewResponse();
      RETURN_IF_ERROR(admin::FromJson(enveloped ? (*line)["result"] : *line,
                                      admin::UnknownFields::kIgnore, *message));
      RETURN_IF_ERROR(emit(*message));
      if (!method.streams()) return absl::OkStatus();
      progress = {.sent = true, .responded = true};
    }
  }

  Command& command_;
  const absl::Duration patience_;
  s3::importer::RemoteStore store_;
};

}  // namespace

std::shared_ptr<AdminClient> MakeEndpointAdmin(Command& command, absl::Duration patience) {
  return std::make_shared<EndpointAdmin>(command, patience);
}

bool IsForeignResponse(const absl::Status& status) {
  return status.GetPayload(kForeignPayload).has_value();
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/connection/admin_clients.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/contract.h"
#include "admin/message_json.h"
#include "admin/methods/call.h"
#include "catalog/protocol/url.h"
#include "client/credentials.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_options.pb.h"
#include "protos/admin_service.pb.h"
#include "protos/errors.pb.h"
#include "replication/transfer/http_client.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
// For a server that is starting or busy.
constexpr absl::Duration kServerAllowance = absl::Seconds(3);
constexpr absl::Duration kProbePause = absl::Milliseconds(100);

// Whether a call that lost its connection may be made again. `responded`: its stream had begun.
bool MayRepeat(const admin::Method& method, bool responded) {
  return method.repeatable() &&
         (!responded || absl::StartsWith(method.name(), "Watch") || method.name() == "Backup");
}

// The error for one that may not.
absl::Status LostCall(const admin::Method& method, const absl::Status& status) {
  return method.audited() ? absl::UnavailableError(absl::StrCat(
                                "the change may or may not have been made: ", status.message()))
                          : status;
}

bool IsDescribe(const admin::Message& request) {
  return request.GetDescriptor() == api::DescribeRequest::descriptor();
}

// A server keeps the audit log, and only it has the store's key file and knows its endpoint.
bool PrefersServer(const admin::Message& request) {
  if (IsDescribe(request)) return true;
  if (request.GetDescriptor() == api::GetEncryptionRequest::descriptor()) {
    return !static_cast<const api::GetEncryptionRequest&>(request).has_key_file();
  }
  return admin::Method::Of(request).audited();
}

class ClusterAdmin final : public AdminClient {
 public:
  ClusterAdmin(Command& command, absl::Duration patience)
      : command_(command),
        patience_(patience),
        cluster_id_(command.client->cluster().cluster_id()) {}

  absl::Status Invoke(const admin::Message& request, admin::Emit emit) override {
    const admin::Method method = admin::Method::Of(request);
    if (!PrefersServer(request)) return RunHere(request, emit);
    const SteadyTime deadline = RealClock().SteadyNow() + command_.options.timeout;
    while (true) {
      const std::shared_ptr<grpc::Channel> server = FindServer(request);
      if (server == nullptr) return RunHere(request, emit);
      RETURN_IF_ERROR(admin::CheckUtf8Fields(request, /*also_bytes=*/false));
      const Attempt attempt = Send(*server, request, command_.options.timeout, emit);
      if (!attempt.served && absl::IsUnimplemented(attempt.status)) return RunHere(request, emit);
      if (attempt.served || command_.cancel.cancelled() || !IsRetryable(attempt.status))
        return attempt.status;
      // A refusal with a reason comes before the method.
      if (ReasonOf(attempt.status) == v1::REASON_UNSPECIFIED &&
          !MayRepeat(method, attempt.responded))
        return LostCall(method, attempt.status);
      if (RealClock().SteadyNow() >= deadline || command_.cancel.WaitFor(kProbePause))
        return LostCall(method, attempt.status);
    }
  }

 private:
  struct Attempt {
    absl::Status status;
    bool served = false;  // `status` is not one of the transport
    bool responded = false;
  };

  absl::Status RunHere(const admin::Message& request, admin::Emit emit) {
    admin::Call call{*command_.client, command_.cancel, command_.options.timeout,
                     command_.options.cluster};
    call.obtain_credentials = [this] {
      return GetProcessSecurity().dials_tls
                 ? absl::OkStatus()
                 : UseLocalCredentials(command_.options.cluster, cluster_id_);
    };
    return admin::RunMethod(call, request, emit);
  }

  // In plain text, a master key must not leave this machine.
  static bool MustStayOnMachine(const admin::Message& request) {
    return request.GetDescriptor() == api::RotateEncryptionRequest::descriptor() &&
           static_cast<const api::RotateEncryptionRequest&>(request).has_key_file() &&
           !GetProcessSecurity().dials_tls;
  }

  // Null if no server that may have the request offers the service.
  std::shared_ptr<grpc::Channel> FindServer(const admin::Message& request) {
    const bool local = admin::Method::Of(request).access().role() == api::Access::ROLE_LOCAL_USER;
    std::vector<std::string> addresses = command_.options.cluster;
    if (local) {
      addresses.erase(addresses.begin(), absl::c_find_if(addresses, [](const std::string& address) {
                        return IsOwnHost(address);
                      }));
      addresses.resize(std::min<size_t>(addresses.size(), 1));
    } else {
      absl::c_copy(command_.client->cluster().controllers(), std::back_inserter(addresses));
    }
    const SteadyTime deadline = RealClock().SteadyNow() + kServerAllowance;
    bool offered = false;  // a server has the service, or is connected and too busy to say
    do {
      for (const std::string& address : addresses) {
        std::shared_ptr<grpc::Channel> channel =
            local ? MakeLocalChannel(address) : MakeChannel(address);
        const absl::Status probe =
            Send(*channel, api::DescribeRequest(), absl::ZeroDuration(), [](const admin::Message&) {
              return absl::OkStatus();
            }).status;
        if (probe.ok() && (!MustStayOnMachine(request) || IsOwnHost(address))) return channel;
        if (!probe.ok() && !IsRetryable(probe) && !absl::IsResourceExhausted(probe)) return nullptr;
        offered |= channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
      }
    } while (offered && RealClock().SteadyNow() < deadline &&
             !command_.cancel.WaitFor(kProbePause));
    if (offered && admin::Method::Of(request).audited()) {
      Note(
          "warning: no server can take this change now, so it is made from here, and no audit log "
          "has it");
    }
    return nullptr;
  }

  // `timeout` is for how long the server may retry.
  Attempt Send(grpc::Channel& channel, const admin::Message& request, absl::Duration timeout,
               admin::Emit emit) {
    using google::protobuf::MessageLite;
    const admin::Method method = admin::Method::Of(request);
    grpc::ClientContext context;
    // Like the subcommand, a method may work for longer than it retries; the channel notices a dead server.
    PrepareContext(context, cluster_id_,
                   IsDescribe(request) ? kProbeTimeout : absl::InfiniteDuration());
    context.AddMetadata(admin::kTimeoutHeader, absl::StrCat(absl::ToInt64Milliseconds(timeout)));
    context.AddMetadata(admin::kControllerTimeoutHeader,
                        absl::StrCat(absl::ToInt64Milliseconds(patience_)));
    const Cancellation::Hook hook(&command_.cancel, [&context] { context.TryCancel(); });
    const std::string path =
        absl::StrCat("/", admin::Method::Service().full_name(), "/", method.name());
    const std::unique_ptr<grpc::ClientReader<MessageLite>> reader(
        grpc::internal::ClientReaderFactory<MessageLite>::Create(
            &channel,
            grpc::internal::RpcMethod(path.c_str(), grpc::internal::RpcMethod::SERVER_STREAMING),
            &context, static_cast<const MessageLite&>(request)));
    Attempt attempt;
    const std::unique_ptr<admin::Message> response = method.NewResponse();
    while (attempt.status.ok() && reader->Read(response.get())) {
      attempt.responded = true;
      attempt.status = emit(*response);
    }
    attempt.served = !attempt.status.ok();
    if (attempt.served) context.TryCancel();
    const absl::Status finished = FromGrpc(reader->Finish());
    // The one response of a method is sent only after its success.
    if (!attempt.served && (method.streams() || !attempt.responded)) attempt.status = finished;
    attempt.served |=
        attempt.status.ok() || context.GetServerTrailingMetadata().count(admin::kServedTrailer) > 0;
    return attempt;
  }

  Command& command_;
  const absl::Duration patience_;
  const std::string cluster_id_;
};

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

using ProfileSettings = std::map<std::string, std::string>;

std::string FirstNonEmpty(std::initializer_list<std::string> texts) {
  for (const std::string& text : texts) {
    if (!text.empty()) return text;
  }
  return "";
}

// The settings of one profile in a file of the AWS tools; none if the file has no such section.
std::optional<ProfileSettings> ParseProfile(absl::string_view text, const std::string& profile) {
  std::optional<ProfileSettings> settings;
  bool inside = false;
  std::string parent;  // a name without a value, to which the indented lines below it belong
  for (const absl::string_view raw : absl::StrSplit(text, '\n')) {
    absl::string_view line = absl::StripAsciiWhitespace(raw);
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    if (absl::ConsumePrefix(&line, "[")) {
      const absl::string_view section = absl::StripAsciiWhitespace(line.substr(0, line.find(']')));
      inside = absl::StripAsciiWhitespace(absl::StripPrefix(section, "profile ")) == profile;
      if (inside && !settings.has_value()) settings.emplace();
      parent.clear();
    } else if (inside) {
      const std::pair<absl::string_view, absl::string_view> parts =
          absl::StrSplit(line, absl::MaxSplits('=', 1));
      const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(parts.first));
      const absl::string_view value = absl::StripAsciiWhitespace(parts.second);
      if (!absl::ascii_isblank(raw.front())) parent = value.empty() ? name : "";
      if (!value.empty() && (parent.empty() || parent == "s3"))
        (*settings)[name] = std::string(value);
    }
  }
  return settings;
}

// The file of credentials overrides that of the configuration.
absl::StatusOr<ProfileSettings> ReadProfile(const std::string& name, bool required,
                                            const Variables& variables) {
  const std::string home = variables("HOME");
  const std::string credentials =
      FirstNonEmpty({variables("AWS_SHARED_CREDENTIALS_FILE"), home + "/.aws/credentials"});
  const std::string config = FirstNonEmpty({variables("AWS_CONFIG_FILE"), home + "/.aws/config"});
  std::optional<ProfileSettings> all;
  for (const std::string& path : {credentials, config}) {
    if (::access(path.c_str(), F_OK) != 0) continue;
    const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
    if (!text.ok())
      return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
    if (std::optional<ProfileSettings> found = ParseProfile(*text, name))
      (all.has_value() ? *all : all.emplace()).merge(*found);
  }
  if (!all.has_value() && required) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no profile '", name, "' in ", config, " or ", credentials));
  }
  return all.value_or(ProfileSettings());
}

}  // namespace

std::shared_ptr<AdminClient> MakeClusterAdmin(Command& command, absl::Duration patience) {
  return std::make_shared<ClusterAdmin>(command, patience);
}

std::shared_ptr<AdminClient> MakeEndpointAdmin(Command& command, absl::Duration patience) {
  return std::make_shared<EndpointAdmin>(command, patience);
}

bool IsForeignResponse(const absl::Status& status) {
  return status.GetPayload(kForeignPayload).has_value();
}

bool IsLoopbackUrl(absl::string_view url) {
  const std::optional<s3::Url> parsed = s3::Url::Parse(url);
  return parsed.has_value() && parsed->IsLoopback();
}

absl::StatusOr<s3::importer::StoreOptions> FindEndpoint(const CliOptions& options,
                                                        const Variables& variables) {
  const bool named = !options.profile.empty();
  const std::string name = FirstNonEmpty({options.profile, variables("AWS_PROFILE"), "default"});
  ASSIGN_OR_RETURN(ProfileSettings profile, ReadProfile(name, name != "default", variables));
  const auto choose = [&](const std::string& of_variables, const char* setting) {
    return named ? FirstNonEmpty({profile[setting], of_variables})
                 : FirstNonEmpty({of_variables, profile[setting]});
  };
  s3::importer::StoreOptions store;
  store.name = "endpoint";
  store.url = FirstNonEmpty(
      {options.endpoint,
       choose(FirstNonEmpty({variables("AWS_ENDPOINT_URL_S3"), variables("AWS_ENDPOINT_URL")}),
              "endpoint_url")});
  store.region = FirstNonEmpty(
      {choose(FirstNonEmpty({variables("AWS_REGION"), variables("AWS_DEFAULT_REGION")}), "region"),
       store.region});
  store.ca_file =
      FirstNonEmpty({options.endpoint_ca, choose(variables("AWS_CA_BUNDLE"), "ca_bundle")});
  if (absl::StartsWith(store.ca_file, "~/")) store.ca_file.replace(0, 1, variables("HOME"));
  if (!store.ca_file.empty() && absl::StartsWith(store.url, "https://") &&
      ::access(store.ca_file.c_str(), R_OK) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read the certificate authority ", store.ca_file));
  }
  // The parts of a key never come from two places.
  const bool of_profile = named || variables("AWS_ACCESS_KEY_ID").empty();
  store.key_id = of_profile ? profile["aws_access_key_id"] : variables("AWS_ACCESS_KEY_ID");
  store.secret = of_profile ? profile["aws_secret_access_key"] : variables("AWS_SECRET_ACCESS_KEY");
  store.session_token = of_profile ? profile["aws_session_token"] : variables("AWS_SESSION_TOKEN");
  if (store.url.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the profile '", name, "' has no endpoint_url; add one, or give --endpoint"));
  }
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("the endpoint", store.url));
  store.use_proxy = !IsLoopbackUrl(store.url);
  if (store.key_id.empty() || store.secret.empty()) {
    return absl::InvalidArgumentError(
        named ? absl::StrCat("the profile '", name,
                             "' needs aws_access_key_id and aws_secret_access_key")
              : "the endpoint needs an access key: set AWS_ACCESS_KEY_ID and "
                "AWS_SECRET_ACCESS_KEY, or give --profile");
  }
  return store;
}

}  // namespace ballast::client

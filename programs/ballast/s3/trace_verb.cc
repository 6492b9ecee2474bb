// SPDX-License-Identifier: Apache-2.0
// The subcommand `trace`.
#include <atomic>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/server/own_address.h"
#include "common/types/cluster/nodes.h"
#include "programs/ballast/cli_options.h"
#include "programs/ballast/s3/own_endpoint.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/cluster_service.pb.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/remote_store.h"
#include "s3/observe/tracer.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kSessionLifetime = absl::Hours(7 * 24);
constexpr absl::Duration kReconnectInterval = absl::Seconds(1);
constexpr size_t kLineBytesMax = KiB(256);
constexpr uint32_t kPortMax = 65535;

struct TraceArguments {
  std::vector<std::string> urls;
  uint32_t s3_port = 0;          // 0: that of the server that responds
  importer::StoreOptions store;  // without a URL
  std::string bucket;
  std::string prefix;
  bool errors = false;
  absl::Duration slower_than;
};

absl::Status CheckTrace(const TraceArguments& arguments, client::CliOptions& cli) {
  for (const std::string& url : arguments.urls) {
    RETURN_IF_ERROR(importer::CheckStoreUrl("URL", url));
  }
  if (arguments.s3_port > kPortMax) {
    return client::Misuse("--s3-port must be 1 to 65535");
  }
  if (arguments.store.key_id.empty() != arguments.store.secret.empty()) {
    return client::Misuse("--access-key and --secret-key must be given together");
  }
  cli.offline = !arguments.store.key_id.empty() && !arguments.urls.empty();
  return absl::OkStatus();
}

// The cluster knows the hosts of its nodes. They are taken to have the scheme and the port of the one
// that responds.
absl::StatusOr<std::set<std::string>> FindEndpoints(client::Command& command,
                                                    TraceArguments& arguments) {
  std::set<std::string> urls;
  for (const std::string& url : arguments.urls) urls.emplace(absl::StripSuffix(url, "/"));
  if (!urls.empty()) return urls;
  ASSIGN_OR_RETURN(const auto server, command.Call<api::DescribeResponse>(api::DescribeRequest()));
  if (arguments.store.ca_file.empty()) arguments.store.certificates = server.https_authority();
  const std::string own = server.has_s3_url() ? server.s3_url() : "http://:9000";
  const std::string port =
      arguments.s3_port == 0 ? own.substr(own.rfind(':') + 1) : absl::StrCat(arguments.s3_port);
  const auto add_host_of = [&](const std::string& address) {
    urls.insert(
        absl::StrCat(own.substr(0, own.find(':')), "://", HostOfAddress(address), ":", port));
  };
  ASSIGN_OR_RETURN(const auto cluster, command.client->controller().Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest()));
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED) add_host_of(node.address());
  }
  if (urls.size() < 2 && server.has_s3_url() && IsOwnHost(command.options.cluster.front()))
    return std::set{own.substr(0, own.rfind(':') + 1) + port};  // a certificate may need this name
  if (urls.empty()) add_host_of(command.options.cluster.front());
  return urls;
}

// Follows several endpoints, each on its own thread, and reconnects to those that go away. Ends
// when it is interrupted, when none can be reached at the start, or at the first permanent error.
class Trace {
 public:
  Trace(client::Command& command, const TraceArguments& arguments, std::set<std::string> urls)
      : command_(command), arguments_(arguments), urls_(std::move(urls)) {}

  absl::Status Run() {
    const client::Cancellation::Hook hook(&command_.cancel, [this] { done_.Cancel(); });
    std::vector<std::thread> threads;
    threads.reserve(urls_.size());
    for (const std::string& url : urls_) threads.emplace_back([this, &url] { Follow(url); });
    for (std::thread& thread : threads) thread.join();
    const absl::MutexLock lock(&mu_);
    return result_;
  }

 private:
  importer::StoreRequest StreamRequest() const {
    importer::StoreRequest request;
    request.bucket = ".ballast";
    request.key = "trace";
    request.headers["user-agent"] = "ballast-trace";
    request.query = {{"bucket", arguments_.bucket},
                     {"prefix", arguments_.prefix},
                     {"errors", arguments_.errors ? "true" : "false"},
                     {"slower-than", absl::FormatDuration(arguments_.slower_than)}};
    return request;
  }

  void Follow(const std::string& url) {
    importer::StoreOptions options = arguments_.store;
    options.url = url;
    importer::RemoteStore store(options, /*retries=*/0, done_);
    for (bool first = true; first || !done_.WaitFor(kReconnectInterval); first = false) {
      const auto response = store.Open(StreamRequest());
      if (response.ok() && !command_.options.quiet) client::Note("tracing " + url);
      const absl::Status status = response.ok() ? PrintStream(url, **response) : response.status();
      if (done_.cancelled()) return;
      const std::string problem =
          absl::StrCat(url, ": ", absl::StripPrefix(status.message(), options.name + ": "));
      if (!absl::IsUnavailable(status)) return Finish(absl::Status(status.code(), problem));
      if (first && !response.ok() && ++unreachable_ == urls_.size()) {
        return Finish(absl::UnavailableError(
            arguments_.urls.empty() ? problem + "; give the URL of the S3 endpoint" : problem));
      }
      if (first || response.ok()) client::Note(problem + "; reconnecting");
    }
  }

  // Never returns OK.
  absl::Status PrintStream(const std::string& url, importer::HttpResponse& response) {
    const TraceOutputOptions options{url, command_.options.json, urls_.size() > 1};
    for (std::string pending; pending.size() <= kLineBytesMax;) {
      const absl::StatusOr<absl::string_view> bytes = response.Read();
      if (!bytes.ok() || bytes->empty()) return absl::UnavailableError("the stream ended");
      absl::StrAppend(&pending, *bytes);
      std::string output;
      size_t begin = 0;
      for (size_t end = 0; (end = pending.find('\n', begin)) != pending.npos; begin = end + 1) {
        ASSIGN_OR_RETURN(const std::string text,
                         FormatTraceLine(pending.substr(begin, end - begin), options));
        output += text;
      }
      pending.erase(0, begin);
      if (const absl::Status printed = Print(output); !printed.ok()) {
        Finish(printed);
        return printed;
      }
    }
    return absl::InvalidArgumentError("the response is not a trace");
  }

  absl::Status Print(absl::string_view lines) {
    const absl::MutexLock lock(&output_mu_);
    return client::PrintBytes(lines);
  }

  void Finish(const absl::Status& status) {
    done_.Cancel();
    const absl::MutexLock lock(&mu_);
    result_.Update(status);
  }

  client::Command& command_;
  const TraceArguments& arguments_;
  const std::set<std::string> urls_;
  client::Cancellation done_;
  std::atomic<size_t> unreachable_ = 0;  // at their first attempt
  absl::Mutex output_mu_;                // keeps the lines of two endpoints apart
  absl::Mutex mu_;
  absl::Status result_ ABSL_GUARDED_BY(mu_);
};

absl::Status RunTrace(client::Command& command, TraceArguments arguments) {
  if (arguments.store.ca_file.empty()) arguments.store.ca_file = command.options.endpoint_ca;
  if (command.endpoint != nullptr) {
    if (arguments.urls.empty()) arguments.urls = {command.endpoint->url};
    if (arguments.store.key_id.empty()) {
      const std::string ca_file = arguments.store.ca_file;
      arguments.store = *command.endpoint;
      if (!ca_file.empty()) arguments.store.ca_file = ca_file;
    }
  }
  ASSIGN_OR_RETURN(std::set<std::string> urls, FindEndpoints(command, arguments));
  if (arguments.store.key_id.empty()) {
    RETURN_IF_ERROR(StartSession(*command.client, kSessionLifetime, arguments.store));
  }
  return Trace(command, arguments, std::move(urls)).Run();
}

}  // namespace

void AddTraceVerb(client::Verbs& verbs) {
  const auto arguments = std::make_shared<TraceArguments>();
  arguments->store.name = "endpoint";
  verbs
      .Add("trace", "Show S3 and console requests as they finish, until Ctrl-C", arguments,
           RunTrace,
           [arguments, &cli = verbs.options](const Given&) { return CheckTrace(*arguments, cli); })
      .Positionals("URL", &arguments->urls,
                   "S3 endpoints to follow (default: --endpoint, or every machine of the cluster)",
                   /*required=*/false)
      .String("--bucket", &arguments->bucket, "Only requests for this bucket")
      .Environment("")
      .String("--prefix", &arguments->prefix, "Only requests for keys with this prefix")
      .Environment("")
      .Bool("--errors", &arguments->errors, "Only requests that failed")
      .Environment("")
      .Duration("--slower-than", &arguments->slower_than,
                "Only requests that took at least this long")
      .Environment("")
      .Uint("--s3-port", &arguments->s3_port,
            "S3 port of the machines, if no URL is given; 0: that of this machine")
      .String("--access-key", &arguments->store.key_id,
              "Unrestricted key of the store's account (default: temporary credentials, obtained "
              "through --cluster)")
      .Secret("--secret-key", &arguments->store.secret, "Secret of that key; prefer the variable")
      .String("--endpoint-ca", &arguments->store.ca_file,
              "PEM file of the authority that signed the endpoints' certificates (default: the "
              "system's authorities)")
      .Footer("Example: ballast trace --bucket photos --slower-than 200ms");
}

}  // namespace ballast::s3

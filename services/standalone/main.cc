// SPDX-License-Identifier: Apache-2.0
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/access_keys.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/cli/stop_signal.h"
#include "common/env/file_system.h"
#include "common/rpc/bulk_channel.h"
#include "gateway/s3/endpoint.h"
#include "services/standalone/options.h"
#include "services/standalone/store.h"

// Read by jemalloc: threads keep the buffers of objects of a block or two.
const char* malloc_conf = "tcache_max:131072";

namespace ballast::standalone {
namespace {

constexpr absl::Duration kStopGrace = absl::Seconds(2);

// The one that is made if there is none.
absl::StatusOr<std::optional<client::AccessKey>> MakeFirstKey(client::Client& client,
                                                              const client::AccessKey& wanted) {
  client::AccessKeys keys(client);
  ASSIGN_OR_RETURN(const auto there, keys.List());
  if (!there.empty()) {
    return std::nullopt;
  }
  return keys.Create(wanted);
}

std::string Counted(size_t count, absl::string_view what, absl::string_view whats) {
  return absl::StrCat(count, " ", count == 1 ? what : whats);
}

std::string Greeting(const Store& store, const std::string& url,
                     const std::optional<client::AccessKey>& key) {
  std::string text = absl::StrCat("S3 endpoint  ", url, "\n");
  if (key.has_value()) {
    absl::StrAppend(&text, "access key   ", key->id, "\nsecret key   ", key->secret,
                    "  (shown this once)\n");
  }
  absl::StrAppend(&text, "data         ", Counted(store.replicas(), "copy", "copies"),
                  " of each object, on ", Counted(store.disks(), "disk", "disks"),
                  store.replicas() == 1 ? ": what a disk holds is lost with it" : "", "\n\n");
  const std::string cluster = absl::StrJoin(store.controllers(), ",");
  absl::StrAppend(
      &text, key.has_value() ? "Give these to any S3 client. " : "",
      "'ballast key create' makes more access keys, 'ballast status' says how it is",
      cluster == "127.0.0.1:7400" ? "" : absl::StrCat(", with BALLAST_CLUSTER=", cluster), ".\n");
  return text;
}

absl::StatusOr<int> Run(const Options& options) {
  ASSIGN_OR_RETURN(const s3::EndpointOptions s3, options.s3.ToOptions());
  ASSIGN_OR_RETURN(const std::unique_ptr<Store> store,
                   Store::Start(PosixFileSystem(), options.store, [](const absl::Status& status) {
                     LogError("ballastd.failed", {{"error", status.message()}});
                     RequestStop(1);
                   }));
  ASSIGN_OR_RETURN(const std::unique_ptr<s3::Endpoint> endpoint,
                   s3::Endpoint::Start(s3, store->client()));
  ASSIGN_OR_RETURN(const auto key, MakeFirstKey(store->client(), options.first_key));
  std::cout << Greeting(*store, options.s3.Url(endpoint->port()), key) << std::flush;
  const int exit_code = WaitForStop();
  endpoint->Stop(kStopGrace);
  return exit_code;
}

}  // namespace
}  // namespace ballast::standalone

int main(int argc, char** argv) {
  const ballast::standalone::Options options = ballast::standalone::ParseOptionsOrExit(argc, argv);
  ballast::SetLogLevel(options.verbose ? ballast::LogLevel::kInfo : ballast::LogLevel::kWarning);
  ballast::BlockStopSignals();
  ballast::AllowManyDescriptors();
  ballast::TuneBulkMemory();
  const absl::StatusOr<int> ended = ballast::standalone::Run(options);
  if (ended.ok()) {
    return *ended;
  }
  std::cerr << "ballastd: " << ballast::PrintableText(ended.status().message()) << "\n";
  return absl::IsInvalidArgument(ended.status()) ? 2 : 1;
}

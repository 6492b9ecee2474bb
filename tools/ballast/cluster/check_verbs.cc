// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/admin/findings.h"
#include "client/admin/server_names.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "protos/admin_cluster.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/check_text.h"
#include "tools/ballast/output/group_text.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

// fsck, explain.

namespace ballast::client {
namespace {

std::string FsckProgressText(uint64_t looked_at, uint64_t total, uint64_t bytes_read) {
  constexpr uint64_t kWidth = 30;
  const uint64_t done = total == 0 ? kWidth : std::min(kWidth, looked_at * kWidth / total);
  return absl::StrCat("[", std::string(done, '#'), std::string(kWidth - done, '.'), "] ", looked_at,
                      " of ", total, " chunks, ", FormatBytes(bytes_read), " read");
}

absl::Status RunPurge(Command& command, const v1::Registry& registry) {
  api::PurgeQuarantinedRequest request;
  request.set_chunk(command.options.purge);
  RETURN_IF_ERROR(
      command.Call<api::PurgeQuarantinedResponse>(WithServers(command, registry, request))
          .status());
  return PrintEither(
      command, "{}",
      request.chunk() == "all" ? "no quarantined replicas remain\n" : "ordered to be deleted\n");
}

absl::Status RunFsck(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  if (!command.options.purge.empty()) return RunPurge(command, registry);
  const ServerNames names = NamesOf(registry);
  uint64_t findings = 0;
  uint64_t examined = 0;
  uint64_t replicas_read = 0;
  uint64_t bytes_read = 0;
  const bool shows_progress = command.options.deep && command.notes_wanted();
  api::FsckRequest request;
  request.set_deep(command.options.deep);
  RETURN_IF_ERROR(command.Follow<v1::FsckResponse>(request, [&](const v1::FsckResponse& page) {
    examined += page.chunks_examined();
    replicas_read += page.replicas_read();
    bytes_read += page.bytes_read();
    if (shows_progress) std::fputs("\r\033[K", stderr);
    for (const v1::FsckResponse::Finding& finding : page.findings()) {
      ++findings;
      RETURN_IF_ERROR(PrintEither(command, finding, FsckFindingText(finding, names)));
    }
    if (shows_progress && page.more())
      std::fputs(FsckProgressText(examined, page.chunks_total(), bytes_read).c_str(), stderr);
    return absl::OkStatus();
  }));
  command.failed |= findings > 0;
  if (command.options.json) {
    return absl::OkStatus();
  }
  return Print(absl::StrCat(
      Quantity(examined, "chunk", "chunks"), ", ",
      command.options.deep
          ? absl::StrCat(replicas_read, " copies read (", FormatBytes(bytes_read), "), ")
          : std::string(),
      findings == 0 ? std::string("nothing wrong") : Quantity(findings, "finding", "findings"),
      "\n"));
}

absl::Status RunExplain(Command& command) {
  if (!command.options.shards.empty()) {
    api::ExplainShardRequest request;
    request.set_shard(command.options.shards[0]);
    ASSIGN_OR_RETURN(const auto shard, command.Call<v1::ShardExplanation>(request));
    return PrintEither(command, shard, ShardText(shard));
  }
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  api::ExplainRequest request;
  request.set_subject(command.options.key);
  ASSIGN_OR_RETURN(const auto explanation, command.Call<v1::ExplainResponse>(request));
  return PrintEither(command, explanation, ExplanationText(explanation, NamesOf(registry)));
}

}  // namespace

void AddCheckVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("fsck", "Check all chunks for problems", RunFsck)
      .Bool("--deep", &options.deep, "Read and verify every copy on disk now")
      .String("--purge", &options.purge,
              "Delete this quarantined chunk (16 hexadecimal digits) from --server; 'all' deletes "
              "every quarantined chunk, and what crashes left of unfinished writes")
      .Environment("")
      .Texts("--server", &options.servers, "Server to purge the chunk from")
      .Environment("")
      .Footer("Example: ballast fsck --purge 0003000000000012 --server 10.0.0.5:7600");
  const auto shard = std::make_shared<FlagText>();
  verbs
      .Add("explain", "Explain the state of an object, chunk, chunk server or shard", RunExplain,
           [&options, shard](const std::set<std::string>&) -> absl::Status {
             if (shard->has_value() != options.key.empty()) {
               return Misuse("explain takes either WHAT or --shard");
             }
             if (shard->has_value()) {
               ASSIGN_OR_RETURN(const uint64_t number, ParseCount("--shard", **shard));
               options.shards = {static_cast<uint32_t>(std::min<uint64_t>(number, kShardsMax))};
             }
             return absl::OkStatus();
           })
      .Positional("WHAT", &options.key,
                  "Object key, chunk handle (16 hexadecimal digits) or server", false)
      .String("--shard", shard.get(), "Shard number to explain instead of WHAT")
      .Footer("Example: ballast explain films/film.mkv");
}

}  // namespace ballast::client

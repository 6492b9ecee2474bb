// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/admin/findings.h"
#include "client/cli/check_text.h"
#include "client/cli/command.h"
#include "client/cli/group_text.h"
#include "client/cli/json_output.h"
#include "client/cli/purge_all.h"
#include "client/cli/server_lookup.h"
#include "client/cli/server_names.h"
#include "client/cli/text_output.h"
#include "client/cli/verbs.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/ids.h"
#include "common/types/limits.h"

// fsck, explain.

namespace ballast::client {
namespace {

constexpr size_t kHandleDigits = 16;
// Of each question about a shard: a group that is down must not hide what the others know.
constexpr absl::Duration kShardWait = absl::Seconds(3);

std::string FsckProgressText(uint64_t looked_at, uint64_t total, uint64_t bytes_read) {
  constexpr uint64_t kWidth = 30;
  const uint64_t done = total == 0 ? kWidth : std::min(kWidth, looked_at * kWidth / total);
  return absl::StrCat("[", std::string(done, '#'), std::string(kWidth - done, '.'), "] ", looked_at,
                      " of ", total, " chunks, ", FormatBytes(bytes_read), " read");
}

absl::Status RunFsck(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, command.client->Registry(&command.cancel));
  const ServerNames names = NamesOf(registry);
  if (command.options.purge == "all") {
    return PurgeAllQuarantined(command, registry);
  }
  if (!command.options.purge.empty()) {
    uint64_t handle = 0;
    if (command.options.purge.size() != kHandleDigits ||
        !absl::SimpleHexAtoi(command.options.purge, &handle) || command.options.servers.empty()) {
      return absl::InvalidArgumentError("--purge CHUNK needs 16 hexadecimal digits and --server");
    }
    ASSIGN_OR_RETURN(const v1::RegisteredServer server,
                     LookUpServer(command, registry, command.options.servers.front()));
    RETURN_IF_ERROR(ExplainRefusedPurge(command.client->maintenance().PurgeQuarantined(
        handle, server.server_id(), command.control())));
    return PrintEither(command, "{}", "ordered to be deleted\n");
  }
  uint64_t findings = 0;
  uint64_t unsettled = 0;
  uint64_t looked_at = 0;
  uint64_t replicas_read = 0;
  uint64_t bytes_read = 0;
  const bool shows_progress = command.options.deep && command.notes_wanted();
  absl::Status printed;
  const auto depth = command.options.deep ? MaintenanceClient::FsckDepth::kDeep
                                          : MaintenanceClient::FsckDepth::kMetadata;
  ASSIGN_OR_RETURN(
      const uint64_t examined,
      command.client->maintenance().Fsck(
          depth,
          [&](const v1::FsckResponse& page) {
            unsettled += page.shards_unsettled();
            looked_at += page.chunks_examined();
            replicas_read += page.replicas_read();
            bytes_read += page.bytes_read();
            if (shows_progress) {
              std::fputs("\r\033[K", stderr);
            }
            for (const v1::FsckResponse::Finding& finding : page.findings()) {
              ++findings;
              printed.Update(PrintEither(command, finding, FsckFindingText(finding, names)));
            }
            if (shows_progress && page.more()) {
              std::fputs(FsckProgressText(looked_at, page.chunks_total(), bytes_read).c_str(),
                         stderr);
            }
          },
          command.control()));
  RETURN_IF_ERROR(printed);
  if (unsettled > 0) {
    // Of these nothing is known, and that must not look like nothing being wrong.
    return absl::UnavailableError(
        "some objects could not be examined, because disks have not reported yet; 'ballast status' "
        "names them");
  }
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

// What the controller knows is said also if no group answers.
absl::Status ExplainShard(Command& command, uint32_t number) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster,
                   command.client->controller().Query(v1::QueryRequest()));
  const auto& owners = cluster.configuration().shard_owner();
  if (number >= static_cast<uint32_t>(owners.size())) {
    return absl::InvalidArgumentError(absl::StrCat("the cluster has ", owners.size(), " shards"));
  }
  const absl::Duration patience = std::min(command.options.timeout, kShardWait);
  const CallControl control{&command.cancel, RetryLimits{.total = patience}, patience};
  v1::ExplainRequest request;
  request.set_shard(number);
  auto served = command.client->maintenance().Explain(request, control);
  const auto moving = std::find_if(cluster.moving().begin(), cluster.moving().end(),
                                   [&](const auto& one) { return one.shard() == number; });
  v1::MigrationInfo info;
  if (moving != cluster.moving().end()) {
    if (!served.ok()) {  // the owner is silent: it may still be served where it comes from
      served = command.client->metadata().Ask<v1::ExplainResponse>(
          Target(GroupId(moving->from_group())), request, control);
    }
    info.set_config_version(moving->config_version());
    info.set_from_group(moving->from_group());
    info.set_to_group(moving->to_group());
    info.set_phase(v1::MigrationInfo::PHASE_WAITING);
    const auto told = command.client->maintenance().Migrations(patience, &command.cancel);
    if (told.ok()) {
      for (const v1::MigrationInfo& one : told->shards.migrations()) {
        if (one.shard() == number && one.config_version() == info.config_version()) {
          info = one;
        }
      }
      const auto silent = told->silent.find(GroupId(info.to_group()));
      if (silent != told->silent.end()) {
        info.set_waiting_for(absl::StrCat("group ", info.to_group(), ", which does not answer"));
      }
    }
  }
  v1::ShardExplanation shard = served.ok() ? served->shard() : v1::ShardExplanation();
  shard.set_shard(number);
  shard.set_owner_group(owners[static_cast<int>(number)]);
  if (info.config_version() != 0) {
    *shard.mutable_moving() = std::move(info);
  }
  return PrintEither(command, shard, ShardText(shard));
}

absl::Status RunExplain(Command& command) {
  if (!command.options.shards.empty()) {
    return ExplainShard(command, command.options.shards[0]);
  }
  const std::string& what = command.options.key;
  v1::ExplainRequest request;
  uint64_t handle = 0;
  ASSIGN_OR_RETURN(const v1::Registry registry, command.client->Registry(&command.cancel));
  if (!MatchServers(registry, what).empty()) {
    ASSIGN_OR_RETURN(const v1::RegisteredServer server, LookUpServer(command, registry, what));
    request.set_server_id(server.server_id());
  } else if (what.size() == kHandleDigits && absl::SimpleHexAtoi(what, &handle)) {
    request.set_handle(handle);
  } else {
    request.set_key(what);
  }
  ASSIGN_OR_RETURN(const auto explanation,
                   command.client->maintenance().Explain(request, command.control()));
  return PrintEither(command, ExplanationJson(explanation),
                     ExplanationText(explanation, NamesOf(registry)));
}

}  // namespace

void AddCheckVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("fsck", "Check all chunks for problems", RunFsck)
      .Bool("--deep", &options.deep, "Read and verify every copy on disk now")
      .String("--purge", &options.purge,
              "Delete this quarantined chunk (16 hexadecimal digits) from --server; 'all' deletes "
              "every quarantined chunk")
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

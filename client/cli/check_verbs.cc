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
#include "client/cli/command.h"
#include "client/cli/group_text.h"
#include "client/cli/purge_all.h"
#include "client/cli/server_lookup.h"
#include "client/cli/server_names.h"
#include "client/cli/text_output.h"
#include "client/cli/verbs.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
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

std::string FindingText(const v1::FsckResponse::Finding& finding, const ServerNames& names) {
  static const char* const kKinds[] = {"?",       "lost",      "short",   "corrupt",  "quarantined",
                                       "surplus", "misplaced", "missing", "unchecked"};
  const int kind = finding.kind();
  return absl::StrCat(
      ChunkHandle(finding.handle()).ToString(), "  ", kind > 0 && kind < 9 ? kKinds[kind] : "?",
      finding.server_id().empty() ? std::string()
                                  : absl::StrCat("  on ", names(finding.server_id())),
      "  ", finding.text(), "\n");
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
    RETURN_IF_ERROR(command.client->maintenance().PurgeQuarantined(handle, server.server_id(),
                                                                   command.control()));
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
              printed.Update(PrintEither(command, finding, FindingText(finding, names)));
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
        absl::StrCat(unsettled,
                     " shards could not be examined: servers have not reported them yet; check "
                     "'ballast servers' for unresponsive servers and try again"));
  }
  command.failed |= findings > 0;
  if (command.options.json) {
    return absl::OkStatus();
  }
  return Print(absl::StrCat(
      examined, " chunks, ",
      command.options.deep
          ? absl::StrCat(replicas_read, " copies read (", FormatBytes(bytes_read), "), ")
          : std::string(),
      findings == 0 ? std::string("nothing wrong") : absl::StrCat(findings, " findings"), "\n"));
}

// `indent` is empty for a chunk, and not for the fragments of one.
std::string ChunkText(const v1::ChunkExplanation& chunk, const std::string& indent) {
  std::string text = absl::StrCat(indent, indent.empty() ? "chunk " : "",
                                  ChunkHandle(chunk.handle()).ToString(), ": ", chunk.standing());
  if (!chunk.fragments().empty()) {
    absl::StrAppend(&text, "; ", FormatBytes(chunk.length_bytes()), ", erasure-coded as ",
                    chunk.data_fragments(), "+", chunk.parity_fragments());
  } else if (!indent.empty()) {
    absl::StrAppend(&text, "; ", FormatBytes(chunk.length_bytes()));
  } else if (chunk.length_bytes() > 0) {
    absl::StrAppendFormat(&text, "; %s, %d replicas wanted, heat %.1f",
                          FormatBytes(chunk.length_bytes()), chunk.wanted_replicas(), chunk.heat());
  }
  text += "\n";
  for (const auto& replica : chunk.replicas()) {
    absl::StrAppend(&text, indent, "  on ", replica.name(), ": ", replica.standing(), "\n");
  }
  if (!chunk.need().empty()) {
    absl::StrAppend(&text, indent, "  ", chunk.need(), "\n");
  }
  for (const std::string& line : chunk.history()) {
    absl::StrAppend(&text, indent, "  ", line, "\n");
  }
  for (const v1::ChunkExplanation& fragment : chunk.fragments()) text += ChunkText(fragment, "  ");
  return text;
}

std::string ExplanationText(const v1::ExplainResponse& explanation) {
  std::string text;
  if (explanation.has_object()) {
    const v1::ObjectInfo& object = explanation.object();
    const bool coded =
        std::any_of(explanation.chunks().begin(), explanation.chunks().end(),
                    [](const v1::ChunkExplanation& chunk) { return chunk.parity_fragments() > 0; });
    const std::string wanted =
        coded ? "erasure-coded" : absl::StrCat(object.wanted_replicas(), " replicas wanted");
    absl::StrAppend(&text, PrintableKey(object.key()), ": generation ", object.generation(), ", ",
                    FormatBytes(object.size_bytes()),
                    object.is_inline()
                        ? std::string(", kept with the metadata in the group's log")
                        : absl::StrCat(" in ", object.chunk_count(), " chunks, ", wanted),
                    "\n");
  }
  if (explanation.has_server()) {
    const v1::ServerStatus& server = explanation.server();
    absl::StrAppend(&text, NameOr(server.name(), server.server_id()), " at ", server.address(),
                    ": ", LivenessName(server.liveness()), ", ", server.chunk_count(), " chunks, ",
                    FormatBytes(server.used_bytes()), " of ", FormatBytes(server.capacity_bytes()),
                    server.quarantined_count() > 0
                        ? absl::StrCat(", ", server.quarantined_count(), " quarantined")
                        : std::string(),
                    "\n");
  }
  for (const std::string& note : explanation.notes()) {
    absl::StrAppend(&text, "  ", note, "\n");
  }
  for (const v1::ChunkExplanation& chunk : explanation.chunks()) {
    text += ChunkText(chunk, "");
  }
  return text;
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
  return PrintEither(command, explanation, ExplanationText(explanation));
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

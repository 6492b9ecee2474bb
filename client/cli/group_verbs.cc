// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/shard_arrival.h"
#include "client/cli/command.h"
#include "client/cli/group_text.h"
#include "client/cli/json_output.h"
#include "client/cli/verbs.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/types/error.h"
#include "common/types/limits.h"

// group list, join, leave and weight; shards; shard move and cancel; migrations.

namespace ballast::client {
namespace {

// A group without a leader has one again within seconds.
constexpr absl::Duration kGroupWait = absl::Seconds(5);

absl::StatusOr<v1::QueryResponse> CurrentConfiguration(Command& command) {
  return command.client->controller().Query(v1::QueryRequest());
}

absl::Status PrintGroups(Command& command, const v1::QueryResponse& cluster) {
  return PrintEither(command, GroupsJson(cluster), GroupsText(cluster));
}

// Shards that are given to a group which is not there would wait for it. New masters may take a moment.
absl::Status CheckAnswers(Command& command, const v1::GroupInfo& group) {
  constexpr absl::Duration kLookEvery = absl::Milliseconds(250);
  const SteadyTime begin = RealPacer().Now();
  while (true) {
    absl::Status silent;
    for (const MemberStatus& master : command.client->AskGroup(group, &command.cancel)) {
      if (!master.status.ok()) {
        silent = absl::UnavailableError(
            absl::StrCat("the master at ", master.address, " does not respond (",
                         master.status.status().message(), "): start it first, or use --force"));
      } else if (master.status->group_id() != group.group_id()) {
        return absl::FailedPreconditionError(absl::StrCat(
            "the master at ", master.address, " belongs to group ", master.status->group_id()));
      }
    }
    if (silent.ok() || command.cancel.cancelled() || RealPacer().Now() - begin >= kGroupWait) {
      return silent;
    }
    RealPacer().Wait(kLookEvery, &command.cancel);
  }
}

// Makes the change, waits for the shards that it concerns unless that is not wanted, and shows how
// the groups are then. `concerns`: also shards of earlier changes, so that a command said again
// waits, too.
template <typename Response, typename Request>
absl::Status Change(Command& command, const Request& request,
                    const std::function<bool(const v1::MovingShard&)>& concerns) {
  const CliOptions& options = command.options;
  MetadataClient& metadata = command.client->metadata();
  const SteadyTime begin = RealPacer().Now();
  bool told = false;
  const auto change = [&] {
    auto response = command.client->controller().Call<Response>(request);
    if (ReasonOf(response.status()) == v1::REASON_SHARDS_MOVING && !options.no_wait && !told) {
      told = true;
      Note(absl::StrCat("waiting: ", response.status().message()));
    }
    return response;
  };
  ASSIGN_OR_RETURN(
      const Response changed,
      ChangeWhenPossible(metadata.environment(),
                         {.total = options.timeout, .tries_max = options.no_wait ? 1 : 0},
                         &command.cancel, change));
  if (options.no_wait) {
    ASSIGN_OR_RETURN(const v1::QueryResponse cluster, CurrentConfiguration(command));
    return PrintGroups(command, cluster);
  }
  ArrivalWait wait;
  wait.query = [&] { return CurrentConfiguration(command); };
  wait.concerns = [&](const v1::MovingShard& shard) {
    return shard.config_version() == changed.configuration().version() || concerns(shard);
  };
  if (command.notes_wanted()) {
    wait.on_progress = [](const ArrivalProgress& progress) {
      WriteAll(STDERR_FILENO, absl::StrCat("\r\033[K", PrintableText(ArrivalText(progress))));
    };
  }
  if (options.timeout_given) {
    wait.timeout = options.timeout - (RealPacer().Now() - begin);
  }
  const auto cluster = AwaitArrival(metadata, wait, &command.cancel);
  if (command.notes_wanted()) {
    WriteAll(STDERR_FILENO, "\r\033[K");
  }
  RETURN_IF_ERROR(cluster.status());
  return PrintGroups(command, *cluster);
}

absl::Status RunGroupList(Command& command) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, CurrentConfiguration(command));
  return PrintGroups(command, cluster);
}

absl::Status RunGroupJoin(Command& command) {
  const uint32_t group = command.options.group;
  v1::JoinRequest request;
  request.mutable_group()->set_group_id(group);
  request.mutable_group()->set_weight(command.options.group_weight);
  for (const auto& [node, address] : command.options.masters) {
    v1::MasterAddress* const master = request.mutable_group()->add_masters();
    master->set_node_id(node);
    master->set_address(address);
  }
  if (!command.options.force) {
    ASSIGN_OR_RETURN(const v1::QueryResponse cluster, CurrentConfiguration(command));
    const auto& groups = cluster.configuration().groups();
    const bool is_new =
        std::none_of(groups.begin(), groups.end(),
                     [group](const v1::GroupInfo& known) { return known.group_id() == group; });
    if (is_new) {
      RETURN_IF_ERROR(CheckAnswers(command, request.group()));
    }
  }
  return Change<v1::JoinResponse>(command, request, [group](const v1::MovingShard& shard) {
    return shard.to_group() == group;
  });
}

absl::Status RunGroupLeave(Command& command) {
  const uint32_t group = command.options.group;
  v1::LeaveRequest request;
  request.set_group_id(group);
  return Change<v1::LeaveResponse>(command, request, [group](const v1::MovingShard& shard) {
    return shard.from_group() == group;
  });
}

absl::Status RunGroupWeight(Command& command) {
  const uint32_t group = command.options.group;
  v1::SetGroupWeightRequest request;
  request.set_group_id(group);
  request.set_weight(command.options.group_weight);
  return Change<v1::SetGroupWeightResponse>(
      command, request, [group](const v1::MovingShard& shard) {
        return shard.to_group() == group || shard.from_group() == group;
      });
}

absl::Status RunShardCancel(Command& command) {
  const uint32_t cancelled = command.options.shards[0];
  v1::CancelMoveRequest request;
  request.set_shard(cancelled);
  return Change<v1::CancelMoveResponse>(
      command, request,
      [cancelled](const v1::MovingShard& shard) { return shard.shard() == cancelled; });
}

absl::Status RunShardMove(Command& command) {
  const uint32_t moved = command.options.shards[0];
  v1::MoveRequest request;
  request.set_shard(moved);
  request.set_group_id(command.options.group);
  return Change<v1::MoveResponse>(
      command, request, [moved](const v1::MovingShard& shard) { return shard.shard() == moved; });
}

absl::Status RunShards(Command& command) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, CurrentConfiguration(command));
  const auto count = static_cast<uint32_t>(cluster.configuration().shard_owner_size());
  if (count == 0) {
    return absl::FailedPreconditionError(
        "no group owns the shards yet: ballast group join 1 HOST:PORT");
  }
  const std::vector<uint32_t>& wanted = command.options.shards;
  for (const uint32_t shard : wanted) {
    if (shard >= count) {
      return InvalidArgument(absl::StrCat("shards are numbered 0 to ", count - 1, ", not ", shard));
    }
  }
  return PrintEither(command, ShardsJson(cluster, wanted), ShardsText(cluster, wanted));
}

absl::Status RunMigrations(Command& command) {
  ASSIGN_OR_RETURN(MaintenanceClient::ShardMigrations told,
                   command.client->maintenance().Migrations(
                       std::min(command.options.timeout, kGroupWait), &command.cancel));
  for (const auto& [group, why] : told.silent) {
    Note(absl::StrCat("group ", group.value(),
                      " does not respond, so shards may be missing: ", why.message()));
    command.failed = true;
    for (v1::MigrationInfo& shard : *told.shards.mutable_migrations()) {
      if (shard.to_group() == group.value() && shard.waiting_for().empty()) {
        shard.set_waiting_for(absl::StrCat("group ", group.value(), ", which does not answer"));
      }
    }
  }
  return PrintEither(command, told.shards, MigrationsText(told.shards));
}

absl::Status CheckGroup(const std::string& text, CliOptions* options) {
  ASSIGN_OR_RETURN(const uint64_t group, ParseCount("GROUP", text));
  if (group == 0 || group > UINT32_MAX) {
    return Misuse("GROUP: groups are numbered from 1");
  }
  options->group = static_cast<uint32_t>(group);
  return absl::OkStatus();
}

absl::Status CheckWeight(const std::string& text, CliOptions* options) {
  ASSIGN_OR_RETURN(const uint64_t weight, ParseCount("WEIGHT", text));
  if (weight == 0 || weight > kGroupWeightMax) {
    return Misuse(absl::StrCat("WEIGHT: 1 to ", kGroupWeightMax, ", not ", weight));
  }
  options->group_weight = static_cast<uint32_t>(weight);
  return absl::OkStatus();
}

absl::Status CheckShards(const std::vector<std::string>& texts, CliOptions* options) {
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(const uint64_t shard, ParseCount("SHARD", text));
    if (shard >= kShardsMax) {
      return Misuse(absl::StrCat("SHARD: 0 to ", kShardsMax - 1, " at most"));
    }
    options->shards.push_back(static_cast<uint32_t>(shard));
  }
  return absl::OkStatus();
}

// HOST:PORT of nodes 1, 2, 3 in that order, or NODE=HOST:PORT in any.
absl::Status CheckMasters(const std::vector<std::string>& texts, CliOptions* options) {
  uint32_t next = 0;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    uint64_t node = ++next;
    if (equals != std::string::npos) {
      ASSIGN_OR_RETURN(node, ParseCount("NODE", text.substr(0, equals)));
    }
    const std::string address = equals == std::string::npos ? text : text.substr(equals + 1);
    RETURN_IF_ERROR(CheckAddress("HOST:PORT", address));
    if (node == 0 || node > UINT32_MAX ||
        !options->masters.emplace(static_cast<uint32_t>(node), address).second) {
      return Misuse("NODE=HOST:PORT: each master needs a unique node id, starting at 1");
    }
  }
  return absl::OkStatus();
}

constexpr char kNoWaitHelp[] =
    "Return once the change is committed, without waiting for shard migration";
constexpr char kWaits[] =
    "\nWaits until the shards have migrated, or until --timeout if given. Migration continues if "
    "the command is interrupted.";

}  // namespace

void AddGroupVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto group = std::make_shared<std::string>();
  verbs.Add("group", "List, add and remove master groups");
  verbs.Add("group list", "List the groups with their masters and shard counts", RunGroupList)
      .Footer("Example: ballast group list");
  const auto masters = std::make_shared<std::vector<std::string>>();
  const auto weight = std::make_shared<std::string>();
  const auto new_weight = std::make_shared<FlagText>();
  verbs
      .Add("group join",
           "Add a master group and assign it a share of the shards, or change its addresses",
           RunGroupJoin,
           [&options, group, masters, new_weight](const std::set<std::string>&) -> absl::Status {
             RETURN_IF_ERROR(CheckGroup(*group, &options));
             if (new_weight->has_value()) {
               RETURN_IF_ERROR(CheckWeight(**new_weight, &options));
             }
             return CheckMasters(*masters, &options);
           })
      .Positional("GROUP", group.get(), "Group number, starting at 1")
      .Positionals("HOST:PORT", masters.get(),
                   "Addresses of the 1, 3 or 5 masters in node id order, or each as NODE=HOST:PORT")
      .String("--weight", new_weight.get(),
              "Relative share of the shards, 1 to 1000 (default: 1 for a new group)")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Bool("--force", &options.force,
            "Add the group even if its masters are unreachable from here")
      .Environment("")
      .Footer(absl::StrCat("Example: ballast group join 1 127.0.0.1:7500", kWaits));
  verbs
      .Add("group leave", "Remove a group and migrate its shards to the other groups",
           RunGroupLeave,
           [&options, group](const std::set<std::string>&) { return CheckGroup(*group, &options); })
      .Positional("GROUP", group.get(), "Group number")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast group leave 2", kWaits,
                           " The group's masters must keep running until migration ends."));

  verbs
      .Add("group weight", "Change a group's share of the shards", RunGroupWeight,
           [&options, group, weight](const std::set<std::string>&) -> absl::Status {
             RETURN_IF_ERROR(CheckGroup(*group, &options));
             return CheckWeight(*weight, &options);
           })
      .Positional("GROUP", group.get(), "Group number")
      .Positional("WEIGHT", weight.get(),
                  "1 to 1000; a group of weight 2 gets twice as many shards as one of weight 1")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast group weight 2 3", kWaits));

  const auto shards = std::make_shared<std::vector<std::string>>();
  verbs
      .Add("shards", "Show which group owns which shards", RunShards,
           [&options, shards](const std::set<std::string>&) {
             return CheckShards(*shards, &options);
           })
      .Positionals("SHARD", shards.get(), "Shard numbers, starting at 0 (default: all)", false)
      .Footer("Example: ballast shards 0 17");
  const auto shard = std::make_shared<std::string>();
  verbs.Add("shard", "Move a shard manually, or cancel a move");
  verbs
      .Add("shard move", "Move a shard to a group", RunShardMove,
           [&options, shard, group](const std::set<std::string>&) -> absl::Status {
             RETURN_IF_ERROR(CheckShards({*shard}, &options));
             return CheckGroup(*group, &options);
           })
      .Positional("SHARD", shard.get(), "Shard number, starting at 0")
      .Positional("GROUP", group.get(), "Destination group number")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast shard move 17 2", kWaits,
                           " All shards are rebalanced the next time a group joins or leaves."));
  verbs
      .Add("shard cancel", "Cancel a migration and return the shard to its source group",
           RunShardCancel,
           [&options, shard](const std::set<std::string>&) {
             return CheckShards({*shard}, &options);
           })
      .Positional("SHARD", shard.get(), "Shard number, starting at 0")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast shard cancel 17", kWaits,
                           " No data is lost, even if the destination group is down."));
  verbs.Add("migrations", "Show the progress of shard migrations between groups", RunMigrations)
      .Footer("Example: ballast migrations");
}

}  // namespace ballast::client

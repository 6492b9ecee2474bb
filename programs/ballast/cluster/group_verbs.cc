// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "admin/command_json.h"
#include "admin/views.h"
#include "catalog/protocol/request.h"
#include "client/admin/maintenance_client.h"
#include "client/master/retry_loop.h"
#include "client/pool/pool_ring.h"
#include "client/public/cancellation.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/base/uuid.h"
#include "common/cli/descriptors.h"
#include "common/routing/hash_ring.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "programs/ballast/command.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_machines.pb.h"
#include "protos/errors.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {
namespace {

// group list, join, leave and weight; shards; shard move and cancel; migrations.

absl::Status PrintGroups(Command& command, const api::ShardMap& map) {
  return PrintEither(command, admin::CommandJson(map, "shards"),
                     GroupsText(admin::ConfigurationOf(map)));
}

absl::Status RunGroupList(Command& command) {
  ASSIGN_OR_RETURN(const auto map, command.Call<api::ShardMap>(api::GetShardMapRequest()));
  return PrintGroups(command, map);
}

// Makes the change, waits for its shards unless that is not wanted, and shows the groups. `watch` also
// names the shards of earlier changes, so that a repeated command waits too.
absl::Status Change(Command& command, const admin::Message& request,
                    api::WatchMigrationsRequest watch) {
  const CliOptions& options = command.options;
  const SteadyTime begin = RealPacer().Now();
  bool told = false;
  const auto change = [&] {
    auto response = command.Call<api::ShardChange>(request);
    if (ReasonOf(response.status()) == v1::REASON_SHARDS_MOVING && !options.no_wait &&
        !std::exchange(told, true)) {
      Note(absl::StrCat("waiting: ", response.status().message()));
    }
    return response;
  };
  RetryEnvironment environment{RealPacer(), nullptr, MakeSeed()};
  ASSIGN_OR_RETURN(
      const api::ShardChange changed,
      ChangeWhenPossible(environment,
                         {.total = options.timeout, .tries_max = options.no_wait ? 1 : 0},
                         &command.cancel, change));
  if (options.no_wait) return RunGroupList(command);

  watch.set_config_version(changed.config_version());
  if (options.timeout_given)
    watch.set_timeout_ms(std::max<int64_t>(
        0, absl::ToInt64Milliseconds(options.timeout - (RealPacer().Now() - begin))));
  api::ShardMap map;
  const absl::Status arrived = command.Follow<api::WatchMigrationsResponse>(
      watch, [&](const api::WatchMigrationsResponse& response) {
        map = response.map();
        if (command.notes_wanted() && !response.has_map()) {
          const ArrivalProgress progress{
              response.shards(),
              response.arrived(),
              {response.migrations().begin(), response.migrations().end()}};
          WriteAll(STDERR_FILENO, absl::StrCat("\r\033[K", PrintableText(ArrivalText(progress))));
        }
        return absl::OkStatus();
      });
  if (command.notes_wanted()) WriteAll(STDERR_FILENO, "\r\033[K");
  RETURN_IF_ERROR(IfInterrupted(
      arrived, "shard migration continues in the background; see 'ballast migrations'"));
  return PrintGroups(command, map);
}

absl::Status RunGroupJoin(Command& command) {
  api::JoinGroupRequest request;
  request.set_force(command.options.force);
  request.mutable_group()->set_group_id(command.options.group);
  request.mutable_group()->set_weight(command.options.group_weight);
  for (const auto& [node, address] : command.options.masters) {
    v1::MasterAddress* const master = request.mutable_group()->add_masters();
    master->set_node_id(node);
    master->set_address(address);
  }
  api::WatchMigrationsRequest watch;
  watch.set_to_group(command.options.group);
  return Change(command, request, watch);
}

absl::Status RunGroupLeave(Command& command) {
  api::RemoveGroupRequest request;
  request.set_group(command.options.group);
  api::WatchMigrationsRequest watch;
  watch.set_from_group(request.group());
  return Change(command, request, watch);
}

absl::Status RunGroupWeight(Command& command) {
  api::SetGroupWeightRequest request;
  request.set_group(command.options.group);
  request.set_weight(command.options.group_weight);
  api::WatchMigrationsRequest watch;
  watch.set_from_group(request.group());
  watch.set_to_group(request.group());
  return Change(command, request, watch);
}

absl::Status RunShardCancel(Command& command) {
  api::CancelShardMoveRequest request;
  request.set_shard(command.options.shards[0]);
  api::WatchMigrationsRequest watch;
  watch.set_shard(request.shard());
  return Change(command, request, watch);
}

absl::Status RunShardMove(Command& command) {
  api::MoveShardRequest request;
  request.set_shard(command.options.shards[0]);
  request.set_group(command.options.group);
  api::WatchMigrationsRequest watch;
  watch.set_shard(request.shard());
  return Change(command, request, watch);
}

absl::Status RunShards(Command& command) {
  const std::vector<uint32_t>& wanted = command.options.shards;
  ASSIGN_OR_RETURN(const auto map, command.Call<api::ShardMap>(api::GetShardMapRequest()));
  const auto count = static_cast<uint32_t>(map.shards_size());
  if (count == 0)
    return absl::FailedPreconditionError(
        "no group owns the shards yet: ballast group join 1 HOST:PORT");
  for (const uint32_t shard : wanted) {
    if (shard >= count)
      return InvalidArgument(absl::StrCat("shards are numbered 0 to ", count - 1, ", not ", shard));
  }
  const v1::QueryResponse cluster = admin::ConfigurationOf(map);
  return PrintEither(command, admin::CommandJson(admin::ShardMapOf(cluster, wanted), "groups"),
                     ShardsText(cluster, wanted));
}

absl::Status RunMigrations(Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListMigrationsResponse>(api::ListMigrationsRequest()));
  command.failed = !response.warnings().empty();
  v1::ListMigrationsResponse shards;
  *shards.mutable_migrations() = response.migrations();
  return PrintEither(command, response, MigrationsText(shards));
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

// The verbs about routing pools.

constexpr int kRows = 17, kColumns = 37;
constexpr double kTurn = 6.283185307179586;
constexpr char kLetters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
constexpr size_t kLetterCount = sizeof(kLetters) - 1;

char LetterOf(uint32_t server) { return server < kLetterCount ? kLetters[server] : '*'; }

// Position 0 is at the top, and it goes round clockwise.
std::string Circle(const HashRing& ring) {
  std::vector<std::string> rows(kRows, std::string(kColumns, ' '));
  const double radius_x = (kColumns - 1) / 2.0, radius_y = (kRows - 1) / 2.0;
  constexpr int kPieces = 88;
  for (int i = 0; i < kPieces; ++i) {
    const double angle = kTurn * (i + 0.5) / kPieces;
    const auto x = static_cast<size_t>(std::lround(radius_x + radius_x * std::sin(angle)));
    const auto y = static_cast<size_t>(std::lround(radius_y - radius_y * std::cos(angle)));
    rows[y][x] = LetterOf(ring.Find(static_cast<uint64_t>(i) * (~uint64_t{0} / kPieces)));
  }
  std::string text;
  for (const std::string& row : rows) {
    absl::StrAppend(&text, "  ", row.substr(0, row.find_last_not_of(' ') + 1), "\n");
  }
  return text;
}

std::string Bar(double share, double largest) {
  constexpr int kWidth = 30;
  const int cells = largest > 0 ? static_cast<int>(std::lround(share / largest * kWidth)) : 0;
  std::string bar;
  for (int i = 0; i < cells; ++i) bar += "█";
  return bar;
}

std::string PoolText(const v1::Pool& pool, const HashRing& ring) {
  std::string text = absl::StrFormat(
      "pool %s, version %d, %d servers, %d points (%d for weight 1)\n", pool.name(), pool.version(),
      pool.servers_size(), ring.point_count(), pool.points_per_weight());
  if (ring.point_count() > 0) {
    text += Circle(ring);
  }
  const std::vector<double> shares = ring.Shares();
  const double largest = shares.empty() ? 0 : *std::max_element(shares.begin(), shares.end());
  for (uint32_t i = 0; i < shares.size(); ++i) {  // both are in the order of ids
    const v1::PoolServer& server = pool.servers(static_cast<int>(i));
    absl::StrAppendFormat(&text, "%c  %-32s weight %-6g %5.1f %%  %s%s\n",
                          server.points() == 0 ? ' ' : LetterOf(i), PrintableKey(server.id()),
                          server.weight(), shares[i] * 100, Bar(shares[i], largest),
                          server.draining() ? "draining" : "");
  }
  return text;
}

std::string PoolListText(const v1::ListPoolsResponse& pools) {
  std::string text;
  for (const v1::ListPoolsResponse::Entry& pool : pools.pools()) {
    absl::StrAppendFormat(&text, "%-24s version %-6d %d servers\n", pool.name(), pool.version(),
                          pool.server_count());
  }
  return text.empty() ? "no pools; 'ballast pool create NAME' makes one\n" : text;
}

// Calls a method that takes the pool's name, and perhaps servers, and shows the pool.
template <typename Request>
absl::Status CallAndPrintPool(Command& command, Request request = {}) {
  request.set_pool(command.options.pool);
  if constexpr (requires { request.servers(); }) {
    request.mutable_servers()->Add(command.options.servers.begin(), command.options.servers.end());
  }
  ASSIGN_OR_RETURN(const v1::Pool pool, command.Call<v1::Pool>(request));
  ASSIGN_OR_RETURN(const HashRing ring, RingOf(pool));
  return PrintEither(command, pool, PoolText(pool, ring));
}

template <typename Request>
absl::Status RunOnPool(Command& command) {
  return CallAndPrintPool<Request>(command);
}

absl::Status RunPoolCreate(Command& command) {
  api::CreatePoolRequest request;
  request.set_points_per_weight(command.options.points_per_weight);
  return CallAndPrintPool(command, request);
}

absl::Status RunPoolAdd(Command& command) {
  api::AddPoolServersRequest request;
  if (command.options.weight.has_value()) request.set_weight(*command.options.weight);
  return CallAndPrintPool(command, request);
}

absl::Status RunPoolDelete(Command& command) {
  RETURN_IF_ERROR(
      command.Call<v1::DeletePoolResponse>(RequestFor<api::DeletePoolRequest>(command.options.pool))
          .status());
  return PrintEither(command, "{}", absl::StrCat("pool ", command.options.pool, " is gone\n"));
}

absl::Status RunPoolList(Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<v1::ListPoolsResponse>(api::ListPoolsRequest()));
  return PrintEither(command, response, PoolListText(response));
}

absl::Status RunPoolRoute(Command& command) {
  for (const std::string& key : command.options.keys) {
    api::RouteKeysRequest request;
    request.set_pool(command.options.pool);
    request.add_keys(key);
    request.set_count(command.options.count);
    ASSIGN_OR_RETURN(const auto response, command.Call<api::RouteKeysResponse>(request));
    for (const v1::RouteResponse& route : response.routes()) {
      RETURN_IF_ERROR(
          PrintEither(command, route,
                      absl::StrCat(PrintableKey(key), "  ",
                                   route.servers().empty() ? "no server takes requests"
                                                           : absl::StrJoin(route.servers(), " "),
                                   "\n")));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckWeight(const FlagText& text, CliOptions* options) {
  double weight = 0;
  if (!text.has_value()) {
    return absl::OkStatus();
  }
  if (!absl::SimpleAtod(*text, &weight) || !(weight >= 0 && weight <= 1000)) {
    return Misuse(absl::StrCat("--weight: '", *text, "' is not 0 to 1000"));
  }
  options->weight = weight;
  return absl::OkStatus();
}

void AddPoolVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto weight = std::make_shared<FlagText>();
  verbs.Add("pool", "Route keys to named sets of servers by consistent hashing");
  verbs.Add("pool create", "Create an empty pool", RunPoolCreate)
      .Positional("POOL", &options.pool, "Pool name, 1 to 64 characters of [A-Za-z0-9._-]")
      .Uint("--points", &options.points_per_weight,
            "Ring points for a server of weight 1, 1 to 65536; 0: 1024. Cannot be changed later")
      .Footer("Example: ballast pool create caches");
  verbs.Add("pool delete", "Delete a pool", RunPoolDelete)
      .Positional("POOL", &options.pool, "Pool name")
      .Footer("Example: ballast pool delete caches");
  verbs.AddPlain("pool list", "List all pools", RunPoolList);
  verbs
      .Add("pool show", "Show a pool's ring and each server's share",
           RunOnPool<api::GetPoolRequest>)
      .Positional("POOL", &options.pool, "Pool name")
      .Footer("Example: ballast pool show caches");
  verbs
      .Add("pool add", "Add servers, or change their weight", RunPoolAdd,
           [&options, weight](const Given&) { return CheckWeight(*weight, &options); })
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names in any form, such as host:port")
      .String("--weight", weight.get(),
              "Weight of each server, 0 to 1000 (default: 1 for new servers)")
      .Footer("Example: ballast pool add caches 10.0.0.1:11211 10.0.0.2:11211 --weight 1.5");
  const auto add_change = [&](const std::string& name, const char* help, VerbCode run) {
    verbs.Add(name, help, std::move(run))
        .Positional("POOL", &options.pool, "Pool name")
        .Positionals("SERVER", &options.servers, "Server names")
        .Footer("Example: ballast " + name + " caches 10.0.0.1:11211");
  };
  add_change("pool remove", "Remove servers", RunOnPool<api::RemovePoolServersRequest>);
  add_change("pool drain", "Stop routing to servers, but keep their weights",
             RunOnPool<api::DrainPoolServersRequest>);
  add_change("pool undrain", "Resume routing to drained servers",
             RunOnPool<api::UndrainPoolServersRequest>);
  verbs.Add("pool route", "Show which server each key is routed to", RunPoolRoute)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("KEY", &options.keys, "Keys to route (arbitrary bytes)")
      .Uint("--count", &options.count, "Number of servers to show: the owner, then its fallbacks")
      .Footer("Example: ballast pool route caches user:17 --count 2");
}

}  // namespace

void AddGroupVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto group = std::make_shared<std::string>();
  verbs.Add("group", "Manage the groups of masters that hold the metadata (for users: user group)")
      .Footer("For groups of users, see 'ballast user group'.");
  verbs.AddPlain("group list", "List the groups with their masters and shard counts", RunGroupList);
  const auto masters = std::make_shared<std::vector<std::string>>();
  const auto weight = std::make_shared<std::string>();
  const auto new_weight = std::make_shared<FlagText>();
  verbs
      .Add("group join",
           "Add a master group and assign it a share of the shards, or change its addresses",
           RunGroupJoin,
           [&options, group, masters, new_weight](const Given&) -> absl::Status {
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
      .Footer(absl::StrCat("Example: ballast group join 1 127.0.0.1:7500", kWaits));
  verbs
      .Add("group leave", "Remove a group and migrate its shards to the other groups",
           RunGroupLeave, [&options, group](const Given&) { return CheckGroup(*group, &options); })
      .Positional("GROUP", group.get(), "Group number")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast group leave 2", kWaits,
                           " The group's masters must keep running until migration ends."));

  verbs
      .Add("group weight", "Change a group's share of the shards", RunGroupWeight,
           [&options, group, weight](const Given&) -> absl::Status {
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
           [&options, shards](const Given&) { return CheckShards(*shards, &options); })
      .Positionals("SHARD", shards.get(), "Shard numbers, starting at 0 (default: all)", false)
      .Footer("Example: ballast shards 0 17");
  const auto shard = std::make_shared<std::string>();
  verbs.Add("shard", "Move a shard manually, or cancel a move");
  verbs
      .Add("shard move", "Move a shard to a group", RunShardMove,
           [&options, shard, group](const Given&) -> absl::Status {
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
           [&options, shard](const Given&) { return CheckShards({*shard}, &options); })
      .Positional("SHARD", shard.get(), "Shard number, starting at 0")
      .Bool("--no-wait", &options.no_wait, kNoWaitHelp)
      .Footer(absl::StrCat("Example: ballast shard cancel 17", kWaits,
                           " No data is lost, even if the destination group is down."));
  verbs.AddPlain("migrations", "Show the progress of shard migrations between groups",
                 RunMigrations);
  AddPoolVerbs(verbs);
}

}  // namespace ballast::client

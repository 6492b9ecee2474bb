// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/pool/pool_ring.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/routing/hash_ring.h"
#include "gateway/s3/http/request.h"
#include "protos/admin_machines.pb.h"
#include "protos/pool_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/command.h"
#include "tools/ballast/verbs.h"

// The verbs about routing pools.

namespace ballast::client {
namespace {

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
  api::DeletePoolRequest request;
  request.set_pool(command.options.pool);
  RETURN_IF_ERROR(command.Call<v1::DeletePoolResponse>(request).status());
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

}  // namespace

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
  verbs.Add("pool list", "List all pools", RunPoolList).Footer("Example: ballast pool list");
  verbs
      .Add("pool show", "Show a pool's ring and each server's share",
           RunOnPool<api::GetPoolRequest>)
      .Positional("POOL", &options.pool, "Pool name")
      .Footer("Example: ballast pool show caches");
  verbs
      .Add("pool add", "Add servers, or change their weight", RunPoolAdd,
           [&options, weight](const std::set<std::string>&) {
             return CheckWeight(*weight, &options);
           })
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names in any form, such as host:port")
      .String("--weight", weight.get(),
              "Weight of each server, 0 to 1000 (default: 1 for new servers)")
      .Footer("Example: ballast pool add caches 10.0.0.1:11211 10.0.0.2:11211 --weight 1.5");
  verbs.Add("pool remove", "Remove servers", RunOnPool<api::RemovePoolServersRequest>)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names")
      .Footer("Example: ballast pool remove caches 10.0.0.1:11211");
  verbs
      .Add("pool drain", "Stop routing to servers, but keep their weights",
           RunOnPool<api::DrainPoolServersRequest>)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names")
      .Footer("Example: ballast pool drain caches 10.0.0.1:11211");
  verbs
      .Add("pool undrain", "Resume routing to drained servers",
           RunOnPool<api::UndrainPoolServersRequest>)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names")
      .Footer("Example: ballast pool undrain caches 10.0.0.1:11211");
  verbs.Add("pool route", "Show which server each key is routed to", RunPoolRoute)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("KEY", &options.keys, "Keys to route (arbitrary bytes)")
      .Uint("--count", &options.count, "Number of servers to show: the owner, then its fallbacks")
      .Footer("Example: ballast pool route caches user:17 --count 2");
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/verbs.h"
#include "client/pool/pool_ring.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/routing/hash_ring.h"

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

absl::Status PrintPool(Command& command, const v1::Pool& pool) {
  if (command.options.json) {
    return Print(MessageJson(pool) + "\n");
  }
  ASSIGN_OR_RETURN(const HashRing ring, RingOf(pool));
  return Print(PoolText(pool, ring));
}

// The same change for each server named; shows the pool as it is then.
absl::Status PutEach(Command& command, std::optional<double> weight, std::optional<bool> draining) {
  v1::Pool pool;
  for (const std::string& server : command.options.servers) {
    v1::PutPoolServerRequest request;
    request.set_pool(command.options.pool);
    request.set_id(server);
    if (weight.has_value()) request.set_weight(*weight);
    if (draining.has_value()) request.set_draining(*draining);
    ASSIGN_OR_RETURN(auto response, command.client->controller().PutPoolServer(request));
    pool.Swap(response.mutable_pool());
  }
  return PrintPool(command, pool);
}

// Draining means servers that are there: a misspelt name must not add one.
absl::Status SetDraining(Command& command, bool draining) {
  v1::GetPoolRequest request;
  request.set_name(command.options.pool);
  ASSIGN_OR_RETURN(const auto response, command.client->controller().GetPool(request));
  for (const std::string& name : command.options.servers) {
    bool known = false;
    for (const v1::PoolServer& server : response.pool().servers()) {
      known |= server.id() == name;
    }
    if (!known) {
      return absl::NotFoundError(
          absl::StrCat("pool '", command.options.pool, "' has no server '", name, "'"));
    }
  }
  return PutEach(command, std::nullopt, draining);
}

absl::Status RunPoolCreate(Command& command) {
  v1::CreatePoolRequest request;
  request.set_name(command.options.pool);
  request.set_points_per_weight(command.options.points_per_weight);
  ASSIGN_OR_RETURN(const auto response, command.client->controller().CreatePool(request));
  return PrintPool(command, response.pool());
}

absl::Status RunPoolDelete(Command& command) {
  v1::DeletePoolRequest request;
  request.set_name(command.options.pool);
  RETURN_IF_ERROR(command.client->controller().DeletePool(request).status());
  return PrintEither(command, "{}", absl::StrCat("pool ", command.options.pool, " is gone\n"));
}

absl::Status RunPoolList(Command& command) {
  ASSIGN_OR_RETURN(const auto response, command.client->controller().ListPools());
  return PrintEither(command, response, PoolListText(response));
}

absl::Status RunPoolShow(Command& command) {
  v1::GetPoolRequest request;
  request.set_name(command.options.pool);
  ASSIGN_OR_RETURN(const auto response, command.client->controller().GetPool(request));
  return PrintPool(command, response.pool());
}

absl::Status RunPoolRemove(Command& command) {
  v1::Pool pool;
  for (const std::string& server : command.options.servers) {
    v1::RemovePoolServerRequest request;
    request.set_pool(command.options.pool);
    request.set_id(server);
    ASSIGN_OR_RETURN(auto response, command.client->controller().RemovePoolServer(request));
    pool.Swap(response.mutable_pool());
  }
  return PrintPool(command, pool);
}

absl::Status RunPoolRoute(Command& command) {
  for (const std::string& key : command.options.keys) {
    v1::RouteRequest request;
    request.set_pool(command.options.pool);
    request.set_key(key);
    request.set_count(command.options.count);
    ASSIGN_OR_RETURN(const auto response, command.client->controller().Route(request));
    RETURN_IF_ERROR(PrintEither(
        command, response,
        response.servers().empty()
            ? absl::StrCat(PrintableKey(key), "  no server takes requests\n")
            : absl::StrCat(PrintableKey(key), "  ", absl::StrJoin(response.servers(), " "), "\n")));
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
  verbs.Add("pool show", "Show a pool's ring and each server's share", RunPoolShow)
      .Positional("POOL", &options.pool, "Pool name")
      .Footer("Example: ballast pool show caches");
  verbs
      .Add(
          "pool add", "Add servers, or change their weight",
          [](Command& command) { return PutEach(command, command.options.weight, std::nullopt); },
          [&options, weight](const std::set<std::string>&) {
            return CheckWeight(*weight, &options);
          })
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names in any form, such as host:port")
      .String("--weight", weight.get(),
              "Weight of each server, 0 to 1000 (default: 1 for new servers)")
      .Footer("Example: ballast pool add caches 10.0.0.1:11211 10.0.0.2:11211 --weight 1.5");
  verbs.Add("pool remove", "Remove servers", RunPoolRemove)
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names")
      .Footer("Example: ballast pool remove caches 10.0.0.1:11211");
  verbs
      .Add("pool drain", "Stop routing to servers, but keep their weights",
           [](Command& command) { return SetDraining(command, true); })
      .Positional("POOL", &options.pool, "Pool name")
      .Positionals("SERVER", &options.servers, "Server names")
      .Footer("Example: ballast pool drain caches 10.0.0.1:11211");
  verbs
      .Add("pool undrain", "Resume routing to drained servers",
           [](Command& command) { return SetDraining(command, false); })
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

// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/hosts.h"

#include <iterator>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/ip_network.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {
namespace {

constexpr int kFirstClusterPort = 7400;
constexpr int kPortsPerServer = 100;  // where several share a host

using MinioServer = std::pair<std::string, int>;  // host and S3 port
using DisksByServer = std::map<MinioServer, std::vector<std::string>>;

absl::StatusOr<DisksByServer> GroupByServer(std::vector<std::string> urls, int default_port) {
  for (std::string& url : urls) {
    if (!IsDiskUrl(url)) {
      return absl::InvalidArgumentError(
          "one disk is a URL and another is not a URL; name all in the same way");
    }
    url.erase(0, url.find("://") + 3);
    if (url.find_first_of("@?#") != std::string::npos)
      return absl::InvalidArgumentError("the URL of a disk has only a host, a port and a path");
  }
  ASSIGN_OR_RETURN(const auto disks, ExpandDisks(urls, [](const std::string&) { return false; }));
  DisksByServer servers;
  for (const std::string& disk : disks) {
    const std::string address = absl::AsciiStrToLower(disk.substr(0, disk.find('/')));
    const std::vector<std::string> names =
        absl::StrSplit(disk.substr(address.size()), '/', absl::SkipEmpty());
    MinioServer server(address, default_port);
    if (absl::StrContains(address, ':') && !address.ends_with(']'))
      server = MinioServer(std::string(HostOfAddress(address)), PortOfAddress(address));
    if (server.first.empty() || server.second == 0 || names.empty())
      return absl::InvalidArgumentError(absl::StrCat("'", disk, "' is not HOST[:PORT]/PATH"));
    servers[server].push_back("/" + absl::StrJoin(names, "/"));
  }
  return servers;
}

absl::StatusOr<MinioServer> FindOwnServer(const DisksByServer& servers, const std::string& listen,
                                          const std::string& cluster_address,
                                          absl::FunctionRef<bool(const std::string&)> is_own) {
  const int port = PortOfAddress(listen);
  for (const std::string& address : {cluster_address, listen}) {
    MinioServer named(absl::AsciiStrToLower(HostOfAddress(address)), port);
    if (servers.contains(named)) return named;
  }
  std::vector<std::string> own;
  for (const auto& [server, disks] : servers) {
    if (server.second == port && is_own(server.first)) own.push_back(server.first);
  }
  if (own.size() == 1) return MinioServer(own.front(), port);
  return absl::InvalidArgumentError(absl::StrCat(
      own.empty() ? absl::StrCat("none of the disks' URLs leads to port ", port, " of this machine")
                  : absl::StrCat("both ", own[0], " and ", own[1], " are this machine"),
      "; name its host and port in --address"));
}

}  // namespace

bool IsDiskUrl(const std::string& argument) {
  return argument.starts_with("http://") || argument.starts_with("https://");
}

absl::StatusOr<MinioHosts> PlanMinioHosts(const std::vector<std::string>& urls,
                                          const std::string& listen,
                                          const std::string& cluster_address,
                                          absl::FunctionRef<bool(const std::string&)> is_own) {
  ASSIGN_OR_RETURN(const DisksByServer servers, GroupByServer(urls, PortOfAddress(listen)));
  ASSIGN_OR_RETURN(const MinioServer own, FindOwnServer(servers, listen, cluster_address, is_own));
  const auto offset = [&servers](const MinioServer& server) {
    const auto first_of_host = servers.lower_bound(MinioServer(server.first, 0));
    return kPortsPerServer * static_cast<int>(std::distance(first_of_host, servers.find(server)));
  };
  const int first_port =
      cluster_address.empty() ? kFirstClusterPort : PortOfAddress(cluster_address) - offset(own);
  MinioHosts hosts;
  for (const auto& [server, disks] : servers) {
    if (server == own) hosts.own = hosts.peers.size();
    hosts.peers.push_back(absl::StrCat(server.first, ":", first_port + offset(server)));
  }
  hosts.disks = servers.at(own);
  return hosts;
}

}  // namespace ballast::standalone

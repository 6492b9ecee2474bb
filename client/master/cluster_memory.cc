// SPDX-License-Identifier: Apache-2.0
#include "client/master/cluster_memory.h"

#include <stdlib.h>
#include <sys/stat.h>

#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/public/sink.h"
#include "common/base/crc32c.h"
#include "common/base/uuid.h"
#include "common/routing/shard_router.h"
#include "common/types/shard_config.h"
#include "protos/cluster_service.pb.h"

namespace ballast::client {
namespace {

// The file: this line, then "CRC32C-OF-THE-REST CONTROLLERS CLUSTER-ID SHARDS[ LEARNED[ tls]]\n",
// then the configuration as Protocol Buffers write it. LEARNED: the controllers that the cluster named.
constexpr absl::string_view kFirstLine = "ballast cluster 1\n";

std::string ReadFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string Body(const std::string& controllers, const KnownCluster& cluster) {
  const std::string learned = absl::StrJoin(cluster.facts.controllers(), ",");
  const bool secured =
      !learned.empty() && cluster.facts.security_mode() >= v1::SECURITY_MODE_ENFORCED;
  return absl::StrCat(controllers, " ", cluster.facts.cluster_id(), " ",
                      cluster.facts.shard_count(), learned.empty() ? "" : " ", learned,
                      secured ? " tls" : "", "\n", cluster.configuration.SerializeAsString());
}

}  // namespace

std::string ClusterMemory::DefaultFolder() {
  const char* const cache = ::getenv("XDG_CACHE_HOME");
  if (cache != nullptr && cache[0] == '/') {
    return absl::StrCat(cache, "/ballast");
  }
  const char* const home = ::getenv("HOME");
  return home != nullptr && home[0] == '/' ? absl::StrCat(home, "/.cache/ballast") : "";
}

std::string ClusterMemory::PathOf(const std::vector<std::string>& controllers) const {
  return absl::StrFormat("%s/cluster-%016x", folder_, StableHash(absl::StrJoin(controllers, ",")));
}

std::optional<KnownCluster> ClusterMemory::Recall(
    const std::vector<std::string>& controllers) const {
  if (folder_.empty()) {
    return std::nullopt;
  }
  const std::string file = ReadFile(PathOf(controllers));
  absl::string_view rest = file;
  if (!absl::ConsumePrefix(&rest, kFirstLine)) {
    return std::nullopt;
  }
  const std::pair<absl::string_view, absl::string_view> checked =
      absl::StrSplit(rest, absl::MaxSplits(' ', 1));
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(checked.second, absl::MaxSplits('\n', 1));
  const std::vector<std::string> facts = absl::StrSplit(parts.first, ' ');
  uint32_t crc32c = 0;
  uint32_t shards = 0;
  KnownCluster known;
  if (!absl::SimpleHexAtoi(checked.first, &crc32c) ||
      crc32c != ComputeCrc32c(checked.second).value || facts.size() < 3 || facts.size() > 5 ||
      facts[0] != absl::StrJoin(controllers, ",") || !IsUuid(facts[1]) ||
      !absl::SimpleAtoi(facts[2], &shards) ||
      !known.configuration.ParseFromArray(parts.second.data(),
                                          static_cast<int>(parts.second.size())) ||
      !ShardConfig::FromProto(known.configuration).ok()) {
    return std::nullopt;
  }
  known.facts.set_cluster_id(facts[1]);
  known.facts.set_shard_count(shards);
  if (facts.size() == 5) known.facts.set_security_mode(v1::SECURITY_MODE_ENFORCED);
  if (facts.size() >= 4) {
    for (const absl::string_view address : absl::StrSplit(facts[3], ',')) {
      known.facts.add_controllers(std::string(address));
    }
  }
  return known;
}

void ClusterMemory::Keep(const std::vector<std::string>& controllers,
                         const KnownCluster& cluster) const {
  if (folder_.empty()) {
    return;
  }
  const std::string body = Body(absl::StrJoin(controllers, ","), cluster);
  const std::string file =
      absl::StrCat(kFirstLine, absl::Hex(ComputeCrc32c(body).value, absl::kZeroPad8), " ", body);
  const std::string path = PathOf(controllers);
  if (ReadFile(path) == file) {
    return;  // as nearly always
  }
  ::mkdir(folder_.substr(0, folder_.rfind('/')).c_str(), 0700);
  ::mkdir(folder_.c_str(), 0700);
  auto sink = CreateFileSink(path);
  if (sink.ok() && (*sink)->WriteAt(0, file).ok()) {
    (*sink)->Finish().IgnoreError();
  }
}

}  // namespace ballast::client

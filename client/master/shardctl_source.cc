// SPDX-License-Identifier: Apache-2.0
#include "client/master/shardctl_source.h"

#include <stdlib.h>
#include <sys/stat.h>

#include <fstream>
#include <iterator>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "client/public/sink.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/routing/shard_router.h"
#include "common/rpc/peers/patience.h"
#include "common/types/cluster/shard_config.h"
#include "protos/cluster_service.pb.h"

namespace ballast::client {
namespace {

// No cancellation ends a refresh, so a cancelled call can wait this long.
constexpr absl::Duration kRefreshTimeMax = absl::Seconds(10);

}  // namespace

absl::StatusOr<v1::Configuration> ShardctlSource::CurrentConfiguration() {
  absl::ReleasableMutexLock lock(&mu_);
  const bool known = known_.configuration.version() != 0;
  lock.Release();
  return CurrentConfiguration(known ? std::min(refresh_limit_, kRefreshTimeMax)
                                    : absl::InfiniteDuration());
}

absl::StatusOr<v1::Configuration> ShardctlSource::CurrentConfiguration(absl::Duration limit) {
  auto response = controller_.Query(v1::QueryRequest(), std::min(limit, Limit()));
  KnownCluster known;
  {
    absl::MutexLock lock(&mu_);
    answers_ = response.ok();
    if (response.ok()) {
      moving_.assign(response->moving().begin(), response->moving().end());
      *known_.facts.mutable_controllers() = response->controllers();
    }
    if (response.ok() && response->configuration().version() > 0) {
      known_.configuration = response->configuration();
    } else if (!response.ok() && known_.configuration.version() == 0) {
      // It fell silent after it had said which cluster it is: as if it had not answered at all.
      const auto before = memory_.Recall(controllers_);
      if (before.has_value() && before->facts.cluster_id() == known_.facts.cluster_id()) {
        known_.configuration = before->configuration;
      }
    }
    known = known_;
  }
  if (known.configuration.version() == 0) {
    RETURN_IF_ERROR(response.status());
  } else if (response.ok()) {
    memory_.Keep(controllers_, known);
  }
  // Without an answer still right, nearly always; masters say so if it is not.
  return std::move(known.configuration);
}

absl::StatusOr<v1::Registry> ShardctlSource::CurrentRegistry(absl::Duration limit) {
  auto response = controller_.Watch(v1::WatchRequest(), std::min(limit, Limit()));
  {
    absl::MutexLock lock(&mu_);
    answers_ = response.ok();
  }
  RETURN_IF_ERROR(response.status());
  return std::move(*response->mutable_registry());
}

std::vector<v1::MovingShard> ShardctlSource::MovingShards() {
  absl::MutexLock lock(&mu_);
  return moving_;
}

absl::Duration ShardctlSource::Limit() {
  absl::MutexLock lock(&mu_);
  return answers_ || known_.configuration.version() == 0 ? absl::InfiniteDuration()
                                                         : AdaptedTimeout(kControllerWait);
}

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

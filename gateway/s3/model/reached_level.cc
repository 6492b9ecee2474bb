// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/reached_level.h"

#include <set>
#include <string>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "client/records/storage.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

absl::Status CheckReachedLevel(client::Client& client, FeatureLevel level) {
  static absl::Mutex mu(absl::kConstInit);
  static auto& passed = *new std::set<std::pair<std::string, FeatureLevel>>();
  const std::string cluster = client.cluster().cluster_id();
  {
    const absl::MutexLock lock(&mu);
    if (passed.contains({cluster, level})) return absl::OkStatus();
  }
  RETURN_IF_ERROR(client::CheckRecordLevel(client, level));
  const absl::MutexLock lock(&mu);
  passed.emplace(cluster, level);
  return absl::OkStatus();
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/refresher.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "gateway/s3/vault/keys.h"
#include "protos/findings.pb.h"

namespace ballast::s3::vault {

Refresher::~Refresher() {
  stop_.Cancel();
  ring_.vault_keys()->Cancel();
}

void Refresher::Configure(const config::Settings& settings, const std::string& authorities) {
  const std::vector<Settings> entries = EntriesOf(settings, authorities);
  ring_.vault_keys()->Configure(entries);
  in_use_ = !entries.empty();
  job_.Wake();
  if (!in_use_ || std::exchange(started_, true)) return;
  job_.Start({.name = "key_service",
              .interval = absl::Seconds(10),
              .remedy = "start or unseal Vault, or correct its policy or the settings; content "
                        "under its keys returns 503 once they leave the cache"},
             [this] { return Run(); });
}

JobResult Refresher::Run() {
  Keys& keys = *ring_.vault_keys();
  std::set<std::string> problems;
  const auto add = [&problems](const std::vector<absl::Status>& statuses) {
    for (const absl::Status& status : statuses) {
      if (!status.ok()) problems.emplace(status.message());
    }
  };
  add(keys.CheckServers());
  const auto stored = ring_.KeysInVault(&stop_);
  if (stored.ok()) add(keys.Refresh(*stored));
  JobResult result(absl::OkStatus(), keys.CheckInterval());
  // An outage of the cluster says nothing about Vault.
  result.skipped = stop_.cancelled() || (!stored.ok() && problems.empty());
  if (!problems.empty()) {
    result.status = absl::UnavailableError(absl::StrJoin(problems, "; "));
    result.finding = v1::Finding::CODE_KEY_SERVICE_UNAVAILABLE;
    result.pause = std::min(*result.pause, absl::Seconds(2));
  } else if (stored.ok() && !in_use_) {
    result.pause = absl::InfiniteDuration();
  }
  return result;
}

}  // namespace ballast::s3::vault

// SPDX-License-Identifier: Apache-2.0
// The operators and clients of a cluster with storage classes.
#include <map>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/types/objects/storage_class.h"
#include "tests/sim/chunks/chunk_faults.h"

namespace ballast::testing {
namespace {

constexpr const char* kSimClasses[] = {"STANDARD", "STANDARD_IA", "GLACIER"};
constexpr const char* kSimLabels[] = {"ssd", "hdd", "hdd"};

}  // namespace

void ChangeClassAtRandom(ChunkCluster& cluster) {
  constexpr ErasureProfile kProfiles[] = {{}, {2, 1}, {2, 2}, {4, 2}};
  Rng& rng = cluster.rng();
  const size_t number = rng.Below(std::size(kSimClasses));
  v1::ClassRule rule;
  rule.set_name(kSimClasses[number]);
  if (!rng.OneIn(5)) rule.set_label(kSimLabels[number]);
  if (number > 0 && !rng.OneIn(4)) {
    const ErasureProfile profile = kProfiles[rng.Below(std::size(kProfiles))];
    v1::Protection& protection = *rule.mutable_protection();
    protection.set_failures(profile.coded() ? profile.parity : 2);
    if (profile.coded()) {
      protection.set_mode(v1::ERASURE_MODE_FIXED);
      profile.CopyTo(protection);
    }
  }
  cluster.Trace("class " + rule.ShortDebugString());
  cluster.shardctl().SetClass(rule);
}

void RelabelAtRandom(ChunkCluster& cluster) {
  Rng& rng = cluster.rng();
  const v1::Registry& registry = cluster.shardctl().registry();
  const int number = static_cast<int>(rng.Below(registry.servers_size()));
  cluster.shardctl().SetLabel(registry.servers(number).server_id(), kSimLabels[rng.Below(3)]);
}

void LabelEvenly(ChunkCluster& cluster) {
  std::map<std::string, size_t> disks;
  for (size_t i = 0; i < cluster.server_count(); ++i) {
    if (cluster.Lost(i)) continue;
    cluster.shardctl().SetLabel(cluster.server_id(i), kSimLabels[disks[cluster.zone(i)]++ > 0]);
  }
}

void NameClassAtRandom(Rng& rng, MasterRequest& request) {
  const char* const name = kSimClasses[rng.Below(std::size(kSimClasses))];
  const auto add_entry = [name](auto& message) {
    v1::UserMetadata& entry = *message.add_metadata();
    entry.set_name(kStorageClassEntry);
    entry.set_value(name);
  };
  if (auto* const begin = std::get_if<v1::BeginWriteRequest>(&request.body)) {
    if (begin->upload_id() == 0) begin->set_storage_class(name);
  } else if (auto* const upload = std::get_if<v1::BeginUploadRequest>(&request.body)) {
    add_entry(*upload);
  } else if (auto* const commit = std::get_if<v1::CommitObjectRequest>(&request.body)) {
    add_entry(*commit);
  }
}

}  // namespace ballast::testing

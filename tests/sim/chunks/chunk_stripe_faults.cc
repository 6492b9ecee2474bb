// SPDX-License-Identifier: Apache-2.0
// The faults and operators that only clusters with erasure-coded chunks have.
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/chunks/chunk_faults.h"

namespace ballast::testing {
namespace {

constexpr size_t kGrownServersMax = 10;

}  // namespace

void ChangeProtectionAtRandom(ChunkCluster& cluster) {
  constexpr ErasureProfile kProfiles[] = {{}, {2, 1}, {2, 2}, {2, 2}, {3, 2}, {4, 2}, {4, 2}};
  Rng& rng = cluster.rng();
  const std::string bucket =
      rng.OneIn(3) ? absl::StrCat("client", rng.Below(cluster.profile().clients)) : "";
  if (!bucket.empty() && rng.OneIn(3)) {
    cluster.Trace(absl::StrCat("unprotect ", bucket));
    return cluster.shardctl().RemoveProtection(bucket);
  }
  const ErasureProfile profile = kProfiles[rng.Below(std::size(kProfiles))];
  v1::Protection protection;
  protection.set_bucket(bucket);
  protection.set_failures(profile.coded() ? profile.parity : 2);
  if (profile.coded() && rng.OneIn(5)) {
    protection.set_mode(v1::ERASURE_MODE_AUTO);
  } else if (profile.coded()) {
    protection.set_mode(v1::ERASURE_MODE_FIXED);
    profile.CopyTo(protection);
  }
  cluster.Trace(absl::StrCat("protect '", bucket, "' ", profile.ToString(), " in mode ",
                             static_cast<int>(protection.mode())));
  cluster.shardctl().SetProtection(protection);
}

void ChunkFaults::StartStripeFaults() {
  cluster_.checker().SetOnDerived([this](ChunkHandle handle, DiskId disk) {
    if (!active_ || !cluster_.rng().OneIn(12)) return;
    const uint64_t delay_ms = cluster_.rng().OneIn(2) ? 0 : cluster_.rng().Below(500);
    Later(absl::Milliseconds(delay_ms), [this, handle, disk] { StrikeAtConversion(handle, disk); });
  });
  NextStripeFault();
}

void ChunkFaults::NextStripeFault() {
  Later(absl::Milliseconds(cluster_.rng().Between(500, 5000)), [this] {
    if (!active_) return;
    if (cluster_.profile().classes && cluster_.rng().OneIn(3)) {
      (cluster_.rng().OneIn(2) ? ChangeClassAtRandom : RelabelAtRandom)(cluster_);
      Did("class or label changed");
    }
    const uint64_t dice = cluster_.rng().Below(10);
    if (dice < (cluster_.profile().bundles ? 1u : 3u)) {
      ChangeProtectionAtRandom(cluster_);
      Did("protection changed");
    } else if (dice < 9) {
      RotSomeStripe();
    } else if (cluster_.server_count() < kGrownServersMax) {
      cluster_.AddServer();
      Did("server added");
    }
    NextStripeFault();
  });
}

bool ChunkFaults::RotIfAllowed(DiskId disk, ChunkHandle handle) {
  for (size_t number = 0; number < cluster_.server_count(); ++number) {
    if (cluster_.disk_id(number) == disk && !cluster_.Lost(number) &&
        cluster_.checker().MayDestroy(disk, handle)) {
      Rot(number, handle);
      return true;
    }
  }
  return false;
}

void ChunkFaults::RotSomeStripe() {
  Rng& rng = cluster_.rng();
  const std::vector<std::vector<ChunkHandle>> stripes = cluster_.profile().bundles
                                                            ? cluster_.checker().LoggedBundles()
                                                            : cluster_.checker().LoggedStripes();
  if (stripes.empty()) return;
  const std::vector<ChunkHandle>& fragments = stripes[rng.Below(stripes.size())];
  for (uint64_t left = rng.Between(1, 2); left > 0; --left) {
    const ChunkHandle handle = fragments[rng.Below(fragments.size())];
    for (const DiskId disk : cluster_.checker().SoundOn(handle)) {
      if (RotIfAllowed(disk, handle)) Did("fragment rots");
    }
  }
}

void ChunkFaults::StrikeAtConversion(ChunkHandle handle, DiskId disk) {
  switch (cluster_.rng().Below(4)) {
    case 0:
      ElectAnother();
      Did("conversion, then election");
      break;
    case 1:
      if (KillSomeServer(/*power_loss=*/true)) Did("conversion, then power loss");
      break;
    default:
      if (RotIfAllowed(disk, handle)) Did("conversion, then rot");
  }
}

}  // namespace ballast::testing

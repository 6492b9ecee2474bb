// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "tests/sim/chunks/chunk_cluster.h"

namespace ballast::testing {

// What goes wrong in a simulated cluster, at random.
//
// The budget, within which nothing acknowledged may be lost:
//   * any process may be killed, paused, cut off and restarted at any time, any number at once
//   * any disk may lose power: what was not synced is gone or torn
//   * rot and the loss of whole disks never take the last sound replica, trimmed ones not counted,
//     that the log needs (ChunkChecker::MayDestroy); all others they take at any moment, noticed or
//     not
//   * of a stripe they likewise leave k different fragments
//   * a master with an old, empty or foreign folder gets no clients, and runs for less time than a
//     draft takes to expire (it expires drafts by its own clock); there is none in a cluster with stripes,
//     because its conversions would be lost with its log
//
// Concurrency: one thread. Ownership: the cluster outlives it.
class ChunkFaults {
 public:
  ChunkFaults(ChunkCluster& cluster, bool harsh);
  ~ChunkFaults();

  void Start();
  // No new faults; those under way end by themselves or in Converge.
  void Stop() { active_ = false; }
  // How often each kind was done.
  const std::map<std::string, uint64_t>& done() const { return done_; }

 private:
  void Next();
  // Operators move shards between groups, again and again, while controllers fail.
  void Reconfigure();
  void OneFault();
  void Later(absl::Duration delay, std::function<void()> task);
  bool Did(const std::string& kind);

  bool KillSomeServer(bool power_loss);
  bool FailSomeDiskSoon();
  bool PauseSomeServer();
  bool SendServerAway();
  bool LoseSomeServer();
  bool RotSomeReplica();
  bool FillSomeDisk();
  bool TakeSomeDiskAway();
  bool KillMaster(size_t number);
  bool PauseSomeMaster();
  bool ElectAnother();
  bool TrySomeImpostor();
  bool TormentSomeLog();
  bool CutSomeLink();
  bool IsolateSomebody();
  bool BreakStreams();
  bool ChangeWeather();
  bool DrainSomeServer();
  bool AskForRebalancing();
  bool LetAnOldBootSpeak();
  // The master has just logged that the replica at `server` may go: what it relied on changes
  // before the delete is carried out.
  void StrikeAtTrim(ChunkHandle handle, size_t server);
  // A writer stands still between writing this chunk and sealing it.
  void StrikeAtUpload(ChunkHandle handle);
  void Rot(size_t number, ChunkHandle handle);
  void RestartServerLater(size_t number, absl::Duration delay);

  void StartStripeFaults();
  void NextStripeFault();
  bool RotIfAllowed(DiskId disk, ChunkHandle handle);
  void RotSomeStripe();
  // A conversion has just stored this fragment.
  void StrikeAtConversion(ChunkHandle handle, DiskId disk);

  ChunkCluster& cluster_;
  const bool harsh_;
  const std::shared_ptr<ChunkFaults*> alive_;
  bool active_ = false;
  size_t servers_lost_ = 0;
  std::map<std::string, uint64_t> done_;
};

// An operator sets the protection of the store or of a client's bucket, or removes the latter.
void ChangeProtectionAtRandom(ChunkCluster& cluster);
// Likewise the disks and the protection of a storage class, or the label of a disk.
void ChangeClassAtRandom(ChunkCluster& cluster);
void RelabelAtRandom(ChunkCluster& cluster);
// Each zone gets one SSD.
void LabelEvenly(ChunkCluster& cluster);
// For SimClient::SetAmend. A commit mostly names another class than its write began with, as after a transition.
void NameClassAtRandom(Rng& rng, MasterRequest& request);

}  // namespace ballast::testing

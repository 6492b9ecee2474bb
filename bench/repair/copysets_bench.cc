// SPDX-License-Identifier: Apache-2.0
// How many losses of three disks lose data, and how long a rebuild takes, with and without copysets.
// It runs the leader's planners on a sample of chunks.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "common/cli/command_line.h"
#include "tests/support/placement_model.h"

namespace ballast::master {
namespace {

constexpr uint32_t kMachineDisks = 10;
constexpr double kFill = 0.6;
constexpr double kMeanDiskBytes = 16e12;
constexpr double kRebuildBytesPerSecond = 100e6;  // of a disk, reads and writes together
constexpr uint32_t kRebuiltDisks = 30;

struct Options {
  uint32_t disks = 1000;
  uint32_t pieces = 3000;
};

double CountTriples(size_t disks) {
  const auto n = static_cast<double>(disks);
  return n * (n - 1) * (n - 2) / 6;
}

class Simulation {
 public:
  Simulation(const Options& options, ErasureProfile profile, bool uses_copysets)
      : options_(options), profile_(profile), model_(profile) {
    model_.uses_copysets = uses_copysets;
  }

  void RunFreshAndReplaced() {
    GrowTo(options_.disks);
    Report("fresh");
    for (uint32_t i = 1; i <= options_.disks / 5; ++i) {
      model_.Replace(ServerIndex(5 * i));
      if (i % 50 == 0) Settle();
    }
    Settle();
    Report("a fifth replaced");
    if (model_.uses_copysets) return;
    model_.uses_copysets = true;
    Settle();
    Report("upgraded from 1.0");
  }

  void RunGrown() {
    for (uint32_t tenths = 1; tenths < 10; ++tenths) GrowTo(options_.disks * tenths / 10);
    for (uint32_t disks = options_.disks - 5; disks <= options_.disks; ++disks) GrowTo(disks);
    Report("grown tenfold");
  }

 private:
  void Settle() {
    rebalanced_ += model_.Rebalance();
    gathered_ += model_.Gather();
  }

  // Disks have a half, one, or one and a half times the mean size.
  void GrowTo(uint32_t disks) {
    for (auto i = static_cast<uint32_t>(model_.disks.size()); i < disks; ++i) {
      model_.AddDisk(i / kMachineDisks, uint64_t{options_.pieces} * (1 + i % 3) / 2);
    }
    Settle();
    model_.Write(static_cast<size_t>(kFill * disks * options_.pieces / profile_.fragments()) -
                 model_.chunks.size());
  }

  // The share of all triples of disks that are within one of these groups, on three machines.
  double CoveredShare(const Chains& groups) const {
    const ClusterView view = model_.View();
    const auto machine = [&](size_t index) { return view.DomainAt(index - 1); };
    std::vector<bool> seen(static_cast<size_t>(CountTriples(view.size() + 1)));
    double count = 0;
    for (std::vector<ServerIndex> group : groups) {
      absl::c_sort(group);
      for (size_t i = 0; i < group.size(); ++i) {
        for (size_t j = 0; j < i; ++j) {
          for (size_t k = 0; k < j; ++k) {
            const size_t a = group[i].value(), b = group[j].value(), c = group[k].value();
            if (machine(a) == machine(b) || machine(a) == machine(c) || machine(b) == machine(c))
              continue;
            const size_t triple = a * (a - 1) * (a - 2) / 6 + b * (b - 1) / 2 + c;
            count += seen[triple] ? 0 : 1;
            seen[triple] = true;
          }
        }
      }
    }
    return count / CountTriples(options_.disks);
  }

  // For disks of real size: every triple of a set, and random ones for the chunks outside the sets.
  double ProjectFatalShare(size_t scattered) const {
    const double in_sets =
        model_.uses_copysets ? CoveredShare(Copysets::Of(model_.registry)->members()) : 0;
    const double all = CountTriples(options_.disks);
    const double apart = CountTriples(options_.disks / kMachineDisks) * std::pow(kMachineDisks, 3);
    const double drawn = static_cast<double>(scattered) * RealBytesPerPiece() /
                         PlacementModel::kPieceBytes * CountTriples(profile_.fragments());
    return in_sets + (apart / all - in_sets) * (1 - std::exp(-drawn / apart));
  }

  double RealBytesPerPiece() const { return kMeanDiskBytes / options_.pieces; }

  // Means over several lost disks.
  struct Rebuild {
    double partners = 0;
    double even_minutes = 0;     // if all partners had the same load
    double busiest_minutes = 0;  // of the busiest partner, which a sample overstates
  };
  Rebuild MeasureRebuild() {
    const double piece_minutes = RealBytesPerPiece() / kRebuildBytesPerSecond / 60;
    Rebuild mean;
    const std::vector<PlacementCandidate> alive = model_.Candidates();
    for (uint32_t i = 0; i < kRebuiltDisks; ++i) {
      const ServerIndex lost = alive[i * alive.size() / kRebuiltDisks].server;
      std::map<ServerIndex, double> minutes;
      model_.SetAlive(lost, false);
      model_.PlanEvacuation(lost, [&](size_t chunk, ServerIndex target) {
        std::vector<ServerIndex> involved = model_.chunks[chunk];
        std::erase(involved, lost);
        involved.resize(profile_.data);
        involved.push_back(target);
        for (const ServerIndex server : involved) minutes[server] += piece_minutes;
      });
      model_.SetAlive(lost, true);
      const auto partners = static_cast<double>(minutes.size());
      double busiest = 0;
      for (const auto& [server, own] : minutes) {
        busiest = std::max(busiest, own);
        mean.even_minutes += own / partners / kRebuiltDisks;
      }
      mean.partners += partners / kRebuiltDisks;
      mean.busiest_minutes += busiest / kRebuiltDisks;
    }
    return mean;
  }

  void Report(const char* history) {
    const size_t scattered = model_.uses_copysets ? model_.CountScattered() : model_.chunks.size();
    const Rebuild rebuild = MeasureRebuild();
    double emptiest = 100;
    double fullest = 0;
    for (const ServerView& disk : model_.disks) {
      if (!disk.alive) continue;
      emptiest = std::min(emptiest, disk.fill_pct());
      fullest = std::max(fullest, disk.fill_pct());
    }
    const auto pieces = static_cast<double>(model_.chunks.size() * profile_.fragments());
    std::printf(
        "| %u+%u | %s | %s | %zu | %.2f | %.2f | %.0f | %.0f to %.0f | %.0f to %.0f | %.0f | %.0f "
        "|\n",
        profile_.data, profile_.parity, model_.uses_copysets ? "copysets" : "random", history,
        scattered, 100 * CoveredShare(model_.chunks), 100 * ProjectFatalShare(scattered),
        rebuild.partners, rebuild.even_minutes, rebuild.busiest_minutes, emptiest, fullest,
        100 * static_cast<double>(rebalanced_) / pieces,
        100 * static_cast<double>(gathered_) / pieces);
    std::fflush(stdout);
    rebalanced_ = gathered_ = 0;
  }

  const Options options_;
  const ErasureProfile profile_;
  PlacementModel model_;
  size_t rebalanced_ = 0;  // pieces, since the last report
  size_t gathered_ = 0;
};

int Main(int argc, char** argv) {
  Options options;
  CommandLine command_line("copysets_bench",
                           "Simulate data loss and rebuild time with and without copysets.",
                           "BALLAST_COPYSETS_BENCH");
  command_line.global().Uint("--disks", &options.disks, "Disks, ten to a machine (600 to 2000)");
  command_line.global().Uint("--pieces", &options.pieces,
                             "Replicas or fragments that fill a mean disk (at least 100)");
  command_line.ParseOrExit(argc, argv);
  if (options.disks < 600 || options.disks > 2000 || options.pieces < 100) {
    std::fputs("copysets_bench: --disks must be 600 to 2000, and --pieces at least 100\n", stderr);
    return 2;
  }
  std::puts(
      "| profile | placement | history | chunks outside sets | fatal in sample, % | fatal at full "
      "size, % "
      "| partners | rebuild, min | fill, % | rebalanced, % | gathered, % |\n"
      "|---|---|---|---|---|---|---|---|---|---|---|");
  for (const ErasureProfile profile : {ErasureProfile{4, 2}, ErasureProfile{1, 2}}) {
    for (const bool uses_copysets : {false, true}) {
      Simulation(options, profile, uses_copysets).RunGrown();
      Simulation(options, profile, uses_copysets).RunFreshAndReplaced();
    }
  }
  return 0;
}

}  // namespace
}  // namespace ballast::master

int main(int argc, char** argv) { return ballast::master::Main(argc, argv); }

// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/reported_usage.h"

#include <algorithm>
#include <cmath>

namespace ballast::gateway {
namespace {

// Smaller percentages are too rough to divide by.
constexpr double kPctMin = 0.01;

}  // namespace

ReportedUsage::Usage ReportedUsage::OnReport(ServerIndex server, double pct,
                                             const AdoptedChunks::Tally& tally) {
  pct = std::isfinite(pct) ? std::clamp(pct, 0.0, 100.0) : 0;
  if (tally.listed > 0 && pct >= kPctMin) {
    const double bytes = static_cast<double>(tally.listed) * static_cast<double>(chunk_bytes_);
    capacities_[server] = static_cast<uint64_t>(bytes * 100 / pct);
  }
  const auto computed = capacities_.find(server);
  Usage usage;
  usage.capacity_bytes = computed != capacities_.end() ? computed->second : MeanCapacity();
  const double unreported_bytes =
      (static_cast<double>(tally.received_unlisted) - static_cast<double>(tally.deleted_listed)) *
      static_cast<double>(chunk_bytes_);
  usage.utilization_pct = std::clamp(
      pct + unreported_bytes * 100 / static_cast<double>(usage.capacity_bytes), 0.0, 100.0);
  return usage;
}

uint64_t ReportedUsage::MeanCapacity() const {
  if (capacities_.empty()) {
    return default_capacity_bytes_;
  }
  double sum = 0;
  for (const auto& [server, capacity] : capacities_) {
    sum += static_cast<double>(capacity);
  }
  return std::max<uint64_t>(1,
                            static_cast<uint64_t>(sum / static_cast<double>(capacities_.size())));
}

}  // namespace ballast::gateway

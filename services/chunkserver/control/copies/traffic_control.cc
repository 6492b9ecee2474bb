// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/traffic_control.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/types/limits.h"
#include "services/chunkserver/control/post_gate.h"

namespace ballast::chunkserver {
namespace {

constexpr uint64_t kMegabyte = 1'000'000;
constexpr uint32_t kWholePpm = 1'000'000;
// The highest rate of late is half forgotten after some 3 s.
constexpr double kRateDecay = 0.9;
// Slower background work, in all, is not felt: a scrub at its floor must not count, since it hardly
// ever ends, and what is normal without it would not be known.
constexpr double kFeltBytesPerSecond = 4e6;
// Cuts below this are told of, at most so often.
constexpr double kLoggedBelow = 0.5;
constexpr absl::Duration kLogInterval = absl::Minutes(1);
// What repair keeps, however slowly clients are served; or half of its limit, if that is less.
constexpr uint64_t kRepairBytesPerSecondMin = 100 * kMegabyte;
// What deferrable repair and rebalancing keep under congestion.
constexpr uint64_t kRepairFloor = 10 * kMegabyte;
constexpr uint64_t kRebalanceFloor = 2 * kMegabyte;
// A timer that is this late shows an overloaded processor. That counts for 10 s after a client's request.
constexpr absl::Duration kLateTimer = absl::Milliseconds(50);
constexpr int kPeriodsUntilIdle = 20;
// The calls, the sync and the log entry of a copy, as bytes.
constexpr uint64_t kCopyCostBytes = KiB(128);

// Charges one copy at least kCopyCostBytes, so that copies of tiny chunks yield too.
class CopyCostGate final : public TrafficGate {
 public:
  explicit CopyCostGate(std::shared_ptr<TrafficGate> gate) : gate_(std::move(gate)) {}

  uint64_t PieceBytes() const override { return gate_->PieceBytes(); }
  std::optional<Ticket> Ask(uint64_t bytes, Task granted) override {
    return gate_->Ask(std::max(bytes, unpaid_bytes_.exchange(0)), std::move(granted));
  }
  void Cancel(Ticket ticket) override { gate_->Cancel(ticket); }

 private:
  const std::shared_ptr<TrafficGate> gate_;
  std::atomic<uint64_t> unpaid_bytes_{kCopyCostBytes};
};

uint64_t ShareOf(uint64_t total_bytes_per_second, uint32_t share_ppm) {
  if (total_bytes_per_second == 0) {
    return 0;
  }
  const uint64_t share = share_ppm == 0 ? kWholePpm : std::min(share_ppm, kWholePpm);
  // kMbpsMax keeps the product far below 2^64. A share is never rounded down to "no limit".
  return std::max<uint64_t>(total_bytes_per_second * share / kWholePpm, 1);
}

using Gates = std::vector<std::shared_ptr<TrafficGate>>;

// Several gates one after the other, for bytes that are under several limits: they pass when all
// gates have let them.
//
// Guarantees: the last gate's limit holds as it does for the gate alone. A gate before it counts
// bytes when it lets them through, though they may wait at a later one: for who asks for one piece
// at a time, a window of one second holds at most one piece more than that gate would alone let
// pass. PieceBytes is half of what the gates ask for, so that this, too, stays within 5 %.
// Concurrency, lifetime: as TrafficGate. A ticket cancelled halfway has used up the gates that it
// has passed.
class GateChain final : public TrafficGate, public std::enable_shared_from_this<GateChain> {
 public:
  // Requires at least one gate.
  explicit GateChain(Gates gates) : gates_(std::move(gates)) { CHECK(!gates_.empty()); }

  uint64_t PieceBytes() const override {
    uint64_t bytes = gates_.front()->PieceBytes();
    for (const std::shared_ptr<TrafficGate>& gate : gates_) {
      bytes = std::min(bytes, gate->PieceBytes());
    }
    return std::max(bytes / 2 / kBlockBytes, uint64_t{1}) * kBlockBytes;
  }

  std::optional<Ticket> Ask(uint64_t bytes, Task granted) override ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    const Ticket ticket = next_ticket_++;
    Waiting waiting{.bytes = bytes};
    if (PassLocked(ticket, waiting)) {
      return std::nullopt;
    }
    waiting.granted = std::move(granted);
    waiting_.emplace(ticket, std::move(waiting));
    return ticket;
  }

  void Cancel(Ticket ticket) override ABSL_LOCKS_EXCLUDED(mu_) {
    Task dropped;  // destroyed outside the lock
    absl::MutexLock lock(&mu_);
    const auto it = waiting_.find(ticket);
    if (it != waiting_.end()) {
      gates_[it->second.at]->Cancel(it->second.ticket);
      dropped = std::move(it->second.granted);
      waiting_.erase(it);
    }
  }

 private:
  struct Waiting {
    uint64_t bytes = 0;
    Task granted;
    size_t at = 0;  // the gate at which it waits
    Ticket ticket = 0;
  };

  // Asks the gates from waiting.at on; true once all have let it through.
  bool PassLocked(Ticket ticket, Waiting& waiting) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    for (; waiting.at < gates_.size(); ++waiting.at) {
      const std::optional<Ticket> waits =
          gates_[waiting.at]->Ask(waiting.bytes, [weak = weak_from_this(), ticket] {
            if (const auto self = weak.lock()) {
              self->OnPassed(ticket);
            }
          });
      if (waits.has_value()) {
        waiting.ticket = *waits;
        return false;
      }
    }
    return true;
  }

  void OnPassed(Ticket ticket) ABSL_LOCKS_EXCLUDED(mu_) {
    Task granted;
    {
      absl::MutexLock lock(&mu_);
      const auto it = waiting_.find(ticket);
      if (it == waiting_.end()) {
        return;  // cancelled
      }
      ++it->second.at;
      if (!PassLocked(ticket, it->second)) {
        return;
      }
      granted = std::move(it->second.granted);
      waiting_.erase(it);
    }
    granted();
  }

  const Gates gates_;
  absl::Mutex mu_;  // taken before those of the gates
  Ticket next_ticket_ ABSL_GUARDED_BY(mu_) = 1;
  std::map<Ticket, Waiting> waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

TrafficControl::TrafficControl(Executor& executor, Clock& clock)
    : executor_(executor),
      clock_(clock),
      receive_yields_{Yield{YieldingRate(kRepairFloor)}, Yield{YieldingRate(kRebalanceFloor)}},
      send_yield_{YieldingRate(kRebalanceFloor)} {
  for (ClassGates& gates : gates_) {
    gates.receive = BandwidthGate::Make(executor, clock, 0);
    gates.yield = BandwidthGate::Make(executor, clock, 0);
    gates.send = BandwidthGate::Make(executor, clock, 0);
  }
  v1::Settings defaults;
  defaults.set_repair_server_mbps(kRepairServerMbpsDefault);
  defaults.set_rebalance_server_mbps(kRebalanceServerMbpsDefault);
  SetLimits(defaults);
}

size_t TrafficControl::IndexOf(v1::TrafficClass traffic) {
  return traffic == v1::TRAFFIC_CLASS_REPAIR ? kRepair : kRebalance;
}

void TrafficControl::SetLimits(const v1::Settings& settings) {
  absl::MutexLock lock(&mu_);
  limits_[kRepair] = ClassLimits{.server = settings.repair_server_mbps() * kMegabyte,
                                 .total = settings.repair_total_mbps() * kMegabyte};
  limits_[kRebalance] = ClassLimits{.server = settings.rebalance_server_mbps() * kMegabyte,
                                    .total = settings.rebalance_total_mbps() * kMegabyte};
  SetRatesLocked();
  DropEndedLocked();
  for (const CopyGate& copy : copies_) {
    if (const auto gate = copy.gate.lock()) {
      gate->SetRate(ShareOf(limits_[copy.traffic].total, copy.share_ppm));
    }
  }
}

void TrafficControl::SetRatesLocked() {
  const double factor = monitor_.factor();
  // Of the limit, not of what really moves: a repair that has just begun is not to crawl.
  const uint64_t repair =
      std::max(static_cast<uint64_t>(static_cast<double>(limits_[kRepair].server) * factor),
               std::min(limits_[kRepair].server / 2, kRepairBytesPerSecondMin));
  gates_[kRepair].receive->SetRate(repair);
  gates_[kRepair].send->SetRate(repair);
  const uint64_t limit = limits_[kRebalance].server;
  gates_[kRebalance].receive->SetRate(
      BackedOffRate(limit, static_cast<uint64_t>(received_.rate), factor));
  gates_[kRebalance].send->SetRate(
      send_yield_.limit.Within(BackedOffRate(limit, static_cast<uint64_t>(sent_.rate), factor)));
}

void TrafficControl::StartBackOff(std::function<uint64_t()> other_bytes) {
  executor_.Post([this, other_bytes = std::move(other_bytes)]() mutable {
    other_bytes_ = std::move(other_bytes);
    decided_ = clock_.SteadyNow();
    executor_.RunAfter(ForegroundMonitor::kPeriod, [this] { Decide(); });
  });
}

void TrafficControl::OnServed(ForegroundMonitor::Kind kind, absl::Duration service) {
  absl::MutexLock lock(&mu_);
  monitor_.Add(kind, service);
  client_periods_ = kPeriodsUntilIdle;
}

void TrafficControl::OnCongestion() {
  absl::MutexLock lock(&mu_);
  congested_ = true;
}

void TrafficControl::Yield::OnPeriod(const BandwidthGate& gate, double seconds, bool congested) {
  const uint64_t before = std::exchange(granted_bytes, gate.granted_bytes());
  limit.OnPeriod(congested,
                 static_cast<uint64_t>(static_cast<double>(granted_bytes - before) / seconds));
}

void TrafficControl::YieldLocked(double seconds) {
  const bool late = absl::Seconds(seconds) >= ForegroundMonitor::kPeriod + kLateTimer;
  const bool congested =
      std::exchange(congested_, false) || IsProcessCongested() || (late && client_periods_ > 0);
  client_periods_ = std::max(client_periods_ - 1, 0);
  for (size_t i = 0; i < kClasses; ++i) {
    receive_yields_[i].OnPeriod(*gates_[i].yield, seconds, congested);
    gates_[i].yield->SetRate(receive_yields_[i].limit.rate());
  }
  const uint64_t before = send_yield_.limit.rate();
  send_yield_.OnPeriod(*gates_[kRebalance].send, seconds, congested);
  if (send_yield_.limit.rate() != before) {
    SetRatesLocked();
  }
}

double TrafficControl::foreground_factor() const {
  absl::MutexLock lock(&mu_);
  return send_yield_.limit.rate() != 0 ? ForegroundMonitor::kFactorMin : monitor_.factor();
}

void TrafficControl::Measure(const BandwidthGate& gate, double seconds, bool uncut, Meter& meter) {
  const uint64_t granted = gate.granted_bytes();
  const double rate = static_cast<double>(granted - meter.granted_bytes) / seconds;
  meter.granted_bytes = granted;
  if (uncut) {
    meter.rate = std::max(rate, meter.rate * kRateDecay);
  }
}

void TrafficControl::Decide() {
  executor_.RunAfter(ForegroundMonitor::kPeriod, [this] { Decide(); });
  uint64_t moved = other_bytes_();
  for (const ClassGates& gates : gates_) {
    moved += gates.receive->granted_bytes() + gates.send->granted_bytes();
  }
  const SteadyTime now = clock_.SteadyNow();
  const double seconds = std::max(absl::ToDoubleSeconds(now - decided_), 0.1);
  decided_ = now;
  const double moved_since = static_cast<double>(moved - std::exchange(moved_bytes_, moved));
  const bool background = moved_since >= kFeltBytesPerSecond * seconds;
  double factor = 1;
  std::array<absl::Duration, 2> normal;
  {
    absl::MutexLock lock(&mu_);
    const double before = monitor_.factor();
    Measure(*gates_[kRebalance].receive, seconds, before >= 1, received_);
    Measure(*gates_[kRebalance].send, seconds, before >= 1, sent_);
    monitor_.Decide(now, background);
    YieldLocked(seconds);
    factor = monitor_.factor();
    if (factor != before) {
      SetRatesLocked();
    }
    normal = {monitor_.normal(ForegroundMonitor::Kind::kRead),
              monitor_.normal(ForegroundMonitor::Kind::kWrite)};
  }
  if (factor < kLoggedBelow && (!yielded_.has_value() || now - *yielded_ >= kLogInterval)) {
    yielded_ = now;
    LogInfo("traffic_control.yields", {{"factor", absl::StrFormat("%.2f", factor)},
                                       {"normal_read_us", absl::ToInt64Microseconds(normal[0])},
                                       {"normal_write_us", absl::ToInt64Microseconds(normal[1])}});
  }
}

std::shared_ptr<TrafficGate> TrafficControl::SendGate(v1::TrafficClass traffic) const {
  if (traffic == v1::TRAFFIC_CLASS_UNSPECIFIED) {
    return nullptr;
  }
  return gates_[IndexOf(traffic)].send;
}

std::shared_ptr<TrafficGate> TrafficControl::GateForCopy(v1::TrafficClass traffic,
                                                         uint32_t total_share_ppm,
                                                         bool deferrable) {
  if (traffic == v1::TRAFFIC_CLASS_UNSPECIFIED) {
    return nullptr;
  }
  const size_t index = IndexOf(traffic);
  absl::MutexLock lock(&mu_);
  DropEndedLocked();
  auto own = BandwidthGate::Make(executor_, clock_, ShareOf(limits_[index].total, total_share_ppm));
  copies_.push_back(CopyGate{.traffic = index, .share_ppm = total_share_ppm, .gate = own});
  Gates chain = {std::move(own)};
  if (index != kRepair || deferrable) {
    chain.push_back(std::make_shared<CopyCostGate>(gates_[index].yield));
  }
  chain.push_back(gates_[index].receive);
  return std::make_shared<GateChain>(std::move(chain));
}

void TrafficControl::DropEndedLocked() {
  std::erase_if(copies_, [](const CopyGate& copy) { return copy.gate.expired(); });
}

std::shared_ptr<BandwidthGate> BandwidthGate::Make(Executor& executor, Clock& clock,
                                                   uint64_t bytes_per_second) {
  return std::shared_ptr<BandwidthGate>(new BandwidthGate(executor, clock, bytes_per_second));
}

void BandwidthGate::SetRate(uint64_t bytes_per_second) {
  absl::MutexLock lock(&mu_);
  if (bytes_per_second == limiter_.bytes_per_second()) {
    return;
  }
  limiter_.SetRate(clock_.SteadyNow(), bytes_per_second);
  CancelTimer(executor_, pump_timer_);
  SchedulePumpLocked();
}

uint64_t BandwidthGate::PieceBytes() const {
  absl::MutexLock lock(&mu_);
  return limiter_.PieceBytes();
}

std::optional<BandwidthGate::Ticket> BandwidthGate::Ask(uint64_t bytes, Task granted) {
  absl::MutexLock lock(&mu_);
  const Ticket ticket = limiter_.Ask(bytes);
  if (waiting_.empty() && !limiter_.Release(clock_.SteadyNow()).empty()) {
    granted_bytes_.fetch_add(bytes, std::memory_order_relaxed);
    return std::nullopt;
  }
  waiting_.emplace(ticket, Waiting{.bytes = bytes, .granted = std::move(granted)});
  SchedulePumpLocked();
  return ticket;
}

void BandwidthGate::Cancel(Ticket ticket) {
  Task dropped;  // destroyed outside the lock
  absl::MutexLock lock(&mu_);
  limiter_.Cancel(ticket);
  const auto it = waiting_.find(ticket);
  if (it != waiting_.end()) {
    dropped = std::move(it->second.granted);
    waiting_.erase(it);
  }
}

void BandwidthGate::SchedulePumpLocked() {
  const std::optional<SteadyTime> due = limiter_.NextDue();
  if (due.has_value() && !pump_timer_.has_value()) {
    const absl::Duration wait = *due - clock_.SteadyNow();
    pump_timer_ =
        executor_.RunAfter(std::max(wait, absl::ZeroDuration()), [weak = weak_from_this()] {
          if (const auto self = weak.lock()) {
            self->Pump();
          }
        });
  }
}

void BandwidthGate::Pump() {
  std::vector<Task> granted;
  {
    absl::MutexLock lock(&mu_);
    pump_timer_.reset();
    for (const Ticket ticket : limiter_.Release(clock_.SteadyNow())) {
      const auto it = waiting_.find(ticket);
      granted_bytes_.fetch_add(it->second.bytes, std::memory_order_relaxed);
      granted.push_back(std::move(it->second.granted));
      waiting_.erase(it);
    }
    SchedulePumpLocked();
  }
  for (Task& task : granted) {
    task();
  }
}

}  // namespace ballast::chunkserver

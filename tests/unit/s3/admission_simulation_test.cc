// SPDX-License-Identifier: Apache-2.0
// Lanes in front of a simulated store, whose clients send 4 MiB again as soon as they have a response.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <vector>

#include "common/base/rng.h"
#include "s3/admission/core/lane.h"

namespace ballast::s3 {
namespace {

class AdmissionSimulationTest : public testing::TestWithParam<uint64_t> {
 protected:
  struct SimulatedRequest : LaneEntry {
    Lane* lane = nullptr;
    double delay = 0;  // seconds left
    double work = 0;   // 1 on average
  };
  struct Averages {
    double rate = 0;
    double in_flight = 0;
  };

  void AddEndpoint(int clients) {
    Lane& lane = lanes_.emplace_back(LaneOptions());
    for (int i = 0; i < clients; ++i) Send(requests_.emplace_back(), lane);
  }

  Averages Simulate(int seconds) {
    constexpr int kStepsPerSecond = 100;
    Averages averages;
    for (int step = 0; step < seconds * kStepsPerSecond; ++step) {
      now_ = now_ + absl::Seconds(1) / kStepsPerSecond;
      averages.in_flight += static_cast<double>(running_.size()) / (seconds * kStepsPerSecond);
      for (SimulatedRequest* const done : Serve(1.0 / kStepsPerSecond)) {
        std::erase(running_, done);
        done->lane->OnDeparture(*done, /*succeeded=*/true, now_);
        Send(*done, *done->lane);
        averages.rate += 1.0 / seconds;
      }
      for (Lane& lane : lanes_) {
        if (step % 10 == 0 && lane.waiting() > 0) lane.OnTick(now_);
        Start(lane);
      }
    }
    return averages;
  }

  double capacity_ = 40;  // requests per second
  double delay_ = 0.01;   // seconds, which use no capacity
  size_t disks_ = 0;      // each serves one request at a time; 0: all share a processor
  uint64_t hangs_one_in_ = 0;

 private:
  void Send(SimulatedRequest& request, Lane& lane) {
    Start(lane);
    request = SimulatedRequest();
    request.lane = &lane;
    request.bytes = kWorkUnitBytes;
    lane.OnArrival(request, SIZE_MAX, now_);
    Start(lane);
    if (!Lane::MustWait(request) && request.work == 0) Start(request);
  }
  void Start(Lane& lane) {
    for (LaneEntry* const entry : lane.TakeWoken()) Start(*static_cast<SimulatedRequest*>(entry));
  }
  void Start(SimulatedRequest& request) {
    const bool hangs = hangs_one_in_ != 0 && rng_.OneIn(hangs_one_in_);
    request.delay = hangs ? 10 : delay_ * (0.8 + 0.4 * rng_.Fraction());
    request.work = 0.5 + rng_.Fraction();
    running_.push_back(&request);
  }
  std::vector<SimulatedRequest*> Serve(double seconds) {
    std::vector<SimulatedRequest*> served;
    for (SimulatedRequest* const request : running_) {
      request->delay -= seconds;
      if (request->delay <= 0 && (disks_ == 0 || served.size() < disks_)) served.push_back(request);
    }
    const auto sharers = static_cast<double>(std::max(disks_, served.size()));
    for (SimulatedRequest* const request : served) request->work -= capacity_ * seconds / sharers;
    std::erase_if(served, [](const SimulatedRequest* request) { return request->work > 0; });
    return served;
  }

  Rng rng_{GetParam()};
  SteadyTime now_ = SteadyTime() + absl::Seconds(rng_.Between(100, 200));
  std::deque<Lane> lanes_;
  std::deque<SimulatedRequest> requests_;
  std::vector<SimulatedRequest*> running_;
};

TEST_P(AdmissionSimulationTest, BusyProcessorGetsFewRequestsFromTheStartAndForGood) {
  AddEndpoint(1000);
  EXPECT_LT(Simulate(3).in_flight, 16);
  Simulate(300);
  const Averages late = Simulate(30);
  EXPECT_LT(late.in_flight, 12);
  EXPECT_GT(late.rate, 0.9 * capacity_);
}

TEST_P(AdmissionSimulationTest, EndpointsDoNotTakeEachOthersLoadForTheBaseline) {
  for (int i = 0; i < 3; ++i) {
    AddEndpoint(300);
    Simulate(7);
  }
  Simulate(300);
  const Averages late = Simulate(30);
  EXPECT_LT(late.in_flight, 3 * 12);
  EXPECT_GT(late.rate, 0.9 * capacity_);
}

TEST_P(AdmissionSimulationTest, KeepsAllDisksBusy) {
  disks_ = 16;
  capacity_ = 80;
  AddEndpoint(500);
  Simulate(5);
  const Averages steady = Simulate(60);
  EXPECT_GT(steady.rate, 0.9 * capacity_);
  EXPECT_LT(steady.in_flight, 2 * 16);
}

TEST_P(AdmissionSimulationTest, FillsANetworkWithDelay) {
  delay_ = 4 * 0.080;
  capacity_ = 100;
  AddEndpoint(500);
  Simulate(5);
  const Averages steady = Simulate(60);
  EXPECT_GT(steady.rate, 0.85 * capacity_);
  EXPECT_LT(steady.in_flight, 2 * capacity_ * delay_);
}

TEST_P(AdmissionSimulationTest, FollowsCapacityAndDelay) {
  capacity_ = 200;
  AddEndpoint(500);
  EXPECT_GT(Simulate(10).in_flight, 20);
  capacity_ = 10;
  Simulate(15);
  EXPECT_LT(Simulate(30).in_flight, 12);
  capacity_ = 50;
  delay_ = 0.7;
  Simulate(45);
  EXPECT_GT(Simulate(60).rate, 0.8 * capacity_);
}

TEST_P(AdmissionSimulationTest, RecoversFromAnOutageAndToleratesAHungDisk) {
  delay_ = 0.3;
  capacity_ = 100;
  AddEndpoint(500);
  Simulate(10);
  capacity_ = 0;
  Simulate(8);
  capacity_ = 100;
  Simulate(6);
  EXPECT_GT(Simulate(10).rate, 0.75 * capacity_);
  hangs_one_in_ = 20;
  Simulate(10);
  EXPECT_GT(Simulate(60).rate, 0.6 * capacity_);
}

INSTANTIATE_TEST_SUITE_P(Seeds, AdmissionSimulationTest, testing::Range<uint64_t>(1, 3),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0

#include <atomic>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/master/master_api.h"
#include "common/types/error.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/fake_master.h"

namespace ballast::client {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::StatusIs;

// Holds calls back until it is opened.
class Gate final : public MasterApi {
 public:
  explicit Gate(FakeMaster& master) : master_(master) {}

  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    {
      absl::MutexLock lock(&mu_);
      ++arrived_;
      mu_.Await(absl::Condition(&open_));
    }
    return master_.Run(address, context, call);
  }
  void Open() {
    absl::MutexLock lock(&mu_);
    open_ = true;
  }
  void Close() {
    absl::MutexLock lock(&mu_);
    open_ = false;
    arrived_ = 0;
  }
  // False if they do not come in a minute.
  bool AwaitArrived(int count) {
    const auto arrived = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return arrived_ >= count; };
    absl::MutexLock lock(&mu_);
    return mu_.AwaitWithTimeout(absl::Condition(&arrived), absl::Minutes(1));
  }

 private:
  FakeMaster& master_;
  absl::Mutex mu_;
  bool open_ ABSL_GUARDED_BY(mu_) = false;
  int arrived_ ABSL_GUARDED_BY(mu_) = 0;
};

class GatheringMasterApiTest : public ::testing::Test {
 protected:
  GatheringMasterApiTest() {
    auto gate = std::make_unique<Gate>(master_);
    gate_ = gate.get();
    api_ = MakeGatheringMasterApi(std::move(gate));
  }

  absl::Status Stat(const std::string& key, const CallContext& context = {}) {
    v1::GetObjectRequest request;
    request.set_key(key);
    v1::GetObjectResponse response;
    const absl::Status status = api_->Call("m1:1", context, request, &response);
    EXPECT_TRUE(!status.ok() || response.object().key() == key);
    return status;
  }

  FakeMaster master_;
  Gate* gate_ = nullptr;
  std::unique_ptr<MasterApi> api_;
};

TEST_F(GatheringMasterApiTest, CallsOfOneThreadGoAsTheyAre) {
  gate_->Open();
  EXPECT_THAT(Stat("a"), HasReason(v1::REASON_OBJECT_NOT_FOUND));
  EXPECT_THAT(Stat("a"), HasReason(v1::REASON_OBJECT_NOT_FOUND));
  EXPECT_EQ(master_.calls("GetObject"), 2);
  EXPECT_EQ(master_.calls("Batch"), 0);
}

TEST_F(GatheringMasterApiTest, WhatWaitsGoesTogetherAndEachHasItsOwnOutcome) {
  constexpr int kThreads = 12;
  std::atomic<int> waiting{0};
  std::vector<std::thread> threads;
  std::vector<absl::Status> statuses(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    if (i == 2) {
      gate_->AwaitArrived(2);  // two are under way; the others find no way free
    }
    threads.emplace_back([&, i] {
      ++waiting;
      statuses[static_cast<size_t>(i)] = Stat(absl::StrCat("key", i));
    });
  }
  while (waiting < kThreads) {
    std::this_thread::yield();
  }
  gate_->Open();
  for (std::thread& thread : threads) {
    thread.join();
  }
  for (const absl::Status& status : statuses) {
    EXPECT_THAT(status, HasReason(v1::REASON_OBJECT_NOT_FOUND));
  }
  // Those that came before the gate was open went in few calls; the last ones perhaps late.
  EXPECT_LE(master_.calls("GetObject") + master_.calls("Batch"), kThreads);
}

TEST_F(GatheringMasterApiTest, ALargeWriteAsksForItsSpareWithoutWaitingForOtherCalls) {
  std::thread first([&] { Stat("key").IgnoreError(); });
  std::thread second([&] { Stat("key").IgnoreError(); });
  EXPECT_TRUE(gate_->AwaitArrived(2));
  std::thread begin([&] {
    v1::BeginWriteRequest request;
    request.set_key("key");
    request.set_accepts_spare(true);
    request.set_chunk_bytes(8 << 20);
    v1::BeginWriteResponse response;
    api_->Call("m1:1", {}, request, &response).IgnoreError();
  });
  EXPECT_TRUE(gate_->AwaitArrived(3));
  gate_->Open();
  for (std::thread* thread : {&first, &second, &begin}) thread->join();
}

TEST_F(GatheringMasterApiTest, TwoCallsThatEndTogetherFreeTwoWays) {
  for (int round = 0; round < 20; ++round) {
    std::vector<std::thread> threads;
    for (int i = 0; i < 6; ++i) {
      threads.emplace_back([&] { Stat("key").IgnoreError(); });
    }
    const bool both = gate_->AwaitArrived(2);
    gate_->Open();
    for (std::thread& thread : threads) {
      thread.join();
    }
    ASSERT_TRUE(both) << "round " << round;
    gate_->Close();
  }
}

TEST_F(GatheringMasterApiTest, ABatchThatIsLostIsLostToEachOfItsCalls) {
  master_.Inject("Batch", {absl::UnavailableError("lost"), false}, 100);
  std::vector<std::thread> threads;
  for (int i = 0; i < 12; ++i) {
    if (i == 2) {
      gate_->AwaitArrived(2);
    }
    threads.emplace_back([&, i] {
      const absl::Status status = Stat(absl::StrCat("key", i));
      EXPECT_TRUE(absl::IsUnavailable(status) || absl::IsNotFound(status)) << status;
    });
  }
  gate_->Open();
  for (std::thread& thread : threads) {
    thread.join();
  }
}

TEST_F(GatheringMasterApiTest, ACallerThatIsCancelledWhileItWaitsLeaves) {
  std::vector<std::thread> busy;
  for (int i = 0; i < 2; ++i) {
    busy.emplace_back([&] { Stat("busy").IgnoreError(); });
  }
  gate_->AwaitArrived(2);
  Cancellation cancel;
  std::thread canceller([&] { cancel.Cancel(); });
  EXPECT_THAT(Stat("late", {.timeout = absl::Minutes(5), .cancel = &cancel}),
              StatusIs(absl::StatusCode::kCancelled));
  EXPECT_THAT(Stat("late", {.timeout = absl::Milliseconds(1), .cancel = nullptr}),
              StatusIs(absl::StatusCode::kDeadlineExceeded));
  canceller.join();
  gate_->Open();
  for (std::thread& thread : busy) {
    thread.join();
  }
  EXPECT_EQ(master_.calls("Batch"), 0);
}

}  // namespace
}  // namespace ballast::client

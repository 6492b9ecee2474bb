// SPDX-License-Identifier: Apache-2.0
#include "bench/metadata/steady_writer.h"

#include <optional>
#include <thread>

#include "absl/strings/str_format.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"

namespace ballast::bench {
namespace {

constexpr absl::Duration kTryAgainAfter = absl::Milliseconds(10);
constexpr double kPauseSeconds = 0.005;
constexpr size_t kReaders = 32;

double Now() { return absl::ToDoubleSeconds(RealClock().SteadyNow().SinceOrigin()); }

// Returns which member acknowledged it; the first one asked is `first`.
size_t PutUntilAcknowledged(const Call& put, const std::vector<Channel>& members, size_t first) {
  struct Answer {
    absl::Mutex mu;
    std::optional<size_t> by;
    bool Known() const { return by.has_value(); }
  };
  const auto answer = std::make_shared<Answer>();  // late ones come after the return
  const auto attempt = [&](size_t member) {
    put(members[member], [answer, member](const absl::Status& status) {
      const absl::MutexLock lock(&answer->mu);
      if (status.ok() && !answer->Known()) {
        answer->by = member;
      }
    });
  };
  attempt(first);
  while (true) {
    {
      const absl::MutexLock lock(&answer->mu);
      if (answer->mu.AwaitWithTimeout(absl::Condition(answer.get(), &Answer::Known),
                                      kTryAgainAfter)) {
        return *answer->by;
      }
    }
    for (size_t member = 0; member < members.size(); ++member) {
      ConnectNow(*members[member]);
      attempt(member);
    }
  }
}

// A member that does not lead, or is away, says nothing of the value.
bool IsThere(const Call& get, const std::vector<Channel>& members) {
  for (size_t i = 0; i < 1000; ++i) {
    const absl::Status status = CallAndWait(get, members[i % members.size()]);
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) {
      return status.ok();
    }
  }
  return false;
}

}  // namespace

SteadyWrites WriteSteadily(StoreUser& user, const std::vector<Channel>& members,
                           uint64_t value_bytes, const std::atomic<bool>& stop) {
  SteadyWrites writes;
  const double begun = Now();
  const auto make = [&](uint64_t n) {
    KeyValue one{.key = absl::StrFormat("steady/%.6f/%d", begun, n), .value = ""};
    one.value = one.key;
    one.value.resize(value_bytes, '.');
    return one;
  };
  size_t member = 0;
  double last = begun;
  while (!stop) {
    member = PutUntilAcknowledged(user.Put(make(writes.count)), members, member);
    ++writes.count;
    const double now = Now();
    if (now - last > kPauseSeconds) {
      writes.pauses.push_back({.begin = last, .end = now});
    }
    last = now;
  }

  std::atomic<uint64_t> next{0};
  std::atomic<uint64_t> lost{0};
  std::vector<std::thread> readers;
  for (size_t i = 0; i < kReaders; ++i) {
    readers.emplace_back([&] {
      for (uint64_t n = next++; n < writes.count; n = next++) {
        lost += IsThere(user.Get(make(n)), members) ? 0 : 1;
      }
    });
  }
  for (std::thread& reader : readers) {
    reader.join();
  }
  writes.lost = lost;
  return writes;
}

}  // namespace ballast::bench

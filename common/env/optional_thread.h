// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace ballast {

// Starts a thread and appends it to `threads`. Returns false if the process may have no more
// threads; the caller then does the work itself.
template <typename Work>
[[nodiscard]] bool TryStartThread(std::vector<std::thread>& threads, Work work) {
  try {
    threads.emplace_back(std::move(work));
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

// The same for a thread that nobody joins.
template <typename Work>
bool TryStartDetached(Work work) {
  std::vector<std::thread> threads;
  if (!TryStartThread(threads, std::move(work))) return false;
  threads.front().detach();
  return true;
}

// Calls work(i) for each i < count, on at most `threads_max` threads, of which one is the caller's.
// The calls begin in the order of i.
template <typename Work>
void RunInParallel(size_t count, const Work& work, size_t threads_max = SIZE_MAX) {
  std::atomic<size_t> next = 0;
  const auto run = [&] {
    for (size_t i = next++; i < count; i = next++) work(i);
  };
  std::vector<std::thread> threads;
  while (threads.size() + 1 < std::min(count, threads_max) && TryStartThread(threads, run)) {
  }
  run();
  for (std::thread& thread : threads) thread.join();
}

}  // namespace ballast

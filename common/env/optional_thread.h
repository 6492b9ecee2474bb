// SPDX-License-Identifier: Apache-2.0
#pragma once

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

}  // namespace ballast

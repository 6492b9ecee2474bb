// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <tuple>

namespace ballast {

// Destroys an Executor or a ThreadPool, which waits for its running tasks. Unlike with reset(),
// `executor` stays set until then, so those tasks can still post through it.
template <typename T>
void StopExecutor(std::unique_ptr<T>& executor) {
  executor.get_deleter()(executor.get());
  std::ignore = executor.release();
}

}  // namespace ballast

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <utility>

#include "common/env/executor.h"
#include "common/store/ordered_store.h"

namespace ballast {

// Runs a task on a thread that may wait for a disk. Null: there is no such thread.
using ReadPool = std::function<void(Task)>;

// Runs `read` on the pool, and `then` in a later turn of `executor`, which outlives the pool.
inline void RunBlockingRead(const ReadPool& pool, Executor& executor, store::BlockingRead read,
                            Task then) {
  Task task = [&executor, read = std::move(read), then = std::move(then)]() mutable {
    executor.Post([hand_over = read(), then = std::move(then)]() mutable {
      hand_over();
      then();
    });
  };
  pool ? pool(std::move(task)) : task();
}

}  // namespace ballast

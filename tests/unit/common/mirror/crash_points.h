// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "gtest/gtest.h"
#include "tests/support/scaled.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {

using Action = std::function<void(MirroredStore&)>;

// Without --full, a loop takes every 11th operation, and each loop begins at another one.
inline const uint64_t kStride = ballast::testing::Scaled(11, 1);

inline uint64_t FirstPoint() {
  static uint64_t loops = 0;
  return 1 + loops++ % kStride;
}

// Interrupts `work` at each of its operations, by a power loss and by a kill.
inline void ForEveryCrash(const Action& prepare, const Action& work, const Action& check) {
  for (uint64_t point = FirstPoint(); !::testing::Test::HasFailure(); point += kStride) {
    for (const bool power_loss : {true, false}) {
      SCOPED_TRACE(absl::StrCat(power_loss ? "power loss" : "kill", " at operation ", point));
      MirroredStore store;
      prepare(store);
      store.fs.FailAfter(point);
      work(store);
      store.Kill();
      if (!store.fs.failed()) {
        EXPECT_GT(point, 20U);
        return;
      }
      Rng rng(point);
      power_loss ? store.fs.Crash(&rng) : store.fs.EndProcess();
      check(store);
    }
  }
}

}  // namespace ballast::mirror

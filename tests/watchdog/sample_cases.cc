// SPDX-License-Identifier: Apache-2.0
// Misbehaving cases for watchdog_test.py.
#include <unistd.h>

#include <iostream>
#include <thread>

#include "gtest/gtest.h"

namespace {

[[noreturn]] void BlockForever() {
  // The limit becomes short only now, so that a slow start cannot use it up.
  std::cout << "[ RUN      ] SampleTest.Hangs (limit 1 s)" << std::endl;
  while (true) {
    pause();
  }
}

TEST(SampleTest, Hangs) { std::thread(BlockForever).join(); }

TEST(SampleTest, Skips) { GTEST_SKIP() << "no such device"; }

}  // namespace

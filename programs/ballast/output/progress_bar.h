// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "client/object/object_writer.h"
#include "client/public/cancellation.h"

namespace ballast::client {

// Keeps a line about what is under way on standard error from construction to destruction, then removes
// it. Does nothing unless `shown`. Owns a thread.
class ProgressBar {
 public:
  // Bytes done, and in all; 0: not known. Called from the thread.
  using Read = std::function<std::pair<uint64_t, uint64_t>()>;

  ProgressBar(bool shown, std::string label, Read read);
  ProgressBar(bool shown, std::string label, const Progress& progress)
      : ProgressBar(shown, std::move(label), [&progress] {
          return std::pair(progress.bytes_done.load(), progress.bytes_total.load());
        }) {}
  ~ProgressBar();
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

 private:
  void Run();

  const std::string label_;
  const Read read_;
  const SteadyTime begin_;
  Cancellation done_;
  std::thread thread_;  // not joinable unless shown
};

}  // namespace ballast::client

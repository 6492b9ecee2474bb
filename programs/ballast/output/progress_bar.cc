// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/progress_bar.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include "common/cli/descriptors.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kFrame = absl::Milliseconds(100);
constexpr int kDefaultColumns = 80;

// Returns to the line's start and clears it (ECMA-48: CR, EL 0).
constexpr char kClearLine[] = "\r\x1b[K";

int TerminalColumns() {
  winsize size = {};
  if (::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) {
    return size.ws_col;
  }
  return kDefaultColumns;
}

}  // namespace

ProgressBar::ProgressBar(bool shown, std::string label, Read read)
    : label_(std::move(label)), read_(std::move(read)), begin_(RealClock().SteadyNow()) {
  if (shown) {
    thread_ = std::thread([this] { Run(); });
  }
}

ProgressBar::~ProgressBar() {
  if (thread_.joinable()) {
    done_.Cancel();
    thread_.join();
  }
}

void ProgressBar::Run() {
  // What is over within two frames is not worth a flicker.
  if (done_.WaitFor(2 * kFrame)) {
    return;
  }
  do {
    const auto [done, total] = read_();
    const std::string line =
        ProgressText(label_, done, total, RealClock().SteadyNow() - begin_, TerminalColumns() - 1);
    WriteAll(STDERR_FILENO, kClearLine + line);
  } while (!done_.WaitFor(kFrame));
  WriteAll(STDERR_FILENO, kClearLine);
}

}  // namespace ballast::client

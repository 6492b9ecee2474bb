// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "gateway/protocol/json_scanner.h"

namespace ballast::gateway {

struct ReaderLimits {
  size_t value_bytes_max = MiB(16);
  size_t depth_max = 64;
};

// What a reader finds, in input order.
class ReaderSink {
 public:
  virtual ~ReaderSink() = default;
  // A complete JSON value that ended on this line. Its grammar is right, and it is within the limits.
  virtual void OnValue(std::string text, uint64_t line) = 0;
  // No value: `problem` says why, `facts` what is known of an envelope. Both end with the call.
  virtual void OnBadValue(absl::string_view problem, const EnvelopeFacts& facts, uint64_t line) = 0;
};

// Cuts a stream of bytes into JSON values, one after another, in any layout. The result does not
// depend on how the stream is cut into pieces.
//
// A value is found as soon as its last byte was fed. After garbage, reading goes on like this:
//   * A line that alone is a whole envelope (an object with src, dest and a body) is a value, and
//     ends one that is unfinished.
//   * Otherwise a value that goes wrong (grammar, depth, length) in a line after the one in which
//     it began is left where that line starts, and reading resumes there; one that goes wrong in
//     the line in which it began is left together with the rest of that line.
//   * A byte order mark at the very beginning is passed over.
//
// Memory: two times value_bytes_max and a little. Time: each byte is looked at no more than four
// times, whatever the input. A plain value: not thread-safe, no clock, no I/O.
class MessageReader {
 public:
  explicit MessageReader(const ReaderLimits& limits = {});

  void Feed(absl::string_view bytes, ReaderSink& sink);
  // The input has ended: what is unfinished is bad. The last call.
  void Finish(ReaderSink& sink);

 private:
  enum class Mode {
    kBetween,   // values; blanks are passed over
    kInValue,   // text_ holds the value's bytes so far
    kHoldLine,  // at the start of a line within a value: line_ is kept until it is clear whether it
                // alone is an envelope
    kTooLarge,  // in a value beyond the limits: scanned for its facts until its line ends
    kSkipping,  // the rest of a line
  };

  void Consume(absl::string_view bytes, ReaderSink& sink);
  // Each takes bytes from the front and returns how many.
  size_t PassBlanks(absl::string_view bytes);
  size_t InValue(absl::string_view bytes, ReaderSink& sink);
  size_t HoldLine(absl::string_view bytes, ReaderSink& sink);
  size_t ScanTooLarge(absl::string_view bytes, ReaderSink& sink);
  size_t SkipLine(absl::string_view bytes);

  void DecideLine(absl::string_view line, ReaderSink& sink);
  bool IsEnvelopeAlone(absl::string_view line);
  void GoWrong(absl::string_view problem, ReaderSink& sink);
  void Report(absl::string_view problem, ReaderSink& sink);
  std::string TakeText();

  const ReaderLimits limits_;
  Mode mode_ = Mode::kBetween;
  JsonScanner scanner_;
  std::string text_;
  bool began_on_this_line_ = true;
  size_t line_start_ = 0;  // offset in text_ of the current line, if the value began before it
  std::string line_;
  absl::string_view broken_limit_;  // of a value in kTooLarge
  uint64_t line_number_ = 1;
  size_t mark_bytes_ = 0;  // of a byte order mark, 3: there is none, or it is behind us
};

// Limits the log lines about bad input: kBurst lines at once, then kPerSecond. The next line that is
// written counts those that were skipped. One thread; takes times as arguments.
class BadInputLog {
 public:
  static constexpr int64_t kBurst = 100;
  static constexpr int64_t kPerSecond = 10;

  // Writes one line. False: it would have to wait, so the line counts as skipped.
  using Writer = std::function<bool(uint64_t line, absl::string_view problem, uint64_t skipped)>;
  explicit BadInputLog(Writer write) : write_(std::move(write)) {}

  void Note(uint64_t line, absl::string_view problem, SteadyTime now);
  // At the end: writes how many lines were skipped.
  void End();

 private:
  const Writer write_;
  int64_t allowance_ms_ = kBurst * 1000 / kPerSecond;  // a line costs 1000 / kPerSecond
  SteadyTime refilled_at_;
  uint64_t skipped_ = 0;
  uint64_t last_line_ = 0;
};

}  // namespace ballast::gateway

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace ballast::gateway {

// What is known of a message's envelope, also if the value is cut off or wrong: literals as they are
// in the text, without quotes, escapes not resolved.
struct EnvelopeFacts {
  // A field is known if it was there once, complete, with the right type and not too long.
  struct Field {
    bool known = false;
    uint32_t count = 0;  // times its name was seen
    std::string literal;
  };
  Field src;              // string
  Field dest;             // string
  Field msg_id;           // number; of body
  bool has_body = false;  // an object

  // An object that has src, dest and body, whatever is in them.
  bool IsEnvelope() const { return src.known && dest.known && has_body; }
};

// Reads one JSON value byte by byte, in pieces of any size, and finds where it ends or goes wrong.
// Checks only grammar: ParseJson checks that strings are Unicode, numbers fit and names are unique.
//
// A plain value: no clock, no I/O; not thread-safe. Memory: a bit a level of nesting, bounded, and
// the envelope's literals, bounded.
class JsonScanner {
 public:
  enum class State {
    kOpen,      // so far so good
    kComplete,  // the last byte that Scan took ended the value
    kTooDeep,   // the next byte would open one level too many; IgnoreDepth lets it go on
    kWrong,     // the next byte cannot follow
  };

  explicit JsonScanner(size_t depth_max) : depth_max_(depth_max) { Begin(); }

  // A new value. The next byte is its first one: no whitespace.
  void Begin();

  // Takes bytes until the value is complete or goes wrong, and returns how many it took. A number
  // at top level is complete only by the byte behind it, which is not taken, or by Finish.
  size_t Scan(absl::string_view bytes);

  // No more bytes: a number at top level is complete, anything else that is open stays so.
  void Finish();

  // Lets this value be deeper (up to a million levels), so that more of facts() becomes known.
  void IgnoreDepth();

  State state() const { return state_; }
  const EnvelopeFacts& facts() const { return facts_; }

 private:
  // What may come next.
  enum class Expect : uint8_t {
    kValue,
    kValueOrEnd,  // after [
    kNameOrEnd,   // after {
    kName,        // after , in an object
    kColon,
    kCommaOrEnd,
    kString,
    kEscape,
    kHex1,
    kHex2,
    kHex3,
    kHex4,
    kMinus,
    kZero,
    kDigits,
    kPoint,
    kFraction,
    kExponent,
    kExponentSign,
    kExponentDigits,
    kLiteral,
  };
  // Which field of the envelope the value at hand belongs to.
  enum class Slot : uint8_t { kNone, kSrc, kDest, kBody, kMsgId };

  bool Step(unsigned char c);
  bool BeginValue(unsigned char c);
  bool InNumber(unsigned char c);
  bool NumberIsWhole() const;
  bool Open(bool is_object);
  bool Close(bool is_object);
  size_t ScanString(absl::string_view bytes);
  void EndName();
  void EndValue();
  EnvelopeFacts::Field* FieldOf(Slot slot);
  void Capture(EnvelopeFacts::Field* field);
  void Keep(absl::string_view bytes);
  void Keep(char c) { Keep({&c, 1}); }

  const size_t depth_max_;
  bool ignores_depth_ = false;
  State state_ = State::kOpen;
  Expect expect_ = Expect::kValue;
  bool string_is_name_ = false;
  const char* literal_rest_ = "";
  std::vector<bool> levels_;  // true: an object

  EnvelopeFacts facts_;
  Slot slot_ = Slot::kNone;
  bool in_body_ = false;
  std::string* kept_ = nullptr;  // where bytes of a string or number are kept
  size_t kept_max_ = 0;
  EnvelopeFacts::Field* field_ = nullptr;  // whose literal that is, if it is one
  std::string name_;
};

}  // namespace ballast::gateway

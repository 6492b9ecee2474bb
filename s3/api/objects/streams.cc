// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/streams.h"

#include "absl/types/span.h"
#include "catalog/protocol/errors.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

class BodySource final : public client::Source {
 public:
  BodySource(BodyReader& body, std::optional<uint64_t> length, BodyLimits limits)
      : body_(body), length_(length), limits_(std::move(limits)) {}

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override { return length_; }
  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const client::Cancellation&) override {
    size_t filled = 0;
    while (filled < bytes && !ended_) {
      ASSIGN_OR_RETURN(const size_t got, body_.Read(absl::MakeSpan(out + filled, bytes - filled)));
      ended_ = got == 0;
      filled += got;
      read_ += got;
      if (read_ > length_.value_or(limits_.bytes_max) || read_ > limits_.bytes_max) {
        return MakeError(length_.has_value() ? kInvalidRequest : kEntityTooLarge,
                         "the body is longer than allowed or declared");
      }
    }
    if (limits_.admit) RETURN_IF_ERROR(limits_.admit(read_));
    return filled;
  }
  // A length that was told may have been reached without a look at the end.
  absl::Status CheckUnchanged() override {
    char more = 0;
    while (!ended_) {
      ASSIGN_OR_RETURN(const size_t got, body_.Read(absl::MakeSpan(&more, 1)));
      ended_ = got == 0;
      if (!ended_) return MakeError(kInvalidRequest, "the body is longer than declared");
    }
    return read_ < limits_.bytes_min
               ? MakeError(kEntityTooSmall, "the body is shorter than allowed")
               : absl::OkStatus();
  }

 private:
  BodyReader& body_;
  const std::optional<uint64_t> length_;
  const BodyLimits limits_;
  uint64_t read_ = 0;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<client::Source> MakeBodySource(BodyReader& body, std::optional<uint64_t> length,
                                               BodyLimits limits) {
  return std::make_unique<BodySource>(body, length, std::move(limits));
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"

namespace ballast::s3 {

// Counts the bytes that are taken from another reader, and reports them to `observer` unless that
// is null. Both outlive it.
class CountingReader final : public BufferedReader {
 public:
  explicit CountingReader(BufferedReader* source, ClientObserver* observer = nullptr)
      : source_(source), observer_(observer) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    if (observer_ != nullptr) into = into.subspan(0, observer_->PieceBytesMax());
    BeginWait();
    absl::StatusOr<size_t> got = source_->Read(into);
    if (got.ok()) bytes_ += *got;
    EndWait();
    return got;
  }
  absl::StatusOr<absl::string_view> Peek() override {
    BeginWait();
    absl::StatusOr<absl::string_view> next = source_->Peek();
    EndWait();
    return next;
  }
  void Skip(size_t bytes) override {
    bytes_ += bytes;
    source_->Skip(bytes);
  }

  uint64_t bytes() const { return bytes_; }

 private:
  void BeginWait() {
    if (observer_ != nullptr) observer_->OnClientWait();
  }
  void EndWait() {
    if (observer_ != nullptr) observer_->OnClientDone(bytes_ - reported_bytes_);
    reported_bytes_ = bytes_;
  }

  BufferedReader* const source_;
  ClientObserver* const observer_;
  uint64_t reported_bytes_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "client/public/sink.h"

#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "common/cli/descriptors.h"

namespace ballast::client {
namespace {

constexpr char kReaderGone[] = "ballast/reader-gone";

class DescriptorSink final : public Sink {
 public:
  DescriptorSink(int fd, std::string name) : fd_(fd), name_(std::move(name)) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override {
    const int error = WriteAll(fd_, bytes);
    return error == 0 ? absl::OkStatus() : WriteError(name_, error);
  }

 private:
  const int fd_;
  const std::string name_;
};

class StringSink final : public Sink {
 public:
  StringSink(std::string* out, uint64_t bytes_max) : out_(out), bytes_max_(bytes_max) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override {
    if (out_->size() + bytes.size() > bytes_max_) {
      return absl::ResourceExhaustedError(absl::StrCat("more than ", bytes_max_, " bytes"));
    }
    out_->append(bytes.data(), bytes.size());
    return absl::OkStatus();
  }

 private:
  std::string* const out_;
  const uint64_t bytes_max_;
};

class CallbackSink final : public Sink {
 public:
  explicit CallbackSink(WriteFunction write) : write_(std::move(write)) {}
  bool unordered() const override { return false; }
  absl::Status WriteAt(uint64_t, absl::string_view bytes) override { return write_(bytes); }

 private:
  const WriteFunction write_;
};

}  // namespace

absl::Status WriteError(const std::string& name, int error) {
  absl::Status status = absl::ErrnoToStatus(error, absl::StrCat("writing ", name));
  if (error == EPIPE) {
    status.SetPayload(kReaderGone, absl::Cord());
  }
  return status;
}

bool IsReaderGone(const absl::Status& status) { return status.GetPayload(kReaderGone).has_value(); }

std::unique_ptr<Sink> MakeDescriptorSink(int fd, const std::string& name) {
  return std::make_unique<DescriptorSink>(fd, name);
}

std::unique_ptr<Sink> MakeStringSink(std::string* out, uint64_t bytes_max) {
  return std::make_unique<StringSink>(out, bytes_max);
}

std::unique_ptr<Sink> MakeCallbackSink(WriteFunction write) {
  return std::make_unique<CallbackSink>(std::move(write));
}

}  // namespace ballast::client

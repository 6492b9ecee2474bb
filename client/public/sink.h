// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::client {

// Where a Get puts the bytes of the range it reads. Offsets count from the start of that range.
//
// An *unordered* sink takes them at any offset, from several threads at once, and may be given the
// same part again (a replica turned out bad late); the last one counts. Any other gets them
// once, from front to back, one call at a time.
//
// Bytes that a sink is given have passed their block checksums. Only after Finish was all of it
// right and complete; a sink that can wait shows nothing before.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual bool unordered() const = 0;
  virtual absl::Status WriteAt(uint64_t offset, absl::string_view bytes) = 0;
  // All bytes were given and are right. Not called after a failure: the destructor then leaves
  // nothing behind where that is possible.
  virtual absl::Status Finish() { return absl::OkStatus(); }
};

// Writes to what `path` leads to, links followed, as a shell's `> path` would, and whole.
//
// A regular file, or none yet: into a new file beside it, which gets its mode (and owner, if that is
// allowed), and its name in Finish; without Finish nothing is left and an existing file stays as it
// was. Not fsynced. Only where no file can be put beside it, or it is a mount by itself, the file is
// written in place, from the first byte that is given on.
//
// Anything else (a FIFO, a device, a socket, an open descriptor by way of /dev/stdout or
// /proc/self/fd/1): straight into it, in order. Blocks while a FIFO has no reader.
//   PERMISSION_DENIED, NOT_FOUND (the folder), INVALID_ARGUMENT (a folder): the text names the path
absl::StatusOr<std::unique_ptr<Sink>> CreateFileSink(const std::string& path);

// Writes to an open descriptor, in order; it stays the caller's.
std::unique_ptr<Sink> MakeDescriptorSink(int fd, const std::string& name);

// An errno that writing `name` gave.
absl::Status WriteError(const std::string& name, int error);
// True for the error that whoever reads a pipe has gone away: often no failure but all that was
// wanted (`ballast ls | head -1`).
bool IsReaderGone(const absl::Status& status);

// Appends to `out`, which must outlive it; RESOURCE_EXHAUSTED beyond `bytes_max`.
std::unique_ptr<Sink> MakeStringSink(std::string* out, uint64_t bytes_max);

// Hands the bytes to `write`, in order, one call at a time; its error ends the Get.
using WriteFunction = std::function<absl::Status(absl::string_view bytes)>;
std::unique_ptr<Sink> MakeCallbackSink(WriteFunction write);

}  // namespace ballast::client

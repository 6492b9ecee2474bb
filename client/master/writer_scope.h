// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

#include "protos/common.pb.h"

namespace ballast::client {

// While it exists, the mutations of this thread tell the masters for whom they are made, which
// decides whether a write fence refuses them (docs/design/replication.md#switching-stores).
// Scopes nest. The innermost one counts, except that WRITER_STORE stays in force.
class WriterScope {
 public:
  explicit WriterScope(v1::Writer writer) {
    if (outer_ != v1::WRITER_STORE) current_ = writer;
  }
  ~WriterScope() { current_ = outer_; }
  WriterScope(const WriterScope&) = delete;
  WriterScope& operator=(const WriterScope&) = delete;

  // WRITER_UNSPECIFIED outside any scope.
  static v1::Writer Current() { return current_; }

 private:
  static inline thread_local v1::Writer current_ = v1::WRITER_UNSPECIFIED;
  const v1::Writer outer_ = current_;
};

// Wraps the body of a new thread, so that it continues the scope of this one.
template <typename Function>
auto InWriterScope(Function function) {
  return [function = std::move(function), writer = WriterScope::Current()] {
    const WriterScope scope(writer);
    function();
  };
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "client/master/writer_scope.h"

namespace ballast::client {
namespace {

thread_local v1::Writer current_writer = v1::WRITER_UNSPECIFIED;

}  // namespace

WriterScope::WriterScope(v1::Writer writer) : outer_(current_writer) {
  if (outer_ != v1::WRITER_STORE) current_writer = writer;
}

WriterScope::~WriterScope() { current_writer = outer_; }

v1::Writer WriterScope::Current() { return current_writer; }

}  // namespace ballast::client

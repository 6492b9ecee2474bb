// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "services/chunkserver/control/content_reader.h"
#include "services/chunkserver/data_context.h"

namespace ballast::chunkserver {

// A client's read of what this server does not store: a view, an erasure-coded chunk or a member of a bundle.
// Nothing blocks, and callbacks run on other threads. It must be destroyed after its last callback has begun, and
// before its request leaves the DataContext.
class AssembledRead {
 public:
  using Opened = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<AssembledRead>>)>;

  static bool ServesView(const ServedStore& served, const v1::ReadChunkRequest& request);

  // Requires: served.stripes.
  //   NOT_FOUND / CHUNK_NOT_FOUND   no master describes the chunk
  static void Open(DataContext& context, const ServedStore& served,
                   const v1::ReadChunkRequest& request, Opened opened);

  AssembledRead(DataContext& context, std::shared_ptr<ContentReader> reader)
      : context_(context), reader_(std::move(reader)) {}

  uint64_t length_bytes() const { return reader_->length_bytes(); }
  // As ContentReader::Read, once the AssemblyQueue admits it.
  void Read(uint64_t offset, uint64_t bytes, char* out, ContentReader::Done done);

 private:
  DataContext& context_;
  const std::shared_ptr<ContentReader> reader_;
  std::unique_ptr<RequestMemory::Grant> kept_memory_;  // what reader_ keeps between reads
};

}  // namespace ballast::chunkserver

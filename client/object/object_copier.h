// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/object/object_reader.h"
#include "client/object/object_writer.h"

namespace ballast::client {

// Copies an object within the cluster: bytes and user metadata. Chunk servers fetch the bytes
// from each other (object_source.h).
//
// Guarantees: the target is one generation of the source, bytes and metadata alike, or nothing
// changed. A source that is replaced meanwhile is read to the end within its grace period; one that
// was replaced just before the reading began is begun anew, three times at most. Concurrency:
// thread-safe. Ownership:
// reader and writer outlive it. Failure: INVALID_ARGUMENT (source and target are the same), the
// reader's and the writer's errors.
class ObjectCopier {
 public:
  ObjectCopier(MetadataClient& metadata, ObjectReader& reader, ObjectWriter& writer)
      : metadata_(metadata), reader_(reader), writer_(writer) {}

  absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target,
                                  const CopyOptions& copy, uint64_t inline_bytes);

 private:
  // ABORTED / GENERATION_GONE if the source was replaced after `object` was learned.
  absl::StatusOr<CopyResult> TryCopy(const v1::ObjectInfo& object, const std::string& target,
                                     const CopyOptions& copy, uint64_t inline_bytes);

  MetadataClient& metadata_;
  ObjectReader& reader_;
  ObjectWriter& writer_;
};

}  // namespace ballast::client

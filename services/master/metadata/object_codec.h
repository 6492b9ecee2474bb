// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/master_log.pb.h"
#include "services/master/metadata/object_record.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// As in an image.
void ExportObject(const ObjectRecord& record, mlog::Object& out);
// As ObjectRecord::value_lost.
bool LacksValue(const v1::master_log::Object& object);

// Converts records to and from the values of the database (docs/internals/formats/metadata_database.md). Reuses
// its buffers. Concurrency: none.
class ObjectCodec {
 public:
  struct Values {
    std::string record;
    std::string listing;  // without the inline value
  };

  // Valid until the next call. Without `with_listing`, that value is unspecified.
  const Values& Encode(const ObjectRecord& record, bool with_listing = true);
  // `position` is the record's; `is_listing` tells which of the two values it is.
  absl::StatusOr<ObjectRecord> Decode(absl::string_view position, bool in_history, bool is_listing,
                                      absl::string_view value);

  // Reads these from either value without decoding the rest. What is malformed reads as 0.
  struct Origin {
    Generation generation;
    uint64_t modified_unix_ms = 0;
  };
  static Origin OriginOf(absl::string_view value);

 private:
  mlog::Object proto_;
  ObjectFacts facts_;
  Values values_;
};

}  // namespace ballast::master

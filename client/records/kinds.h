// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::client {

// A row of the table of system records.
struct RecordKind {
  enum class Body {
    kFields,  // a JSON object; a write keeps the fields that it does not know
    kMap,     // a JSON object whose writer passes on all members itself
    kOther,
  };
  enum class Secrets {
    kNone,
    kAccessKey,  // in "secret" or "sealed_secret"
    kBase64,     // in "secrets" or "sealed_secrets"
  };

  // Below kReservedPrefix: a directory with its slash, or the name of a single record.
  absl::string_view path;
  absl::string_view noun;
  uint64_t bytes_max = 0;
  Body body = Body::kFields;
  Secrets secrets = Secrets::kNone;
  bool standby = false;  // a change starts a transfer of settings
  // The fields that the encoder sometimes omits, separated by spaces.
  absl::string_view optional_fields = "";
  // `ballast replicate restore` gives it to a new store. False for the state of this one.
  bool restored = true;

  std::string prefix() const;  // of its keys
};

absl::Span<const RecordKind> RecordKinds();

// The row with the longest path that matches an object's key. Null if there is none.
const RecordKind* KindOfRecord(absl::string_view key);

// Such as "bucket 'photos'".
std::string RecordSubject(absl::string_view key);

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "catalog/records/envelope.h"
#include "common/base/rng.h"
#include "tests/integration/s3/store_harness.h"

// A store's system records, below the code that interprets them. Failures throw.

namespace ballast::harness {

// The size of a record that is at its limit, with room left for ordinary changes.
size_t FullSize(const client::RecordKind& kind);

// Writes the kinds that no request writes.
void AddRecordsOfPrograms(TestStore& store, Rng& rng, bool at_limits);

// Adds a field that this release does not know to one record of each kind that has fields.
// `at_limits` makes it as large as the record allows.
void AddUnknownFields(TestStore& store, Rng& rng, bool at_limits);
// Their digests, by the record's key.
std::map<std::string, std::string> UnknownFieldsOf(TestStore& store);

// Raises `largest`, which is by RecordKind::path.
void NoteRecordSizes(TestStore& store, std::map<std::string, size_t>& largest);

// Stores each record again, which makes garbage of whatever held it. It refuses a record with chunks,
// because their removal takes an unknown time.
void RewriteRecords(TestStore& store);

}  // namespace ballast::harness

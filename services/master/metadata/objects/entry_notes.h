// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/results.h"

// What an entry records about its parts, and its delivery to other stores (docs/design/replication.md#pending-keys).

namespace ballast::master {

inline mlog::EntryNotes NotesOf(const ObjectRecord& entry) {
  return AuxiliaryTable::Parse<mlog::EntryNotes>(entry.notes());
}

// The notes of a new entry.
inline std::string NotesWithParts(const std::string& part_digests) {
  mlog::EntryNotes notes;
  notes.set_part_digests(part_digests);
  return notes.SerializeAsString();
}

// Null if there is none.
inline const mlog::EntryNotes::Receipt* FindReceipt(const mlog::EntryNotes& notes,
                                                    uint64_t target) {
  for (const mlog::EntryNotes::Receipt& receipt : notes.receipts()) {
    if (receipt.target() == target) return &receipt;
  }
  return nullptr;
}

// What a target that selects an entry's key still lacks of it.
enum class Undelivered { kNothing, kAttributes, kEntry };

inline Undelivered UndeliveredOf(const ObjectRecord& entry, const mlog::TargetState& target) {
  const mlog::EntryNotes notes = NotesOf(entry);
  const mlog::EntryNotes::Receipt* const receipt = FindReceipt(notes, target.target());
  if (receipt == nullptr) {
    const bool ignored =
        notes.never_sent() || entry.generation().value() <= target.ignored_generation();
    return ignored ? Undelivered::kNothing : Undelivered::kEntry;
  }
  if (receipt->damaged()) return Undelivered::kEntry;
  if (receipt->revision() >= notes.revision()) return Undelivered::kNothing;
  // New tags may match a filter that the old ones did not.
  const bool whole = receipt->skipped() || receipt->revision() < notes.rewritten_revision();
  return whole ? Undelivered::kEntry : Undelivered::kAttributes;
}

}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/mirror/mount_table.h"

// What a machine keeps about a store outside its disks (docs/internals/formats/mirror.md). Pure.

namespace ballast::mirror {

struct HostDisk {
  std::string path;
  Location location = {};      // when it was last in use
  bool in_use = false;         // in the record's epoch, with a copy or as a witness
  bool holds_copy = false;     // implies in_use
  bool shares_device = false;  // with this record, while another disk does not
  friend bool operator==(const HostDisk&, const HostDisk&) = default;
};

struct HostRecord {
  uint64_t epoch = 0;  // the last one that the machine saw begin; 0: there is no record
  std::vector<HostDisk> disks;

  const HostDisk* Find(absl::string_view path) const;
  friend bool operator==(const HostRecord&, const HostRecord&) = default;
};

std::string EncodeHostRecord(const HostRecord& record);
// DATA_LOSS: damaged, or of another version.
absl::StatusOr<HostRecord> DecodeHostRecord(absl::string_view bytes);

}  // namespace ballast::mirror

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/types/objects/storage_class.h"
#include "protos/shardctl_service.pb.h"

// Which disks each storage class uses (docs/design/classes.md). Pure.
namespace ballast {

inline const std::string& DiskLabel(const v1::RegisteredServer& server) {
  return server.label().empty() ? server.media() : server.label();
}

// The empty label is valid.
absl::Status ValidateDiskLabel(absl::string_view label);

// INVALID_ARGUMENT, with the names that a store can define.
absl::Status ValidateClassName(absl::string_view name);

// Why the disks with the rule's label cannot give its objects their protection; empty if they can. They must be as
// many as the replicas, and survive as many lost machines as the store needs to keep running. Dead disks count until
// they are removed.
std::string WhyClassLacksDisks(const v1::Registry& registry, const v1::ClassRule& rule);

// The disks with a label that some class uses. 0 stands for all disks in a class, and for the rest in a disk.
using Tier = uint8_t;
inline constexpr size_t kTiers = kStorageClasses + 1;

// The classes of one registry. An undefined class is stored like STANDARD. A class that lacks disks uses all disks, so
// that its protection comes before its label. An immutable value.
class ClassMap {
 public:
  ClassMap() = default;
  explicit ClassMap(const v1::Registry& registry);

  // STANDARD is always defined.
  bool defines(StorageClass of) const { return of == StorageClass::kStandard || At(of).defined; }
  bool has_other_classes() const { return has_other_classes_; }
  bool has_expendable() const { return has_expendable_; }
  bool expendable(StorageClass of) const { return At(of).expendable; }
  // None if it follows the store.
  std::optional<uint32_t> replicas(StorageClass of) const { return At(of).replicas; }

  Tier tier(StorageClass of) const { return At(of).tier; }
  Tier TierOfLabel(absl::string_view label) const;
  // Whether the class keeps its data on the disks of this tier.
  bool IsHome(StorageClass of, Tier disk) const { return tier(of) == 0 || tier(of) == disk; }

  friend bool operator==(const ClassMap&, const ClassMap&) = default;

 private:
  struct Entry {
    bool defined = false;
    bool expendable = false;
    std::optional<uint32_t> replicas;
    Tier tier = 0;
    std::string label;  // empty if tier == 0

    friend bool operator==(const Entry&, const Entry&) = default;
  };

  const Entry& At(StorageClass of) const { return entries_[ClassNumber(of)]; }

  std::array<Entry, kStorageClasses> entries_ = {};
  bool has_other_classes_ = false;
  bool has_expendable_ = false;
};

}  // namespace ballast

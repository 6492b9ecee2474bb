// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"

namespace ballast {

// The storage classes of S3 that a store can define (docs/operations/classes.md). The numbers are stored.
// Lifecycle rules move an object only to a later class.
enum class StorageClass : uint8_t {
  kStandard,
  kReducedRedundancy,
  kStandardIa,
  kIntelligentTiering,
  kOnezoneIa,
  kGlacierIr,
  kGlacier,
  kDeepArchive,
};

inline constexpr size_t kStorageClasses = 8;
inline constexpr std::array<absl::string_view, kStorageClasses> kStorageClassNames = {
    "STANDARD",   "REDUCED_REDUNDANCY", "STANDARD_IA", "INTELLIGENT_TIERING",
    "ONEZONE_IA", "GLACIER_IR",         "GLACIER",     "DEEP_ARCHIVE"};

// The metadata entry that names an object's class. An object without it is STANDARD.
inline constexpr char kStorageClassEntry[] = "x-ballast-storage-class";

constexpr uint32_t ClassNumber(StorageClass storage_class) {
  return static_cast<uint32_t>(storage_class);
}

constexpr absl::string_view StorageClassName(StorageClass storage_class) {
  return kStorageClassNames[ClassNumber(storage_class)];
}

inline std::optional<StorageClass> FindStorageClass(absl::string_view name) {
  const auto* const found = std::ranges::find(kStorageClassNames, name);
  if (found == kStorageClassNames.end()) return std::nullopt;
  return static_cast<StorageClass>(found - kStorageClassNames.begin());
}

// S3 has further names. Objects with those, or with none, are stored as STANDARD.
inline StorageClass StorageClassNamed(absl::string_view name) {
  return FindStorageClass(name).value_or(StorageClass::kStandard);
}

// For the numbers in logs and images. An unknown one stands for STANDARD.
constexpr StorageClass StorageClassNumbered(uint64_t number) {
  return static_cast<StorageClass>(number < kStorageClasses ? number : 0);
}

}  // namespace ballast

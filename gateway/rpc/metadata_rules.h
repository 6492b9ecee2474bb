// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"

namespace ballast::gateway_rpc {

// What a Put into a bucket does with a metadata entry.
enum class EntryUse {
  kStored,
  kS3Header,  // is validated and authorized like that header of PutObject
  kComputed,  // describes the content, so the endpoint's own value replaces it
  kRefused,
};
EntryUse UseOfEntry(absl::string_view name, bool is_signed);

// Whether responses have the entry. A Put refuses none that the same caller is shown.
bool IsShownEntry(absl::string_view name, bool is_signed);

}  // namespace ballast::gateway_rpc

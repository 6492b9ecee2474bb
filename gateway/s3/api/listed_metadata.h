// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>

#include "gateway/s3/api/call.h"

// MinIO's listing with `metadata=true`, on which `mc find --tags` and `--metadata` rely.

namespace ballast::s3 {

namespace param {
inline constexpr Parameter kListMetadata{"metadata", kQuery};
}  // namespace param

// If the request asks for them, adds the metadata and the tags that the caller may read to an entry.
void AddListedMetadata(Call& call, absl::string_view key, const v1::ObjectInfo& object,
                       pugi::xml_node entry);

}  // namespace ballast::s3

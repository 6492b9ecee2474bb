// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "catalog/protocol/response.h"

namespace ballast::s3::console {

// Rewrites the headers of an S3 response so that a browser cannot run its body in the console's origin,
// whatever the object's metadata and the request's response-* parameters say. With `for_preview`, raster
// images, audio and video keep their type. `key` names the download. Pure.
void ConfineObjectHeaders(absl::string_view key, bool for_preview, Response::Headers& headers);

}  // namespace ballast::s3::console

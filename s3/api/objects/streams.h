// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "catalog/protocol/request.h"
#include "client/public/source.h"

namespace ballast::s3 {

struct BodyLimits {
  uint64_t bytes_min = 0;
  uint64_t bytes_max = UINT64_MAX;
  // Asked with the number of bytes read so far; its error ends the body.
  std::function<absl::Status(uint64_t)> admit = nullptr;
};

// A request's body as what a Put reads. `length` if it is known. The body's end, which says that its checksums are
// right, is read before the source ends: so nothing is stored of a body that is wrong.
std::unique_ptr<client::Source> MakeBodySource(BodyReader& body, std::optional<uint64_t> length,
                                               BodyLimits limits = {});

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// What the ETag of another store says about an object's bytes. Pure.

namespace ballast::s3::importer {

struct EtagForm {
  bool is_digest = false;  // it is an MD5, or the MD5 of the parts' MD5s
  uint32_t parts = 0;      // 0: not a multipart ETag
};

// `encryption` is the object's x-amz-server-side-encryption.
EtagForm ClassifyEtag(absl::string_view etag, uint64_t size_bytes, absl::string_view encryption);

// From the parts' MD5s in hex.
std::string EtagOfParts(const std::vector<std::string>& md5s);

// Part sizes for an object whose own are unknown: at least one part and at most 10,000.
std::vector<uint64_t> EvenParts(uint64_t size_bytes);

}  // namespace ballast::s3::importer

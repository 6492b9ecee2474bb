// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <pugixml.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// Tags of objects and buckets. Pure.

namespace ballast::s3 {

using Tags = std::map<std::string, std::string>;

inline constexpr size_t kObjectTagsMax = 10;
inline constexpr size_t kBucketTagsMax = 50;

// From x-amz-tagging, and from an element whose children are Tags. InvalidTag for more than
// `count_max`, a repeated key, a key of 0 or over 128 characters, or a value of over 256.
absl::StatusOr<Tags> ParseTagHeader(absl::string_view header);
absl::StatusOr<Tags> ParseTagSet(pugi::xml_node set, size_t count_max);
// From the root of a Tagging document.
absl::StatusOr<Tags> ParseTagging(pugi::xml_node root, size_t count_max);

// An object stores its tags in the form of the header. Decoding checks nothing, because earlier
// releases stored any header.
std::string EncodeTags(const Tags& tags);
Tags DecodeTags(absl::string_view stored);

std::string TaggingDocument(const Tags& tags);

}  // namespace ballast::s3

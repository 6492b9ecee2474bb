// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <pugixml.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The documents of S3, small ones, by pugixml.

namespace ballast::s3 {

inline constexpr size_t kXmlBytesMax = 2 << 20;  // a Complete of 10,000 parts

// A new document's root, in the name space of S3.
pugi::xml_node AddRoot(pugi::xml_document& document, const char* name);
void AddText(pugi::xml_node node, const char* name, absl::string_view text);
void AddNumber(pugi::xml_node node, const char* name, uint64_t number);
std::string ToText(const pugi::xml_document& document);

// The root of what a client sent, whatever name space it names. MalformedXML for anything that is no
// document with this root.
absl::StatusOr<pugi::xml_node> ParseRoot(pugi::xml_document& document, absl::string_view text,
                                         absl::string_view name);
// The text of a child, without the white space around it; empty if there is none.
std::string TextOf(pugi::xml_node node, const char* name);

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <initializer_list>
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

// The root of what a client sent, whatever namespace it names. Each element has either child elements or
// one text node with its whole text, however comments and CDATA sections divided it.
// MalformedXML for anything but one document with this root.
absl::StatusOr<pugi::xml_node> ParseRoot(pugi::xml_document& document, absl::string_view text,
                                         absl::string_view name);
// The text of a child, without the white space around it; empty if there is none.
std::string TextOf(pugi::xml_node node, const char* name);

// MalformedXML unless `node` has only the children that are named. A name that ends with "/" is an
// element with children, which the caller checks; others hold text. One that starts with "*" may repeat.
absl::Status CheckChildren(pugi::xml_node node, std::initializer_list<absl::string_view> names);

}  // namespace ballast::s3

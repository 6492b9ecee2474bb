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

// Of a request. The lists of DeleteObjects and CompleteMultipartUpload can be longer than a setting:
// 1,000 keys with every character escaped, or 10,000 parts with their checksums.
inline constexpr size_t kXmlBytesMax = 2 << 20;
inline constexpr size_t kXmlListBytesMax = 7 << 20;
inline constexpr size_t kXmlNodesMax = 200'000;

// At least the number of elements, attributes and texts that parsing `text` creates, or some number
// above kXmlNodesMax. It allocates nothing.
size_t CountXmlNodes(absl::string_view text);

// A new document's root, in the name space of S3.
pugi::xml_node AddRoot(pugi::xml_document& document, const char* name);
void AddText(pugi::xml_node node, const char* name, absl::string_view text);
void AddNumber(pugi::xml_node node, const char* name, uint64_t number);
std::string ToText(const pugi::xml_document& document);
// The length of that text.
size_t TextBytesOf(const pugi::xml_document& document);
// The text of a document with at most one element below its root; none if `text` is empty.
std::string SimpleDocument(const char* root, const char* name = "", absl::string_view text = "");
// Appends the text of one element.
void AppendText(pugi::xml_node element, std::string& text);

// The root of what a client sent, whatever namespace it names. Each element has either child elements or
// one text node with its whole text, however comments and CDATA sections divided it.
// MalformedXML for anything but one document with this root.
absl::StatusOr<pugi::xml_node> ParseRoot(pugi::xml_document& document, absl::string_view text,
                                         absl::string_view name);
// The same without a copy. It changes `text`, which must outlive the document's content.
absl::StatusOr<pugi::xml_node> ParseRootInPlace(pugi::xml_document& document, std::string& text,
                                                absl::string_view name);
// The text of a child, without the white space around it; empty if there is none.
std::string TextOf(pugi::xml_node node, const char* name);

// MalformedXML unless `node` has only the children that are named. A name that ends with "/" is an
// element with children, which the caller checks; others hold text. One that starts with "*" may repeat.
absl::Status CheckChildren(pugi::xml_node node, std::initializer_list<absl::string_view> names);

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/xml.h"

#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {

pugi::xml_node AddRoot(pugi::xml_document& document, const char* name) {
  pugi::xml_node declaration = document.append_child(pugi::node_declaration);
  declaration.append_attribute("version") = "1.0";
  declaration.append_attribute("encoding") = "UTF-8";
  pugi::xml_node root = document.append_child(name);
  root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  return root;
}

void AddText(pugi::xml_node node, const char* name, absl::string_view text) {
  node.append_child(name).text().set(std::string(text).c_str());
}

void AddNumber(pugi::xml_node node, const char* name, uint64_t number) {
  AddText(node, name, absl::StrCat(number));
}

std::string ToText(const pugi::xml_document& document) {
  std::ostringstream out;
  document.save(out, "", pugi::format_raw);
  // pugixml leaves a carriage return as it is, and every reader would make a line feed of it.
  return absl::StrReplaceAll(out.str(), {{"\r", "&#13;"}});
}

absl::StatusOr<pugi::xml_node> ParseRoot(pugi::xml_document& document, absl::string_view text,
                                         absl::string_view name) {
  const pugi::xml_parse_result parsed = document.load_buffer(
      text.data(), text.size(), pugi::parse_default | pugi::parse_ws_pcdata_single);
  const pugi::xml_node root = document.document_element();
  if (!parsed || name != root.name()) {
    return MakeError(kMalformedXml, absl::StrCat("the body is no ", name, parsed ? "" : ": ",
                                                 parsed ? "" : parsed.description()));
  }
  return root;
}

std::string TextOf(pugi::xml_node node, const char* name) {
  return std::string(absl::StripAsciiWhitespace(node.child(name).text().get()));
}

}  // namespace ballast::s3

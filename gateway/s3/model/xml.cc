// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/xml.h"

#include <algorithm>
#include <charconv>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

constexpr int kXmlDepthMax = 16;

bool IsWhitespace(pugi::xml_node node) {
  return node.type() == pugi::node_pcdata && absl::StripAsciiWhitespace(node.value()).empty();
}

// Whether text that is not yet decoded refers to NUL, to no character or to an undefined entity.
bool HasInvalidReference(absl::string_view text) {
  for (size_t at = 0; (at = text.find('&', at)) != text.npos;) {
    absl::string_view rest = text.substr(++at);
    if (absl::ConsumePrefix(&rest, "#")) {
      const int base = absl::ConsumePrefix(&rest, "x") ? 16 : 10;
      uint32_t code = 0;
      const auto [end, error] = std::from_chars(rest.begin(), rest.end(), code, base);
      if (error != std::errc() || end == rest.end() || *end != ';' || code == 0 || code > 0x10FFFF)
        return true;
    } else {
      const auto* const end = std::find_if_not(rest.begin(), rest.end(), absl::ascii_isalnum);
      const absl::string_view name = rest.substr(0, end - rest.begin());
      const bool known =
          name == "amp" || name == "lt" || name == "gt" || name == "quot" || name == "apos";
      if (end != rest.end() && *end == ';' && !known) return true;
    }
  }
  return false;
}

// pugixml would end the document or a text at a NUL.
bool HasInvalidCharacter(absl::string_view text) {
  if (absl::StrContains(text, '\0')) return true;
  if (!absl::StrContains(text, '&')) return false;
  pugi::xml_document undecoded;
  undecoded.load_buffer(text.data(), text.size(), pugi::parse_minimal);
  return !undecoded.find_node([](pugi::xml_node node) { return HasInvalidReference(node.value()); })
              .empty();
}

// Leaves each element with child elements or one text node. Returns what is wrong, or nothing.
absl::string_view JoinTexts(pugi::xml_node element, int depth) {
  if (depth > kXmlDepthMax) return "nested too deeply";
  std::string text;
  for (pugi::xml_node child = element.first_child(); child;) {
    const pugi::xml_node next = child.next_sibling();
    if (child.type() != pugi::node_element) {
      text += child.value();
      element.remove_child(child);
    } else if (const absl::string_view problem = JoinTexts(child, depth + 1); !problem.empty()) {
      return problem;
    }
    child = next;
  }
  if (element.first_child()) {
    return absl::StripAsciiWhitespace(text).empty() ? "" : "text mixed with elements";
  }
  if (!text.empty()) element.text().set(text.c_str());
  return "";
}

}  // namespace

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
  const auto malformed = [&](absl::string_view why) {
    return MakeError(kMalformedXml, absl::StrCat("invalid ", name, " document: ", why));
  };
  if (HasInvalidCharacter(text)) return malformed("invalid character or entity");
  // As a fragment, because pugixml would otherwise drop text outside the root.
  const pugi::xml_parse_result parsed = document.load_buffer(
      text.data(), text.size(),
      pugi::parse_default | pugi::parse_ws_pcdata | pugi::parse_doctype | pugi::parse_fragment);
  if (!parsed) return malformed(parsed.description());
  const pugi::xml_node root = document.document_element();
  // Some SDKs name this document after its type or its parameter.
  const absl::string_view given = root.name();
  const bool is_alias = name == "CompleteMultipartUpload" &&
                        (given == "CompletedMultipartUpload" || given == "MultipartUpload");
  if (name != given && !is_alias) return malformed("wrong root element");
  for (const pugi::xml_node node : document) {
    if (node != root && !IsWhitespace(node)) return malformed("content outside the root element");
  }
  if (const absl::string_view problem = JoinTexts(root, 1); !problem.empty())
    return malformed(problem);
  return root;
}

absl::Status CheckChildren(pugi::xml_node node, std::initializer_list<absl::string_view> names) {
  for (const pugi::xml_node child : node) {
    if (IsWhitespace(child)) continue;
    bool allowed = false;
    for (absl::string_view name : names) {
      const bool repeats = absl::ConsumePrefix(&name, "*");
      const bool nested = absl::ConsumeSuffix(&name, "/");
      allowed |= name == child.name() && (repeats || !child.next_sibling(child.name())) &&
                 (nested || child.first_child().type() != pugi::node_element);
    }
    if (!allowed) {
      return MakeError(kMalformedXml,
                       absl::StrCat("unexpected or repeated ",
                                    child.type() == pugi::node_element ? child.name() : "text",
                                    " in ", node.name()));
    }
  }
  return absl::OkStatus();
}

std::string TextOf(pugi::xml_node node, const char* name) {
  return std::string(absl::StripAsciiWhitespace(node.child(name).text().get()));
}

}  // namespace ballast::s3

// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/xml.h"

#include <algorithm>
#include <charconv>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/errors.h"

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

// Removes everything up to and including the next `end`.
void SkipThrough(absl::string_view end, absl::string_view& text) {
  const size_t found = text.find(end);
  text.remove_prefix(found == text.npos ? text.size() : found + end.size());
}

// Removes the rest of a tag, and returns the number of its attributes.
size_t SkipTag(absl::string_view& text) {
  size_t attributes = 0;
  while (!text.empty()) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == '>') break;
    if (c != '"' && c != '\'') continue;
    ++attributes;
    SkipThrough(absl::string_view(&c, 1), text);
  }
  return attributes;
}

// Calls `visit` with each text between tags, undecoded. Counts the nodes, and stops beyond
// `nodes_max`.
size_t ScanXml(absl::string_view text, size_t nodes_max,
               absl::FunctionRef<void(absl::string_view)> visit) {
  size_t nodes = 0;
  while (!text.empty() && nodes <= nodes_max) {
    if (text.front() != '<') {
      ++nodes;
      visit(text.substr(0, text.find('<')));
    }
    SkipThrough("<", text);
    if (absl::ConsumePrefix(&text, "!--")) {
      SkipThrough("-->", text);
    } else if (absl::ConsumePrefix(&text, "![CDATA[")) {
      nodes += 2;  // it is replaced by a text
      SkipThrough("]]>", text);
    } else if (absl::ConsumePrefix(&text, "?")) {
      SkipThrough("?>", text);
    } else if (absl::StartsWith(text, "!")) {
      return nodes + text.size();  // a DOCTYPE has a grammar of its own, and is refused
    } else if (!text.empty()) {
      nodes += text.front() == '/' ? 0 : 1;
      nodes += SkipTag(text);
    }
  }
  return nodes;
}

// pugixml would end the document or a text at a NUL.
bool HasInvalidCharacter(absl::string_view text) {
  if (absl::StrContains(text, '\0')) return true;
  if (!absl::StrContains(text, '&')) return false;
  bool invalid = false;
  ScanXml(text, SIZE_MAX,
          [&invalid](absl::string_view piece) { invalid |= HasInvalidReference(piece); });
  return invalid;
}

// Leaves each element with child elements or one text node. Returns what is wrong, or nothing.
absl::string_view JoinTexts(pugi::xml_node element, int depth) {
  if (depth > kXmlDepthMax) return "nested too deeply";
  if (const pugi::xml_node only = element.first_child();
      only.type() == pugi::node_pcdata && !only.next_sibling()) {
    return "";
  }
  const auto is_element = [](pugi::xml_node node) { return node.type() == pugi::node_element; };
  const bool has_elements = !element.find_child(is_element).empty();
  std::string text;
  for (pugi::xml_node child = element.first_child(); child;) {
    const pugi::xml_node next = child.next_sibling();
    if (is_element(child)) {
      if (const absl::string_view problem = JoinTexts(child, depth + 1); !problem.empty())
        return problem;
    } else {
      const absl::string_view piece = child.value();
      if (has_elements && !absl::StripAsciiWhitespace(piece).empty())
        return "text mixed with elements";
      if (!has_elements) {
        if (text.size() + piece.size() > kXmlBytesMax) return "a text is too long";
        text.append(piece.data(), piece.size());
      }
      element.remove_child(child);
    }
    child = next;
  }
  if (!text.empty()) element.text().set(text.c_str());
  return "";
}

// `load` parses `text` into `document` with the given options.
absl::StatusOr<pugi::xml_node> LoadRoot(pugi::xml_document& document, absl::string_view text,
                                        absl::string_view name,
                                        absl::FunctionRef<pugi::xml_parse_result(unsigned)> load) {
  const auto malformed = [&](absl::string_view why) {
    return MakeError(kMalformedXml, absl::StrCat("invalid ", name, " document: ", why));
  };
  if (HasInvalidCharacter(text)) return malformed("invalid character or entity");
  // As a fragment, because pugixml would otherwise drop text outside the root.
  const pugi::xml_parse_result parsed = load(pugi::parse_default | pugi::parse_ws_pcdata |
                                             pugi::parse_doctype | pugi::parse_fragment);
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

// pugixml leaves a carriage return as it is, and every reader would make a line feed of it.
class TextWriter final : public pugi::xml_writer {
 public:
  // Without `text`, it only counts.
  explicit TextWriter(std::string* text) : text_(text) {}

  void write(const void* data, size_t size) override {
    absl::string_view rest(static_cast<const char*>(data), size);
    for (size_t at = 0; (at = rest.find('\r')) != rest.npos; rest.remove_prefix(at + 1)) {
      Add(rest.substr(0, at));
      Add("&#13;");
    }
    Add(rest);
  }
  size_t bytes() const { return bytes_; }

 private:
  void Add(absl::string_view piece) {
    bytes_ += piece.size();
    if (text_ != nullptr) text_->append(piece.data(), piece.size());
  }

  std::string* const text_;
  size_t bytes_ = 0;
};

}  // namespace

size_t CountXmlNodes(absl::string_view text) {
  return ScanXml(text, kXmlNodesMax, [](absl::string_view) {});
}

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
  std::string text;
  TextWriter writer(&text);
  document.save(writer, "", pugi::format_raw);
  return text;
}

std::string SimpleDocument(const char* root, const char* name, absl::string_view text) {
  pugi::xml_document document;
  const pugi::xml_node node = AddRoot(document, root);
  if (!text.empty()) AddText(node, name, text);
  return ToText(document);
}

size_t TextBytesOf(const pugi::xml_document& document) {
  TextWriter writer(nullptr);
  document.save(writer, "", pugi::format_raw);
  return writer.bytes();
}

void AppendText(pugi::xml_node element, std::string& text) {
  TextWriter writer(&text);
  element.print(writer, "", pugi::format_raw);
}

absl::StatusOr<pugi::xml_node> ParseRoot(pugi::xml_document& document, absl::string_view text,
                                         absl::string_view name) {
  return LoadRoot(document, text, name, [&](unsigned options) {
    return document.load_buffer(text.data(), text.size(), options);
  });
}

absl::StatusOr<pugi::xml_node> ParseRootInPlace(pugi::xml_document& document, std::string& text,
                                                absl::string_view name) {
  // Another encoding would be converted into a copy of up to twice the size.
  const auto encoding = text.size() > kXmlBytesMax ? pugi::encoding_utf8 : pugi::encoding_auto;
  return LoadRoot(document, text, name, [&](unsigned options) {
    // With the NUL behind it: in place, pugixml overwrites the last byte.
    return document.load_buffer_inplace(text.data(), text.size() + 1, options, encoding);
  });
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

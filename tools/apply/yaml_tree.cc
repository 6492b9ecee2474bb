// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/yaml_tree.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/json_syntax.h"
#include "common/types/key.h"

namespace ballast::apply {
namespace {

constexpr size_t kNestingMax = 32;
// Aliases can make a small text stand for a huge tree.
constexpr size_t kExpandedBytesMax = MiB(64);
constexpr size_t kNodeBytes = 32;
// A value takes a hundred times the memory of a short one's text.
constexpr size_t kValuesMax = 250'000;
constexpr char kTooManyValues[] = "the file has more than 250000 values; split it";
constexpr int kDocumentsMax = 8;  // of which only one may have content

class TreeBuilder final : public YAML::EventHandler {
 public:
  std::shared_ptr<const Node> root() const { return root_; }
  int last_line() const { return last_line_; }

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    Open(Node::Kind::kNull, mark, "", anchor);
    Close();
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    if (!IsValidUtf8(value) || absl::StrContains(value, '\0'))
      Refuse(mark, "an escape sequence is not a valid character");
    Open(Node::Kind::kScalar, mark, tag, anchor).text = value;
    Count(mark, value.size());
    Close();
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) Refuse(mark, "an alias refers to the value that contains it");
    Count(mark, found->second.bytes);
    Attach(found->second);
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    Open(Node::Kind::kList, mark, tag, anchor);
  }
  void OnSequenceEnd() override { Close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    Open(Node::Kind::kMap, mark, tag, anchor);
  }
  void OnMapEnd() override { Close(); }

 private:
  struct Unfinished {
    Node node;
    YAML::anchor_t anchor = YAML::NullAnchor;
    size_t bytes_before = 0;
    size_t height = 1;
  };
  struct Finished {
    std::shared_ptr<const Node> node;
    size_t bytes = 0;
    size_t height = 1;
  };

  // An exception is the only way to stop the parser.
  [[noreturn]] static void Refuse(const YAML::Mark& mark, const char* problem) {
    throw YAML::ParserException(mark, problem);
  }
  [[noreturn]] static void Refuse(int line, const char* problem) {
    YAML::Mark mark;
    mark.line = line - 1;
    Refuse(mark, problem);
  }

  void Count(const YAML::Mark& mark, size_t bytes) {
    bytes_ += bytes;
    if (bytes_ > kExpandedBytesMax) Refuse(mark, "the aliases expand to too much text");
  }

  Node& Open(Node::Kind kind, const YAML::Mark& mark, const std::string& tag,
             YAML::anchor_t anchor) {
    if (tag.size() > 1 && tag != "tag:yaml.org,2002:str")
      Refuse(mark, "tags are not supported; put a value that starts with '!' in quotes");
    if (open_.size() >= kNestingMax) Refuse(mark, "values are nested too deeply");
    if (++values_ > kValuesMax) Refuse(mark, kTooManyValues);
    Unfinished& opened = open_.emplace_back();
    opened.node.kind = kind;
    opened.node.line = last_line_ = mark.line + 1;
    opened.anchor = anchor;
    opened.bytes_before = bytes_;
    Count(mark, kNodeBytes);
    return opened.node;
  }

  // Turns the items of a map, which are its keys and values in turn, into entries.
  static void PairItems(Node& map) {
    std::vector<std::shared_ptr<const Node>> merged;
    std::set<std::string> keys;
    for (size_t i = 0; i + 1 < map.items.size(); i += 2) {
      const Node& key = *map.items[i];
      const std::shared_ptr<const Node>& value = map.items[i + 1];
      if (key.kind != Node::Kind::kScalar) Refuse(key.line, "the name of a field must be text");
      if (key.text != "<<") {
        keys.insert(key.text);
        map.entries.push_back({key.text, key.line, value});
      } else if (value->kind == Node::Kind::kList) {
        merged.insert(merged.end(), value->items.begin(), value->items.end());
      } else {
        merged.push_back(value);
      }
    }
    map.items.clear();
    for (const auto& other : merged) {
      if (other->kind != Node::Kind::kMap) Refuse(map.line, "'<<' needs fields to merge");
      for (const Node::Entry& entry : other->entries) {
        if (!keys.contains(entry.key)) map.entries.push_back(entry);
      }
      for (const Node::Entry& entry : other->entries) keys.insert(entry.key);
    }
  }

  void Close() {
    Unfinished last = std::move(open_.back());
    open_.pop_back();
    if (last.node.kind == Node::Kind::kMap) PairItems(last.node);
    const Finished finished{std::make_shared<const Node>(std::move(last.node)),
                            bytes_ - last.bytes_before, last.height};
    if (last.anchor != YAML::NullAnchor) anchors_[last.anchor] = finished;
    Attach(finished);
  }

  void Attach(const Finished& child) {
    if (child.height > kNestingMax) Refuse(child.node->line, "values are nested too deeply");
    if (!open_.empty()) {
      open_.back().node.items.push_back(child.node);
      open_.back().height = std::max(open_.back().height, child.height + 1);
    } else if (root_->kind == Node::Kind::kNull) {
      root_ = child.node;
    } else if (child.node->kind != Node::Kind::kNull) {
      Refuse(child.node->line, "a second document starts here; check the indentation and '---'");
    }
  }

  std::shared_ptr<const Node> root_ = std::make_shared<const Node>();
  std::vector<Unfinished> open_;
  std::map<YAML::anchor_t, Finished> anchors_;
  size_t bytes_ = 0;
  size_t values_ = 0;
  int last_line_ = 1;
};

// JSON writes a character above U+FFFF as two escapes, which YAML does not know.
std::string JoinSurrogates(absl::string_view json) {
  const auto unit_at = [&](size_t at) {
    uint32_t unit = 0;
    return json.substr(at, 2) == "\\u" && absl::SimpleHexAtoi(json.substr(at + 2, 4), &unit) ? unit
                                                                                             : 0;
  };
  std::string yaml;
  for (size_t at = 0; at < json.size();) {
    const uint32_t high = unit_at(at);
    if (high >= 0xD800 && high < 0xDC00) {
      const uint32_t code = 0x10000 + ((high - 0xD800) << 10) + (unit_at(at + 6) - 0xDC00);
      absl::StrAppend(&yaml, "\\U", absl::Hex(code, absl::kZeroPad8));
      at += 12;
    } else {
      const size_t bytes = json[at] == '\\' ? 2 : 1;
      absl::StrAppend(&yaml, json.substr(at, bytes));
      at += bytes;
    }
  }
  return yaml;
}

absl::Status SyntaxError(int line, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(line, ": ", problem));
}

// Absent unless the text starts like a JSON object. YAML's own syntax seldom quotes names.
std::optional<JsonSyntaxError> FindErrorAsJson(absl::string_view text) {
  absl::string_view start = absl::StripLeadingAsciiWhitespace(text);
  const bool is_json = absl::ConsumePrefix(&start, "{") &&
                       absl::StartsWith(absl::StripLeadingAsciiWhitespace(start), "\"");
  return is_json ? FindJsonSyntaxError(text) : std::nullopt;
}

absl::Status PreferJsonError(absl::string_view text, const absl::Status& yaml_error) {
  const std::optional<JsonSyntaxError> error = FindErrorAsJson(text);
  if (!error.has_value()) return yaml_error;
  return SyntaxError(static_cast<int>(error->line),
                     absl::StrCat("invalid JSON in column ", error->column, ": ", error->problem));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Node>> ParseYaml(absl::string_view text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  const int count = static_cast<int>(lines.size());
  size_t separators = 0;
  for (int i = 0; i < count; ++i) {
    // yaml-cpp reads all that is within brackets before it reports the first value.
    separators += std::count_if(lines[i].begin(), lines[i].end(),
                                [](char c) { return c == ',' || c == '[' || c == '{'; });
    if (separators > kValuesMax) return SyntaxError(i + 1, kTooManyValues);
    if (!IsValidUtf8(lines[i]))
      return SyntaxError(i + 1, "this is not UTF-8; save the file as UTF-8");
    // yaml-cpp takes U+0004 for the end of the text.
    if (absl::StrContains(lines[i], '\x04')) return SyntaxError(i + 1, "a control character");
  }
  // Without the comment, yaml-cpp accepts a quote that is never closed, if the text ends with a line end.
  std::istringstream stream(
      absl::StrCat(nlohmann::json::accept(text) ? JoinSurrogates(text) : std::string(text),
                   absl::EndsWith(text, "\n") ? "#" : "\n#"));
  TreeBuilder builder;
  try {
    YAML::Parser parser(stream);
    for (int documents = 0; parser.HandleNextDocument(builder); ++documents) {
      if (documents == kDocumentsMax) {
        return PreferJsonError(text, SyntaxError(builder.last_line(), "invalid YAML"));
      }
    }
  } catch (const YAML::Exception& error) {
    // What follows a colon is a part of the text, and may be a secret.
    const std::string what = error.msg.substr(0, error.msg.find(": "));
    const bool at_end = error.mark.line < 0 || error.mark.line + 1 >= count;
    const int line = at_end ? std::min(builder.last_line(), count) : error.mark.line + 1;
    absl::string_view hint;
    if (what == YAML::ErrorMsg::EOF_IN_SCALAR) {
      hint = "; a quote in or after this line is not closed";
    } else if (absl::StartsWith(what, "the referenced anchor")) {
      hint = "; put a value that starts with '*' in quotes";
    } else if (absl::StartsWith(
                   lines[line - 1].substr(
                       std::min(lines[line - 1].find_first_not_of(' '), lines[line - 1].size())),
                   "\t")) {
      hint = "; indent with spaces, not tabs";
    }
    return PreferJsonError(text, SyntaxError(line, absl::StrCat("invalid YAML: ", what, hint)));
  }
  return builder.root();
}

}  // namespace ballast::apply

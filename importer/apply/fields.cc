// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/fields.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <numeric>
#include <set>
#include <sstream>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/policy/policy.h"
#include "common/base/byte_units.h"
#include "common/base/json_syntax.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/types/objects/key.h"

namespace ballast::apply {
namespace {

constexpr size_t kProblemsShownMax = 50;
constexpr size_t kProblemsCountedMax = 1000;
constexpr size_t kFieldNameBytesMax = 40;

std::string Folded(absl::string_view name) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(name), {{"_", ""}, {"-", ""}, {" ", ""}});
}

size_t EditDistance(absl::string_view a, absl::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char c : a) {
    size_t diagonal = row[0]++;
    for (size_t j = 1; j < row.size(); ++j) {
      const size_t replaced = diagonal + (c == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({replaced, row[j] + 1, row[j - 1] + 1}));
    }
  }
  return row.back();
}

std::string UnknownField(const Node::Entry& entry, absl::string_view what, Fields::Names known) {
  const std::string given = Folded(entry.key.substr(0, kFieldNameBytesMax));
  const auto distance = [&](absl::string_view name) { return EditDistance(given, Folded(name)); };
  const absl::string_view nearest = *absl::c_min_element(
      known, [&](absl::string_view a, absl::string_view b) { return distance(a) < distance(b); });
  const bool is_near = distance(nearest) <= std::max<size_t>(2, given.size() / 3);
  // A name without a value may be the rest of a secret with a comma.
  const bool quotable = entry.key.size() <= kFieldNameBytesMax &&
                        (is_near || (entry.value->kind != Node::Kind::kNull &&
                                     absl::c_all_of(given, absl::ascii_isalpha)));
  return absl::StrCat("unknown field ", quotable ? absl::StrCat("'", entry.key, "' ") : "", "in ",
                      what,
                      is_near ? absl::StrCat("; did you mean '", nearest, "'?")
                              : "; the fields are " + absl::StrJoin(known, ", "));
}

std::filesystem::path Beside(const std::string& path, const std::string& name) {
  return path == "/dev/stdin" ? std::filesystem::path(name)
                              : std::filesystem::path(path).parent_path() / name;
}

// The policy language takes text wherever it takes a number or a truth value.
absl::StatusOr<nlohmann::ordered_json> PolicyJson(const Node& node) {
  if (node.kind == Node::Kind::kScalar) return nlohmann::ordered_json(node.text);
  if (node.kind == Node::Kind::kNull) return nlohmann::ordered_json();
  auto json = node.kind == Node::Kind::kList ? nlohmann::ordered_json::array()
                                             : nlohmann::ordered_json::object();
  for (const auto& item : node.items) {
    ASSIGN_OR_RETURN(json.emplace_back(), PolicyJson(*item));
  }
  for (const Node::Entry& entry : node.entries) {
    if (json.contains(entry.key)) {
      return absl::InvalidArgumentError(
          absl::StrCat(entry.line, ": '", entry.key, "' is given twice"));
    }
    ASSIGN_OR_RETURN(json[entry.key], PolicyJson(*entry.value));
  }
  return json;
}

absl::StatusOr<std::string> PolicyText(const Node& node) {
  if (node.kind != Node::Kind::kMap) {
    return absl::InvalidArgumentError(
        absl::StrCat(node.line, ": expected a document with Version and Statement"));
  }
  ASSIGN_OR_RETURN(const nlohmann::ordered_json json, PolicyJson(node));
  return json.dump();
}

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

std::string Located(absl::string_view path, int line, absl::string_view text) {
  return PrintableText(absl::StrCat(path, ":", line, ": ", text));
}

bool Problems::Check(int line, absl::string_view subject, const absl::Status& status) {
  if (!status.ok()) Add(line, absl::StrCat(subject, ": ", status.message()));
  return status.ok();
}

void Problems::Add(int line, absl::string_view text) {
  ++count_;
  if (lines_.size() == kProblemsShownMax) {
    if (line >= lines_.rbegin()->first) return;
    lines_.erase(std::prev(lines_.end()));
  }
  lines_.emplace(line, Located(path_, line, text));
}

bool Problems::AreTooMany() const { return count_ >= kProblemsCountedMax; }

absl::Status Problems::ToStatus() const {
  std::vector<std::string> shown;
  for (const auto& [line, text] : lines_) shown.push_back(text);
  if (count_ > lines_.size()) {
    shown.push_back(absl::StrCat("and ", AreTooMany() ? "at least " : "", count_ - lines_.size(),
                                 " more problems"));
  }
  return shown.empty() ? absl::OkStatus() : absl::InvalidArgumentError(absl::StrJoin(shown, "\n"));
}

Fields::Fields(const Node& node, absl::string_view what, Names known, Problems& problems)
    : node_(node), problems_(problems) {
  if (node.kind != Node::Kind::kMap) {
    problems.Add(node.line, absl::StrCat(what, " must consist of fields, such as '", *known.begin(),
                                         ": ...'"));
  }
  for (const Node::Entry& entry : node.entries) {
    const std::string given = Folded(entry.key);
    const auto* const name =
        absl::c_find_if(known, [&](absl::string_view one) { return Folded(one) == given; });
    if (name == known.end()) {
      problems.Add(entry.line, UnknownField(entry, what, known));
    } else if (const auto [first, added] = found_.emplace(*name, &entry); !added) {
      problems.Add(entry.line,
                   absl::StrCat("'", *name, "' is already given in line ", first->second->line,
                                "; remove one, or start a new entry with '- '"));
    }
  }
}

int Fields::LineOf(absl::string_view name) const {
  const auto found = found_.find(name);
  return found == found_.end() ? node_.line : found->second->line;
}

void Fields::Refuse(absl::string_view name, absl::string_view problem) const {
  problems_.Add(LineOf(name), absl::StrCat("'", name, "' ", problem));
}

const Node* Fields::Find(absl::string_view name) const {
  const auto found = found_.find(name);
  return found == found_.end() ? nullptr : found->second->value.get();
}

absl::string_view Fields::OneOf(Names names) const {
  absl::string_view present;
  for (const absl::string_view name : names) {
    if (Find(name) == nullptr) continue;
    if (!present.empty()) Refuse(name, absl::StrCat("cannot be combined with '", present, "'"));
    present = name;
  }
  return present;
}

std::optional<std::string> Fields::TextOf(absl::string_view name, const Node& value) const {
  if (value.kind == Node::Kind::kScalar) return value.text;
  Refuse(name, value.kind == Node::Kind::kNull
                   ? "lacks a value; put 'null' and a value that starts with '#' or '&' in quotes"
                   : "needs a plain value; put one that starts with '[' or '{' in quotes");
  return std::nullopt;
}

std::optional<std::string> Fields::Text(absl::string_view name) const {
  const Node* const value = Find(name);
  return value == nullptr ? std::nullopt : TextOf(name, *value);
}

std::string Fields::RequiredText(absl::string_view name) const {
  const std::optional<std::string> text = Text(name);
  if (node_.kind == Node::Kind::kMap && (Find(name) == nullptr || text == ""))
    Refuse(name, "is required");
  return text.value_or("");
}

std::optional<bool> Fields::Flag(absl::string_view name) const {
  const std::optional<std::string> word = Keyword(name, {"true", "false"});
  return word.has_value() ? std::optional(*word == "true") : std::nullopt;
}

std::optional<std::string> Fields::Keyword(absl::string_view name, Names choices) const {
  const std::optional<std::string> text = Text(name);
  if (!text.has_value()) return std::nullopt;
  std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(*text));
  if (word == "yes" || word == "on" || (word == "enabled" && name != "disabled")) word = "true";
  if (word == "no" || word == "off" || (word == "disabled" && name != "disabled")) word = "false";
  if (absl::c_linear_search(choices, word)) return word;
  Refuse(name, "must be one of " + absl::StrJoin(choices, ", "));
  return std::nullopt;
}

std::optional<std::vector<std::string>> Fields::Texts(absl::string_view name) const {
  const Node* const value = Find(name);
  if (value == nullptr) return std::nullopt;
  std::vector<std::string> texts;
  if (value->kind == Node::Kind::kScalar) {
    for (const absl::string_view part : absl::StrSplit(value->text, ',', absl::SkipWhitespace()))
      texts.emplace_back(absl::StripAsciiWhitespace(part));
    if (!texts.empty()) return texts;
  }
  const std::optional<std::vector<const Node*>> items = List(name);
  if (!items.has_value()) return std::nullopt;
  for (const Node* const item : *items) texts.push_back(TextOf(name, *item).value_or(""));
  return texts;
}

std::optional<std::map<std::string, std::string>> Fields::TextMap(absl::string_view name) const {
  const Node* const value = Find(name);
  if (value == nullptr) return std::nullopt;
  if (value->kind != Node::Kind::kMap) {
    Refuse(name, "must have the form {key: value}, or be {} for none");
    return std::nullopt;
  }
  std::map<std::string, std::string> texts;
  for (const Node::Entry& entry : value->entries) {
    if (!texts.emplace(entry.key, TextOf(name, *entry.value).value_or("")).second)
      problems_.Add(entry.line, absl::StrCat("'", entry.key, "' is given twice"));
  }
  return texts;
}

std::optional<std::vector<const Node*>> Fields::List(absl::string_view name) const {
  const Node* const value = Find(name);
  if (value == nullptr) return std::nullopt;
  if (value->kind != Node::Kind::kList) {
    Refuse(name, "must be a list whose entries start with '- ', or [] for none");
    return std::nullopt;
  }
  std::vector<const Node*> items;
  items.reserve(value->items.size());
  for (const auto& item : value->items) items.push_back(item.get());
  return items;
}

std::optional<std::string> Fields::FileText(absl::string_view name) const {
  const std::optional<std::string> file = Text(name);
  if (!file.has_value()) return std::nullopt;
  absl::StatusOr<std::string> text = cli::ReadTextFile(Beside(problems_.path(), *file));
  if (!problems_.Check(LineOf(name), name, text.status())) return std::nullopt;
  return *std::move(text);
}

// Nothing is quoted here: people also put the secret itself into `secret_env` and `secret_file`.
std::optional<std::string> Fields::Secret(const std::string& field) const {
  const std::string of_variable = field + "_env";
  const std::string of_file = field + "_file";
  const absl::string_view name = OneOf({field, of_variable, of_file});
  std::optional<std::string> secret = name == of_file ? FileText(name) : Text(name);
  if (!secret.has_value()) return std::nullopt;
  if (name == of_variable) {
    if (std::getenv(secret->c_str()) == nullptr && problems_.unset_variables.has_value()) {
      problems_.unset_variables->push_back(*secret);
      return std::nullopt;
    }
    secret = std::string(absl::NullSafeStringView(std::getenv(secret->c_str())));
  } else if (name == field && absl::StartsWith(*secret, "${") && absl::EndsWith(*secret, "}")) {
    Refuse(name, "does not expand variables; use '" + of_variable + ": NAME'");
  }
  secret->erase(secret->find_last_not_of("\r\n") + 1);
  if (secret->empty()) {
    Refuse(name, name == of_variable ? "names a variable that is not set, or empty" : "is empty");
  } else if (!IsValidUtf8(*secret)) {
    Refuse(name, "is not UTF-8");
  }
  return secret;
}

std::optional<std::string> Fields::Policy() const {
  const absl::string_view name = OneOf({"policy", "policy_file"});
  const Node* const value = Find(name);
  if (value == nullptr) return std::nullopt;
  absl::StatusOr<std::string> json;
  std::string place = "in line ";
  if (name == "policy" && value->kind == Node::Kind::kMap) {
    json = PolicyText(*value);
  } else {
    const std::optional<std::string> text = name == "policy" ? Text(name) : FileText(name);
    if (!text.has_value()) return std::nullopt;
    if (name == "policy" && absl::EqualsIgnoreCase(*text, "none")) return "";
    const auto tree = ParseYaml(s3::iam::UnwrapPolicy(*text));
    if (name == "policy" && tree.ok() && (*tree)->kind == Node::Kind::kScalar) {
      Refuse(name,
             "must be a document or 'none'; use 'policies' for names and 'policy_file' for a file");
      return std::nullopt;
    }
    json = tree.ok() ? PolicyText(**tree) : tree.status();
    // A condition in JSON keeps its numbers and truth values, so that it equals the stored one.
    if (const auto typed = nlohmann::ordered_json::parse(*text, nullptr, false);
        json.ok() && name == "policy" && typed.is_object()) {
      auto merged = nlohmann::ordered_json::parse(*json, nullptr, false);
      const nlohmann::ordered_json values = typed.flatten();
      for (const auto& [path, one] : values.items()) {
        const nlohmann::ordered_json::json_pointer at(path);
        if (path.contains("/Condition/") && !one.is_null() && merged.contains(at)) merged[at] = one;
      }
      json = merged.dump();
    }
    place = name == "policy"
                ? "in its line "
                : absl::StrCat("at ", Beside(problems_.path(), value->text).string(), ":");
  }
  if (json.ok()) return *std::move(json);
  Refuse(name, absl::StrCat("is invalid ", place, json.status().message()));
  return std::nullopt;
}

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

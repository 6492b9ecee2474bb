// SPDX-License-Identifier: Apache-2.0
#include "gateway/protocol/json_value.h"

#include <charconv>
#include <cmath>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/printable.h"
#include "common/types/objects/key.h"

namespace ballast::gateway {
namespace {

// A decimal of so many digits survives as a double.
constexpr size_t kExactDigits = 15;
constexpr double kWholeMax = 9007199254740992.0;  // 2^53

size_t SignificantDigits(absl::string_view token) {
  token = token.substr(0, token.find_first_of("eE"));
  size_t digits = 0;
  for (const char c : token) {
    digits += c >= '0' && c <= '9' && (digits > 0 || c != '0') ? 1 : 0;
  }
  return digits;
}

Json Number(double number, absl::string_view token) {
  if (std::trunc(number) == number && std::abs(number) <= kWholeMax) {
    return static_cast<int64_t>(number);
  }
  if (SignificantDigits(token) > kExactDigits) {
    return JsonText(token);
  }
  char text[32];
  const auto end = std::to_chars(text, text + sizeof(text), number);
  return JsonText(absl::string_view(text, end.ptr - text));
}

// Builds the tree from nlohmann's events, which stop at the first `false`.
class TreeBuilder {
 public:
  explicit TreeBuilder(const JsonLimits& limits) : limits_(limits) {}

  Json TakeRoot() { return std::move(root_); }
  const std::string& problem() const { return problem_; }

  // --- what nlohmann calls -----------------------------------------------------------------------
  bool null() { return Add(nullptr); }
  bool boolean(bool value) { return Add(value); }
  bool number_integer(int64_t value) { return Add(value); }
  bool number_unsigned(uint64_t value) { return Add(value); }
  bool number_float(double value, const std::string& token) { return Add(Number(value, token)); }
  bool string(std::string& value) { return Add(std::move(value)); }
  bool binary(Json::binary_t& /*value*/) { return Fail("binary data"); }
  bool start_object(size_t /*size*/) { return Open(Json::object()); }
  bool start_array(size_t /*size*/) { return Open(Json::array()); }
  bool end_object() { return Close(); }
  bool end_array() { return Close(); }
  bool key(std::string& name) {
    const auto [member, is_new] = open_.back()->emplace(name, nullptr);
    member_ = &*member;
    return is_new ||
           Fail(absl::StrCat("the name '", Excerpt(name, 100), "' stands twice in one object"));
  }
  template <typename Error>
  bool parse_error(size_t /*position*/, const std::string& /*token*/, const Error& error) {
    constexpr int kOutOfRange = 406;
    return Fail(error.id == kOutOfRange ? "a number is beyond the range of a double"
                                        : "no JSON, or text that is not Unicode");
  }

 private:
  bool Fail(absl::string_view problem) {
    problem_ = std::string(problem);
    return false;
  }
  // Puts the value where it belongs, at `added_`.
  bool Add(Json value) {
    if (++values_ > limits_.values_max) {
      return Fail(absl::StrCat("more than ", limits_.values_max, " values in one message"));
    }
    if (open_.empty()) {
      added_ = &root_;
    } else if (open_.back()->is_object()) {
      added_ = member_;
    } else {
      added_ = &open_.back()->emplace_back(nullptr);
    }
    *added_ = std::move(value);
    return true;
  }
  bool Open(Json container) {
    if (open_.size() >= limits_.depth_max) {
      return Fail(absl::StrCat("nested deeper than ", limits_.depth_max));
    }
    if (!Add(std::move(container))) {
      return false;
    }
    open_.push_back(added_);
    return true;
  }
  bool Close() {
    open_.pop_back();
    return true;
  }

  const JsonLimits limits_;
  Json root_;
  std::vector<Json*> open_;  // objects and arrays, from the outermost
  Json* member_ = nullptr;   // of the innermost object: its name was read, its value comes next
  Json* added_ = nullptr;
  size_t values_ = 0;
  std::string problem_;
};

void AppendString(absl::string_view text, std::string* out) {
  const bool valid = IsValidUtf8(text);
  out->push_back('"');
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out->push_back('\\');
      out->push_back(c);
    } else if (byte >= 0x20) {
      out->push_back(valid || byte < 0x80 ? c : '?');
    } else if (c == '\n') {
      out->append("\\n");
    } else if (c == '\t') {
      out->append("\\t");
    } else {
      absl::StrAppendFormat(out, "\\u%04x", byte);
    }
  }
  out->push_back('"');
}

// As deep as the value is nested: bounded by the limits of its parsing. Not nlohmann's dump(): what
// was written to a cluster must stay the same text, and numbers keep their digits.
template <typename AnyJson>
void AppendCompact(const AnyJson& value, std::string* out) {
  if (const auto* text = value.template get_ptr<const std::string*>()) {
    AppendString(*text, out);
  } else if (value.is_binary()) {
    out->append(value.get_binary().begin(), value.get_binary().end());
  } else if (const auto* items = value.template get_ptr<const typename AnyJson::array_t*>()) {
    out->push_back('[');
    for (const AnyJson& item : *items) {
      out->append(&item == items->data() ? "" : ",");
      AppendCompact(item, out);
    }
    out->push_back(']');
  } else if (const auto* members = value.template get_ptr<const typename AnyJson::object_t*>()) {
    out->push_back('{');
    for (const auto& [name, member] : *members) {
      out->append(&name == &members->begin()->first ? "" : ",");
      AppendString(name, out);
      out->push_back(':');
      AppendCompact(member, out);
    }
    out->push_back('}');
  } else {
    out->append(value.dump());
  }
}

}  // namespace

Json::binary_t JsonText(absl::string_view text) {
  return Json::binary_t(std::vector<uint8_t>(text.begin(), text.end()));
}

absl::StatusOr<Json> ParseJson(absl::string_view text, const JsonLimits& limits) {
  TreeBuilder builder(limits);
  if (!Json::sax_parse(text.begin(), text.end(), &builder)) {
    return absl::InvalidArgumentError(builder.problem());
  }
  return builder.TakeRoot();
}

std::optional<uint64_t> AsUint64(const Json& value) {
  const bool fits = value.is_number_unsigned() || (value.is_number_integer() && value >= 0);
  return fits ? std::optional(value.get<uint64_t>()) : std::nullopt;
}

std::optional<double> AsDouble(const Json& value) {
  double number = 0;
  if (value.is_number()) {
    return value.get<double>();
  }
  return value.is_binary() && absl::SimpleAtod(CompactText(value), &number) ? std::optional(number)
                                                                            : std::nullopt;
}

std::string CompactText(const Json& value) {
  std::string out;
  AppendCompact(value, &out);
  return out;
}

std::string CompactText(const OrderedJson& value) {
  std::string out;
  AppendCompact(value, &out);
  return out;
}

std::string Excerpt(absl::string_view text, size_t bytes_max) {
  return absl::StrCat(CutText(text, bytes_max), text.size() > bytes_max ? "..." : "");
}

}  // namespace ballast::gateway

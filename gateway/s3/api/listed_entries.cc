// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/listed_entries.h"

#include <algorithm>
#include <vector>

#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/s3/admission/document_work.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr size_t kListedPieceBytes = KiB(64);
constexpr uint64_t kListedPageBytesMax = MiB(7);
constexpr uint64_t kListingGrowth = 8;
static_assert(kListedPageBytesMax < kListingGrowth * kListingBytesUsual);

}  // namespace

pugi::xml_node ListedEntries::Add(const char* name, Section section) {
  Flush();
  newest_section_ = section == Section::kMain ? &main_ : &prefixes_;
  return newest_.append_child(name);
}

void ListedEntries::Flush() {
  const pugi::xml_node element = newest_.first_child();
  if (element.empty()) return;
  printed_.clear();
  AppendText(element, printed_);
  newest_.remove_child(element);
  bytes_ += printed_.size();
  std::deque<std::string>& pieces = *newest_section_;
  for (absl::string_view rest = printed_; !rest.empty();) {
    if (pieces.empty() || pieces.back().size() == kListedPieceBytes) {
      pieces.emplace_back();
      if (pieces.size() > 1) pieces.back().reserve(kListedPieceBytes);
    }
    const size_t bytes = std::min(rest.size(), kListedPieceBytes - pieces.back().size());
    pieces.back().append(rest.data(), bytes);
    rest.remove_prefix(bytes);
  }
}

bool ListedEntries::IsFull() {
  Flush();
  return bytes_ > bytes_max_;
}

bool ListedEntries::EndsPage() { return IsFull() || bytes_ > kListedPageBytesMax; }

absl::Status ListedEntries::Fill(Call& call, absl::FunctionRef<absl::Status()> list) {
  for (bytes_max_ = kListingBytesUsual;; bytes_max_ *= kListingGrowth) {
    RETURN_IF_ERROR(call.AwaitTurn(ListingWork(bytes_max_)));
    RETURN_IF_ERROR(list());
    if (!IsFull()) return absl::OkStatus();
    main_.clear();
    prefixes_.clear();
    bytes_ = 0;
  }
}

absl::Status ListedEntries::Send(Call& call, const pugi::xml_document& document,
                                 pugi::xml_node parent) {
  Flush();
  // No text can contain a comment, so it marks the place.
  constexpr absl::string_view kMark = "<!---->";
  if (bytes_ > 0) parent.append_child(pugi::node_comment);
  const std::string text = ToText(document);
  if (bytes_ == 0) return SendXml(call, text);
  const absl::string_view frame = text;
  const size_t mark = frame.rfind(kMark);
  std::vector<absl::string_view> pieces = {frame.substr(0, mark)};
  pieces.insert(pieces.end(), main_.begin(), main_.end());
  pieces.insert(pieces.end(), prefixes_.begin(), prefixes_.end());
  pieces.push_back(frame.substr(mark + kMark.size()));
  const uint64_t bytes = frame.size() - kMark.size() + bytes_;
  // Only a listing has nothing left but its text, which a slow client may take long to read.
  if (call.ticket != nullptr && bytes_max_ != UINT64_MAX) {
    call.ticket->Shrink(bytes + 4 * kListedPieceBytes);
  }
  call.response.AddHeader("Content-Type", "application/xml");
  RETURN_IF_ERROR(call.response.Begin(200, bytes));
  RETURN_IF_ERROR(call.response.Write(pieces));
  return call.response.End();
}

}  // namespace ballast::s3

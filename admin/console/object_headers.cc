// SPDX-License-Identifier: Apache-2.0
#include "admin/console/object_headers.h"

#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/uri_coding.h"

namespace ballast::s3::console {
namespace {

constexpr absl::string_view kPassedHeaders[] = {"etag",
                                                "last-modified",
                                                "content-range",
                                                "accept-ranges",
                                                "retry-after",
                                                "x-tigris-fork-source-bucket",
                                                "x-minio-error-desc"};
// No document format is among them: SVG and PDF can hold scripts.
constexpr absl::string_view kPreviewTypes[] = {
    "image/png",  "image/jpeg", "image/gif",  "image/webp", "image/avif",  "image/bmp",
    "audio/mpeg", "audio/ogg",  "audio/wav",  "audio/flac", "audio/mp4",   "audio/webm",
    "audio/aac",  "video/mp4",  "video/webm", "video/ogg",  "audio/x-wav", "video/quicktime"};

}  // namespace

void ConfineObjectHeaders(absl::string_view key, bool for_preview, Response::Headers& headers) {
  Response::Headers kept;
  std::string type;
  for (auto& [name, value] : headers) {
    const std::string lower = absl::AsciiStrToLower(name);
    if (lower == "content-type") {
      const std::string essence = value.substr(0, value.find(';'));
      type = absl::AsciiStrToLower(absl::StripAsciiWhitespace(essence));
      kept.emplace_back("X-Ballast-Content-Type", std::move(value));
    } else if (absl::StartsWith(lower, "x-amz-") || absl::c_linear_search(kPassedHeaders, lower)) {
      kept.emplace_back(std::move(name), std::move(value));
    }
  }
  const bool shown = for_preview && absl::c_linear_search(kPreviewTypes, type);
  const absl::string_view file = key.substr(key.rfind('/') + 1);
  kept.emplace_back("Content-Type", shown ? type : "application/octet-stream");
  kept.emplace_back("Content-Disposition",
                    absl::StrCat(shown ? "inline" : "attachment", "; filename*=UTF-8''",
                                 UriEncode(file.empty() ? "download" : file, Slash::kEncoded)));
  kept.emplace_back("Content-Security-Policy",
                    "sandbox; default-src 'none'; frame-ancestors 'none'");
  kept.emplace_back("Cache-Control", "no-store");
  headers = std::move(kept);
}

}  // namespace ballast::s3::console

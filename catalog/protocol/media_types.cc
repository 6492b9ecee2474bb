// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/media_types.h"

#include <utility>

#include "absl/strings/match.h"

namespace ballast::s3 {
namespace {

constexpr std::pair<absl::string_view, absl::string_view> kTypes[] = {
    {".aac", "audio/x-aac"},
    {".avi", "video/x-msvideo"},
    {".avif", "image/avif"},
    {".bmp", "image/bmp"},
    {".css", "text/css"},
    {".csv", "text/csv"},
    {".doc", "application/msword"},
    {".docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"},
    {".epub", "application/epub+zip"},
    {".flac", "audio/x-flac"},
    {".gif", "image/gif"},
    {".gz", "application/gzip"},
    {".heic", "image/heic"},
    {".htm", "text/html"},
    {".html", "text/html"},
    {".ico", "image/x-icon"},
    {".ics", "text/calendar"},
    {".jpeg", "image/jpeg"},
    {".jpg", "image/jpeg"},
    {".js", "application/javascript"},
    {".json", "application/json"},
    {".m3u8", "application/x-mpegurl"},
    {".m4a", "audio/x-m4a"},
    {".md", "text/markdown"},
    {".mjs", "application/javascript"},
    {".mkv", "video/x-matroska"},
    {".mov", "video/quicktime"},
    {".mp3", "audio/mpeg"},
    {".mp4", "video/mp4"},
    {".mpeg", "video/mpeg"},
    {".ogg", "audio/ogg"},
    {".otf", "font/otf"},
    {".pdf", "application/pdf"},
    {".png", "image/png"},
    {".ppt", "application/vnd.ms-powerpoint"},
    {".pptx", "application/vnd.openxmlformats-officedocument.presentationml.presentation"},
    {".svg", "image/svg+xml"},
    {".tar", "application/x-tar"},
    {".tif", "image/tiff"},
    {".tiff", "image/tiff"},
    {".ttf", "font/ttf"},
    {".txt", "text/plain"},
    {".wasm", "application/wasm"},
    {".wav", "audio/x-wav"},
    {".webm", "video/webm"},
    {".webp", "image/webp"},
    {".woff", "font/woff"},
    {".woff2", "font/woff2"},
    {".xls", "application/vnd.ms-excel"},
    {".xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
    {".xml", "text/xml"},
    {".yaml", "text/yaml"},
    {".yml", "text/yaml"},
    {".zip", "application/zip"}};

}  // namespace

absl::string_view MediaTypeOf(absl::string_view name) {
  for (const auto& [extension, type] : kTypes) {
    if (absl::EndsWithIgnoreCase(name, extension)) return type;
  }
  return "application/octet-stream";
}

}  // namespace ballast::s3

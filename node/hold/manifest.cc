// SPDX-License-Identifier: Apache-2.0
#include "node/hold/manifest.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/sealed_text.h"

namespace ballast::hold {
namespace {

constexpr char kManifestTitle[] = "ballast file hold, format 1\n";

bool DecodeFile(absl::string_view text, Manifest::Files& files) {
  const std::pair<std::string, std::string> entry = absl::StrSplit(text, absl::MaxSplits(' ', 1));
  const std::string enclosed = absl::StrCat("/", entry.second, "/");
  return !absl::StrContains(enclosed, "//") && !absl::StrContains(enclosed, "/../") &&
         absl::SimpleAtoi(entry.first, &files[entry.second]);
}

bool DecodeLine(absl::string_view line, Manifest& manifest) {
  if (absl::ConsumePrefix(&line, "saved ")) return DecodeFile(line, manifest.saved);
  if (absl::ConsumePrefix(&line, "kept ")) return DecodeFile(line, manifest.kept);
  return absl::ConsumePrefix(&line, "directories ") &&
         absl::SimpleAtoi(line, &manifest.directories);
}

}  // namespace

std::string EncodeIdentity(const FileIdentity& identity) {
  return absl::StrCat("origin ", identity.inode, " ", identity.born_ns, " ", identity.changed_ns,
                      "\n");
}

std::optional<FileIdentity> DecodeIdentity(absl::string_view text) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ');
  FileIdentity identity;
  const bool valid = words.size() == 4 && words[0] == "origin" &&
                     absl::SimpleAtoi(words[1], &identity.inode) &&
                     absl::SimpleAtoi(words[2], &identity.born_ns) &&
                     absl::SimpleAtoi(words[3], &identity.changed_ns);
  return valid ? std::optional(identity) : std::nullopt;
}

// No field is enough alone: chown changes the change time, a restore can reuse an inode number, and
// some file systems assign new ones at each mount.
Origin JudgeOrigin(const FileIdentity& recorded, const FileIdentity& found) {
  if (recorded.changed_ns == found.changed_ns) return Origin::kOriginal;
  if (recorded.born_ns != 0 && found.born_ns != 0) {
    return recorded.born_ns == found.born_ns ? Origin::kOriginal : Origin::kCopy;
  }
  return recorded.inode == found.inode ? Origin::kUnknown : Origin::kCopy;
}

std::string EncodeManifest(const Manifest& manifest) {
  std::string text = absl::StrCat(kManifestTitle, EncodeIdentity(manifest.origin), "directories ",
                                  manifest.directories, "\n");
  for (const auto& [path, bytes] : manifest.saved) {
    absl::StrAppend(&text, "saved ", bytes, " ", path, "\n");
  }
  for (const auto& [path, bytes] : manifest.kept) {
    absl::StrAppend(&text, "kept ", bytes, " ", path, "\n");
  }
  return chunkserver::SealText(text);
}

absl::StatusOr<Manifest> DecodeManifest(absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<std::string> lines,
                   chunkserver::UnsealText("the manifest", kManifestTitle, text));
  const std::optional<FileIdentity> origin = DecodeIdentity(lines.empty() ? "" : lines.front());
  if (!origin.has_value()) return absl::DataLossError("the manifest has no origin");
  Manifest manifest;
  manifest.origin = *origin;
  for (size_t i = 1; i < lines.size(); ++i) {
    if (!DecodeLine(lines[i], manifest)) return absl::DataLossError("the manifest is invalid");
  }
  return manifest;
}

const FoundHold* ChooseHold(const std::vector<FoundHold>& holds, uint64_t given) {
  const FoundHold* best = nullptr;
  for (const FoundHold& hold : holds) {
    if (hold.chosen) return &hold;
    // Newer metadata on another directory would need the chunks that a rollback sets aside.
    if (hold.continued || hold.copied == 0 || hold.copied < std::min(given, hold.directories)) {
      continue;
    }
    if (best == nullptr || hold.missing_files <= best->missing_files) best = &hold;
  }
  return best;
}

bool IsShortOfSpace(uint64_t capacity_bytes, uint64_t free_bytes, uint64_t kept_bytes) {
  // Above the level at which a disk gets no new chunks.
  const uint64_t low_bytes = std::clamp(capacity_bytes / 16, MiB(64), GiB(4));
  return free_bytes < kFreeBytesMin || (free_bytes < low_bytes && kept_bytes >= MiB(1));
}

}  // namespace ballast::hold

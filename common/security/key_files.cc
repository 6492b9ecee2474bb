// SPDX-License-Identifier: Apache-2.0
#include "common/security/key_files.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/crc32c.h"
#include "common/security/crypto.h"
#include "common/security/wrapping_key.h"

namespace ballast::security {
namespace {

constexpr char kSecretWrappedTitle[] = "ballast sealing key, format 2\n";
constexpr char kServiceWrappedTitle[] = "ballast sealing key, format 3\n";
constexpr char kPrivateKeyTitle[] = "ballast private key, format 1\n";
constexpr char kLockedText[] = " is encrypted, and ";

std::string WithWrappedKey(const std::string& head, const std::string& plain) {
  return WithChecksum(absl::StrCat(head, absl::Base64Escape(WrapStoredKey(plain)), "\n"));
}

}  // namespace

std::string WithChecksum(const std::string& body) {
  return body + absl::StrFormat("crc32c %08x\n", ComputeCrc32c(body).value);
}

std::optional<absl::string_view> VerifiedBody(absl::string_view text, absl::string_view title) {
  absl::string_view body = text.substr(0, text.rfind("crc32c "));
  if (WithChecksum(std::string(body)) != text || !absl::ConsumePrefix(&body, title)) {
    return std::nullopt;
  }
  return body;
}

std::string WrappedSealingKeyText(const std::string& key) {
  const std::string origin = WrappingOrigin();
  if (origin == kSecretKeyOrigin) return WithWrappedKey(kSecretWrappedTitle, key);
  return WithWrappedKey(absl::StrCat(kServiceWrappedTitle, origin, "\n", SealingKeyId(key), "\n"),
                        key);
}

std::string WrappedPrivateKeyText(const std::string& pem) {
  return WithWrappedKey(absl::StrCat(kPrivateKeyTitle, WrappingOrigin(), "\n"), pem);
}

std::optional<WrappedFile> ParseWrappedFile(absl::string_view text) {
  std::vector<std::string> lines;
  const auto has_form = [&](const char* title, size_t count) {
    lines = absl::StrSplit(VerifiedBody(text, title).value_or(""), '\n', absl::SkipEmpty());
    return lines.size() == count;
  };
  WrappedFile file;
  if (has_form(kSecretWrappedTitle, 1)) {
    file.origin = kSecretKeyOrigin;
  } else if (has_form(kServiceWrappedTitle, 3)) {
    file.origin = lines[0];
    file.sealing_key_id = lines[1];
  } else if (has_form(kPrivateKeyTitle, 2)) {
    file.origin = lines[0];
    file.is_private_key = true;
  } else {
    return std::nullopt;
  }
  if (!absl::Base64Unescape(lines.back(), &file.wrapped)) return std::nullopt;
  return file;
}

bool IsSealingKeyFileName(absl::string_view name) {
  return name == "sealing.key" ||
         (absl::StartsWith(name, "sealing-") && absl::EndsWith(name, ".key"));
}

std::vector<WrappedFile> ListWrappedFiles(FileSystem& fs, const std::string& directory) {
  std::vector<WrappedFile> files;
  for (const std::string& name : fs.List(directory).value_or(std::vector<std::string>())) {
    if (!IsSealingKeyFileName(name) && name != "key.pem" && name != "next-key.pem") continue;
    const std::string path = JoinPath(directory, name);
    if (auto file = ParseWrappedFile(ReadFile(fs, path, KiB(64)).value_or(""))) {
      files.emplace_back(*std::move(file)).path = path;
    }
  }
  return files;
}

absl::Status LockedFileError(const WrappedFile& file) {
  if (file.origin != kSecretKeyOrigin) {
    return absl::FailedPreconditionError(
        absl::StrCat(file.path, kLockedText, "its key is wrapped by Vault"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      file.path, kLockedText, "MINIO_KMS_SECRET_KEY ",
      WrappingKeyId().empty() ? "is not set" : "holds another key",
      "; set it to the value that this store last ran with, or to change it, give that value to "
      "'ballastd --previous-kms-secret-key'"));
}

bool IsLockedFileError(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && absl::StrContains(status.message(), kLockedText);
}

}  // namespace ballast::security

// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/command.h"
#include "common/base/status_macros.h"
#include "gateway/s3/admin/verbs.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {
namespace {

struct EncryptionFlags {
  client::FlagText key_file;
  bool to_sealing_key = false;
};

bool UsesKeyFile(const crypto::WrappedRing& ring) {
  return ring.master_source == crypto::MasterKey::Source::kKeyFile;
}

absl::Status PrintKeyRing(client::Command& command, const crypto::WrappedRing& ring,
                          bool verified) {
  nlohmann::json keys = nlohmann::json::array();
  std::string text = absl::StrCat("master key  ", ring.master_fingerprint, "  ",
                                  UsesKeyFile(ring) ? "from a key file" : "the sealing key",
                                  verified ? ", verified\n" : ", not verified\n");
  for (const crypto::WrappedRing::Entry& entry : ring.entries) {
    const bool current = &entry == &ring.entries.back();
    keys.push_back(
        {{"id", entry.id}, {"created_unix_ms", entry.created_unix_ms}, {"current", current}});
    absl::StrAppend(&text, "ring key    ", entry.id, "  ", ListedDate(entry.created_unix_ms),
                    current ? ", for new objects\n" : "\n");
  }
  const nlohmann::json master = {{"source", UsesKeyFile(ring) ? "key_file" : "sealing_key"},
                                 {"fingerprint", ring.master_fingerprint},
                                 {"verified", verified}};
  return client::PrintEither(
      command, nlohmann::json{{"master_key", master}, {"ring_keys", keys}}.dump(), text);
}

// Unlike an endpoint, this does not fall back on the sealing key, so that it can verify a copy of that.
absl::Status CheckKeyFile(const std::string& path, const crypto::WrappedRing& ring) {
  ASSIGN_OR_RETURN(const std::vector<crypto::Key> keys, ReadKeyFile(path));
  for (const crypto::Key& key : keys) {
    if (key.Fingerprint() == ring.master_fingerprint) return ring.Open(key).status();
  }
  return absl::FailedPreconditionError(absl::StrCat(path, " does not hold the master key"));
}

absl::Status RunEncryptionStatus(client::Command& command, const EncryptionFlags& flags) {
  KeyRingStore store(*command.client, "");
  ASSIGN_OR_RETURN(const std::optional<crypto::WrappedRing> ring, store.Describe());
  if (!ring.has_value()) {
    return client::PrintEither(command, std::string(R"({"master_key":null,"ring_keys":[]})"),
                               "no key ring yet; the first use of SSE-S3 creates it\n");
  }
  if (UsesKeyFile(*ring) && !flags.key_file.has_value()) return PrintKeyRing(command, *ring, false);
  const absl::Status opens =
      flags.key_file.has_value() ? CheckKeyFile(*flags.key_file, *ring) : store.CheckOpens(*ring);
  RETURN_IF_ERROR(PrintKeyRing(command, *ring, opens.ok()));
  return opens;
}

absl::Status RunEncryptionRotate(client::Command& command, const EncryptionFlags& flags) {
  KeyRingStore store(*command.client, flags.key_file.value_or(""));
  ASSIGN_OR_RETURN(const crypto::WrappedRing ring, store.Rotate(flags.to_sealing_key));
  RETURN_IF_ERROR(PrintKeyRing(command, ring, /*verified=*/true));
  if (ring.entries.size() == crypto::kRingKeysMax) {
    client::Note("the ring is full: a rotation now wraps it anew, but adds no key");
  }
  if (flags.to_sealing_key) {
    client::Note(
        "the master key is now this store's present DISK/security/sealing.key; back that file up, "
        "and do not replace it with an older copy");
  }
  if (UsesKeyFile(ring) && command.notes_wanted()) {
    client::Note("every endpoint needs this master key in its --encryption-key-file");
  }
  return absl::OkStatus();
}

}  // namespace

void AddEncryptionVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<EncryptionFlags>();
  const auto check = [flags](const std::set<std::string>&) {
    return flags->key_file == "" ? client::Misuse("--encryption-key-file must not be empty")
                                 : absl::OkStatus();
  };
  verbs.Add("encryption", "Show and rotate the keys of SSE-S3");
  verbs
      .Add(
          "encryption status", "Show the key ring, and verify that the master key opens it",
          [flags](client::Command& command) { return RunEncryptionStatus(command, *flags); }, check)
      .String("--encryption-key-file", &flags->key_file, "Key file to verify")
      .Footer("Example: ballast encryption status");
  verbs
      .Add(
          "encryption rotate",
          "Add a key for new objects and wrap the key ring anew; objects are not rewritten",
          [flags](client::Command& command) { return RunEncryptionRotate(command, *flags); }, check)
      .String("--encryption-key-file", &flags->key_file,
              "Key file whose first key wraps the ring from now on; it must also hold the present "
              "master key, unless that is the sealing key")
      .Bool("--to-sealing-key", &flags->to_sealing_key,
            "Wrap the ring with the sealing key instead of the file's first key")
      .Environment("")
      .Footer("Example: ballast encryption rotate --encryption-key-file /etc/ballast/master.key");
}

}  // namespace ballast::s3

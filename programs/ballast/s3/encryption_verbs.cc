// SPDX-License-Identifier: Apache-2.0
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "admin/message_json.h"
#include "catalog/keys/envelope.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/request.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "programs/ballast/connection/admin_clients.h"
#include "programs/ballast/objects/cluster_objects.h"
#include "programs/ballast/s3/verbs.h"

namespace ballast::s3 {
namespace {

struct EncryptionFlags {
  client::FlagText key_file;
  bool to_sealing_key = false;
  bool to_vault = false;
  bool from_vault = false;
};

constexpr uint64_t kMasterKeyFileBytesMax = KiB(64);

template <typename Request>
absl::Status AttachKeyFile(const client::Command& command, const EncryptionFlags& flags,
                           Request& request) {
  if (!flags.key_file.has_value()) return absl::OkStatus();
  if (command.endpoint != nullptr && absl::StartsWith(command.endpoint->url, "http://") &&
      !client::IsLoopbackUrl(command.endpoint->url)) {
    return absl::FailedPreconditionError(
        "a master key is not sent without TLS; use an https:// endpoint, or run this on a machine");
  }
  const absl::StatusOr<std::string> content =
      ReadFile(PosixFileSystem(), *flags.key_file, kMasterKeyFileBytesMax);
  const absl::StatusOr<std::vector<crypto::FileKey>> keys =
      content.ok() ? crypto::ParseFileKeys(*content) : content.status();
  if (!keys.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot use the encryption key file ", *flags.key_file, ": ", keys.status().message()));
  }
  request.mutable_key_file()->set_name(*flags.key_file);
  // Only the keys are sent: comments may be in any encoding.
  for (const crypto::FileKey& key : *keys) {
    absl::StrAppend(request.mutable_key_file()->mutable_content(), key.Line());
  }
  return absl::OkStatus();
}

std::string MasterKeySource(const api::KeyRing::MasterKey& master) {
  if (master.has_vault_key()) return "under Vault's key " + master.vault_key();
  return master.source() == "key_file" ? "from a key file" : "the sealing key";
}

std::string KmsKeyLine(const api::ListKmsKeysResponse::Key& key) {
  if (key.source() != "vault") return absl::StrCat("KMS key     ", key.name(), "\n");
  return absl::StrCat("KMS key     ", key.name(), "  under Vault's key ", key.master_key(),
                      key.problem().empty() ? "" : "; ", key.problem(), "\n");
}

absl::Status PrintKeyRing(client::Command& command, const api::KeyRing& ring,
                          const api::ListKmsKeysResponse& named = {}) {
  const api::KeyRing::MasterKey& master = ring.master_key();
  std::string text =
      absl::StrCat("master key  ", master.fingerprint(), "  ", MasterKeySource(master),
                   master.verified() ? ", verified\n" : ", not verified\n");
  for (const api::KeyRing::Key& key : ring.ring_keys()) {
    absl::StrAppend(&text, "ring key    ", key.id(), "  ", ListedDate(key.created_unix_ms()),
                    key.current() ? ", for new objects\n" : "\n");
  }
  if (!ring.has_master_key()) text = "no key ring yet; the first use of SSE-S3 creates it\n";
  for (const auto& key : named.keys()) text += KmsKeyLine(key);
  return PrintEither(command, ring, text);
}

absl::Status RunEncryptionStatus(client::Command& command, const EncryptionFlags& flags) {
  api::GetEncryptionRequest request;
  RETURN_IF_ERROR(AttachKeyFile(command, flags, request));
  ASSIGN_OR_RETURN(const auto ring, command.Call<api::KeyRing>(request));
  // The ring is shown also if its keys cannot be listed.
  const auto named = command.Call<api::ListKmsKeysResponse>(api::ListKmsKeysRequest());
  RETURN_IF_ERROR(PrintKeyRing(command, ring, named.value_or(api::ListKmsKeysResponse())));
  return ring.has_error() ? admin::FromError(ring.error()) : absl::OkStatus();
}

absl::Status RunEncryptionRotate(client::Command& command, const EncryptionFlags& flags) {
  api::RotateEncryptionRequest request;
  RETURN_IF_ERROR(AttachKeyFile(command, flags, request));
  request.set_to_sealing_key(flags.to_sealing_key);
  request.set_to_vault(flags.to_vault);
  request.set_from_vault(flags.from_vault);
  ASSIGN_OR_RETURN(const auto ring, command.Call<api::KeyRing>(request));
  RETURN_IF_ERROR(PrintKeyRing(command, ring));
  if (flags.key_file.has_value() && ring.master_key().source() == "key_file" &&
      command.notes_wanted())
    client::Note("every endpoint needs this master key in its --encryption-key-file");
  return absl::OkStatus();
}

absl::Status RunEncryptionCreateKey(client::Command& command) {
  api::CreateKmsKeyRequest request;
  request.set_name(command.options.key);
  return command.CallAndPrint(request, absl::StrCat("created key ", request.name(), "\n"));
}

}  // namespace

void AddEncryptionVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<EncryptionFlags>();
  const auto check = [flags](const Given&) {
    return flags->key_file == "" ? client::Misuse("--encryption-key-file must not be empty")
                                 : absl::OkStatus();
  };
  verbs.Add("encryption", "Manage the keys of SSE-S3 and SSE-KMS, and encrypt existing objects");
  verbs
      .Add("encryption apply",
           "Encrypt the unencrypted objects of a bucket that has default encryption",
           client::RunEncryptionApply)
      .Positional("BUCKET", &verbs.options.key, "Bucket name")
      .Footer(
          "Each is stored again with its metadata, tags, owner and ACL. Earlier versions stay as "
          "they are.\nExample: ballast encryption apply photos");
  verbs
      .Add("encryption create-key", "Add a named key for SSE-KMS, protected by the default key",
           RunEncryptionCreateKey)
      .Positional("NAME", &verbs.options.key, "Key name")
      .Footer("Example: ballast encryption create-key invoices");
  verbs
      .Add("encryption status", "Show the key ring, and verify that the master key opens it", flags,
           RunEncryptionStatus, check)
      .String("--encryption-key-file", &flags->key_file, "Key file to verify")
      .Footer("Example: ballast encryption status");
  verbs
      .Add("encryption rotate",
           "Add a key for new objects and wrap the key ring anew; objects are not rewritten", flags,
           RunEncryptionRotate, check)
      .String("--encryption-key-file", &flags->key_file,
              "File with the new master key on its first line, and the current master key, if "
              "there is one, below it")
      .NoEnvironment()
      .Bool("--to-sealing-key", &flags->to_sealing_key,
            "Move a ring from an earlier sealing key, which the file holds, to the present one")
      .Bool("--to-vault", &flags->to_vault,
            "Wrap the ring and all named keys with Vault; a key file only opens them")
      .Bool("--from-vault", &flags->from_vault, "Move all that Vault wraps to the key file")
      .Footer("Example: ballast encryption rotate --encryption-key-file /etc/ballast/master.key");
}

}  // namespace ballast::s3

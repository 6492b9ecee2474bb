// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/transit.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/vault/session.h"

namespace ballast::s3::vault {
namespace {

absl::Status KeyProblem(const Session& session, const std::string& key, absl::string_view problem) {
  return session.Error(absl::StatusCode::kFailedPrecondition,
                       absl::StrCat("the transit key '", absl::CEscape(key), "' ", problem));
}

absl::StatusOr<Reply> CallEngine(Session& session, absl::string_view operation,
                                 const std::string& key, const std::optional<Fields>& fields) {
  if (const std::string& problem = session.settings().problem; !problem.empty()) {
    return absl::UnavailableError(problem);
  }
  if (!IsTransitKeyName(key)) return KeyProblem(session, key, "has an invalid name");
  return session.Call(absl::StrCat(session.settings().mount, "/", operation, "/", key), fields);
}

// A key with derivation requires a context, and the others ignore it.
Fields LabelFields(absl::string_view label) {
  return {{"associated_data", absl::Base64Escape(label)}, {"context", absl::Base64Escape(label)}};
}

absl::StatusOr<std::string> DecryptWith(Session& session, const std::string& key, Fields fields,
                                        const std::string& ciphertext) {
  fields["ciphertext"] = ciphertext;
  ASSIGN_OR_RETURN(Reply reply, CallEngine(session, "decrypt", key, fields));
  std::string plain;
  if (reply.data.contains("plaintext") && absl::Base64Unescape(reply.data["plaintext"], &plain)) {
    return plain;
  }
  return KeyProblem(session, key, absl::StrCat("does not open the stored key (", reply.error, ")"));
}

}  // namespace

Transit::Transit(Settings settings, std::function<bool()> cancelled)
    : session_(std::make_unique<Session>(std::move(settings), std::move(cancelled))) {}
Transit::~Transit() = default;

const Settings& Transit::settings() const { return session_->settings(); }
void Transit::RenewIfDue() { session_->RenewIfDue(); }

absl::Status Transit::CheckKey(const std::string& key) {
  ASSIGN_OR_RETURN(Reply reply, CallEngine(*session_, "keys", key, std::nullopt));
  if (!reply.ok()) {
    return KeyProblem(*session_, key,
                      reply.error.empty()
                          ? "does not exist; create it in Vault, or check key_name and extra_keys"
                          : absl::StrCat("was not found (", reply.error, "); check mount"));
  }
  const std::string& type = reply.data["type"];
  if (absl::EndsWith(type, "-gcm96") || absl::EndsWith(type, "-poly1305")) return absl::OkStatus();
  return KeyProblem(*session_, key, "must have the type aes256-gcm96 or chacha20-poly1305");
}

absl::StatusOr<std::string> Transit::Encrypt(const std::string& key, absl::string_view label,
                                             absl::string_view plaintext) {
  RETURN_IF_ERROR(CheckKey(key));
  Fields fields = LabelFields(label);
  fields["plaintext"] = absl::Base64Escape(plaintext);
  // Vault reads the type only to create a missing key, and so refuses to do that.
  fields["type"] = "existing";
  ASSIGN_OR_RETURN(Reply reply, CallEngine(*session_, "encrypt", key, fields));
  const std::string& ciphertext = reply.data["ciphertext"];
  if (!absl::StartsWith(ciphertext, "vault:") || !absl::c_all_of(ciphertext, absl::ascii_isgraph)) {
    return KeyProblem(*session_, key, absl::StrCat("does not encrypt (", reply.error, ")"));
  }
  ASSIGN_OR_RETURN(const std::string opened, Decrypt(key, label, ciphertext));
  if (opened != plaintext) return KeyProblem(*session_, key, "does not open its own ciphertext");
  // An old server ignores associated data, and would refuse this ciphertext after its upgrade.
  const absl::Status unbound = DecryptWithContext(key, label, ciphertext).status();
  if (absl::IsFailedPrecondition(unbound)) return ciphertext;
  RETURN_IF_ERROR(unbound);
  return KeyProblem(*session_, key, "ignores associated data; upgrade to Vault 1.13 or later");
}

absl::StatusOr<std::string> Transit::Decrypt(const std::string& key, absl::string_view label,
                                             const std::string& ciphertext) {
  return DecryptWith(*session_, key, LabelFields(label), ciphertext);
}

absl::StatusOr<std::string> Transit::DecryptWithContext(const std::string& key,
                                                        absl::string_view context,
                                                        const std::string& ciphertext) {
  Fields fields;
  fields["context"] = absl::Base64Escape(context);
  return DecryptWith(*session_, key, std::move(fields), ciphertext);
}

}  // namespace ballast::s3::vault

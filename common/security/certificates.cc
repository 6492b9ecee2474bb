// SPDX-License-Identifier: Apache-2.0
#include "common/security/certificates.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <cstring>
#include <ctime>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::security {
namespace {

constexpr absl::Duration kAuthorityLifetime = absl::Hours(24 * 365 * 50);
constexpr absl::Duration kHttpsLifetime = absl::Hours(24 * 365);  // browsers accept up to 398 days
constexpr int kSerialBits = 127;

template <typename T, auto Free>
using Owned = std::unique_ptr<T, decltype([](T* pointer) { Free(pointer); })>;
using Bio = Owned<BIO, BIO_free>;
using Key = Owned<EVP_PKEY, EVP_PKEY_free>;
using Certificate = Owned<X509, X509_free>;
using Extensions = std::vector<std::pair<int, std::string>>;

// OpenSSL would otherwise prompt for the password of an encrypted text.
int NoPassword(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*context*/) { return 0; }

// Leaves no error in the thread's queue, where a later TLS call would find it.
absl::Status Malformed(absl::string_view what) {
  ERR_clear_error();
  return InvalidArgument(absl::StrCat("not ", what));
}

template <typename Pointer, typename Read>
absl::StatusOr<Pointer> FromPem(const std::string& pem, Read read, absl::string_view what) {
  const Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  Pointer value(read(bio.get(), nullptr, NoPassword, nullptr));
  if (value == nullptr) return Malformed(absl::StrCat(what, " in PEM form"));
  return value;
}

absl::StatusOr<Key> ParseKey(const std::string& pem) {
  return FromPem<Key>(pem, PEM_read_bio_PrivateKey, "a private key");
}

absl::StatusOr<Certificate> ParseCertificate(const std::string& pem) {
  return FromPem<Certificate>(pem, PEM_read_bio_X509, "a certificate");
}

absl::StatusOr<std::vector<Certificate>> ParseCertificates(const std::string& pem) {
  std::vector<Certificate> all;
  const Bio bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, NoPassword, nullptr)) {
    all.emplace_back(next);
  }
  if (all.empty()) return Malformed("a certificate in PEM form");
  ERR_clear_error();  // the end of the text
  return all;
}

std::string CommonNameOf(const X509* certificate) {
  char name[128] = {};
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name, sizeof name);
  return name;
}

std::string DigestOf(const Certificate& certificate) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int bytes = 0;
  CHECK(X509_digest(certificate.get(), EVP_sha256(), digest, &bytes) == 1);
  return {reinterpret_cast<const char*>(digest), bytes};
}

uint64_t ShortKeyId(const ASN1_OCTET_STRING* identifier) {
  uint64_t id = 0;
  if (identifier != nullptr && ASN1_STRING_length(identifier) >= static_cast<int>(sizeof id)) {
    std::memcpy(&id, ASN1_STRING_get0_data(identifier), sizeof id);
  }
  return id;
}

absl::StatusOr<Key> ParsePublicKey(const std::string& pem) {
  ASSIGN_OR_RETURN(Key key, FromPem<Key>(pem, PEM_read_bio_PUBKEY, "a public key"));
  char curve[32] = {};
  if (EVP_PKEY_get_group_name(key.get(), curve, sizeof curve, nullptr) != 1 ||
      absl::string_view(curve) != SN_X9_62_prime256v1) {
    return Malformed("a P-256 key");
  }
  return key;
}

template <typename Write>
std::string ToPem(Write write) {
  const Bio bio(BIO_new(BIO_s_mem()));
  CHECK(write(bio.get()) == 1);
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  CHECK(BIO_read(bio.get(), text.data(), static_cast<int>(text.size())) > 0);
  return text;
}

std::string PublicPem(const Key& key) {
  return ToPem([&](BIO* bio) { return PEM_write_bio_PUBKEY(bio, key.get()); });
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts = {};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? absl::FromTM(parts, absl::UTCTimeZone())
                                            : absl::InfinitePast();
}

// `issuer` is null for a self-signed certificate.
absl::StatusOr<std::string> Sign(const std::string& name, const Key& subject_key, absl::Time issued,
                                 absl::Time expires, const Extensions& extensions, X509* issuer,
                                 const Key& issuer_key) {
  const Certificate certificate(X509_new());
  X509* const raw = certificate.get();
  if (issuer == nullptr) issuer = raw;
  const Owned<BIGNUM, BN_free> serial(BN_new());
  bool made =
      X509_set_version(raw, X509_VERSION_3) == 1 &&
      BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(raw)) != nullptr &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(raw), NID_commonName, MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                 0) == 1 &&
      X509_set_issuer_name(raw, X509_get_subject_name(issuer)) == 1 &&
      ASN1_TIME_set(X509_getm_notBefore(raw), absl::ToTimeT(issued - kBackdating)) != nullptr &&
      ASN1_TIME_set(X509_getm_notAfter(raw), absl::ToTimeT(expires)) != nullptr &&
      X509_set_pubkey(raw, subject_key.get()) == 1;
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, raw, nullptr, nullptr, 0);
  for (const auto& [nid, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        made ? X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()) : nullptr);
    made = extension != nullptr && X509_add_ext(raw, extension.get(), -1) == 1;
  }
  if (!made || X509_sign(raw, issuer_key.get(), EVP_sha256()) <= 0) {
    return Malformed("a valid certificate request");
  }
  return ToPem([&](BIO* bio) { return PEM_write_bio_X509(bio, raw); });
}

absl::StatusOr<std::string> SignAuthority(const std::string& name, const Key& key, absl::Time now) {
  return Sign(name, key, absl::UnixEpoch() + kBackdating, LifetimeStart(now) + kAuthorityLifetime,
              {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
               {NID_key_usage, "critical,keyCertSign"},
               {NID_subject_key_identifier, "hash"}},
              nullptr, key);
}

}  // namespace

std::optional<Holder> ParseCommonName(absl::string_view name) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(name, absl::MaxSplits(':', 1));
  const std::optional<Role> role = ParseRole(parts.first);
  if (!role.has_value() || parts.second.empty()) return std::nullopt;
  return Holder{.role = *role, .id = std::string(parts.second)};
}

absl::StatusOr<std::vector<Authority>> ReadAuthorities(const std::string& authorities) {
  ASSIGN_OR_RETURN(const std::vector<Certificate> parsed, ParseCertificates(authorities));
  std::vector<Authority> all;
  all.reserve(parsed.size());
  for (const Certificate& one : parsed) {
    all.push_back({.id = ShortKeyId(X509_get0_subject_key_id(one.get())),
                   .name = CommonNameOf(one.get()),
                   .fingerprint = DigestOf(one)});
  }
  return all;
}

std::string GenerateKey() {
  const Key key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  CHECK(key != nullptr);
  return ToPem([&](BIO* bio) {
    return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

absl::StatusOr<std::string> PublicKeyOf(const std::string& key) {
  ASSIGN_OR_RETURN(const Key parsed, ParseKey(key));
  return PublicPem(parsed);
}

absl::StatusOr<std::string> NormalizePublicKey(const std::string& public_key) {
  ASSIGN_OR_RETURN(const Key parsed, ParsePublicKey(public_key));
  return PublicPem(parsed);
}

absl::StatusOr<std::string> PublicKeyOfCertificate(const std::string& certificate) {
  ASSIGN_OR_RETURN(const Certificate parsed, ParseCertificate(certificate));
  const Key key(X509_get_pubkey(parsed.get()));
  if (key == nullptr) return Malformed("a certificate with a public key");
  return PublicPem(key);
}

absl::StatusOr<std::string> AgreeOnKey(const std::string& key,
                                       const std::string& other_public_key) {
  ASSIGN_OR_RETURN(const Key own, ParseKey(key));
  ASSIGN_OR_RETURN(const Key other, ParsePublicKey(other_public_key));
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context(EVP_PKEY_CTX_new(own.get(), nullptr));
  unsigned char secret[32];
  size_t bytes = sizeof secret;
  if (context == nullptr || EVP_PKEY_derive_init(context.get()) != 1 ||
      EVP_PKEY_derive_set_peer(context.get(), other.get()) != 1 ||
      EVP_PKEY_derive(context.get(), secret, &bytes) != 1) {
    return Malformed("a pair of P-256 keys");
  }
  return HmacSha256("ballast key agreement", {reinterpret_cast<const char*>(secret), bytes});
}

absl::StatusOr<std::string> MakeAuthority(const std::string& key, const std::string& cluster_id,
                                          absl::Time now) {
  ASSIGN_OR_RETURN(const Key parsed, ParseKey(key));
  return SignAuthority(absl::StrCat("Ballast ", cluster_id), parsed, now);
}

absl::StatusOr<std::string> IssueCertificate(const std::string& authority,
                                             const std::string& authority_key,
                                             const std::string& public_key,
                                             const CertificateInfo& info) {
  ASSIGN_OR_RETURN(const Certificate issuer, ParseCertificate(authority));
  ASSIGN_OR_RETURN(const Key issuer_key, ParseKey(authority_key));
  ASSIGN_OR_RETURN(const Key subject_key, ParsePublicKey(public_key));
  const bool serves = info.holder.role == Role::kNode;
  Extensions extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                           {NID_key_usage, "critical,digitalSignature"},
                           {NID_authority_key_identifier, "keyid"},
                           {NID_ext_key_usage, serves ? "clientAuth,serverAuth" : "clientAuth"}};
  if (serves) extensions.emplace_back(NID_subject_alt_name, absl::StrCat("DNS:", kServerName));
  return Sign(absl::StrCat(RoleName(info.holder.role), ":", info.holder.id), subject_key,
              info.issued, info.expires, extensions, issuer.get(), issuer_key);
}

absl::StatusOr<Credentials> IssueHttpsCertificate(const std::string& secret,
                                                  const std::set<std::string>& names,
                                                  absl::Time now) {
  std::string scalar = HmacSha256(secret, "ballast https authority");
  scalar[0] &= 0x7f;  // below the order of the curve
  // An ECPrivateKey of RFC 5915 for P-256, without the public key.
  const std::string der = absl::StrCat(absl::HexStringToBytes("30310201010420"), scalar,
                                       absl::HexStringToBytes("a00a06082a8648ce3d030107"));
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  const Key authority_key(d2i_PrivateKey(EVP_PKEY_EC, nullptr, &bytes, std::ssize(der)));
  CHECK(authority_key != nullptr);
  const std::string id = HmacSha256(secret, "ballast https name").substr(0, 4);
  Credentials issued{.key = GenerateKey()};
  ASSIGN_OR_RETURN(issued.authority, SignAuthority("Ballast HTTPS " + absl::BytesToHexString(id),
                                                   authority_key, now));
  ASSIGN_OR_RETURN(const Certificate issuer, ParseCertificate(issued.authority));
  ASSIGN_OR_RETURN(const Key key, ParseKey(issued.key));
  const auto typed = [](std::string* out, const std::string& name) {
    const bool is_ip =
        Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free>(a2i_IPADDRESS(name.c_str())) != nullptr;
    absl::StrAppend(out, is_ip ? "IP:" : "DNS:", name);
  };
  const Extensions extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                                 {NID_key_usage, "critical,digitalSignature"},
                                 {NID_authority_key_identifier, "keyid"},
                                 {NID_ext_key_usage, "serverAuth"},
                                 {NID_subject_alt_name, absl::StrJoin(names, ",", typed)}};
  ASSIGN_OR_RETURN(issued.certificate, Sign("Ballast", key, now, now + kHttpsLifetime, extensions,
                                            issuer.get(), authority_key));
  return issued;
}

absl::StatusOr<CertificateInfo> ReadCertificate(const std::string& certificate) {
  ASSIGN_OR_RETURN(const Certificate parsed, ParseCertificate(certificate));
  const std::optional<Holder> holder = ParseCommonName(CommonNameOf(parsed.get()));
  if (!holder.has_value()) return Malformed("a certificate of a Ballast cluster");
  return CertificateInfo{.holder = *holder,
                         .issued = TimeOf(X509_get0_notBefore(parsed.get())) + kBackdating,
                         .expires = TimeOf(X509_get0_notAfter(parsed.get())),
                         .authority_id = ShortKeyId(X509_get0_authority_key_id(parsed.get()))};
}

absl::Status CheckCurrent(const std::string& certificate, absl::Time now) {
  ASSIGN_OR_RETURN(const CertificateInfo info, ReadCertificate(certificate));
  if (now >= info.issued - kBackdating && now < info.expires) return absl::OkStatus();
  const bool expired = now >= info.expires;
  return absl::FailedPreconditionError(absl::StrCat(
      expired ? "the certificate expired at " : "the certificate was issued at ",
      absl::FormatTime(expired ? info.expires : info.issued, absl::UTCTimeZone()),
      "; check this machine's clock",
      expired ? ", or get a new one with 'ballast credentials' (a server renews its own)" : ""));
}

absl::StatusOr<std::string> FingerprintOf(const std::string& certificate) {
  ASSIGN_OR_RETURN(const Certificate parsed, ParseCertificate(certificate));
  if (certificate.find("-----BEGIN") != certificate.rfind("-----BEGIN")) {
    return Malformed("a single certificate");
  }
  return DigestOf(parsed);
}

absl::Status CheckCredentials(const Credentials& credentials) {
  ASSIGN_OR_RETURN(const std::vector<Certificate> authorities,
                   ParseCertificates(credentials.authority));
  ASSIGN_OR_RETURN(const Certificate certificate, ParseCertificate(credentials.certificate));
  ASSIGN_OR_RETURN(const Key key, ParseKey(credentials.key));
  const auto is_issuer = [&](const Certificate& authority) {
    return X509_verify(certificate.get(), X509_get0_pubkey(authority.get())) == 1;
  };
  if (absl::c_none_of(authorities, is_issuer)) return Malformed("a certificate of this authority");
  ERR_clear_error();
  if (X509_check_private_key(certificate.get(), key.get()) != 1) {
    return Malformed("the key of this certificate");
  }
  return absl::OkStatus();
}

namespace {

// The name is not verified yet; the chain still has to lead to a trusted authority of that name.
bool NamesClusterAuthority(const X509* certificate) {
  char text[128] = {};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_commonName, text, sizeof text);
  absl::string_view name = text;
  return absl::ConsumePrefix(&name, "Ballast ") && IsUuid(name);
}

struct ExpiredNodes {
  absl::Mutex mu;
  std::optional<std::set<std::string>> refused ABSL_GUARDED_BY(mu);  // absent: all
};

// Never destroyed: gRPC's threads outlive main.
ExpiredNodes& TheExpiredNodes() {
  static auto* const nodes = new ExpiredNodes;
  return *nodes;
}

bool MayHaveExpired(const X509* certificate) {
  const std::optional<Holder> holder = ParseCommonName(CommonNameOf(certificate));
  ExpiredNodes& nodes = TheExpiredNodes();
  absl::MutexLock lock(&nodes.mu);
  return holder.has_value() && holder->role == Role::kNode && nodes.refused.has_value() &&
         !nodes.refused->contains(holder->id);
}

void OnNewVerification(void* verification, void* /*data*/, CRYPTO_EX_DATA* /*all_data*/,
                       int /*index*/, long /*number*/, void* /*pointer*/) {
  auto* const context = static_cast<X509_STORE_CTX*>(verification);
  const X509* const peer = X509_STORE_CTX_get0_cert(context);
  if (peer != nullptr && NamesClusterAuthority(peer) &&
      (X509_cmp_current_time(X509_get0_notAfter(peer)) > 0 || MayHaveExpired(peer))) {
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME);
  }
}

}  // namespace

void AcceptCertificatesFromWrongClocks() {
  static std::once_flag once;
  std::call_once(once, [] {
    X509_STORE_CTX_get_ex_new_index(0, nullptr, OnNewVerification, nullptr, nullptr);
  });
}

void AcceptExpiredNodesExcept(std::set<std::string> revoked) {
  ExpiredNodes& nodes = TheExpiredNodes();
  absl::MutexLock lock(&nodes.mu);
  nodes.refused = std::move(revoked);
}

std::string HostOfCertificate(const std::string& path, const std::string& ip) {
  const Bio file(BIO_new_file(path.c_str(), "r"));
  const Certificate certificate(file ? PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr)
                                     : nullptr);
  ERR_clear_error();
  if (!certificate || X509_check_ip_asc(certificate.get(), ip.c_str(), 0) == 1) return ip;
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  // The name may become part of a shell command.
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '.'; };
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* const value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type != GEN_DNS) continue;
    std::string name(value->data, value->data + value->length);
    if (!name.empty() && absl::c_all_of(name, is_plain)) return name;
  }
  return ip;
}

}  // namespace ballast::security

// SPDX-License-Identifier: Apache-2.0
#include "common/security/certificate_host.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"

namespace ballast::security {

std::string HostOfCertificate(const std::string& path, const std::string& ip) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      file ? PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr) : nullptr, X509_free);
  ERR_clear_error();
  if (!certificate || X509_check_ip_asc(certificate.get(), ip.c_str(), 0) == 1) return ip;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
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

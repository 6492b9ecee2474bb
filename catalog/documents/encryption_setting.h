// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// A bucket's default encryption. Pure.

namespace ballast::s3 {

inline constexpr char kSseS3Algorithm[] = "AES256";
inline constexpr char kSseKmsAlgorithm[] = "aws:kms";

struct EncryptionSetting {
  bool uses_kms = false;    // otherwise SSE-S3
  std::string key_id = "";  // empty: the default key
  bool blocks_customer_keys = false;

  // Of a stored document, which may be empty.
  static EncryptionSetting Load(absl::string_view document);
  std::string Document() const;
};

// MalformedXML, InvalidArgument, NotImplemented.
absl::Status CheckEncryptionSetting(pugi::xml_node root);
// NotImplemented for aws:kms:dsse.
absl::Status CheckSingleLayer(absl::string_view algorithm);

}  // namespace ballast::s3

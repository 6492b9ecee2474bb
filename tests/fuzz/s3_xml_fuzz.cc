// SPDX-License-Identifier: Apache-2.0
// Any bytes as a document of a client, and as a text in an answer.
#include <cstddef>
#include <cstdint>

#include "catalog/documents/cors.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/protocol/xml.h"
#include "common/base/check.h"

namespace ballast::s3 {
namespace {

void ReadAsRules(absl::string_view bytes) {
  CorsHeaders(bytes, "https://a.example", "GET", "x-amz-date, range");
  pugi::xml_document document;
  if (const auto root = ParseRoot(document, bytes, "LifecycleConfiguration"); root.ok()) {
    CheckLifecycle(*root).IgnoreError();
  }
  for (const LifecycleRule& rule : ParseLifecycle(bytes)) {
    CHECK_GE(rule.object_age, absl::Hours(24));  // else it would remove what was just written
    CHECK_GE(rule.upload_age, absl::Hours(24));
  }
}

void WriteAndReadBack(absl::string_view key) {
  pugi::xml_document written;
  AddText(AddRoot(written, "List"), "Key", key);
  pugi::xml_document read;
  const auto root = ParseRoot(read, ToText(written), "List");
  CHECK_OK(root.status());
  CHECK_EQ(root->child("Key").text().get(), key);
}

}  // namespace
}  // namespace ballast::s3

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
  ballast::s3::ReadAsRules(bytes);
  ballast::s3::WriteAndReadBack(bytes.substr(0, bytes.find('\0')));  // no key has that
  return 0;
}

// SPDX-License-Identifier: Apache-2.0
// The lines of `mc admin config`, and MinIO's event rules.
#include <cstddef>
#include <cstdint>

#include "catalog/config/minio_config.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace s3 = ballast::s3;
  const absl::string_view text(reinterpret_cast<const char*>(data), size);
  const auto settings = s3::config::SetLines({}, text).value_or(s3::config::Settings());
  CHECK(s3::config::Normalize(settings) == settings);
  CHECK(s3::config::FormatLines(settings, {}, "", /*with_secrets=*/true).ok());
  CHECK(s3::config::Classify(settings).carried.size() <= settings.size());
  s3::config::ResetLines(settings, text).IgnoreError();
  const s3::AdoptedEventRules rules = s3::AdoptEventRules(text);
  CHECK(rules.document.empty() || s3::LoadNotifications(rules.document, s3::kAllEventTypes).ok());
  return 0;
}

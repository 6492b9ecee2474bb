// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness::documents {

using Pairs = std::vector<std::pair<std::string, std::string>>;

std::string Repeated(const std::string& text, size_t times);
std::string TaggingOf(const Pairs& tags);
std::string LifecycleOf(const Strings& rules);
// Resolves the references that the endpoint writes into XML text.
std::string Unescaped(const std::string& text);

// A browser upload.
struct Form {
  std::string key = "k";
  std::string content = "new";
  Pairs fields = {};
  // Besides those for the bucket and the key. If absent, each field may have any value.
  std::optional<std::vector<Json>> conditions = std::nullopt;
  std::string filename = "file.txt";
  Headers headers = {};
};

class DocumentCase : public ExactCase {
 protected:
  // URL-encoded.
  std::string PathOf(const std::string& key) const;

  Reply PostForm(const Form& form) const;
  // The key and a signed policy with `conditions`, those for the signature's fields, and no others.
  Pairs SignedFields(const std::string& key, std::vector<Json> conditions) const;
  // Posts exactly the fields and the file of `form`.
  Reply PostFields(const std::string& bucket, const Form& form) const;
};

}  // namespace ballast::harness::documents

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {

using Strings = std::vector<std::string>;

inline constexpr char kTagging[] =
    "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";

// `path` is "/BUCKET/PATTERN", or "/*".
Json Statement(const std::string& effect, const Json& action, const std::string& path,
               Json more = Json::object());
std::string PolicyOf(const std::vector<Json>& statements);

Headers Merged(Headers first, const Headers& second);
Headers CannedAcl(const std::string& name);
// Pseudo-random, and the same for the same size.
std::string ContentOfSize(size_t bytes);

Reply Copy(const Actor& actor, const std::string& source, const std::string& target,
           const Headers& headers = {});
// Returns "PATH?uploadId=ID".
std::string BeginUpload(const Actor& actor, const std::string& path, const Headers& headers = {});
// `etags` is by part number. An empty one is omitted.
Reply CompleteUpload(const Actor& actor, const std::string& upload,
                     const std::map<int, std::string>& etags);

// `parameters` is URL-encoded: "&Name=value".
Reply AssumeRole(const Actor& actor, const std::string& parameters = "");
Actor SessionOf(const Actor& actor);

// A bucket for each test, in the shared store. Buckets are named by their paths.
class HandlerCase : public ::testing::Test {
 protected:
  // The content of each object is its key.
  static std::string NewBucket(const Actor& owner, const Strings& keys = {},
                               const Headers& headers = {});
  // The id of the user's key is the user's name.
  Actor NewUser(const std::vector<Json>& statements = {}, bool creates_buckets = false);
  void EnableVersioning() const;

  // Returns the version id.
  std::string Write(const std::string& key, const std::string& content) const;
  std::string Read(const std::string& key) const;
  void Remove(const Strings& keys) const;

  TestStore& store_ = TestStore::Shared();
  const Actor root_ = store_.Root();
  const Actor anonymous_ = store_.Anonymous();
  const std::string bucket_ = NewBucket(root_);
  const std::string object_ = bucket_ + "/k";
};

}  // namespace ballast::harness

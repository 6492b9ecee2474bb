// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tools/apply/store.h"
#include "tools/ballast/command.h"

namespace ballast::bucket_cli {

// One bucket of a command. With an endpoint it sends S3 requests, so any key works that has the
// right. Otherwise the admin service runs the same handlers. `command` outlives it.
class BucketClient {
 public:
  // Requires: `name` is a valid bucket name; a path would address an object.
  BucketClient(client::Command& command, std::string name);

  client::Command& command() const { return command_; }
  const std::string& name() const { return name_; }

  // Empty if the bucket has no such document. NOT_FOUND if there is no such bucket.
  absl::StatusOr<std::string> Read(const std::string& subresource);
  // An empty document removes the setting.
  absl::Status Write(const std::string& subresource, const std::string& document);
  absl::Status Remove();

  // Prints "BUCKET: SETTING SUMMARY", or JSON.
  absl::Status Print(absl::string_view setting, const std::string& summary) const;
  // Each prints the summary of the document afterwards.
  absl::Status Show(const std::string& subresource);
  absl::Status Replace(const std::string& subresource, const std::string& document);

 private:
  client::Command& command_;
  const std::string name_;
  const std::unique_ptr<apply::BucketApi> endpoint_;  // null without one
};

}  // namespace ballast::bucket_cli

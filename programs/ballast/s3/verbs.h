// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "client/master/retry_loop.h"
#include "common/cli/text_file.h"
#include "importer/apply/store.h"
#include "programs/ballast/command.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_s3.pb.h"

// The subcommands of `ballast` that work on the records of the S3 endpoint.

namespace ballast::s3 {

using client::Given;
using client::RequestFor;

void AddBucketVerbs(client::Verbs& verbs);
// Also below the heading that AddBucketVerbs adds.
void AddUndoVerbs(client::Verbs& verbs);
void AddAccessVerbs(client::Verbs& verbs);
// Below the headings that AddAccessVerbs adds.
void AddIdentityChangeVerbs(client::Verbs& verbs);
// Below the headings of AddBucketVerbs and AddAccessVerbs.
void AddLimitVerbs(client::Verbs& verbs);
void AddLdapVerbs(client::Verbs& verbs);
void AddIntegrationVerbs(client::Verbs& verbs);
void AddDestinationVerbs(client::Verbs& verbs);
void AddReplicateVerbs(client::Verbs& verbs);
void AddEncryptionVerbs(client::Verbs& verbs);
void AddImportVerb(client::Verbs& verbs);
// Below the heading that AddReplicateVerbs adds.
void AddRestoreCopyVerb(client::Verbs& verbs);
// presign and certificate.
void AddLinkVerbs(client::Verbs& verbs);
void AddTraceVerb(client::Verbs& verbs);
void AddUsageVerb(client::Verbs& verbs);

// The text of the file that `flag` names, without the white space around it.
inline absl::StatusOr<std::string> ReadFlagFile(absl::string_view flag, const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return client::Annotate(text.status(), absl::StrCat(flag, ": "));
  return std::string(absl::StripAsciiWhitespace(*text));
}

std::string QuotaText(const v1::admin::Bucket& bucket);
std::string UndoText(const v1::admin::Bucket& bucket);
// The parent, and its snapshot or time.
std::string ForkText(const v1::admin::Fork& fork);

}  // namespace ballast::s3

namespace ballast::apply {

// Sends signed S3 requests. Requires: `command` has an endpoint, and outlives the result.
// With `keeps_scope`, a policy that replaces another keeps its scope, with a note if that is anonymous requests.
std::unique_ptr<BucketApi> MakeEndpointBuckets(const client::Command& command,
                                               bool keeps_scope = false);

void AddApplyVerb(client::Verbs& verbs);

}  // namespace ballast::apply

namespace ballast::bucket_cli {

// The subcommands of `ballast bucket` that use operations of S3, below the heading of AddBucketVerbs.
void AddSettingVerbs(client::Verbs& verbs);

}  // namespace ballast::bucket_cli

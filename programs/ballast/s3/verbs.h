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
#include "programs/ballast/command.h"
#include "programs/ballast/verbs.h"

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

}  // namespace ballast::s3

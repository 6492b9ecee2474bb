// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/command.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "admin/command_json.h"
#include "admin/message_json.h"
#include "client/public/sink.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"

namespace ballast::client {

void Command::CheckResponseType(const admin::Message& request, const admin::Message& response) {
  CHECK(admin::Method::Of(request).descriptor().output_type() == response.GetDescriptor())
      << request.GetTypeName();
}

absl::Status Command::CallInto(const admin::Message& request, admin::Message& response) {
  CheckResponseType(request, response);
  RETURN_IF_ERROR(admin->Invoke(request, [&response](const admin::Message& received) {
    response.CopyFrom(received);
    return absl::OkStatus();
  }));
  for (const std::string& warning : admin::WarningsOf(response)) Note(warning);
  return absl::OkStatus();
}

absl::StatusOr<api::Bucket> Command::GetBucket(const std::string& name) {
  return Call<api::Bucket>(RequestFor<api::GetBucketRequest>(name));
}

absl::Status Command::CallAndPrint(const admin::Message& request, const std::string& text) {
  const auto response = admin::Method::Of(request).NewResponse();
  RETURN_IF_ERROR(CallInto(request, *response));
  return PrintEither(*this, *response, text);
}

std::function<absl::Status(const admin::Message&, admin::Message&)> Command::Caller() {
  if (admin == nullptr) return nullptr;
  return std::bind_front(&Command::CallInto, this);
}

void Command::Inform(absl::string_view text) const {
  if (!options.quiet && !options.json) Note(text);
}

absl::Status IfInterrupted(const absl::Status& status, absl::string_view text) {
  return absl::IsCancelled(status) ? absl::CancelledError(text) : status;
}

bool Command::notes_wanted() const { return !options.quiet && ::isatty(STDERR_FILENO) != 0; }

absl::Status PrintBytes(absl::string_view bytes) {
  const int error = WriteAll(STDOUT_FILENO, bytes);
  return error == 0 ? absl::OkStatus() : WriteError("standard output", error);
}

absl::Status Print(absl::string_view text) { return PrintBytes(PrintableLines(text)); }

void Complain(absl::string_view text) { WriteAll(STDERR_FILENO, PrintableLines(text)); }

void Note(absl::string_view text) {
  Complain(absl::StrCat("ballast: ", PrintableText(text), "\n"));
}

std::string Exposed(const Command& command, const std::string& json, bool is_listed) {
  if (command.endpoint == nullptr) return json;
  admin::Json fields = admin::Json::parse(json, nullptr, /*allow_exceptions=*/false);
  for (const char* field : {"generation", "source_generation", "crc32c", "inline", "chunk_count",
                            "wanted_replicas", "least_replicas"}) {
    fields.erase(field);
  }
  if (is_listed) fields.erase("metadata");
  return admin::JsonText(fields);
}

absl::Status PrintEither(const Command& command, const std::string& json, const std::string& text) {
  return Print(command.options.json ? json + "\n" : text);
}

absl::Status PrintEither(const Command& command, const google::protobuf::Message& json,
                         const std::string& text) {
  if (!command.options.json) return Print(text);
  const std::string lines = admin::CommandJson(json);
  return Print(lines.empty() ? "" : lines + "\n");
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/endpoint_objects.h"

#include <unistd.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "gateway/admin/message_json.h"
#include "tools/ballast/objects/endpoint_client.h"
#include "tools/ballast/objects/endpoint_listing.h"
#include "tools/ballast/objects/folder_transfer.h"
#include "tools/ballast/objects/s3_names.h"
#include "tools/ballast/output/json_output.h"
#include "tools/ballast/output/progress_bar.h"
#include "tools/ballast/output/text_output.h"

namespace ballast::client {
namespace {

// Removes the fields that S3 does not expose. Its listings also lack the metadata.
std::string ExposedJson(const std::string& text, bool listed = false) {
  admin::Json json = admin::Json::parse(text, nullptr, /*allow_exceptions=*/false);
  for (const char* field : {"generation", "source_generation", "crc32c", "inline", "chunk_count",
                            "wanted_replicas", "least_replicas"}) {
    json.erase(field);
  }
  if (listed) json.erase("metadata");
  return admin::JsonText(json);
}

std::string ExposedText(const v1::ObjectInfo& object) {
  const std::string all = ObjectText(object);
  std::string text;
  for (const absl::string_view row : absl::StrSplit(all, '\n', absl::SkipEmpty())) {
    const absl::string_view name = row.substr(0, row.find(' '));
    if (name != "generation" && name != "crc32c" && name != "stored")
      absl::StrAppend(&text, row, "\n");
  }
  return text;
}

// A dash stands for the generation, so that the columns keep their numbers.
std::string ExposedLine(const v1::ObjectInfo& object, const std::string& name) {
  std::string line = ObjectLine(object, name);
  if (!object.is_folder()) line.replace(line.find("  0  "), 3, "  -");
  return line;
}

absl::Status CheckEndpointFlags(const CliOptions& options) {
  const std::pair<bool, const char*> flags[] = {
      {options.replicas != 0, "--replicas"},
      {options.chunk_bytes != 0, "--chunk-size"},
      {options.spread, "--spread"},
      {options.now, "--now"},
      {options.if_generation_match.has_value() && options.verb == "rm", "--if-generation-match"},
      {options.if_generation_match.value_or(0) != 0, "--if-generation-match other than 0"}};
  for (const auto& [given, flag] : flags) {
    if (given) return InvalidArgument(absl::StrCat(flag, " needs --cluster; S3 has no equivalent"));
  }
  return absl::OkStatus();
}

// Runs one transfer with a progress bar. `done` starts the note about it; empty: none.
absl::Status ShowTransfer(Command& command, const std::string& key, bool with_bar,
                          const std::string& done,
                          absl::FunctionRef<absl::StatusOr<std::string>(Progress*)> transfer) {
  Progress progress;
  const SteadyTime begin = RealClock().SteadyNow();
  std::string json;
  {
    const ProgressBar bar(with_bar && command.notes_wanted(), key, progress);
    ASSIGN_OR_RETURN(json, transfer(&progress));
  }
  if (command.notes_wanted() && !done.empty())
    Note(absl::StrCat(done, ": ", RateText(progress.bytes_done, RealClock().SteadyNow() - begin)));
  return PrintEither(command, json, "");
}

absl::Status PutAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto put = [&](const std::string& key, Source& source,
                       Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const PutResult result, client.Put(key, source, *progress));
    return ExposedJson(PutJson(key, result, RealClock().SteadyNow() - begin));
  };
  if (options.recursive) return PutFolder(command, put);
  ASSIGN_OR_RETURN(const std::unique_ptr<Source> source,
                   options.file == "-" ? MakeDescriptorSource(STDIN_FILENO, "standard input")
                                       : OpenFileSource(options.file));
  return ShowTransfer(command, options.key, true, "stored " + PrintableKey(options.key),
                      [&](Progress* progress) { return put(options.key, *source, progress); });
}

absl::Status GetAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto get = [&](const std::string& key, const std::string& file, Sink& sink,
                       Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const GetResult result, client.Get(key, sink, *progress));
    return ExposedJson(GetJson(result, file, RealClock().SteadyNow() - begin));
  };
  const auto list = [&](const std::string& prefix, const VisitObject& visit) {
    return ListAtEndpoint(command, client, prefix, [&](const auto& page) -> absl::Status {
      for (const v1::ObjectInfo& object : page) RETURN_IF_ERROR(visit(object));
      return absl::OkStatus();
    });
  };
  if (options.recursive) return GetFolder(command, list, get);
  std::unique_ptr<Sink> sink;
  std::string done;
  if (options.file == "-") {
    sink = MakeDescriptorSink(STDOUT_FILENO, "standard output");
  } else {
    ASSIGN_OR_RETURN(sink, CreateFileSink(options.file));
    done = absl::StrCat("read ", PrintableKey(options.key), " into ", options.file);
  }
  const bool to_terminal = options.file == "-" && ::isatty(STDOUT_FILENO) != 0;
  return ShowTransfer(command, options.key, !to_terminal, done, [&](Progress* progress) {
    return get(options.key, options.file, *sink, progress);
  });
}

absl::Status CpAtEndpoint(Command& command, EndpointClient& client) {
  const std::string& from = command.options.key;
  const std::string& to = command.options.target_key;
  if (from == to) return InvalidArgument("an object cannot be copied onto itself");
  const auto copy = [&](Progress* progress) -> absl::StatusOr<std::string> {
    const SteadyTime begin = RealClock().SteadyNow();
    CopyResult result;
    ASSIGN_OR_RETURN(result.put, client.Copy(from, to, *progress));
    progress->bytes_done = result.put.size_bytes;
    return ExposedJson(CopyJson(from, to, result, RealClock().SteadyNow() - begin));
  };
  return ShowTransfer(command, to, true, "copied to " + PrintableKey(to), copy);
}

absl::Status LsAtEndpoint(Command& command, EndpointClient& client) {
  const CliOptions& options = command.options;
  const auto shown = ::isatty(STDOUT_FILENO) != 0 ? ShellWord : PrintableKey;
  const auto line = [&](const v1::ObjectInfo& object) {
    if (options.null) return object.key() + '\0';
    if (options.json) return ExposedJson(ObjectJson(object), /*listed=*/true) + "\n";
    if (options.versions) return VersionLine(object);
    const std::string name = shown(object.key());
    return options.long_form ? ExposedLine(object, name) : name + "\n";
  };
  return ListAtEndpoint(command, client, options.prefix, [&](const auto& page) {
    std::string text;
    for (const v1::ObjectInfo& object : page) text += line(object);
    return options.null ? PrintBytes(text) : Print(text);
  });
}

absl::Status RmAtEndpoint(Command& command, EndpointClient& client) {
  for (const std::string& key : command.options.keys) {
    if (command.cancel.cancelled()) return absl::CancelledError("interrupted");
    const absl::StatusOr<std::optional<uint64_t>> marker = client.Remove(key);
    if (command.options.json) {
      RETURN_IF_ERROR(Print(ExposedJson(RemovedJson(key, 0, marker.status())) + "\n"));
    } else if (!marker.ok()) {
      Complain(ErrorText("rm " + PrintableKey(key), marker.status()));
    } else if (marker->has_value() && command.notes_wanted()) {
      Note(absl::StrCat(PrintableKey(key), ": added the delete marker ", VersionIdText(**marker),
                        "; 'ballast ls --versions' shows what is kept"));
    }
    command.failed |= !marker.ok();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunAtEndpoint(Command& command, CliOptions& options, const VerbCode& direct) {
  RETURN_IF_ERROR(RemoveS3Schemes(options));
  if (options.verb == "replicas") return direct(command);
  RETURN_IF_ERROR(CheckEndpointFlags(options));
  EndpointClient client(command);
  if (options.verb == "put") return PutAtEndpoint(command, client);
  if (options.verb == "get") return GetAtEndpoint(command, client);
  if (options.verb == "cp") return CpAtEndpoint(command, client);
  if (options.verb == "ls") return LsAtEndpoint(command, client);
  if (options.verb == "rm") return RmAtEndpoint(command, client);
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(options.key));
  return PrintEither(command, ExposedJson(ObjectJson(object)), ExposedText(object));
}

}  // namespace ballast::client

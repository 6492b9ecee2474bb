// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/version_ids.h"
#include "client/health/findings.h"
#include "client/object/replica_counts.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/key.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/folder_verbs.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/objects/transfer.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/verbs.h"

// put, get, cat, cp, mv, sync, replicas, ls, stat, rm.

namespace ballast::client {
namespace {

constexpr char kNoBucketHelp[] = "Allow a key outside all buckets, which S3 clients do not see";

// What put and get have in common: the time and a progress bar, which is gone when `run` has ended.
template <typename Options, typename Run>
auto Timed(Command& command, const std::string& key, bool with_bar, Options& options,
           absl::Duration* took, Run run) {
  Progress progress;
  options.progress = &progress;
  const SteadyTime begin = RealClock().SteadyNow();
  const ProgressBar bar(with_bar && command.notes_wanted(), key, progress);
  auto result = run();
  *took = RealClock().SteadyNow() - begin;
  return result;
}

absl::Status RunPut(Command& command) {
  const CliOptions& options = command.options;
  if (options.recursive) return RunTransfer(command);
  RETURN_IF_ERROR(CheckInsideBucket(command, options.key));
  ASSIGN_OR_RETURN(const std::unique_ptr<Source> source,
                   options.file == "-" ? MakeDescriptorSource(STDIN_FILENO, "standard input")
                                       : OpenFileSource(options.file));
  PutOptions put = PutOptionsOf(command);
  absl::Duration took;
  ASSIGN_OR_RETURN(const PutResult result, Timed(command, options.key, true, put, &took, [&] {
                     return command.objects->Put(options.key, *source, put);
                   }));
  NoteMissingCopies(options.key, result);
  if (command.notes_wanted()) {
    Note(absl::StrCat(
        "stored ", PrintableKey(options.key), ": ", RateText(result.size_bytes, took),
        result.generation == 0 ? "" : absl::StrCat(", generation ", result.generation)));
  }
  return PrintEither(command, Exposed(command, PutJson(options.key, result, took)), "");
}

absl::Status RunGet(Command& command) {
  const CliOptions& options = command.options;
  if (options.recursive) {
    return RunTransfer(command);
  }
  std::unique_ptr<Sink> sink;
  if (options.file == "-") {
    sink = MakeDescriptorSink(STDOUT_FILENO, "standard output");
  } else {
    ASSIGN_OR_RETURN(sink, CreateFileSink(options.file));
  }
  GetOptions get = GetOptionsOf(command);
  // A bar over bytes that go to the same terminal would spoil both.
  const bool to_terminal = options.file == "-" && ::isatty(STDOUT_FILENO) != 0;
  absl::Duration took;
  ASSIGN_OR_RETURN(const GetResult result,
                   Timed(command, options.key, !to_terminal, get, &took,
                         [&] { return command.objects->Get(options.key, *sink, get); }));
  if (command.notes_wanted() && options.file != "-") {
    Note(absl::StrCat("read ", PrintableKey(options.key), " into ", options.file, ": ",
                      RateText(result.delivered_bytes, took)));
  }
  return PrintEither(command, Exposed(command, GetJson(result, options.file, took)), "");
}

absl::Status RunCat(Command& command) {
  const std::unique_ptr<Sink> sink = MakeDescriptorSink(STDOUT_FILENO, "standard output");
  for (const std::string& key : command.options.keys) {
    const absl::Status status = command.objects->Get(key, *sink, GetOptionsOf(command)).status();
    if (IsReaderGone(status) || absl::IsCancelled(status)) return status;
    if (!status.ok()) Complain(ErrorText("cat " + PrintableKey(key), status));
    command.failed |= !status.ok();
  }
  return absl::OkStatus();
}

absl::Status RunReplicas(Command& command) {
  const CliOptions& options = command.options;
  api::SetReplicasRequest request;
  request.set_key(options.key);
  request.set_prefix(options.key_is_prefix);
  request.set_replicas(options.replicas);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::SetReplicasResponse>(request));
  if (!response.prefix())
    return PrintEither(command, ReplicasJson(options.key, options.replicas), "");
  const PrefixReplicas done{response.objects(), response.inline_objects()};
  std::string text = absl::StrCat(
      Quantity(done.objects, "object", "objects"), " set to ",
      options.replicas == 0 ? "the store's setting" : Quantity(options.replicas, "copy", "copies"));
  if (done.inline_objects > 0) {
    absl::StrAppend(&text, "; ", done.inline_objects,
                    " skipped (inline, stored with the metadata)");
  }
  return PrintEither(command, PrefixReplicasJson(options.key, options.replicas, done), text + "\n");
}

std::string LayoutOfChunk(const v1::ChunkInfo& chunk) {
  const ErasureProfile profile = ErasureProfile::Of(chunk.stripe());
  if (chunk.has_stripe() && profile.coded()) return profile.ToString();
  return chunk.assemblers().empty() ? kReplicasLayout : kBundleLayout;
}

// Without the rows that S3 does not expose.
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

absl::Status RunStat(Command& command) {
  if (command.client == nullptr) {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, command.objects->Stat(command.options.key));
    return PrintEither(command, Exposed(command, ObjectJson(object)), ExposedText(object));
  }
  const auto [key, as_of] = StoredKeyOf(command, command.options.key);
  ASSIGN_OR_RETURN(
      const v1::ObjectInfo object,
      Versions(*command.client, &command.cancel).Stat(key, command.options.version_id, as_of));
  // Without its chunks, the rest is still shown.
  std::set<std::string> layouts;
  uint64_t offset = 0;
  uint64_t saved_bytes = 0;
  while (object.chunk_count() > 0 && offset < object.size_bytes()) {
    const auto located = command.client->metadata().GetStoredLayout(
        key, command.options.version_id, command.control(), offset, as_of);
    if (!located.ok() || located->object().generation() != object.generation() ||
        located->chunks().empty()) {
      saved_bytes = 0;
      break;
    }
    for (const v1::ChunkInfo& chunk : located->chunks()) {
      layouts.insert(LayoutOfChunk(chunk));
      offset += chunk.length_bytes();
      if (chunk.has_stored()) saved_bytes += chunk.length_bytes() - chunk.stored().length_bytes();
    }
  }
  const uint64_t compressed_bytes = saved_bytes == 0 ? 0 : object.size_bytes() - saved_bytes;
  const v1::ObjectInfo shown = AsPlaintext(object);
  return PrintEither(command, ObjectJson(shown, layouts, compressed_bytes),
                     ObjectText(shown, layouts, compressed_bytes));
}

// Says of each key what happened: a failure does not keep the others from being removed.
absl::Status RunRm(Command& command) {
  const CliOptions& options = command.options;
  if (options.recursive) return RemoveFolders(command);
  std::vector<Removal> removals;
  for (const std::string& key : options.keys)
    removals.push_back({key, options.version_text, options.if_generation_match});
  return RemoveObjects(command, removals);
}

// --- flags -------------------------------------------------------------------------------------

struct Texts {
  FlagText if_generation_match;
  std::string replicas;
  FlagText version_id;
  FlagText range;
  FlagText offset;
  FlagText length;
  std::vector<std::string> metadata;
  SelectionTexts selection;
};

constexpr char kGenerationHelp[] =
    "Require the object to have this generation; 0: require that it does not exist";

constexpr char kJsonAndContent[] =
    "--json cannot be used when the object is written to standard output";

constexpr char kVersionHelp[] = "Version, as shown by 'ls --versions' (default: the current one)";

absl::Status CheckChangeable(const std::string& key) {
  if (key == kKeyRingObject) {
    return Misuse(absl::StrCat(
        kKeyRingObject, " holds the keys of all SSE-S3 objects and cannot be replaced or removed"));
  }
  return absl::StartsWith(key, ".ballast/s3/kms_keys/")
             ? Misuse("the record of a KMS key cannot be replaced or removed")
             : absl::OkStatus();
}

absl::Status CheckShared(const Texts& raw, CliOptions* options) {
  RETURN_IF_ERROR(ReadSelection(raw.selection, options->selection));
  for (const std::string& entry : raw.metadata) {
    const size_t equals = entry.find('=');
    if (equals == std::string::npos || equals == 0) {
      return Misuse(absl::StrCat("--meta: '", entry, "' is not NAME=VALUE"));
    }
    options->metadata.emplace_back(entry.substr(0, equals), entry.substr(equals + 1));
  }
  if (raw.version_id.has_value()) {
    const bool is_kept = s3::CanKeepVersionId(*raw.version_id);
    options->version_id =
        is_kept ? s3::ReadVersionId(*raw.version_id) : ParseVersionId(*raw.version_id);
    if (!options->version_id.has_value())
      return Misuse("--version-id: 16 hexadecimal digits, or null, or an imported id");
    options->version_text = is_kept ? *raw.version_id : VersionIdText(*options->version_id);
    if (options->recursive || options->keys.size() > 1)
      return Misuse("--version-id requires exactly one key");
  }
  if (raw.if_generation_match.has_value()) {
    ASSIGN_OR_RETURN(options->if_generation_match,
                     ParseCount("--if-generation-match", *raw.if_generation_match));
  }
  return options->parallel < 1 || options->parallel > 16 ? Misuse("--parallel: 1 to 16")
                                                         : absl::OkStatus();
}

// FIRST-LAST, both included, or FIRST-.
absl::Status ParseRange(const std::string& text, CliOptions* options) {
  const std::pair<std::string, std::string> ends = absl::StrSplit(text, absl::MaxSplits('-', 1));
  uint64_t last = 0;
  const bool open = ends.second.empty();
  if (text.find('-') == std::string::npos || !ParseNumber(ends.first, &options->offset_bytes) ||
      (!open && !ParseNumber(ends.second, &last))) {
    return Misuse(
        absl::StrCat("--range: '", text, "' is not a valid range; use FIRST-LAST or FIRST-"));
  }
  if (!open) {
    if (last < options->offset_bytes) {
      return Misuse(absl::StrCat("--range: '", text, "' ends before it begins"));
    }
    const uint64_t length = last - options->offset_bytes;
    options->length_bytes = length == UINT64_MAX ? length : length + 1;
  }
  return absl::OkStatus();
}

absl::Status CheckRecursive(const CliOptions& options) {
  return options.recursive && options.file == "-" ? Misuse("-r requires a directory, not -")
                                                  : absl::OkStatus();
}

absl::Status CheckGet(const Texts& raw, const std::set<std::string>& given, CliOptions* options) {
  RETURN_IF_ERROR(CheckRecursive(*options));
  if (options->recursive &&
      (raw.range.has_value() || raw.offset.has_value() || raw.length.has_value())) {
    return Misuse("-r cannot be combined with --range, --offset or --length");
  }
  if (raw.range.has_value()) {
    if (raw.offset.has_value() || raw.length.has_value()) {
      return Misuse("use either --range or --offset and --length, not both");
    }
    RETURN_IF_ERROR(ParseRange(*raw.range, options));
  }
  if (raw.offset.has_value()) {
    ASSIGN_OR_RETURN(options->offset_bytes, ParseSize("--offset", *raw.offset));
  }
  if (raw.length.has_value()) {
    ASSIGN_OR_RETURN(options->length_bytes, ParseSize("--length", *raw.length));
  }
  if (given.contains("FILE") && options->file.empty()) {
    return Misuse("FILE: the name is empty");
  }
  if (options->file.empty()) {
    options->file = options->key.substr(options->key.rfind('/') + 1);
    if (options->file.empty() || options->file == "." || options->file == "..") {
      return Misuse(
          absl::StrCat("'", options->key, "' does not end in a file name; specify a file, or -"));
    }
  }
  if (options->file == "-" && options->json) return Misuse(kJsonAndContent);
  if (options->recursive) {
    options->direction = Direction::kDownload;
    options->keys = {options->key};
    options->target_key = options->file;
  }
  return absl::OkStatus();
}

absl::Status CheckReplicas(const CliOptions& options) {
  return options.replicas > kReplicasMax
             ? Misuse(absl::StrCat("--replicas: at most ", kReplicasMax))
             : absl::OkStatus();
}

absl::Status CheckPut(const Texts&, const std::set<std::string>&, CliOptions* options) {
  RETURN_IF_ERROR(CheckRecursive(*options));
  if (options->recursive) {
    options->direction = Direction::kUpload;
    options->keys = {options->file};
    options->target_key = options->key;
  } else {
    options->key = KeyInside(options->key, options->file == "-" ? "" : options->file);
    if (absl::EndsWith(options->key, "/"))
      return Misuse("KEY: name the object too, as in BUCKET/KEY");
  }
  RETURN_IF_ERROR(CheckChangeable(options->key));
  RETURN_IF_ERROR(CheckReplicas(*options));
  const uint64_t chunk = options->chunk_bytes;
  if (chunk != 0 && (chunk % kBlockBytes != 0 || chunk > kChunkBytesMax)) {
    return Misuse("--chunk-size: a multiple of 64KiB, at most 64MiB");
  }
  return absl::OkStatus();
}

// Of an argument that stands for many objects.
absl::Status CheckHasBucket(absl::string_view path) {
  absl::ConsumePrefix(&path, kS3Scheme);
  if (path.empty() || absl::StartsWith(path, "/"))
    return Misuse("name a bucket, as in s3://BUCKET/");
  return IsReservedKey(absl::StrCat(path, "/"))
             ? Misuse("system objects can only be named one by one")
             : absl::OkStatus();
}

// The form of cp in which both arguments are keys, without s3://.
absl::Status CheckCopyOfKeys(CliOptions* options) {
  if (options->verb != "cp" || options->recursive || options->keys.size() > 1 ||
      options->target_key == "." || absl::StartsWith(options->target_key, "./")) {
    return Misuse("write what is in the store as s3://BUCKET/KEY");
  }
  options->target_key = KeyInside(options->target_key, options->key);
  if (absl::EndsWith(options->target_key, "/"))
    return Misuse("DST: name the object too, as in BUCKET/KEY");
  if (options->key == options->target_key) {
    return Misuse(absl::StrCat("'", options->key, "' cannot be copied onto itself"));
  }
  return CheckChangeable(options->target_key);
}

absl::Status CheckTransfer(const Texts&, const std::set<std::string>&, CliOptions* options) {
  RETURN_IF_ERROR(CheckReplicas(*options));
  std::vector<std::string>& sources = options->keys;
  const bool syncs = options->verb == "sync";
  if (sources.size() < 2 || (syncs && sources.size() > 2))
    return Misuse(sources.size() < 2 ? "DST is missing" : "sync takes one SRC and one DST");
  const std::string& target = options->target_key = sources.back();
  sources.pop_back();
  options->key = sources.front();
  options->recursive |= syncs;
  const auto is_url = [](const std::string& path) { return absl::StartsWith(path, kS3Scheme); };
  const bool from_store = is_url(sources.front());
  if (!from_store && !is_url(target)) return CheckCopyOfKeys(options);
  if (target.empty() || std::ranges::contains(sources, "")) return Misuse("a name is empty");
  if (std::ranges::count_if(sources, is_url) != (from_store ? std::ssize(sources) : 0))
    return Misuse("each SRC must be in the store, or none");
  for (const std::string& source : sources) {
    if (from_store) RETURN_IF_ERROR(CheckHasBucket(source));
  }
  if (is_url(target)) RETURN_IF_ERROR(CheckHasBucket(target));
  options->direction = !from_store      ? Direction::kUpload
                       : is_url(target) ? Direction::kInside
                                        : Direction::kDownload;
  options->keeps_names = !syncs && (absl::EndsWith(target, "/") || sources.size() > 1);
  const bool has_stream = target == "-" || std::ranges::contains(sources, "-");
  if (has_stream && (options->verb != "cp" || options->recursive || sources.size() > 1))
    return Misuse("- stands only for the one file of a cp");
  if (target == "-" && (options->json || options->verbose)) return Misuse(kJsonAndContent);
  if (options->direction != Direction::kUpload && !options->metadata.empty())
    return Misuse("--meta applies only to uploads");
  if (options->direction == Direction::kDownload &&
      (options->replicas != 0 || options->if_generation_match.has_value())) {
    return Misuse("--replicas and --if-generation-match do not apply to downloads");
  }
  return absl::OkStatus();
}

absl::Status CheckCat(const Texts&, const std::set<std::string>&, CliOptions* options) {
  return options->json ? Misuse(kJsonAndContent) : absl::OkStatus();
}

absl::Status CheckReplicaCount(const Texts& raw, const std::set<std::string>&,
                               CliOptions* options) {
  if (raw.replicas == "default") {
    options->replicas = 0;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const uint64_t replicas, ParseCount("N", raw.replicas));
  if (replicas < 1 || replicas > kReplicasMax) {
    return Misuse(absl::StrCat("N: 1 to ", kReplicasMax, " copies, or default"));
  }
  options->replicas = static_cast<uint32_t>(replicas);
  return absl::OkStatus();
}

absl::Status CheckLs(const Texts&, const std::set<std::string>&, CliOptions* options) {
  if (options->null && options->versions)
    return Misuse("--null cannot be combined with --versions");
  return options->null && (options->json || options->long_form)
             ? Misuse("--null cannot be combined with --json or --long")
             : absl::OkStatus();
}

absl::Status CheckRm(const Texts&, const std::set<std::string>& given, CliOptions* options) {
  for (const std::string& key : options->keys) {
    RETURN_IF_ERROR(options->recursive ? CheckHasBucket(key) : CheckChangeable(key));
    const absl::string_view path = absl::StripSuffix(absl::StripPrefix(key, kS3Scheme), "/");
    const bool is_bucket = !absl::StrContains(path, '/') && !IsSelective(given);
    if (options->recursive && (is_bucket || options->versions) && !options->force &&
        !options->dry_run) {
      return Misuse(options->versions ? "removing all versions needs --force"
                                      : "removing all objects of a bucket needs --force");
    }
  }
  if (!options->recursive && (options->versions || IsSelective(given)))
    return Misuse("--versions and the flags that select objects need -r");
  return (options->keys.size() > 1 || options->recursive) &&
                 options->if_generation_match.has_value()
             ? Misuse("--if-generation-match requires exactly one key")
             : absl::OkStatus();
}

}  // namespace

void AddObjectVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto texts = std::make_shared<Texts>();
  Texts& raw = *texts;
  // `check`, once what several of these verbs have was checked.
  const auto after_shared = [&options, texts](auto check) -> Verbs::Check {
    return [&options, texts, check](const std::set<std::string>& given) -> absl::Status {
      options.parallel_given = given.contains("--parallel");
      RETURN_IF_ERROR(CheckShared(*texts, &options));
      return check(*texts, given, &options);
    };
  };
  verbs.Add("put", "Store a file, or standard input, as an object", RunPut, after_shared(CheckPut))
      .Positional("FILE", &options.file, "File to store; - for standard input")
      .Positional(
          "KEY", &options.key,
          "Object key, 1 to 1152 bytes of UTF-8; after a final /, the name of FILE is added")
      .Bool("--no-bucket", &options.no_bucket, kNoBucketHelp)
      .Uint("--replicas", &options.replicas, "Number of copies, 1 to 5; 0: the cluster default")
      .String("--if-generation-match", &raw.if_generation_match, kGenerationHelp)
      .Texts("--meta", &raw.metadata,
             "NAME=VALUE metadata to store with the object; may be repeated")
      .Bytes("--chunk-size", &options.chunk_bytes,
             "Chunk size, a multiple of 64KiB up to 64MiB; 0: 64MiB, or 16MiB for a pipe")
      .Uint("--parallel", &options.parallel,
            "Number of chunks (with -r, also files) to upload concurrently, 1 to 16")
      .Bool("-r,--recursive", &options.recursive,
            "Store all files under the directory FILE, each as KEY/ followed by its relative path")
      .Footer(
          "Examples: ballast put film.mkv films/film.mkv --replicas 2 --meta lang=en\n          "
          "ballast put -r photos backup/photos");
  verbs
      .Add("get", "Read an object, or part of it, to a file or standard output", RunGet,
           after_shared(CheckGet))
      .Positional("KEY", &options.key, "Object key")
      .Positional("FILE", &options.file,
                  "Output file; - for standard output (default: the last component of KEY)", false)
      .String("--range", &raw.range,
              "Byte range: FIRST-LAST (inclusive), or FIRST- to read to the end")
      .String("--offset", &raw.offset, "Offset of the first byte to read; accepts a unit")
      .String("--length", &raw.length, "Maximum number of bytes to read; accepts a unit")
      .Uint("--parallel", &options.parallel,
            "Number of ranges (with -r, also files) to download concurrently, 1 to 16")
      .Bool("-r,--recursive", &options.recursive,
            "Write all objects with the prefix KEY/ to the directory FILE")
      .String("--version-id", &raw.version_id, kVersionHelp)
      .Environment("")
      .Bool("--spread", &options.spread,
            "Read from any replica instead of the preferred one; useful for a few objects with "
            "many concurrent readers")
      .Footer(
          "Examples: ballast get films/film.mkv - --offset 1GiB --length 64KiB | xxd\n          "
          "ballast get -r backup/photos photos");
  verbs.Add("cat", "Write objects to standard output", RunCat, after_shared(CheckCat))
      .Positionals("KEY", &options.keys, "Object keys")
      .NoEnvironment()
      .String("--version-id", &raw.version_id, kVersionHelp)
      .Footer("Example: ballast cat s3://logs/app.log | grep error");
  const auto add_transfer = [&](const std::string& name, const char* help) -> FlagSet& {
    FlagSet& flags =
        verbs.Add(name, help, RunTransfer, after_shared(CheckTransfer))
            .Positionals("PATH", &options.keys,
                         "SRC, then DST. Each is s3://BUCKET/KEY, or a local path")
            .Bool("--no-bucket", &options.no_bucket, kNoBucketHelp)
            .Uint("--replicas", &options.replicas,
                  "Number of copies, 1 to 5; 0: the cluster default")
            .Uint("--parallel", &options.parallel,
                  "Number of large files, and of the parts of each, to transfer at once, 1 to 16; "
                  "if given, also of small files (otherwise 64 of them, and 8 or 16 parts of an "
                  "upload)");
    if (name == "cp") {
      flags.String("--if-generation-match", &raw.if_generation_match,
                   "Require DST to have this generation; 0: require that it does not exist");
    }
    flags.NoEnvironment().Texts("--meta", &raw.metadata,
                                "NAME=VALUE metadata of uploaded objects; may be repeated");
    if (name != "sync")
      flags.Bool("-r,--recursive", &options.recursive, "Take all files or objects below SRC");
    AddSelectionFlags(flags, options.selection, name == "sync" ? nullptr : &raw.selection);
    return AddReportFlags(flags, options);
  };
  add_transfer("cp", "Copy files and objects: into the store, out of it, or within it")
      .Footer(
          "A DST that ends with / gets the last part of each SRC. A SRC that ends with / stands "
          "for its content.\n"
          "Existing files and objects are replaced. - is standard input or output.\n"
          "If a large file is interrupted, repeat the command to continue it.\n"
          "Examples: ballast cp film.mkv s3://films/\n"
          "          ballast cp -r s3://photos/2026 pictures --include '*.jpg'\n"
          "          ballast cp films/film.mkv old/film.mkv     (without s3://, both are keys)");
  add_transfer("mv", "Copy like cp, and then remove each source that is unchanged")
      .Footer("Example: ballast mv -r s3://photos/new s3://photos/2026");
  add_transfer("sync", "Copy the files or objects below SRC that DST lacks or has changed")
      .Bool("--delete", &options.deletes,
            "Afterwards remove what only DST has; never after an error")
      .Alias("--remove")
      .Bool("--checksum", &options.checksum, "Compare checksums, and ignore the times")
      .Bool("--force", &options.force, "Let --delete empty DST if SRC is empty")
      .Footer("Example: ballast sync /srv/photos s3://backup/photos --delete --exclude '*.tmp'");
  verbs
      .Add("replicas", "Set how many copies of an object or prefix this store keeps on its disks",
           RunReplicas, after_shared(CheckReplicaCount))
      .Positional("KEY", &options.key, "Object key, or a prefix that ends with /")
      .Positional("N", &raw.replicas,
                  "Number of copies, 1 to 5, or 'default' to follow the store's setting")
      .Bool("--prefix", &options.key_is_prefix,
            "Treat KEY as a prefix even if it does not end with /")
      .Environment("")
      .Footer(
          "Copies are added or removed in the background. Objects stored later are not affected.\n"
          "For a bucket or the whole store, see 'ballast protection'. For a copy in another store, "
          "see 'ballast replicate'.\n"
          "Examples: ballast replicas films/film.mkv 2\n          ballast replicas films/ default");
  verbs.Add("ls", "List objects in key order", RunLs, after_shared(CheckLs))
      .Positional("PREFIX", &options.prefix, "List only keys with this prefix", false)
      .Uint("--limit", &options.limit, "Maximum number of entries; 0: no limit")
      .String("--start-after", &options.start_after, "Start listing after this key")
      .String("--delimiter", &options.delimiter,
              "Group keys by their part up to the first delimiter after PREFIX; / lists one "
              "directory level")
      .Bool("-l,--long", &options.long_form, "Show size, generation and time")
      .Bool("--versions", &options.versions, "Show all versions and delete markers, newest first")
      .Environment("")
      .Bool("-0,--null", &options.null, "Print keys unescaped, each terminated by a NUL byte")
      .Footer(
          "System objects under .ballast/ are listed only if PREFIX starts with .ballast/.\n"
          "Each line is one object. Keys with control characters are shell-quoted, as in $'a\\nb'; "
          "on a terminal,\n"
          "keys with spaces are quoted too. With --json, each line is one JSON object.\n"
          "Examples: ballast ls s3://films/ --long\n"
          "          ballast ls -0 tmp/ | xargs -0 ballast rm --");
  verbs
      .Add(
          "stat", "Show an object's attributes", RunStat,
          [&options, texts](const std::set<std::string>&) { return CheckShared(*texts, &options); })
      .Positional("KEY", &options.key, "Object key")
      .String("--version-id", &raw.version_id, kVersionHelp)
      .Environment("")
      .Footer("Example: ballast stat films/film.mkv --json");
  FlagSet& rm = verbs.Add("rm", "Remove objects", RunRm, after_shared(CheckRm));
  rm.Positionals("KEY", &options.keys, "Object keys; with -r, folders")
      .String("--if-generation-match", &raw.if_generation_match, kGenerationHelp)
      .NoEnvironment()
      .Bool("--now", &options.now,
            "Reclaim space immediately: it cannot be undeleted, and reads in progress may fail")
      .String("--version-id", &raw.version_id, "Remove this version or delete marker")
      .Bool("--bypass-governance", &options.bypass_governance,
            "Remove a version that is under governance retention")
      .Bool("-r,--recursive", &options.recursive, "Remove all objects below KEY/")
      .Bool("--versions", &options.versions, "With -r: remove all their versions too")
      .Bool("-f,--force", &options.force,
            "Allow -r on a whole bucket, and --versions. A missing key is no error")
      .Footer(
          "In a versioned bucket, rm without --version-id or --versions only adds a delete "
          "marker.\n"
          "Examples: ballast rm films/film.mkv notes/today\n"
          "          ballast rm -r s3://logs/app --older-than 30d");
  AddSelectionFlags(rm, options.selection, &raw.selection);
  AddReportFlags(rm, options);
  AddFolderVerbs(verbs);
}

}  // namespace ballast::client

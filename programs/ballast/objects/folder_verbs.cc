// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/folder_verbs.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <future>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "catalog/protocol/version_ids.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/objects/transfer.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/text_output.h"

namespace ballast::client {
namespace {

// As many as RemoveObjects has in flight.
constexpr size_t kRemovalsAtOnce = 4000;
constexpr uint64_t kCompletionsMax = 1000;

using VisitObject = absl::FunctionRef<absl::Status(const v1::ObjectInfo&)>;

// Visits the selected objects below a folder. Returns whether it has any object, selected or not.
absl::StatusOr<bool> WalkFolder(Command& command, const std::string& folder, VisitObject visit) {
  const ListQuery query{.prefix = WithSlash(folder), .versions = command.options.versions};
  bool has_any = false;
  RETURN_IF_ERROR(command.objects->List(query, [&](const auto& page) -> absl::Status {
    for (const v1::ObjectInfo& object : page) {
      has_any = true;
      const Selection& selection = command.options.selection;
      // A delete marker has no size, and removing it would bring its object back.
      if (object.is_delete_marker() && selection.smaller_bytes.has_value()) continue;
      if (selection.Has(EntryOf(object, query.prefix.size()))) RETURN_IF_ERROR(visit(object));
    }
    return absl::OkStatus();
  }));
  if (!has_any) RETURN_IF_ERROR(CheckBucketExists(command, query.prefix));
  return has_any;
}

// Collects the lines of ls and find.
class ObjectLines {
 public:
  explicit ObjectLines(const Command& command) : command_(command) {}

  absl::Status Add(const v1::ObjectInfo& object) {
    const CliOptions& options = command_.options;
    if (options.null) {
      text_.append(object.key()).push_back('\0');
    } else if (options.json) {
      absl::StrAppend(&text_, Exposed(command_, ObjectJson(object), /*is_listed=*/true), "\n");
    } else if (options.versions) {
      text_ += VersionLine(object);
    } else if (options.long_form) {
      text_ += ObjectLine(object, quote_(object.key()));
    } else {
      absl::StrAppend(&text_, quote_(object.key()), "\n");
    }
    return text_.size() < (is_terminal_ ? 1 : KiB(16)) ? absl::OkStatus() : Flush();
  }

  absl::Status Flush() {
    const std::string text = std::exchange(text_, "");
    return command_.options.null ? PrintBytes(text) : Print(text);
  }

 private:
  const Command& command_;
  const bool is_terminal_ = ::isatty(STDOUT_FILENO) != 0;
  // What is copied from a terminal goes into a shell; what a program reads is lines.
  decltype(&ShellWord) const quote_ = is_terminal_ ? ShellWord : PrintableKey;
  std::string text_;
};

absl::Status RunFind(Command& command) {
  ObjectLines lines(command);
  const auto add = [&lines](const v1::ObjectInfo& object) { return lines.Add(object); };
  absl::Status status = WalkFolder(command, command.options.prefix, add).status();
  status.Update(lines.Flush());
  return status;
}

absl::Status RunDu(Command& command, std::optional<uint64_t> depth) {
  struct Sum {
    uint64_t size_bytes = 0;
    uint64_t objects = 0;
  };
  const std::string root = WithSlash(command.options.prefix);
  std::map<std::string, Sum> sums = {{root, {}}};
  const auto add = [&](const v1::ObjectInfo& object) {
    size_t end = root.size();
    for (uint64_t level = 0; !object.is_delete_marker(); ++level) {
      Sum& sum = sums[object.key().substr(0, end)];
      sum.size_bytes += object.size_bytes();
      ++sum.objects;
      end = object.key().find('/', end) + 1;
      if (end == 0 || level == depth.value_or(root.empty() ? 1 : 0)) break;
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(WalkFolder(command, root, add).status());
  Table table({Table::Align::kRight, Table::Align::kRight, Table::Align::kLeft});
  std::string json;
  const auto print = [&](const std::string& prefix, const Sum& sum) {
    table.Row({FormatBytes(sum.size_bytes),
               command.options.versions ? Quantity(sum.objects, "version", "versions")
                                        : Quantity(sum.objects, "object", "objects"),
               prefix.empty() ? "total" : PrintableKey(prefix)});
    absl::StrAppend(
        &json, json.empty() ? "" : "\n",
        admin::JsonText(
            {{"prefix", prefix}, {"size_bytes", sum.size_bytes}, {"objects", sum.objects}}));
  };
  const Sum total = sums.extract(root).mapped();
  for (const auto& [prefix, sum] : sums) print(prefix, sum);
  print(root, total);
  return PrintEither(command, json, table.ToString());
}

}  // namespace

absl::Status RunLs(Command& command) {
  const CliOptions& options = command.options;
  const ListQuery query{options.prefix, options.start_after, options.delimiter, options.versions,
                        options.limit == 0 ? UINT64_MAX : options.limit};
  ObjectLines lines(command);
  return command.objects->List(query, [&](const auto& page) -> absl::Status {
    for (const v1::ObjectInfo& object : page) RETURN_IF_ERROR(lines.Add(object));
    return lines.Flush();
  });
}

absl::Status RemoveFolders(Command& command) {
  const CliOptions& options = command.options;
  std::vector<Removal> removals;
  std::future<absl::Status> removing;  // while the next are listed
  uint64_t count = 0;
  const auto flush = [&]() -> absl::Status {
    if (removing.valid()) RETURN_IF_ERROR(removing.get());
    count += removals.size();
    removing = std::async(
        std::launch::async | std::launch::deferred,
        [&command, batch = std::exchange(removals, {})] { return RemoveObjects(command, batch); });
    return absl::OkStatus();
  };
  // What was selected for its size or age may have been replaced since.
  const Selection& selection = options.selection;
  const bool is_pinned = !options.versions && selection.HasLimits();
  const auto add = [&](const v1::ObjectInfo& object) {
    // The listing continues after the last version of the key before.
    if (removals.size() >= kRemovalsAtOnce && removals.back().key != object.key())
      RETURN_IF_ERROR(flush());
    removals.push_back({object.key(), options.versions ? s3::VersionIdOf(object) : "",
                        is_pinned ? std::optional(object.generation()) : std::nullopt,
                        is_pinned ? EntryOf(object, 0).etag : "", /*was_listed=*/true});
    return absl::OkStatus();
  };
  for (const std::string& folder : options.keys) {
    ASSIGN_OR_RETURN(const bool has_any, WalkFolder(command, folder, add));
    if (has_any) continue;
    const auto object = absl::EndsWith(folder, "/") || options.versions
                            ? MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object")
                            : command.objects->Stat(folder);
    if (object.ok()) {
      if (selection.Has(EntryOf(*object, folder.rfind('/') + 1))) RETURN_IF_ERROR(add(*object));
    } else if (!options.force || !absl::IsNotFound(object.status())) {
      Complain(ErrorText("rm " + PrintableKey(folder), object.status()));
      command.failed = true;
    }
  }
  RETURN_IF_ERROR(flush());
  RETURN_IF_ERROR(removing.get());
  if (command.notes_wanted() && !options.dry_run && !command.failed)
    Note("removed " + Quantity(count, "object", "objects"));
  return absl::OkStatus();
}

absl::Status RunCompletion(Command& command, absl::string_view partial) {
  const absl::string_view scheme = absl::ConsumePrefix(&partial, kS3Scheme) ? kS3Scheme : "";
  const std::string prefix(partial);
  std::string text;
  const auto add = [&](const std::string& name) {
    if (absl::StartsWith(name, prefix) && PrintableText(name) == name)
      absl::StrAppend(&text, scheme, name, "\n");
  };
  if (prefix.contains('/')) {
    const ListQuery query{.prefix = prefix, .delimiter = "/", .limit = kCompletionsMax};
    RETURN_IF_ERROR(command.objects->List(query, [&](const auto& page) {
      for (const v1::ObjectInfo& object : page) add(object.key());
      return absl::OkStatus();
    }));
  } else {
    ASSIGN_OR_RETURN(const std::vector<std::string> buckets, command.objects->Buckets());
    for (const std::string& bucket : buckets) add(bucket + command.options.delimiter);
  }
  return PrintBytes(text);
}

void AddSelectionFlags(FlagSet& flags, Selection& selection, SelectionTexts* texts) {
  const auto pattern = [&selection](bool includes) {
    return [&selection, includes](const std::string& text) {
      selection.patterns.emplace_back(text, includes);
    };
  };
  flags
      .Each("--include", pattern(true),
            "Take names that match this pattern, in which * also matches /. If it is the first "
            "pattern, take no others")
      .Each("--exclude", pattern(false),
            "Leave out names that match this pattern. The last pattern that matches decides");
  if (texts == nullptr) return;
  flags.String("--larger", &texts->larger, "Take only what is larger than this, such as 1GiB")
      .String("--smaller", &texts->smaller, "Take only what is smaller than this")
      .String("--older-than", &texts->older_than,
              "Take only what was last modified longer ago than this, such as 12h or 30d")
      .String("--newer-than", &texts->newer_than, "Take only what was modified within this time");
}

absl::Status ReadSelection(const SelectionTexts& texts, Selection& selection) {
  if (std::ranges::any_of(selection.patterns, [](const auto& one) { return one.first.empty(); }))
    return Misuse("--include and --exclude must not be empty");
  if (texts.larger.has_value()) {
    ASSIGN_OR_RETURN(selection.larger_bytes, ParseSize("--larger", *texts.larger));
  }
  if (texts.smaller.has_value()) {
    ASSIGN_OR_RETURN(selection.smaller_bytes, ParseSize("--smaller", *texts.smaller));
  }
  for (const auto& [text, time] : {std::pair(&texts.older_than, &selection.before),
                                   std::pair(&texts.newer_than, &selection.after)}) {
    absl::Duration age;
    if (!text->has_value()) continue;
    if (!ParseTimeSpan(**text, absl::Milliseconds(1), &age))
      return Misuse(absl::StrCat("'", **text, "' is not an age such as 90m, 12h or 30d"));
    *time = RealClock().WallNow() - age;
  }
  return absl::OkStatus();
}

bool IsSelective(const std::set<std::string>& given) {
  return std::ranges::any_of(
      std::array{"--include", "--exclude", "--larger", "--smaller", "--older-than", "--newer-than"},
      [&given](const char* flag) { return given.contains(flag); });
}

FlagSet& AddReportFlags(FlagSet& flags, CliOptions& options) {
  return flags
      .Bool("-n,--dry-run", &options.dry_run, "Print what would be done, and change nothing")
      .Alias("--dryrun")
      .Bool("-v,--verbose", &options.verbose, "Print each file or object when it is done");
}

void AddFolderVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  struct Texts {
    SelectionTexts selection;
    FlagText depth;
    std::optional<uint64_t> levels;
  };
  const auto texts = std::make_shared<Texts>();
  const auto check = [&options, texts](const std::set<std::string>&) -> absl::Status {
    if (options.null && (options.json || options.long_form || options.versions))
      return Misuse("--null cannot be combined with --json, --long or --versions");
    if (texts->depth.has_value()) {
      ASSIGN_OR_RETURN(texts->levels, ParseCount("--depth", *texts->depth));
    }
    return ReadSelection(texts->selection, options.selection);
  };
  const auto add = [&](const char* name, const char* help, const VerbCode& run) -> FlagSet& {
    FlagSet& flags =
        verbs.Add(name, help, run, check)
            .NoEnvironment()
            .Positional("PREFIX", &options.prefix, "A bucket or folder (default: all)", false)
            .Bool("--versions", &options.versions, "Take all versions, not only the current ones");
    AddSelectionFlags(flags, options.selection, &texts->selection);
    return flags;
  };
  add("find", "List the objects in a folder that have a name, size or age", RunFind)
      .String("--name", &options.selection.last_part,
              "Take only keys whose part after the last slash matches this pattern")
      .Bool("-l,--long", &options.long_form, "Show size, generation and time")
      .Bool("-0,--null", &options.null, "Print keys unescaped, each terminated by a NUL byte")
      .Footer("Example: ballast find s3://photos --name '*.raw' --larger 20MiB --older-than 90d");
  add("du", "Sum the sizes of the objects in a folder",
      [texts](Command& command) { return RunDu(command, texts->levels); })
      .String("-d,--depth", &texts->depth,
              "Also show the folders down to this level (default: 0; without PREFIX, 1)")
      .Footer(
          "These are the objects' own sizes. For the space on the disks, see 'ballast space'.\n"
          "Example: ballast du s3://photos --depth 1");
}

}  // namespace ballast::client

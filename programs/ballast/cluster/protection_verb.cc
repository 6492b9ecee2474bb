// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/message_json.h"
#include "admin/request_checks.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/class_map.h"
#include "programs/ballast/command.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_classes.pb.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_space.pb.h"

namespace ballast::client {
namespace {

// The subcommand `protection`.

constexpr int kPollsPerProgressNote = 20;

struct ProtectionFlags {
  std::string bucket;
  FlagText survive;
  FlagText erasure;
  bool inherit = false;
  bool wait = false;

  bool sets() const { return survive.has_value() || erasure.has_value(); }
};

absl::StatusOr<api::SetProtectionRequest> RequestOf(const ProtectionFlags& flags) {
  api::SetProtectionRequest request;
  if (!flags.bucket.empty()) request.set_bucket(flags.bucket);
  if (flags.erasure.has_value()) request.set_erasure(*flags.erasure);
  if (flags.survive.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t count, ParseCount("--survive", *flags.survive));
    request.set_survive(std::min<uint64_t>(count, UINT32_MAX));
  }
  request.set_inherit(flags.inherit);
  return request;
}

absl::Status CheckProtection(const ProtectionFlags& flags, const Given& given) {
  if (given.contains("BUCKET") && flags.bucket.empty()) return Misuse("BUCKET is empty");
  ASSIGN_OR_RETURN(const api::SetProtectionRequest request, RequestOf(flags));
  return flags.sets() || flags.inherit ? admin::CheckProtectionRequest(request) : absl::OkStatus();
}

absl::StatusOr<api::ProtectionReport> GetOrSetProtection(Command& command,
                                                         const ProtectionFlags& flags) {
  if (!flags.sets() && !flags.inherit) {
    api::GetProtectionRequest request;
    request.set_bucket(flags.bucket);
    return command.Call<api::ProtectionReport>(request);
  }
  ASSIGN_OR_RETURN(const api::SetProtectionRequest request, RequestOf(flags));
  return command.Call<api::ProtectionReport>(request);
}

// The settings do not record who chose the number of copies. Only a profile K+M limits it.
bool RisesWithMachines(const ProtectionFlags& flags) {
  return flags.bucket.empty() && (flags.survive == "0" || flags.survive == "1") &&
         !ErasureProfile::Parse(flags.erasure.value_or("")).has_value();
}

absl::Status RunProtection(Command& command, const ProtectionFlags& flags) {
  ASSIGN_OR_RETURN(api::ProtectionReport report, GetOrSetProtection(command, flags));
  if (flags.survive == "0") {
    command.Inform(
        "with --survive 0, data is lost with any disk, and 'ballast machine may-stop' refuses a "
        "machine that holds some of it");
  }
  if (RisesWithMachines(flags)) {
    command.Inform(
        "adding machines can raise this number to 2; to prevent that, start ballastd with "
        "--replicas");
  }
  if (flags.wait) {
    int polls = 0;
    const absl::Status ended = command.Follow<api::ProtectionReport>(
        api::WatchProtectionRequest(), [&](const api::ProtectionReport& latest) {
          report = latest;
          const std::string progress = ConversionText(report.state());
          if (polls++ % kPollsPerProgressNote == 0 && !progress.empty() && command.notes_wanted())
            Note(progress);
          return absl::OkStatus();
        });
    RETURN_IF_ERROR(IfInterrupted(ended, "stopped waiting; the conversion continues"));
  }
  RETURN_IF_ERROR(
      PrintEither(command, report, ProtectionText({report.settings(), report.state()})));
  return report.settings().classes().empty() ? absl::OkStatus() : PrintDefinedClasses(command);
}

// The subcommand `space`.

constexpr size_t kLargestBucketsShown = 5;

void AddDiskUseRows(const api::DiskUse& use, const v1::Capacity& capacity, Table& table) {
  table.Row({"being freed", FormatBytes(use.freeing_bytes())});
  table.Row({"redundancy", FormatBytes(use.redundancy_bytes())});
  table.Row({"metadata", FormatBytes(use.metadata_bytes())});
  if (use.quarantined_bytes() > 0) {
    table.Row({"quarantine", FormatBytes(use.quarantined_bytes()),
               "not in the restored metadata; see 'ballast status'"});
  }
  if (use.compression_saved_bytes() > 0) {
    table.Row({"saved by compression", "-" + FormatBytes(use.compression_saved_bytes())});
  }
  if (use.missing_bytes() > 0) {
    table.Row({"on missing disks", "-" + FormatBytes(use.missing_bytes())});
  }
  table.Row({""});
  table.Row({"used by Ballast", FormatBytes(use.store_bytes())});
  table.Row({"other files", FormatBytes(use.other_bytes()), "with what the file systems reserve"});
  std::vector<std::string> free = {"free", FormatBytes(use.free_bytes())};
  if (capacity.has_usable_bytes()) {
    free.push_back(FormatBytes(capacity.usable_bytes()) + " of new objects fit");
  }
  table.Row(free);
  std::vector<std::string> total = {"total", FormatBytes(use.total_bytes())};
  if (use.missing_disks() > 0) {
    total.push_back("without " + Quantity(use.missing_disks(), "missing disk", "missing disks"));
  }
  table.Row(total);
}

std::string SpaceTableText(const api::Space& space, const v1::Capacity& capacity) {
  std::string objects = Quantity(space.objects(), "object", "objects");
  if (space.has_buckets()) objects += ", " + Quantity(space.buckets(), "bucket", "buckets");
  Table table({Table::Align::kLeft, Table::Align::kRight, Table::Align::kLeft});
  table.Row({"current data",
             (space.unsized_objects() > 0 ? "at least " : "") + FormatBytes(space.object_bytes()),
             objects});
  table.Row({"old versions", FormatBytes(space.noncurrent_bytes()),
             Quantity(space.noncurrent_versions(), "version", "versions")});
  table.Row({"kept for undo", FormatBytes(space.undo_bytes()),
             Quantity(space.undo_objects(), "object", "objects")});
  table.Row({"open uploads", FormatBytes(space.upload_bytes()),
             Quantity(space.uploads(), "upload", "uploads")});
  if (!space.has_disks())
    return table.ToString() + "\nsome disks have not reported their use yet\n";
  AddDiskUseRows(space.disks(), capacity, table);
  return table.ToString();
}

std::string LargestBucketsText(const api::ListBucketsResponse& all) {
  const auto size_of = [](const api::Bucket* bucket) {
    return bucket->used_bytes() + bucket->undo().deleted_bytes();
  };
  std::vector<const api::Bucket*> largest;
  for (const api::Bucket& bucket : all.buckets()) {
    if (size_of(&bucket) > 0) largest.push_back(&bucket);
  }
  if (largest.empty()) return "";
  std::ranges::stable_sort(largest, std::ranges::greater(), size_of);
  largest.resize(std::min(largest.size(), kLargestBucketsShown));
  constexpr Table::Align kFigure = Table::Align::kRight;
  Table table({Table::Align::kLeft, kFigure, kFigure, kFigure, kFigure, kFigure});
  table.Row({"LARGEST BUCKETS", "OBJECTS", "CURRENT", "OLD VERSIONS", "UNDO", "UPLOADS"});
  for (const api::Bucket* const bucket : largest) {
    table.Row({bucket->name(), absl::StrCat(bucket->objects()), FormatBytes(bucket->object_bytes()),
               FormatBytes(bucket->noncurrent_bytes()), FormatBytes(bucket->undo().deleted_bytes()),
               FormatBytes(bucket->upload_bytes())});
  }
  return "\n" + table.ToString();
}

absl::Status RunSpace(Command& command) {
  ASSIGN_OR_RETURN(const auto status,
                   command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
  if (!status.has_space()) {
    if (status.has_outage()) return admin::FromError(status.outage());
    return absl::UnavailableError(
        "not every master has reported its totals; one may be busy or moving a shard");
  }
  RETURN_IF_ERROR(
      PrintEither(command, status.space(), SpaceTableText(status.space(), status.capacity())));
  if (command.options.json || status.has_outage()) return absl::OkStatus();
  RETURN_IF_ERROR(PrintDefinedClasses(command));
  const auto buckets = command.Call<api::ListBucketsResponse>(api::ListBucketsRequest());
  if (absl::IsPermissionDenied(buckets.status())) return absl::OkStatus();
  RETURN_IF_ERROR(buckets.status());
  return Print(LargestBucketsText(*buckets));
}

void AddSpaceVerb(Verbs& verbs) {
  verbs.Add("space", "Show what is stored, and what takes the space of the disks", RunSpace)
      .Footer("For all buckets, see 'ballast bucket list'.\nExample: ballast space");
}

struct ClassFlags {
  std::string name;
  std::string bucket;
  FlagText label;
  FlagText survive;
  FlagText erasure;
  bool expendable = false;
  bool inherit = false;

  std::string Name() const { return absl::AsciiStrToUpper(name); }
  bool protects() const { return survive.has_value() || erasure.has_value(); }
};

std::string ClassesText(const api::ClassReport& report) {
  using enum Table::Align;
  Table table({kLeft, kLeft, kLeft, kLeft, kRight, kRight, kLeft});
  table.Row({"CLASS", "DISKS", "SURVIVE", "STORED AS", "STORED", "USABLE"});
  for (const api::ClassReport::Class& one : report.classes()) {
    const api::ClassDefinition& definition = one.definition();
    const v1::Capacity& space = one.capacity();
    std::vector<std::string> row = {
        definition.name(),
        definition.label().empty() ? "all" : definition.label(),
        definition.expendable() ? "expendable" : absl::StrCat(one.survive()),
        one.layout(),
        FormatBytes(one.stored_bytes()),
        space.has_usable_bytes() ? FormatBytes(space.usable_bytes()) : "-"};
    if (one.lost_objects() > 0) {
      row.push_back(Quantity(one.lost_objects(), "object", "objects") + " lost");
    }
    table.Row(row);
  }
  const auto add_label = [](std::string* text, const api::ClassReport::Label& one) {
    absl::StrAppend(text, one.disks(), " ", one.label().empty() ? "without a label" : one.label());
  };
  return absl::StrCat(table.ToString(),
                      "\ndisks: ", absl::StrJoin(report.labels(), ", ", add_label), "\n");
}

absl::Status CallAndPrintClasses(Command& command, const admin::Message& request) {
  ASSIGN_OR_RETURN(const auto report, command.Call<api::ClassReport>(request));
  return PrintEither(command, report, ClassesText(report));
}

absl::Status CheckClassFlags(const ClassFlags& flags) {
  if (flags.protects() + flags.expendable + flags.inherit > 1) {
    return Misuse("give --survive and --erasure, or --expendable, or --inherit");
  }
  if (flags.label == "") return Misuse("--label is empty; for every disk, give --label all");
  return ValidateClassName(flags.Name());
}

// What the flags do not name stays as it is.
absl::Status RunClassSet(Command& command, const ClassFlags& flags) {
  ASSIGN_OR_RETURN(const auto before, command.Call<api::ClassReport>(api::ListClassesRequest()));
  api::SetClassRequest request;
  api::ClassDefinition& definition = *request.mutable_definition();
  definition.set_name(flags.Name());
  for (const api::ClassReport::Class& one : before.classes()) {
    if (one.definition().name() == definition.name()) definition = one.definition();
  }
  if (flags.label.has_value()) definition.set_label(*flags.label == "all" ? "" : *flags.label);
  if (flags.protects() || flags.expendable || flags.inherit ||
      FindStorageClass(definition.name()) == StorageClass::kStandard) {
    definition.clear_survive();
    definition.clear_erasure();
    definition.set_expendable(flags.expendable);
  }
  if (flags.erasure.has_value()) definition.set_erasure(*flags.erasure);
  if (flags.survive.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t count, ParseCount("--survive", *flags.survive));
    definition.set_survive(std::min<uint64_t>(count, UINT32_MAX));
  }
  RETURN_IF_ERROR(CallAndPrintClasses(command, request));
  if (flags.expendable && command.notes_wanted()) {
    Note(absl::StrCat("objects of ", definition.name(),
                      ", also existing ones, keep one copy and are deleted when its disk is gone"));
  }
  return absl::OkStatus();
}

absl::Status RunClassRemove(Command& command, const ClassFlags& flags) {
  return CallAndPrintClasses(command, RequestFor<api::RemoveClassRequest>(flags.Name()));
}

absl::Status RunBucketClass(Command& command, const ClassFlags& flags) {
  api::SetBucketClassRequest set;
  set.set_bucket(flags.bucket);
  set.set_storage_class(flags.Name());
  ASSIGN_OR_RETURN(const auto bucket, flags.name.empty() ? command.GetBucket(flags.bucket)
                                                         : command.Call<api::Bucket>(set));
  return PrintEither(command, bucket,
                     absl::StrCat(bucket.name(), ": new objects are ",
                                  bucket.has_storage_class() ? bucket.storage_class() : "STANDARD",
                                  " unless they name a class\n"));
}

void AddClassVerbs(Verbs& verbs) {
  const auto flags = std::make_shared<ClassFlags>();
  verbs.Add("class", "Put storage classes on different disks");
  verbs.AddPlain(
      "class list", "List the storage classes with their space, and the labels of the disks",
      [](Command& command) { return CallAndPrintClasses(command, api::ListClassesRequest()); });
  verbs
      .Add("class set", "Choose the disks and the protection of a storage class", flags,
           RunClassSet, CheckClassFlags)
      .Positional("CLASS", &flags->name, absl::StrJoin(kStorageClassNames, ", "))
      .NoEnvironment()
      .String("--label", &flags->label, "Label of its disks, such as ssd or hdd; all: every disk")
      .String("--survive", &flags->survive, "Number of its disks that may fail, 0 to 4")
      .String("--erasure", &flags->erasure, "auto, compact, off or K+M, as in 'ballast protection'")
      .Bool("--expendable", &flags->expendable,
            "Keep one copy, and delete an object when its disk is gone")
      .Bool("--inherit", &flags->inherit, "Follow the store's protection again")
      .Footer(
          "The protection of STANDARD is the store's. Stored objects move in the background.\n"
          "Example: ballast class set STANDARD_IA --label hdd --erasure 8+3");
  verbs
      .Add("class remove", "Store the objects of a class like STANDARD again", flags,
           RunClassRemove, CheckClassFlags)
      .Positional("CLASS", &flags->name, "Its name")
      .Footer("No object is deleted. Example: ballast class remove STANDARD_IA");
}

}  // namespace

absl::Status PrintDefinedClasses(Command& command) {
  if (command.options.json) return absl::OkStatus();
  const auto report = command.Call<api::ClassReport>(api::ListClassesRequest());
  return report.ok() && report->classes_size() > 1 ? Print("\n" + ClassesText(*report))
                                                   : absl::OkStatus();
}

void AddBucketClassVerb(Verbs& verbs) {
  const auto flags = std::make_shared<ClassFlags>();
  verbs
      .Add("bucket class", "Show or set the storage class of a bucket's new objects", flags,
           RunBucketClass)
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("CLASS", &flags->name, "Such as STANDARD or STANDARD_IA", false)
      .Footer("Stored objects do not change. Example: ballast bucket class archive STANDARD_IA");
}

void AddProtectionVerbs(Verbs& verbs) {
  const auto flags = std::make_shared<ProtectionFlags>();
  verbs
      .Add("protection", "Show or change how many failures data survives, and its erasure coding",
           flags, RunProtection, CheckProtection)
      .Positional("BUCKET", &flags->bucket, "Change this bucket instead of the default", false)
      .String("--survive", &flags->survive,
              "Number of disks that may fail, 0 to 4. Without --erasure, the erasure profile is "
              "chosen again")
      .Environment("")
      .String("--erasure", &flags->erasure,
              "compact: use the least space. auto: survive as many lost machines as replicas "
              "would. off: use replicas. K+M: that many data and parity fragments, such as 4+2")
      .Environment("")
      .Bool("--inherit", &flags->inherit, "Let the bucket follow the default again")
      .Environment("")
      .Bool("--wait", &flags->wait, "Wait until stored data has been converted")
      .Footer(
          "Stored data is converted in the background. Objects with a requested "
          "number of replicas stay replicated. Example: ballast protection --survive 2");
  AddClassVerbs(verbs);
  AddSpaceVerb(verbs);
}

}  // namespace ballast::client

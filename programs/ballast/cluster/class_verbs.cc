// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/class_map.h"
#include "programs/ballast/command.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_classes.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::client {
namespace {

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

template <typename Request>
absl::Status CallAndPrintClasses(Command& command, const Request& request) {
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

absl::Status RunBucketClass(Command& command, const ClassFlags& flags) {
  api::GetBucketRequest get;
  get.set_bucket(flags.bucket);
  api::SetBucketClassRequest set;
  set.set_bucket(flags.bucket);
  set.set_storage_class(flags.Name());
  ASSIGN_OR_RETURN(const auto bucket, flags.name.empty() ? command.Call<api::Bucket>(get)
                                                         : command.Call<api::Bucket>(set));
  return PrintEither(command, bucket,
                     absl::StrCat(bucket.name(), ": new objects are ",
                                  bucket.has_storage_class() ? bucket.storage_class() : "STANDARD",
                                  " unless they name a class\n"));
}

}  // namespace

absl::Status PrintDefinedClasses(Command& command) {
  if (command.options.json) return absl::OkStatus();
  const auto report = command.Call<api::ClassReport>(api::ListClassesRequest());
  return report.ok() && report->classes_size() > 1 ? Print("\n" + ClassesText(*report))
                                                   : absl::OkStatus();
}

void AddClassVerbs(Verbs& verbs) {
  const auto flags = std::make_shared<ClassFlags>();
  const auto check = [flags](const std::set<std::string>&) { return CheckClassFlags(*flags); };
  verbs.Add("class", "Put storage classes on different disks");
  verbs
      .Add("class list", "List the storage classes with their space, and the labels of the disks",
           [](Command& command) { return CallAndPrintClasses(command, api::ListClassesRequest()); })
      .Footer("Example: ballast class list");
  verbs
      .Add(
          "class set", "Choose the disks and the protection of a storage class",
          [flags](Command& command) { return RunClassSet(command, *flags); }, check)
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
      .Add(
          "class remove", "Store the objects of a class like STANDARD again",
          [flags](Command& command) {
            api::RemoveClassRequest request;
            request.set_name(flags->Name());
            return CallAndPrintClasses(command, request);
          },
          check)
      .Positional("CLASS", &flags->name, "Its name")
      .Footer("No object is deleted. Example: ballast class remove STANDARD_IA");
}

void AddBucketClassVerb(Verbs& verbs) {
  const auto flags = std::make_shared<ClassFlags>();
  verbs
      .Add("bucket class", "Show or set the storage class of a bucket's new objects",
           [flags](Command& command) { return RunBucketClass(command, *flags); })
      .Positional("BUCKET", &flags->bucket, "Bucket name")
      .Positional("CLASS", &flags->name, "Such as STANDARD or STANDARD_IA", false)
      .Footer("Stored objects do not change. Example: ballast bucket class archive STANDARD_IA");
}

}  // namespace ballast::client

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/message_json.h"
#include "importer/apply/document.h"
#include "importer/apply/fields.h"
#include "importer/apply/provision.h"
#include "importer/apply/store.h"

// The sections of a file whose entries have the fields of admin messages. One table reads, compares, writes and
// exports them. In an entry, a secret is its text, "" if there is none, or `true` if its text is not known.

namespace ballast::apply {

struct SectionStore {
  BucketApi& buckets;
  const AdminCall& admin;
};

struct Section {
  const char* name;
  const char* kind;  // of an entry, in Report
  // The fields with values of their types. A secret is null. A list has one item, with the defaults of its fields.
  admin::Json form;
  // The stored entries. They have `has_NAME` for a secret, and may have further fields.
  absl::StatusOr<admin::Json> (*list)(const SectionStore& store);
  // `entry` has the stored values of the fields that the file omits. `stored` is null if it is new.
  absl::Status (*write)(const SectionStore& store, admin::Json entry, const admin::Json& stored);
  bool keeps_secrets = true;  // that a write omits
  size_t key_fields = 1;      // the first ones, which identify an entry

  std::string NameOf(const admin::Json& entry) const;
  // The stored entries, with the fields of the form.
  absl::StatusOr<admin::Json> Read(const SectionStore& store) const;
};

// In the order in which they are applied.
const std::vector<Section>& Sections();

// The fields of a form that `node` has. The first `required` ones must be there.
admin::Json ReadLike(const Node& node, const admin::Json& form, size_t required,
                     Problems& problems);

// The changes of a file's sections. The arguments outlive it. Failure: the store's, with the line.
class SectionPlan {
 public:
  SectionPlan(const Document& document, BucketApi& api, const AdminCall& admin, Mode mode,
              Report& report)
      : document_(document), store_{api, admin}, mode_(mode), report_(report) {}

  // Notes the changes in the report, and what cannot be done in `problems`. It changes nothing.
  absl::Status Plan(Problems& problems);
  // Buckets need the webhooks. The other sections follow the buckets and the users.
  absl::Status Run(bool webhooks);

 private:
  struct Write {
    const Section* section;
    int line;
    admin::Json entry;
    admin::Json stored;
  };

  void PlanEntry(const AtLine<SectionEntry>& wanted, const admin::Json& stored, Problems& problems);
  // At a start, a failure is only a warning.
  absl::Status FailAt(int line, const absl::Status& status);

  const Document& document_;
  const SectionStore store_;
  const Mode mode_;
  Report& report_;
  std::vector<Write> writes_;
};

// What a provisioning file says of the cluster: its disks, classes, protection and settings.

v1::admin::LabelServersRequest ReadDiskEntry(const Node& node, Problems& problems);
v1::admin::ClassDefinition ReadClassEntry(const Node& node, Problems& problems);

// The field `protection` of the file, or of this bucket.
void ReadProtection(const Fields& fields, const std::string& bucket, Document& document);
void ReadStoreSettings(const Fields& top, Document& document);
// The fields of `settings` in a file, with their values.
admin::Json DescribeSettings(const v1::Settings& settings);

// Sets the store's protection and settings, or else the protections of buckets. Otherwise as below.
absl::Status ApplyProtections(const Document& document, bool of_buckets, const AdminCall& admin,
                              Mode mode, Report& report);

// Checks and sets the labels and classes that differ, and adds them to `report`. At a start, what the store refuses
// is only a warning.
absl::Status ApplyClasses(const Document& document, const AdminCall& admin, Mode mode,
                          Report& report);

}  // namespace ballast::apply

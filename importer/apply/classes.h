// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "importer/apply/document.h"
#include "importer/apply/fields.h"
#include "importer/apply/provision.h"
#include "importer/apply/store.h"

// What a provisioning file says of the cluster: its disks, classes, protection and settings.
namespace ballast::apply {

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

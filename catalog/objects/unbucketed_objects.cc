// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/unbucketed_objects.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/buckets.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {

absl::StatusOr<client::ListResult> ListUnbucketed(client::Client& client,
                                                  client::ListOptions list) {
  if (list.prefix.starts_with(kRecoveryFilesPrefix))
    return client::Versions(client, list.cancel).List(list);
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets,
                   Buckets(client, list.cancel).ListNames());
  const auto is_elsewhere = [&buckets](const v1::ObjectInfo& object) {
    return IsReservedKey(object.key()) ||
           absl::c_binary_search(buckets, std::string(BucketOfKey(object.key())));
  };
  while (true) {
    ASSIGN_OR_RETURN(client::ListResult page, client::Versions(client, list.cancel).List(list));
    if (page.objects.empty()) return page;
    const std::string last = page.objects.back().key();
    std::erase_if(page.objects, is_elsewhere);
    if (!page.objects.empty() || !page.more) return page;
    // The rest of that bucket need not be read.
    list.start_after = list.delimiter.empty()
                           ? std::max(last, absl::StrCat(BucketOfKey(last), "/", kLastCharacter))
                           : last;
  }
}

absl::StatusOr<bool> HasUnbucketed(client::Client& client, client::Cancellation* cancel) {
  const client::ListOptions list{.delimiter = "/", .cancel = cancel};
  ASSIGN_OR_RETURN(const client::ListResult page, ListUnbucketed(client, list));
  return !page.objects.empty();
}

}  // namespace ballast::s3

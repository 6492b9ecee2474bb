// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "tests/integration/s3/same_answers/random_documents.h"

namespace ballast::harness {

// By a description. The root key is not among them, because each store has its own.
using Callers = std::map<std::string, Actor>;

// It has no objects, and settings up to the limit of its record.
inline constexpr char kLargeBucket[] = "large";
// It has object lock, a snapshot and a view, so it cannot be emptied.
inline constexpr char kLockedBucket[] = "locked";
inline constexpr char kViewBucket[] = "earlier";
// Of the webhook, the destination and the OpenID provider.
inline constexpr char kPeerName[] = "peer";

// Fills a store through its S3 and admin APIs. Call the methods in their order.
class RandomStore {
 public:
  RandomStore(TestStore& store, Rng& rng) : store_(store), rng_(rng), root_(store.Root()) {}

  void AddIdentities();
  void AddBuckets();
  // Changes ACLs, tags and users, and gives the buckets their final settings.
  void ChangeAccess();
  // The kinds of records that the other methods do not write.
  void AddOtherRecords();
  void AddLargeBucket(size_t bytes);

  const Callers& callers() const { return callers_; }

 private:
  void AddUser(const std::string& name);
  void AddBucket(const std::string& bucket);
  void AddVersion(const std::string& bucket, const std::string& key);
  void ChangeBucket(const std::string& bucket);

  TestStore& store_;
  Rng& rng_;
  const Actor root_;
  Callers callers_;
};

}  // namespace ballast::harness

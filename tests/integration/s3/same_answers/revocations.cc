// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/revocations.h"

#include <stdexcept>

#include "absl/strings/str_cat.h"

namespace ballast::harness {
namespace {

class Revoker {
 public:
  explicit Revoker(TestStore& store) : store_(store) {}

  void Call(const std::string& method, const Json& request) {
    try {
      store_.Admin(method, request);
      absl::StrAppend(&done, method, " ", request.dump().substr(0, 100), "\n");
    } catch (const std::runtime_error& refusal) {
      absl::StrAppend(&done, "refused: ", refusal.what(), "\n");
    }
  }
  void Note(const Reply& reply) { absl::StrAppend(&done, reply.request, " ", reply.code, "\n"); }

  std::string done;

 private:
  TestStore& store_;
};

}  // namespace

std::string RevokeCredentials(TestStore& store, const Callers& callers, int percent, Rng& rng) {
  Revoker revoker(store);
  for (const auto& [name, caller] : callers) {
    if (caller.key_id.empty() || static_cast<int>(rng.Below(100)) >= percent) continue;
    const bool is_user = name == caller.key_id;
    switch (rng.Below(is_user ? 5 : 3)) {
      case 0:
        revoker.Call("RemoveKey", {{"id", caller.key_id}});
        break;
      case 1:
        revoker.Call("UpdateKey", {{"id", caller.key_id}, {"disabled", true}});
        break;
      case 2:
        revoker.Call("UpdateKey",
                     {{"id", caller.key_id}, {"secret", "a-secret-that-nobody-knows"}});
        break;
      case 3:
        revoker.Call("RemoveUser", {{"name", name}});
        break;
      default:
        revoker.Call("UpdateUser", {{"name", name}, {"disabled", true}});
    }
  }
  return revoker.done;
}

std::string RevokeRights(TestStore& store, const Names& buckets, Rng& rng) {
  Revoker revoker(store);
  revoker.Call("PutNamedPolicy",
               {{"name", Pick(rng, {"first", "second"})}, {"policy", RandomPolicy(rng)}});
  revoker.Call("AttachPolicies", {{"user", Pick(rng, kUsers)}, {"detach_others", true}});
  revoker.Call("PutUserGroup", {{"name", "staff"}, {"remove_members", Names{Pick(rng, kUsers)}}});
  if (rng.OneIn(2)) revoker.Call("PutUserGroup", {{"name", "guests"}, {"disabled", true}});
  const Actor root = store.Root();
  for (const std::string& bucket : buckets) {
    const std::string path = "/" + bucket;
    if (rng.OneIn(3)) revoker.Call("AssignBucket", {{"bucket", bucket}, {"user", "ballast"}});
    if (rng.OneIn(2)) revoker.Note(root.Put(path + "?acl", "", {{"x-amz-acl", "private"}}));
    revoker.Note(rng.OneIn(2) ? root.Delete(path + "?policy")
                              : root.Put(path + "?policy", RandomPolicy(rng, bucket)));
  }
  return revoker.done;
}

}  // namespace ballast::harness

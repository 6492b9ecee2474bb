// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/answers.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "catalog/config/destinations.h"
#include "catalog/config/webhooks.h"
#include "s3/integrations/oidc/provider_store.h"
#include "tests/support/scaled.h"

namespace ballast::harness {
namespace {

constexpr size_t kShownDifferencesMax = 25;
// It may change: a copy gets the default encryption that its bucket has by then.
constexpr char kPlaintext[] = "plaintext";
constexpr absl::string_view kOfNullVersion = "of the version null: ";

// Under MinIO's rules, s3:GetObject reaches the old version "null" without the right to list. A copy or
// an undelete gives that version an id, which withdraws that access; a return to the source restores it.
bool DiffersOnlyById(absl::string_view as_null, absl::string_view with_id) {
  return absl::ConsumePrefix(&as_null, kOfNullVersion) &&
         (with_id == as_null || with_id == "AccessDenied");
}

std::string Brief(const std::string& text) {
  if (text.size() <= 100) return text;
  return absl::StrCat(text.substr(0, 40), "... (", text.size(), " bytes, ", ContentMd5(text), ")");
}

std::string Field(std::string xml, const std::string& element) {
  Reply part;
  part.body = std::move(xml);
  return part.Xml(element);
}

std::string Outcome(const Reply& reply) {
  if (reply.status >= 500) reply.Must();
  return reply.ok() ? "allowed" : reply.code;
}

std::string Document(const Reply& reply) {
  constexpr char kNamespace[] = R"( xmlns="http://s3.amazonaws.com/doc/2006-03-01/")";
  return reply.ok() ? Brief(absl::StrReplaceAll(
                          reply.body, {{R"(<?xml version="1.0"?>)", ""}, {kNamespace, ""}}))
                    : Outcome(reply);
}

std::string Listed(const Reply& reply, const std::string& element) {
  return reply.ok() ? absl::StrJoin(reply.XmlAll(element), " ") : Outcome(reply);
}

std::string Content(const Reply& reply) {
  if (!reply.ok()) return Outcome(reply);
  std::string text = ContentMd5(reply.body);
  for (const char* name : {"etag", "content-type", "cache-control", "x-amz-meta-note",
                           "x-amz-tagging-count", "x-amz-object-lock-mode",
                           "x-amz-object-lock-retain-until-date", "x-amz-object-lock-legal-hold"}) {
    absl::StrAppend(&text, ";", Brief(reply.Header(name)));
  }
  return text;
}

// Those that have an effect.
std::string Grants(const Reply& reply, bool ignores_public) {
  if (!reply.ok()) return Outcome(reply);
  const std::string owner = Field(reply.Xml("Owner"), "ID");
  std::set<std::string> grants;
  for (const std::string& grant : reply.XmlAll("Grant")) {
    const std::string group = Field(grant, "URI");
    const std::string user = Field(grant, "ID");
    if (user == owner || absl::StartsWith(user, "removed user") ||
        (ignores_public && !group.empty()))
      continue;
    grants.insert(
        absl::StrCat(user, group.substr(group.rfind('/') + 1), "=", Field(grant, "Permission")));
  }
  return absl::StrCat("owner ", owner, " ", absl::StrJoin(grants, " "));
}

// The router authorizes a request before it refuses a malformed header, which makes this a dry run.
std::string Attempt(const Actor& actor, const std::string& method, const std::string& target) {
  const Reply reply = actor.Send(method, target, "",
                                 {{method == "PUT" ? "content-md5" : "x-amz-if-match-size", "?"}});
  if (reply.ok()) throw std::runtime_error(reply.request + " was carried out");
  return reply.status == 400 ? "allowed" : Outcome(reply);
}

// Questions that bypass the caches go to root and a fixed third of the other callers, or with
// BALLAST_FULL to all.
bool IsSampled(const std::string& caller, const std::string& subject) {
  return caller == "root" ||
         std::hash<std::string>()(caller + subject) % testing::Scaled(3, 1) == 0;
}

class Survey {
 public:
  Survey(TestStore& store, Callers callers) : store_(store), callers_(std::move(callers)) {
    callers_["root"] = store.Root();
    const Reply session = callers_.at("alice").At(store).Post(
        "/", "Action=AssumeRole&Version=2011-06-15",
        {{"content-type", "application/x-www-form-urlencoded"}});
    callers_["session of alice"] = {&store, session.Xml("AccessKeyId"),
                                    session.Xml("SecretAccessKey"), session.Xml("SessionToken")};
    Note("alice", "AssumeRole", Outcome(session));
    for (auto& [name, actor] : callers_) {
      actor.store = &store;
      actor.expires_caches = false;
    }
  }

  Answers Run() && {
    for (const auto& [name, actor] : callers_) AskAboutStore(name, actor);
    for (const std::string& bucket : kBuckets) {
      ignores_public_acls_ =
          root().Get("/" + bucket + "?publicAccessBlock").Xml("IgnorePublicAcls") == "true";
      AskAboutBucket("/" + bucket);
      AskAboutObjects("/" + bucket);
      AskAboutSettings(bucket);
    }
    for (const char* setting : {"?cors", "?policy"}) {
      const std::string target = absl::StrCat("/", kLargeBucket, setting);
      Note("root", "GET " + target, Document(root().Get(target)));
    }
    for (const std::string& user : kUsers) {
      Note("root", "rate limits of " + user,
           root().Admin("GetUser", {{"name", user}}).json()["limits"].dump());
    }
    AskAboutLocalRecords();
    return std::move(answers_);
  }

 private:
  const Actor& root() const { return callers_.at("root"); }

  void Note(const std::string& caller, const std::string& question, std::string answer,
            Topic topic = Topic::kEverywhere) {
    answers_[{topic, absl::StrCat(question, " by ", caller)}] = std::move(answer);
  }

  void AskAboutStore(const std::string& name, const Actor& actor) {
    if (!IsSampled(name, "/") && name != "anonymous") return;
    const Reply listing = actor.Get("/");
    Names buckets = listing.XmlAll("Name");
    std::erase(buckets, kViewBucket);
    Note(name, "GET /", Outcome(listing) + " " + absl::StrJoin(buckets, " "));
    Note(name, "PUT /new", Attempt(actor, "PUT", "/new"));
    Note(name, "GetSettings", Outcome(actor.Admin("GetSettings")));
    Note(name, "GetKey", Outcome(actor.Admin("GetKey", {{"id", actor.key_id}})));
    for (const std::string& key : kKeys) {
      const std::string path = absl::StrCat("/", kViewBucket, "/", key);
      Note(name, "GET " + path, Content(actor.Get(path)), Topic::kLocal);
    }
  }

  void AskAboutBucket(const std::string& path) {
    for (const auto& [name, actor] : callers_) {
      Note(name, "GET " + path, Listed(actor.Get(path), "Key"));
      if (IsSampled(name, path)) {
        Note(name, "GET " + path + "?versions", Outcome(actor.Get(path + "?versions&max-keys=1")));
        Note(name, "GET " + path + "?acl", Grants(actor.Get(path + "?acl"), ignores_public_acls_));
        Note(name, "PUT " + path + "?policy", Attempt(actor, "PUT", path + "?policy"));
      }
      for (const char* key : {"/a/1", "/b/new", "/five"}) {
        Note(name, "PUT " + path + key, Attempt(actor, "PUT", path + key));
        Note(name, "DELETE " + path + key, Attempt(actor, "DELETE", path + key));
      }
    }
  }

  void AskAboutObjects(const std::string& bucket_path) {
    std::map<std::string, Names> noncurrent;  // newest first
    for (const std::string& entry : root().Get(bucket_path + "?versions").XmlAll("Version")) {
      if (Field(entry, "IsLatest") == "true") continue;
      noncurrent[Field(entry, "Key")].push_back(Field(entry, "VersionId"));
    }
    for (const std::string& key : kKeys) {
      const std::string path = absl::StrCat(bucket_path, "/", key);
      AskAboutVersion(path, path + "?", Topic::kEverywhere);
      const Topic topic = root().Head(path).ok() ? Topic::kOlderVersions : Topic::kHiddenVersions;
      int age = 0;
      for (const std::string& id : noncurrent[key]) {
        AskAboutVersion(absl::StrCat(path, "~", ++age), absl::StrCat(path, "?versionId=", id, "&"),
                        topic);
      }
    }
  }

  void AskAboutVersion(const std::string& label, const std::string& target, Topic topic) {
    const auto unless_absent = [](const std::string& answer) {
      return answer == "MethodNotAllowed" ? "NoSuchKey" : answer;  // of a delete marker
    };
    for (const auto& [name, actor] : callers_) {
      const bool depends_on_id =
          target.ends_with("versionId=null&") && (name == "carol" || name == "key with a policy");
      Note(name, "GET " + label,
           absl::StrCat(depends_on_id ? kOfNullVersion : "",
                        Content(actor.Get(target.substr(0, target.size() - 1)))),
           topic);
      if (!IsSampled(name, label)) continue;
      Note(name, "GET " + label + "?acl",
           unless_absent(Grants(actor.Get(target + "acl"), ignores_public_acls_)), topic);
    }
    const Reply head = root().Head(target.substr(0, target.size() - 1));
    Note("root", "form of " + label,
         head.Header("x-amz-server-side-encryption").empty() ? kPlaintext : "encrypted", topic);
    // Undelete may put a copy on top, and the id stays with the version below it.
    const std::string id = head.Header("x-amz-version-id");
    Note("root", "kept id of " + label, head.ok() && id.size() > 16 ? id : "none",
         topic == Topic::kEverywhere ? Topic::kOlderVersions : topic);
    Note("root", "GET " + label + "?tagging",
         unless_absent(Listed(root().Get(target + "tagging"), "Tag")), topic);
  }

  void AskAboutSettings(const std::string& bucket) {
    for (const std::string& setting : Names{
             "cors", "encryption", "lifecycle", "notification", "object-lock", "ownershipControls",
             "policy", "policyStatus", "publicAccessBlock", "tagging", "versioning", "website"}) {
      const std::string target = absl::StrCat("/", bucket, "?", setting);
      Note("root", "GET " + target, Document(root().Get(target)),
           setting == "notification" ? Topic::kLocal : Topic::kEverywhere);
    }
    Json state = root().Admin("GetBucket", {{"bucket", bucket}}).json();
    Note("root", "quota of " + bucket, state["quota_bytes"].dump());
    Note("root", "rate limits of " + bucket, state["limits"].dump());
    Note("root", "compression of " + bucket, state["compression"].dump());
    Note("root", "undo window of " + bucket, state["undo"]["window_ms"].dump());
  }

  // No method returns these secrets.
  void AskAboutLocalRecords() {
    const auto webhook = s3::Webhooks(store_.client()).Open(kPeerName);
    const auto destination = s3::Destinations(store_.client()).Unseal(kPeerName);
    const auto provider = s3::oidc::ProviderStore(store_.client()).Read(kPeerName);
    const Headers secrets = {
        {"webhook", webhook.ok() ? webhook->token : webhook.status().ToString()},
        {"destination", destination.ok() ? destination->secret : destination.status().ToString()},
        {"provider",
         provider.ok() ? provider->settings.client_secret : provider.status().ToString()}};
    for (const auto& [owner, secret] : secrets) {
      Note("the server", "secret of the " + owner, Brief(secret), Topic::kLocal);
    }
    for (const char* method : {"ListOpenIdProviders", "ListSnapshots", "ListViews", "ShowConfig"}) {
      Note("root", method, Document(root().Admin(method)), Topic::kLocal);
    }
  }

  TestStore& store_;
  Callers callers_;
  Answers answers_;
  bool ignores_public_acls_ = false;  // in the present bucket
};

}  // namespace

Answers Ask(TestStore& store, const Callers& callers) { return Survey(store, callers).Run(); }

Answers AskDecisions(TestStore& store, const Callers& callers, const Names& buckets) {
  Answers answers;
  ExpireCaches();
  for (const auto& [name, given] : callers) {
    Actor actor = given.At(store);
    actor.expires_caches = false;
    const auto note = [&, &caller = name](const std::string& question, std::string answer) {
      answers[{Topic::kEverywhere, absl::StrCat(question, " by ", caller)}] = std::move(answer);
    };
    note("GetSettings", Outcome(actor.Admin("GetSettings")));
    for (const std::string& bucket : buckets) {
      const std::string path = "/" + bucket;
      note("GET " + path, Outcome(actor.Get(path + "?max-keys=1")));
      note("PUT " + path + "/b/new", Attempt(actor, "PUT", path + "/b/new"));
      for (const std::string& key : {kKeys.front(), std::string(kLateKey)}) {
        const std::string object = absl::StrCat(path, "/", key);
        note("HEAD " + object, Outcome(actor.Head(object)));
      }
    }
  }
  return answers;
}

std::string Widenings(const Answers& before, const Answers& after) {
  Names lines;
  for (const auto& [question, answer] : after) {
    if (answer == "allowed" && before.at(question) != answer)
      lines.push_back(absl::StrCat(question.second, ": ", before.at(question), " -> allowed"));
  }
  lines.resize(std::min(lines.size(), kShownDifferencesMax));
  return absl::StrJoin(lines, "\n");
}

std::string Differences(const Answers& before, const Answers& after,
                        const std::set<Topic>& ignored) {
  Answers questions = before;
  questions.insert(after.begin(), after.end());
  Names lines;
  for (const auto& [question, unused] : questions) {
    const std::string was = before.contains(question) ? before.at(question) : "(not there)";
    const std::string is = after.contains(question) ? after.at(question) : "(not there)";
    if (was == is || was == kPlaintext || ignored.contains(question.first)) continue;
    if (DiffersOnlyById(was, is) || DiffersOnlyById(is, was)) continue;
    lines.push_back(absl::StrCat(question.second, ": ", was, " -> ", is));
  }
  if (lines.empty()) return "";
  // The root key sees the causes.
  std::stable_partition(lines.begin(), lines.end(), [](const std::string& line) {
    return absl::StrContains(line, " by root");
  });
  const size_t count = lines.size();
  lines.resize(std::min(count, kShownDifferencesMax));
  return absl::StrCat(count, " of ", questions.size(), " answers differ:\n  ",
                      absl::StrJoin(lines, "\n  "));
}

}  // namespace ballast::harness

// SPDX-License-Identifier: Apache-2.0

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "admin/console/object_headers.h"
#include "admin/console/routes.h"
#include "admin/zip_writer.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/target.h"
#include "catalog/protocol/xml.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/remote_store.h"
#include "s3/error_response.h"

namespace ballast::s3::console {
namespace {

constexpr size_t kRecentArchivesMax = 256;
constexpr uint64_t kArchiveIndexBytesMax = MiB(256);  // about two million entries

using BodyOutput = absl::FunctionRef<absl::Status(absl::string_view)>;

// Receives a response that has no chunks, and passes on the body of a success.
struct BodySink final : DiscardingSink {
  explicit BodySink(BodyOutput to) : output(to) {}

  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) {
      if (piece.empty() || !std::exchange(has_head, true)) continue;
      if (response.status() != 200) {
        absl::StrAppend(&error, piece);
      } else if (status.ok()) {
        status = output(piece);
      }
    }
    return status;
  }

  const BodyOutput output;
  Response response{*this, {.http10 = true}};
  bool has_head = false;
  std::string error;    // the body of a failure
  absl::Status status;  // of `output`
};

}  // namespace

struct Archives::Archive {
  std::string id;
  std::string csrf;  // of the login
  std::string bucket;
  std::string directory;
  std::vector<std::string> keys;  // these two are relative to `directory`
  std::vector<std::string> prefixes;
  std::atomic<uint64_t> objects = 0;  // sent
  std::string state = "waiting";      // these two are guarded by Archives::mu_
  std::string error;
};

class Archives::Download {
 public:
  Download(Archives& all, Archive& archive, const Login& login, const Request& request,
           admin::ZipWriter& zip)
      : all_(all), archive_(archive), login_(login), request_(request), zip_(zip) {}

  absl::Status Run() {
    const absl::Cleanup release = [this] { all_.index_bytes_ -= zip_.index_bytes(); };
    archive_.objects = 0;
    for (const std::string& prefix : archive_.prefixes)
      RETURN_IF_ERROR(AddAll(archive_.directory + prefix));
    for (const std::string& key : archive_.keys) RETURN_IF_ERROR(Add(archive_.directory + key));
    return zip_.Finish();
  }

 private:
  absl::Status Get(const importer::StoreRequest& get, const std::string& subject, BodySink& sink) {
    // Policies can depend on these headers. Others, such as Range, would change the content.
    const HeaderField headers[] = {{"authorization", "console"},
                                   {"user-agent", request_.Get("user-agent")}};
    const std::string path = importer::TargetOf(get);
    Request inner = request_;
    inner.target = path;
    inner.headers = headers;
    all_.router_.HandleAs(login_.access_key_id, inner, sink.response);
    if (!sink.status.ok() || (sink.response.status() == 200 && sink.response.complete()))
      return sink.status;
    pugi::xml_document document;
    const bool explained = document.load_string(sink.error.c_str());
    return absl::AbortedError(absl::StrCat(
        "'", archive_.bucket, "/", subject, "' cannot be read: ",
        explained ? TextOf(document.document_element(), "Message") : "its data broke off"));
  }

  absl::Status AddAll(const std::string& prefix) {
    const importer::StoreRequest list{
        .bucket = archive_.bucket,
        .query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", prefix}}};
    importer::ListingPage page;
    do {
      std::string text;
      const auto keep = [&text](absl::string_view piece) {
        absl::StrAppend(&text, piece);
        return absl::OkStatus();
      };
      BodySink sink(keep);
      RETURN_IF_ERROR(Get(list.With("GET", page.next), prefix, sink));
      ASSIGN_OR_RETURN(
          page, importer::ParseListingPage(text, /*versions=*/false, /*merge_by_time=*/false));
      for (const importer::ListedEntry& entry : page.entries) RETURN_IF_ERROR(Add(entry.key));
    } while (!page.next.empty());
    return absl::OkStatus();
  }

  absl::Status Add(const std::string& key) {
    std::string name = key.substr(archive_.directory.size());
    const Response* response = nullptr;
    bool begun = false;
    const auto write = [&](absl::string_view data) {
      if (!std::exchange(begun, true)) {
        // A directory cannot have content, and no key has this character.
        if (name.empty() || (absl::EndsWith(name, "/") && !data.empty())) name += '\0';
        const auto modified = ParseHttpDate(response->FindHeader("Last-Modified"));
        RETURN_IF_ERROR(zip_.Begin(name, modified.value_or(absl::UnixEpoch())));
      }
      return data.empty() ? absl::OkStatus() : zip_.Write(data);
    };
    BodySink sink(write);
    response = &sink.response;
    RETURN_IF_ERROR(Get({.bucket = archive_.bucket, .key = key}, key, sink));
    if (!begun && name.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(write(""));
    const uint64_t before = zip_.index_bytes();
    zip_.End();
    ++archive_.objects;
    if ((all_.index_bytes_ += zip_.index_bytes() - before) <= kArchiveIndexBytesMax)
      return absl::OkStatus();
    return absl::AbortedError("the running downloads have too many objects; select fewer");
  }

  Archives& all_;
  Archive& archive_;
  const Login& login_;
  const Request& request_;
  admin::ZipWriter& zip_;
};

absl::Status Archives::Handle(const Login& login, const Request& request, Response& response) {
  std::shared_ptr<Archive> archive;
  if (request.method == "POST") {
    ASSIGN_OR_RETURN(const nlohmann::json body, ReadJsonObject(request));
    archive = std::make_shared<Archive>(router_.NextRequestId(), login.csrf);
    ASSIGN_OR_RETURN(archive->bucket, StringField(body, "bucket"));
    ASSIGN_OR_RETURN(archive->directory, StringField(body, "directory"));
    for (const auto& [field, names] :
         {std::pair("keys", &archive->keys), std::pair("prefixes", &archive->prefixes)}) {
      for (const nlohmann::json& name : body.value(field, nlohmann::json())) {
        if (!name.is_string()) return MakeError(kInvalidRequest, "names must be strings");
        names->push_back(name);
      }
    }
    if (archive->bucket.empty() ||
        (archive->directory.empty() && std::ranges::count(archive->keys, "") > 0)) {
      return MakeError(kInvalidRequest, "the bucket and the keys must not be empty");
    }
    absl::ReleasableMutexLock lock(&mu_);
    recent_.push_back(archive);
    if (recent_.size() > kRecentArchivesMax) recent_.pop_front();
    lock.Release();
    return SendJson({{"id", archive->id}}, response);
  }
  ASSIGN_OR_RETURN(const Query query, ParseQuery(SplitTarget(request.target).query));
  const bool asks_progress = !query.Get("progress").empty();
  nlohmann::json progress;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& one : recent_) {
      if (one->id == query.Get("id") && one->csrf == login.csrf) archive = one;
    }
    if (archive == nullptr) return absl::NotFoundError("the download has expired");
    if (!asks_progress) archive->state = "running";
    progress = {
        {"state", archive->state}, {"objects", archive->objects.load()}, {"error", archive->error}};
  }
  if (asks_progress) return SendJson(progress, response);
  const auto output = [&](absl::string_view head, absl::string_view data) {
    if (!response.begun()) {
      Response::Headers headers;
      ConfineObjectHeaders(query.Get("name"), /*for_preview=*/false, headers);
      for (const auto& [name, value] : headers) response.AddHeader(name, value);
      response.AddHeader("X-Accel-Buffering", "no");  // for nginx
      RETURN_IF_ERROR(response.BeginUnsized(200));
    }
    return response.Write({head, data});
  };
  admin::ZipWriter zip(output);
  absl::Status status = Download(*this, *archive, login, request, zip).Run();
  if (status.ok()) status = response.End();
  const absl::MutexLock lock(&mu_);
  archive->state = status.ok() ? "done" : response.failed() ? "cancelled" : "failed";
  archive->error = std::string(status.message());
  return status;
}

}  // namespace ballast::s3::console

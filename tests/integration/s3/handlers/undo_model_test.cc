// SPDX-License-Identifier: Apache-2.0
// Random histories of a bucket. A rewind must give the state of its time, and an undelete the state
// before the deletion.
#include <algorithm>
#include <thread>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "common/base/rng.h"
#include "tests/integration/s3/handlers/handler_case.h"
#include "tests/sim/seeds.h"

namespace ballast::harness {
namespace {

constexpr int kActions = 40;
constexpr char kMarker[] = "(marker)";
const Strings kKeys = {"a", "b", "dir/a", "dir/b"};

class UndoModelTest : public HandlerCase, public ::testing::WithParamInterface<uint64_t> {
 protected:
  using Objects = std::map<std::string, std::string>;
  using Histories = std::map<std::string, Strings>;  // contents and markers, oldest first

  // After everything that has happened, and before everything that follows.
  static int64_t Moment() {
    const int64_t unix_ms = absl::ToUnixMillis(absl::Now()) + 1;
    while (absl::ToUnixMillis(absl::Now()) <= unix_ms) std::this_thread::yield();
    return unix_ms;
  }

  Objects Visible() const {
    Objects objects;
    for (const auto& [key, history] : model_) {
      if (!history.empty() && history.back() != kMarker) objects[key] = history.back();
    }
    return objects;
  }

  // Oldest first.
  Strings IdsOf(const std::string& key) const {
    Strings ids = root_.Get(bucket_ + "?versions&prefix=" + key).Must().XmlAll("VersionId");
    std::ranges::reverse(ids);
    return ids;
  }

  void ExpectModel() const {
    for (const std::string& key : kKeys) {
      Strings history;
      for (const std::string& id : IdsOf(key)) {
        const Reply reply = root_.Get(absl::StrCat(bucket_, "/", key, "?versionId=", id));
        history.push_back(reply.status == 405 ? kMarker : reply.Must().body.substr(0, kNameBytes));
      }
      ASSERT_EQ(history, model_.contains(key) ? model_.at(key) : Strings()) << key;
    }
  }

  void Add(const std::string& key, const std::string& entry) {
    if (!versioned_) model_[key].clear();
    if (versioned_ || entry != kMarker) model_[key].push_back(entry);
  }

  void Put(const std::string& key) {
    const std::string name = absl::StrCat(10'000'000 + rng_.Below(90'000'000));
    Write(key, name + std::string(rng_.OneIn(4) ? 5000 : 0, '.'));
    Add(key, name);
  }

  void Delete(const std::string& key) {
    if (!Visible().contains(key)) return;
    root_.Delete(bucket_ + "/" + key).Must();
    Add(key, kMarker);
  }

  void DeleteVersion(const std::string& key, size_t index) {
    root_.Delete(absl::StrCat(bucket_, "/", key, "?versionId=", IdsOf(key).at(index))).Must();
    model_[key].erase(model_[key].begin() + static_cast<ptrdiff_t>(index));
  }

  void DeleteAll(const std::string& prefix, bool permanently) {
    for (const std::string& key : kKeys) {
      if (!absl::StartsWith(key, prefix)) continue;
      if (!permanently) Delete(key);
      while (permanently && !model_[key].empty())
        DeleteVersion(key, rng_.Below(model_[key].size()));
    }
  }

  void DeleteAndUndo(const std::string& prefix, bool permanently, bool with_bucket) {
    const Histories before = model_;
    const int64_t since = Moment();
    DeleteAll(prefix, permanently);
    if (with_bucket) root_.Delete(bucket_).Must();
    uint64_t restored = 0;
    for (const auto& [key, history] : before) {
      if (history == model_[key] || std::ranges::count(history, kMarker) == std::ssize(history))
        continue;
      model_[key] = history;
      ++restored;
    }
    const Json request = {{"target", name_ + "/" + prefix},
                          {"since_unix_ms", since},
                          {"all_versions", versioned_ && !with_bucket}};
    const Reply reply = root_.Admin("Undelete", request);
    if (restored == 0 && !with_bucket) return;
    const Json totals = reply.json().back().at("result");
    EXPECT_EQ(totals.at("restored"), restored) << reply;
    EXPECT_EQ(totals.at("failed"), 0) << reply;
    if (rng_.OneIn(2)) root_.Admin("Undelete", request);  // changes nothing
  }

  void Rewind(const std::string& prefix) {
    const auto [unix_ms, then] = moments_[rng_.Below(moments_.size())];
    const Objects now = Visible();
    uint64_t restored = 0;
    uint64_t deleted = 0;
    for (const std::string& key : kKeys) {
      const std::string wanted = then.contains(key) ? then.at(key) : kMarker;
      if (!absl::StartsWith(key, prefix) || wanted == (now.contains(key) ? now.at(key) : kMarker))
        continue;
      ++(wanted == kMarker ? deleted : restored);
      Add(key, wanted);
    }
    const Reply reply =
        root_.Admin("Rewind", {{"target", name_ + "/" + prefix}, {"to_unix_ms", unix_ms}});
    const Json totals = reply.json().back().at("result");
    EXPECT_EQ(totals.at("restored"), restored) << reply;
    EXPECT_EQ(totals.at("deleted"), deleted) << reply;
    EXPECT_EQ(totals.at("failed"), 0) << reply;
  }

  // Returns whether it has restored something.
  bool Act() {
    const std::string& key = kKeys[rng_.Below(kKeys.size())];
    const std::string prefix = rng_.OneIn(2) ? "dir/" : "";
    const uint64_t draw = rng_.Below(20);
    if (draw < 8) {
      Put(key);
    } else if (draw < 10) {
      Delete(key);
    } else if (draw < 12) {
      if (!model_[key].empty()) DeleteVersion(key, rng_.Below(model_[key].size()));
    } else if (draw < 13) {
      DeleteAll(prefix, rng_.OneIn(2));
    } else if (draw < 15) {
      DeleteAndUndo(prefix, rng_.OneIn(2), /*with_bucket=*/false);
    } else if (draw < 16) {
      DeleteAndUndo("", /*permanently=*/true, /*with_bucket=*/true);
    } else {
      Rewind(prefix);
    }
    return draw >= 13;
  }

  static constexpr size_t kNameBytes = 8;

  const std::string name_ = bucket_.substr(1);
  Rng rng_{GetParam()};
  bool versioned_ = false;
  Histories model_;
  std::vector<std::pair<int64_t, Objects>> moments_;
};

TEST_P(UndoModelTest, EachRewindAndUndeleteGivesTheStateOfTheModel) {
  const uint64_t versioned_from = rng_.Below(kActions);
  for (uint64_t action = 0; action < kActions && !HasFailure(); ++action) {
    SCOPED_TRACE(absl::StrCat("BALLAST_SIM_SEEDS=", GetParam(), ", action ", action));
    moments_.emplace_back(Moment(), Visible());
    if (action == versioned_from) {
      EnableVersioning();
      versioned_ = true;
    }
    if (Act()) ExpectModel();
  }
}

auto Seeds() {
  const auto [first, last] = testing::SimSeeds(1, testing::Scaled(4, 60));
  return ::testing::Range<uint64_t>(first, last + 1);
}

INSTANTIATE_TEST_SUITE_P(Seed, UndoModelTest, Seeds(), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace ballast::harness

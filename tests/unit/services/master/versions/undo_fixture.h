// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {

// Commands as a leader at feature level 9 makes them.
class UndoFixture : public VersionFixture {
 protected:
  mlog::Result Log(mlog::Command command) {
    command.set_wall_unix_ms(wall_ms);
    command.mutable_undo()->set_default_window_ms(kGraceMs);
    if (command.has_delete_object()) command.mutable_delete_object()->set_grace_ms(kGraceMs);
    return Apply(command);
  }
  uint64_t Keep(const std::string& key, const std::string& value = "abc") {
    return Log(StoreCommand(value, key)).generation();
  }
  mlog::Result Drop(const std::string& key, std::optional<uint64_t> id = {}) {
    return Log(RemoveCommand(id, key));
  }
  void Pass(uint64_t ms) {
    now_ms += ms;
    wall_ms += ms;
  }
  mlog::Command Rules(mlog::Versioning versioning = mlog::VERSIONING_UNSPECIFIED) {
    mlog::Command command = RulesCommand(versioning);
    command.mutable_set_bucket_rules()->mutable_undo();
    return command;
  }
};

}  // namespace ballast::master

// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/key_findings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/health/redundancy_rules.h"
#include "common/security/crypto.h"

namespace ballast::client {
namespace {

class KeyFindingsTest : public ::testing::Test {
 protected:
  static SealedSecret Secret(const std::string& noun, const std::string& name,
                             const std::string& key, const std::string& key_id = "") {
    return {noun, name, "of " + name, security::Seal(key, "of " + name, "secret"), key_id};
  }

  const std::string old_ = std::string(security::kSealingKeyBytes, 'o');
  const std::string new_ = std::string(security::kSealingKeyBytes, 'n');
  const std::string old_id_ = security::SealingKeyId(old_);
};

TEST_F(KeyFindingsTest, NamesOnlyWhatNoKeyDecryptsUntilTheKeyIsBack) {
  const std::vector<SealedSecret> secrets = {Secret("access key", "a", old_, old_id_),
                                             Secret("access key", "b", new_),
                                             Secret("webhook", "c", old_)};
  const v1::Finding finding = AssessSealingKeys(secrets, "", {new_}).value_or(v1::Finding());
  EXPECT_EQ(finding.code(), v1::Finding::CODE_SEALING_KEY_MISSING);
  EXPECT_THAT(kAssessedCodes, ::testing::Contains(finding.code()));
  EXPECT_EQ(finding.text(),
            "a sealing key is missing: the secrets of 1 access key ('a') and 1 webhook ('c') "
            "cannot be decrypted");
  EXPECT_THAT(finding.remedy().text(),
              ::testing::HasSubstr(" security/sealing-" + old_id_ + ".key"));
  EXPECT_FALSE(AssessSealingKeys(secrets, old_id_, {new_, old_}).has_value());
}

TEST_F(KeyFindingsTest, TheKeyRingAloneIsAFinding) {
  const v1::Finding finding = AssessSealingKeys({}, old_id_, {new_}).value_or(v1::Finding());
  EXPECT_THAT(finding.text(), ::testing::HasSubstr("SSE-S3 objects"));
  EXPECT_THAT(finding.remedy().text(), ::testing::HasSubstr(old_id_));
  EXPECT_FALSE(AssessSealingKeys({}, "", {}).has_value());
}

TEST_F(KeyFindingsTest, ManySecretsAreCountedAndAnUnnamedKeyIsLookedUp) {
  const std::vector<SealedSecret> secrets(5, Secret("access key", "a", old_));
  const v1::Finding finding = AssessSealingKeys(secrets, "", {}).value_or(v1::Finding());
  EXPECT_THAT(finding.text(), ::testing::HasSubstr("5 access keys ('a', 'a', 'a', ...)"));
  EXPECT_THAT(finding.remedy().text(), ::testing::HasSubstr("ballast restore --dry-run"));
}

TEST(SecretSamplerTest, SelectsTheOldestAndTheNewestOfEachKind) {
  SecretSampler sampler;
  EXPECT_THAT(sampler.Names(), ::testing::IsEmpty());
  sampler.Add("a", "sealed", 50);
  sampler.Add("b", "sealed", 90);
  sampler.Add("c", "sealed", 10);
  sampler.Add("d", "sealed", 70);
  sampler.Add("e", "sealed with another key", 60);
  EXPECT_THAT(sampler.Names(), ::testing::ElementsAre("b", "c", "e"));
}

}  // namespace
}  // namespace ballast::client

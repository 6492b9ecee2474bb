// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "gateway/s3/model/broker_sender.h"
#include "gateway/s3/model/minio_config.h"

namespace ballast::s3::brokers {

// The sender of a notify_kafka or notify_amqp entry. It does not connect yet. Fails as SettingsOf.
absl::StatusOr<std::unique_ptr<BrokerSender>> MakeSender(const config::Settings& settings,
                                                         const std::string& entry,
                                                         const std::string& authorities);

// The entry's address without secrets; empty if the entry is invalid.
std::string AddressOf(const config::Settings& settings, const std::string& entry);

}  // namespace ballast::s3::brokers

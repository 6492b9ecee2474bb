// SPDX-License-Identifier: Apache-2.0
#include "common/types/rpc_method.h"

#include "common/base/check.h"
#include "protos/master_service.pb.h"

namespace ballast {

const google::protobuf::MethodDescriptor& FindMethod(const google::protobuf::FileDescriptor& file,
                                                     const google::protobuf::Descriptor& request) {
  // Its messages count as declared in the service's file, which imports it publicly.
  if (file.name() == "protos/master_status.proto") {
    return FindMethod(*v1::GetObjectRequest::descriptor()->file(), request);
  }
  const google::protobuf::MethodDescriptor* found = nullptr;
  for (int s = 0; s < file.service_count(); ++s) {
    for (int m = 0; m < file.service(s)->method_count(); ++m) {
      if (file.service(s)->method(m)->input_type() == &request) {
        found = file.service(s)->method(m);
      }
    }
  }
  CHECK(found != nullptr) << file.name() << " has no method that takes " << request.full_name();
  return *found;
}

}  // namespace ballast

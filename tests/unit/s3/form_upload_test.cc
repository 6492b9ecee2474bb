// SPDX-License-Identifier: Apache-2.0
#include "s3/body/form_upload.h"

#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/protocol/s3_error.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

std::string Wire(absl::string_view body,
                 absl::string_view type = "multipart/form-data; boundary=-B") {
  return absl::StrCat(Lines({"POST /b HTTP/1.1", "Host: h", absl::StrCat("Content-Type: ", type),
                             absl::StrCat("Content-Length: ", body.size()), ""}),
                      body);
}

// "FIELD=VALUE ... FILE", or the name of the error.
std::string Receive(const std::string& wire) {
  std::string first;
  for (const size_t step : {size_t{1}, size_t{5}, size_t{SIZE_MAX}}) {
    const WireRequest request(wire, step);
    const auto form = FormUpload::Open(*request);
    const auto file = form.ok() ? ReadAll(**form, 1 << 20) : form.status();
    std::string result;
    if (file.ok()) {
      for (const FormField& field : (*form)->fields()) {
        absl::StrAppend(&result, field.name, "=", field.value, " ");
      }
      result += *file;
    } else {
      result = ErrorOf(file.status()).name;
    }
    first = step == 1 ? result : first;
    EXPECT_EQ(result, first);
  }
  return first;
}

const std::string kForm =
    Lines({"---B", "Content-Disposition: form-data; name=\"Key\"", "", "user/${filename}", "---B",
           "content-disposition: form-data; name=empty", "", "", "---B",
           "Content-Disposition: form-data; name=\"file\"; filename=\"C:\\a.txt\"",
           "Content-Type: text/plain", "", "one\r\n---\r\n--", "---B",
           "Content-Disposition: form-data; name=\"submit\"", "", "go", "---B--"});

TEST(FormUploadTest, GivesFieldsBeforeTheFileAndThenTheFile) {
  EXPECT_EQ(Receive(Wire(kForm)), "key=user/a.txt empty= one\r\n---\r\n--");
  EXPECT_EQ(Receive(Wire(kForm, "Multipart/Form-Data; charset=x; Boundary=\"-B\"")),
            "key=user/a.txt empty= one\r\n---\r\n--");
}

TEST(FormUploadTest, RefusesWhatIsNoForm) {
  EXPECT_EQ(Receive(Wire(kForm, "text/plain; boundary=-B")), "MalformedPOSTRequest");
  EXPECT_EQ(Receive(Wire(kForm, "multipart/form-data")), "MalformedPOSTRequest");
  EXPECT_EQ(Receive(Wire("")), "MalformedPOSTRequest");
  EXPECT_EQ(Receive(Wire(absl::StrReplaceAll(kForm, {{"file\"", "other\""}}))),
            "MalformedPOSTRequest");
  EXPECT_EQ(Receive(Wire(absl::StrReplaceAll(kForm, {{"name=\"Key\"", "x=y"}}))),
            "MalformedPOSTRequest");
  EXPECT_EQ(Receive(Wire(kForm.substr(0, kForm.find("---\r\n--")))), "IncompleteBody");
}

TEST(FormUploadTest, FieldsAreSmallAndFilesAreNot) {
  const std::string much(100'000, 'x');
  EXPECT_EQ(Receive(Wire(absl::StrReplaceAll(kForm, {{"${filename}", much}}))), "EntityTooLarge");
  EXPECT_EQ(Receive(Wire(absl::StrReplaceAll(kForm, {{"one", much}}))),
            "key=user/a.txt empty= " + much + "\r\n---\r\n--");
}

}  // namespace
}  // namespace ballast::s3

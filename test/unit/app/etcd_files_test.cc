#include "app/etcd/etcd_files.h"

#include <doctest/doctest.h>

#include <cerrno>
#include <string>

#include "reactor/fs/file.h"
#include "test_directory.h"

namespace shoal::app::etcd_files_test {
namespace {

bool has(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }

struct Fixture {
  /// Writes `content` to the password file. Returns the password read from it, or "!" followed by the error message.
  std::string password(const std::string& content) {
    etcd.password_file = folder / "password";
    REQUIRE(reactor::replace_file(etcd.password_file, content, 0600).ok());
    const auto read = read_etcd_password(etcd);
    return read.ok() ? read.value() : "!" + read.error().message;
  }

  reactor::TestDirectory folder;
  config::Etcd etcd;
};

TEST_CASE_FIXTURE(Fixture, "a password is what stands in its file, however it was saved") {
  CHECK(password("secret") == "secret");
  CHECK(password("secret\n") == "secret");
  CHECK(password("secret\r\n") == "secret");
  CHECK(password("\xef\xbb\xbfsecret\n") == "secret");
  CHECK(password(" it's \"mine\" # all of it \n") == " it's \"mine\" # all of it ");
  CHECK(password("p\xc3\xa4ss\n") == "p\xc3\xa4ss");
}

TEST_CASE_FIXTURE(Fixture, "a file without a password is named, and never repeated") {
  const std::string empty = password("");
  CHECK(has(empty, "!etcd.password_file = " + etcd.password_file + " is empty"));
  CHECK(has(password("\n"), "is empty"));
  CHECK(has(password(std::string("s\0e\0c\0\n\0", 8)), "probably UTF-16"));
  CHECK(has(password("p\xe4ss\n"), "is not UTF-8"));
  const std::string two = password("secret\nother\n");
  CHECK(has(two, "has several lines"));
  CHECK_FALSE(has(two, "secret"));
  CHECK(has(password(std::string(5000, 'x')), "far too large"));
  etcd.password_file = folder / "nowhere";
  CHECK(has(read_etcd_password(etcd).error().message, "does not exist"));
}

TEST_CASE_FIXTURE(Fixture, "certificates are looked at only where an endpoint wants TLS") {
  etcd.ca_file = folder / "nowhere";
  etcd.endpoints = {{"etcd1", 2379, false, "http://etcd1:2379"}};
  CHECK(check_etcd_files(etcd).ok());
  etcd.endpoints.push_back({"etcd2", 2379, true, "https://etcd2:2379"});
  REQUIRE_FALSE(check_etcd_files(etcd).ok());
  const std::string said = check_etcd_files(etcd).error().message;
  CHECK(has(said, tls::is_built_in() ? "etcd.ca_file = " + etcd.ca_file + " does not exist" : "built without TLS"));
}

}  // namespace
}  // namespace shoal::app::etcd_files_test

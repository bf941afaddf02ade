#include "tls/credentials.h"

#include <doctest/doctest.h>

#include <string>

#include "pair.h"

namespace shoal::tls::credentials_test {
namespace {

std::string wrong(const Files& files) {
  const auto checked = check(files, &fill_random);
  return checked.ok() ? "" : checked.error().message;
}
bool has(const std::string& text, const std::string& words) { return text.find(words) != std::string::npos; }

TEST_CASE("keys are taken in every form that tools write") {
  struct Case {
    const char* certificate;
    const char* key;
  };
  for (const Case& one :
       {Case{"client.pem", "client.key"}, Case{"client.pem", "client-ec.key"}, Case{"client-chain.pem", "client.key"},
        Case{"client.der", "client-key.der"}, Case{"rsa.pem", "rsa.key"}, Case{"rsa.pem", "rsa-1.key"}}) {
    CAPTURE(one.key);
    CHECK(wrong(files("ca.pem", one.certificate, one.key)) == "");
  }
  CHECK(wrong(files()) == "");
}

TEST_CASE("a file as Windows saves it") {
  Files saved = files();
  std::string text = "\xef\xbb\xbf";
  for (const char c : saved.ca.content) text += c == '\n' ? std::string("\r\n") : std::string(1, c);
  saved.ca.content = text;
  CHECK(wrong(saved) == "");
}

TEST_CASE("a file that cannot be used is named, with what is wrong") {
  CHECK(has(wrong(files("ca.pem", "client.pem", "client-locked.key")),
            "etcd.key_file = client-locked.key has a passphrase"));
  CHECK(has(wrong(files("ca.pem", "client.pem", "client-ec-locked.key")), "has a passphrase"));
  CHECK(has(wrong(files("ca.pem", "client.pem", "server.key")),
            "is not the key of the first certificate in etcd.cert_file = client.pem"));
  CHECK(has(wrong(files("ca.pem", "client.key", "client.pem")),
            "etcd.cert_file = client.key holds a private key and no certificate"));
  CHECK(has(wrong(files("ca.pem", "client.pem", "client.pem")), "holds a certificate and no private key"));
  CHECK(has(wrong(files("ca.pem", "ed25519.pem", "ed25519.key")), "Ed25519 cannot"));
  Files bad = files();
  bad.ca.content = "hello\n";
  CHECK(has(wrong(bad), "etcd.ca_file = ca.pem holds no certificate"));
  bad.ca.content = pem("ca.pem").substr(0, 300);
  CHECK(has(wrong(bad), "cut off"));
  bad.ca.content = " \n";
  CHECK(has(wrong(bad), "is empty"));
}

}  // namespace
}  // namespace shoal::tls::credentials_test

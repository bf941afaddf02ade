#include "tls/credentials.h"

#include <doctest/doctest.h>

#include <string>

#include "pair.h"
#include "support/texts.h"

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
  for (const test::RefusedForm& form : test::refused_forms(files().ca.content)) {
    saved.ca.content = form.bytes;
    CHECK(test::contains(wrong(saved), form.cause));
  }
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
  CHECK(has(wrong(files("ca.pem", "client.pem", "ed25519.key")), "or is not RSA or ECDSA"));
  CHECK(has(wrong(files("ca.pem", "secp256k1.pem", "secp256k1.key")), "a curve that etcd cannot use"));
  Files bad = files();
  bad.ca.content = "hello\n";
  CHECK(has(wrong(bad), "etcd.ca_file = ca.pem holds no certificate"));
  bad.ca.content = pem("ca.pem").substr(0, 300);
  CHECK(has(wrong(bad), "cut off"));
  bad.ca.content = " \n";
  CHECK(has(wrong(bad), "is empty"));
}

TEST_CASE("a certificate that cannot be used is an error alone, and a warning among others") {
  struct Case {
    const char* file;
    const char* words;
  };
  for (const Case& one :
       {Case{"ed25519.pem", "has an Ed25519 key, which Mbed TLS cannot use; have it and its CA"},
        Case{"by-ed25519.pem", "is signed with an Ed25519 key"}, Case{"pss.pem", "has an RSA-PSS key"},
        Case{"prime239v1.pem", "has a key of an unknown kind or curve"},
        Case{"ca-unknown.pem", "has the critical extension 1.2.3.4"}}) {
    CAPTURE(one.file);
    Files bundle = files(one.file);
    CHECK(has(wrong(bundle), std::string("(number 1) that ") + one.words));
    bundle.ca.content = pem("ca.pem") + bundle.ca.content + pem("other-ca.pem");
    CHECK(wrong(bundle) == "");
    const auto said = warnings(bundle, &fill_random);
    REQUIRE(said.size() == 1);
    CHECK(has(said[0], std::string("(number 2) that ") + one.words));
  }
  CHECK(warnings(files("ca-permits.pem", "client-chain.pem", "client.key"), &fill_random).empty());
  CHECK(has(warnings(files("weak.pem"), &fill_random).at(0), "CN=Weak CA, that is too weak"));
}

TEST_CASE("the client's own certificate is never left out, and its extensions are for the server to judge") {
  Files own = files("ca.pem", "ed25519.pem", "client.key");
  own.certificate.content += pem("client.pem");
  CHECK(has(wrong(own), "etcd.cert_file = ed25519.pem has a certificate (number 1) that has an Ed25519 key"));
  own.certificate.content = pem("client.pem") + pem("ca-unknown.pem") + pem("ed25519-ca.pem");
  const auto said = warnings(own, &fill_random);
  REQUIRE(said.size() == 1);
  CHECK(has(said[0], "(number 3)"));
}

}  // namespace
}  // namespace shoal::tls::credentials_test

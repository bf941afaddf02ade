#include "certificates/certificate.h"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

#include "base/base64.h"
#include "route/route.h"
#include "support/source_path.h"
#include "support/texts.h"

namespace shoal::certificates::certificate_test {
namespace {

using test::contains;
using Names = std::vector<std::string>;

constexpr std::int64_t kDayMs = 86'400'000;

/// Returns the contents of a test certificate or key that was generated with OpenSSL.
std::string file(const std::string& name) {
  std::ostringstream text;
  text << std::ifstream(source_path("test/unit/tls/pem/" + name), std::ios::binary).rdbuf();
  REQUIRE_FALSE(text.str().empty());
  return text.str();
}

std::string element(char tag, const std::string& content) {
  return std::string{tag, '\x82', static_cast<char>(content.size() >> 8), static_cast<char>(content.size())} + content;
}

std::string sequence(const std::string& content) { return element('\x30', content); }

std::string pem_of(const std::string& der) {
  std::vector<std::uint8_t> base64(base64_size(der.size()));
  ByteWriter writer(base64);
  base64_encode(writer, as_bytes(der));
  return "-----BEGIN CERTIFICATE-----\n" + std::string(as_text(base64)) + "\n-----END CERTIFICATE-----\n";
}

/// Builds a synthetic certificate that has only the fields that shoal reads.
struct MadeUp {
  [[nodiscard]] std::string der() const {
    const auto date = [](const std::string& text) { return element(text.size() == 13 ? '\x17' : '\x18', text); };
    const std::string subject = element('\x31', sequence(element(6, "\x55\x04\x03") + element(12, "subject.example")));
    std::string names;
    for (const std::string& name : dns_names) names += element('\x82', name);
    const std::string extension = element(6, "\x55\x1d\x11") + element(1, "\xff") + element(4, sequence(names));
    return sequence(sequence(element('\xa0', element(2, "\x02")) + element(2, "\x01") + sequence("") + sequence("") +
                             sequence(date(not_before) + date(not_after)) + sequence(subject) + sequence("") +
                             element('\xa3', sequence(sequence(extension)))));
  }
  [[nodiscard]] Result<Bundle> read() const { return read_bundle({pem_of(der()), file("server.key")}); }

  Names dns_names = {"a.example.com"};
  std::string not_before = "700101000000Z";
  std::string not_after = "700401000000Z";
};

/// Returns the PEM text that shoal would send to HAProxy for these file contents, or the error message.
std::string outcome(const std::vector<std::string>& files) {
  const Result<Bundle> bundle = read_bundle(files);
  return bundle.ok() ? bundle.value().pem : bundle.error().message;
}

struct Files {
  const std::string key = file("server.key");
  const std::string leaf = file("server.pem");
  const std::string authority = file("ca.pem");
  const std::string whole = key + leaf + authority;
};

}  // namespace

TEST_CASE_FIXTURE(Files, "A certificate names its hosts, or else its subject, and has a kind of key") {
  const Certificate certificate = read_bundle({whole}).value().certificate;
  CHECK(certificate.names == Names{"etcd1.example", "*.cluster.example", "10.0.0.1", "fd00::1"});
  CHECK(certificate.not_after_ms - certificate.not_before_ms == 30'000 * kDayMs);
  CHECK_FALSE(certificate.is_rsa);
  const Certificate rsa = read_bundle({file("rsa.pem"), file("rsa-1.key")}).value().certificate;
  CHECK(rsa.names == Names{"shoal"});
  CHECK(rsa.is_rsa);
  CHECK(read_bundle({file("client.pem"), file("client-ec.key")}).ok());
}

TEST_CASE_FIXTURE(Files, "HAProxy gets the same text, however the files were put together and saved") {
  const std::string parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  std::vector<std::string> texts = test::saved_forms(leaf + authority + key);
  texts.insert(texts.end(), {whole, leaf + key + authority, parameters + whole,
                             "Bag Attributes\n    localKeyID: 01\n" + leaf + "\nissuer=CN = Test CA\n" + authority +
                                 "# The key; quit\n" + key + "Renew this in May.\n",
                             key + "\xef\xbb\xbf" + leaf + "\xef\xbb\xbf" + authority,
                             key.substr(0, key.size() - 1) + leaf.substr(0, leaf.size() - 1) + authority,
                             test::with_line_ends(whole, " ")});
  for (const std::string& text : texts) {
    CAPTURE(text);
    CHECK(outcome({text}) == whole);
  }
  for (const std::string& saved_key : test::saved_forms(key)) CHECK(outcome({leaf + authority, saved_key}) == whole);
  for (const test::RefusedForm& form : test::refused_forms(key)) {
    CHECK(test::contains(test::message_of(read_bundle({leaf + authority, form.bytes})), form.cause));
  }
}

TEST_CASE_FIXTURE(Files, "A file that is cut off inside a block is refused, also inside its chain") {
  for (std::size_t size = 0; size + 1 < whole.size(); ++size) {
    CAPTURE(size);
    const std::size_t without_chain = key.size() + leaf.size();
    if (size + 1 != without_chain && size != without_chain) REQUIRE_FALSE(read_bundle({whole.substr(0, size)}).ok());
  }
  CHECK(outcome({whole.substr(0, whole.size() - 100)}) == "is cut off or damaged; write it again");
  CHECK(outcome({key + leaf.substr(0, 200) + authority}) == "is cut off or damaged; write it again");
}

TEST_CASE_FIXTURE(Files, "What cannot be served is told with the fix") {
  CHECK(contains(outcome({""}), "is empty, or not PEM"));
  CHECK(contains(outcome({file("client.der"), key}), "convert it with `openssl x509`"));
  CHECK(contains(outcome({leaf}), "has no private key; add it"));
  CHECK(contains(outcome({key}), "has no certificate; add it"));
  CHECK(contains(outcome({leaf, file("client-locked.key")}), "passphrase; remove that with `openssl pkey`"));
  CHECK(contains(outcome({leaf, file("client-ec-locked.key")}), "passphrase"));
  CHECK(contains(outcome({authority + key}), "only certificates of authorities; add the server's own"));
  CHECK(contains(MadeUp{{"*"}}.read().error().message, "names no host"));
  CHECK(contains(outcome({key + leaf + std::string(authority.size(), '\0')}), "is cut off or damaged"));
}

TEST_CASE_FIXTURE(Files, "The server's certificate is found wherever it stands in the file") {
  CHECK(outcome({authority + leaf + key}) == whole);
  CHECK(outcome({authority + key + leaf}) == whole);
}

TEST_CASE_FIXTURE(Files, "An authority's certificate or parameters in the directory are no fault") {
  const std::string parameters = "-----BEGIN DH PARAMETERS-----\nMAYCARcCAQI=\n-----END DH PARAMETERS-----\n";
  CHECK(read_bundle({authority}).error().code == kNoServerCertificate);
  CHECK(read_bundle({parameters}).error().code == kNoServerCertificate);
  CHECK(read_bundle({leaf + authority}).error().code != kNoServerCertificate);
}

TEST_CASE("Of a certificate's names only host names are taken") {
  const Names names = {"A.Example.COM", "a.com\n/etc/other.pem", "b.com [verify none]", "!c.com", "*", "", "*.d.com"};
  CHECK(MadeUp{names}.read().value().certificate.names == Names{"a.example.com", "*.d.com"});
  // Like TLS clients, shoal ignores the subject if a certificate has DNS names, even unusable ones.
  CHECK_FALSE(MadeUp{{"*"}}.read().ok());
}

TEST_CASE("A certificate's dates are read in both forms") {
  const auto seconds = [](const char* date) {
    const Result<Bundle> bundle = MadeUp{.not_after = date}.read();
    return bundle.ok() ? bundle.value().certificate.not_after_ms / 1000 : -1;
  };
  CHECK(seconds("240229123456Z") == 1'709'210'096);
  CHECK(seconds("491231235959Z") == 2'524'607'999);
  CHECK(seconds("500101000000Z") == -631'152'000);
  CHECK(seconds("20500101000000Z") == 2'524'608'000);
  CHECK(seconds("99991231235959Z") == 253'402'300'799);
  for (const char* bad : {"230229000000Z", "241301000000Z", "2401010000Z", "24010100000xZ", ""}) {
    CHECK_MESSAGE(seconds(bad) == -1, bad);
  }
}

TEST_CASE("A certificate is renewed with a third of its life left, or half of a short life, and warned of later") {
  const Certificate usual{{}, kDayMs, 91 * kDayMs};
  CHECK(usual.renew_at_ms() == 61 * kDayMs);
  CHECK(usual.warn_at_ms() == 77 * kDayMs);
  CHECK((usual.is_valid_at(kDayMs) && !usual.is_valid_at(kDayMs - 1) && !usual.is_valid_at(91 * kDayMs)));
  const Certificate brief{{}, 0, 6 * kDayMs};
  CHECK(brief.renew_at_ms() == 3 * kDayMs);
  CHECK(brief.warn_at_ms() == 5 * kDayMs);
}

TEST_CASE_FIXTURE(Files, "Of damaged PEM or DER nothing reaches HAProxy that would end a command's payload") {
  const std::string der = MadeUp{{"a.example.com", "*.b.example.com"}}.der();
  const std::string reversed = authority + leaf + key;
  Rng rng(1);
  std::size_t taken = 0;
  for (int round = 0; round < 6000; ++round) {
    const std::string& intact = round % 4 == 0 ? whole : reversed;
    const std::string text = round % 2 == 0 ? test::damaged(rng, intact) : key + pem_of(test::damaged(rng, der));
    CAPTURE(text);
    const Result<Bundle> read = read_bundle({text});
    if (!read.ok()) continue;
    ++taken;
    const Bundle& bundle = read.value();
    REQUIRE((!contains(bundle.pem, "\n\n") && bundle.pem.find_first_of(";\r\\<") == std::string::npos));
    REQUIRE(outcome({bundle.pem}) == bundle.pem);
    REQUIRE_FALSE(bundle.certificate.names.empty());
    for (const std::string& name : bundle.certificate.names) {
      if (name.find_first_not_of("0123456789abcdef:.") == std::string::npos) continue;  // This is an IP address.
      REQUIRE((route::is_route(name) && name != route::kAnyHost && route::path_of(name).empty()));
    }
  }
  CHECK(taken > 300);
}

}  // namespace shoal::certificates::certificate_test

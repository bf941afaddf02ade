#include "certificates/certificate_directory.h"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

#include "certificates/certificate_intake.h"
#include "support/source_path.h"
#include "support/texts.h"

namespace shoal::certificates::certificate_directory_test {
namespace {

using Texts = std::map<std::string, std::string>;

constexpr std::int64_t kNowMs = 1'767'000'000'000;

std::string tagged(char tag, const std::string& content) {
  return std::string{tag, '\x82', static_cast<char>(content.size() >> 8), static_cast<char>(content.size())} + content;
}

std::string list_of(const std::string& content) { return tagged('\x30', content); }

std::string pem_text(const std::string& der, const char* label = "CERTIFICATE") {
  PemBlock block = certificate_block(der);
  block.label = label;
  std::string text;
  write_block(block, text);
  return text;
}

/// Builds a synthetic certificate. It is an authority's unless its subject has a dot.
struct Made {
  [[nodiscard]] std::string der() const {
    const auto name = [](const std::string& text) {
      return list_of(tagged('\x31', list_of(tagged(6, "\x55\x04\x03") + tagged(12, text))));
    };
    const auto extension = [](const char* oid, const std::string& value) {
      return list_of(tagged(6, oid) + tagged(4, value));
    };
    std::string all;
    if (subject.find('.') == std::string::npos || is_marked_authority)
      all += extension("\x55\x1d\x13", list_of("\x01\x01\xff"));
    if (only_signs_certificates) all += extension("\x55\x1d\x0f", tagged(3, "\x01\x06"));
    if (!id.empty()) all += extension("\x55\x1d\x0e", tagged(4, id));
    if (!issuer_id.empty()) all += extension("\x55\x1d\x23", list_of(tagged('\x80', issuer_id)));
    return list_of(list_of(tagged('\xa0', tagged(2, "\x02")) + tagged(2, "\x01") + list_of("") + name(issuer) +
                           list_of(tagged('\x17', "200101000000Z") + tagged('\x17', until + "0101000000Z")) +
                           name(subject) + list_of(list_of("") + tagged(3, subject + id)) +
                           tagged('\xa3', list_of(all))));
  }
  [[nodiscard]] std::string pem() const { return pem_text(der()); }
  [[nodiscard]] std::string key() const {
    return pem_text(list_of(tagged(2, "\x01") + tagged(4, "secret") + tagged('\xa1', tagged(3, subject + id))),
                    "EC PRIVATE KEY");
  }

  std::string subject;
  std::string issuer;
  std::string until = "40";  // These are the last digits of a year.
  std::string id{};
  std::string issuer_id{};
  bool is_marked_authority = false;
  bool only_signs_certificates = false;
};

/// Maps each file that is served to what HAProxy gets, and each file that is reported to the message.
Texts served_from(const Texts& files) {
  CertificateDirectory directory(kNowMs);
  std::set<std::string> names;
  for (const auto& [name, text] : files) {
    directory.add(name, text);
    names.insert(name);
  }
  const Texts key_files = pair_with_keys(names);
  Texts out;
  for (const auto& [name, completion] : directory.complete(key_files)) {
    if (completion.is_part) continue;
    std::vector<std::string> texts = {files.at(name)};
    if (!key_files.at(name).empty()) texts.push_back(files.at(key_files.at(name)));
    if (!completion.pem.empty()) texts.push_back(completion.pem);
    const Result<Bundle> bundle = read_bundle(texts);
    if (!bundle.ok() && bundle.error().code == kNoServerCertificate) continue;
    out[name] = bundle.ok() ? bundle.value().pem : bundle.error().message;
  }
  return out;
}

std::string openssl_file(const std::string& name) {
  return (std::ostringstream() << std::ifstream(source_path("test/unit/tls/pem/" + name)).rdbuf()).str();
}

struct Hierarchy {
  const std::string root = Made{"Root CA", "Root CA"}.pem();
  const std::string cross = Made{"Root CA", "Old Root"}.pem();
  const std::string upper = Made{"Upper CA", "Root CA"}.pem();
  const std::string lower = Made{"Lower CA", "Upper CA"}.pem();
  const std::string leaf = Made{"a.test", "Lower CA"}.pem();
  const std::string key = Made{"a.test", "Lower CA"}.key();
  const std::string whole = key + leaf + lower + upper;
};

}  // namespace

TEST_CASE_FIXTURE(Hierarchy, "A certificate gets its intermediates from any file beside it, but not the root") {
  CHECK(served_from(
            {{"a.cer", leaf}, {"a.key", key}, {"ca.cer", lower + upper}, {"fullchain.cer", leaf + lower + upper}}) ==
        Texts{{"a.cer", whole}});
  CHECK(served_from({{"cert.pem", leaf}, {"chain.pem", lower + upper}, {"privkey.pem", key}}) ==
        Texts{{"cert.pem", whole}});
  CHECK(served_from({{"a.pem", key + leaf}, {"a.ca-bundle", root + upper + lower}}) == Texts{{"a.pem", whole}});
  CHECK(served_from({{"a.pem", key + leaf}, {"1.crt", upper}, {"2.cer", Made{"Lower CA", "Upper CA"}.der()}}) ==
        Texts{{"a.pem", whole}});
}

TEST_CASE_FIXTURE(Hierarchy, "A key is found by its public half, and a certificate without one is reported") {
  CHECK(served_from({{"certificate.crt", leaf},
                     {"ca_bundle.crt", lower + upper},
                     {"private.pem", key},
                     {"full.crt", leaf + lower}}) == Texts{{"certificate.crt", whole}});
  const Texts wrong = served_from({{"a.crt", leaf}, {"other.pem", Made{"b.test", "Lower CA"}.key()}});
  CHECK(wrong.at("a.crt").starts_with("has no private key"));
  CHECK(wrong.at("other.pem").starts_with("has no certificate"));
  for (const auto& [certificate, key_file] :
       std::vector<std::pair<std::string, std::string>>{{"rsa.pem", "rsa.key"},
                                                        {"rsa.pem", "rsa-1.key"},
                                                        {"client.pem", "client-ec.key"},
                                                        {"server.pem", "server.key"}}) {
    const std::string text = openssl_file(certificate), key_text = openssl_file(key_file);
    CHECK(served_from({{"a.crt", text}, {"b.key", key_text}}) == Texts{{"a.crt", key_text + text}});
  }
}

TEST_CASE_FIXTURE(Hierarchy, "A file with its own chain is only continued, and gains no cross-signed root") {
  CHECK(served_from({{"a.pem", whole}, {"b.crt", upper + cross}}) == Texts{{"a.pem", whole}});
  CHECK(served_from({{"a.pem", whole}, {"b.crt", cross}, {"c.crt", root}}) == Texts{{"a.pem", whole}});
  CHECK(served_from({{"a.pem", whole + root}, {"b.crt", cross}}) == Texts{{"a.pem", whole + root}});
  CHECK(served_from({{"a.pem", key + leaf + lower}, {"ca.crt", upper + root}}) == Texts{{"a.pem", whole}});
  CHECK(served_from({{"a.pem", root + upper + key + lower + leaf}}) == Texts{{"a.pem", whole + root}});
}

TEST_CASE_FIXTURE(Hierarchy, "Of several issuers, the one with the right key that lasts longest is taken") {
  const std::string expired = Made{"Lower CA", "Upper CA", "21"}.pem(),
                    brief = Made{"Lower CA", "Upper CA", "30"}.pem();
  CHECK(served_from({{"a.pem", key + leaf}, {"ca", expired + lower + brief}}).at("a.pem") == key + leaf + lower);
  CHECK(served_from({{"a.pem", key + leaf}, {"ca", expired}}).at("a.pem") == key + leaf + expired);
  CHECK(served_from({{"a.pem", key + leaf}, {"ca", lower + upper + Made{"Root CA", "Old Root", "21"}.pem()}})
            .at("a.pem") == whole);
  const std::string named = key + Made{"a.test", "Lower CA", "40", "", "1"}.pem();
  const std::string first = Made{"Lower CA", "Upper CA", "30", "1"}.pem(),
                    second = Made{"Lower CA", "Upper CA", "40", "2"}.pem();
  CHECK(served_from({{"a.pem", named}, {"ca", second + first}}).at("a.pem") == named + first);
  CHECK(served_from({{"a.pem", named}, {"ca", second}}).at("a.pem") == named);
  CHECK(served_from({{"a.pem", named}, {"ca", second + lower}}).at("a.pem") == named + lower);
  const std::string back = Made{"Upper CA", "Lower CA"}.pem();
  CHECK(served_from({{"a.pem", key + leaf}, {"ca", lower + back}}).at("a.pem") == key + leaf + lower + back);
}

TEST_CASE("An authority with its key is passed over, but a self-signed server that is marked as one is served") {
  const Made spaced{"Root CA", "Root CA"}, plain{"minica", "minica"};
  const Made restricted{
      .subject = "ca.test", .issuer = "ca.test", .is_marked_authority = true, .only_signs_certificates = true};
  CHECK(served_from({{"rootCA.pem", spaced.pem()}, {"rootCA-key.pem", spaced.key()}}).empty());
  CHECK(served_from({{"ca.pem", restricted.key() + restricted.pem()}}).empty());
  CHECK(served_from({{"ca.crt", plain.pem()}, {"secret.pem", plain.key()}}).empty());
  const Made server{.subject = "a.test", .issuer = "a.test", .is_marked_authority = true};
  CHECK(served_from({{"a.crt", server.pem()}, {"private.key", server.key()}}) ==
        Texts{{"a.crt", server.key() + server.pem()}});
}

TEST_CASE_FIXTURE(Hierarchy, "An empty or cut file counts as damage, and other text does not") {
  for (const std::string& text : {std::string(), lower.substr(0, 90), std::string(500, '\0'), std::string("Notes\n")}) {
    CertificateDirectory directory(kNowMs);
    directory.add("chain", text);
    CHECK(directory.has_damaged_file() == (text != "Notes\n"));
  }
}

TEST_CASE("Ten thousand certificates each find their own key and issuer, although all issuers have one name") {
  Texts files, wanted;
  for (int i = 0; i < 10'000; ++i) {
    const std::string id = std::to_string(i);
    const Made server{id + ".test", "Some CA", "40", "", id};
    wanted[id + ".crt"] = files["key" + id] = server.key();
    wanted[id + ".crt"] += files[id + ".crt"] = server.pem();
    wanted[id + ".crt"] += files["issuer" + id] = Made{"Some CA", "Root CA", "40", id}.pem();
  }
  CHECK((served_from(files) == wanted));
}

TEST_CASE_FIXTURE(Hierarchy,
                  "However the parts are spread over files, and whatever lies beside them, the chain is whole") {
  Rng rng(1);
  for (int round = 0; round < 1000; ++round) {
    Texts files = {{"a.crt", leaf}, {rng.below(2) == 0 ? "a.key" : "private.pem", key}};
    for (const std::string& part : {root, upper, lower, lower, Made{"Lower CA", "Upper CA", "21"}.pem()}) {
      std::string& text = files["part" + std::to_string(rng.below(3)) + ".crt"];
      text.insert(rng.below(2) == 0 ? 0 : text.size(), part);
    }
    files["damaged"] = pem_text(test::damaged(rng, Made{"Other CA", "Third CA", "40", "1", "2"}.der()));
    files["damaged.key"] = test::damaged(rng, Made{"b.example", "Lower CA"}.key());
    CAPTURE(round);
    REQUIRE(served_from(files) == Texts{{"a.crt", whole}});
  }
}

}  // namespace shoal::certificates::certificate_directory_test

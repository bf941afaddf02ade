#include "certificates/acme/lego.h"

#include <doctest/doctest.h>

#include "lego_recordings.h"
#include "support/texts.h"

namespace shoal::certificates::lego_test {
namespace {

using lego_recordings::kVersions;
using lego_recordings::recorded;
using test::contains;
using Words = std::vector<std::string>;

LegoAbilities abilities_of(const std::string& version) {
  return LegoAbilities::from_help(recorded(version, "help"), recorded(version, "renew-help"));
}

struct Call {
  Call() {
    settings.email = "e";
    settings.server = "s";
  }
  [[nodiscard]] std::string line(const std::string& version, LegoTask task = LegoTask::kOrder) const {
    std::string out;
    for (const std::string& word : lego_argv(settings, abilities_of(version), {task, name, "d", "w"}))
      out += word + " ";
    return out;
  }

  config::Acme settings;
  std::string name = "h";
};

}  // namespace

TEST_CASE_FIXTURE(Call, "lego 4 gets its flags before the command, and lego 5 after it") {
  const std::string flags =
      "--accept-tos --email=e --server=s --path=d --key-type=ec256 --domains=h --http --http.webroot=w ";
  CHECK(line("4.9") == "lego " + flags + "run ");
  CHECK(line("5") == "lego --log.format=text --log.level=debug run " + flags);
}

TEST_CASE_FIXTURE(Call, "Each version of lego gets only flags that its help lists") {
  settings = {.email = "e",
              .server = "https://acme-v02.api.letsencrypt.org/directory",
              .dns = "exec",
              .dns_resolvers = {"10.0.0.2:53"},
              .dns_wait = 5s,
              .eab_kid = "kid",
              .eab_hmac = "hmac"};
  for (const std::string version : kVersions) {
    const LegoAbilities lego = abilities_of(version);
    CHECK(lego.asks_for_advice == (version != "4.9"));
    const std::string help =
        recorded(version, "help") + recorded(version, "renew-help") + recorded(version, "run-help");
    for (const LegoTask task : {LegoTask::kOrder, LegoTask::kReplace, LegoTask::kAsk}) {
      for (const char* ordered : {"*.a.com", "10.0.0.1"}) {
        for (const std::string& word : lego_argv(settings, lego, {task, ordered, "d", "w"})) {
          INFO(version, " ", word);
          CHECK((!word.starts_with("--") || contains(help, word.substr(0, word.find('=')))));
        }
      }
    }
  }
}

TEST_CASE_FIXTURE(Call, "Names use the DNS challenge if it is set, and addresses never do") {
  settings.dns = "exec";
  settings.server = "https://acme-staging-v02.api.letsencrypt.org/directory";
  CHECK((contains(line("4.35"), "--dns=exec ") && !contains(line("4.35"), "--http") &&
         !contains(line("4.35"), "--profile")));
  name = "10.0.0.1";
  CHECK((contains(line("4.35"), "--disable-cn --http ") && contains(line("5"), "--profile=shortlived")));
}

TEST_CASE_FIXTURE(Call, "A binding's secret is in lego's environment, and never on its command line") {
  settings.eab_kid = "kid";
  settings.eab_hmac = "c2VjcmV0";
  for (const std::string version : kVersions) {
    CHECK((contains(line(version), "--eab ") && !contains(line(version), settings.eab_hmac)));
    Words expected = {"LEGO_DEBUG_ACME_HTTP_CLIENT=1"};
    if (version != "4.9") expected.insert(expected.end(), {"LEGO_EAB_KID=kid", "LEGO_EAB_HMAC=c2VjcmV0"});
    CHECK(lego_variables(settings, abilities_of(version)) == expected);
  }
}

TEST_CASE("Variables count as secrets by their names") {
  const Words environment = {"PATH=/usr/bin", "CF_DNS_API_TOKEN=abcdefgh", "CF_DNS_API_TOKEN_FILE=/run/token",
                             "USE_AUTH=true"};
  CHECK(secrets_in(environment) == Words{"abcdefgh"});
}

TEST_CASE("lego's files are found and read for each version") {
  CHECK(lego_file_stem("*.a.com") == "_.a.com");
  const config::Acme settings{.email = "a@b.c", .server = "https://ca.test:8443/acme/dir?x"};
  CHECK(lego_account_dir(settings) == "accounts/ca.test_8443/a@b.c");
  for (const std::string version : kVersions) {
    CHECK(host_and_port_of(certificate_url_in(recorded(version, "certificate.json"))) == "localhost:14000");
    const std::string account = recorded(version, "account.json");
    CHECK(account_format_of(account) == (version == "5" ? AccountFormat::kVersion5 : AccountFormat::kVersion4));
    CHECK(account_format_of(account.substr(0, account.size() - 5)) == AccountFormat::kUnregistered);
  }
  CHECK(account_format_of(account_to_look_up(settings)) == AccountFormat::kUnregistered);
  CHECK(account_format_of(kStandInAccount) == AccountFormat::kUnregistered);
  CHECK(certificate_url_in(certificate_json_for("a.com")).empty());
}

}  // namespace shoal::certificates::lego_test

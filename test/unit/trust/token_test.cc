#include "trust/token.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::token_test {
namespace {

using namespace fixtures;
using test::contains;

// Users keep their tokens for years, so this text must never be changed. It was computed in Python, without shoal.
const std::string first_release =
    "shoal1_CkMJq4lnRSMBAAAQARofYXBwLmV4YW1wbGUuY29tIGV4YW1wbGUuY29tL2FwaSIDd2ViKICkp9oGMIDm_"
    "okHOgRzaG9wEiD2n51nNBb5DMdo"
    "pauNgcBiiHdTD6SxqoohcQmyN_3cyRoglo0LMXq7JI8bRvPXyo7JDzR5YETBfMnDEkXdkmeiq-"
    "AiHzEwLjAuMC4xOjc5NDYgcHJveHkuZXhhbXBsZS5j"
    "b20qBHByb2QyA3dhbmil4vg";

std::string fault_of(std::string_view text) {
  const Result<Token> token = parse_token(text);
  return token.ok() ? "" : token.error().message;
}

std::string random_word(Rng& rng, std::uint64_t size_max) {
  std::string out(1 + rng.below(size_max), ' ');
  for (char& c : out) c = static_cast<char>('a' + rng.below(std::uint64_t{26}));
  return out;
}

Token random_token(Rng& rng) {
  const Grant grant = complete({token_id_from(rng.next()), rng.one_in(2) ? Grant::Kind::kTask : Grant::Kind::kOperator,
                                rng.one_in(3) ? "" : random_word(rng, 60), rng.one_in(3) ? "" : random_word(rng, 20),
                                kToday, rng.one_in(2) ? 0 : kToday + kDay, random_word(rng, Grant::kNameSizeMax)});
  Way way{{}, std::string(rng.one_in(4) ? 0 : 32, '\0'), rng.one_in(2) ? "" : random_word(rng, 20)};
  for (char& byte : way.gossip_key) byte = static_cast<char>(rng.next());
  for (std::uint64_t seeds = rng.below(std::uint64_t{4}); seeds > 0; --seeds) way.seeds.push_back(random_word(rng, 20));
  return {credential_of(grant), way};
}

bool is_read_as(std::string_view text, const Token& expected) {
  const Result<Token> parsed = parse_token(text);
  if (!parsed.ok()) return false;
  const auto& [credential, way] = parsed.value();
  return credential.secret == expected.credential.secret &&
         announce::encoded(credential.grant) == expected.credential.grant.encoded && way.seeds == expected.way.seeds &&
         way.gossip_key == expected.way.gossip_key && way.label == expected.way.label &&
         way.profile == expected.way.profile;
}

}  // namespace

TEST_CASE("a token of the first release keeps its meaning, its secret and its gossip key") {
  const Grant grant = complete({0x0123456789ab, Grant::Kind::kTask, "app.example.com example.com/api", "web",
                                1'800'000'000, 1'900'000'000, "shop"});
  const Way way{{"10.0.0.1:7946", "proxy.example.com"}, gossip_key_of(kRoot), "prod", "wan"};
  CHECK(is_read_as(first_release, {credential_of(grant), way}));
}

TEST_CASE("a token survives a round trip, and no cut or change of one character makes another token of it") {
  constexpr std::string_view kCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_+/=. \n";
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    const Token token = random_token(rng);
    const std::string text = make_token(kRoot, token.credential.grant, token.way).value();
    CHECK(is_read_as(text, token));
    for (std::size_t at = 0; at < text.size(); ++at) {
      CAPTURE(at);
      CHECK_FALSE(parse_token(text.substr(0, at)).ok());
      CHECK_FALSE(parse_token(std::string(text).erase(at, 1)).ok());
      std::string changed = text;
      while (changed == text) changed[at] = kCharacters[rng.below(std::uint64_t{kCharacters.size()})];
      // The last character of base64 may have bits that carry no data.
      CHECK((!parse_token(changed).ok() || (at + 1 == text.size() && is_read_as(changed, token))));
    }
  }
}

TEST_CASE("a token is found in quotes, behind a variable's name, and when its line is wrapped") {
  const Token token = parse_token(first_release).value();
  for (const std::string& text :
       {" " + first_release + "\r\n", "export SHOAL_TOKEN='" + first_release + "' # for web",
        "{\"token\": \"" + first_release + "\"}", std::string(first_release).insert(80, "\r\n  ")}) {
    CAPTURE(text);
    CHECK(is_read_as(text, token));
  }
}

TEST_CASE("a token ends where a line or a word of text follows it") {
  const Token token = parse_token(first_release).value();
  const std::string wrapped = std::string(first_release).insert(80, "\n");
  const std::string twice = first_release + "\t" + first_release;
  for (const std::string& text :
       {first_release + "\nvalid until 2030-03-17\n", first_release + "  web", twice, wrapped + " web"}) {
    CAPTURE(text);
    CHECK(is_read_as(text, token));
  }
  CHECK(contains(fault_of(first_release + "web"), "cut off or changed"));
}

TEST_CASE("a token in a comment counts only if there is no other") {
  const Token token = parse_token(first_release).value();
  const std::string old = make_token(kRoot, task_grant(9, "old.com"), {}).value();
  for (const std::string comment : {"# ", "#SHOAL_TOKEN=", "  ; ", "// was ", "name=web # "}) {
    for (const char* line_break : {"\n", "\r\n", "\r"}) {
      const std::string text = std::string(comment).append(old).append(line_break).append(first_release);
      CHECK(is_read_as(text, token));
      CHECK_FALSE(has_second_token(text));
    }
  }
  CHECK(is_read_as("# " + first_release, token));
  CHECK(has_second_token(old + "\n" + first_release));
}

TEST_CASE("a token is hidden in a message, and a name that begins like one is not") {
  CHECK(without_tokens("--node=" + first_release + ", " + first_release) == "--node=shoal1_..., shoal1_...");
  CHECK_FALSE(has_token("shoal1_web shoal1_a_rather_long_name_of_a_backend"));
}

TEST_CASE("the error says what is wrong with a token, and does not quote it") {
  CHECK(contains(fault_of(""), "is not a token"));
  CHECK(contains(fault_of("Vb2HCZOYRUfN0WYeHYtZHxJxpYxkIcdHGxhh8AKBqQI="), "is not a token"));
  CHECK(contains(fault_of("shoal2_" + first_release.substr(7)), "later version"));
  CHECK(contains(fault_of("shoal1_" + std::string(100'000, 'A')), "cut off or changed"));
  CHECK(contains(fault_of(first_release.substr(0, 100)), "cut off or changed"));
  CHECK_FALSE(contains(fault_of(first_release.substr(0, 100)), first_release.substr(7, 8)));
  CHECK(contains(fault_of(make_token(kRoot, proxy_grant(), {}).value()), "a kind of token"));
}

TEST_CASE("a token's secret depends on the root secret and on the whole grant") {
  const Grant grant = task_grant(1, "a.com");
  CHECK(credential_of(grant).secret != credential_of(grant, "another root").secret);
  CHECK(credential_of(grant).secret != credential_of(task_grant(1, "a.com b.com")).secret);
  CHECK(credential_of(grant).secret != credential_of(expiring(grant, kToday)).secret);
  CHECK(gossip_key_of(kRoot) != gossip_key_of("another root"));
}

TEST_CASE("the largest token can be read, and a larger one is not made") {
  std::string routes(Grant::kBytesMax, 'r');
  while (task_grant(1, routes).encoded.empty()) routes.pop_back();
  const Grant largest = task_grant(1, routes);
  const Way way{{std::string(1024, 's')}, std::string(32, 'k'), std::string(255, 'l'), "local"};
  CHECK(is_read_as(make_token(kRoot, largest, way).value(), {credential_of(largest), way}));
  CHECK(contains(make_token(kRoot, task_grant(1, routes + "r"), {}).error().message, "shorten"));
  CHECK(contains(make_token(kRoot, largest, {{std::string(1025, 's')}}).error().message, "seeds"));
}

}  // namespace shoal::trust::token_test

#include "proxy/password_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include "base/rng.h"
#include "route/percent.h"

namespace shoal::proxy {
namespace {

// This is a hash of "secret" in the format of `htpasswd -B`.
constexpr std::string_view kSecretHash = "$2y$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a";

/// Drives a queue with a made-up clock. The password "right" is right, and a hash takes 70 ms, or 2 ms for "quick".
struct QueueStage {
  std::uint32_t ask(const std::string& list, const std::string& client, const std::string& user,
                    const std::string& password) {
    queue.ask(now, ++asked, {list, client, user, "hash of " + user, list + user + password, password});
    return asked;
  }
  void guess(const std::string& list, const std::string& client, const std::string& user) {
    ask(list, client, user, std::to_string(asked));
  }
  void step() {
    const PasswordQuestion* const next = queue.start_next(now);
    if (next == nullptr) {
      now = earlier(queue.next_deadline(), now + 1s);
      return;
    }
    const Duration took = next->list == "quick" ? 2ms : 70ms;
    spent[next->list] += took;
    now += took;
    queue.finish(now, next->password == "right" ? PasswordAnswer::kRight : PasswordAnswer::kWrong);
  }
  /// Returns how long the asker has waited for its answer.
  Duration await(std::uint32_t asker) {
    const Instant began = now;
    while (!answers.contains(asker)) step();
    return now - began;
  }

  Instant now = Instant() + 1h;
  std::uint32_t asked = 0;
  std::map<std::uint32_t, PasswordAnswer> answers;
  std::map<std::string, Duration> spent;
  PasswordQueue queue{[this](std::uint32_t asker, const PasswordQuestion& /*question*/, PasswordAnswer answer) {
    CHECK(answers.emplace(asker, answer).second);
  }};
};

TEST_CASE("passwords: a login waits for one guess at most, if its list, client or user is another") {
  // Each pair has the list, client and user of the guesses and of the login. A star is a new value each time.
  using Who = std::array<std::string, 3>;
  const std::vector<std::pair<Who, Who>> cases = {{{"a", "*", "*"}, {"b", "*", "*"}},
                                                  {{"a", "guesser", "*"}, {"a", "other", "*"}},
                                                  {{"a", "guesser", "bob"}, {"a", "guesser", "*"}},
                                                  {{"a", "*", "bob"}, {"a", "*", "*"}}};
  for (const auto& one : cases) {
    QueueStage stage;
    const auto send = [&stage](Who who, const std::string& password) {
      std::replace(who.begin(), who.end(), std::string("*"), std::to_string(stage.asked));
      return stage.ask(who[0], who[1], who[2], password);
    };
    for (int round = 0; round < 20; ++round) {
      for (int i = 0; i < 400; ++i) {
        send(one.first, std::to_string(stage.asked));
        if (i % 40 == 0) stage.step();
      }
      const std::uint32_t login = send(one.second, "right");
      CHECK(stage.await(login) <= 5 * 70ms);
      CHECK(stage.answers.at(login) == PasswordAnswer::kRight);
    }
  }
}

TEST_CASE("passwords: guesses get a quarter of the time, and two lists get equal parts of it") {
  QueueStage stage;
  const Instant began = stage.now;
  while (stage.now < began + 200s) {
    stage.guess("slow", "x", "bob");
    stage.guess("quick", "x", "bob");
    stage.step();
  }
  for (const char* const list : {"slow", "quick"}) {
    CHECK(stage.spent[list] > 23s);
    CHECK(stage.spent[list] < 27s);
  }
}

TEST_CASE("passwords: right ones earn no pause, and each is hashed once") {
  QueueStage stage;
  for (int user = 0; user < 60; ++user) stage.ask("a", "office", std::to_string(user), "right");
  CHECK(stage.await(stage.asked) == 60 * 70ms);
  CHECK(stage.await(stage.ask("a", "home", "7", "right")) == 0ms);

  const std::uint32_t first = stage.asked + 1;
  for (int i = 0; i < 100; ++i) stage.ask("a", "browser", "new", "right");
  CHECK(stage.answers.at(stage.asked) == PasswordAnswer::kAgain);
  CHECK(stage.await(first) == 70ms);
  CHECK(stage.answers.at(first + PasswordQueue::kWaitingMax - 1) == PasswordAnswer::kRight);

  // The user's password has changed since.
  stage.queue.ask(stage.now, 9999, {"a", "home", "7", "new hash", "a7right", "right"});
  CHECK(!stage.answers.contains(9999));
}

TEST_CASE("passwords: every question is answered in time, and only a right password is called right") {
  Rng rng(84);
  QueueStage stage;
  const auto word = [&rng] { return std::to_string(rng.below(4)); };
  std::map<std::uint32_t, bool> is_right;
  for (int i = 0; i < 5000; ++i) {
    const std::string password = rng.below(9) == 0 ? "right" : std::to_string(rng.below(50));
    const std::uint32_t asker = stage.ask(word(), word(), word(), password);
    is_right[asker] = password == "right";
    if (rng.below(20) == 0 && !stage.answers.contains(asker)) {
      stage.queue.withdraw(asker);
      is_right.erase(asker);
    }
    if (rng.below(3) == 0) stage.step();
  }
  for (const Instant end = stage.now + PasswordQueue::kWaitMax + 1s; stage.now < end;) stage.step();
  REQUIRE(stage.answers.size() == is_right.size());
  for (const auto& [asker, answer] : stage.answers) {
    CHECK(answer != (is_right.at(asker) ? PasswordAnswer::kWrong : PasswordAnswer::kRight));
  }
}

std::string question_line(std::string_view client, std::string_view hash, std::string_view password) {
  return "staff " + route::percent_encoded(client) + " bob " + route::percent_encoded(hash) + "  " +
         route::percent_encoded(password);
}

TEST_CASE("passwords: a question carries any password unchanged") {
  Rng rng(85);
  for (int i = 0; i < 500; ++i) {
    std::string password(rng.below(257), ' ');
    for (char& c : password) c = static_cast<char>(rng.below(256));
    const PasswordQuestion question =
        parse_password_question(question_line("::ffff:10.0.0.1", kSecretHash, password)).value_or(PasswordQuestion());
    CHECK((question.password == password && question.client == "10.0.0.1" && question.hash == kSecretHash));
  }
  CHECK(parse_password_question(question_line("2001:db8:1:2:3::4", kSecretHash, ""))
            .value_or(PasswordQuestion())
            .client == "2001:db8:1:2::");
  CHECK(!parse_password_question(question_line("", kSecretHash, "x") + " more"));
  CHECK(!parse_password_question(question_line("", kSecretHash, "x") + "%"));
  CHECK(!parse_password_question(question_line("", "$2y$31" + std::string(kSecretHash.substr(6)), "x")));
}

TEST_CASE("passwords: only the whole password matches its hash") {
  // `openssl passwd -5` made the second hash.
  for (const std::string_view hash :
       {kSecretHash, std::string_view("$5$test$WWrwa4obi8ax3SJ0b/3aylCurOaJAsIBh2K09KObHWA")}) {
    const auto matches = [hash](std::string_view password) {
      return is_right_password({"", "", "", std::string(hash), "", std::string(password)});
    };
    CHECK(matches("secret"));
    CHECK((!matches("") && !matches("secre") && !matches("secret ") && !matches(std::string_view("secret\0x", 8))));
  }
  CHECK(!is_right_password({"", "", "", "*0", "", "secret"}));
}

}  // namespace
}  // namespace shoal::proxy

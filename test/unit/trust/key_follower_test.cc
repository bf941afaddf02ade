// Tests the fetching of gossip keys between processes that have no session. test_key_changes.py has whole clusters.
#include "trust/key_follower.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::key_follower_test {
namespace {

using namespace fixtures;
using test::contains;
using Keys = std::vector<std::string>;

constexpr Instant kLater = Instant{} + 1h;

Keys key_of(char letter) { return {std::string(32, letter)}; }

Options task_options(const Grant& grant, std::string_view root = kRoot) {
  return {.credential = credential_of(grant, root)};
}

struct Process {
  Process(std::uint8_t number, Options options, const Keys& keys, std::uint32_t epoch = 0, Instant start = {},
          const std::string& label = "")
      : address(place(number)),
        guard((options.entropy[0] = number, std::move(options)), host, ledger),
        follower(start, guard, ledger, label, keys, epoch) {
    guard.set_self(start, "node-" + std::to_string(number), address);
  }

  KeyFollower::Outcome fetch_from(Process& proxy, Instant now = kLater) {
    follower.on_wrong_key(now, proxy.address);
    const std::optional<KeyFollower::Fetch> fetch = follower.poll(now);
    REQUIRE(fetch.has_value());
    last = fetch.value_or(last);
    last_answer = proxy.follower.answer(now, last.request).message;
    return follower.on_answer(now, last, last_answer);
  }

  const Endpoint address;
  RecordingHost host;
  Ledger ledger;
  Guard guard;
  KeyFollower follower;
  KeyFollower::Fetch last;
  std::string last_answer;
};

}  // namespace

TEST_CASE("A valid token gets the keys, and nobody else can read them") {
  Process proxy(1, proxy_options(), key_of('n'));
  Process task(2, task_options(task_grant(1, "a.com")), key_of('o'));
  const KeyFollower::Outcome outcome = task.fetch_from(proxy);
  CHECK((outcome.has_new_keys && outcome.should_join && task.follower.keys() == key_of('n')));
  CHECK_FALSE(contains(task.last_answer, key_of('n')[0].substr(0, 8)));
  CHECK_FALSE(open_keys(credential_of(task_grant(2, "a.com")), task.last.nonce, "", task.last_answer).has_value());
  // A replayed request must not reuse the cipher's nonce, and an old answer fits no other request.
  CHECK(proxy.follower.answer(kLater, task.last.request).message.substr(0, 13) != task.last_answer.substr(0, 13));
  CHECK_FALSE(open_keys(task.guard.options().credential, task.last.nonce + 1, "", task.last_answer).has_value());
}

TEST_CASE("A revoked, expired or foreign token gets no key") {
  Process proxy(1, proxy_options(), key_of('n'));
  proxy.ledger.put(task_grant(1, "a.com"), kToday);
  Process revoked(2, task_options(task_grant(1, "a.com")), key_of('o'));
  Process expired(3, task_options(expiring(task_grant(2, "a.com"), kToday - 1)), key_of('o'));
  Process foreign(4, task_options(task_grant(3, "a.com"), "another secret"), key_of('o'));
  Process labelled(5, task_options(task_grant(4, "a.com")), key_of('o'), 0, {}, "staging");
  for (Process* task : {&revoked, &expired, &foreign, &labelled}) CHECK_FALSE(task->fetch_from(proxy).has_new_keys);
  CHECK(contains(revoked.follower.refusal(), "is revoked"));
  CHECK(contains(expired.follower.refusal(), "has expired"));
  CHECK(foreign.last_answer.empty());
  const auto read = open_keys(revoked.guard.options().credential, revoked.last.nonce, "", revoked.last_answer);
  CHECK(read.value_or(ClusterKeys{key_of('?')}).keys.empty());
}

TEST_CASE("A proxy passes no key on before it can know the revocations") {
  Process first(1, proxy_options(), key_of('n'), 3);
  Process second(2, proxy_options(), key_of('o'), 0, kLater);
  Process task(3, task_options(task_grant(1, "a.com")), key_of('x'));
  CHECK_FALSE(task.fetch_from(second, kLater).has_new_keys);  // The proxy has just started.
  CHECK(second.fetch_from(first, kLater + 5s).has_new_keys);
  CHECK_FALSE(task.fetch_from(second, kLater + 6s).has_new_keys);
  CHECK(task.fetch_from(second, kLater + 1min).has_new_keys);
}

TEST_CASE("Of two proxies with different keys, exactly one gives way") {
  struct Case {
    std::uint32_t first_epoch, second_epoch;
    Duration second_start;
    char winner;
  };
  for (const Case& one : {Case{2, 1, 1min, 'a'}, {1, 2, 1min, 'b'}, {0, 0, 1min, 'a'}, {0, 0, 0s, '?'}}) {
    Process first(1, proxy_options(), key_of('a'), one.first_epoch);
    Process second(2, proxy_options(), key_of('b'), one.second_epoch, Instant{} + one.second_start);
    // Both requests are answered before either answer arrives.
    first.follower.on_wrong_key(kLater, second.address);
    second.follower.on_wrong_key(kLater, first.address);
    const KeyFollower::Fetch of_first = first.follower.poll(kLater).value_or(KeyFollower::Fetch{});
    const KeyFollower::Fetch of_second = second.follower.poll(kLater).value_or(KeyFollower::Fetch{});
    const std::string for_first = second.follower.answer(kLater, of_first.request).message;
    const std::string for_second = first.follower.answer(kLater, of_second.request).message;
    first.follower.on_answer(kLater, of_first, for_first);
    second.follower.on_answer(kLater, of_second, for_second);
    CHECK(first.follower.keys() == second.follower.keys());
    CHECK((one.winner == '?' || first.follower.keys() == key_of(one.winner)));
  }
}

TEST_CASE("A proxy asks back, because the other one may have the better keys") {
  Process rebuilt(1, proxy_options(), key_of('o'));
  Process other(2, proxy_options(), key_of('n'), 3);
  CHECK_FALSE(other.fetch_from(rebuilt).has_new_keys);
  CHECK(rebuilt.follower.poll(kLater).value_or(KeyFollower::Fetch{}).from == other.address);
}

TEST_CASE("A task seeks the proxies that it remembers, ever more rarely") {
  Process task(2, task_options(task_grant(1, "a.com")), key_of('o'));
  task.follower.recall({"10.0.0.1:7946", "no address"});
  int fetches = 0;
  for (Instant now{}; now < kLater; now = task.follower.next_deadline()) {
    while (task.follower.poll(now)) ++fetches;
    REQUIRE(task.follower.next_deadline() > now);
  }
  CHECK((fetches > 100 && fetches < 140));
}

TEST_CASE("The remembered keys survive an editor, and any damage makes them count as missing") {
  const Credential own = credential_of(task_grant(1, "a.com"));
  const ClusterKeys keys{key_of('n'), {"10.0.0.1:7946"}};
  const std::string text = remembered_keys_text(own, keys, {});
  CHECK_FALSE(remembered_keys_in(credential_of(task_grant(2, "a.com")), text).has_value());
  const std::string saved = "\xEF\xBB\xBF" + text.substr(0, text.size() - 1) + "\r\n";
  CHECK(remembered_keys_in(own, saved).value_or(ClusterKeys{}).proxies == keys.proxies);
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string damaged = text;
    damaged[rng.below(std::uint64_t{damaged.size()})] = static_cast<char>(rng.below(std::uint64_t{256}));
    damaged.resize(damaged.size() - rng.below(std::uint64_t{4}));
    CHECK(remembered_keys_in(own, damaged).value_or(keys).keys == keys.keys);
  }
}

TEST_CASE("A frame is complete only with its last byte") {
  const std::string frame = key_fetch_frame("message");
  for (std::size_t size = 0; size < frame.size(); ++size) CHECK_FALSE(message_in_frame(frame.substr(0, size)));
  CHECK(message_in_frame(frame + "more") == "message");
  CHECK(message_in_frame("GET /") == "");
  CHECK(message_in_frame("\xF5\xFF\xFF") == "");
}

}  // namespace shoal::trust::key_follower_test

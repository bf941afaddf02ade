// Tests that EtcdStore, the fake etcd, gives the same responses as were recorded from a real etcd.
// test/vectors/etcd/record.py describes the format of the recording.

#include "support/etcd_store.h"

#include <charconv>
#include <fstream>
#include <sstream>

#include "doctest/doctest.h"
#include "etcd/messages.h"
#include "support/hex.h"
#include "support/source_path.h"

namespace shoal::test::etcd_store_test {
namespace {

using etcd::Method;

/// Decodes hex with run-length encoding. For example, "0a(76 5000)2b" is 0x0a, then 5,000 times 0x76, then 0x2b.
std::string from_words(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t open = std::min(text.find('('), text.size());
    const auto plain = from_hex(text.substr(0, open));
    out.append(plain.begin(), plain.end());
    text.remove_prefix(open);
    if (text.empty()) break;
    std::size_t count = 0;
    std::from_chars(text.data() + 4, text.data() + text.size(), count);
    out.append(count, static_cast<char>(from_hex(text.substr(1, 2))[0]));
    text.remove_prefix(text.find(')') + 1);
  }
  return out;
}

Method method_of(std::string_view word) {
  if (word == "Range") return Method::kRange;
  if (word == "Put") return Method::kPut;
  if (word == "LeaseGrant") return Method::kLeaseGrant;
  if (word == "LeaseRevoke") return Method::kLeaseRevoke;
  if (word == "LeaseKeepAlive") return Method::kLeaseKeepAlive;
  REQUIRE(word == "Watch");
  return Method::kWatch;
}

/// Replays recorded steps against the fake etcd. step() returns the resulting responses in the recording's format.
class Replay {
 public:
  explicit Replay(const etcd::ResponseHeader& like) {
    store_.cluster_id = like.cluster_id;
    store_.member_id = like.member_id;
    store_.raft_term = like.raft_term;
    store_.fragment_bytes = 400'000 + (512 << 10);
  }

  std::string step(const std::string& line) {
    std::istringstream words(line);
    std::string mark, name;
    words >> mark >> name;
    std::map<int, std::string> out;
    const int call = mark == "*" || mark == "!" ? 0 : std::stoi(name);
    if (mark == ">") {
      std::string method;
      words >> method;
      methods_[call] = method_of(method);
      methods_[call] == Method::kWatch ? void(watches_[call] = EtcdStore::open_watch(as_bytes(rest(words))))
                                       : void(out[call] = answer(call, rest(words)));
    } else if (mark == "+") {
      out[call] = answer(call, rest(words));
    } else if (mark == "x") {
      watches_.erase(call);
    } else if (mark == "!") {
      store_.compact(std::stoi(name));
    } else {
      put(line);
    }
    for (auto& [watch, state] : watches_) {
      for (std::string message; store_.next_answer(state, message);) out[watch] += told(watch, message);
    }
    std::string all;
    for (const auto& [from, lines] : out) all += lines;
    return all;
  }

 private:
  static std::string rest(std::istringstream& words) {
    std::string text;
    std::getline(words >> std::ws, text);
    return from_words(text);
  }
  static std::string told(int call, const std::string& message) {
    return "< " + std::to_string(call) + " " + to_hex(as_bytes(message)) + "\n";
  }
  std::string answer(int call, const std::string& request) {
    const EtcdStore::Answer answer = store_.answer({}, methods_[call], as_bytes(request));
    const bool is_good = answer.code == etcd::Code::kOk;
    std::string out = is_good ? told(call, answer.message) : "";
    if (methods_[call] == Method::kLeaseKeepAlive) return out;
    return out + "= " + std::to_string(call) + " " + std::to_string(static_cast<int>(answer.code)) +
           (is_good ? "" : " " + answer.text) + "\n";
  }
  void put(const std::string& line) {  // `line` is "* KEY VALUE COUNT", which puts the key COUNT times.
    const std::size_t key = 2, value = line.find(' ', key) + 1, count = line.rfind(' ') + 1;
    for (int i = 0; i < std::stoi(line.substr(count)); ++i) {
      store_.put(from_words(line.substr(key, value - key - 1)), from_words(line.substr(value, count - value - 1)));
    }
  }

  EtcdStore store_;
  std::map<int, Method> methods_;
  std::map<int, EtcdStore::Watch> watches_;
};

std::string expanded(const std::string& line) {
  const std::size_t hex = line.find(' ', 2) + 1;
  return line[0] == '<' ? line.substr(0, hex) + to_hex(as_bytes(from_words(line.substr(hex)))) : line;
}

}  // namespace

TEST_CASE("the model answers as the real etcd did") {
  std::ifstream file(source_path("test/vectors/etcd/3.4.23.txt"));
  std::vector<std::pair<std::string, std::string>> steps;  // Each pair is a recorded action and etcd's responses.
  for (std::string line; std::getline(file, line);) {
    if (line[0] == '#') continue;
    line[0] == '<' || line[0] == '=' ? void(steps.back().second += expanded(line) + "\n")
                                     : void(steps.emplace_back(line, ""));
  }
  REQUIRE(steps.size() > 30);
  const std::string first = steps[0].second.substr(4, steps[0].second.find('\n') - 4);
  const auto bytes = from_hex(first);
  etcd::RangeResponse range;
  REQUIRE(etcd::decode(bytes, range));
  Replay replay(range.header);
  for (const auto& one : steps) {
    const std::string &step = one.first, &expected = one.second;
    CAPTURE(step.substr(0, 200));
    const std::string given = replay.step(step);
    CAPTURE(expected.substr(0, 600));
    CAPTURE(given.substr(0, 600));
    CHECK((given == expected));
  }
}

}  // namespace shoal::test::etcd_store_test

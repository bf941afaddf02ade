// Tests Survey, with which a CLI command queries all sidecars through etcd, and Responder, with which a sidecar
// replies.
#include "etcd/survey.h"

#include "share_stage.h"

namespace shoal::etcd::survey_test {
namespace {

using Outcome = Survey::Outcome;

struct Pair : ShareStage {
  Pair() { run(1s); }
  static Survey::Options set(std::uint64_t version) { return {"q", web_rule("version=v2 5%", version)}; }
  static Survey::Options look(std::string question = "q") { return {std::move(question), std::nullopt}; }
  Sidecar& a = add("a");
  Sidecar& b = add("b");
};

std::string answers(const Survey::Result& result) {
  std::string out;
  for (const Survey::Sidecar& sidecar : result.sidecars)
    out += sidecar.name + ": " + sidecar.answer.value_or("-") + ";";
  return result.outcome == Outcome::kAsked ? out : "not asked";
}

}  // namespace

TEST_CASE("a survey stores the rule, hears each sidecar, and leaves nothing else behind") {
  Pair s;
  CHECK(answers(s.ask(Pair::set(10))) == "a: q version=v2 5% @10;b: q version=v2 5% @10;");
  CHECK(web_rule_of(s.book) == "version=v2 5% @10");
  s.run(6s);
  CHECK(s.store.below(s.keys.base()).size() == 3);
  const std::int64_t revision = s.store.revision();
  s.run(1min);
  CHECK(s.store.revision() == revision);
}

TEST_CASE("a frozen sidecar's last answer does not count, and it is listed until its lease ends") {
  Pair s;
  CHECK(answers(s.ask(Pair::look())) == "a: q none;b: q none;");
  s.b.is_frozen = true;
  CHECK(answers(s.ask(Pair::look())) == "a: q none;b: -;");
  s.run(Responder::kTtl);
  CHECK(answers(s.ask(Pair::look())) == "a: q none;");
  s.a.is_leaving = true;
  s.run(100ms);
  CHECK(s.a.responder.is_gone());
  CHECK(answers(s.ask(Pair::look())).empty());
}

TEST_CASE("skipped sidecars are not waited for, and nothing is written if all are") {
  Pair s;
  s.b.is_frozen = true;
  CHECK(answers(s.ask({"q", std::nullopt, {"b"}})) == "a: q none;");
  const std::int64_t revision = s.store.revision();
  CHECK(answers(s.ask({"q", std::nullopt, {"a", "b"}})).empty());
  CHECK(s.store.revision() == revision);
}

TEST_CASE("surveys at the same time all get their answers") {
  Pair s;
  test::EtcdCalls calls(s.store);
  const auto ignore = [](const share::VersionedRule&) {};
  Survey same(s.keys, Pair::look(), calls, s.book, ignore, Rng(1), s.now);
  Survey other(s.keys, Pair::look("other"), calls, s.book, ignore, Rng(2), s.now);
  calls.run(s.now);
  CHECK(answers(s.ask(Pair::look())) == "a: q none;b: q none;");
  s.run(100ms);
  same.on_deadline(s.now);
  other.on_deadline(s.now);
  calls.run(s.now);
  CHECK(answers(same.result()) == "a: q none;b: q none;");
  CHECK(answers(other.result()) == "a: other none;b: other none;");
}

TEST_CASE("two sidecars of one name are both asked, and an answer too long for etcd is empty") {
  Pair s;
  s.add("a").padding.assign(Responder::kAnswerBytesMax, ' ');
  s.run(5s);
  const std::string found = answers(s.ask(Pair::look()));
  CHECK(found.starts_with("a: ;a-"));
  CHECK(found.ends_with(": q none;b: q none;"));
}

TEST_CASE("a newer rule in etcd stays, also one that comes between the reading and the write") {
  Pair s;
  s.calls.after_answer = [&s] {
    if (s.stored() == "none") s.store.put(s.keys.rule("web"), "version=v2 0% @11");
  };
  CHECK(s.ask(Pair::set(10)).outcome == Outcome::kAsked);
  CHECK(s.stored() == "version=v2 0% @11");
  CHECK(web_rule_of(s.book) == "version=v2 0% @11");
}

TEST_CASE("a command reads a hand-written rule, and replaces it or a bad value") {
  ShareStage s;
  s.store.put(s.keys.rule("web"), "version=v2 50");
  s.ask(Pair::look());
  CHECK(web_rule_of(s.book) == "version=v2 50% @1");
  s.ask(Pair::set(10));
  CHECK(s.stored() == "version=v2 5% @10");
  s.store.put(s.keys.rule("web"), "nonsense");
  s.ask(Pair::set(11));
  CHECK(s.stored() == "version=v2 5% @11");
}

TEST_CASE("a failure says what became of the rule") {
  Pair s;
  Outcome expected = Outcome::kUnchanged;
  SUBCASE("away") { s.calls.connect(false); }
  SUBCASE("no room") { s.calls.calls_max = 0; }
  SUBCASE("damaged") { s.calls.damage_next(); }
  SUBCASE("denied") { s.calls.refuse(Method::kTxn, Code::kPermissionDenied, "denied"); }
  SUBCASE("silent at the write") {
    s.calls.after_answer = [&s] { s.calls.freeze(true); };
    expected = Outcome::kMaybeStored;
  }
  SUBCASE("full after the write") {
    s.calls.refuse(Method::kLeaseGrant, Code::kResourceExhausted, "no space");
    expected = Outcome::kNotAsked;
  }
  SUBCASE("the write's answer is lost") {
    s.calls.cut_after(1);
    expected = Outcome::kAsked;
  }
  CHECK(s.ask(Pair::set(10)).outcome == expected);
  const bool is_stored = expected == Outcome::kNotAsked || expected == Outcome::kAsked;
  CHECK(s.stored() == (is_stored ? "version=v2 5% @10" : "none"));
  CHECK(web_rule_of(s.book) == s.stored());
  CHECK(s.calls.open() == 0);
}

}  // namespace shoal::etcd::survey_test

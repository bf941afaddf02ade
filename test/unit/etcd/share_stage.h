// ShareStage simulates sidecars and a CLI command that exchange traffic-splitting rules, such as "version=v2 5%",
// through a fake etcd, on virtual time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "doctest/doctest.h"
#include "etcd/responder.h"
#include "etcd/rule_mirror.h"
#include "etcd/survey.h"
#include "support/etcd_store.h"

namespace shoal::etcd {

inline share::VersionedRule web_rule(std::string_view text, std::uint64_t version) {
  return {FixedString<64>("web"), version, share::RuleText(text)};
}

inline std::string web_rule_of(const share::RuleBook& book) {
  return book.find("web") == nullptr ? "none" : rule_value(*book.find("web"));
}

struct ShareStage {
  static constexpr std::uint64_t kUnixMs = 1'000'000;  // The sidecars' wall clock is fixed at this time.

  struct Sidecar {
    Sidecar(ShareStage& stage, const std::string& name, Rng rng)
        : calls(stage.store),
          responder(
              stage.keys, name, calls, [this](std::string_view question) { return answer(question); }, rng.fork(),
              stage.now),
          mirror(stage.keys, calls, book,
                 {[this](const share::VersionedRule& rule) { book.merge(rule); },
                  [this](auto key, auto, auto) { bad_keys.emplace_back(key); },
                  [this](auto question, std::int64_t lease) { responder.on_request(question, lease); }},
                 rng.fork(), stage.now) {}
    [[nodiscard]] std::string answer(std::string_view question) const {
      return std::string(question) + " " + rule() + padding;
    }
    [[nodiscard]] std::string rule() const { return web_rule_of(book); }

    test::EtcdCalls calls;
    share::RuleBook book;
    Responder responder;
    RuleMirror mirror;
    std::vector<std::string> bad_keys;
    std::string padding;
    bool is_frozen = false;
    bool is_leaving = false;
    bool may_read = true;
    bool may_write = true;
  };

  Sidecar& add(const std::string& name) { return sidecars.emplace_back(*this, name, rng.fork()); }
  [[nodiscard]] std::string stored() const {
    const auto rules = store.below(keys.rule());
    return rules.contains("web") ? rules.at("web") : "none";
  }
  void begin(Survey::Options options) {
    survey = std::make_unique<Survey>(
        keys, std::move(options), calls, book, [this](const auto& rule) { book.merge(rule); }, rng.fork(), now);
  }
  const Survey::Result& finish() {
    const Instant until = now + 3s;
    while (!survey->is_done() && now < until) run(kStep);
    REQUIRE(survey->is_done());
    return survey->result();
  }
  const Survey::Result& ask(Survey::Options options) {
    begin(std::move(options));
    return finish();
  }
  /// Advances the clock by `time`. An object's on_deadline() is called only when its next_deadline() has been reached.
  void run(Duration time) {
    for (const Instant until = now + time; now < until; now += kStep) {
      store.pass(now);
      if (survey != nullptr && now >= survey->next_deadline()) survey->on_deadline(now);
      calls.run(now);
      for (Sidecar& sidecar : sidecars) step(sidecar);
    }
  }

  test::EtcdStore store;
  ShareKeys keys{"/services/backend/"};
  Instant now{};
  Rng rng{30};
  std::list<Sidecar> sidecars;
  // `calls`, `book` and `survey` belong to the simulated CLI command.
  test::EtcdCalls calls{store};
  share::RuleBook book;
  std::unique_ptr<Survey> survey;

 private:
  static constexpr Duration kStep = 20ms;

  void step(Sidecar& sidecar) const {
    if (sidecar.is_frozen) return;
    if (now >= sidecar.mirror.next_deadline()) sidecar.mirror.on_deadline(now);
    if (now >= sidecar.responder.next_deadline()) sidecar.responder.on_deadline(now);
    const auto deny = [&](Method method) { sidecar.calls.refuse(method, Code::kPermissionDenied, "denied"); };
    if (!sidecar.may_read) deny(Method::kRange);
    if (!sidecar.may_write) deny(Method::kPut);
    if (!sidecar.may_write) deny(Method::kTxn);
    sidecar.calls.run(now);
    sidecar.mirror.update(now, kUnixMs);
    sidecar.responder.update(now, sidecar.mirror.is_current() && !sidecar.is_leaving);
  }
};

}  // namespace shoal::etcd

#include "trust/message_filter.h"

#include <doctest/doctest.h>

#include "admin/sidecar_report.h"
#include "admin/tokens.h"
#include "announce/report_codec.h"
#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "support/texts.h"
#include "unit/trust/fixtures.h"
#include "wire/messages.h"

namespace shoal::trust::message_filter_test {
namespace {

using namespace fixtures;
using namespace announce;
using test::contains;
using Memory = std::array<std::uint8_t, serf::kQueryBytesMax>;
using TagList = std::vector<std::pair<std::string, std::string>>;

template <typename Message>
std::string bytes_of(const Message& message) {
  Memory memory{};
  return std::string(as_text(encode(message, memory)));
}

std::string announcement(std::string_view backend, const route::Declaration& routes = {}, std::uint16_t port = 80) {
  Memory memory{};
  return std::string(as_text(with_routes(encode(Announcement{port, backend}, memory), routes, memory)));
}

std::string tag_bytes(const TagList& tags) {
  Memory memory{};
  ByteWriter writer(memory);
  wire::encode_tags_header(writer, static_cast<std::uint32_t>(tags.size()));
  for (const auto& [name, value] : tags) wire::encode_tag(writer, name, value);
  return std::string(as_text(writer.written()));
}

struct FilteredNode {
  bool passes(const Sender& sender, std::string_view query, const std::string& bytes = "") {
    CHECK(payload.assign(as_bytes(bytes)));
    const MessageFilter::Verdict verdict = filter.on_query({}, sender, query, payload);
    answer = verdict.answer.value_or("");
    return verdict.passes;
  }
  bool response_passes(const Sender& sender, std::string_view query, const std::string& bytes) {
    CHECK(payload.assign(as_bytes(bytes)));
    return filter.on_response({}, sender, query, payload);
  }
  /// Returns what the sender of an announcement is told, or an empty string if the announcement passes.
  std::string objection(const Sender& sender, const std::string& bytes) {
    if (passes(sender, kAnnounceQuery, bytes)) return "";
    return std::string(decode_announce_answer(as_bytes(answer)).value().reason_text.view());
  }
  /// Returns a page with a forged rule, a sealed one that has a memory, and one without a seal.
  [[nodiscard]] share::RulePage mixed_rules() const {
    share::VersionedRule real{std::string_view("api"), 5, std::string_view("version=v2 5%"), share::RuleMemory{}};
    CHECK(real.seal.assign(verifier.seal_of(real)));
    share::RulePage page;
    page.rules.push_back({real.backend, 6, real.text, {}, real.seal});
    page.rules.push_back(real);
    page.rules.push_back({std::string_view("web"), 7, real.text});
    return page;
  }

  Options options = proxy_options();
  RecordingHost host;
  Ledger ledger;
  const HelloVerifier verifier{options.roots, ledger};
  MessageFilter filter{options, host, &verifier};
  MessageFilter::Payload payload;
  std::string answer;

  const Grant web = task_grant(1, "a.com b.com/api", "web");
  const Grant pipeline = operator_grant(2);
  const Sender task{"web-1", place(7), &web};
  const Sender revoked{"web-2", place(8), &web, "the token is revoked"};
  const Sender guest{"command", place(9), &web, {}, true};
  const Sender an_operator{"command", place(9), &pipeline, {}, true};
  const Sender tokenless{"old-1", place(10)};
  const Sender proxy{"proxy-2", place(2), &proxy_grant()};
};

bool has_only_the_sealed_rule(const share::RulePage& page) {
  return page.rules.size() == 1 && page.rules[0].version == 5 && !page.rules[0].memory && !page.rules[0].seal.empty();
}

}  // namespace

TEST_CASE_FIXTURE(FilteredNode, "a task announces only the backend and the routes of its token") {
  CHECK(objection(task, announcement("web")) == "");
  CHECK(objection(task, announcement("web", {"a.com B.com/api/"})) == "");
  CHECK(objection(task, announcement("web", {"a.com", {false, "match=exact"}})) == "");
  CHECK(objection(task, announcement("web", {"a.com b.com/api/admin"})) ==
        "the route b.com/api/admin is not in the token 000000000001; get a token from `shoal token --route a.com "
        "--route b.com/api/admin --backend web`");
  CHECK(contains(objection(task, announcement("web", {"a.com", {false, "redirect_from=c.com"}})), "the route c.com"));
  CHECK(contains(objection(task, announcement("web", {"c.com", {false, "auth=staff"}})), "the route c.com"));
  CHECK(contains(objection(task, announcement("api", {"a.com"})), "the backend api is not in the token"));
  CHECK(contains(objection(task, announcement("")), "the backend main is not in the token"));
  CHECK_FALSE(passes(task, kAnnounceQuery, "\xff"));
}

TEST_CASE_FIXTURE(FilteredNode, "the answer to a solicit is checked like an announcement") {
  CHECK(response_passes(task, kSolicitQuery, announcement("web", {"a.com"})));
  CHECK(response_passes(task, kSolicitQuery, announcement("", {}, 0)));
  CHECK_FALSE(response_passes(task, kSolicitQuery, announcement("api", {}, 0)));
  CHECK(response_passes(task, kSolicitQuery, announcement("", {"a.com"}, 0)));
  CHECK_FALSE(response_passes(task, kSolicitQuery, announcement("web", {"c.com"})));
  CHECK_FALSE(response_passes(revoked, kSolicitQuery, announcement("web")));
}

TEST_CASE_FIXTURE(FilteredNode, "whoever lacks a good task's token is told why it cannot announce itself") {
  CHECK(contains(objection(tokenless, announcement("_.a.com", {"*.a.com"})),
                 "output of `shoal token --route '*.a.com'`"));
  CHECK(objection(revoked, announcement("web")) == "the token is revoked");
  CHECK(contains(objection(an_operator, announcement("web")), "not a task's"));
  CHECK(contains(objection(guest, announcement("web")), "not a task's"));
  for (const Sender& sender : {tokenless, revoked, an_operator, guest}) {
    CHECK_FALSE(passes(sender, kLifelineQuery));
    CHECK_FALSE(passes(sender, kReadmitQuery));
  }
}

TEST_CASE_FIXTURE(FilteredNode, "a refused departure does not leave its task waiting for a drain") {
  const auto departure = [](std::string_view backend) { return bytes_of(Departure{80, backend}); };
  CHECK(passes(task, kDepartQuery, departure("web")));
  for (const auto& [sender, backend] : {std::pair(task, "api"), std::pair(task, ""), std::pair(tokenless, "web")}) {
    CHECK_FALSE(passes(sender, kDepartQuery, departure(backend)));
    CHECK(decode_depart_answer(as_bytes(answer)).value().drained);
  }
}

TEST_CASE_FIXTURE(FilteredNode, "only a proxy may send a proxy routes, steering or an unknown query") {
  for (const std::string_view query : {kRoutesQuery, kSteerQuery, kSolicitQuery, std::string_view("new")}) {
    CAPTURE(query);
    CHECK(passes(proxy, query));
    for (const Sender& sender : {task, an_operator, tokenless}) CHECK_FALSE(passes(sender, query));
  }
  CHECK(passes(tokenless, kServersQuery));
  CHECK(passes(an_operator, kCallQuery));
  CHECK_FALSE(passes(tokenless, kCallQuery));
}

TEST_CASE_FIXTURE(FilteredNode, "a task hands on only sealed rules, whichever message carries them") {
  CHECK(passes(task, kRulesQuery, bytes_of(mixed_rules())));
  CHECK(has_only_the_sealed_rule(decode_rule_page(payload.view()).value()));
  CHECK(response_passes(task, kRulesQuery, bytes_of(mixed_rules())));
  CHECK(has_only_the_sealed_rule(decode_rule_page(payload.view()).value()));
  CHECK_FALSE(passes(tokenless, kRulesQuery, bytes_of(mixed_rules())));

  // Protobuf merges a message that occurs twice.
  Memory memory{};
  const std::string plain = announcement("web", {"a.com"});
  share::RulePage second;
  second.rules.push_back(mixed_rules().rules[0]);
  const Bytes twice = with_rules(with_rules(as_bytes(plain), mixed_rules(), memory), second, memory);
  CHECK(passes(task, kAnnounceQuery, std::string(as_text(twice))));
  CHECK(has_only_the_sealed_rule(decode_announced_rules(payload.view()).value()));
  CHECK(as_text(without_rules(payload.view(), memory)) == plain);
}

TEST_CASE_FIXTURE(FilteredNode, "a query for shares or for a report may read, but changes nothing") {
  for (const Sender& sender : {task, an_operator, tokenless}) {
    SharesRequest request{std::string_view("api"), mixed_rules().rules[1], false, 1, 0, 1, 2};
    CHECK(passes(sender, kSharesQuery, bytes_of(request)));
    CHECK_FALSE(decode_shares_request(payload.view()).value().rule.has_value());
    CHECK(decode_shares_request(payload.view()).value().rollout_step == 0);
    request.waits = true;
    CHECK_FALSE(passes(sender, kSharesQuery, bytes_of(request)));
    CHECK(contains(answer, "needs an operator's token"));

    for (const std::string question : {"routes", "route:a.com", "remove:a.com", "maintenance:web", "findings"}) {
      CHECK(passes(sender, kSharesQuery, bytes_of(ReportRequest{question, 1})));
      CHECK(decode_report_request(payload.view()).value().question ==
            (question.starts_with("route") ? question : "refused"));
    }
  }
}

TEST_CASE_FIXTURE(FilteredNode, "a task takes only the messages of proxies") {
  options = {.credential = credential_of(web)};
  for (const std::string_view query : {kSolicitQuery, kSteerQuery, kRulesQuery, kServersQuery}) {
    CHECK(passes(proxy, query));
    for (const Sender& sender : {task, an_operator, tokenless}) CHECK_FALSE(passes(sender, query));
  }
  CHECK_FALSE(passes(tokenless, kSteerQuery));
  CHECK(decode_steering_answer(as_bytes(answer)).value().reason_text.view() == admin::kNeedsOperatorsToken);
}

TEST_CASE_FIXTURE(FilteredNode,
                  "a proxy that only reports lets everything through unchanged, and notes each refusal once") {
  options.reports_only = true;
  for (int i = 0; i < 3; ++i) CHECK(passes(tokenless, kAnnounceQuery, announcement("web")));
  CHECK(answer == "");
  CHECK(host.refusals.size() == 1);
  CHECK(filter.refusal_count() == 3);
  CHECK(passes(task, kRulesQuery, bytes_of(mixed_rules())));
  CHECK(as_text(payload.view()) == bytes_of(mixed_rules()));
}

TEST_CASE_FIXTURE(FilteredNode, "a flood of refused members does not fill the memory or the log") {
  for (std::size_t i = 0; i < 10 * options.peers_max; ++i) {
    CHECK_FALSE(passes({"old-" + std::to_string(i), place(10)}, kAnnounceQuery, announcement("web")));
  }
  CHECK(filter.refusals().size() == options.peers_max / 2);
  CHECK(host.refusals.size() == options.peers_max / 2);
}

TEST_CASE_FIXTURE(FilteredNode, "a task's tags cannot make it pass for a proxy, a stock agent or another service") {
  const auto filtered = [this](const TagList& tags) { return task_tags(as_bytes(tag_bytes(tags)), web, options); };
  const TagList honest = {{"role", "task"}, {"shoal", "3"}, {"version", "v2"}};
  CHECK(filtered(honest) == tag_bytes(honest));
  CHECK(filtered({{"role", "sidecar"}, {"role", "sidecar"}, {"shoal", ""}, {"shoal_backends", "api web (default)"}}) ==
        tag_bytes({{"role", "task"}, {"shoal", "1"}, {"shoal_backends", "web"}}));
  CHECK(filtered({{"a", "b"}, {"large", std::string(495, 'x')}}) ==
        tag_bytes({{"role", "task"}, {"shoal", "1"}, {"a", "b"}}));
  CHECK(task_tags(as_bytes("sidecar"), web, options) == tag_bytes({{"role", "task"}, {"shoal", "1"}}));
  // The tag that names a protocol version must survive when the tags are cut to their limit.
  const std::string crowded = filtered({{"large", std::string(492, 'x')}, {"shoal", "3"}});
  CHECK_FALSE(wire::tag_value(as_bytes(crowded), "shoal").empty());
}

TEST_CASE_FIXTURE(FilteredNode, "one token's refusals leave half of the table to the others") {
  const Grant greedy = task_grant(7, "", "web");
  const Grant other = task_grant(8, "", "web");
  for (int i = 0; i < 100; ++i) {
    CHECK_FALSE(objection({"greedy", place(7), &greedy}, announcement("api" + std::to_string(i))).empty());
  }
  CHECK(filter.refusals().size() == options.peers_max / 2);
  CHECK_FALSE(objection({"other", place(8), &other}, announcement("api")).empty());
  CHECK(host.refusals.back().node == "other");
  filter.forget_if([](const Refusal&) { return true; });
  CHECK_FALSE(objection({"greedy", place(7), &greedy}, announcement("api")).empty());
  CHECK(filter.refusals().size() == 1);
}

}  // namespace shoal::trust::message_filter_test

#include "task/port_review.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"

namespace port_review_test {

using namespace shoal;
using namespace shoal::task;
using Protocol = PortAnswers::Protocol;

namespace {

constexpr PortAnswers kPage{Protocol::kHttp, 200};
constexpr PortAnswers kNotFound{Protocol::kHttp, 404};
constexpr PortAnswers kAdminPage{.protocol = Protocol::kHttp, .status = 200, .has_side_title = true};
constexpr PortAnswers kExporter{.protocol = Protocol::kHttp, .status = 404, .has_metrics = true};
constexpr PortAnswers kGauges{.protocol = Protocol::kHttp, .status = 200, .has_metrics = true, .is_only_metrics = true};

struct Server {
  OpenPort port;
  PortAnswers answers;
};

Server local(std::uint16_t port, PortAnswers answers, PortHint hint = PortHint::kNone) {
  return {{.at = {IpAddress::v4(127, 0, 0, 1), port}, .hint = hint}, answers};
}

Server open(std::uint16_t port, PortAnswers answers, int pid = 0) {
  return {{.at = {IpAddress::v4(0, 0, 0, 0), port}, .pid = pid}, answers};
}

/// Shows the servers to `review`, and answers its questions. Returns the port to move to, "doubt" or "stay".
std::string look(PortReview& review, const std::vector<Server>& servers, Instant now = Instant{} + 20s) {
  PortScan scan;
  for (const Server& server : servers) scan.ports.push_back(server.port);
  review.on_scan(now, scan);
  while (const std::optional<OpenPort> asked = review.next_to_ask(now)) {
    CHECK(!review.verdict().better);
    for (const Server& server : servers) {
      if (server.port.at == asked->at) review.on_answers(now, asked->at.port, server.answers);
    }
  }
  const PortReview::Verdict verdict = review.verdict();
  return verdict.better ? std::to_string(verdict.better->at.port) : verdict.rivals.empty() ? "stay" : "doubt";
}

PortReview review_of(std::uint16_t serving, bool needs_http = true) {
  return PortReview({.serving = serving, .needs_http = needs_http, .start_ends_at = Instant{} + 60s});
}

/// The task serves on the first port.
std::string outcome(const std::vector<Server>& servers, bool needs_http = true, Instant now = Instant{} + 20s) {
  PortReview review = review_of(servers[0].port.at.port, needs_http);
  return look(review, servers, now);
}

}  // namespace

TEST_CASE("a task leaves a port that has another purpose") {
  CHECK(outcome({local(9000, kPage, PortHint::kSidePort), local(9001, kNotFound)}) == "9001");
  CHECK(outcome({open(9000, kGauges), local(9001, kPage)}) == "9001");
  CHECK(outcome({open(2222, {Protocol::kOther}), local(9001, kPage)}) == "9001");
  CHECK(outcome({open(9000, kGauges), local(9001, kPage), local(9002, kPage)}) == "doubt");
}

TEST_CASE("two signs move a task, and one sign or signs that disagree make a doubt") {
  CHECK(outcome({local(9000, kPage), open(8080, kPage)}) == "8080");
  CHECK(outcome({local(9000, kAdminPage), open(9001, kPage)}) == "9001");
  CHECK(outcome({local(9000, kPage), open(9001, kPage)}) == "doubt");
  CHECK(outcome({local(8000, kNotFound), open(9001, kPage)}) == "doubt");
  CHECK(outcome({local(9000, {Protocol::kSilent}), open(8080, kPage)}) == "doubt");
  CHECK(outcome({local(9000, {Protocol::kOther}), open(8080, kPage)}, false) == "doubt");
}

TEST_CASE("a side port that opens later takes no requests") {
  for (const PortAnswers& answers : {kGauges, kExporter, PortAnswers{Protocol::kOther}, {Protocol::kSilent}}) {
    CHECK(outcome({local(9000, kNotFound), open(8080, answers)}) == "stay");
  }
  CHECK(outcome({local(9000, kNotFound), open(8080, kAdminPage)}) == "doubt");
  CHECK(outcome({open(8080, kPage), local(9000, kPage)}) == "stay");
  CHECK(outcome({local(9000, kPage, PortHint::kInPort), open(8080, kPage)}) == "stay");
  CHECK(outcome({local(9000, kPage), local(9229, kPage, PortHint::kNoService)}) == "stay");
  CHECK(outcome({local(9000, kPage), open(8080, kPage, 77)}, true, Instant{} + 1h) == "doubt");
}

TEST_CASE("an exporter raises no doubt, even while the serving port fails or is silent") {
  for (const PortAnswers& answers : {PortAnswers{Protocol::kHttp, 500}, {Protocol::kSilent}}) {
    CHECK(outcome({local(9000, answers), open(9100, kExporter)}) == "stay");
  }
  // An API that exports metrics looks the same.
  CHECK(outcome({local(9000, kAdminPage), open(9100, kExporter)}) == "doubt");
}

TEST_CASE("a rival is early if it opens during the start, and for as long as it stays open") {
  const std::vector<Server> both = {local(9000, kPage), local(9001, kPage)};
  PortReview review = review_of(9000);
  look(review, both, Instant{} + 59s);
  look(review, both, Instant{} + 1h);
  CHECK(review.verdict().has_early_rival);
  look(review, {both[0]}, Instant{} + 2h);
  CHECK(look(review, both, Instant{} + 3h) == "doubt");
  CHECK(!review.verdict().has_early_rival);
}

TEST_CASE("a port that is still starting is asked again, but not forever") {
  PortReview review = review_of(9000);
  CHECK(look(review, {local(9000, kPage), open(8080, {Protocol::kHttp, 503})}) == "doubt");
  CHECK(look(review, {local(9000, kPage), open(8080, kPage)}, Instant{} + 30s) == "8080");
  review = review_of(9000);
  Instant now{};
  for (int i = 0; i < 20; ++i) look(review, {local(9000, kPage), open(8080, {Protocol::kSilent})}, now += 1h);
  CHECK(!review.next_to_ask(now + 1h));
}

TEST_CASE("a task follows a port that replaces the closed one, but not a port that was open beside it") {
  PortReview review = review_of(9000);
  CHECK(look(review, {local(9001, kPage)}) == "9001");
  review = review_of(9000);
  CHECK(look(review, {local(9000, kPage), local(9001, kPage)}) == "doubt");
  CHECK(look(review, {local(9001, kPage)}) == "doubt");
}

TEST_CASE("only the title of a page says what the page is for") {
  const auto is_side = [](const std::string& body) {
    return http_answers(200, "HTTP/1.1 200 OK\r\nX-Debug: 1\r\n\r\n" + body, "").has_side_title;
  };
  CHECK(is_side("Admin console"));
  CHECK(is_side(std::string(300, ' ') + "<TITLE>/debug/pprof/</TITLE>"));
  CHECK(!is_side("<title>Shop</title><a href=/admin>"));
  CHECK(!is_side(std::string(300, ' ') + "admin"));
}

TEST_CASE("a task never moves back and forth between two ports") {
  Rng rng(87);
  const std::vector<PortAnswers> kinds = {kPage,   kNotFound,          kAdminPage,         kExporter,
                                          kGauges, {Protocol::kOther}, {Protocol::kSilent}};
  const auto any = [&](std::uint16_t usual, std::uint16_t rare) {
    const std::uint16_t port = rng.below(2) == 0 ? usual : rare;
    const PortAnswers answers = kinds[rng.below(kinds.size())];
    return rng.below(2) == 0 ? open(port, answers) : local(port, answers, static_cast<PortHint>(rng.below(3)));
  };
  for (int round = 0; round < 2000; ++round) {
    const Server one = any(8080, 9000);
    const Server other = any(3000, 9001);
    const bool needs_http = rng.below(2) == 0;
    if (outcome({one, other}, needs_http) == std::to_string(other.port.at.port)) {
      CHECK(outcome({other, one}, needs_http) == "stay");
    }
  }
}

}  // namespace port_review_test

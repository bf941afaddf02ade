#include "task/port_review.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/ascii.h"

namespace shoal::task {
namespace {

using Protocol = PortAnswers::Protocol;

constexpr std::size_t kKnownPortsMax = 16;
// A server may listen long before it responds. A port that is silent or responds with 5xx is asked again after a pause
// that doubles, for about eight minutes in all.
constexpr Duration kAskAgainAfter = 2s;
constexpr std::uint32_t kTimesAskedMax = 9;
// Only the beginning of a page says what the page is. Further down, any site may have a link to its admin pages.
constexpr std::size_t kTitleBytes = 100;

bool is_usual_web_port(std::uint16_t port) {
  constexpr std::array<std::uint16_t, 7> kUsual = {80, 443, 3000, 4000, 5000, 8000, 8080};
  return std::find(kUsual.begin(), kUsual.end(), port) != kUsual.end();
}

bool has_front_page(const PortAnswers& answers) { return answers.protocol == Protocol::kHttp && answers.status < 400; }

/// An API that exports metrics and has no front page looks the same, so this is no proof.
bool resembles_exporter(const PortAnswers& answers) {
  return answers.has_metrics && (!has_front_page(answers) || answers.has_side_title);
}

/// Returns a bit for each sign that the port is meant for the service's users.
unsigned signs_of_service(const OpenPort& port, const PortAnswers& answers) {
  return (port.at.addr.unmapped().is_loopback() ? 0U : 1U) | (is_usual_web_port(port.at.port) ? 2U : 0U) |
         (has_front_page(answers) ? 4U : 0U) | (answers.has_side_title ? 0U : 8U);
}

}  // namespace

PortAnswers http_answers(int status, std::string_view root, std::string_view metrics) {
  const std::size_t headers_end = root.find("\r\n\r\n");
  std::string title = lowered(headers_end == root.npos ? std::string_view() : root.substr(headers_end + 4));
  if (const std::size_t tag = title.find("<title"); tag != title.npos) {
    title = title.substr(tag, title.find("</", tag) - tag);
  }
  title.resize(std::min(title.size(), kTitleBytes));
  constexpr std::array<std::string_view, 6> kWords = {"admin", "debug", "metrics", "exporter", "pprof", "actuator"};
  const auto is_in_title = [&title](std::string_view word) { return title.find(word) != title.npos; };
  return {.protocol = Protocol::kHttp,
          .status = status,
          .has_metrics = looks_like_metrics(metrics),
          .is_only_metrics = looks_like_metrics(root),
          .has_side_title = std::any_of(kWords.begin(), kWords.end(), is_in_title)};
}

void PortReview::on_scan(Instant since, const PortScan& scan) {
  const auto is_serving = [this](const OpenPort& port) { return port.at.port == options_.serving; };
  const bool is_serving_open = std::any_of(scan.ports.begin(), scan.ports.end(), is_serving);
  std::vector<Known> open;
  for (const OpenPort& port : scan.ports) {
    const bool is_wanted = port.is_reachable && is_candidate(port, options_.side_ports) && open.size() < kKnownPortsMax;
    if (!is_serving(port) && !is_wanted) continue;
    const auto before =
        std::find_if(known_.begin(), known_.end(), [&](const Known& one) { return one.port.at.port == port.at.port; });
    Known& known = open.emplace_back(before != known_.end() ? *before : Known{.opened_at = since});
    known.port = port;
    known.was_beside_serving = known.was_beside_serving || is_serving_open;
    // The settings have already said what such a port is for.
    if (port.hint == PortHint::kSidePort) known.ask_at = kNever;
  }
  known_ = std::move(open);
}

std::optional<OpenPort> PortReview::next_to_ask(Instant now) const {
  const auto is_contender = [this](const Known& one) { return &one != serving() && !has_other_purpose(one); };
  if (std::none_of(known_.begin(), known_.end(), is_contender)) return std::nullopt;
  const Known* next = nullptr;
  for (const Known& one : known_) {
    if (one.ask_at <= now && (next == nullptr || one.ask_at < next->ask_at)) next = &one;
  }
  return next == nullptr ? std::nullopt : std::optional(next->port);
}

void PortReview::on_answers(Instant now, std::uint16_t port, const PortAnswers& answers) {
  for (Known& known : known_) {
    if (known.port.at.port != port) continue;
    known.answers = answers;
    const bool may_change = answers.protocol == Protocol::kSilent || answers.status >= 500;
    const bool asks_again = may_change && ++known.times_asked < kTimesAskedMax;
    known.ask_at = asks_again ? now + kAskAgainAfter * (1 << (known.times_asked - 1)) : kNever;
  }
}

const PortReview::Known* PortReview::serving() const {
  for (const Known& one : known_) {
    if (one.port.at.port == options_.serving) return &one;
  }
  return nullptr;
}

bool PortReview::has_other_purpose(const Known& known) const {
  if (known.port.hint == PortHint::kInPort) return false;
  return known.port.hint == PortHint::kSidePort || known.answers.is_only_metrics ||
         (options_.needs_http && known.answers.protocol == Protocol::kOther);
}

bool PortReview::resembles_side_port(const Known& known) const {
  return has_other_purpose(known) || known.answers.has_side_title || resembles_exporter(known.answers);
}

/// Returns true if the port has been examined, and nothing speaks against sending requests there.
bool PortReview::could_serve(const Known& known) const {
  const PortAnswers& answers = known.answers;
  if (answers.protocol == Protocol::kUnasked || resembles_side_port(known) || answers.status >= 500) return false;
  return answers.protocol == Protocol::kHttp || !options_.needs_http;
}

/// Returns an empty string unless `one` is clearly better than `other`.
std::string_view PortReview::why_better(const Known& one, const Known& other) const {
  if (other.port.hint == PortHint::kInPort) return {};
  if (one.port.hint == PortHint::kInPort) return "the new port is the one in PORT";
  if (!could_serve(one)) return {};
  if (has_other_purpose(other)) return "the old port is for metrics, administration or another protocol";
  if (one.answers.protocol != Protocol::kHttp || other.answers.protocol != Protocol::kHttp) return {};
  if (one.port.pid != other.port.pid && one.opened_at >= options_.start_ends_at) return {};
  const unsigned own = signs_of_service(one.port, one.answers);
  const unsigned others = signs_of_service(other.port, other.answers);
  const unsigned lead = own & ~others;
  const bool leads_by_two = (lead & (lead - 1)) != 0;
  if (!leads_by_two || (others & ~own) != 0) return {};
  return "by its address, number and front page, the new port is the public one";
}

PortReview::Verdict PortReview::verdict() const {
  const Known* const current = serving();
  Verdict verdict{.is_serving_closed = current == nullptr};
  const auto is_unasked = [](const Known& one) { return one.times_asked == 0 && one.ask_at != kNever; };
  if (current != nullptr && current->port.hint == PortHint::kInPort) return verdict;
  for (const Known& one : known_) {
    if (&one == current) continue;
    if (current != nullptr && !why_better(*current, one).empty()) {
      verdict.worse.push_back(one.port.at.port);
      continue;
    }
    if (has_other_purpose(one) || is_unasked(one) || (current != nullptr && is_unasked(*current))) continue;
    if (one.port.hint != PortHint::kInPort && current != nullptr && !resembles_side_port(*current)) {
      const bool is_mute = options_.needs_http && one.answers.protocol != Protocol::kHttp;
      if (resembles_exporter(one.answers) || (is_mute && could_serve(*current))) continue;
    }
    verdict.has_early_rival = verdict.has_early_rival || one.opened_at < options_.start_ends_at;
    verdict.rivals.push_back(one.port.at.port);
    verdict.better = one.port;
    if (current != nullptr) {
      verdict.reason = why_better(one, *current);
    } else if (!one.was_beside_serving && could_serve(one)) {
      verdict.reason = "the worker has closed the old port, and opened the new one in its place";
    }
  }
  // A port that has not been examined yet might turn out to be another rival.
  const bool is_complete = std::none_of(known_.begin(), known_.end(), is_unasked);
  if (verdict.rivals.size() != 1 || verdict.reason.empty() || !is_complete) verdict.better.reset();
  return verdict;
}

}  // namespace shoal::task

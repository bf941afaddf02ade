#include "task/port_choice.h"

#include <algorithm>
#include <initializer_list>
#include <string>

#include "base/ascii.h"
#include "base/words.h"

namespace shoal::task {
namespace {

// After the worker opens $PORT, wait this long in case it also accepts on the listening socket that shoal passed to it.
// A server that uses both sets them up in quick succession.
constexpr Duration kSocketsHeadStart = 1s;
// A worker has "settled" (finished starting) when its set of ports has not changed for kSettledAfter, and it has used
// less than kBusyTime of CPU in that period, which is 8% of one core. A shorter period could select a metrics port that
// opens before the main port. A longer period would delay workers that choose their own port.
constexpr Duration kSettledAfter = 5s;
constexpr Duration kBusyTime = 400ms;

bool mentions_any(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::any_of(parts.begin(), parts.end(), [text](auto part) { return text.find(part) != text.npos; });
}

bool mentions_number(std::string_view word, std::string_view number) {
  while (!word.empty()) {
    const std::string_view digits = word.substr(0, word.find_first_not_of("0123456789"));
    if (digits == number) return true;
    word.remove_prefix(std::max<std::size_t>(digits.size(), 1));
  }
  return false;
}

/// Recognizes the default ports of Node's inspector (9229, and the following ports for cluster workers), Chrome's
/// debugger (9222), Erlang's epmd (4369) and Java RMI (1099).
bool is_debuggers_default(std::uint16_t port) {
  return (port >= 9229 && port <= 9239) || port == 9222 || port == 4369 || port == 1099;
}

}  // namespace

PortHint hint_about(std::uint16_t port, std::string_view words) {
  const std::string number = std::to_string(port);
  PortHint hint = is_debuggers_default(port) ? PortHint::kNoService : PortHint::kNone;
  // Holds the previous argument if it was a flag, because in `--metrics-port 9100` the flag explains the number.
  std::string_view flag;
  while (!words.empty()) {
    const std::string_view word = take_word(words, std::string_view(" \0", 2));
    if (word.starts_with("PORT=") && word.substr(5) == number) return PortHint::kInPort;
    if (mentions_number(word, number)) {
      const std::string text = lowered(std::string(word.starts_with('-') ? "" : flag).append(word));
      const bool debugs = mentions_any(text, {"--inspect", "jdwp", "jmx", "debug-port", "debug_port", "debugging"});
      const bool is_aside = mentions_any(text, {"metrics", "prometheus", "exporter", "admin", "management", "pprof"});
      hint = std::max(hint, debugs ? PortHint::kNoService : is_aside ? PortHint::kSidePort : PortHint::kNamed);
    }
    flag = word.starts_with('-') && word.find('=') == word.npos ? word : std::string_view();
  }
  return hint;
}

bool looks_like_metrics(std::string_view response) {
  return mentions_any(response, {"version=0.0.4", "openmetrics-text", "\n# TYPE ", "\n# HELP "});
}

void SidePorts::add(const PortScan& look, std::uint16_t serving) {
  for (const OpenPort& port : look.ports) {
    std::erase(ports_, port.at.port);
    if (port.at.port != serving) ports_.push_back(port.at.port);
    if (ports_.size() > kPortsMax) ports_.erase(ports_.begin());
  }
}

bool SidePorts::contains(std::uint16_t port) const {
  return std::find(ports_.begin(), ports_.end(), port) != ports_.end();
}

void SidePorts::reject(std::uint16_t port) {
  if (is_rejected(port)) return;
  if (rejected_.size() == kPortsMax) rejected_.erase(rejected_.begin());
  rejected_.push_back(port);
}

bool SidePorts::is_rejected(std::uint16_t port) const {
  return std::find(rejected_.begin(), rejected_.end(), port) != rejected_.end();
}

bool is_candidate(const OpenPort& port, const SidePorts& side_ports) {
  if (port.hint == PortHint::kInPort) return true;
  return port.hint != PortHint::kNoService && (!port.is_ephemeral || port.hint != PortHint::kNone) &&
         !side_ports.is_rejected(port.at.port);
}

PortVerdict PortChoice::on_look(Instant now, const PortScan& look) {
  note_activity(now, look);
  for (const OpenPort& port : look.ports) {
    if (port.at.port == options_.offered) return judge_offered(now, look, port);
  }
  return look.ports.empty() ? PortVerdict{} : judge_own(now, look);
}

void PortChoice::note_activity(Instant now, const PortScan& look) {
  std::vector<std::uint16_t> ports;
  for (const OpenPort& port : look.ports) ports.push_back(port.at.port);
  const bool has_changed = !std::is_permutation(ports.begin(), ports.end(), ports_.begin(), ports_.end());
  ports_ = std::move(ports);
  if (has_changed) changed_at_ = now;
  // Ignore CPU use once the worker has settled, so that the load from shoal's own probes does not restart the wait.
  const bool is_busy = now - busy_at_ < kSettledAfter && look.processor_time - processor_time_ >= kBusyTime;
  if (!has_changed && !is_busy) return;
  busy_at_ = now;
  processor_time_ = look.processor_time;
}

PortVerdict PortChoice::judge_offered(Instant now, const PortScan& look, const OpenPort& port) const {
  using Kind = PortVerdict::Kind;
  const Duration open_for = now - changed_at_;
  if (!port.is_reachable) return {open_for < kSocketsHeadStart ? Kind::kSettling : Kind::kUnreachable, port};
  if (!port.has_socket || options_.previous == PortSource::kOffered || !is_patient(now)) return {Kind::kOffered, port};
  const bool expects_socket = look.has_touched_socket || options_.previous == PortSource::kPassed;
  return {open_for < (expects_socket ? kSettledAfter : kSocketsHeadStart) ? Kind::kSettling : Kind::kOffered, port};
}

PortVerdict PortChoice::judge_own(Instant now, const PortScan& look) const {
  using Kind = PortVerdict::Kind;
  OpenPort port;
  std::size_t candidates = 0;
  for (const OpenPort& one : look.ports) {
    const bool has_served = options_.previous == PortSource::kOwn && one.at.port == options_.previous_port;
    if (has_served && one.is_reachable) return {Kind::kOwn, one};
    if (!is_candidate(one, options_.side_ports) || port.hint == PortHint::kInPort) continue;
    port = one;
    candidates = one.hint == PortHint::kInPort ? 1 : candidates + 1;
  }
  // If the previous worker used the socket or port that shoal supplied, this worker should too. Any other port is
  // probably an auxiliary port of a worker that is failing to start.
  if (options_.previous == PortSource::kPassed || options_.previous == PortSource::kOffered) candidates = 0;
  if (candidates == 1 && port.hint == PortHint::kInPort && !look.has_touched_socket) {
    // The user has set $PORT to this port, so treat it like a port that shoal supplied.
    const PortVerdict verdict = judge_offered(now, look, port);
    return {verdict.kind == Kind::kOffered ? Kind::kOwn : verdict.kind, port};
  }
  if (now - changed_at_ < kSettledAfter && is_patient(now)) return {Kind::kSettling, port};
  if (candidates != 1) return {candidates == 0 ? Kind::kUnfit : Kind::kSeveral};
  if (!port.is_reachable) return {Kind::kUnreachable, port};
  const bool has_doubt = now - busy_at_ < kSettledAfter || look.has_touched_socket ||
                         port.hint == PortHint::kSidePort || options_.side_ports.contains(port.at.port);
  return {has_doubt && is_patient(now) ? Kind::kDoubtful : Kind::kOwn, port};
}

}  // namespace shoal::task

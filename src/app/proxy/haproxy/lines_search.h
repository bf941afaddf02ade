// LinesSearch finds the custom HAProxy lines (proxy.lines) with which HAProxy can be expected to start. It checks these
// sets in turn, and takes the first that passes:
//
//   1. the lines in the settings;
//   2. the last good lines, which are the last with which HAProxy has served;
//   3. the last good lines, with the backends closed whose own lines fail (proxy/closed_backends.h), and with the
//      addresses out of service that cannot be bound (proxy/listeners.h).
//
// It never mixes the sets or leaves out a single line, because that line may be a `deny`.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "app/proxy/haproxy/lines_check.h"
#include "proxy/listeners.h"

namespace shoal::app {

/// In LinesChoice::closed, an address has this prefix. No backend's name has a space.
inline constexpr std::string_view kClosedAddress = "bind ";

struct LinesChoice {
  std::optional<proxy::Lines> lines;          // This is the chosen set, or nullopt if none has passed.
  proxy::Lines for_template;                  // This is `lines`, with the backends in `closed` closed.
  std::map<std::string, std::string> closed;  // This has the reason for each closed backend or address.
  std::string fault;                          // This says why the first set has failed.
  std::string good_fault;                     // This says why the last good lines have failed, if no set has passed.
  bool may_pass = false;                      // If true, the cause of a fault may go away without a change of settings.
};

class LinesSearch {
 public:
  struct Request {
    proxy::Lines wanted{};
    std::optional<proxy::Lines> good{};
    std::string known_fault{};  // If this is set, `wanted` fails with it if it passes the checks.
    proxy::Backends routed{};   // These backends are needed whatever the lines are.
    proxy::Inputs inputs{};
    std::optional<proxy::Backends> closable{};  // If this is set, no other backend may be closed.
    std::optional<pid_t> master{};              // If this is set, ports are checked too, as by check_ports().
  };
  using Done = std::function<void(const LinesChoice& choice)>;

  LinesSearch(reactor::Loop& loop, const config::Config& config) : config_(config), check_(loop, config) {}

  /// Calls `done` once, asynchronously. REQUIRES: no search is running.
  void start(Request request, Done done);
  void stop() { check_.stop(); }

 private:
  void check(void (LinesSearch::*then)(const LinesFault&));
  void on_wanted_checked(const LinesFault& fault);
  void on_good_checked(const LinesFault& fault);
  void finish(std::optional<proxy::Lines> lines);

  const config::Config& config_;
  LinesCheck check_;
  Request request_;
  LinesChoice choice_;
  std::optional<proxy::Listener> unbound_;  // The latest check has failed because of this listener.
  Done done_;
};

/// Runs a search, and blocks until it ends. REQUIRES: this process has no reactor::Reaper.
[[nodiscard]] LinesChoice search_lines(const config::Config& config, LinesSearch::Request request);

}  // namespace shoal::app

// PortChoice decides which port of the worker (the user's server process) gets HAProxy's requests, if worker.socket is
// "auto". shoal gives the worker both a listening socket (the "passed" socket) and a free port number in $PORT (the
// "offered" port). This class handles workers that do not accept connections on the passed socket.
//
// For example, `node --inspect server.js` listens on 9229 at once, may open 9464 for metrics, and opens $PORT only
// seconds later. User requests must never reach the first two ports. So $PORT, or a port that the previous worker chose
// and served on, is chosen quickly. Any other port must be the sole candidate, and is chosen only once the worker seems
// to have finished starting or Options::patience has passed.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::task {

/// Identifies where the worker's serving port came from.
enum class PortSource : std::uint8_t { kNone, kPassed, kOffered, kOwn };

/// Describes what a process's arguments and environment reveal about a port. If several hints apply, the highest
/// enumerator wins.
enum class PortHint : std::uint8_t {
  kNone,
  kNamed,      // The port number appears in the arguments or environment, so the kernel did not pick it.
  kSidePort,   // The port may be only for metrics or administration.
  kNoService,  // The port is for a debugger or for health checks.
  kInPort,     // The port is the value of $PORT.
};

/// `words` holds arguments and NAME=VALUE entries, separated by NULs or spaces.
[[nodiscard]] PortHint hint_about(std::uint16_t port, std::string_view words);

/// Returns true if the beginning of an HTTP response is that of a Prometheus exporter.
[[nodiscard]] bool looks_like_metrics(std::string_view response);

/// An OpenPort is a port on which the worker listens, at one address or at several.
struct OpenPort {
  Endpoint at{};
  PortHint hint = PortHint::kNone;
  bool is_ephemeral = false;
  bool is_reachable = true;  // True if HAProxy's connections to this port would reach the worker and no other program.
  // True if the listening process also holds the passed socket, and so might still accept on it.
  bool has_socket = true;
  int pid = 0;
};

struct PortScan {
  std::vector<OpenPort> ports{};
  Duration processor_time{};  // This is the total CPU time of the worker's processes so far.
  // True if the worker has changed the passed socket's options and still holds it, a sign that it will use it.
  bool has_touched_socket = false;
};

/// SidePorts remembers the ports that a task's workers have had open beside the port on which they served. If a later
/// worker opens only such a port, its main port is probably yet to come. A port that was clearly worse than another is
/// "rejected", and is never chosen again.
class SidePorts {
 public:
  /// Records the ports of a worker that is ready on the port `serving`.
  void add(const PortScan& look, std::uint16_t serving);
  [[nodiscard]] bool contains(std::uint16_t port) const;
  void reject(std::uint16_t port);
  [[nodiscard]] bool is_rejected(std::uint16_t port) const;

 private:
  static constexpr std::size_t kPortsMax = 32;
  // The oldest port comes first in both lists.
  std::vector<std::uint16_t> ports_;
  std::vector<std::uint16_t> rejected_;
};

/// Returns true if the port may be the one for requests.
[[nodiscard]] bool is_candidate(const OpenPort& port, const SidePorts& side_ports);

struct PortVerdict {
  enum class Kind : std::uint8_t {
    kNothing,      // The worker listens nowhere.
    kSettling,     // The worker may still open more ports, so it is too early to choose.
    kDoubtful,     // `port` will be chosen, but only after a long wait for a better candidate.
    kUnfit,        // None of the worker's ports is suitable.
    kSeveral,      // More than one port is suitable.
    kUnreachable,  // `port` would be chosen if HAProxy could reach it.
    kOffered,
    kOwn,
  };
  Kind kind = Kind::kNothing;
  OpenPort port{};
};

class PortChoice {
 public:
  struct Options {
    std::uint16_t offered = 0;
    // PortChoice stops waiting for a better port this long after the worker's start. The task sets this to 3/4 of
    // worker.ready_timeout, which leaves time for the readiness check.
    Duration patience = 45s;
    PortSource previous = PortSource::kNone;  // This and `previous_port` describe the last worker that served.
    std::uint16_t previous_port = 0;
    SidePorts side_ports{};
  };

  PortChoice(const Options& options, Instant now) : options_(options), started_(now), changed_at_(now), busy_at_(now) {}

  [[nodiscard]] PortVerdict on_look(Instant now, const PortScan& look);

 private:
  void note_activity(Instant now, const PortScan& look);
  [[nodiscard]] PortVerdict judge_offered(Instant now, const PortScan& look, const OpenPort& port) const;
  [[nodiscard]] PortVerdict judge_own(Instant now, const PortScan& look) const;
  [[nodiscard]] bool is_patient(Instant now) const { return now - started_ < options_.patience; }

  Options options_;
  Instant started_;
  Instant changed_at_;  // The worker last opened or closed a port at this time.
  Instant busy_at_;
  Duration processor_time_{};  // This was the worker's total CPU time at `busy_at_`.
  std::vector<std::uint16_t> ports_;
};

}  // namespace shoal::task

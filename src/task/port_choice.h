// Decides which port to announce for a worker that does not accept on its passed socket (worker.socket = "auto").
//
// `node --inspect server.js` listens on 9229 at once, may open 9464 for its metrics, and only seconds later the port
// that it finds in PORT. Users' requests must never reach the first two. The port that shoal has offered is therefore
// taken quickly, but a port of the worker's own only if it is the single candidate and the worker has settled.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::task {

/// A PortSource says how a worker came by the port on which it serves.
enum class PortSource : std::uint8_t { kNone, kPassed, kOffered, kOwn };

/// A PortHint is what a process's arguments or variables say about a port. Later values override earlier ones.
enum class PortHint : std::uint8_t {
  kNone,
  kNamed,      // The number occurs there, so the kernel has not picked it.
  kSidePort,   // It may be for metrics or administration only.
  kNoService,  // It is for a debugger or for checks.
  kInPort,     // It is the value of PORT.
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
  bool is_reachable = true;  // HAProxy's connections would reach the worker, and no other program.
  bool has_socket = true;    // The listening process also holds the passed socket, and might still accept on it.
  int pid = 0;
};

struct PortLook {
  std::vector<OpenPort> ports{};
  Duration processor_time{};        // All of the worker's processes have used this much so far.
  bool has_touched_socket = false;  // The worker has changed the options of the passed socket.
};

struct PortVerdict {
  enum class Kind : std::uint8_t {
    kNothing,      // The worker listens nowhere.
    kSettling,     // It is too early to say.
    kDoubtful,     // `port` will be taken, but only after a long wait for a better one.
    kUnfit,        // None of its ports can be taken for the service.
    kSeveral,      // More than one could.
    kUnreachable,  // `port` would be taken if HAProxy could reach it.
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
    Duration patience = 45s;                  // No wait lasts beyond this time after the worker's start.
    PortSource previous = PortSource::kNone;  // This and `previous_port` describe the last worker that served.
    std::uint16_t previous_port = 0;
  };

  PortChoice(const Options& options, Instant now) : options_(options), started_(now), changed_at_(now), busy_at_(now) {}

  [[nodiscard]] PortVerdict on_look(Instant now, const PortLook& look);

 private:
  void note_activity(Instant now, const PortLook& look);
  [[nodiscard]] PortVerdict judge_offered(Instant now, const PortLook& look, const OpenPort& port) const;
  [[nodiscard]] PortVerdict judge_own(Instant now, const PortLook& look) const;
  [[nodiscard]] bool is_patient(Instant now) const { return now - started_ < options_.patience; }

  Options options_;
  Instant started_;
  Instant changed_at_;  // The worker last opened or closed a port at this time.
  Instant busy_at_;
  Duration processor_time_{};  // This is the reading at `busy_at_`.
  std::vector<std::uint16_t> ports_;
};

}  // namespace shoal::task

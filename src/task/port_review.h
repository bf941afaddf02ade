// PortReview keeps checking a port that the worker (the user's server process) has opened by itself, and that
// PortChoice has taken because it was the only one. It compares that port with each port that the worker opens later.
//
// For example, a server opens 127.0.0.1:9000 for its admin pages, and 0.0.0.0:8080 for its users 20 s later. The task
// should move to 8080. Another server opens the same ports in the opposite order, and its task must stay. So the order
// proves nothing. A port is clearly better only if the serving port is known to have another purpose, or if several
// signs favor the new port and none favors the serving one. Any other port that could be the service's is a "rival",
// which only the operator can rule out.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "task/port_choice.h"

namespace shoal::task {

/// PortAnswers describes how a port has responded to `GET /` and `GET /metrics`.
struct PortAnswers {
  enum class Protocol : std::uint8_t { kUnasked, kSilent, kOther, kHttp };
  Protocol protocol = Protocol::kUnasked;
  int status = 0;                // This is the status of `GET /`.
  bool has_metrics = false;      // True if /metrics is in Prometheus's format.
  bool is_only_metrics = false;  // True if / is in that format.
  bool has_side_title = false;   // True if / calls itself a page for administration, debugging or metrics.
};

/// `root` and `metrics` are the beginnings of the two HTTP responses, with their headers.
[[nodiscard]] PortAnswers http_answers(int status, std::string_view root, std::string_view metrics);

class PortReview {
 public:
  struct Options {
    std::uint16_t serving = 0;
    bool needs_http = false;
    // A port that the worker opens from this time on may belong to a job that the server has run.
    Instant start_ends_at{};
    SidePorts side_ports{};
  };
  struct Verdict {
    std::optional<OpenPort> better{};
    std::string_view reason{};            // This says why `better` is better.
    bool is_serving_closed = false;       // True if the worker no longer listens on the serving port.
    std::vector<std::uint16_t> rivals{};  // This includes `better`.
    bool has_early_rival = false;         // True if a rival was opened before Options::start_ends_at.
    std::vector<std::uint16_t> worse{};   // The serving port is clearly better than these.
  };

  explicit PortReview(const Options& options) : options_(options) {}

  /// The scan's new ports were opened at `since` or later.
  void on_scan(Instant since, const PortScan& scan);
  /// Returns the port to which the two requests should be sent now. A worker with a single candidate gets none.
  [[nodiscard]] std::optional<OpenPort> next_to_ask(Instant now) const;
  void on_answers(Instant now, std::uint16_t port, const PortAnswers& answers);
  [[nodiscard]] Verdict verdict() const;

 private:
  struct Known {
    OpenPort port{};
    Instant opened_at{};
    bool was_beside_serving = false;
    PortAnswers answers{};
    std::uint32_t times_asked = 0;
    Instant ask_at{};
  };

  [[nodiscard]] const Known* serving() const;
  [[nodiscard]] bool has_other_purpose(const Known& known) const;
  [[nodiscard]] bool resembles_side_port(const Known& known) const;
  [[nodiscard]] bool could_serve(const Known& known) const;
  [[nodiscard]] std::string_view why_better(const Known& one, const Known& other) const;

  Options options_;
  std::vector<Known> known_;  // This holds the serving port and the candidates, as long as they are open.
};

}  // namespace shoal::task

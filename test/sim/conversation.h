// Conversation simulates `shoal task` processes, HAProxy and its sidecar on virtual time. It connects each task's real
// Announcer to the real Sidecar class through a network that drops, delays and duplicates messages. Despite these
// faults, each task's server must reach the state that the task requested, and the task must receive a confirmation.
#pragma once

#include <array>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "announce/announcer.h"
#include "base/rng.h"
#include "sidecar/sidecar.h"
#include "sim/haproxy_host.h"
#include "sim/timeline.h"

namespace shoal::test {

struct ConversationOptions {
  std::uint64_t seed = 1;
  std::uint32_t lost_ppm = 0;  // The network drops this many datagrams per million.
  std::uint32_t repeated_ppm = 0;
  std::uint32_t late_ppm = 0;
  Duration late_max = 8s;
  HaproxyVersion version = HaproxyVersion::k26;
};

class Conversation final : private HostClient, private HaproxyWatcher {
 public:
  explicit Conversation(const ConversationOptions& options);

  void run_for(Duration span);
  [[nodiscard]] Instant now() const { return timeline_.now(); }
  /// Stops dropping, delaying and duplicating messages.
  void calm_down() { options_.lost_ppm = options_.repeated_ppm = options_.late_ppm = 0; }

  /// Adds a task to the cluster and returns its index. If `counts` is true, the task's messages carry a start id that
  /// grows with each restart, so the sidecar can recognize messages from an earlier run. Otherwise the start id is
  /// always 0.
  std::size_t join(bool counts);
  /// Restarts the task under the same member name, whether or not its previous run has announced a departure.
  void begin(std::size_t task);
  void ready(std::size_t task);
  void unready(std::size_t task);
  void depart(std::size_t task, bool returns);
  /// Kills the task abruptly. Gossip reports the failure to the sidecar after a delay.
  void kill(std::size_t task);
  void restart_sidecar();
  HaproxyHost& haproxy() { return haproxy_; }
  [[nodiscard]] std::size_t tasks() const { return tasks_.size(); }

  /// Describes the first task whose server is not in the requested state, or that is running but has received no
  /// confirmation. Returns an empty string if there is no such task. The last server in rotation may be unready.
  [[nodiscard]] std::string complaint();
  /// Returns an error message if a task was ever wrongly told that its server was drained, or else an empty string.
  [[nodiscard]] const std::string& untruth() const { return untruth_; }
  std::uint64_t datagrams = 0;
  /// Queries with this name never reach the sidecar. Tests set it to inject a fault.
  std::string_view deaf_to;

 private:
  // Wants is the state that a task has requested for its server. kNothing means that the task has announced nothing
  // since it last started.
  enum class Wants : std::uint8_t { kNothing, kIn, kOut, kAway };
  struct Task {
    std::string name;
    Endpoint gossip;
    std::uint16_t port = 0;
    bool counts = true;
    bool lives = true;
    Wants wants = Wants::kNothing;
    bool is_final = false;   // True if the task has departed and will announce nothing more until it restarts.
    std::uint64_t life = 0;  // Counts how often the task has started.
    std::unique_ptr<announce::Announcer> announcer;
    std::unique_ptr<announce::AnnouncerOutbox> out;
    // Holds the tokens of the queries that have had a response. Further responses to them are dropped, as in serf.
    std::set<std::uint64_t> answered;
  };

  void on_connected(std::uint64_t connection) override;
  void on_connect_failed(std::uint64_t connection) override;
  void on_bytes(std::uint64_t connection, std::string_view bytes) override;
  void on_closed(std::uint64_t connection) override;
  void on_change(HaproxyProcess&, Hand, const ModelPool&, const ModelServer*, const ModelServer*) override {}

  template <typename Input>
  void tell_sidecar(Input&& input);
  template <typename Input>
  void tell_core(Input&& input);
  template <typename Input>
  void tell_task(std::size_t task, Input&& input);
  template <typename Input>
  void tell_stream(std::uint64_t connection, bool is_end, Input&& input);
  void carry_out(haproxy::SessionOutbox& out);
  void connect(const sidecar::Connect& wanted);
  void ask_sidecar(std::size_t task, const announce::SendQuery& query);
  void answer_task(std::uint64_t ref, std::string payload);
  void solicit(const sidecar::Solicit& solicit);
  /// Simulates sending a message, and calls `what` on delivery. `in_order` exempts the message from long delays, so
  /// that it cannot arrive after much newer messages. Tasks whose start id is always 0 need this, because the sidecar
  /// cannot recognize their stale messages.
  void send(bool by_datagram, bool in_order, const std::function<void()>& what);
  void meet(std::size_t task, MemberStatus status);
  void start_sidecar();
  void check_drained(const Task& task);
  [[nodiscard]] bool is_in_rotation(const Task& task) const;

  // Asked records which task is waiting for the response to a query. sidecar::Query::ref is an index into `asked_`.
  struct Asked {
    std::size_t task = 0;
    std::uint64_t life = 0;
    std::uint64_t token = 0;
    Instant until{};
  };

  ConversationOptions options_;
  Rng rng_;
  Timeline timeline_;
  HaproxyHost haproxy_;
  std::array<std::uint64_t, haproxy::kStreams> connections_{};
  sidecar::Options core_options_;
  sidecar::TalkOptions talk_options_;
  std::unique_ptr<sidecar::Sidecar> sidecar_;
  std::unique_ptr<sidecar::SidecarOutbox> out_;
  std::uint64_t sidecar_life_ = 0;
  std::vector<Task> tasks_;
  std::vector<Asked> asked_;
  std::string untruth_;
};

}  // namespace shoal::test

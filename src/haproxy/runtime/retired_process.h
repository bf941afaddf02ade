// An old HAProxy process that still has requests: after a reload, or while HAProxy stops for good.
//
//   watched server -> `show stat` -> count ... -> 0, told once
//   on request, once and first -> `show servers state` -> the last state of its servers
//   on request -> `show sess` -> `shutdown session` for each one that has reached a watched server
//   on request, repeatedly and last -> `show stat` -> the counters of its backends
//   `show info` -> stopping and no connection left -> finished, the connection is closed at once
//
// A stopping process takes no change of its servers ("Proxy is disabled.", all versions), so it is only asked; it ends
// its own keep-alive connections after their present request. Our open connection would keep it alive for ever (tried),
// so it is closed as soon as no client's connection is left there, and after a bound of time whatever is left.
//
// Each connection that a client has kept there may bring one more request, for any server. Busy clients send it at
// once, so a count of 0 is not told in the first moments.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "haproxy/runtime/prompts.h"
#include "haproxy/runtime/runtime_codec.h"

namespace shoal::haproxy {

struct RetiredOptions {
  Duration answer_deadline = 1min;  // One that was frozen goes on, and so do its requests.
  Duration poll_min = 10ms;         // While requests of watched servers are in flight; doubles up to poll_max.
  Duration poll_max = 250ms;        // Also when nothing is watched.
  Duration lifetime_max = 1h;
  Duration clients_move = 500ms;  // Busy clients have moved to the new process by then.
  Duration master_returns = 1s;   // A reload closes the master's socket for a moment. Away for longer: it has ended.
  Duration connect_gap = 20ms;    // While it is away.
};

/// What one input of a retired process caused. At most kQuestionsMax counts.
struct RetiredEffects {
  static constexpr std::size_t kQuestionsMax = 32;
  struct Count {
    std::uint32_t tag = 0;
    std::uint64_t in_flight = 0;
  };
  InlineVector<Count, kQuestionsMax> counts;
  std::string_view table;    // The answer to `read_table`; borrowed until the next input.
  std::string_view traffic;  // An answer for `meter`; borrowed until the next input.
  bool connects = false;     // Make another connection to the master.
  bool ended = false;        // Close the connection. The process is not asked any more.
  bool is_finished = false;  // With `ended`: it has no request any more; else that is not known.
  std::string_view why;      // With `ended`: for people; lives as long as the program.
};

class RetiredProcess {
 public:
  static constexpr std::size_t kWatchedMax = 256;
  static constexpr std::size_t kReplyBytesMax = 32 * 1024;  // `show info` has 1.3 kB, a `show stat` row 2 kB.
  /// `reply_bytes_max` has to hold the table, if that is to be read.
  explicit RetiredProcess(const RetiredOptions& options, std::size_t reply_bytes_max = kReplyBytesMax);

  /// Goes on with a connection in prompt mode on which `unanswered` commands are under way. Asks nothing before their
  /// answers have come, which are skipped.
  void take_over(Instant now, const Info& process, std::uint32_t unanswered);
  /// Reaches the process over a new connection to the master's socket: the shell is to connect.
  void reach(Instant now, const Info& process);
  void on_connected(Instant now, ByteWriter& out);
  void on_bytes(Instant now, Bytes bytes, ByteWriter& out, RetiredEffects& effects);
  /// Also when a connect has failed.
  void on_closed(Instant now, RetiredEffects& effects);
  void on_deadline(Instant now, ByteWriter& out, RetiredEffects& effects);
  [[nodiscard]] Instant next_deadline() const;
  void stop() { stage_ = Stage::kNone; }

  /// Asks for `show servers state` with the next deadline. There is no second try.
  void read_table() { wants_table_ = true; }
  /// Asks for its backends' counters with the next deadline, then after each `pause`, and once more when its last
  /// request has ended. `with_hand_over` adds the rows of the servers that lead to its successor.
  void meter(Duration pause, bool with_hand_over);
  /// Cuts the present pause short.
  void meter_now(Instant now);
  /// Renews the lease under which the process uses its own servers. Once one of them is watched, which means that it
  /// has left, the lease is ended, and the process hands its requests over to its successor, if it has one.
  void keep_lease() { keeps_lease_ = true; }
  /// Ends that lease as if one of the servers had left.
  void end_lease() { has_lost_server_ = true; }
  /// From now on a count of 0 is told at once, also in the first moments. This is for a process that hands its
  /// clients' next requests over.
  void skip_clients_wait() { clients_moved_at_ = since_; }
  void set_has_successor(bool has_successor) { has_successor_ = has_successor; }
  /// Counts this server's requests from now on, until none is left. False when it is full: again after a count of 0.
  /// `backend_id`: see Command.
  [[nodiscard]] bool watch(Instant now, const BackendName& backend, const ServerName& server, std::uint32_t id,
                           std::uint32_t tag, std::uint32_t backend_id = 0);

  /// Ends the requests of the server that is watched with `tag`. False if it has none, or if they would not be
  /// retried although `needs_retry` is true.
  bool shut_down(std::uint32_t tag, bool needs_retry = true);

  [[nodiscard]] bool is_active() const { return stage_ != Stage::kNone; }
  [[nodiscard]] const Info& process() const { return process_; }
  [[nodiscard]] Instant since() const { return since_; }

 private:
  enum class Stage : std::uint8_t {
    kNone,
    kAway,
    kConnecting,
    kGreeting,
    kSkipping,
    kIdle,
    kReadingTable,
    kMetering,
    kListing,
    kAsking
  };
  struct Watched {
    BackendName backend;
    ServerName server;
    std::uint32_t id = 0;
    std::uint32_t tag = 0;
    std::uint32_t backend_id = 0;
    std::uint64_t in_flight = 0;
    bool is_idle = false;  // Its last count was 0.
    bool is_done = false;  // That has been told.
    bool shuts_down = false;
  };

  void ask(Instant now, ByteWriter& out);
  void put_unread(const Command& command, ByteWriter& out);
  void put_prefix(ByteWriter& out) const;
  void take_reply(Instant now, std::string_view reply, ByteWriter& out, RetiredEffects& effects);
  void take_sessions(Instant now, std::string_view reply, ByteWriter& out);
  void take_count(Instant now, std::string_view reply, RetiredEffects& effects);
  void take_info(Instant now, std::string_view reply, RetiredEffects& effects);
  void become_idle(Instant until);
  void end(bool is_finished, std::string_view why, RetiredEffects& effects);

  RetiredOptions options_;
  Stage stage_ = Stage::kNone;
  Framing framing_;
  Info process_;
  Instant since_;
  Instant clients_moved_at_;
  Instant answer_until_ = kNever;
  Instant away_since_ = kNever;  // The master; until it has answered.
  Instant poll_at_ = kNever;     // With kAway: the next connect.
  Duration poll_;
  std::uint32_t unanswered_ = 0;  // Of the commands before ours.
  bool wants_table_ = false;
  Instant meter_at_ = kNever;  // kNever if nobody wants the backends' counters.
  Duration meter_pause_{};
  bool meters_hand_over_ = false;
  bool is_finished_ = false;  // Only the last reading of those counters is missing.
  bool keeps_lease_ = false;
  bool has_successor_ = true;
  bool has_lost_server_ = false;
  std::uint32_t listings_left_ = 0;  // Of `show sess`; each ends as many sessions as fit into one write.

  FixedVector<Watched> watched_;
  std::size_t first_asked_ = 0;  // Of the round under way; it wraps around at round_size_.
  std::size_t round_size_ = 0;
  std::size_t unread_ = 0;  // Answers that come before the counts, and say nothing.
  std::size_t asked_ = 0;
  std::size_t answered_ = 0;

  Buffer reply_;
  std::size_t reply_size_ = 0;
};

}  // namespace shoal::haproxy

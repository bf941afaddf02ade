// One HAProxy's runtime socket: a connection that is kept, watched and made anew for ever.
//
//   connect -> `prompt` -> `show info` -> `show cli level` -> ready -> batches of commands -> ... -> lost -> back-off
//
// A batch is framed by two `show info`: a persistent connection survives HAProxy's reload and goes on talking to the
// old process, which still says "New server registered."; only another pid or start time, or `Stopping: 1`, tells.
// Between batches `show info` is asked every watch interval, and once a second on a fresh connection (the second
// stream), which reaches the new process even where the old one says nothing.
//
// Where the shell sees who opens HAProxy's configuration files, as its next process does first, both are asked seldom
// while nobody has (`watch_files`).
//
// A process that is stopping, or that another one has taken the socket from, may still have requests: its connection is
// handed over to a RetiredProcess on a stream of its own, and a new one is made at once. On the master's socket `@1`
// reaches the current worker and `@!PID` an old one, over a connection of its own.
//
// Nothing is ever sent again by this class. When a connection ends, the answers that had not come are unknown; the
// owner looks at HAProxy's tables and decides anew.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/backoff.h"
#include "base/containers.h"
#include "base/histogram.h"
#include "base/rng.h"
#include "base/time.h"
#include "haproxy/runtime/prompts.h"
#include "haproxy/runtime/retired_process.h"
#include "haproxy/runtime/runtime_codec.h"
#include "haproxy/runtime/session_list.h"
#include "haproxy/versions.h"

namespace shoal::haproxy {

enum class Stream : std::uint8_t { kMain, kProbe, kOld1, kOld2, kOld3, kOld4 };
inline constexpr std::size_t kStreams = 6;
inline constexpr std::size_t kOldMax = 4;  // Old processes at once; of more the oldest is given up.

struct SessionOptions {
  bool is_master = false;          // The master's socket.
  bool asks_for_files = false;     // For `config_files`.
  Duration command_deadline = 2s;  // From the moment a command is the oldest unanswered one.
  Duration connect_deadline = 2s;  // An eleventh connection is accepted by the kernel and never answered.
  Duration backoff_min = 50ms;
  Duration backoff_max = 500ms;  // A connect costs little, and a HAProxy that is back waits empty.
  Duration watch_interval = 50ms;
  Duration probe_interval = 1s;
  Duration calm_watch_interval = 1s;  // Both while nobody has touched the files that are watched,
  Duration calm_probe_interval = 10s;
  Duration touched_for = 60s;  // and from then on for as long as a process may need to start.
  // At most this many commands are unanswered at once. They must keep HAProxy busy for a whole turn of the sidecar's
  // loop, which in a burst takes in 64 tasks that need four commands each.
  std::uint32_t window = 512;
  std::uint32_t batch_commands_max = 4096;
  std::uint32_t reply_bytes_max = 4u << 20;  // 10,000 servers are 0.75 MB of `show servers state`.
  RetiredOptions retired;
};

/// Why a session was lost, as far as a caller treats the causes differently.
enum class Loss : std::uint8_t { kOther, kClosedByHaproxy, kHaproxyStops };

struct SessionEvent {
  enum class Kind : std::uint8_t {
    kUp,          // Ready for batches; `replaced`: another process than the last time. Look at everything.
    kDown,        // Lost, `text` says why; a batch that was open has ended, its missing answers are unknown. While it
                  // stays down, again for each new reason. `unanswered`: changes were among them.
    kReply,       // The answer to one command of the batch.
    kBatchDone,   // All answered, and by a process that is not stopping.
    kRetired,     // The process until now goes on as old process `slot`. kDown or kUp follows.
    kOldCount,    // Old process `slot` has `in_flight` requests for the server watched with `tag`; 0 is the last word.
    kOldTable,    // `text` is the `show servers state` of old process `slot`; see `read_old_table`.
    kOldTraffic,  // `text` has the counters of the backends of old process `slot`; see `meter_old`.
    kOldGone,     // Old process `slot` is not asked any more; `text` says why. `finished`: it has no request any more.
  };
  Kind kind = Kind::kUp;
  bool replaced = false;
  bool unanswered = false;
  CommandKind command = CommandKind::kShowInfo;
  Outcome outcome = Outcome::kDone;
  std::uint32_t tag = 0;
  std::uint8_t slot = 0;
  bool finished = false;
  std::uint64_t in_flight = 0;
  std::string_view text;  // Borrowed from the session until its next input.
  Loss loss = Loss::kOther;
};

/// Effects of a session, and its events. The shell does, in this order: for each stream close (also one that is still
/// connecting; nothing when it is closed already); hand over; for each stream connect, write.
class SessionOutbox {
 public:
  explicit SessionOutbox(const SessionOptions& options);

  [[nodiscard]] bool wants_close(Stream stream) const { return at(stream).close; }
  /// The connection of kMain goes on as this stream, which is closed before; kMain is free for another connect. When
  /// it cannot (it has broken, or something written is still unsent) the shell reports on_closed for this stream.
  [[nodiscard]] std::optional<Stream> hands_over() const { return hands_over_; }
  [[nodiscard]] bool wants_connect(Stream stream) const { return at(stream).connect; }
  /// Borrowed until clear().
  [[nodiscard]] Bytes to_write(Stream stream) { return Bytes(at(stream).memory.bytes()).first(at(stream).size_bytes); }
  [[nodiscard]] bool has_effects() const;
  [[nodiscard]] bool empty() const { return !has_effects() && events.empty(); }
  void clear_effects();
  void clear() {
    clear_effects();
    events.clear();
  }

  /// At most one window of answers, a kBatchDone, a kDown and a kUp in one call.
  FixedVector<SessionEvent> events;

 private:
  friend class RuntimeSession;
  struct StreamEffects {
    explicit StreamEffects(std::size_t size) : memory(size) {}
    bool close = false;
    bool connect = false;
    std::size_t size_bytes = 0;
    Buffer memory;
  };
  StreamEffects& at(Stream stream) { return streams_[static_cast<std::size_t>(stream)]; }
  [[nodiscard]] const StreamEffects& at(Stream stream) const { return streams_[static_cast<std::size_t>(stream)]; }
  void close(Stream stream);
  void connect(Stream stream);
  /// Room for the next line; `size_bytes` grows by what was written.
  [[nodiscard]] MutableBytes free_space(Stream stream);
  void grow(Stream stream, std::size_t size) { at(stream).size_bytes += size; }

  std::array<StreamEffects, kStreams> streams_;
  std::optional<Stream> hands_over_;
};

/// REQUIRES for inputs and commands: `out.events` is empty; `now` never goes back. The shell reports nothing about a
/// stream after it was told to close it, and closes a stream itself when it reports on_closed or on_connect_failed.
class RuntimeSession final {
 public:
  RuntimeSession(const SessionOptions& options, Rng rng, Instant now);

  void on_connected(Instant now, Stream stream, SessionOutbox& out);
  /// `text` is the system's reason ("Permission denied"); kept for `down_text`.
  /// `nobody_listens`: there is no such socket, or nobody behind it; anything else says nothing about the process.
  void on_connect_failed(Instant now, Stream stream, std::string_view text, bool nobody_listens, SessionOutbox& out);
  void on_bytes(Instant now, Stream stream, Bytes bytes, SessionOutbox& out);
  void on_closed(Instant now, Stream stream, SessionOutbox& out);
  void on_deadline(Instant now, SessionOutbox& out);
  [[nodiscard]] Instant next_deadline() const;

  /// Commands are collected with `add` and sent by `begin_batch`. REQUIRES: can_begin().
  /// False when the command cannot be written (see `encode`) or the batch is full: then it is not part of the batch.
  [[nodiscard]] bool add(const Command& command);
  void begin_batch(Instant now, SessionOutbox& out);
  [[nodiscard]] std::size_t batch_room() const { return batch_.capacity() - batch_.size(); }
  [[nodiscard]] bool can_begin() const { return stage_ == Stage::kReady && !in_batch_; }

  [[nodiscard]] bool is_up() const { return stage_ == Stage::kReady; }
  /// Up now, or at any time before.
  [[nodiscard]] bool was_up() const { return known_; }
  /// Since when nobody has listened on the socket, without a connect that said otherwise; kNever while somebody does,
  /// or that is not known.
  [[nodiscard]] Instant nobody_since() const { return nobody_since_; }
  /// Of the connected process; of the last one while down.
  [[nodiscard]] const Info& info() const { return info_; }
  /// When HAProxy was last seen to have clients; kNever = not yet.
  [[nodiscard]] Instant traffic_at() const { return traffic_at_; }
  /// What that process's version can do.
  [[nodiscard]] const Traits& traits() const { return *traits_; }
  /// As that process names them: separated by semicolons. Empty while they are not known.
  [[nodiscard]] std::string_view config_files() const { return config_files_.view(); }
  /// From now on `on_files_touched` tells when somebody opens or replaces one of them; or not any more.
  void watch_files(Instant now, bool is_watched);
  void on_files_touched(Instant now);
  /// Why it is down, for people; empty while up.
  [[nodiscard]] std::string_view down_text() const { return down_text_.view(); }
  /// What this socket may do, as far as HAProxy said.
  [[nodiscard]] Level level() const { return level_; }
  [[nodiscard]] bool can_list_sessions() const { return session_list_fits(info_, replies_.size()); }

  // Old processes, by slot.
  [[nodiscard]] bool has_old() const;
  [[nodiscard]] bool has_old(std::size_t slot) const { return retired_[slot].is_active(); }
  [[nodiscard]] Instant old_since(std::size_t slot) const { return retired_[slot].since(); }
  /// Not 0 while a process that this session does not watch may still finish requests: for ten minutes after the first
  /// connect, a missed reload or the loss of an old process. Another number each time.
  [[nodiscard]] std::uint32_t watch_id() const { return watch_id_; }
  /// A hash of the processes that it watches; 0 before the first connect.
  [[nodiscard]] std::uint32_t processes() const;
  /// On kRetired: asks that process for its table, once. kOldTable follows, if it answers.
  void read_old_table(std::size_t slot) { retired_[slot].read_table(); }
  /// On kRetired: see RetiredProcess::meter. Each answer is a kOldTraffic.
  void meter_old(std::size_t slot, Duration pause, bool with_hand_over) { retired_[slot].meter(pause, with_hand_over); }
  void meter_old_now(Instant now, std::size_t slot) { retired_[slot].meter_now(now); }
  /// On kRetired: see RetiredProcess::keep_lease.
  void keep_old_lease(std::size_t slot) { retired_[slot].keep_lease(); }
  void end_old_lease(std::size_t slot) { retired_[slot].end_lease(); }
  /// See RetiredProcess::skip_clients_wait.
  void skip_old_clients_wait(std::size_t slot) { retired_[slot].skip_clients_wait(); }
  /// Counts the server's requests in an old process from the next deadline on: kOldCount, until none is left. False
  /// when that process is asked about too many already. REQUIRES: has_old(slot).
  [[nodiscard]] bool watch_old(Instant now, std::size_t slot, const BackendName& backend, const ServerName& server,
                               std::uint32_t id, std::uint32_t tag, std::uint32_t backend_id = 0) {
    return retired_[slot].watch(now, backend, server, id, tag, backend_id);
  }
  /// Ends the requests of the server that is watched with `tag`, in the old processes that retry them then. False if
  /// there is none. Without `needs_retry`, it does so in all old processes.
  bool shut_down_old(std::uint32_t tag, bool needs_retry = true) {
    bool is_asked = false;
    for (RetiredProcess& retired : retired_) is_asked = retired.shut_down(tag, needs_retry) || is_asked;
    return is_asked;
  }
  /// Returns how many old processes the session has stopped asking before they ended.
  [[nodiscard]] std::uint64_t old_given_up() const { return old_given_up_; }

  /// Of the commands of batches: each from when it was the oldest unanswered one.
  [[nodiscard]] const Histogram& command_times() const { return command_times_; }
  [[nodiscard]] std::uint64_t reconnects() const { return reconnects_; }
  [[nodiscard]] std::uint64_t replacements() const { return replacements_; }

 private:
  enum class Stage : std::uint8_t {
    kWaiting,       // Until reconnect_at_.
    kConnecting,    // Until connect_until_.
    kGreeting,      // `prompt` sent.
    kIdentifying,   // `show info` sent.
    kEntering,      // `@@1` sent; on the socket of a master that has it.
    kLevel,         // `show cli level` sent.
    kExperimental,  // `experimental-mode on` sent; 2.4 and 2.5 alone need it.
    kReady,
  };
  enum class ProbeStage : std::uint8_t { kIdle, kConnecting, kReading };

  void take_replies(Instant now, SessionOutbox& out);
  void take_reply(Instant now, std::string_view reply, SessionOutbox& out);
  void take_batch_reply(Instant now, std::string_view reply, SessionOutbox& out);
  void take_info(Instant now, std::string_view reply, SessionOutbox& out);
  void take_greeting(Instant now, SessionOutbox& out);
  void take_worker_greeting(Instant now, SessionOutbox& out);
  void ask_for_level(Instant now, SessionOutbox& out);
  void take_first_info(Instant now, std::string_view reply, SessionOutbox& out);
  void become_ready(Instant now, SessionOutbox& out);
  void send_more(Instant now, SessionOutbox& out);
  void send_line(std::string_view line, SessionOutbox& out);
  [[nodiscard]] bool is_same_process(const Info& info) const;
  /// `is_alive`: the process goes on and may have requests.
  [[nodiscard]] bool has_unanswered_changes() const;
  void lose(Instant now, std::string_view why, bool soon, SessionOutbox& out, bool is_alive = false,
            Loss loss = Loss::kOther);
  void begin_watch(Instant now);
  void retire_process(Instant now, SessionOutbox& out);
  [[nodiscard]] std::size_t find_free_slot(SessionOutbox& out);
  void apply(std::size_t slot, const RetiredEffects& effects, SessionOutbox& out);
  [[nodiscard]] std::string_view silence() const;
  void start_connect(Instant now, SessionOutbox& out);
  void start_probe(Instant now, SessionOutbox& out);
  void end_probe(Instant now);
  void take_probe(Instant now, SessionOutbox& out);
  void take_files(std::string_view reply);
  void compact();
  [[nodiscard]] bool is_calm(Instant now) const { return files_watched_ && now >= touched_until_; }
  [[nodiscard]] Duration watch_interval(Instant now) const {
    return is_calm(now) ? options_.calm_watch_interval : options_.watch_interval;
  }
  [[nodiscard]] Duration probe_interval(Instant now) const {
    return is_calm(now) ? options_.calm_probe_interval : options_.probe_interval;
  }

  SessionOptions options_;
  Framing framing_;
  Rng rng_;
  Stage stage_ = Stage::kWaiting;
  Instant reconnect_at_;
  Instant answer_until_ = kNever;  // Of the connect, or of the oldest unanswered command.
  Instant watch_at_ = kNever;
  DoublingWait backoff_;
  Instant ready_since_{};
  bool has_worked_ = false;  // Has carried out a batch since then.
  std::uint32_t soon_in_a_row_ = 0;
  Instant nobody_since_ = kNever;
  Instant traffic_at_ = kNever;
  bool lost_silent_ = false;  // The last process has not ended its connection; it fell silent.

  Info info_;
  const Traits* traits_ = &traits_of("");
  Info new_info_;  // Of a connection that is not ready yet.
  Level level_ = Level::kUnknown;
  bool known_ = false;  // info_ holds a process that was once connected.
  FixedString<383> down_text_{"not connected yet"};
  FixedString<383> told_text_;  // What the last kDown said.
  Instant reload_until_{};      // Since the last session ended: until then no other reason is told.

  FixedVector<Command> batch_;
  bool in_batch_ = false;
  // Line 0 of a batch is its first `show info`, then its commands, then the last `show info`.
  std::size_t lines_sent_ = 0;
  std::size_t lines_answered_ = 0;
  bool watch_open_ = false;  // A `show info` outside a batch is unanswered.

  Buffer replies_;
  std::size_t replies_begin_ = 0;  // Taken up to here; freed at the next input, since events borrow.
  std::size_t replies_size_ = 0;
  std::size_t scanned_ = 0;

  ProbeStage probe_stage_ = ProbeStage::kIdle;
  Instant probe_at_ = kNever;
  Instant probe_until_ = kNever;
  Buffer probe_reply_;
  std::size_t probe_size_ = 0;

  FixedString<1023> config_files_;
  bool files_asked_ = false;  // Of the present process.
  bool files_watched_ = false;
  bool files_told_nothing_ = false;  // Another process came, and nobody had touched them: they are not its files.
  Instant touched_until_{};

  FixedVector<RetiredProcess> retired_;
  bool was_retired_ = false;  // The process in info_.
  std::uint32_t watch_id_;
  Instant watch_is_new_until_ = kNever;

  Histogram command_times_;
  std::uint64_t reconnects_ = 0;
  std::uint64_t replacements_ = 0;
  std::uint64_t old_given_up_ = 0;
};

}  // namespace shoal::haproxy

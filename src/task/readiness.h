// When is the worker ready? When somebody accepts on the service port, and, where the operator wants more than that,
// when the worker says so, answers, or has had its time. None of these alone: a worker may say READY=1 and listen
// elsewhere, while the kernel goes on taking connections on the socket that it was given.
//
// Whether somebody accepts needs no help of the worker: the shell connects once to its listener and the accept queue's
// length is read until the worker has taken that connection (on a listening socket TCP_INFO tells the length in
// tcpi_unacked and the limit in tcpi_sacked). A plain connect proves nothing in `pass` mode: the kernel accepts for a
// worker that is not there yet. The same goes for a worker that has bound the port itself and is still initialising.
// Its queue cannot be read, so the kernel is asked about that one connection, whose sending side is shut: that gets it
// past TCP_DEFER_ACCEPT, and a worker that reads it closes it, which is proof where the kernel does not tell.
//
// With TCP_DEFER_ACCEPT on the socket the queue reads 0 although nobody has accepted, as long as the client is silent:
// then one byte is sent first.
//
// The queue is first in, first out, so an empty one means that our connection was taken, whoever else had connected.
// Two empty readings in a row are asked for, unless the queue was seen filled: the kernel may put a connection into
// the queue a moment after the client believes in it.
//
// In a renewal the old worker accepts on the same listener. Then the socket at the other end of the probe's connection
// has to be found among those of the new worker's processes; else the probe is made anew. A GET is sent on a connection
// that is known to be the new worker's.
//
// Some workers cannot be seen accepting: a firewall drops connections of the machine to itself, a sandbox hides who has
// accepted, the old worker takes every probe. Where such a one claims to be ready (READY=1, or its delay is over) and
// nothing can be learned for some seconds, it is believed, unless something speaks against it: see Doubt.
//
// A worker that is not ready after some seconds may be waiting at the wrong door: NotReadyYet asks the shell to look
// where the worker does listen, and to say what to set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "base/check.h"
#include "base/containers.h"
#include "base/http_status.h"
#include "base/rng.h"
#include "base/time.h"
#include "task/queue_gauge.h"

namespace shoal::task {

enum class ReadyMode : std::uint8_t {
  kAuto,    // The worker accepts.
  kNotify,  // It says READY=1, and accepts.
  kHttp,    // A GET is answered as expected. In `pass` mode too: the kernel answers nothing for a dead worker.
  kTcp,     // As kAuto, but READY=1 means nothing.
  kDelay,   // A fixed time after its start, and it accepts.
  kCheck,   // A check that says nothing of the service port passes (another port, a command), and then it accepts.
};

enum class ReadyBy : std::uint8_t { kNotify, kAcceptQueue, kHttp, kConnect, kDelay, kCommand };
[[nodiscard]] std::string_view to_text(ReadyBy by);

/// Connect to the worker's own listener and keep the connection open; the result comes as on_connected or
/// on_connect_failed.
struct ProbeConnect {};
/// Connect to it anew and GET the path that readiness asks for; the result comes as on_http_answer or
/// on_connect_failed.
struct ProbeHttp {};
/// Run the check of kCheck; the result comes as on_check. CloseProbe ends it too.
struct RunCheck {};
/// Read the queue; the result comes as on_reading.
struct ReadQueue {};
/// Who has accepted the probe's connection? The answer comes as on_owner. Beside another worker, and where the worker
/// binds the port itself.
struct AskOwner {};
/// The GET on the probe's connection, which this worker has; the result comes as with ProbeHttp.
struct SendProbeRequest {};
/// One byte on the probe's connection: the kernel keeps a silent one back.
struct SendProbeByte {};
/// Does anything speak against a worker that claims to be ready? The answer comes as on_doubt.
struct AskDoubt {};
/// The probe's connection is not needed any more.
struct CloseProbe {};
struct WorkerReady {
  ReadyBy by = ReadyBy::kNotify;
};
/// It takes long. Told at growing distances, until it is ready or given up.
struct NotReadyYet {
  Duration elapsed{};   // Since its start.
  int http_status = 0;  // The last answer to ProbeHttp; 0 = none.
  bool claims = false;  // It has said READY=1, its delay is over or its check passes; but nobody is seen to accept.
};
using ReadinessEffect = std::variant<ProbeConnect, ProbeHttp, RunCheck, ReadQueue, AskOwner, SendProbeRequest,
                                     SendProbeByte, AskDoubt, CloseProbe, WorkerReady, NotReadyYet>;

/// Who has the other end of the probe's connection.
enum class Owner : std::uint8_t {
  kNobodyYet,
  kThisWorker,
  kAnother,
  kUnknown,  // It is closed already.
  kHidden,   // Not to be found out, now or later: no /proc, or the worker is another user's.
};

/// What speaks against a worker that nobody has seen accepting.
enum class Doubt : std::uint8_t {
  kNone,  // It is seen waiting for connections at the service port, or nothing can be seen.
  kIdle,  // It could accept, and is not seen waiting. There are ways to wait that do not show.
  kSure,  // None of its processes can accept there, or the port's queue is full.
};

class ReadinessOutbox {
 public:
  static constexpr std::size_t kEffectsMax = 4;
  [[nodiscard]] const ReadinessEffect* begin() const { return effects_.begin(); }
  [[nodiscard]] const ReadinessEffect* end() const { return effects_.end(); }
  [[nodiscard]] std::size_t size() const { return effects_.size(); }
  [[nodiscard]] bool empty() const { return effects_.empty(); }
  void clear() { effects_.clear(); }
  void add(const ReadinessEffect& effect) { effects_.push_back(effect); }

 private:
  InlineVector<ReadinessEffect, kEffectsMax> effects_;
};

/// Tells WorkerReady once for each watch. How long that may take is the supervisor's ready_timeout.
class Readiness final {
 public:
  struct Options {
    ReadyMode mode = ReadyMode::kAuto;
    bool socket_is_passed = true;  // The worker inherits the listener. Else it binds the port itself.
    Duration delay = 1s;           // kDelay only.
    Duration look_after = 5s;      // Until the first NotReadyYet, then doubling; 0 = never. Not with kDelay.
    Duration check_timeout = 5s;   // For one GET, or one run of the check.
    StatusSet statuses{};          // kHttp only.
    bool has_port = true;          // Without a port, the worker's READY=1, its delay or its check is enough.
  };

  Readiness(const Options& options, Rng rng, Instant now) : options_(options), rng_(rng), now_(now) {}

  /// Begins, or begins anew with another worker. `beside_another`: a worker that is ready accepts on the same listener,
  /// so a connection counts only where this one has accepted it.
  void on_worker_started(Instant now, ReadinessOutbox& out, bool beside_another = false);
  /// Says whether shoal listens on the port that is probed next. Call it before on_worker_started or on_port_changed.
  void set_socket_is_passed(bool is_passed) { options_.socket_is_passed = is_passed; }
  /// Looks for the same worker at another port, even if it was ready at the previous one. Its READY=1 and its delay
  /// still count. REQUIRES: the shell has ended the probe.
  void on_port_changed(Instant now, ReadinessOutbox& out, bool beside_another);
  void on_notify_ready(Instant now, ReadinessOutbox& out);  // READY=1
  void on_connected(Instant now, ReadinessOutbox& out);
  /// With kHttp: the final status of the answer.
  void on_http_answer(Instant now, int status, ReadinessOutbox& out);
  /// `by`: the kind of check.
  void on_check(Instant now, bool passed, ReadyBy by, ReadinessOutbox& out);
  /// Also when an answer is none, and when an established probe was closed by the other side: a worker that took it and
  /// hung up has accepted.
  void on_connect_failed(Instant now, ReadinessOutbox& out);
  /// An established probe was reset: by a worker that took it, or by the kernel because the listener was closed.
  void on_reset(Instant now, ReadinessOutbox& out);
  void on_reading(Instant now, const QueueReading& reading, ReadinessOutbox& out);
  /// Instead of a reading: the kernel says that the probe's connection has been accepted. It may know that while others
  /// wait in the queue.
  void on_accepted(Instant now, ReadinessOutbox& out);
  /// `defer_accept`: the listener has TCP_DEFER_ACCEPT.
  void on_owner(Instant now, Owner owner, bool defer_accept, ReadinessOutbox& out);
  void on_doubt(Instant now, Doubt doubt, ReadinessOutbox& out);
  void on_deadline(Instant now, ReadinessOutbox& out);
  /// The worker died or is being stopped: nothing more is asked or told.
  void stop(Instant now, ReadinessOutbox& out);

  [[nodiscard]] Instant next_deadline() const { return earlier(earlier(next_, look_at_), doubt_at_); }
  /// Of the present watch: connections that another worker took, or nobody knows who.
  [[nodiscard]] std::uint32_t taken_by_others() const { return taken_by_others_; }
  [[nodiscard]] bool is_watching() const { return phase_ != Phase::kOff; }

 private:
  enum class Phase : std::uint8_t {
    kOff,
    kWaiting,     // For READY=1, or for the delay's end.
    kConnecting,  // The probe has been asked for; with kHttp: its answer is waited for.
    kRetryPause,  // It failed; once more at next_.
    kReading,     // Connected; the queue is read, or the owner asked for, again at next_.
  };

  void claim(Instant now, ReadyBy by, ReadinessOutbox& out);
  void accepted(ReadyBy by, ReadinessOutbox& out);
  void ready(ReadyBy by, ReadinessOutbox& out);
  void doubt(Instant now, ReadinessOutbox& out);
  void look(Instant now, ReadinessOutbox& out);
  void connect(ReadinessOutbox& out);
  void read_later(Instant now);
  void count_blind_probe(Instant now);
  void read(ReadinessOutbox& out);
  [[nodiscard]] bool binds_itself() const { return !options_.socket_is_passed; }
  [[nodiscard]] bool is_checking() const { return options_.mode == ReadyMode::kCheck && !claim_; }
  void on_own_socket(Instant now, Owner owner, ReadinessOutbox& out);
  void tick(Instant now, const ReadinessOutbox& out);

  Options options_;
  Rng rng_;
  Instant now_;
  Phase phase_ = Phase::kOff;
  Instant next_ = kNever;
  Instant look_at_ = kNever;
  Instant doubt_at_ = kNever;  // Of a worker that claims to be ready.
  Duration look_wait_{};
  Instant started_{};
  Instant looking_since_{};
  int http_status_ = 0;
  Duration pause_{};
  bool beside_another_ = false;
  std::uint32_t taken_by_others_ = 0;
  bool seen_filled_ = false;
  bool byte_sent_ = false;
  std::uint32_t empty_readings_ = 0;
  Instant waiting_since_ = kNever;  // When the present probe's connection was first found waiting to be accepted.
  std::uint32_t blind_probes_ = 0;  // Since the claim: those that cannot say anything of this worker.
  std::uint32_t resets_ = 0;        // Of probes in a row.
  Instant connected_at_{};
  std::optional<ReadyBy> claim_;
};

}  // namespace shoal::task

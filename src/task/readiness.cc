#include "task/readiness.h"

#include <algorithm>
#include <utility>

namespace shoal::task {
namespace {

constexpr Duration kPollMin = 10ms;
constexpr Duration kPollMax = 250ms;
// Where a look costs next to nothing: the wait grows with the time that the worker has taken already, since its start
// or since it claims to be ready, so that it adds a few hundredths to any start.
constexpr Duration kLookMin = 500us;
constexpr Duration kLookMinOfClaim = 100us;
constexpr int kLookShare = 64;
// Beside a worker that takes most connections: the more are made, the sooner the new one gets one.
constexpr Duration kPollMaxOfClaim = 100ms;
// A probe that neither succeeds nor fails (a full queue drops the handshake) is given up and made anew.
constexpr Duration kConnectTimeout = 3s;
// Between two checks that may start a program each: an eighth of the time that the worker has taken so far.
constexpr Duration kCheckPauseMin = 50ms;
constexpr Duration kCheckPauseMax = 1s;
constexpr int kCheckPauseShare = 8;
// How long a worker that claims to be ready is looked for at the port before it is believed without having been seen.
constexpr Duration kDoubtFor = 3s;
constexpr Duration kDoubtAgain = 1s;
// After so many probes that cannot say anything it need not wait for that.
constexpr std::uint32_t kBlindProbesMost = 3;
// A connection that has waited for so long is one that nobody accepts.
constexpr Duration kWaitOfNobody = 250ms;
// So many in a row come from a worker that closes with SO_LINGER 0, not from one that binds its port anew.
constexpr std::uint32_t kResetsOfAccepting = 3;

}  // namespace

std::string_view to_text(ReadyBy by) {
  switch (by) {
    case ReadyBy::kNotify: return "notify";
    case ReadyBy::kAcceptQueue: return "accept-queue";
    case ReadyBy::kHttp: return "http";
    case ReadyBy::kConnect: return "connect";
    case ReadyBy::kDelay: return "delay";
    case ReadyBy::kCommand: return "command";
  }
  SHOAL_UNREACHABLE();
}

void Readiness::tick(Instant now, const ReadinessOutbox& out) {
  SHOAL_ASSERT(out.empty());
  SHOAL_ASSERT(now >= now_);
  now_ = now;
}

void Readiness::on_worker_started(Instant now, ReadinessOutbox& out, bool beside_another) {
  tick(now, out);
  beside_another_ = beside_another;
  taken_by_others_ = resets_ = 0;
  pause_ = kPollMin;
  next_ = kNever;
  started_ = looking_since_ = now;
  http_status_ = 0;
  claim_.reset();
  doubt_at_ = kNever;
  look_wait_ = options_.look_after;
  const bool looks = look_wait_ > Duration{} && options_.mode != ReadyMode::kDelay;
  look_at_ = looks ? now + look_wait_ : kNever;
  switch (options_.mode) {
    case ReadyMode::kNotify: phase_ = Phase::kWaiting; return;
    case ReadyMode::kDelay:
      phase_ = Phase::kWaiting;
      next_ = now + options_.delay;
      return;
    case ReadyMode::kHttp:
    case ReadyMode::kTcp:
    case ReadyMode::kCheck:
    case ReadyMode::kAuto: connect(out); return;
  }
}

void Readiness::on_port_changed(Instant now, ReadinessOutbox& out, bool beside_another) {
  tick(now, out);
  beside_another_ = beside_another;
  resets_ = blind_probes_ = 0;
  pause_ = kPollMin;
  looking_since_ = now;
  http_status_ = 0;
  if (claim_) doubt_at_ = now + kDoubtFor;
  if (phase_ != Phase::kWaiting) connect(out);
}

void Readiness::connect(ReadinessOutbox& out) {
  phase_ = Phase::kConnecting;
  seen_filled_ = false;
  byte_sent_ = false;
  empty_readings_ = 0;
  waiting_since_ = kNever;
  if (is_checking()) {
    next_ = now_ + options_.check_timeout;
    out.add(RunCheck{});
  } else if (options_.mode == ReadyMode::kHttp && !beside_another_) {
    next_ = now_ + options_.check_timeout;
    out.add(ProbeHttp{});
  } else {
    next_ = now_ + kConnectTimeout;
    out.add(ProbeConnect{});
  }
}

void Readiness::read_later(Instant now) {
  if (is_checking()) {
    next_ =
        now + rng_.jittered(std::clamp<Duration>((now - started_) / kCheckPauseShare, kCheckPauseMin, kCheckPauseMax));
    return;
  }
  if (!beside_another_ && options_.mode != ReadyMode::kHttp) {
    const Duration least = claim_ ? kLookMinOfClaim : kLookMin;
    next_ = now + rng_.jittered(std::clamp<Duration>((now - looking_since_) / kLookShare, least, kPollMax));
    return;
  }
  next_ = now + rng_.jittered(pause_);
  pause_ = std::min(pause_ * 2, claim_ && beside_another_ ? kPollMaxOfClaim : kPollMax);
}

void Readiness::count_blind_probe(Instant now) {
  if (++blind_probes_ == kBlindProbesMost && claim_) doubt_at_ = earlier(doubt_at_, now);
}

void Readiness::claim(Instant now, ReadyBy by, ReadinessOutbox& out) {
  if (!options_.has_port) return ready(by, out);
  if (claim_) return;
  claim_ = by;
  looking_since_ = now;
  doubt_at_ = now + kDoubtFor;
  blind_probes_ = 0;
  // Counted anew: something is wrong with a worker that claims to be ready and serves nobody.
  look_wait_ = options_.look_after;
  if (look_wait_ > Duration{}) look_at_ = earlier(look_at_, now + look_wait_);
  if (phase_ == Phase::kWaiting) connect(out);
}

/// Somebody was seen to accept, which is what a claim needs.
void Readiness::accepted(ReadyBy by, ReadinessOutbox& out) { ready(claim_.value_or(by), out); }

void Readiness::ready(ReadyBy by, ReadinessOutbox& out) {
  // The rest of an HTTP answer may be under way: its connection is the shell's to end.
  const bool has_probe =
      options_.mode != ReadyMode::kHttp && (phase_ == Phase::kConnecting || phase_ == Phase::kReading);
  phase_ = Phase::kOff;
  next_ = kNever;
  look_at_ = kNever;
  doubt_at_ = kNever;
  if (has_probe) out.add(CloseProbe{});
  out.add(WorkerReady{by});
}

void Readiness::on_notify_ready(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ == Phase::kOff) return;
  // With kHttp, kTcp or kDelay the operator has said what counts, and it is not this.
  if (options_.mode == ReadyMode::kAuto || options_.mode == ReadyMode::kNotify) claim(now, ReadyBy::kNotify, out);
}

void Readiness::on_connected(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ != Phase::kConnecting || (options_.mode == ReadyMode::kHttp && !beside_another_)) return;
  connected_at_ = now;
  phase_ = Phase::kReading;
  if (!beside_another_) pause_ = kPollMin;  // Else it grows: the other one should not be flooded.
  next_ = now + kPollMax;                   // Should no reading come.
  read(out);
}

void Readiness::on_connect_failed(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ == Phase::kReading) return;  // See the header: the queue tells whether it was taken.
  if (phase_ != Phase::kConnecting) return;
  phase_ = Phase::kRetryPause;
  resets_ = 0;
  if (options_.socket_is_passed) count_blind_probe(now);  // Shoal listens there: it is not the worker that refuses.
  read_later(now);
}

void Readiness::on_check(Instant now, bool passed, ReadyBy by, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ != Phase::kConnecting || !is_checking()) return;
  phase_ = passed ? Phase::kWaiting : Phase::kRetryPause;
  if (passed) return claim(now, by, out);
  read_later(now);
}

void Readiness::on_reset(Instant now, ReadinessOutbox& out) {
  if (phase_ != Phase::kReading || !binds_itself() || beside_another_) return on_connect_failed(now, out);
  tick(now, out);
  if (waiting_since_ != kNever && now - waiting_since_ >= kWaitOfNobody) resets_ = 0;
  if (++resets_ == kResetsOfAccepting) return accepted(ReadyBy::kConnect, out);
  phase_ = Phase::kRetryPause;
  read_later(now);
}

void Readiness::on_http_answer(Instant now, int status, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ != Phase::kConnecting || options_.mode != ReadyMode::kHttp) return;
  http_status_ = status;
  if (options_.statuses.contains(status)) return ready(ReadyBy::kHttp, out);
  phase_ = Phase::kRetryPause;
  read_later(now);
}

void Readiness::on_reading(Instant now, const QueueReading& reading, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ != Phase::kReading) return;
  if (reading.defer_accept && !byte_sent_) {
    byte_sent_ = true;
    seen_filled_ = false;
    empty_readings_ = 0;
    out.add(SendProbeByte{});
  } else if (reading.depth > 0) {
    seen_filled_ = true;
    waiting_since_ = earlier(waiting_since_, now);
    empty_readings_ = 0;
  } else {
    ++empty_readings_;
    if (seen_filled_ || empty_readings_ >= 2) return accepted(ReadyBy::kAcceptQueue, out);
    next_ = now + rng_.jittered(kLookMinOfClaim);  // It need not have been in the queue yet.
    return;
  }
  read_later(now);
}

void Readiness::on_accepted(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ == Phase::kReading && !beside_another_) accepted(ReadyBy::kAcceptQueue, out);
}

void Readiness::on_owner(Instant now, Owner owner, bool defer_accept, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ != Phase::kReading) return;
  if (!beside_another_) return on_own_socket(now, owner, out);
  switch (owner) {
    case Owner::kNobodyYet:
      waiting_since_ = earlier(waiting_since_, now);
      if (defer_accept && !std::exchange(byte_sent_, true)) out.add(SendProbeByte{});
      return read_later(now);
    case Owner::kThisWorker:
      if (options_.mode != ReadyMode::kHttp) {
        return accepted(binds_itself() ? ReadyBy::kConnect : ReadyBy::kAcceptQueue, out);
      }
      phase_ = Phase::kConnecting;
      next_ = now + options_.check_timeout;
      out.add(SendProbeRequest{});
      return;
    case Owner::kAnother:
    case Owner::kUnknown:
    case Owner::kHidden:
      if (owner != Owner::kAnother) count_blind_probe(now);
      ++taken_by_others_;
      phase_ = Phase::kRetryPause;
      out.add(CloseProbe{});
      return read_later(now);
  }
}

/// Nobody but the worker can accept there.
void Readiness::on_own_socket(Instant now, Owner owner, ReadinessOutbox& out) {
  if (owner == Owner::kNobodyYet) {
    waiting_since_ = earlier(waiting_since_, now);
  } else if (owner == Owner::kThisWorker || now - connected_at_ >= kDoubtFor) {
    return accepted(ReadyBy::kConnect, out);
  }
  read_later(now);
}

void Readiness::read(ReadinessOutbox& out) {
  if (beside_another_ || binds_itself()) {
    out.add(AskOwner{});
  } else {
    out.add(ReadQueue{});
  }
}

void Readiness::on_deadline(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (now >= look_at_) look(now, out);
  if (now >= doubt_at_) doubt(now, out);
  if (now < next_) return;
  switch (phase_) {
    case Phase::kOff: next_ = kNever; return;
    case Phase::kWaiting: return claim(now, ReadyBy::kDelay, out);
    case Phase::kConnecting:
      out.add(CloseProbe{});
      phase_ = Phase::kRetryPause;
      read_later(now);
      return;
    case Phase::kRetryPause: connect(out); return;
    case Phase::kReading:
      next_ = now + kPollMax;  // Should no reading come.
      read(out);
      return;
  }
}

void Readiness::look(Instant now, ReadinessOutbox& out) {
  look_wait_ *= 2;
  look_at_ = now + look_wait_;
  out.add(NotReadyYet{now - started_, http_status_, claim_.has_value()});
}

void Readiness::doubt(Instant now, ReadinessOutbox& out) {
  doubt_at_ = now + kDoubtAgain;
  // Else nothing is known: no connection stands, or others take them all, or nobody can say who.
  const bool nobody_accepts = waiting_since_ != kNever && now - waiting_since_ >= kWaitOfNobody;
  if (phase_ != Phase::kReading || !nobody_accepts) out.add(AskDoubt{});
}

void Readiness::on_doubt(Instant now, Doubt doubt, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ == Phase::kOff || !claim_ || doubt == Doubt::kSure) return;
  // Beside another worker it is tried on: who waits in a way that does not show gets one of the next connections.
  // Not where nobody can say who got them: some servers close a silent connection at once.
  if (doubt == Doubt::kIdle && beside_another_ && blind_probes_ < kBlindProbesMost) return;
  ready(*claim_, out);
}

void Readiness::stop(Instant now, ReadinessOutbox& out) {
  tick(now, out);
  if (phase_ == Phase::kConnecting || phase_ == Phase::kReading) out.add(CloseProbe{});
  phase_ = Phase::kOff;
  next_ = kNever;
  look_at_ = kNever;
  doubt_at_ = kNever;
}

}  // namespace shoal::task

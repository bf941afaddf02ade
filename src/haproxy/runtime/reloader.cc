#include "haproxy/runtime/reloader.h"

#include <algorithm>

namespace shoal::haproxy {
namespace {

// We pause before a reload, because HAProxy's master ignores SIGUSR2 while it finishes the previous one. In
// measurements, signals 60 ms apart lost a reload in 1 of 6 tries, and signals at least 150 ms apart lost none.
constexpr Duration kReloadPause = 200ms;
// The sidecar can track the requests of only a few old HAProxy processes. At that limit, a reload waits up to this long
// for one to exit. The wait must be bounded, because a websocket can keep an old process alive for hours.
constexpr Duration kCrowdedTimeout = 10s;
constexpr Duration kCrowdedPoll = 250ms;
// A busy master is polled often, because it is usually ready within milliseconds and the next reload is waiting.
constexpr Duration kMasterPoll = 20ms;
// If we cannot inspect HAProxy's master, we assume that it may ignore signals for this long after the runtime socket
// first responds. An idle machine needs only milliseconds, and the rest is a margin for a busy one.
constexpr Duration kMasterStartMax = 3s;
// A reload request that HAProxy may have ignored is repeated after this time. A reload with 10,000 servers takes about
// as long on a busy machine, so a shorter wait risks reloading twice.
constexpr Duration kRepeatLostAfter = 2s;
// If an HAProxy gets a new process within this time of a reload request, we conclude that our requests reach it. The
// time exceeds kConfirmTimeout, so that even a reload that completes after its timeout counts as evidence.
constexpr Duration kFollowsWithin = 60s;
// If HAProxy does not match the file, we request up to this many extra reloads. One is not enough, because HAProxy
// ignores a request while it is still loading an older file.
constexpr int kRepeatsMax = 2;
// We stop waiting for an HAProxy after it has missed this many reloads that worked for the other HAProxies. This
// applies once one of our requests has reloaded that HAProxy. Until then we give up after a single miss, because the
// reload command may not cover that HAProxy at all, and each miss makes us wait for kConfirmTimeout.
constexpr int kMissesMax = 5;

}  // namespace

Reloader::Reloader(const Options& options, Rng rng) : rng_(rng), sockets_(options.is_master.size()) {
  if (options.has_command) targets_.push_back({Effect::Kind::kRunCommand, 0, sockets_.size()});
  for (std::size_t i = 0; i < sockets_.size(); ++i) {
    if (!options.has_command && (options.is_master[i] || (options.is_supervised && i == 0))) {
      targets_.push_back({options.is_master[i] ? Effect::Kind::kAskMaster : Effect::Kind::kSignalMaster, i, i + 1});
    }
    sockets_[i].misses_left = target_of(i) != nullptr ? 1 : 0;
  }
}

void Reloader::observe(Instant now, std::size_t index, Process process, bool is_crowded) {
  Socket& socket = sockets_[index];
  socket.process = process;
  socket.is_crowded = is_crowded;
  Target* const target = target_of(index);
  if (process.pid == 0 || target == nullptr) return;
  const bool is_new = std::exchange(socket.last_process, process) != process;
  if (is_new) socket.first_seen = now;
  if (socket.progress == Progress::kWasDown) {
    // This HAProxy was down at the last reload request and is back. It may need another reload, because we do not know
    // which file it loaded, and the request may have failed only because it was down.
    socket.progress = Progress::kNotAwaited;
    target->repeats = 0;
    // An HAProxy that appears soon after the request may have been starting at the time. It may have read the previous
    // file and ignored the signal, so reload again even though the reload command reported success.
    const bool was_starting =
        is_new && now < target->requested_at + kConfirmTimeout && !any(*target, Progress::kReplaced);
    const bool is_unconfirmed =
        target->phase == Phase::kLoading || target->is_backing_off() || (target->phase == Phase::kIdle && was_starting);
    if (is_unconfirmed && !any(*target, Progress::kAwaited)) enter(*target, Phase::kQueued, now + kReloadPause);
  } else if (is_new) {
    if (target->requested_at != Instant{} && now < target->requested_at + kFollowsWithin)
      socket.misses_left = kMissesMax;
    if (socket.progress != Progress::kAwaited) return;
    socket.progress = Progress::kReplaced;
    if (target->phase == Phase::kCommandRunning || confirm(now, *target)) return;
    // One HAProxy reloaded after the timeout, so the command is slow but works. Restart the timeout for the rest.
    if (target->phase == Phase::kTimedOut) enter(*target, Phase::kLoading, now + kConfirmTimeout);
  }
}

void Reloader::on_file_written(Instant now) {
  compared_hash_ = 0;
  for (Target& target : targets_) {
    target.is_outdated = true;
    target.same_file_failures = 0;
    if (target.is_backing_off()) {
      target.deadline = std::min(target.deadline, std::max(target.retry.not_before(), now + kReloadPause));
    }
    // Skip the back-off if some HAProxies did reload, so that one failing HAProxy does not delay the working ones.
    const bool has_partly_worked = target.is_backing_off() && any(target, Progress::kReplaced);
    if (target.phase == Phase::kIdle || has_partly_worked) enter(target, Phase::kQueued, now + kReloadPause);
  }
  for (std::size_t i = 0; i < sockets_.size(); ++i) report_out_of_reach(i);
}

void Reloader::compare(Instant now, std::uint64_t file_hash, std::uint64_t file_time_sec, bool servers_match) {
  if (std::exchange(compared_hash_, file_hash) != file_hash) {
    for (Target& target : targets_) target.repeats = 0;
  }
  const auto is_older = [&](const Socket& s) { return s.process.pid != 0 && s.process.start_time_sec < file_time_sec; };
  // `servers_match` does not say which HAProxy differs from the file. A mismatch therefore reloads all of them, unless
  // it is explained by an HAProxy that we already know to be outdated.
  bool is_explained = servers_match;
  for (std::size_t i = 0; i < sockets_.size(); ++i) {
    const Socket& socket = sockets_[i];
    if (socket.process.pid == 0 || is_alias(i)) continue;
    if (is_older(socket)) report_out_of_reach(i);
    is_explained = is_explained || socket.misses_left == 0 || is_older(socket) || target_of(i)->phase != Phase::kIdle;
  }
  for (Target& target : targets_) {
    bool differs = false;
    for (std::size_t i = target.first; i < target.end; ++i) {
      const Socket& socket = sockets_[i];
      if (socket.process.pid != 0 && socket.misses_left > 0) differs = differs || is_older(socket) || !is_explained;
    }
    if (!differs || target.phase != Phase::kIdle) continue;
    if (target.repeats < kRepeatsMax) enter(target, Phase::kQueued, now);
    if (target.repeats == kRepeatsMax) effects_.push_back({Effect::Kind::kOtherFile, target.first});
    target.repeats = std::min(target.repeats, kRepeatsMax) + 1;
  }
}

void Reloader::reset_backoff(Instant now) {
  for (Target& target : targets_) {
    target.retry.reset();
    target.same_file_failures = 0;
    if (target.is_backing_off()) enter(target, Phase::kQueued, now + kReloadPause);
  }
}

void Reloader::on_command_exit(Instant now, const std::string& error) {
  Target& target = targets_.front();
  // Even a command that exits with an error counts as successful if new HAProxy processes have appeared.
  if ((error.empty() || any(target, Progress::kReplaced)) && confirm(now, target)) return;
  if (!error.empty()) return fail(now, target, Phase::kFailed, error);
  if (may_be_lost(target)) return enter(target, Phase::kMaybeLost, now + rng_.jittered(kRepeatLostAfter));
  enter(target, Phase::kLoading, now + kConfirmTimeout);
}

void Reloader::on_request_failed(Instant now, std::size_t socket, const std::string& reason) {
  Target* const target = target_of(socket);
  if (target != nullptr && target->phase == Phase::kLoading) fail(now, *target, Phase::kFailed, reason);
}

void Reloader::on_deadline(Instant now) {
  for (Target& target : targets_) {
    if (now < target.deadline) continue;
    if (target.phase == Phase::kLoading) {
      time_out(now, target);
    } else if (target.phase == Phase::kMaybeLost && !may_be_lost(target)) {
      enter(target, Phase::kLoading, now + kConfirmTimeout);
    } else {
      request(now, target);
    }
  }
}

Instant Reloader::next_deadline() const {
  Instant next = kNever;
  for (const Target& target : targets_) next = std::min(next, target.deadline);
  return next;
}

std::string_view Reloader::failure(std::size_t socket) const {
  for (const Target& target : targets_) {
    const bool is_its = target.first <= socket && socket < target.end;
    if (is_its && sockets_[socket].progress != Progress::kReplaced && !is_alias(socket)) return target.failure;
  }
  return {};
}

bool Reloader::will_reload_first(Instant now) const {
  if (sockets_.empty() || sockets_.front().misses_left == 0) return false;
  const Target& target = targets_.front();
  // If the file changed during the current reload, a second reload will follow. We expect it soon only if the current
  // reload began recently. Otherwise the current reload may have failed, and must time out first.
  const bool is_prompt = target.phase != Phase::kIdle && now < target.requested_at + kRepeatLostAfter;
  return target.phase == Phase::kQueued || (is_prompt && target.is_outdated);
}

bool Reloader::is_busy() const {
  return std::any_of(targets_.begin(), targets_.end(), [](const Target& target) {
    return target.is_backing_off() ? target.is_outdated : target.phase != Phase::kIdle;
  });
}

void Reloader::enter(Target& target, Phase phase, Instant deadline) {
  if (phase != Phase::kQueued) target.held_since = kNever;
  target.phase = phase;
  target.deadline = deadline;
}

void Reloader::request(Instant now, Target& target) {
  if (is_alias(target.first)) {
    target.failure.clear();
    return enter(target, Phase::kIdle, kNever);
  }
  target.held_since = std::min(target.held_since, now);
  const Duration held = now - target.held_since;
  for (std::size_t i = target.first; i < target.end; ++i) {
    if (sockets_[i].is_crowded && held < kCrowdedTimeout) return enter(target, Phase::kQueued, now + kCrowdedPoll);
    const bool is_loading = sockets_[i].master == Master::kLoading && sockets_[i].misses_left > 0;
    if (is_loading && held < kConfirmTimeout) return enter(target, Phase::kQueued, now + kMasterPoll);
  }
  for (std::size_t i = target.first; i < target.end; ++i) {
    Socket& socket = sockets_[i];
    socket.progress = socket.process.pid == 0 ? Progress::kWasDown : Progress::kAwaited;
    if (socket.misses_left == 0) socket.progress = Progress::kNotAwaited;
    socket.may_have_missed = socket.master == Master::kUnknown && now < socket.first_seen + kMasterStartMax;
  }
  target.is_outdated = false;
  target.requested_at = now;
  effects_.push_back({target.request, target.first});
  if (target.request == Effect::Kind::kRunCommand) return enter(target, Phase::kCommandRunning, kNever);
  enter(target, Phase::kLoading, now + kConfirmTimeout);
}

/// If every awaited HAProxy has reloaded, records the success and returns true.
bool Reloader::confirm(Instant now, Target& target) {
  if (any(target, Progress::kAwaited)) return false;
  effects_.push_back({Effect::Kind::kLoaded, target.first, now - target.requested_at});
  ++confirmed_;
  target.retry.reset();
  target.same_file_failures = 0;
  target.failure.clear();
  enter(target, target.is_outdated ? Phase::kQueued : Phase::kIdle, target.is_outdated ? now + kReloadPause : kNever);
  return true;
}

void Reloader::time_out(Instant now, Target& target) {
  bool is_answering = false;
  for (std::size_t i = target.first; i < target.end; ++i) {
    Socket& socket = sockets_[i];
    if (socket.progress != Progress::kAwaited) continue;
    is_answering = is_answering || socket.process.pid != 0;
    if (!any(target, Progress::kReplaced)) continue;
    if (socket.process.pid == 0) {
      // Stop waiting for an HAProxy that is down. Otherwise the reload would count as failed, and the retry would
      // reload the working HAProxies again.
      socket.progress = Progress::kWasDown;
    } else if (--socket.misses_left == 0) {
      socket.progress = Progress::kNotAwaited;
      socket.is_reported = false;
      report_out_of_reach(i);
    }
  }
  if (any(target, Progress::kReplaced) && confirm(now, target)) return;
  fail(now, target, Phase::kTimedOut,
       is_answering ? "the same process still answers on the runtime socket"
                    : "no HAProxy answers on its runtime socket");
}

void Reloader::fail(Instant now, Target& target, Phase phase, const std::string& reason) {
  if (target.retry.fail(now, reason, rng_)) effects_.push_back({Effect::Kind::kFailed, target.first, {}, reason});
  const bool others_need_the_file = target.is_outdated && any(target, Progress::kReplaced);
  enter(target, phase, others_need_the_file ? now + kReloadPause : target.retry.not_before());
  target.failure = reason;
  if (target.is_outdated) return;
  const Duration wait = wait_after(target.same_file_failures++, RetryState::kFirstWait, kSameFileMaxWait);
  if (wait > RetryState::kMaxWait) target.deadline = now + rng_.jittered(wait);
}

void Reloader::report_out_of_reach(std::size_t index) {
  Socket& socket = sockets_[index];
  if (socket.misses_left > 0 || socket.process.pid == 0 || is_alias(index)) return;
  if (!std::exchange(socket.is_reported, true)) effects_.push_back({Effect::Kind::kOutOfReach, index});
}

Reloader::Target* Reloader::target_of(std::size_t socket) {
  const auto found = std::find_if(targets_.begin(), targets_.end(),
                                  [socket](const Target& t) { return t.first <= socket && socket < t.end; });
  return found == targets_.end() ? nullptr : &*found;
}

bool Reloader::any(const Target& target, Progress progress) const {
  return std::any_of(sockets_.data() + target.first, sockets_.data() + target.end,
                     [progress](const Socket& socket) { return socket.progress == progress; });
}

bool Reloader::may_be_lost(const Target& target) const {
  return std::any_of(sockets_.data() + target.first, sockets_.data() + target.end, [](const Socket& socket) {
    return socket.may_have_missed && socket.progress == Progress::kAwaited && socket.process.pid != 0;
  });
}

/// Returns true if this socket belongs to an HAProxy that we already reload through another socket. Where there is a
/// choice, we reload through the master socket.
bool Reloader::is_alias(std::size_t socket) const {
  bool has_twin = false;
  for (const Target& target : targets_) {
    if (target.request == Effect::Kind::kRunCommand) return false;
    if (target.first == socket && target.request == Effect::Kind::kAskMaster) return false;
    has_twin = has_twin || (target.first != socket && sockets_[target.first].process == sockets_[socket].process);
  }
  return has_twin && sockets_[socket].process.pid != 0;
}

}  // namespace shoal::haproxy

#include "task/supervisor_log.h"

namespace shoal::task {
namespace {

/// What nobody wanted who started the task so, with what to change.
void log_with_cure(Log& log, const Note& note, const NoteContext& context) {
  if (note.kind == Note::Kind::kDrainSkipped) {
    log.warn(
        "SIGQUIT stops the worker without a drain, and requests in flight may fail; if something stops the task "
        "with it routinely, set task.drain_on = [\"SIGQUIT\"]",
        {{"elapsed_ms", note.elapsed}});
  } else if (note.kind == Note::Kind::kEndedAfterSignal) {
    log.warn(
        "the worker ended after a signal that was passed on to it, without a drain; where the platform stops the task "
        "with that signal, set STOPSIGNAL SIGTERM, or name the signal in task.drain_on",
        {{"signal", note.number}, {"elapsed_ms", note.elapsed}});
  } else {
    log.warn(
        "the worker went into the background, where shoal cannot watch it; what runs on is ended. Keep it in the "
        "foreground: gunicorn without --daemon, apache2 -DFOREGROUND, nginx -g 'daemon off;', in a script `exec "
        "./server` in place of `./server &`",
        {{"runs_on", context.left_behind}, {"elapsed_ms", note.elapsed}});
  }
}

void warn_of_early_end(Log& log, const Note& note) {
  log.warn("the server stopped before the drain was over; requests may have been cut",
           {{"elapsed_ms", note.elapsed},
            {"fix",
             "if it has crashed, see its output and worker.restart; otherwise send the stop signal to shoal alone, and "
             "stop an attached server only after shoal has exited"}});
}

}  // namespace

void log_note(Log& log, const Note& note, const NoteContext& context) {
  const auto line = [&](LogLevel level, std::string_view words, std::string_view key = {}) {
    if (key.empty()) return log.write(level, words, {{"elapsed_ms", note.elapsed}});
    log.write(level, words, {{key, note.number}, {"elapsed_ms", note.elapsed}});
  };
  const LogLevel if_expected = note.number != 0 && !context.stopping ? LogLevel::kWarn : LogLevel::kInfo;
  if (context.server_left_early) warn_of_early_end(log, note);
  switch (note.kind) {
    case Note::Kind::kEndedInDrain: return warn_of_early_end(log, note);
    case Note::Kind::kWorkerReady: return line(LogLevel::kInfo, "worker ready");
    case Note::Kind::kStopRequested:
      return log.info("stop requested", {{"fast", note.number != 0}, {"elapsed_ms", note.elapsed}});
    case Note::Kind::kWorkerExited: return line(if_expected, "worker exited", "status");
    case Note::Kind::kDrainSkipped:
    case Note::Kind::kEndedAfterSignal:
    case Note::Kind::kInBackground: return log_with_cure(log, note, context);
    case Note::Kind::kStartCancelled:
    case Note::Kind::kWorkerNotStarted: return line(LogLevel::kError, "worker not started", "exit_code");
    case Note::Kind::kNotReadyInTime:
      return log.error("worker was not ready within worker.ready_timeout; it is stopped",
                       {{"elapsed_ms", note.elapsed}, {"advice", context.advice}, {"port", context.port}});
    case Note::Kind::kRestartDue:
      return log.warn("the worker is started anew",
                      {{"in_ms", note.elapsed}, {"restarts", note.number}, {"reason", "restarting the worker"}});
    case Note::Kind::kWithdrawn: return line(LogLevel::kInfo, "withdrawn until a worker is ready");
    case Note::Kind::kRestartWanted: return line(LogLevel::kWarn, "the unhealthy worker is replaced");
    case Note::Kind::kToldToEnd: return line(LogLevel::kInfo, "worker told to stop; a new one follows", "signal");
    case Note::Kind::kEndedByForce: return line(LogLevel::kWarn, "worker did not stop in time; killed");
    case Note::Kind::kGroupAbandoned:
      return log.error("something of the worker survives SIGKILL; going on without its end",
                       {{"generation", note.number},
                        {"elapsed_ms", note.elapsed},
                        {"reason", "a worker process did not exit after SIGKILL"}});
    case Note::Kind::kRenewalBegun:
      return line(LogLevel::kInfo, "renewal: a new generation of the worker", "generation");
    case Note::Kind::kRenewalRemembered:
      return log.info("renewal remembered until the present start is over",
                      {{"elapsed_ms", note.elapsed}, {"reason", "SIGHUP deferred while a worker is starting"}});
    case Note::Kind::kRenewed: return line(LogLevel::kInfo, "renewal: the new generation serves", "generation");
    case Note::Kind::kNewNotStarted:  // The reason has been said as an error.
      return line(LogLevel::kInfo, "renewal given up; the present worker goes on", "exit_code");
    case Note::Kind::kNewExited:
      return line(LogLevel::kError,
                  "renewal given up: the new generation exited before it served; the present worker goes on", "status");
    case Note::Kind::kNewNotReady:
      if (context.taken_by_others > 0) {
        return log.error(
            "renewal given up: within worker.ready_timeout the present worker took every connection that shoal made to "
            "see whether the new generation accepts; it goes on. Set worker.ready to notify (READY=1) or delay:SECONDS",
            {{"generation", note.number}, {"tries", context.taken_by_others}, {"elapsed_ms", note.elapsed}});
      }
      return line(LogLevel::kError,
                  "renewal given up: the new generation was not ready within worker.ready_timeout; the present worker "
                  "goes on",
                  "generation");
    case Note::Kind::kNewUnhealthy:
      return line(LogLevel::kError, "renewal given up: the new generation is unhealthy", "generation");
    case Note::Kind::kNotMoved:
      return line(LogLevel::kError, "renewal given up: a HAProxy has not moved to the new port", "generation");
    case Note::Kind::kNewFailsRequests:
      return line(LogLevel::kError, "renewal given up: the new generation has failed its probation", "generation");
    case Note::Kind::kUndone: return line(LogLevel::kWarn, "renewal given up: a command has undone it", "generation");
    case Note::Kind::kMoving: return line(LogLevel::kInfo, "renewal: the new port is announced", "generation");
    case Note::Kind::kStopsFirst: return line(LogLevel::kInfo, "renewal: the worker is stopped first", "generation");
    case Note::Kind::kNewTakesOver:
      return line(LogLevel::kWarn, "the worker ended during its renewal; the new generation takes over", "generation");
    case Note::Kind::kOldTold: return line(LogLevel::kInfo, "a generation of the worker is told to stop", "signal");
    case Note::Kind::kOldKilled:
      return line(LogLevel::kWarn, "a generation of the worker did not stop in time; killed", "generation");
    case Note::Kind::kOldExited: return line(LogLevel::kInfo, "a generation of the worker exited", "status");
    case Note::Kind::kOldGone: return line(LogLevel::kInfo, "a generation of the worker is gone", "generation");
    case Note::Kind::kDrained: return line(LogLevel::kInfo, "drained");
    case Note::Kind::kDrainedWithoutConfirmation:
      return line(LogLevel::kInfo, "departed; not every sidecar confirmed the drain");
    case Note::Kind::kFormerCutShort:
    case Note::Kind::kDrainCutShort:
      return log.warn("drain cut short; requests may still be in flight", {{"in_flight", context.in_flight},
                                                                           {"sidecars_silent", context.sidecars_silent},
                                                                           {"elapsed_ms", note.elapsed}});
    case Note::Kind::kStopSignalSent: return line(LogLevel::kInfo, "worker told to stop", "signal");
    case Note::Kind::kWorkerKilled: return line(LogLevel::kWarn, "worker did not stop in time; killed");
    case Note::Kind::kLeft:
      if (context.left_alone) return line(LogLevel::kInfo, "there was no cluster to leave");
      return line(LogLevel::kInfo, "left the cluster");
    case Note::Kind::kLeaveCutShort: return line(LogLevel::kWarn, "leave cut short; peers will find out by themselves");
    case Note::Kind::kWorkerAbandoned:
      return log.error("worker survived SIGKILL until the end of the budget",
                       {{"elapsed_ms", note.elapsed}, {"reason", "stop timeout reached"}});
    case Note::Kind::kUnexpected:
      return log.error(
          "bug: an event that this state rules out",
          {{"state_event", note.number}, {"elapsed_ms", note.elapsed}, {"reason", "invalid state transition"}});
  }
}

}  // namespace shoal::task

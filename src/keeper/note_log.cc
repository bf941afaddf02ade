#include "keeper/note_log.h"

namespace shoal::keeper {

void log_note(Log& log, const Note& note, const NoteContext& context) {
  using Kind = Note::Kind;
  const auto ended = [&](std::string_view event) {
    log.write(context.is_stopping ? LogLevel::kInfo : LogLevel::kError, event,
              {{"status", note.number}, {"up_ms", note.elapsed}});
  };
  switch (note.kind) {
    case Kind::kProxyUp:
      return log.info("HAProxy is up", {{"pid", context.answering_pid}, {"elapsed_ms", note.elapsed}});
    case Kind::kProxyAdopted:
      return log.info("a HAProxy that an earlier shoal started is adopted", {{"pid", context.proxy_pid}});
    case Kind::kProxyForeign:
      return log.warn("a HAProxy answers that shoal did not start: it is used, and neither stopped nor reloaded",
                      {{"pid", context.answering_pid}});
    case Kind::kSocketSilent:
      return log.warn("the socket is held and no HAProxy answers: none is started beside it; tried again for ever",
                      {{"socket", context.socket}, {"reason", "the process on HAProxy's socket does not respond"}});
    case Kind::kSocketUnreachable:
      return log.error("HAProxy's socket cannot be opened: no HAProxy is started until it can; retrying",
                       {{"socket", context.socket}, {"reason", context.connect_failure}});
    case Kind::kProxyNotAnswering:
      if (!context.connect_failure.empty()) {
        return log.error("HAProxy's socket cannot be opened: the HAProxy that was started gets no servers",
                         {{"socket", context.socket}, {"reason", context.connect_failure}});
      }
      return log.warn("HAProxy runs and does not answer: does its `stats socket` stand in haproxy.socket?",
                      {{"socket", context.socket}, {"elapsed_ms", note.elapsed}});
    case Kind::kProxyExited: return ended("HAProxy ended");
    case Kind::kProxyFailedAtStart:
      return log.error("HAProxy ended before it was up; its own words stand above", {{"status", note.number}});
    case Kind::kProxyNotStarted: return;  // The caller has already logged this failure and its cause.
    case Kind::kProxyInBackground:
      return log.error("HAProxy ended with status 0 and nobody answers; it must stay in the foreground (-db)",
                       {{"socket", context.socket}});
    case Kind::kProxyRetry: return log.info("HAProxy is started again", {{"in_ms", note.elapsed}});
    case Kind::kForeignGone: return log.warn("the HAProxy that shoal did not start has gone; one is started");
    case Kind::kReloadNotOurs:
      return log.warn("HAProxy is not reloaded: shoal did not start it", {{"pid", context.answering_pid}});
    case Kind::kRenderOverdue:
      return log.warn("haproxy.template is not rendered in time; reloading the file as it is",
                      {{"elapsed_ms", note.elapsed},
                       {"fix", "see why the sidecar is down or slow; HAProxy is reloaded again once it has rendered"}});
    case Kind::kSidecarExited: return ended("the sidecar ended");
    case Kind::kSidecarNotStarted: return;  // The caller has already logged this failure and its cause.
    case Kind::kSidecarRetry: return log.info("the sidecar is started again", {{"in_ms", note.elapsed}});
    case Kind::kStopRequested:
      return log.info("stop of HAProxy requested", {{"fast", note.number != 0}, {"elapsed_ms", note.elapsed}});
    case Kind::kForeignLeft:
      return log.info("HAProxy goes on: shoal did not start it", {{"pid", context.answering_pid}});
    case Kind::kProxyGone: return log.info("HAProxy stopped", {{"status", note.number}, {"elapsed_ms", note.elapsed}});
    case Kind::kProxyIdle:
      return log.info("no request is left; HAProxy's idle connections and websockets are closed",
                      {{"elapsed_ms", note.elapsed}});
    case Kind::kMakingWay:
      return log.info("making way for the next shoal; HAProxy keeps serving", {{"pid", context.proxy_pid}});
    case Kind::kProxyCutShort:
      return log.warn("HAProxy still has requests at the end of the stop's budget; they are cut",
                      {{"elapsed_ms", note.elapsed}, {"reason", "stop timeout reached"}});
    case Kind::kProxyKilled: return log.warn("HAProxy did not stop in time; killed", {{"elapsed_ms", note.elapsed}});
    case Kind::kSidecarKilled:
      return log.warn("the sidecar did not stop in time; killed", {{"elapsed_ms", note.elapsed}});
    case Kind::kAbandoned:
      return log.error("the stop's budget is over; processes are left",
                       {{"elapsed_ms", note.elapsed}, {"reason", "stop timeout reached"}});
    case Kind::kUnexpected:
      return log.error("bug: an event that this state rules out",
                       {{"state_event", note.number}, {"reason", "invalid state transition"}});
  }
}

}  // namespace shoal::keeper

#include "status/sidecar/dropped_logs.h"

#include <string>
#include <string_view>

namespace shoal::status {
namespace {

// The warning is repeated only this often, because an overloaded HAProxy drops lines all the time, and shoal's own log
// may go to the same slow reader.
constexpr Duration kDroppedLogsPause = 1min;
// `shoal doctor` shows a loss until no line has been dropped for this long.
constexpr Duration kDroppedLogsShown = 1h;
constexpr std::string_view kDroppedLogsFix =
    "check that the program which collects the log keeps up, and that HAProxy has enough CPU time";

}  // namespace

void DroppedLogs::observe(Instant now, std::size_t proxy, const haproxy::Info& info, Log& log) {
  Process& known = processes_.at(proxy);
  if (known.pid != info.pid || known.start_time_sec != info.start_time_sec) known = {info.pid, info.start_time_sec};
  if (info.dropped_logs > known.dropped) {
    const std::uint64_t lines = info.dropped_logs - known.dropped;
    known.dropped = info.dropped_logs;
    total_ += lines;
    recent_ = (now < shown_until_ ? recent_ : 0) + lines;
    shown_until_ = now + kDroppedLogsShown;
  }
  if (total_ == logged_ || now < log_at_) return;
  log.warn("HAProxy has dropped lines of its log", {{"lines", total_ - logged_}, {"fix", kDroppedLogsFix}});
  logged_ = total_;
  log_at_ = now + kDroppedLogsPause;
}

void DroppedLogs::find_trouble(Instant now, std::vector<admin::Finding>& out) const {
  if (recent_ == 0 || now >= shown_until_) return;
  // This is no warning, because `shoal doctor` would then fail for an hour after a single line was lost.
  out.push_back({"HAProxy's log", "HAProxy has dropped " + std::to_string(recent_) + " of its lines",
                 "the access log lacks some requests", std::string(kDroppedLogsFix), admin::kInfo});
}

void DroppedLogs::measure(admin::Exposition& out) const {
  out.counter("shoal_haproxy_dropped_logs_total", "Lines that HAProxy has dropped from its log.");
  out.value(total_);
}

void LogOutput::find_trouble(std::vector<admin::Finding>& out) const {
  if (has_no_reader) {
    out.push_back({"HAProxy's log", "nothing reads HAProxy's stdout any more", "the access log has ended",
                   "stop the proxy and start it again, together with any program that collects its log"});
  } else if (!write_error.empty()) {
    out.push_back({"HAProxy's log", "its file cannot be written: " + write_error, "the access log loses its lines",
                   "check the disk of the file that gets shoal's stdout, and make room there"});
  }
}

void LogOutput::measure(admin::Exposition& out) const {
  out.gauge("shoal_haproxy_log_failing", "Whether HAProxy's stdout has no reader, or its file cannot be written.");
  out.value(has_no_reader || !write_error.empty() ? 1 : 0);
}

}  // namespace shoal::status

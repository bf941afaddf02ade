// Logs the news of a relay process, which copies output to a log file and has no other way to reach the operator.
#pragma once

#include "app/common/process.h"
#include "config/config.h"
#include "reactor/fs/relay_news.h"

namespace shoal::app {

inline void log_relay_news(Log& log, const reactor::RelayNews& news) {
  using Kind = reactor::RelayNews::Kind;
  switch (news.kind) {
    case Kind::kReplaced: return log.warn("the process shoal-log was killed, and another has taken its place");
    case Kind::kCannotReopen:
      return log.warn("a rotated log file cannot be opened; its lines still go to the old file",
                      {{"file", news.file},
                       {"reason", news.reason},
                       {"fix", "let shoal's user write the new file, or rotate with logrotate's copytruncate"}});
    case Kind::kCannotWrite:
      return log.error("a log file cannot be written; its lines are lost",
                       {{"file", news.file}, {"reason", news.reason}, {"fix", "check its disk, and make room there"}});
    case Kind::kWritesAgain:
      return log.warn("a log file can be written again", {{"file", news.file}, {"lines", news.lost_lines}});
  }
}

[[nodiscard]] inline reactor::RelayReport relay_report(const config::LogSettings& settings) {
  return [settings](const reactor::RelayNews& news) { log_relay_news(ProcessLog(settings).log(), news); };
}

}  // namespace shoal::app

#include "app/proxy/haproxy/revoked_sessions.h"

#include "app/haproxy/haproxy_program.h"
#include "base/words.h"
#include "haproxy/runtime/session_list.h"

namespace shoal::app {
namespace {

constexpr Duration kCutRoundGap = 1s;
// A server may still get a request just after the revocation, so one round without a session does not end the search.
constexpr int kCleanRoundsNeeded = 3;
// This outlasts a slow reload, during which the master does not answer.
constexpr int kCutRoundsMax = 60;

}  // namespace

RevokedSessions::RevokedSessions(reactor::Loop& loop, const config::Config& config, Log& log)
    : loop_(loop),
      log_(log),
      master_{.is_master = true, .text = master_socket_of(config), .name = master_socket_of(config), .place = {}},
      session_(loop),
      timer_(loop, [this] { ask({"@master show proc"}, &RevokedSessions::on_processes); }) {}

void RevokedSessions::cut_off(std::string_view backend, std::string_view server) {
  servers_.emplace(backend, server);
  rounds_ = clean_rounds_ = 0;
  if (!session_.is_busy()) timer_.at(loop_.now());
}

void RevokedSessions::ask(std::vector<std::string> commands, Step next) {
  session_.run(master_, std::move(commands), [this, next](const CliSession::Replies& replies) {
    replies.ok() && next != nullptr ? (this->*next)(replies.value()) : end_round(false);
  });
}

void RevokedSessions::on_processes(const std::vector<std::string>& replies) {
  prefixes_.clear();
  std::vector<std::string> commands;
  bool has_master = false;
  bool is_old = false;
  for (std::string_view rest = replies[0]; !rest.empty();) {
    // A row looks like "4712 worker 1 0d00h02m07s 2.6.12". The old workers follow the heading "# old workers".
    std::string_view line = take_until(rest, '\n');
    const std::string_view pid = take_word(line);
    const std::string_view type = take_word(line);
    has_master = has_master || type == "master";
    if (pid == "#") is_old = type == "old";
    if (!is_old || type != "worker") continue;
    commands.push_back(prefixes_.emplace_back("@!" + std::string(pid)) + " show sess");
  }
  commands.empty() ? end_round(has_master) : ask(std::move(commands), &RevokedSessions::on_sessions);
}

void RevokedSessions::on_sessions(const std::vector<std::string>& replies) {
  std::vector<std::string> commands;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    for (std::string_view rest = replies[i]; !rest.empty();) {
      const std::optional<haproxy::ListedSession> listed = haproxy::parse_session(take_until(rest, '\n'));
      if (!listed || !servers_.contains({std::string(listed->backend), std::string(listed->server)})) continue;
      commands.push_back(prefixes_[i] + " shutdown session " + std::string(listed->id));
    }
  }
  commands.empty() ? end_round(true) : ask(std::move(commands), nullptr);
}

void RevokedSessions::end_round(bool is_clean) {
  session_.close();
  clean_rounds_ = is_clean ? clean_rounds_ + 1 : 0;
  if (clean_rounds_ < kCleanRoundsNeeded && ++rounds_ < kCutRoundsMax) return timer_.at(loop_.now() + kCutRoundGap);
  if (!is_clean) {
    log_.warn("an old HAProxy process may still have connections to a revoked task",
              {{"socket", master_.text}, {"fix", "stop the task, or restart the proxy without --replace"}});
  }
  servers_.clear();
}

}  // namespace shoal::app

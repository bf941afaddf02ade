#include "status/task/port_guesses.h"

#include <string>

namespace shoal::status {
namespace {

constexpr char kStopsFirst[] =
    "a renewal stops the worker first, because its port is fixed, so requests wait, and a broken release takes the "
    "site down unless another task serves it";

// A reload refuses a change of task.listen or worker.socket.
constexpr char kAndRestart[] = ", and restart the task";

std::string listen_setting(const std::string& port) { return "task.listen = \"" + port + "\""; }
std::string socket_setting(const std::string& value) { return "worker.socket = \"" + value + "\""; }

/// task.listen alone would make shoal listen on the port, and some servers then take the next free one.
std::string settings_for(const std::string& port) { return listen_setting(port) + " and " + socket_setting("reserve"); }

admin::Guess own_port_guess(const PortFacts& facts) {
  const std::string port = std::to_string(facts.port);
  const std::string origin =
      facts.is_in_port_variable ? "which your variable PORT names" : "which the worker opened by itself";
  const std::string remedy = facts.is_in_port_variable ? "remove PORT from the worker's variables"
                                                       : "set " + socket_setting("reserve") +
                                                             " and give the server shoal's port, as in `--port {port}`";
  admin::Guess out{.kind = "own_port",
                   .seen = "shoal guessed that port " + port + ", " + origin + ", is for requests",
                   .cost = facts.stops_first ? kStopsFirst : "the task's start waits until the worker seems idle",
                   .fix = remedy + ", so that the old worker serves until the new one works, or keep this port with " +
                          settings_for(port) + "; then restart the task"};
  if (facts.rejected_port != 0) {
    out.cost += "; requests first went to port " + std::to_string(facts.rejected_port) +
                ", and will again when the whole task restarts";
  }
  if (facts.rivals.empty()) return out;
  admin::Guess ambiguous = ambiguous_guess(facts.port, facts.rivals, facts.is_withheld);
  if (facts.stops_first && !facts.is_withheld) ambiguous.cost.append("; ").append(kStopsFirst);
  return ambiguous;
}

admin::Guess second_start_guess(const PortFacts& facts) {
  admin::Guess out{.kind = "second_start",
                   .seen = "shoal guessed that the worker binds its port itself, because its first start failed",
                   .cost = "each start of the task runs the worker twice",
                   .fix = "set " + socket_setting("reserve")};
  if (facts.second_start == SecondStartCause::kNoReuseAddress) out.fix = "set " + socket_setting("reserve-close");
  if (facts.second_start == SecondStartCause::kOfferMisused) {
    out.seen = "shoal withholds PORT, because the worker bound that port where HAProxy cannot reach it";
    out.fix = "set " + socket_setting("pass");
  }
  if (facts.second_start == SecondStartCause::kSignalsParent) {
    out.seen = "shoal passes no socket, because the worker seems to take LISTEN_FDS for a restart of its own";
  }
  if (facts.source == task::PortSource::kOwn) {
    out.fix = "set " + settings_for(std::to_string(facts.port));
  } else if (facts.stops_first) {
    out.cost.append("; ").append(kStopsFirst);
  }
  out.fix += kAndRestart;
  return out;
}

}  // namespace

admin::Guess ambiguous_guess(std::uint16_t port, const std::vector<std::uint16_t>& rivals, bool is_withheld) {
  std::string others;
  for (const std::uint16_t rival : rivals) others.append(others.empty() ? "" : ", ").append(std::to_string(rival));
  return {.kind = "own_port",
          .seen = "shoal guessed that port " + std::to_string(port) +
                  " is for requests, but the worker has also opened " + others,
          .cost = is_withheld ? "the task serves neither port"
                              : "if the guess is wrong, requests reach a port that is not meant for them",
          .fix = "name the right port with " + listen_setting(std::to_string(rivals.front())) + " or " +
                 listen_setting(std::to_string(port)) + ", set " + socket_setting("reserve") + kAndRestart,
          .ambiguous = true};
}

std::vector<admin::Guess> guesses_of(const PortFacts& facts) {
  std::vector<admin::Guess> out;
  if (facts.source == task::PortSource::kOwn) out.push_back(own_port_guess(facts));
  if (facts.second_start != SecondStartCause::kNone) {
    out.push_back(second_start_guess(facts));
  } else if (facts.source == task::PortSource::kOffered) {
    out.push_back({.kind = "offered_port",
                   .seen = "the worker listens on the port that shoal offered in PORT",
                   .cost = "",
                   .fix = "set " + socket_setting("reserve") + kAndRestart});
  }
  return out;
}

void say_port_is_in_doubt(Log& log, std::uint16_t port, const std::vector<std::uint16_t>& rivals, bool is_withheld) {
  const admin::Guess guess = ambiguous_guess(port, rivals, is_withheld);
  log.write(is_withheld ? LogLevel::kError : LogLevel::kWarn, "the worker's port is in doubt",
            {{"port", port}, {"reason", guess.seen + "; " + guess.cost}, {"fix", guess.fix}});
}

void say_second_start(Log& log, SecondStartCause cause) {
  constexpr std::string_view kEvent = "the worker is started again";
  if (cause == SecondStartCause::kOfferMisused) {
    return log.info(
        kEvent,
        {{"reason", "HAProxy cannot reach it on the port in PORT; without PORT it may take the passed socket"}});
  }
  if (cause == SecondStartCause::kSignalsParent) {
    return log.info(kEvent,
                    {{"reason",
                      "it seems to take LISTEN_FDS for a restart of its own, and to send its parent SIGTERM, as Gitea "
                      "does; this time it gets no socket"},
                     {"fix", "to skip the first attempt, set " + settings_for("PORT") + " with the server's port"}});
  }
  log.info(kEvent, {{"reason", "it has failed while shoal held its port; this time it can bind the port itself"},
                    {"fix", cause == SecondStartCause::kPortWasHeld
                                ? "to skip the first attempt, set worker.socket = \"reserve\""
                                : "to skip the first attempt, make the server bind with SO_REUSEADDR"}});
}

}  // namespace shoal::status

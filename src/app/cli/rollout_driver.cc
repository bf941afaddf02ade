#include "app/cli/rollout_driver.h"

#include <algorithm>
#include <utility>

#include "app/cli/own_token.h"
#include "app/cli/rollout_check.h"
#include "app/cli/share_driver.h"
#include "app/common/process.h"
#include "base/backoff.h"
#include "base/rng.h"
#include "base/safe_text.h"
#include "cli/rollout/rollout_notes.h"
#include "cli/rollout/rollout_snapshot.h"
#include "cli/rollout/rollout_text.h"
#include "cli/share/refusal_watch.h"
#include "cli/share/share_answer.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::app {
namespace {

constexpr Duration kRolloutPollEvery = 1s;  // This matches the interval at which a sidecar reads HAProxy's counters.
// While we wait for sidecars to apply a change, the poll interval starts short and doubles up to kRolloutPollEvery.
constexpr Duration kQuickPollFirst = 10ms;
// Progress is printed at least this often, so that a long step does not look like a hang.
constexpr Duration kProgressEveryMost = 10s;
/// The rollout gives up if the cluster member that relays our requests to the sidecars is unreachable for this long.
/// The time allows for a quick restart, but is short because nobody monitors the new tasks meanwhile.
constexpr Duration kMemberLostAfter = 5s;
// Sidecars get this long to catch up before a rollout is refused, because they lag briefly whenever a task starts or
// stops. Without the wait, a rollout that directly followed a task's start was refused one time in twelve.
constexpr Duration kFitWait = 5s;

/// Polls for up to kFitWait until all sidecars are ready for the rollout, and returns the sidecars that are not. Stores
/// the last response in `answer`.
Result<std::vector<cli::PendingSidecar>> await_fit_sidecars(Client& client, const std::string& backend,
                                                            admin::ShareAnswer& answer) {
  std::vector<cli::PendingSidecar> unfit = cli::unfit_sidecars(answer, backend);
  bool is_first = true;
  const Result<bool> polled = client.poll({kFitWait, kQuickPollFirst, kRolloutPollEvery}, [&]() -> Result<bool> {
    if (!std::exchange(is_first, false)) {
      Result<admin::ShareAnswer> next = ShareClient(client, backend).fetch();
      if (!next.ok()) return next.error();
      answer = std::move(next.value());
      unfit = cli::unfit_sidecars(answer, backend);
    }
    const auto is_final = [](const cli::PendingSidecar& sidecar) { return sidecar.is_final; };
    return unfit.empty() || std::any_of(unfit.begin(), unfit.end(), is_final);
  });
  if (!polled.ok()) return polled.error();
  return unfit;
}

class RolloutDriver {
 public:
  RolloutDriver(const cli::RolloutOptions& command, Client& client, share::RolloutPlan plan, share::RolloutRules rules,
                const share::Fleet& fleet, cli::RefusalWatch refusals, admin::ShareAnswer answer,
                std::vector<std::string> check, const std::function<int(const std::string&)>& print)
      : command_(command),
        client_(client),
        shares_(client, command.backend),
        print_(print),
        rollout_(std::move(plan), now()),
        rules_(std::move(rules)),
        notes_(command, rollout_.plan(), fleet),
        refusals_(std::move(refusals)),
        check_(client.host.loop(), std::move(check), command.check_timeout,
               [this](std::string failure) { on_check_ended(std::move(failure)); }),
        answer_(std::move(answer)) {}

  cli::Outcome run() {
    notes_.warn_of_start(answer_);
    while (rollout_.phase() != Phase::kEnded) {
      const bool is_due = (rollout_.must_set_rule() || stop_.code != 0) && failing_since_ == kNever;
      pause(is_due ? Duration{} : next_pause());
      if (stop_.code == 0 && !rollout_.has_failed()) stop_ = check_token();
      if (stop_.code != 0 && !rollout_.has_failed()) {
        rollout_.on_interrupted();
        if (rollout_.has_failed()) tell_change(rollout_.step(), false);
      }
      // Even when interrupted, do not exit until a pending rollback has been sent.
      if (stop_.code != 0 && !(rollout_.has_failed() && rollout_.must_set_rule())) {
        return rollout_.has_failed() ? rolled_back() : interrupted(stop_);
      }
      const Result<void> asked = advance();
      if (rollout_.has_failed()) check_.stop();
      if (rollout_.take_due_check(now())) run_check();
      if (asked.ok()) continue;
      failing_since_ = earlier(failing_since_, now());
      if (asked.error().code == 1 || now() - failing_since_ >= kMemberLostAfter) {
        return rollout_.has_failed() && !rollout_.must_set_rule() ? rolled_back() : interrupted(asked.error());
      }
      // Without gossip, another shoal on this host may use another prefix in etcd.
      if (client_.can_recognise_cluster()) client_.reconnect();
    }
    return ended();
  }

 private:
  using Phase = share::Rollout::Phase;

  [[nodiscard]] Instant now() const { return client_.host.now(); }

  void pause(Duration time) {
    client_.host.pause(time);
    if (auto error = client_.interruption()) stop_ = *std::move(error);
  }

  /// Returns an error if the rollout must end now, while its token still allows a rollback.
  [[nodiscard]] Error check_token() const {
    const cli::TokenTime token = token_time(client_);
    if (token.is_running_out()) return {1, "the operator's token is about to expire; get a new one from `shoal token`"};
    if (rollout_.phase() != Phase::kApplying || !rollout_.must_set_rule()) return {};
    const auto steps_left = static_cast<int>(rollout_.plan().steps.size() - rollout_.step());
    std::string why = token.why_too_short((set_rule_.empty() ? steps_left : 1) * rollout_.plan().hold);
    return why.empty() ? Error() : Error{1, std::move(why)};
  }

  Duration next_pause() {
    if (failing_since_ != kNever) return rng_.jittered(std::max(kRolloutPollEvery / 4, (now() - failing_since_) / 2));
    if (rollout_.phase() == Phase::kHolding) return kRolloutPollEvery;
    return quick_pause_.take();
  }

  void run_check() {
    std::string share = share::amount_text(rollout_.amount());
    share.pop_back();
    check_.run({"ROLLOUT_BACKEND=" + command_.backend, "ROLLOUT_TAG=" + tag(),
                "ROLLOUT_STEP=" + std::to_string(rollout_.step() + 1), "ROLLOUT_SHARE=" + share});
  }

  void on_check_ended(std::string failure) {
    rollout_.on_check(now(), failure.empty());
    check_failure_ = std::move(failure);
  }

  [[nodiscard]] ShareClient::Progress progress() const {
    if (rollout_.has_failed()) return std::nullopt;
    return admin::RolloutProgress{static_cast<std::uint32_t>(rollout_.step() + 1),
                                  static_cast<std::uint32_t>(rollout_.plan().steps.size())};
  }

  Result<admin::ShareAnswer> set_rule() {
    const Result<share::Rule> rule = rules_.with_amount(rollout_.amount());
    if (!rule.ok()) return rule.error();
    const bool begins_step = rollout_.phase() == Phase::kApplying;
    if (begins_step) notes_.warn_of_step(rollout_.step());
    tell_notes();
    wanted_rule_ = share::to_text(rule.value());
    Result<admin::ShareAnswer> answer = shares_.set(wanted_rule_, std::max(version_, answer_.version), progress());
    if (!answer.ok()) return answer;
    version_ = answer.value().version;
    set_rule_ = wanted_rule_;
    quick_pause_.reset();
    const std::size_t steps = rollout_.plan().steps.size();
    if (begins_step) {
      const std::string which = std::to_string(rollout_.step() + 1) + " of " + std::to_string(steps);
      // For `shoal deploy`, describe the step instead of printing the traffic rule. The user of that command wrote no
      // rule, and would be puzzled by "version=v1 100% version=v2 5%", in which 100% means all remaining requests.
      const std::string what = command_.deployment_began_at
                                   ? tag() + " gets " + share::amount_text(rollout_.amount()) + " of the requests"
                                   : set_rule_;
      tell({"step", rollout_.step(), {}, "step " + which + ": " + plain_text(what)});
      notes_.warn_of_step(steps - 1);
    }
    return answer;
  }

  /// Adopts a change that another command made to the traffic rule, unless it affects this rollout's percentages.
  void follow_rule() {
    share::Rule own;
    share::Rule theirs;
    if (answer_.version < version_ || answer_.rule == set_rule_) return;
    if (!share::parse_rule(set_rule_, own).empty() || !share::parse_rule(answer_.rule, theirs).empty()) return;
    if (rules_.follow(own, theirs)) set_rule_ = answer_.rule;
  }

  /// Sends the next traffic rule if it is due, or else polls the sidecars. Then advances the rollout and prints
  /// progress.
  Result<void> advance() {
    Result<admin::ShareAnswer> answer = rollout_.must_set_rule() ? set_rule() : shares_.fetch(progress());
    pause({});  // Notice a signal, or the end of the check, that came during the request.
    if (!answer.ok()) return answer.error();
    // Without any sidecar, the new version would be blamed for the proxy's outage, and could not be rolled back.
    const auto has_answered = [](const admin::SidecarShares& sidecar) { return sidecar.error.empty(); };
    if (client_.has_stand_in() && std::none_of(answer->sidecars.begin(), answer->sidecars.end(), has_answered)) {
      return client_.useless_stand_in("reach no sidecar");
    }
    answer_ = std::move(answer.value());
    failing_since_ = kNever;
    follow_rule();
    const std::size_t step = rollout_.step();
    const bool had_failed = rollout_.has_failed();
    const share::RolloutSnapshot seen = cli::rollout_snapshot(command_, answer_, set_rule_, version_);
    notes_.on_snapshot(answer_, seen);
    if (seen.is_applied && !had_failed) notes_.note_sidecars(answer_);
    tell_notes();
    rollout_.on_snapshot(now(), seen);
    refusals_.on_answer(now(), answer_);
    if (refusals_.is_evident()) rollout_.on_refusals();
    tell_change(step, had_failed);
    return {};
  }

  void tell_change(std::size_t step, bool had_failed) {
    if (had_failed) return;
    if (rollout_.step() != step) return tell({"passed", step, rollout_.passed_counts(), "passed"});
    if (rollout_.reason() == share::Rollout::Reason::kDone) {
      return tell({"passed", step, rollout_.counts(), "passed"});
    }
    if (rollout_.has_failed()) {
      fault_ = reason();
      return tell({"rollback", step, rollout_.counts(), "rolling back: " + fault_});
    }
    if (rollout_.must_set_rule()) {
      const std::string back =
          "the new tasks do as well as the old ones; back to " + share::amount_text(rollout_.amount());
      return tell({"note", step, rollout_.counts(), "note: " + (rollout_.is_in_trial() ? reason() : back)});
    }
    if (now() - told_at_ >= std::clamp(command_.hold / 4, kRolloutPollEvery, kProgressEveryMost)) {
      tell({"progress", step, rollout_.counts(), reason()});
    }
  }

  void tell_notes() {
    for (std::string& note : notes_.take()) tell({"note", rollout_.step(), rollout_.counts(), std::move(note)});
  }

  void tell(const cli::RolloutNews& news) {
    told_at_ = now();
    if (is_stdout_closed_) return;
    const int code = print_(cli::rollout_line(rollout_, news, now() - begun_at_, client_.format.json));
    is_stdout_closed_ = code != 0;
    if (is_stdout_closed_) stop_ = {code, "stopped, because stdout was closed"};
  }

  /// Describes the sidecars that have not applied the rule yet. Returns an empty string if there are none.
  [[nodiscard]] std::string pending_text() const {
    std::string text = answer_.sidecars.empty() ? "no sidecar is known" : "";
    for (const cli::PendingSidecar& sidecar : cli::pending_sidecars(answer_, command_.backend, version_)) {
      text.append(text.empty() ? "" : "; ").append(to_text(sidecar));
    }
    return text;
  }

  [[nodiscard]] std::string reason() const {
    if (rollout_.reason() == share::Rollout::Reason::kCheckFailed) return cli::rollout_reason(rollout_, check_failure_);
    if (rollout_.reason() == share::Rollout::Reason::kRefusals)
      return cli::rollout_reason(rollout_, refusals_.evidence());
    const std::string pending = pending_text();
    return cli::rollout_reason(rollout_, pending.empty() ? "no sidecar counts requests" : pending);
  }

  [[nodiscard]] std::string tag() const { return share::tag_text(rules_.share()); }

  [[nodiscard]] std::string share_command() const { return "`shoal share " + command_.backend + " " + tag() + " 0%`"; }

  [[nodiscard]] std::string what_stays() const {
    std::string rule = plain_text(set_rule_);
    // The member may have accepted the new rule before it stopped responding.
    if (rollout_.must_set_rule() && failing_since_ != kNever) {
      rule.append(rule.empty() ? "the earlier one" : "").append(", or perhaps ").append(plain_text(wanted_rule_));
    }
    return rule.empty() ? "no share was set"
                        : "the last share stays (" + rule + "); " + share_command() + " rolls back";
  }

  cli::Outcome finish(int exit_code, std::string_view result, std::string message) {
    if (command_.deployment_began_at) return {exit_code, {}, {std::move(message)}};
    const std::vector<std::string> serving = cli::serving_tags(answer_, command_.backend);
    message += (failing_since_ == kNever ? "; " : "; at the last look, ") +
               cli::serving_text(serving, answer_, command_.backend);
    cli::Outcome out{exit_code, {}, notes_.gone_sidecars(answer_)};
    for (std::string& warning : cli::share_warnings(answer_)) out.errors.push_back(std::move(warning));
    if (client_.format.json || exit_code == 0)
      tell({"end", rollout_.step(), rollout_.counts(), message, result, serving});
    if (exit_code != 0) out.errors.push_back(std::move(message));
    return out;
  }

  cli::Outcome interrupted(const Error& why) {
    const std::string fault = rollout_.has_failed() ? "the rollback has FAILED, although " + fault_ + ": " : "";
    // Avoid exit code 1 once a rule is set, because scripts take 1 to mean that the new tasks get no requests.
    const int code = why.code == 1 && !set_rule_.empty() ? kExitUnavailable : why.code;
    return finish(code, "interrupted", fault + why.message + "; " + what_stays());
  }

  cli::Outcome rolled_back() {
    const std::string pending = pending_text();
    const std::vector<std::string> serving = cli::serving_tags(answer_, command_.backend);
    if (pending.empty() && std::find(serving.begin(), serving.end(), tag()) != serving.end()) {
      return finish(1, "rollback_failed",
                    "cannot roll back, although " + fault_ +
                        ": too few other tasks are healthy; start the old version, which then takes over (" +
                        plain_text(set_rule_) + ")");
    }
    return finish(1, "rolled_back",
                  "rolled back to " + plain_text(set_rule_) + ": " + fault_ +
                      (pending.empty() ? "" : "; the rollback is not applied everywhere (" + pending + ")"));
  }

  cli::Outcome ended() {
    if (rollout_.reason() == share::Rollout::Reason::kReplaced) {
      const std::string rule = answer_.rule.empty() ? "cleared" : config::in_quotes(plain_text(answer_.rule));
      return finish(1, "replaced", "stopped: " + reason() + "; now it is " + rule);
    }
    if (rollout_.has_failed()) return rolled_back();
    if (rollout_.reason() == share::Rollout::Reason::kDone) return finish(0, "done", "done: " + plain_text(set_rule_));
    return finish(cli::kExitTemporary, "undecided",
                  "undecided after " + config::duration_text(rollout_.plan().hold + rollout_.plan().timeout) + ": " +
                      reason() + "; " + what_stays());
  }

  const cli::RolloutOptions& command_;
  Client& client_;
  const ShareClient shares_;
  const std::function<int(const std::string&)>& print_;
  const Instant begun_at_ = command_.deployment_began_at.value_or(now());
  Rng rng_{static_cast<std::uint64_t>(begun_at_.time_since_epoch().count())};
  share::Rollout rollout_;
  share::RolloutRules rules_;
  cli::RolloutNotes notes_;
  cli::RefusalWatch refusals_;
  RolloutCheck check_;
  std::string check_failure_;
  admin::ShareAnswer answer_;  // This is the most recent response.
  std::string wanted_rule_;
  std::string set_rule_;
  std::uint64_t version_ = 0;  // This is the version number of `set_rule_`.
  std::string fault_;          // This is the reason for the rollback.
  Error stop_;                 // A nonzero code means that the rollout must stop, for example after a signal.
  DoublingWait quick_pause_{2 * kQuickPollFirst, kRolloutPollEvery};
  Instant told_at_{};
  Instant failing_since_ = kNever;  // Requests to the member have been failing since this time.
  bool is_stdout_closed_ = false;
};

}  // namespace

cli::Outcome run_rollout(const cli::RolloutOptions& command, Client& client,
                         const std::function<int(const std::string&)>& print) {
  Result<std::vector<std::string>> check = check_argv(command.check);
  if (!check.ok()) return cli::failed(1, check.error().message + "; nothing was changed");
  if (auto failure = client.connect()) return *std::move(failure);
  const ShareClient shares(client, command.backend);
  Result<admin::ShareAnswer> asked = shares.fetch_until_answered();
  if (!asked.ok()) return cli::failed(asked.error());
  admin::ShareAnswer& answer = asked.value();
  if (cli::is_unknown_backend(answer, command.backend)) return unknown_backend(shares, answer, command.backend);
  if (std::vector<std::string> why = cli::why_no_rule(answer, command.backend); !why.empty())
    return {1, {}, std::move(why)};
  const Result<std::vector<cli::PendingSidecar>> unfit = await_fit_sidecars(client, command.backend, answer);
  if (!unfit.ok()) return cli::failed(unfit.error().code, unfit.error().message + "; nothing was changed");
  if (!unfit.value().empty()) {
    cli::Outcome out{1, {}, {}};
    cli::add_error_list(out, "a rollout needs all sidecars, so nothing was changed", to_texts(unfit.value()));
    return out;
  }
  const Result<cli::ClusterSnapshot> cluster = client.cluster();
  if (!cluster.ok()) return cli::failed(cluster.error());
  share::RolloutRules rules(cli::rule_in_force(answer, command.backend), command.tag, command.keeps_clients,
                            cli::rule_facts(answer, command.backend));
  const share::Fleet fleet = cli::fleet_of(command, answer, cluster.value().servers());
  share::RolloutPlan plan = cli::wanted_plan(command, answer);
  if (const std::string why = fit_plan(plan, rules, fleet, command.backend); !why.empty())
    return cli::failed(1, why + "; nothing was changed");
  cli::RefusalWatch refusals(command.backend);
  refusals.set_earlier_rate(cluster.value().servers());
  client.host.defer_signals();
  return RolloutDriver(command, client, std::move(plan), std::move(rules), fleet, std::move(refusals),
                       std::move(asked.value()), std::move(check.value()), print)
      .run();
}

}  // namespace shoal::app

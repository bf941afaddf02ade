#include "app/cli/share_command.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "app/cli/share_answer.h"
#include "app/cli/share_report.h"
#include "base/backoff.h"
#include "base/safe_text.h"
#include "config/text.h"
#include "reactor/loop.h"

namespace shoal::app {
namespace {

constexpr Duration kApplyWait = 10s;
constexpr Duration kApplyPollFirst = 5ms;
constexpr Duration kApplyPollMost = 500ms;

ControlOutcome share_failure(const Error& error) { return failed(error.code, error.message); }

/// The newest rule has all that the command has set, whatever else has changed.
bool has_shares_of(const config::Command& command, const admin::ShareAnswer& answer) {
  const share::Rule rule = rule_in_force(answer, command.backend);
  const auto is_kept = [&rule](const share::Share& share) {
    return std::find(rule.shares.begin(), rule.shares.end(), share) != rule.shares.end();
  };
  return !command.clear && std::all_of(command.rule.shares.begin(), command.rule.shares.end(), is_kept);
}

/// The last lines after a change.
void tell_who_serves(const config::Command& command, const admin::ShareAnswer& answer, ControlOutcome& out) {
  const std::vector<std::string> serving = serving_tags(answer, command.backend);
  for (const share::Share& share : command.rule.shares) {
    const std::string tag = share::tag_text(share);
    if (share.amount > 0 || std::find(serving.begin(), serving.end(), tag) == serving.end()) continue;
    out.errors.push_back(
        "warning: " + tag +
        " has 0% and still gets requests, because too few other tasks are healthy; start those before you stop it");
  }
  if (!command.json) out.errors.push_back(serving_text(serving));
}

/// Polls until the rule that `answer` tells of is applied everywhere, is replaced, or the time is up.
ControlOutcome await_rule(const config::Command& command, const ShareClient& client, const std::string& rule,
                          const admin::ShareAnswer& before, admin::ShareAnswer answer) {
  reactor::Loop loop;
  reactor::Timer timer(loop, [&loop] { loop.stop(); });
  const auto deadline = loop.now() + (command.timeout > Duration{} ? command.timeout : kApplyWait);
  const std::string stays = rule.empty() ? "the rule stays cleared" : "the rule stays set";
  const std::uint64_t version = answer.version;
  std::vector<PendingSidecar> pending = pending_sidecars(before, command.backend, version);
  std::size_t lost = 0;
  for (DoublingWait pause(kApplyPollFirst, kApplyPollMost);;) {
    if (answer.version >= version && answer.rule != rule && !has_shares_of(command, answer)) {
      return failed(1, "another command has changed the rule meanwhile; now it is " +
                           (answer.rule.empty() ? "cleared" : config::in_quotes(plain_text(answer.rule))));
    }
    const auto earlier_pending = std::exchange(pending, pending_sidecars(answer, command.backend, version));
    lost = add_lost(pending, earlier_pending, answer);
    const auto is_final = [](const PendingSidecar& sidecar) { return sidecar.is_final; };
    if (std::all_of(pending.begin(), pending.end(), is_final) || loop.now() >= deadline) break;
    timer.at(std::min(loop.now() + pause.take(), deadline));
    loop.run();
    Result<admin::ShareAnswer> next = client.look();
    if (!next.ok()) return failed(next.error().code, next.error().message + "; " + stays);
    answer = std::move(next.value());
  }
  ControlOutcome out = share_report(answer, pending, command.json);
  if (answer.sidecars.empty() && !rule.empty()) {
    out.exit_code = 1;
    out.errors.push_back("no sidecar is left to apply it; " + stays);
  }
  if (pending.empty() && out.exit_code == 0 && !command.clear) tell_who_serves(command, answer, out);
  if (pending.empty()) return out;
  out.exit_code = 1;
  out.errors.push_back(stays + ", but " + std::to_string(pending.size()) + " of " +
                       std::to_string(answer.sidecars.size() + lost) + " sidecars have not applied that:");
  for (const PendingSidecar& sidecar : pending) out.errors.push_back("  " + to_text(sidecar));
  return out;
}

/// Takes the share with this tag out of the rule. Returns what is wrong, or nothing.
std::string remove_share(share::Rule& rule, const share::Share& named, bool is_from_settings) {
  const std::string tag = share::tag_text(named);
  for (std::size_t i = 0; i < rule.shares.size(); ++i) {
    if (!rule.shares[i].has_tag_of(named)) continue;
    rule.shares.erase(i);
    if (!rule.empty() || !is_from_settings) return {};
    return tag + " is the only share of the rule in the sidecars' settings; remove it there";
  }
  return tag + " has no share; " + (rule.empty() ? "there is no rule" : "the rule is " + share::to_text(rule));
}

/// The rule that the command asks for. The error's code is the exit code.
Result<std::string> wanted_rule(const config::Command& command, const admin::ShareAnswer& answer) {
  if (command.clear && command.rule.empty()) return std::string();
  share::Rule rule = rule_in_force(answer, command.backend);
  const std::string wrong = command.clear
                                ? remove_share(rule, command.rule.shares[0], answer.rule.empty())
                                : share::apply_change(rule, command.rule, rule_facts(answer, command.backend));
  if (!wrong.empty()) return Error{1, wrong + "; nothing was changed"};
  return share::to_text(rule);
}

}  // namespace

ControlOutcome unknown_backend(const ShareClient& client, const admin::ShareAnswer& answer,
                               const std::string& backend) {
  ControlOutcome out =
      failed(1, "no sidecar has the backend " + config::in_quotes(plain_text(backend)) + client.suggest_backend());
  for (const PendingSidecar& sidecar : pending_sidecars(answer, backend, 0)) {
    out.errors.push_back("note: " + to_text(sidecar));
  }
  return out;
}

ControlOutcome run_share(const config::Command& command, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  const ShareClient client(choice.socket, command.backend);
  const Result<admin::ShareAnswer> looked = client.look_until_answered();
  if (!looked.ok()) return share_failure(looked.error());
  const admin::ShareAnswer& before = looked.value();
  const bool changes = command.clear || !command.rule.empty();
  // A rule may outlive its backend and all sidecars. It can still be seen and cleared.
  const bool needs_backend = !command.backend.empty() && (before.rule.empty() || (changes && !command.clear));
  if (needs_backend && is_unknown_backend(before, command.backend)) {
    return unknown_backend(client, before, command.backend);
  }
  if (!changes) return share_report(before, {}, command.json);
  if (std::vector<std::string> why = why_no_rule(before, command.backend); needs_backend && !why.empty()) {
    return {1, {}, std::move(why)};
  }
  const Result<std::string> rule = wanted_rule(command, before);
  if (!rule.ok()) return share_failure(rule.error());
  Result<admin::ShareAnswer> set = client.set(rule.value(), before.version);
  if (!set.ok()) return share_failure(set.error());
  return await_rule(command, client, rule.value(), before, std::move(set.value()));
}

}  // namespace shoal::app

#include "app/cli/share_driver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/safe_text.h"
#include "cli/share/share_answer.h"
#include "cli/share/share_report.h"
#include "config/text.h"
#include "reactor/loop.h"

namespace shoal::app {
namespace {

// The poll interval grows between these bounds, so a quick change is noticed early and a slow one causes little load.
constexpr Duration kApplyPollFirst = 5ms;
constexpr Duration kApplyPollMost = 500ms;

cli::Outcome share_failure(const Error& error) { return cli::failed(error.code, error.message); }

/// Polls until all sidecars have applied `rule`, another command replaces it, or the timeout expires. `answer` is the
/// response to the request that set the rule.
cli::Outcome await_rule(const cli::ShareOptions& command, bool json, const ShareClient& client, const std::string& rule,
                        const admin::ShareAnswer& before, admin::ShareAnswer answer) {
  reactor::Loop loop;
  reactor::Timer timer(loop, [&loop] { loop.stop(); });
  const auto deadline = loop.now() + command.timeout;
  const std::string stays = rule.empty() ? "the rule stays cleared" : "the rule stays set";
  const std::uint64_t version = answer.version;
  std::vector<cli::PendingSidecar> pending = cli::pending_sidecars(before, command.backend, version);
  std::size_t lost = 0;
  for (DoublingWait pause(kApplyPollFirst, kApplyPollMost);;) {
    if (answer.version >= version && answer.rule != rule && !cli::has_shares_of(command, answer)) {
      return cli::failed(1, "another command has changed the rule meanwhile; now it is " +
                                (answer.rule.empty() ? "cleared" : config::in_quotes(plain_text(answer.rule))));
    }
    const auto earlier_pending = std::exchange(pending, cli::pending_sidecars(answer, command.backend, version));
    lost = cli::add_lost(pending, earlier_pending, answer);
    const auto is_final = [](const cli::PendingSidecar& sidecar) { return sidecar.is_final; };
    if (std::all_of(pending.begin(), pending.end(), is_final) || loop.now() >= deadline) break;
    timer.at(std::min(loop.now() + pause.take(), deadline));
    loop.run();
    Result<admin::ShareAnswer> next = client.look();
    if (!next.ok()) return cli::failed(next.error().code, next.error().message + "; " + stays);
    answer = std::move(next.value());
  }
  cli::Outcome out = cli::share_report(answer, pending, json);
  if (answer.sidecars.empty() && !rule.empty()) {
    out.exit_code = 1;
    out.errors.push_back("no sidecar is left to apply it; " + stays);
  }
  if (pending.empty() && out.exit_code == 0 && !command.clear) cli::tell_who_serves(command, answer, json, out);
  if (pending.empty()) return out;
  out.exit_code = 1;
  out.errors.push_back(stays + ", but " + std::to_string(pending.size()) + " of " +
                       std::to_string(answer.sidecars.size() + lost) + " sidecars have not applied that:");
  for (const cli::PendingSidecar& sidecar : pending) out.errors.push_back("  " + to_text(sidecar));
  return out;
}

}  // namespace

cli::Outcome unknown_backend(const ShareClient& client, const admin::ShareAnswer& answer, const std::string& backend) {
  cli::Outcome out =
      cli::failed(1, "no sidecar has the backend " + config::in_quotes(plain_text(backend)) + client.suggest_backend());
  for (const cli::PendingSidecar& sidecar : cli::pending_sidecars(answer, backend, 0)) {
    out.errors.push_back("note: " + to_text(sidecar));
  }
  return out;
}

cli::Outcome run_share(const cli::ShareOptions& command, bool json, const config::Loaded& loaded) {
  const ControlChoice choice = choose_control_socket(loaded, true);
  if (choice.failure) return *choice.failure;
  const ShareClient client(choice.socket, command.backend);
  const Result<admin::ShareAnswer> looked = client.look_until_answered();
  if (!looked.ok()) return share_failure(looked.error());
  const admin::ShareAnswer& before = looked.value();
  const bool changes = command.clear || !command.rule.empty();
  // A rule can outlive its backend and all sidecars, so showing or clearing an existing rule does not require the
  // backend.
  const bool needs_backend = !command.backend.empty() && (before.rule.empty() || (changes && !command.clear));
  if (needs_backend && cli::is_unknown_backend(before, command.backend)) {
    return unknown_backend(client, before, command.backend);
  }
  if (!changes) return cli::share_report(before, {}, json);
  if (std::vector<std::string> why = cli::why_no_rule(before, command.backend); needs_backend && !why.empty()) {
    return {1, {}, std::move(why)};
  }
  const Result<std::string> rule = cli::wanted_rule(command, before);
  if (!rule.ok()) return share_failure(rule.error());
  Result<admin::ShareAnswer> set = client.set(rule.value(), before.version);
  if (!set.ok()) return share_failure(set.error());
  return await_rule(command, json, client, rule.value(), before, std::move(set.value()));
}

}  // namespace shoal::app

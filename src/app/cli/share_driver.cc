#include "app/cli/share_driver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/safe_text.h"
#include "cli/share/protection_notes.h"
#include "cli/share/share_answer.h"
#include "cli/share/share_checks.h"
#include "cli/share/share_report.h"
#include "config/text.h"

namespace shoal::app {
namespace {

// After setting a rule, the command waits this long for an absent sidecar, which may be restarting. The wait is short,
// because after a rollback the operator must learn soon that some HAProxy still serves the bad version.
constexpr Duration kAbsentSidecarWait = 3s;

/// Polls until all sidecars have applied `rule`, another command replaces it, or the timeout expires. `answer` is the
/// response to the request that set the rule, and `before` is the state before it.
cli::Outcome await_rule(const cli::ShareOptions& command, bool json, Client& client, const std::string& rule,
                        const admin::ShareAnswer& before, admin::ShareAnswer answer) {
  const std::string stays = rule.empty() ? "the rule stays cleared" : "the rule stays set";
  client.host.say_if_interrupted(stays);
  const std::uint64_t version = answer.version;
  const Instant gives_up_at = client.host.now() + kAbsentSidecarWait;
  std::vector<cli::PendingSidecar> pending;
  bool is_first = true;
  bool is_replaced = false;
  const Result<bool> polled = client.poll({command.timeout, 5ms, 500ms}, [&]() -> Result<bool> {
    if (!std::exchange(is_first, false)) {
      Result<admin::ShareAnswer> next = ShareClient(client, command.backend).fetch();
      if (!next.ok()) return next.error();
      answer = std::move(next.value());
    }
    is_replaced = answer.version >= version && answer.rule != rule && !cli::has_shares_of(command, answer);
    pending = cli::pending_sidecars(answer, command.backend, version);
    const auto is_final = [is_late = client.host.now() >= gives_up_at](const cli::PendingSidecar& sidecar) {
      return sidecar.is_final || (sidecar.is_absent && is_late);
    };
    return is_replaced || std::all_of(pending.begin(), pending.end(), is_final);
  });
  if (!polled.ok()) return cli::failed(polled.error().code, polled.error().message + "; " + stays);
  if (is_replaced) {
    return cli::failed(1, "another command has changed the rule meanwhile; now it is " +
                              (answer.rule.empty() ? "cleared" : config::in_quotes(plain_text(answer.rule))));
  }
  cli::Outcome out = cli::share_report(answer, pending, json);
  for (const std::string& note : cli::protection_notes(answer, command.backend)) out.errors.push_back("note: " + note);
  if (!command.clear && !command.is_of_deployment) {
    for (std::string& line : cli::warnings_before(command.rule, before, command.backend)) {
      out.errors.push_back(std::move(line));
    }
    std::string unused = cli::unused_tag_warning(before, answer, command.backend);
    if (!unused.empty()) out.errors.push_back(std::move(unused));
  }
  if (answer.sidecars.empty() && !rule.empty()) {
    out.exit_code = 1;
    out.errors.push_back("no sidecar is left to apply it; " + stays);
  }
  if (pending.empty() && out.exit_code == 0 && !command.clear) cli::tell_who_serves(command, answer, json, out);
  if (pending.empty()) return out;
  out.exit_code = 1;
  cli::add_error_list(out,
                      stays + ", but " + std::to_string(pending.size()) + " of " +
                          std::to_string(answer.sidecars.size() + answer.lost.size()) +
                          " sidecars have not applied that:",
                      to_texts(pending));
  return out;
}

}  // namespace

cli::Outcome unknown_backend(const ShareClient& shares, const admin::ShareAnswer& answer, const std::string& backend) {
  cli::Outcome out =
      cli::failed(1, "no sidecar has the backend " + config::in_quotes(plain_text(backend)) + shares.suggest_backend());
  out.summary = out.errors.front();
  for (const cli::PendingSidecar& sidecar : cli::pending_sidecars(answer, backend, 0)) {
    out.errors.push_back("note: " + to_text(sidecar));
  }
  return out;
}

cli::Outcome run_share(const cli::ShareOptions& command, bool json, Client& client) {
  if (auto failure = client.connect()) return *std::move(failure);
  const ShareClient shares(client, command.backend);
  const Result<admin::ShareAnswer> fetched = shares.fetch_until_answered();
  if (!fetched.ok()) return cli::failed(fetched.error());
  const admin::ShareAnswer& before = fetched.value();
  const bool changes = command.clear || !command.rule.empty();
  // A rule can outlive its backend and all sidecars, so showing or clearing an existing rule does not require the
  // backend.
  const bool needs_backend =
      !command.backend.empty() && !command.may_precede_backend && (before.rule.empty() || (changes && !command.clear));
  if (needs_backend && cli::is_unknown_backend(before, command.backend)) {
    return unknown_backend(shares, before, command.backend);
  }
  if (!changes) return cli::share_report(before, {}, json);
  if (std::vector<std::string> why = cli::why_no_rule(before, command.backend); needs_backend && !why.empty()) {
    return {1, {}, std::move(why)};
  }
  const Result<std::string> rule = cli::wanted_rule(command, before);
  if (!rule.ok()) return cli::failed(rule.error());
  Result<admin::ShareAnswer> set = shares.set(rule.value(), before.version);
  if (!set.ok()) return cli::failed(set.error());
  return await_rule(command, json, client, rule.value(), before, std::move(set.value()));
}

}  // namespace shoal::app

#include "certificates/acme/lego_attempt.h"

#include <cerrno>
#include <utility>

#include "base/safe_text.h"
#include "certificates/acme/retry_after.h"

namespace shoal::certificates {
namespace {

// lego is killed after this time, unless its order is under way at a DNS provider. lego 4.35 needs three and a half
// minutes to give up on an authority that does not answer. A longer limit would let a stuck order delay all other
// hosts.
constexpr Duration kOrderTimeout = 4min;
// lego has its own limit for each DNS provider's delay, which for a few providers is an hour. It should get to that
// limit by itself, because a lego that is killed leaves its DNS record behind.
constexpr Duration kDnsOrderTimeout = 75min;
// Once the authority has accepted an order, lego may sleep this long at its request, because a kill would waste the
// order.
constexpr Duration kSleepMostDuringOrder = 2min;

}  // namespace

LegoAttempt::LegoAttempt(const config::Acme& settings, const OrderStep& step, bool may_replace_account,
                         std::string workspace, std::string webroot)
    : settings_(settings),
      call_{LegoTask::kOrder, step.name, std::move(workspace), std::move(webroot)},
      may_replace_account_(may_replace_account) {
  if (step.kind == OrderStep::Kind::kAsk) call_.task = LegoTask::kAsk;
  if (step.kind == OrderStep::Kind::kReplace) call_.task = LegoTask::kReplace;
}

LegoAttempt::Action LegoAttempt::on_help(LegoEnd end, std::string_view output) {
  if (end == LegoEnd::kTimeout) return fail(Cause::kLego, "lego cannot be run: it does not answer");
  if (end == LegoEnd::kFailure) {
    return fail(Cause::kLego, "lego cannot be run: " + read_lego_output(output, end).failure.text);
  }
  lego_ = LegoAbilities::from_help(output, "");
  if (lego_.is_version_5) return begin();
  help_ = output;
  return Action::kReadRenewHelp;
}

LegoAttempt::Action LegoAttempt::on_renew_help(std::string_view output) {
  lego_ = LegoAbilities::from_help(std::exchange(help_, {}), output);
  return begin();
}

LegoAttempt::Action LegoAttempt::begin() {
  outcome_.can_ask = lego_.asks_for_advice;
  if (!lego_.asks_for_advice && call_.task == LegoTask::kAsk) return Action::kFinish;
  if (!lego_.asks_for_advice) call_.task = LegoTask::kOrder;
  if (IpAddress::parse(call_.name) && !lego_.orders_addresses) {
    return fail(Cause::kNameRejected,
                "this version of lego cannot order for an IP address; install lego 4.35 or newer");
  }
  return Action::kFillWorkspace;
}

LegoAttempt::Action LegoAttempt::on_filled(bool has_account, std::string_view ca_file_error) {
  has_account_ = has_account;
  if (!ca_file_error.empty()) {
    return fail(Cause::kServerUntrusted, "acme.ca_file cannot be read: " + std::string(ca_file_error));
  }
  if (has_account_ || call_.task == LegoTask::kAsk) return Action::kRunLego;
  // A new account cannot replace a certificate.
  if (call_.task == LegoTask::kReplace) {
    call_.task = LegoTask::kOrder;
    return Action::kFillWorkspace;
  }
  return settings_.eab_kid.empty() || lego_.reads_binding_variables ? Action::kRunLego : Action::kRegisterAccount;
}

void LegoAttempt::on_registered() {
  uses_stored_account_ = true;
  may_replace_account_ = false;
}

LegoAttempt::Action LegoAttempt::on_registration_failed(bool is_refused, std::string_view error) {
  return fail(is_refused ? Cause::kBinding : Cause::kUnreachable, error);
}

Duration LegoAttempt::timeout() const { return kDnsOrderTimeout + settings_.dns_wait; }

std::optional<LegoEnd> LegoAttempt::early_end(Duration elapsed, std::string_view output) const {
  const bool uses_dns = !settings_.dns.empty() && !IpAddress::parse(call_.name);
  if (elapsed >= kOrderTimeout && !(uses_dns && has_placed_order(output))) return LegoEnd::kTimeout;
  if (is_waiting_out_rate_limit(output)) return LegoEnd::kFailure;
  const std::optional<RequestedWait> wait = requested_wait_in(output);
  if (wait && (wait->time > kSleepMostDuringOrder || !has_placed_order(output))) return LegoEnd::kFailure;
  return std::nullopt;
}

void LegoAttempt::on_exit(LegoEnd end, std::string_view output) {
  const OrderOutcome read = read_lego_output(output, end);
  outcome_.failure = read.failure;
  outcome_.has_ordered = outcome_.has_ordered || read.has_ordered;  // An attempt may run lego more than once.
  has_placed_order_ = has_placed_order(output);
  outcome_.is_lost = end == LegoEnd::kSuccess && read.has_ordered;  // on_kept() clears this if it is stored.
  outcome_.retry_at_ms = read.retry_at_ms;
  outcome_.retry_after = read.retry_after;
  if (read.advice != Advice::kNone) outcome_.advice = read.advice;
}

Result<bool> LegoAttempt::is_issued(const Result<void>& account, const Result<Certificate>& certificate) {
  if (certificate.ok()) return true;
  if (certificate.error().code != ENOENT) return certificate.error();
  if (!account.ok()) return account.error();
  return false;
}

LegoAttempt::Action LegoAttempt::on_kept(bool is_issued) {
  if (is_issued) {
    outcome_.is_issued = true;
    outcome_.is_lost = false;
    outcome_.failure = {};
    return Action::kFinish;
  }
  const bool was_to_order = call_.task != LegoTask::kAsk || outcome_.advice == Advice::kRenew;
  if (!was_to_order) return Action::kFinish;
  if (!outcome_.has_failed()) return fail(Cause::kLego, "lego has reported success, but has written no certificate");
  return retry_or_finish();
}

LegoAttempt::Action LegoAttempt::retry_or_finish() {
  if (outcome_.retry_after > Duration{}) return Action::kFinish;
  const bool had_stand_in = call_.task == LegoTask::kAsk && !has_account_;
  // An authority that will not replace a certificate may blame the account, itself or the request.
  const Cause cause = outcome_.failure.cause;
  const bool is_refused =
      !has_placed_order_ && (cause == Cause::kAccount || cause == Cause::kServerError || cause == Cause::kOther);
  if (!had_stand_in && !is_refused) return Action::kFinish;
  if (std::exchange(call_.task, LegoTask::kOrder) != LegoTask::kOrder) return Action::kFillWorkspace;
  if (cause != Cause::kAccount) return Action::kFinish;
  if (!has_account_ && !settings_.eab_kid.empty()) outcome_.failure.cause = Cause::kBinding;
  if (!has_account_ || !std::exchange(may_replace_account_, false)) return Action::kFinish;
  uses_stored_account_ = false;
  outcome_.has_new_account = true;
  return Action::kReplaceAccount;
}

LegoAttempt::Action LegoAttempt::fail(Cause cause, std::string_view text) {
  outcome_.failure = {cause, plain_text(text)};
  return Action::kFinish;
}

}  // namespace shoal::certificates

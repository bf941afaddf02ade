#include "app/proxy/certificates/acme/lego_run.h"

#include <cerrno>
#include <utility>

#include "app/common/system_roots.h"
#include "app/haproxy/haproxy_program.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/packed.h"
#include "base/safe_text.h"
#include "certificates/acme/lego_output.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

using certificates::Cause;
using certificates::LegoTask;

// lego is killed after this time, unless its order is under way at a DNS provider. lego 4.35 needs three and a half
// minutes to give up on an authority that does not answer. A longer limit would let a stuck order delay all other
// hosts.
constexpr Duration kOrderTimeout = 4min;
// lego has its own limit for each DNS provider's delay, which for a few providers is an hour. It should get to that
// limit by itself, because a lego that is killed leaves its DNS record behind.
constexpr Duration kDnsOrderTimeout = 75min;
constexpr Duration kOutputLookInterval = 1s;
// The help of lego 4.35 has 11 kB, and a run that waits for DNS prints a line every two seconds.
constexpr std::size_t kLegoOutputBytesMax = std::size_t{256} << 10;

/// Returns the CAs that verify acme.server.
Result<std::string> read_server_roots(const config::Acme& settings) {
  if (!settings.ca_file.empty()) return reactor::read_file(settings.ca_file, kPemFileBytesMax);
  return read_system_roots().value_or(SystemRoots{}).pem;
}

}  // namespace

LegoRun::LegoRun(reactor::Loop& loop, const config::Acme& settings, const AcmeDir& dir, Log& log, Done done)
    : loop_(loop),
      settings_(settings),
      dir_(dir),
      log_(log),
      done_(std::move(done)),
      process_(loop, {.capture = reactor::Subprocess::Capture::kTail, .output_bytes_max = kLegoOutputBytesMax}),
      job_(loop, [this](const Result<void>& finished) { on_job_done(finished); }),
      registration_(loop),
      timer_(loop, [this] { watch_lego(); }) {
  job_.set_path(settings.dir);
}

void LegoRun::start(const certificates::OrderStep& step, bool may_replace_account) {
  using Kind = certificates::OrderStep::Kind;
  const LegoTask task = step.kind == Kind::kAsk       ? LegoTask::kAsk
                        : step.kind == Kind::kReplace ? LegoTask::kReplace
                                                      : LegoTask::kOrder;
  call_ = {task, step.name, dir_.workspace, dir_.webroot};
  outcome_ = {};
  may_replace_account_ = may_replace_account;
  uses_stored_account_ = true;
  process_.start(lego_command({"lego", "--help"}), kToolTimeout, [this](const auto& answer) { on_help(answer); });
}

void LegoRun::stop() {
  timer_.stop();
  process_.stop();
  registration_.stop();
  // A job that has begun may be storing a new certificate, so it is left to finish.
  after_job_ = nullptr;
}

void LegoRun::on_help(const reactor::ProcessResult& answer) {
  if (!answer.succeeded()) {
    const std::string said =
        certificates::read_lego_output(answer.output, certificates::LegoEnd::kFailure).failure.text;
    return fail(Cause::kLego, "lego cannot be run: " + (answer.timed_out ? "it does not answer" : said));
  }
  lego_ = certificates::LegoAbilities::from_help(answer.output, "");
  if (lego_.is_version_5) return begin();
  process_.start(lego_command({"lego", "renew", "--help"}), kToolTimeout,
                 [this, help = answer.output](const reactor::ProcessResult& renew) {
                   lego_ = certificates::LegoAbilities::from_help(help, renew.output);
                   begin();
                 });
}

void LegoRun::begin() {
  outcome_.can_ask = lego_.asks_for_advice;
  if (!lego_.asks_for_advice && call_.task == LegoTask::kAsk) return done_(outcome_, {});
  if (!lego_.asks_for_advice) call_.task = LegoTask::kOrder;
  if (IpAddress::parse(call_.name) && !lego_.orders_addresses) {
    return fail(Cause::kNameRejected,
                "this version of lego cannot order for an IP address; install lego 4.35 or newer");
  }
  fill_workspace();
}

void LegoRun::in_job(const reactor::ForkedCall::Work& work, void (LegoRun::*then)(const std::string& output)) {
  after_job_ = then;
  job_.start_with_output(work);
}

void LegoRun::on_job_done(const Result<void>& done) {
  const auto then = std::exchange(after_job_, nullptr);
  if (then == nullptr) return;
  done.ok() ? (this->*then)(job_.take_output()) : fail(Cause::kStorage, done.error().message);
}

void LegoRun::fill_workspace() {
  const auto fill = [this]() -> Result<std::string> {
    const Result<bool> has_account =
        dir_.fill_workspace(uses_stored_account_, call_.task == LegoTask::kOrder ? "" : call_.name);
    if (!has_account.ok()) return has_account.error();
    const Result<std::string> roots = read_server_roots(settings_);
    Packer out;
    out.put_value(has_account.value());
    out.put(roots.ok() ? "" : roots.error().message);
    out.put(roots.ok() && !has_account.value() ? roots.value() : "");
    return out.take();
  };
  in_job(fill, &LegoRun::on_filled);
}

void LegoRun::on_filled(const std::string& output) {
  Unpacker filled(output);
  has_account_ = filled.take_value<bool>();
  if (const std::string_view why = filled.take(); !why.empty()) {
    return fail(Cause::kServerUntrusted, "acme.ca_file cannot be read: " + std::string(why));
  }
  if (has_account_ || call_.task == LegoTask::kAsk) return run_lego();
  // A new account cannot replace a certificate.
  if (call_.task == LegoTask::kReplace) {
    call_.task = LegoTask::kOrder;
    return fill_workspace();
  }
  if (settings_.eab_kid.empty() || lego_.reads_binding_variables) return run_lego();
  register_account(std::string(filled.take()));
}

/// Registers the account without lego, which could take the binding's secret only on its command line.
void LegoRun::register_account(std::string roots_pem) {
  const auto on_registered = [this](const Result<std::string>& key) {
    if (!key.ok()) {
      const bool is_refused = key.error().code == AccountRegistration::kRefused;
      return fail(is_refused ? Cause::kBinding : Cause::kUnreachable, key.error().message);
    }
    uses_stored_account_ = true;
    may_replace_account_ = false;
    const auto keep = [this, &key]() -> Result<std::string> {
      const Result<void> kept = dir_.keep_account_key(key.value());
      const Result<bool> filled = kept.ok() ? dir_.fill_workspace(true, "") : kept.error();
      if (!filled.ok()) return filled.error();
      Packer out;
      out.put_value(true);
      return out.take();
    };
    in_job(keep, &LegoRun::on_filled);
  };
  registration_.start({settings_.server, settings_.email, settings_.eab_kid, settings_.eab_hmac, std::move(roots_pem),
                       settings_.ca_file.empty() ? "the system's CA bundle" : "acme.ca_file"},
                      on_registered);
}

void LegoRun::run_lego() {
  reactor::SpawnOptions command =
      lego_command(certificates::lego_argv(settings_, lego_, call_), certificates::lego_variables(settings_, lego_));
  command.has_private_files = true;  // Otherwise lego 4.9 leaves the account key readable by other users.
  command.without_stdin = true;
  started_at_ = loop_.now();
  process_.start(std::move(command), kDnsOrderTimeout + settings_.dns_wait,
                 [this](const reactor::ProcessResult& answer) { on_exit(answer); });
  timer_.at(loop_.now() + kOutputLookInterval);
}

void LegoRun::watch_lego() {
  const bool uses_dns = !settings_.dns.empty() && !IpAddress::parse(call_.name);
  const bool is_late =
      loop_.now() >= started_at_ + kOrderTimeout && !(uses_dns && certificates::has_placed_order(process_.output()));
  if (!is_late && !certificates::is_waiting_out_rate_limit(process_.output())) {
    return timer_.at(loop_.now() + kOutputLookInterval);
  }
  on_exit({.status = 1, .timed_out = is_late, .output = process_.stop()});
}

void LegoRun::on_exit(const reactor::ProcessResult& answer) {
  timer_.stop();
  const std::vector<std::string> secrets =
      certificates::secrets_in(lego_command({"lego"}, certificates::lego_variables(settings_, lego_)).env);
  const std::string output = certificates::without_secrets(answer.output, secrets);
  const certificates::LegoEnd end = answer.timed_out     ? certificates::LegoEnd::kTimeout
                                    : answer.status == 0 ? certificates::LegoEnd::kSuccess
                                                         : certificates::LegoEnd::kFailure;
  const certificates::OrderOutcome read = certificates::read_lego_output(output, end);
  outcome_.failure = read.failure;
  outcome_.has_ordered = read.has_ordered;
  has_placed_order_ = certificates::has_placed_order(output);
  outcome_.is_lost = answer.succeeded() && read.has_ordered;  // on_kept() clears this if it is stored.
  outcome_.retry_at_ms = read.retry_at_ms;
  if (read.advice != certificates::Advice::kNone) outcome_.advice = read.advice;
  const auto keep = [this, &output]() -> Result<std::string> {
    const Result<void> account = dir_.keep_account();
    const Result<certificates::Certificate> issued = dir_.keep_certificate(call_.name);
    const bool is_absent = !issued.ok() && issued.error().code == ENOENT;
    dir_.empty_workspace();
    if (outcome_.has_failed()) static_cast<void>(update_file(dir_.failure_log, output, kPrivateFile));
    if (!issued.ok() && !is_absent) return issued.error();
    if (is_absent && !account.ok()) return account.error();
    Packer out;
    out.put_value(issued.ok());
    out.put_value(issued.ok() ? issued.value().not_before_ms : 0);
    out.put_value(issued.ok() ? issued.value().not_after_ms : 0);
    return out.take();
  };
  in_job(keep, &LegoRun::on_kept);
}

void LegoRun::on_kept(const std::string& output) {
  Unpacker kept(output);
  if (kept.take_value<bool>()) {
    certificates::Certificate issued;
    issued.not_before_ms = kept.take_value<std::int64_t>();
    issued.not_after_ms = kept.take_value<std::int64_t>();
    outcome_.is_issued = true;
    outcome_.is_lost = false;
    outcome_.failure = {};
    return done_(outcome_, issued);
  }
  const bool was_to_order = call_.task != LegoTask::kAsk || outcome_.advice == certificates::Advice::kRenew;
  if (!was_to_order) return done_(outcome_, {});
  if (!outcome_.has_failed()) return fail(Cause::kLego, "lego has reported success, but has written no certificate");
  const bool had_stand_in = call_.task == LegoTask::kAsk && !has_account_;
  // An authority that will not replace a certificate may blame the account, itself or the request.
  const Cause cause = outcome_.failure.cause;
  const bool is_refused =
      !has_placed_order_ && (cause == Cause::kAccount || cause == Cause::kServerError || cause == Cause::kOther);
  if (!had_stand_in && !is_refused) return done_(outcome_, {});
  if (std::exchange(call_.task, LegoTask::kOrder) != LegoTask::kOrder) return fill_workspace();
  if (cause != Cause::kAccount) return done_(outcome_, {});
  if (!has_account_ && !settings_.eab_kid.empty()) outcome_.failure.cause = Cause::kBinding;
  if (!has_account_ || !std::exchange(may_replace_account_, false)) return done_(outcome_, {});
  log_.warn("the ACME account does not work; a new one is registered", {{"reason", outcome_.failure.text}});
  uses_stored_account_ = false;
  outcome_.has_new_account = true;
  fill_workspace();
}

void LegoRun::fail(Cause cause, const std::string& text) {
  outcome_.failure = {cause, plain_text(text)};
  done_(outcome_, {});
}

}  // namespace shoal::app

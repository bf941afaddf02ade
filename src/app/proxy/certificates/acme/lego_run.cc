#include "app/proxy/certificates/acme/lego_run.h"

#include <utility>

#include "app/common/system_roots.h"
#include "app/haproxy/haproxy_program.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "base/packed.h"
#include "certificates/acme/lego_output.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

using certificates::LegoEnd;

constexpr Duration kOutputLookInterval = 1s;
// The help of lego 4.35 has 11 kB, and a run that waits for DNS prints a line every two seconds.
constexpr std::size_t kLegoOutputBytesMax = std::size_t{256} << 10;

/// Returns the CAs that verify acme.server.
Result<std::string> read_server_roots(const config::Acme& settings) {
  if (!settings.ca_file.empty()) return reactor::read_file(settings.ca_file, kPemFileBytesMax);
  return read_system_roots().value_or(SystemRoots{}).pem;
}

LegoEnd end_of(const reactor::ProcessResult& answer) {
  if (answer.timed_out) return LegoEnd::kTimeout;
  return answer.status == 0 ? LegoEnd::kSuccess : LegoEnd::kFailure;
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
  attempt_.emplace(settings_, step, may_replace_account, dir_.workspace, dir_.webroot);
  issued_ = {};
  process_.start(lego_command({"lego", "--help"}), kToolTimeout,
                 [this](const auto& answer) { perform(attempt_->on_help(end_of(answer), answer.output)); });
}

void LegoRun::stop() {
  timer_.stop();
  process_.stop();
  registration_.stop();
  // A job that has begun may be storing a new certificate, so it is left to finish.
  after_job_ = nullptr;
}

void LegoRun::perform(certificates::LegoAttempt::Action action, std::string_view roots_pem) {
  using Action = certificates::LegoAttempt::Action;
  switch (action) {
    case Action::kReadRenewHelp:
      return process_.start(lego_command({"lego", "renew", "--help"}), kToolTimeout,
                            [this](const auto& answer) { perform(attempt_->on_renew_help(answer.output)); });
    case Action::kFillWorkspace: return fill_workspace();
    case Action::kReplaceAccount:
      log_.warn("the ACME account does not work; a new one is registered",
                {{"reason", attempt_->outcome().failure.text}});
      return fill_workspace();
    case Action::kRegisterAccount: return register_account(std::string(roots_pem));
    case Action::kRunLego: return run_lego();
    case Action::kFinish: return done_(attempt_->outcome(), issued_);
  }
}

void LegoRun::in_job(const reactor::ForkedCall::Work& work, void (LegoRun::*then)(const std::string& output)) {
  after_job_ = then;
  job_.start_with_output(work);
}

void LegoRun::on_job_done(const Result<void>& done) {
  const auto then = std::exchange(after_job_, nullptr);
  if (then == nullptr) return;
  done.ok() ? (this->*then)(job_.take_output()) : perform(attempt_->on_storage_failed(done.error().message));
}

void LegoRun::fill_workspace() {
  const auto fill = [this]() -> Result<std::string> {
    const Result<bool> has_account =
        dir_.fill_workspace(attempt_->uses_stored_account(), attempt_->certificate_to_copy());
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
  const bool has_account = filled.take_value<bool>();
  const std::string_view ca_file_error = filled.take();
  perform(attempt_->on_filled(has_account, ca_file_error), filled.take());
}

void LegoRun::register_account(std::string roots_pem) {
  const auto on_registered = [this](const Result<std::string>& key) {
    if (!key.ok()) {
      const bool is_refused = key.error().code == AccountRegistration::kRefused;
      return perform(attempt_->on_registration_failed(is_refused, key.error().message));
    }
    attempt_->on_registered();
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
      lego_command(certificates::lego_argv(settings_, attempt_->abilities(), attempt_->call()),
                   certificates::lego_variables(settings_, attempt_->abilities()));
  command.has_private_files = true;  // Otherwise lego 4.9 leaves the account key readable by other users.
  command.without_stdin = true;
  started_at_ = loop_.now();
  process_.start(std::move(command), attempt_->timeout(),
                 [this](const reactor::ProcessResult& answer) { on_exit(end_of(answer), answer.output); });
  timer_.at(loop_.now() + kOutputLookInterval);
}

void LegoRun::watch_lego() {
  const std::optional<LegoEnd> end = attempt_->early_end(loop_.now() - started_at_, process_.output());
  end ? on_exit(*end, process_.stop()) : timer_.at(loop_.now() + kOutputLookInterval);
}

void LegoRun::on_exit(LegoEnd end, const std::string& raw_output) {
  timer_.stop();
  const std::vector<std::string> variables = certificates::lego_variables(settings_, attempt_->abilities());
  const std::string output =
      certificates::without_secrets(raw_output, certificates::secrets_in(lego_command({"lego"}, variables).env));
  attempt_->on_exit(end, output);
  const auto keep = [this, &output]() -> Result<std::string> {
    const Result<void> account = dir_.keep_account();
    const Result<certificates::Certificate> issued = dir_.keep_certificate(attempt_->call().name);
    dir_.empty_workspace();
    if (attempt_->outcome().has_failed()) static_cast<void>(update_file(dir_.failure_log, output, kPrivateFile));
    const Result<bool> is_issued = certificates::LegoAttempt::is_issued(account, issued);
    if (!is_issued.ok()) return is_issued.error();
    Packer out;
    out.put_value(is_issued.value());
    out.put_value(issued.ok() ? issued.value().not_before_ms : 0);
    out.put_value(issued.ok() ? issued.value().not_after_ms : 0);
    return out.take();
  };
  in_job(keep, &LegoRun::on_kept);
}

void LegoRun::on_kept(const std::string& output) {
  Unpacker kept(output);
  const bool is_issued = kept.take_value<bool>();
  issued_.not_before_ms = kept.take_value<std::int64_t>();
  issued_.not_after_ms = kept.take_value<std::int64_t>();
  perform(attempt_->on_kept(is_issued));
}

}  // namespace shoal::app

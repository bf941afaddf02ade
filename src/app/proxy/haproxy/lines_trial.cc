#include "app/proxy/haproxy/lines_trial.h"

#include <utility>

#include "proxy/closed_backends.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// If HAProxy was not running when the trial began, its next start may be Backoff::kMost away, plus jitter.
constexpr Duration kNextStartMax = 45s;
constexpr std::string_view kCorrectLines = "correct them, then send SIGHUP";
constexpr std::string_view kRestoreSurroundings =
    "restore what the lines need, which the proxy notices within a minute, or correct them and send SIGHUP";

}  // namespace

LinesTrial::LinesTrial(reactor::Loop& loop, const config::Config& config, Log& log, HaproxyWatch& haproxy,
                       std::function<void(bool)> on_chosen)
    : loop_(loop),
      config_(config),
      log_(log),
      haproxy_(haproxy),
      on_chosen_(std::move(on_chosen)),
      files_(config.proxy.dir),
      rng_(reactor::entropy_u64()),
      search_(loop, config),
      saving_(loop,
              [this](const Result<void>& saved) {
                save_fault_ = saved.ok() ? "" : saved.error().message;
                if (saved.ok()) return save_retry_.reset();
                static_cast<void>(save_retry_.fail(loop_.now(), save_fault_, rng_));
                must_save_ = true;
              }),
      timer_(loop, [] {}),
      good_(last_good_lines(files_)),
      failed_(failed_lines(files_)),
      wanted_mark_(proxy::lines_mark(config.proxy.lines)) {
  saving_.set_path(files_.good_lines);
  if (failed_ && (failed_->mark != wanted_mark_ || !good_)) failed_.reset();
  const proxy::Lines& first = good_ ? *good_ : config.proxy.lines;
  use(first, first);
  // Without any lines there is nothing to choose.
  is_chosen_ = is_good_ && lines_.empty() && config.proxy.lines.empty();
  must_search_ = !is_chosen_;
}

void LinesTrial::use(const proxy::Lines& lines, const proxy::Lines& for_template) {
  lines_ = lines;
  for_template_ = for_template;
  mark_ = proxy::lines_mark(for_template_);
  is_good_ = good_ == lines_;
}

std::string_view LinesTrial::obstacle() const {
  if (failed_ && failed_->mark == mark_) return failed_->reason;
  if (choice_.lines) return {};
  return good_ ? choice_.good_fault : choice_.fault;
}

void LinesTrial::on_hangup() {
  wanted_mark_ = proxy::lines_mark(config_.proxy.lines);
  must_search_ = is_asked_ = true;
  is_outdated_ = is_searching_;
  save_retry_.reset();
}

void LinesTrial::close() {
  search_.stop();
  saving_.finish();
  timer_.stop();
}

void LinesTrial::poll(const Progress& progress) {
  const Instant now = loop_.now();
  if (!is_chosen_ || !is_good_ || failed_) {
    if (const std::string* const loaded = haproxy_.loaded_mark()) on_loaded(*loaded);
  }
  Instant wake_at = kNever;
  if (is_on_trial() && progress.is_in_file) {
    if (haproxy_.is_up() && !progress.reload_failure.empty()) {
      fail("HAProxy is not reloaded with them: " + std::string(progress.reload_failure));
    } else if (haproxy_.is_gone()) {
      wake_at = may_blame_at_;
      if (now >= may_blame_at_) fail(std::string(kExitsWithLines));
    }
  }
  if (search_retry_.has_failed() && !is_searching_ && !must_search_) {
    must_search_ = now >= search_retry_.not_before();
    if (!must_search_) wake_at = earlier(wake_at, search_retry_.not_before());
  }
  if (must_save_ && !saving_.is_running()) {
    if (now >= save_retry_.not_before()) save();
    if (must_save_) wake_at = earlier(wake_at, save_retry_.not_before());
  }
  timer_.at(wake_at);
}

/// Handles the news that HAProxy serves with the lines that have this mark.
void LinesTrial::on_loaded(const std::string& mark) {
  // A reload that was given up as too slow may succeed after all.
  const bool is_wanted = mark == wanted_mark_ && (!is_chosen_ || failed_);
  if (!is_wanted && (is_good_ || mark != mark_)) return;
  const bool had_failed = std::exchange(failed_, std::nullopt).has_value();
  const proxy::Lines& served = is_wanted ? config_.proxy.lines : lines_;
  must_save_ = must_save_ || had_failed || good_ != served;
  good_ = served;
  is_good_ = true;
  if (!is_wanted) return;
  use(*good_, *good_);
  choice_ = {};
  search_retry_.reset();
  is_outdated_ = is_searching_;
  must_search_ = is_asked_ || is_review_due_;
  // The last good lines may be on their way to HAProxy by now.
  on_chosen_(std::exchange(is_chosen_, true));
}

void LinesTrial::fail(std::string reason) {
  failed_ = {mark_, std::move(reason)};
  must_search_ = must_save_ = true;
  is_outdated_ = is_searching_;
}

void LinesTrial::save() {
  must_save_ = false;
  saving_.start([this] { return save_lines(files_, good_, failed_); });
}

bool LinesTrial::choose(const proxy::Backends& routed, const proxy::Inputs& inputs) {
  if (is_searching_ || !must_search_) return is_searching_;
  LinesSearch::Request request{.wanted = config_.proxy.lines, .good = good_, .routed = routed, .inputs = inputs};
  // A backend that serves is not closed. Its HAProxy process keeps running instead, without a reload.
  bool may_close_any = haproxy_.is_gone();
  if (!is_chosen_ && !may_close_any) {
    const std::string* const loaded = haproxy_.loaded_mark();
    if (loaded == nullptr && !haproxy_.lacks_socket()) return true;
    may_close_any = loaded != nullptr && proxy::marks_closed_backend(*loaded);
  }
  if (!may_close_any) {
    request.closable.emplace();
    for (const auto& [backend, reason] : choice_.closed) request.closable->insert(backend);
  }
  if (failed_ && failed_->mark == wanted_mark_ && !is_asked_) request.known_fault = failed_->reason;
  request.master = haproxy_.master();
  must_search_ = is_outdated_ = false;
  is_searching_ = true;
  search_.start(std::move(request), [this](const LinesChoice& choice) { on_searched(choice); });
  return true;
}

void LinesTrial::on_searched(const LinesChoice& choice) {
  is_searching_ = false;
  if (is_outdated_) return;
  is_review_due_ = false;
  log_changes(choice);
  const bool is_asked = std::exchange(is_asked_, false);
  const bool was_chosen = std::exchange(is_chosen_, true);
  const bool had_fault = !choice_.fault.empty();
  const bool had_obstacle = !obstacle().empty();
  const std::string earlier_mark = mark_;
  const auto earlier_closed = std::exchange(choice_, choice).closed;
  if (!choice.lines) choice_.closed = earlier_closed;
  if (good_ == config_.proxy.lines) choice_.fault.clear();  // `closed` or `good_fault` says it better.
  if (choice.lines) use(*choice.lines, choice.for_template);
  if (choice.fault.empty() && std::exchange(failed_, std::nullopt)) must_save_ = true;
  if (is_asked || !choice.may_pass) search_retry_.reset();
  if (choice.may_pass) static_cast<void>(search_retry_.fail(loop_.now(), choice.fault, rng_));
  if (is_asked || !was_chosen || mark_ != earlier_mark) {
    may_blame_at_ = loop_.now() + (haproxy_.is_gone() ? kNextStartMax : Duration{});
    haproxy_.recount_failed_reloads();
  }
  bool has_other_lines = mark_ != earlier_mark;
  if (!was_chosen) {
    const std::string* const loaded = haproxy_.loaded_mark();
    has_other_lines = loaded != nullptr && *loaded != mark_;
  }
  on_chosen_(choice.lines && (has_other_lines || had_obstacle || (choice.fault.empty() && (is_asked || had_fault))));
}

void LinesTrial::log_changes(const LinesChoice& choice) {
  for (const auto& [backend, reason] : choice.closed) {
    if (choice_.closed.contains(backend)) continue;
    if (backend.starts_with(kClosedAddress)) {
      log_.error("an address in proxy.lines is out of service", {{"reason", reason}, {"fix", kRestoreSurroundings}});
      continue;
    }
    log_.error("a backend is closed, because HAProxy refuses its lines",
               {{"backend", backend}, {"reason", reason}, {"fix", kRestoreSurroundings}});
  }
  if (!choice.good_fault.empty() && (is_asked_ || choice.good_fault != choice_.good_fault)) {
    log_.error("HAProxy cannot load the last good proxy.lines",
               {{"reason", choice.good_fault}, {"fix", kRestoreSurroundings}});
  }
  if (!choice.fault.empty() && good_ != config_.proxy.lines && (is_asked_ || choice.fault != choice_.fault)) {
    log_.error("proxy.lines are refused; the last good ones stay",
               {{"reason", choice.fault}, {"fix", choice.may_pass ? kRestoreSurroundings : kCorrectLines}});
  }
}

std::vector<std::string> LinesTrial::faults() const {
  admin::Blockers blockers;
  add_blockers(blockers);
  std::vector<std::string> out;
  for (const admin::Blocker& one : blockers) out.push_back(one.reason + " (" + one.matters + "); " + one.fix);
  return out;
}

void LinesTrial::add_blockers(admin::Blockers& out) const {
  const bool is_fresh_failure = failed_ && failed_->mark == wanted_mark_ && choice_.fault.empty();
  if (const std::string& fault = is_fresh_failure ? failed_->reason : choice_.fault; !fault.empty()) {
    add_blocker(out, admin::kCauseTemplate, "proxy.lines", "proxy.lines are not in effect: " + fault,
                "the last good ones stay", choice_.may_pass ? kRestoreSurroundings : kCorrectLines, false);
  }
  if (!choice_.good_fault.empty()) {
    add_blocker(out, admin::kCauseTemplate, files_.good_lines,
                "HAProxy cannot load the last good proxy.lines: " + choice_.good_fault,
                "HAProxy is not reloaded, so no new service gets a backend, no change to proxy.auth applies, and its "
                "next start may fail",
                kRestoreSurroundings, false);
  }
  for (const auto& [backend, reason] : choice_.closed) {
    if (backend.starts_with(kClosedAddress)) {
      add_blocker(out, admin::kCauseTemplate, backend, "an address is out of service: " + reason,
                  "HAProxy does not listen there, so that the services can run", kRestoreSurroundings, false);
      continue;
    }
    add_blocker(out, admin::kCauseTemplate, "backend " + backend,
                std::string("backend ").append(backend).append(" is closed: ").append(reason),
                "it serves no request, so that the other services can run", kRestoreSurroundings, false);
  }
  if (!save_fault_.empty()) {
    add_blocker(out, admin::kCauseConfigFile, files_.good_lines, save_fault_,
                "a failed start would have no proxy.lines to fall back to",
                "make room in proxy.dir, and let this user write there", false)
        .logged = admin::Blocker::Logged::kNothing;
  }
}

}  // namespace shoal::app

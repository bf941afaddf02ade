#include "proxy/loader/loader.h"

#include <algorithm>

namespace shoal::proxy {
namespace {

// After a burst of kWriteBurst writes, only one is allowed per kWriteInterval. Each reload can leave an old HAProxy
// process behind, which was measured at 4.6 MB with 4 servers and 10.6 MB with 1,000.
constexpr int kWriteBurst = 10;
constexpr Duration kWriteInterval = 1s;
// While HAProxy cannot start, the lines are checked and the files are written again at this interval.
constexpr Duration kRepairInterval = 5s;
// HAProxy may refuse connections during a reload that fails, so the same reload is repeated rarely in the end.
constexpr Duration kSameReloadWaitMax = 5min;

}  // namespace

Loader::Loader(Lines wanted, LinesRecord saved, Configuration file, Rng rng)
    : rng_(rng),
      wanted_(std::move(wanted)),
      has_double_slash_(file.mark.has_double_slash),
      record_(std::move(saved)),
      saved_(record_),
      file_(std::move(file)),
      choice_{.lines = record_.good.value_or(wanted_), .for_template = record_.good.value_or(wanted_)},
      usable_(choice_) {}

void Loader::set_routed(Backends backends) {
  if (std::exchange(routed_, std::move(backends)) != routed_) derive();
}

void Loader::set_base(std::string base) {
  if (std::exchange(base_, std::move(base)) != base_) derive();
}

void Loader::on_hangup(Lines wanted) {
  wanted_ = std::move(wanted);
  ++requests_.hangups;
  record_.failed.reset();
  failure_.reset();
  review_retry_.reset();
  save_retry_.reset();
  is_file_fresh_ = false;
  blame_at_ = kNever;
  is_step_outdated_ = step_ != Step::kNone;
  forget_verdicts();
}

void Loader::request_reload() {
  ++requests_.reloads;
  derive();
}

void Loader::review() { review_at_ = wake_at_ = Instant::min(); }

void Loader::on_sockets_lost() {
  lacks_sockets_ = true;
  derive();
}

void Loader::on_record_lost() {
  saved_.reset();
  derive();
}

void Loader::observe(Instant now, const Observed& observed) {
  if (std::exchange(observed_, observed) == observed) return;
  gone_since_ = observed.is_gone ? earlier(gone_since_, now) : kNever;
  is_down_ = is_down_ && observed.is_gone;
  if (observed.is_gone && step_ == Step::kReload) on_failed(now, {Stage::kReload, "HAProxy has exited"});
  if (observed.is_gone) process_.reset();
  derive();
}

void Loader::on_process(Instant now, Process process) {
  const bool is_new = !process_ || process_->pid != process.pid;
  process_ = std::move(process);
  const Configuration& loaded = process_->loaded;
  if (is_new) {
    has_double_slash_ = loaded.mark.has_double_slash;
    lacks_sockets_ = is_file_fresh_ = false;
  }
  // A reload that was given up as too slow may succeed after all.
  if (reload_ && reload_->replaces != process_->pid) {
    const Reload reload = *std::exchange(reload_, std::nullopt);
    fulfilled_ = reload.requests;
    if (loaded.covers(writing_)) {
      events_.push_back({Event::Kind::kLoaded, {}, now - reload.began_at});
      if (failure_ && failure_->stage >= Stage::kBeforeReload) failure_.reset();
      if (step_ == Step::kReload) step_ = Step::kNone;
    } else if (step_ == Step::kReload) {
      on_failed(now, {Stage::kReload, "its new process does not have what haproxy.cfg says"});
    }
  }
  derive();
}

void Loader::on_checked(Verdict verdict) {
  step_ = Step::kNone;
  if (!is_step_outdated_) verdicts_[lines_mark(checking_)] = std::move(verdict);
  derive();
}

void Loader::on_saved(Instant now, const std::string& error) {
  step_ = Step::kNone;
  save_fault_ = error;
  if (error.empty()) {
    save_retry_.reset();
  } else {
    saved_.reset();
    static_cast<void>(save_retry_.fail(now, error, rng_));
  }
  derive();
}

void Loader::on_written(Instant now) {
  step_ = Step::kNone;
  file_ = writing_;
  is_file_fresh_ = !is_step_outdated_ && is_due_;
  if (failure_ && failure_->stage < Stage::kBeforeReload) failure_.reset();
  // If HAProxy is gone already, it has not tried these lines before its next start.
  if (!is_step_outdated_) blame_at_ = earlier(blame_at_, observed_.is_gone ? now + kNextStartMax : now);
  derive();
}

void Loader::on_failed(Instant now, Failure failure) {
  step_ = Step::kNone;
  is_file_fresh_ = false;
  if (failure.stage == Stage::kBeforeReload) reload_.reset();
  if (failure.stage == Stage::kReload && (!failure_ || failure_->reason != failure.reason)) {
    events_.push_back({Event::Kind::kReloadFailed, failure.reason});
  }
  if (is_step_outdated_) return derive();
  if (failure.stage == Stage::kReload && is_on_trial()) {
    return blame_lines(observed_.is_gone ? std::string(kExitsWithLines)
                                         : "HAProxy is not reloaded with them: " + failure.reason);
  }
  failures_ = failure_ ? failures_ + 1 : 0;
  failure_ = std::move(failure);
  failed_at_ = now;
  // The cause may be something that the lines need, in which case other lines may do.
  forget_verdicts();
}

void Loader::blame_lines(std::string reason) {
  record_.failed = {writing_.mark.lines, std::move(reason)};
  failure_.reset();
  blame_at_ = kNever;
  derive();
}

void Loader::forget_verdicts() {
  verdicts_.clear();
  review_at_ = kNever;
  derive();
}

void Loader::derive() {
  wake_at_ = Instant::min();
  recognize_process();
  choose();
  recognize_process();
  target_ = Configuration::of(usable_, routed_, base_);
  target_.mark.has_double_slash = has_double_slash_ != lacks_sockets_;
  is_due_ = !routed_.empty() && !base_.empty() && !observed_.is_gone &&
            (lacks_sockets_ || (process_ && (is_requested() || !process_->loaded.covers(target_))));
  if (!is_due_ && !needs_write()) failure_.reset();
}

/// Records the serving process's lines as the last good ones, if they are any that this Loader knows.
void Loader::recognize_process() {
  if (!process_) return;
  for (const std::optional<Lines>& known : {record_.good, usable_.lines, written_.lines, std::optional(wanted_)}) {
    if (known) process_->loaded.record_if_it_has(*known, record_);
  }
  if (record_.good == wanted_) record_.failed.reset();
}

void Loader::choose() {
  const bool was_chosen = std::exchange(is_chosen_, false);
  to_check_.reset();
  // A HAProxy that the sidecar cannot steer soon fails all services, so any one of them may be closed to repair it.
  const bool may_close_any = is_down_ || (lacks_sockets_ && observed_.pid == 0);
  if (routed_.empty() || base_.empty() || (!process_ && !may_close_any)) return;
  LinesFacts facts{wanted_, record_, routed_};
  if (process_ && !may_close_any) facts.closable = process_->loaded.mark.closed;
  if (process_) facts.addresses = process_->addresses;
  std::optional<LinesChoice> choice = choose_lines(facts, [this](const Lines& lines) -> std::optional<Verdict> {
    if (const auto known = verdicts_.find(lines_mark(lines)); known != verdicts_.end()) return known->second;
    to_check_ = lines;
    return std::nullopt;
  });
  if (!choice) return;
  // If HAProxy serves with lines that were never saved, the saved ones are older, and may lack a `deny`.
  const bool is_record_outdated = process_ && lines_mark(record_.good.value_or(Lines())) != process_->loaded.mark.lines;
  if (is_record_outdated && choice->lines && choice->lines != wanted_) {
    choice = LinesChoice{.fault = choice->fault, .may_pass = choice->may_pass};
  }
  is_chosen_ = true;
  if (!was_chosen || choice->for_template != choice_.for_template) events_.push_back({Event::Kind::kChosen});
  choice_ = std::move(*choice);
  if (choice_.lines) usable_ = choice_;
}

bool Loader::is_requested() const {
  return requests_.reloads != fulfilled_.reloads || (requests_.hangups != fulfilled_.hangups && choice_.fault.empty());
}

bool Loader::needs_write() const { return !file_ || !file_->covers(target_); }

bool Loader::has_come(Instant now, Instant when) {
  if (now < when) wake_at_ = earlier(wake_at_, when);
  return now >= when;
}

Instant Loader::retry_at() const {
  if (!failure_ || written_.for_template != usable_.for_template) return {};
  const bool is_same_reload = failure_->stage == Stage::kReload && writing_.covers(target_);
  return failed_at_ +
         wait_after(failures_, RetryState::kFirstWait, is_same_reload ? kSameReloadWaitMax : RetryState::kMaxWait);
}

Loader::Step Loader::next_step(Instant now) {
  if (now < wake_at_) return Step::kNone;
  const Step step = decide(now);
  if (step == Step::kNone) return step;
  step_ = step;
  is_step_outdated_ = false;
  wake_at_ = Instant::min();
  if (step == Step::kCheck) checking_ = to_check_.value_or(Lines());
  if (step == Step::kSave) saved_ = record_;
  if (step == Step::kReload) reload_ = {now, process_ ? process_->pid : 0, requests_};
  if (step == Step::kWrite) {
    if (written_.lines != usable_.lines) blame_at_ = kNever;
    written_ = usable_;
    writing_ = target_;
    file_.reset();
    write_at_ = std::max(write_at_, now - (kWriteBurst - 1) * kWriteInterval) + kWriteInterval;
  }
  return step;
}

Loader::Step Loader::decide(Instant now) {
  wake_at_ = kNever;
  if (step_ == Step::kReload && reload_ && has_come(now, reload_->began_at + kReloadTimeout)) {
    // The new process may have taken over a dead socket, in which case the next attempt needs the other spelling.
    if (observed_.pid == 0) has_double_slash_ = writing_.mark.has_double_slash;
    on_failed(now, {Stage::kReload, observed_.pid == 0 ? "no HAProxy answers on its runtime socket"
                                                       : "the same process still answers on the runtime socket"});
    return Step::kNone;
  }
  if (step_ != Step::kNone) return Step::kNone;
  if (observed_.is_gone && !is_down_ && has_come(now, gone_since_ + kRestartTime)) {
    is_down_ = true;
    file_.reset();
    forget_verdicts();
    return Step::kNone;
  }
  if (is_down_ && is_on_trial() && file_ && has_come(now, blame_at_)) {
    blame_lines(std::string(kExitsWithLines));
    return Step::kNone;
  }
  if (saved_ != record_ && has_come(now, save_retry_.not_before())) return Step::kSave;
  if (!is_chosen_) return to_check_ ? Step::kCheck : Step::kNone;
  if (const Step step = choice_.lines ? decide_on_target(now) : Step::kNone; step != Step::kNone) return step;

  // A review comes last, because on a busy machine it could otherwise keep its own result from being written.
  if (!choice_.may_pass) review_retry_.reset();
  if (review_at_ == kNever && is_down_) review_at_ = now + kRepairInterval;
  if (review_at_ == kNever && choice_.may_pass) {
    static_cast<void>(review_retry_.fail(now, {}, rng_));
    review_at_ = review_retry_.not_before();
  }
  if (has_come(now, review_at_)) {
    if (is_down_) file_.reset();
    forget_verdicts();
  }
  return Step::kNone;
}

Loader::Step Loader::decide_on_target(Instant now) {
  // Reload with the written file even if more backends have been added since. They get the next reload. Otherwise a
  // steady stream of new backends would keep us writing, and none of them would be loaded.
  const bool is_ready = is_due_ && is_file_fresh_ && file_ && file_->mark == target_.mark &&
                        (lacks_sockets_ || is_requested() || (process_ && !process_->loaded.covers(*file_)));
  if (is_ready) {
    const bool is_known = process_ && process_->pid == observed_.pid;
    return (is_known || lacks_sockets_) && has_come(now, observed_.calm_at) ? Step::kReload : Step::kNone;
  }
  return (is_due_ || needs_write()) && has_come(now, std::max(write_at_, retry_at())) ? Step::kWrite : Step::kNone;
}

std::string_view Loader::fault() const {
  if (choice_.lines) return failure_ ? std::string_view(failure_->reason) : std::string_view();
  return choice_.good_fault.empty() ? choice_.fault : choice_.good_fault;
}

bool Loader::is_loading() const {
  return step_ == Step::kReload && reload_ && (observed_.pid == 0 || observed_.pid == reload_->replaces);
}

bool Loader::is_busy() const {
  if (!is_chosen_ || (saved_ != record_ && !save_retry_.has_failed())) return true;
  if (step_ != Step::kNone) return step_ != Step::kSave || !save_retry_.has_failed();
  if (!choice_.lines || failure_) return false;
  return needs_write() || (is_due_ && (observed_.pid != 0 || lacks_sockets_)) || (is_down_ && is_on_trial());
}

}  // namespace shoal::proxy

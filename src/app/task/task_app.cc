#include "app/task/task_app.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <memory>
#include <optional>
#include <utility>

#include "app/common/local_log.h"
#include "app/common/process.h"
#include "app/common/service_manager.h"
#include "app/control/gossip_control.h"
#include "app/control/notice_sender.h"
#include "app/control/rpc_server.h"
#include "app/gossip/gossip_driver.h"
#include "app/task/abandoned_queue.h"
#include "app/task/announcements.h"
#include "app/task/before_gate.h"
#include "app/task/etcd_keys.h"
#include "app/task/failure_trace.h"
#include "app/task/image_signal.h"
#include "app/task/port_closer.h"
#include "app/task/reload_driver.h"
#include "app/task/renewal_driver.h"
#include "app/task/task_departure.h"
#include "app/task/task_drain.h"
#include "app/task/task_renewal.h"
#include "app/task/task_services.h"
#include "app/task/task_statements.h"
#include "app/task/task_view.h"
#include "app/task/worker_releases.h"
#include "app/task/worker_settings.h"
#include "app/task/worker_setup.h"
#include "change/backends_tag.h"
#include "change/time_limits.h"
#include "config/exit_codes.h"
#include "gossip/member_status.h"
#include "reactor/signals.h"
#include "share/rule.h"
#include "task/supervisor.h"
#include "task/supervisor_log.h"
#include "task/track_records.h"

namespace shoal::app {
namespace {

constexpr std::string_view kServicesTag = "services";
constexpr std::size_t kSidecarsToldAtOnce = 4;  // By a stream each; others by gossip.
constexpr std::initializer_list<int> kTaskSignals = {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH};

/// For the tag `state`, before a stop.
admin::TaskState tag_state_of(task::Supervisor::State state) {
  using State = task::Supervisor::State;
  if (state == State::kReady || state == State::kChanging) return admin::TaskState::kReady;
  return state == State::kUnhealthy ? admin::TaskState::kUnhealthy : admin::TaskState::kStarting;
}

/// Where the operator has not taken the name and there is room.
void add_optional_tag(Tags& tags, std::string_view name, const std::string& value) {
  const auto is_taken = [name](const auto& tag) { return tag.first == name; };
  if (value.empty() || std::any_of(tags.begin(), tags.end(), is_taken)) return;
  tags.emplace_back(name, value);
  std::array<std::uint8_t, swim::kMetaBytesMax - swim::kIdBytes> memory;
  if (encode_meta(tags, memory).empty()) tags.pop_back();
}

class TaskApp final : private GossipHandler, private WorkerHandler, private WorkerWatchHandler {
 public:
  TaskApp(config::SettingsFile& settings, const config::Config& config)
      : settings_(settings),
        config_(config),
        process_log_(config.log),
        log_(process_log_.log()),
        rng_(reactor::entropy_u64()),
        workers_(make_worker(loop_, config, process_log_, rng_.fork(), *this)),
        services_(loop_, config, log_, rng_.fork(), workers_->checks(), *this),
        signals_(loop_, kTaskSignals, [this](int signal, int sender) { on_signal(signal, sender); }),
        gossip_(loop_, config, log_, *this),
        etcd_(loop_, config, log_, rng_.fork()),
        announcements_(loop_, config, log_, gossip_, rng_.fork()),
        view_(announcements_, config, view_source()),
        service_manager_(loop_, log_),
        control_(loop_, config, log_, gossip_, view_,
                 [this](const announce::Steering& wish) { return steer(wish, config_.node.name); }),
        supervisor_(supervisor_options(config), rng_.fork(), loop_.now()),
        supervisor_timer_(loop_, [this] {
          drive_supervisor([this](Instant now) { supervisor_.on_deadline(now, supervisor_out_); });
        }) {}

  int run() {
    for (const std::string& warning : config_.warnings) log_.warn(warning);
    const auto keys = gossip_.load_keys();
    if (!keys.ok()) return bad_settings(keys.error().message);
    const auto etcd = etcd_.open(control_.shares());
    if (!etcd.ok()) return bad_settings(etcd.error().message);
    const auto services = services_.open();
    if (!services.ok()) return unavailable(services.error().message);
    describe_task();
    announcements_.carry(control_.shares().rules());
    const auto bound = gossip_.bind();
    if (!bound.ok()) return unavailable(bound.error().message);
    const auto control = control_.open(services_.first().bound().port);
    if (!control.ok()) return unavailable(control.error().message);
    if (config_.rpc.bind) {
      rpc_ = std::make_unique<RpcServer>(loop_, config_, log_, gossip_, rpc_role());
      const auto rpc = rpc_->open();
      if (!rpc.ok()) return unavailable(rpc.error().message);
    }
    const auto workers = workers_->open();
    if (!workers.ok()) return unavailable(workers.error().message);
    loop_.at_end_of_turn([this] { settle(); });
    gossip_.find_address([this] { start(); });
    loop_.run();
    reactor::ignore_signals(kTaskSignals);
    workers_->end_all();
    before_.finish();
    control_.close();
    rpc_.reset();
    etcd_.close();
    gossip_.close();
    gossip_.log_refused();
    log_.info("stopped", {{"exit_code", exit_code_}});
    return exit_code_;
  }

 private:
  int unavailable(const std::string& why) {
    log_.error(why);
    return kExitUnavailable;
  }
  int bad_settings(const std::string& why) {
    log_.error(why);
    return config::kExitBadSettings;
  }

  void start() {
    if (supervisor_.state() != task::Supervisor::State::kIdle) return;  // Stopped before it began.
    services_.advertised_at(gossip_.advertise().addr);
    closer_.advertised_at(gossip_.advertise().addr);
    warn_of_other_addresses(config_, gossip_.advertise().addr, log_);
    for (const config::TaskBackend& backend : backends_of(config_.task)) {
      const admin::ServiceRow row = service_row(backend);
      log_.info("task started", {{"node", config_.node.name},
                                 {"listen", row.listen},
                                 {"port", row.port},
                                 {"pool", backend.pool},
                                 {"service", config_.task.services[backend.service].name}});
    }
    const bool runs_before = before_.start();
    gossip_.start(tags(admin::TaskState::kStarting));
    etcd_.start(gossip_.operator_tags());
    runs_before ? limits_.on_start_step(loop_.now(), config_.worker.before_timeout) : start_worker();
  }

  void start_worker() {
    limits_.on_start_step(loop_.now(), config_.worker.ready_timeout);
    drive_supervisor([this](Instant now) { supervisor_.start(now, supervisor_out_); });
  }

  BeforeGate::Handler before_handler() {
    return {.advertised = [this] { return gossip_.advertise().addr; },
            .on_first_ended =
                [this](int exit_code) {
                  gossip_.set_tags(tags(state_tag_));
                  if (exit_code == 0) return start_worker();
                  drive_supervisor([&](Instant now) { supervisor_.cancel_start(now, exit_code, supervisor_out_); });
                },
            .on_passed =
                [this](std::uint32_t run, std::uint32_t ticket) {
                  renew_handler_.on_before_passed(run, ticket);
                  step_renewal();
                },
            .on_failed =
                [this](std::uint32_t run, const BeforeCommand::Result& result) {
                  renew_handler_.on_before_failed(run, {result.failure, result.fix}, result.output);
                },
            .on_stopped = [this] { exit_if_done(); },
            .on_idle = [this] { reload_.follow(); }};
  }

  void exit_if_done() {
    if (supervisor_.state() == task::Supervisor::State::kDone && !before_.command().is_running()) loop_.stop();
  }

  /// The own tags in this state, with the operator's wish.
  Tags tags(admin::TaskState state) {
    state_tag_ = state;
    Tags all = tags_of(gossip_.operator_tags(), "task", word_of(state));
    if (wish_ != announce::Wish::kNone) all.emplace_back(announce::kWishTag, announce::to_text(wish_));
    services_tag_ = services_.tag();
    add_optional_tag(all, kServicesTag, services_tag_);
    // The sidecars know a ready task's only service; others may become ready later.
    const bool is_known = state == admin::TaskState::kReady && services_.size() == 1 && !config_.task.is_portless;
    if (!is_known || !failure_trace_.tag().empty())
      add_optional_tag(all, admin::kBackendsTag, change::backends_tag_of(config_.task));
    if (crashes_ > 0) add_optional_tag(all, share::kCrashesTag, std::to_string(crashes_));
    add_optional_tag(all, admin::kFailureTag, failure_trace_.tag());
    if (before_.delays_start())
      add_optional_tag(all, admin::kBeforeTag, std::to_string(to_ms(config_.worker.before_timeout) / 1000));
    return all;
  }

  /// What an operator wants, from whichever member.
  Result<void> steer(const announce::Steering& wanted, std::string_view from) {
    if (supervisor_.is_stopping()) {
      const bool wants_it_out = wanted.stop || wanted.wish != announce::Wish::kNone;
      if (wants_it_out && !wanted.stop) departure_.set_held_out(true);
      if (wants_it_out) return {};
      return Error{0, std::string(admin::kTaskIsStopping), ErrorKind::kStopping};
    }
    if (wanted.stop) {
      log_.info("an operator wants this task to stop", {{"asked_by", from}});
      request_stop();
      return {};
    }
    if (config_.task.is_portless && (wanted.weight > 0 || wanted.wish != announce::Wish::kNone)) {
      return Error{0, "it has no port, so it is in no rotation; to end it, use `shoal drain --stop`"};
    }
    if (wanted.weight > 0) return set_weight(wanted.weight, from);
    if (wanted.wish == announce::Wish::kNone) end_ejections();
    if (wanted.wish == wish_) return {};
    wish_ = wanted.wish;
    if (wish_ == announce::Wish::kNone) {
      log_.info("an operator's wish is undone", {{"asked_by", from}, {"reason", "admin state set to ready"}});
    } else {
      log_.warn("an operator wants this task out of rotation; `shoal ready` undoes it",
                {{"wish", announce::to_text(wish_)}, {"asked_by", from}});
    }
    gossip_.set_tags(tags(state_tag_));
    tell_sidecars_tags();
    departure_.set_held_out(wish_ != announce::Wish::kNone);
    etcd_.set_wish(wish_ != announce::Wish::kNone);
    return {};
  }

  /// A task does not know where it is ejected, so it asks every sidecar.
  void end_ejections() {
    etcd_.readmit();
    const serf::Members& members = gossip_.members();
    for (const serf::Slot slot : members.slots()) {
      if (members[slot].role() == MemberRole::kSidecar) readmits_.send(kReadmitNotice, members[slot].name.view());
    }
  }

  /// `services` has a bit for each service in whose backend most tasks fail.
  void on_news(std::size_t service, const etcd::KeyNotices::News& news) {
    of_rotation_.add(loop_.now(), service, news.is_in_rotation, news.is_refused);
    of_requests_.add(loop_.now(), service, news.has_served_well, news.fails_untried);
    if (!news.is_failure_shared) return;
    services_.on_shared_failure(service);
    drive_supervisor([this](Instant now) { supervisor_.on_shared_failure(now, supervisor_out_); });
  }

  void on_notice(std::uint64_t ref, const serf::QueryEvent& query, const etcd::KeyNotices::News& news) {
    if (!is_notice_from(MemberRole::kSidecar, gossip_, query)) return;
    for (std::size_t i = 0; i < services_.size(); ++i) {
      if (as_text(query.payload.view()) == std::to_string(services_.port(i))) on_news(i, news);
    }
    gossip_.answer(ref, {});
  }

  Result<void> set_weight(std::uint16_t weight, std::string_view from) {
    if (!gossip_.is_on() && !etcd_.is_json())
      return Error{0, "its key in etcd has no weight; set etcd.value = \"json\""};
    log_.info("an operator sets this task's weight", {{"weight", weight}, {"asked_by", from}});
    services_.set_weight(weight);
    for (std::size_t i = 0; i < services_.size(); ++i) on_weight(i);
    return {};
  }

  /// Gossip tells everybody sooner or later, and may miss one until the next full exchange: too late for an operator
  /// who waits for it.
  void tell_sidecars_tags() {
    InlineVector<serf::Slot, kSidecarsToldAtOnce> sidecars;
    const serf::Members& members = gossip_.members();
    for (const serf::Slot slot : members.slots()) {
      const serf::Member& member = members[slot];
      const bool is_sidecar = member.role() == MemberRole::kSidecar;
      if (is_sidecar && member.status == serf::Status::kAlive && !sidecars.full()) sidecars.push_back(slot);
    }
    for (const serf::Slot slot : sidecars) gossip_.push_pull(members[slot].name.view(), members[slot].endpoint());
  }

  void on_steer(std::uint64_t ref, const serf::QueryEvent& query) {
    const auto wanted = announce::decode_steering(query.payload.view());
    announce::SteeringAnswer answer;
    // Gossip may not have told us of the asker yet: it asks again.
    if (!query.ref.from_observer && gossip_.members().get(query.source.view()) == nullptr) return;
    if (!wanted) {
      static_cast<void>(
          answer.reason_text.assign("unknown command; check that both sides run the same version of shoal"));
    } else {
      const Result<void> done = steer(*wanted, query.source.view());
      answer.accepted = done.ok();
      if (!done.ok()) {
        answer.reason_text.assign_cut(done.error().message);
        answer.refusal = done.error().kind;
      }
    }
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
    gossip_.answer(ref, announce::encode(answer, memory));
  }

  RpcServer::Role rpc_role() {
    return {.tags_changed = [this] { on_tags_changed(); },
            .stop =
                [this] {
                  request_stop();
                  return std::string();
                }};
  }

  void request_stop() {
    drive_supervisor([this](Instant now) { supervisor_.request_stop(now, supervisor_out_); });
  }

  void on_signal(int signal, int sender) {
    // A terminal's new size. It concerns whoever draws there, and to some servers it means to stop.
    if (signal == SIGWINCH && sender == reactor::Signals::kKernel) return;
    if (signal == SIGTERM && !supervisor_.is_stopping() && workers_->takes_sigterm_from(sender)) return;
    const std::vector<int>& drain_on = config_.task.drain_on;
    if (std::find(drain_on.begin(), drain_on.end(), signal) != drain_on.end()) signal = SIGTERM;
    if (is_image_stop_signal(signal, sender)) return on_image_stop_signal(signal);
    switch (signal) {
      case SIGTERM:
      case SIGINT:
      case SIGQUIT:
        return drive_supervisor(
            [&](Instant now) { supervisor_.on_stop_signal(now, signal == SIGQUIT, supervisor_out_); });
      case SIGHUP:
        service_manager_.reload_begins();  // Ends in `settle`.
        limits_.on_renewal_request(loop_.now());
        return reload_.request({.renews = config_.worker.on_hup == config::OnHup::kRenew,
                                .done = [this](const change::TaskReload::Result& result) {
                                  if (result.refusal.empty()) pass_sighup_on();
                                }});
      default: return forward(signal);
    }
  }

  /// The image has named this signal because its server stops gracefully on it, so the worker gets it after the drain.
  void on_image_stop_signal(int signal) {
    if (supervisor_.is_stopping()) {
      // A client without a terminal, such as a plain `docker run`, relays a burst of SIGWINCH for one resize.
      if (signal == SIGWINCH) return;
    } else if (!settings_.in_force().is_given("worker.stop_signal") &&
               workers_->handles(supervisor_.generation(), signal)) {
      supervisor_.set_stop_signal(signal);
    }
    drive_supervisor([this](Instant now) { supervisor_.on_stop_signal(now, false, supervisor_out_); });
  }

  void pass_sighup_on() {
    if (config_.worker.on_hup != config::OnHup::kRenew) return forward(SIGHUP);
    limits_.on_renewal_request(loop_.now());
    if (before_.request(BeforeGate::Asker::kSighup) != 0) return;
    drive_supervisor([this](Instant) { renewal_.on_sighup(supervisor_out_); });
  }

  void forward(int signal) {
    if (signal == SIGHUP && !config_.worker.before.empty()) {
      log_.warn("SIGHUP goes to the worker, so worker.before does not run",
                {{"fix", "for a new release, run `shoal renew`, or set worker.on_hup = \"renew\""}});
    }
    drive_supervisor([&](Instant now) { supervisor_.on_forward_signal(now, signal, supervisor_out_); });
  }

  // WorkerHandler
  void on_worker_started(std::uint32_t generation, pid_t) override {
    drive_supervisor([&](Instant now) { supervisor_.on_worker_started(now, generation, supervisor_out_); });
  }

  void on_worker_not_started(std::uint32_t generation, int exit_code) override {
    drive_supervisor(
        [&](Instant now) { renewal_.renewer().on_worker_failed(now, generation, exit_code, supervisor_out_); });
  }

  void on_worker_ready(std::uint32_t generation, task::ReadyBy by) override {
    log_.info("worker accepts", {{"by", task::to_text(by)}, {"generation", generation}});
    close_ports();
    if (generation == refusal_.generation) return;
    releases_.on_worker_ready(generation);
    state_.on_ready_or_gone(generation);
    drive_supervisor([&](Instant) { renewal_.on_worker_ready(generation, supervisor_out_); });
    if (statements_.is_stopped(0)) on_stopped_or_continued();  // Right after it accepted.
  }

  void on_worker_exit(std::uint32_t generation, const reactor::ExitStatus& status, bool in_background) override {
    const task::WorkerExit exit{status.by_signal(), status.by_signal() ? status.signal : status.code, in_background};
    drive_supervisor([&](Instant now) { renewal_.renewer().on_worker_exit(now, generation, exit, supervisor_out_); });
    abandoned_queue_.on_worker_exit(generation);
  }

  void on_stopped_or_continued() override {
    follow_worker();
    if (statements_.is_stopped(0)) {
      if (config_.task.attach) statements_.on_attached_server_gone();
      drive_supervisor([this](Instant now) { supervisor_.on_worker_paused(now, supervisor_out_); });
    } else if (supervisor_.is_serving()) {
      for (std::size_t i = 1; i < services_.size(); ++i) statements_.say(i);
    } else if (services_.is_worker_healthy()) {
      drive_supervisor([this](Instant now) { supervisor_.on_healthy(now, supervisor_out_); });
    }
  }
  [[nodiscard]] std::string_view worker_fault() const {
    if (before_.delays_start()) return "worker.before is running";
    if (statements_.is_stopped(0)) return workers_->why_stopped();
    return supervisor_.has_ready_worker() ? services_.worker_fault() : workers_->why_not_ready();
  }
  void on_connections_wait() override { workers_->suspect_stop(); }

  void on_service(std::uint32_t generation, std::size_t service, bool accepts) override {
    if (generation != supervisor_.generation()) return;
    follow_worker();
    if (!accepts) return statements_.say_unready(service);
    close_ports();
    log_.info("worker accepts at a further service", {{"service", config_.task.services[service].name},
                                                      {"generation", generation},
                                                      {"reason", "a secondary service is ready"}});
    if (supervisor_.is_serving()) statements_.say(service);
  }

  void on_worker_gone(std::uint32_t generation) override {
    state_.on_ready_or_gone(generation);
    drive_supervisor([&](Instant now) { supervisor_.on_worker_gone(now, generation, supervisor_out_); });
    renewal_.on_worker_gone(generation);
  }

  void on_worker_moved(std::uint32_t generation) override {
    if (generation != supervisor_.generation()) return;
    close_ports();
    follow_worker();
    tell_state();
    if (supervisor_.is_serving()) statements_.say_all();
  }

  void close_ports() {
    closer_.hurry();
    refuse_open_port();
  }

  /// Ends a worker whose protected pages are open to the public. Leaving rotation would not close them. The task stops
  /// too, unless an older worker still serves.
  void refuse_open_port() {
    if (!closer_.has_leak() || supervisor_.is_stopping()) return;
    const PortCloser::Leak* const leak = closer_.objection(backends_of(config_.task));
    if (leak == nullptr) return;
    const bool is_new_worker = leak->generation > supervisor_.generation();
    if (is_new_worker && leak->generation == refusal_.generation) return;
    refusal_ = {leak->generation, leak->trouble};
    log_.error("the worker is refused, because clients could bypass its route's auth or allow",
               {{"reason", refusal_.trouble.seen}, {"fix", refusal_.trouble.fix}});
    if (is_new_worker) return workers_->signal(refusal_.generation, SIGKILL, true);
    is_refused_ = true;
    request_stop();
  }

  // WorkerWatchHandler
  void on_health(std::size_t service, bool healthy) override {
    // The watch is in the middle of something: told to the supervisor at the end of the turn.
    if (services_.is_of_worker(service)) {
      health_news_ = {supervisor_.generation(), healthy};
    } else if (supervisor_.is_serving()) {
      statements_.say(service);
    }
  }
  void on_weight(std::size_t service) override {
    if (supervisor_.is_serving()) statements_.say(service);
  }

  // The supervisor's effects wait in line: carrying one out may be an input again (a worker that cannot be started).
  template <typename F>
  void drive_supervisor(F&& f) {
    follow_settings(supervisor_, renewal_.renewer(), config_.worker);
    f(loop_.now());
    resume_for_drain();
    renewal_.follow(supervisor_out_);
    for (const task::SupervisorEffect& effect : supervisor_out_) {
      SHOAL_ASSERT(!effects_.full());
      effects_.push(effect);
    }
    supervisor_out_.clear();
    supervisor_timer_.at(supervisor_.next_deadline());
    departure_.follow();
    // Before the effects: an announcement of a new worker has the weight that it begins with.
    follow_worker();
    while (const auto ended = renewal_.renewer().take_outcome()) {
      const bool is_refused = ended->fault == task::RenewalFault::kSignalled && !refusal_.trouble.seen.empty();
      renew_handler_.on_ended(*ended, is_refused ? refusal_.trouble : renewal_.trouble_of(*ended));
    }
    end_renewal_without_result();
    reload_.follow();
    if (std::exchange(carrying_out_, true)) return;
    while (!effects_.empty()) carry_out(effects_.pop());
    statements_.say_if_worker_changed();
    carrying_out_ = false;
    before_.follow();
    tell_state();
  }

  /// A SIGHUP without a probation renews the worker without the Renewer, which therefore gives no result.
  void end_renewal_without_result() {
    const std::uint32_t generation = worker_settings_.on_trial();
    if (generation == 0 || renewal_.is_new(generation) || supervisor_.is_stopping()) return;
    if (generation == supervisor_.generation()) {
      releases_.on_passed();
      return worker_settings_.on_passed();
    }
    releases_.on_rejected(generation, !worker_settings_.on_rejected("the new worker did not become ready").empty());
  }

  /// A stopped worker would never finish the requests that are about to be waited for.
  void resume_for_drain() {
    using State = task::Supervisor::State;
    const State state = supervisor_.state();
    const bool drains = state == State::kDraining || state == State::kEnding || state == State::kChanging;
    if (!std::exchange(drains_, drains) && drains) workers_->resume();
  }

  void follow_worker() {
    workers_->follow(supervisor_.generation());
    const std::uint32_t generation = supervisor_.has_ready_worker() ? supervisor_.generation() : 0;
    services_.follow(generation, workers_->accepts(generation));
    describe_task();
  }

  void describe_task() {
    announcements_.describe_task(services_.port(0),
                                 config_.task.attach ? announce::WorkerKind::kAttached : announce::WorkerKind::kChild);
  }

  void carry_out(const task::SupervisorEffect& effect) {
    if (failure_trace_.on_effect(effect)) gossip_.set_tags(tags(state_tag_));
    if (const auto* spawn = std::get_if<task::SpawnWorker>(&effect)) {
      const config::Worker launch = before_.on_spawn(spawn->generation);
      if (!config_.task.attach) state_.on_spawn(spawn->generation, launch);
      workers_->set_launch(launch);
      refusal_ = {};
      closer_.hurry();
      workers_->start(spawn->generation, services_.sockets(), gossip_.advertise().addr,
                      renewal_.renewer().needs_own_port(spawn->generation));
      closer_.hurry();
    } else if (std::holds_alternative<task::CloseListener>(effect)) {
      workers_->stop_watching();
      services_.stop_serving();
    } else if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) {
      workers_->signal(signal->generation, signal->signal, signal->whole_group);
    } else if (std::holds_alternative<task::AnnounceReady>(effect)) {
      service_manager_.ready();
      limits_.on_ready();
      statements_.say_all();
    } else if (std::holds_alternative<task::SayUnready>(effect)) {
      announcements_.set_unready();
      etcd_.step_aside();
    } else if (const auto* withdraw = std::get_if<task::Withdraw>(&effect)) {
      // Not just "unready": a sidecar acts on a depart at once, without connecting to our listener, which stays open.
      departure_.begin(withdraw->timeout, false);
    } else if (const auto* depart_for_good = std::get_if<task::Depart>(&effect)) {
      workers_->stop_watching();
      departure_.begin(depart_for_good->timeout, true);
    } else if (std::holds_alternative<task::StartLeave>(effect)) {
      etcd_.leave();
      if (!gossip_.started()) return drain_.on_gossip_left();
      failure_trace_.leave();
    } else if (const auto* exit = std::get_if<task::Exit>(&effect)) {
      exit_code_ = is_refused_ ? config::kExitBadSettings : exit->code;
      exit_if_done();
    } else if (const auto* note = std::get_if<task::Note>(&effect)) {
      on_note(*note);
    }
  }

  void on_note(const task::Note& note) {
    stop_requested_ = stop_requested_ || note.kind == task::Note::Kind::kStopRequested;
    if (supervisor_.is_stopping()) service_manager_.stopping();
    if (std::exchange(crashes_, supervisor_.crashes()) != supervisor_.crashes()) on_tags_changed();
    announce::Announcer::InFlight left = announcements_.in_flight();
    if (note.kind == task::Note::Kind::kDrainCutShort) left.requests = drain_.on_cut_short();
    if (note.kind == task::Note::Kind::kFormerCutShort) left = {drain_.on_former_cut_short(), 0};
    const bool is_drained =
        note.kind == task::Note::Kind::kDrained || note.kind == task::Note::Kind::kDrainedWithoutConfirmation;
    task::log_note(log_, note,
                   {.stopping = stop_requested_,
                    .advice = advice_at_timeout(config_, workers_->trouble(), services_.first().advice()),
                    .left_behind = workers_->left_behind(),
                    .port = services_.first().bound().port,
                    .taken_by_others = workers_->taken_by_others(),
                    .in_flight = left.requests,
                    .sidecars_silent = left.sidecars_silent,
                    .server_left_early = is_drained && workers_->has_left_early(),
                    .left_alone = !gossip_.started() || gossip_.left_alone()});
  }

  [[nodiscard]] bool is_renewing() const { return reload_driver_.is_renewing(); }

  /// Ends a new worker that has had no request, if the old one has begun to keep its state in a file meanwhile. It gets
  /// SIGKILL, because it could save its outdated state on the stop signal. Returns true until it has exited.
  bool refuse_outdated_worker() {
    const std::uint32_t generation = renewal_.renewer().on_trial();
    if (generation == 0 || renewal_.renewer().is_exposed()) return false;
    if (generation == refusal_.generation) return true;
    const std::string file = config_.worker.renewal == config::WorkerRenewal::kAuto ? state_.find_lasting_file() : "";
    if (file.empty()) return false;
    refusal_ = {generation,
                {"the old worker has written " + file + " since the new one may have read it",
                 "renew or reload again; the old worker is then stopped first"}};
    workers_->signal(generation, SIGKILL, true);
    return true;
  }

  void step_renewal() {
    if (refuse_outdated_worker()) return;
    drive_supervisor([this](Instant) { renewal_.step(supervisor_out_); });
  }

  TaskView::Source view_source() {
    return {[this] { return view_facts(); }, [this](Instant now, admin::TaskStatus& out) { fill_status(now, out); },
            [this]() -> const status::WorkerTrouble& { return workers_->trouble(); },
            [this] { return closer_.troubles(); }, [this] { recheck_refused_reload(); }};
  }

  /// A symlink that has moved along with the refused settings is still a fault when they are undone.
  void recheck_refused_reload() {
    std::optional<std::string> moved_link, fix;
    if (!reload_.refusal().empty()) releases_.describe_links(moved_link, fix);
    if (!moved_link) reload_.recheck_refusal();
  }

  [[nodiscard]] task::Supervisor::State shown_state() const {
    const bool is_starting = before_.delays_start() && !supervisor_.is_stopping();
    return is_starting ? task::Supervisor::State::kStarting : renewal_.shown_state();
  }

  [[nodiscard]] status::TaskCondition view_facts() const {
    return {status::worker_phase_of(shown_state(), workers_->any_runs()),
            stop_requested_,
            etcd_.registered(),
            etcd_.trouble(),
            worker_fault(),
            statements_.is_stopped(0) ? workers_->fix_for_stopped() : std::string_view(),
            wish_ != announce::Wish::kNone,
            drain_.drains_cut(),
            drain_.requests_cut(),
            gossip_.name(),
            before_.command().is_running(),
            etcd_.has_all_keys(),
            renew_handler_.was_kept_out(),
            of_requests_.is_bad(loop_.now()),
            of_rotation_.is_bad(loop_.now()),
            config_.task.is_portless};
  }

  void fill_status(Instant now, admin::TaskStatus& out) {
    out.state = status::task_state_of(shown_state());
    workers_->fill_status(now, supervisor_.generation(), supervisor_.has_ready_worker(), out);
    for (admin::WorkerRow& row : out.workers) {
      // The old worker may yet take over again, and a rejected one ends although it is the newer.
      if (row.generation == supervisor_.former()) row.state = supervisor_.has_fallback() ? "running" : "ending";
    }
    out.restarts = supervisor_.restarts();
    releases_.describe(worker_settings_.failure(), out);
    if (out.failed_renewal && !worker_settings_.undone().empty()) out.undone_settings = worker_settings_.undone();
    if (!reload_.refusal().empty()) {
      out.refused_reload = reload_.refusal();
      releases_.describe_links(out.moved_link, out.link_fix);
    }
    if (before_.command().pid() != 0) {
      out.before_pid = before_.command().pid();
      out.before_up_ms = to_ms(now - before_.command().started_at());
    }
    out.wish = announce::to_text(wish_);
    const std::vector<admin::EtcdKey> keys = etcd_.status();
    for (const config::TaskBackend& backend : backends_of(config_.task)) {
      admin::ServiceRow& row = out.services.emplace_back(service_row(backend));
      if (!keys.empty()) row.etcd = keys[out.services.size() - 1];
    }
    const admin::ServiceRow& first = out.services.front();
    out.listen = first.listen;
    out.port = first.port;
    out.pool = first.pool;
    out.weight = first.weight;
    out.etcd = first.etcd;
    out.accept_queue = first.accept_queue;
  }

  [[nodiscard]] admin::ServiceRow service_row(const config::TaskBackend& backend) {
    admin::ServiceRow row;
    row.name = config_.task.services[backend.service].name;
    row.pool = backend.pool;
    row.listen = "off";
    if (!config_.task.is_portless) {
      row.listen = to_text(services_.sockets()[backend.service].bound()).view();
      row.port = services_.port(backend.service);
      const IpAddress address = binding_of(config_, backend.service).address(gossip_.advertise().addr);
      row.address = to_text(Endpoint{address, row.port}).view();
    }
    row.weight = services_.weight(backend.service);
    row.state = statements_.is_well(backend.service) ? admin::ServiceState::kReady : admin::ServiceState::kUnhealthy;
    if (!supervisor_.has_ready_worker() || !statements_.accepts_at(backend.service))
      row.state = admin::ServiceState::kClosed;
    row.accept_queue = services_.accept_queue(backend.service);
    return row;
  }

  /// The tag that everybody sees. What it said last stays when a stop begins: the leave says the rest.
  void tell_state() {
    if (supervisor_.is_stopping() || !gossip_.started()) return;
    const admin::TaskState state = tag_state_of(renewal_.shown_state());
    if (state != state_tag_ || services_.tag() != services_tag_) gossip_.set_tags(tags(state));
  }

  void take_health(Instant now, bool healthy) {
    if (healthy && statements_.is_stopped(0)) return;
    if (healthy) return supervisor_.on_healthy(now, supervisor_out_);
    if (renewal_.on_unhealthy(supervisor_out_)) return;
    if (config_.worker.health_action == config::HealthAction::kWithdraw) {
      return supervisor_.on_unhealthy(now, supervisor_out_);
    }
    supervisor_.restart_worker(now, supervisor_out_);
  }

  /// At the end of each turn: gives the supervisor what the turn has brought.
  void settle() {
    service_manager_.status(view_.take_line());
    const bool is_reloading = is_renewing() || reload_.is_busy();
    if (!is_reloading) service_manager_.reload_ends();
    service_manager_.busy_until(limits_.busy_until(is_reloading));
    refuse_open_port();
    const HealthNews news = std::exchange(health_news_, {});
    if (news.generation != 0 && news.generation == supervisor_.generation()) {
      drive_supervisor([&](Instant now) { take_health(now, news.healthy); });
    }
    const std::uint32_t rejected = renewal_driver_.take_worker_to_replace();
    if (rejected != 0 && rejected == supervisor_.generation() && !is_renewing())
      drive_supervisor([this](Instant now) { supervisor_.restart_worker(now, supervisor_out_); });
    etcd_.take_news([this](std::size_t service, const auto& told) { on_news(service, told); });
    while (const auto verdict = drain_.poll()) {
      drive_supervisor([&](Instant now) { supervisor_.on_verdict(now, *verdict, supervisor_out_); });
    }
  }

  // GossipHandler
  void on_member(const serf::MemberEvent& event, const serf::Member* member) override {
    const serf::MemberEventKind kind = event.kind;
    const std::string_view name = event.name;
    const std::string_view role = member == nullptr ? "" : wire::tag_value(member->meta(), "role");
    log_.debug("member", {{"change", serf::to_text(kind)}, {"node", name}, {"role", role}});
    control_.on_member(event, member);
    if (config_.task.is_portless) return;  // It has nothing to announce, and no drain that a sidecar must confirm.
    const bool reaped = member == nullptr;
    if (name == gossip_.node().name() || (!reaped && decode_role(role) != MemberRole::kSidecar)) return;
    const MemberStatus status = gossip::member_status(kind, member);
    const Endpoint where = reaped ? Endpoint{} : member->endpoint();
    announcements_.on_sidecar(name, where, status, !reaped && runs_shoal(*member));
  }

  void on_query(std::uint64_t ref, const serf::QueryEvent& query) override {
    if (control_.on_query(ref, query)) return;
    if (query.name == announce::kSteerQuery) return on_steer(ref, query);
    if (query.name == kOutageNotice) return on_notice(ref, query, {.is_failure_shared = true});
    if (query.name == kServedNotice) return on_notice(ref, query, {.has_served_well = true});
    if (query.name == kFailsNotice) return on_notice(ref, query, {.fails_untried = true});
    if (query.name != announce::kSolicitQuery) return;
    announcements_.on_solicit(ref, query.source.view(), query.payload.view());
  }

  void on_response(std::uint64_t token, std::string_view from, Bytes payload) override {
    if (control_.on_response(token, from, payload) || readmits_.on_response(token, from, payload)) return;
    announcements_.on_response(token, from, payload);
  }

  void on_ask_failed(std::uint64_t token) override { announcements_.on_ask_failed(token); }

  void on_renamed() override {
    services_.advertised_at(gossip_.advertise().addr);
    workers_->advertised_at(gossip_.advertise().addr);
    closer_.advertised_at(gossip_.advertise().addr);
    announcements_.repeat();
    etcd_.move_to(gossip_.advertise().addr);
  }

  void on_tags_changed() override {
    if (!supervisor_.is_stopping()) gossip_.set_tags(tags(state_tag_));
    std::vector<config::Tag> of_keys(gossip_.operator_tags().begin(), gossip_.operator_tags().end());
    if (crashes_ > 0) of_keys.push_back({std::string(share::kCrashesTag), std::to_string(crashes_)});
    etcd_.set_tags(of_keys);
  }

  void on_left() override { drain_.on_gossip_left(); }

  config::SettingsFile& settings_;
  const config::Config& config_;  // Of these; some values change with a SIGHUP.
  ProcessLog process_log_;
  Log& log_;
  Rng rng_;
  reactor::Loop loop_;
  LocalLog local_log_{loop_, config_, log_, [this] { return announcements_.sidecars_here() > 0; }};
  std::unique_ptr<Worker> workers_;
  TaskServices services_;
  reactor::Signals signals_;
  GossipDriver gossip_;
  EtcdKeys etcd_;
  Announcements announcements_;
  TaskView view_;
  ServiceManager service_manager_;
  GossipControl control_;
  std::unique_ptr<RpcServer> rpc_;  // None unless it is asked for.
  task::Supervisor supervisor_;
  task::SupervisorOutbox supervisor_out_;
  Ring<task::SupervisorEffect> effects_{2 * task::SupervisorOutbox::kEffectsMax};
  reactor::Timer supervisor_timer_;
  const TaskParts parts_{loop_,          config_, log_,        *workers_,           services_,
                         announcements_, etcd_,   supervisor_, control_.haproxies()};
  PortCloser closer_{parts_};
  AbandonedQueue abandoned_queue_{parts_};
  TaskStatements statements_{parts_};
  TaskDrain drain_{parts_};
  TaskDeparture departure_{parts_, statements_, drain_};
  TaskRecord record_{config_, log_};
  StateWatch state_{record_};
  WorkerSettings worker_settings_{settings_, log_};
  TaskRenewal renewal_{parts_,           drain_, {control_.queries(), gossip_},
                       worker_settings_, state_, [this] { step_renewal(); }};
  WorkerReleases releases_{config_, log_, record_};
  BeforeGate before_{parts_, process_log_, renewal_, worker_settings_, releases_, before_handler()};
  change::TimeLimits limits_{config_, supervisor_};
  const ChangeParts change_parts_{parts_, renewal_, before_, worker_settings_, releases_};
  ReloadDriver reload_driver_{change_parts_, settings_, gossip_,
                              control_,      closer_,   [this] { return wish_ != announce::Wish::kNone; }};
  change::TaskReload& reload_ = reload_driver_.core();
  RenewalDriver renewal_driver_{
      change_parts_,
      limits_,
      reload_,
      control_.renewals(),
      [this](const RenewalDriver::Event& event) { drive_supervisor([&](Instant) { event(supervisor_out_); }); },
      [this] { step_renewal(); },
      [this] { forward(SIGHUP); }};
  change::RenewHandler& renew_handler_ = renewal_driver_.core();
  FailureTrace failure_trace_{loop_, gossip_};
  std::string services_tag_;  // This is the value that was last published.
  NoticeSender readmits_{loop_, gossip_};
  task::TrackRecords of_rotation_{services_.size()};
  task::TrackRecords of_requests_{services_.size()};
  announce::Wish wish_ = announce::Wish::kNone;
  std::uint32_t crashes_ = 0;  // As in its tags. With retries, `shoal rollout` may see no other sign of them.
  admin::TaskState state_tag_ = admin::TaskState::kStarting;
  struct HealthNews {
    std::uint32_t generation = 0;  // 0 = none.
    bool healthy = true;
  } health_news_;
  struct Refusal {
    std::uint32_t generation = 0;  // This is 0 unless the newest worker was ended by the task.
    status::WorkerTrouble trouble{};
  } refusal_;
  bool is_refused_ = false;  // True if the task stops because of an open port.
  bool carrying_out_ = false;
  bool drains_ = false;
  bool stop_requested_ = false;
  int exit_code_ = kExitOk;
};

}  // namespace

int run_task(config::SettingsFile& settings) {
  reactor::ignore_sigpipe();
  return std::make_unique<TaskApp>(settings, settings.config())->run();
}

}  // namespace shoal::app

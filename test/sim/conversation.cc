#include "sim/conversation.h"

#include <algorithm>
#include <utility>

namespace shoal::test {
namespace {

constexpr std::string_view kSidecarName = "proxy";
constexpr Duration kNoticedAfter = 5s;  // Gossip takes this long to detect a dead member.

const Endpoint& sidecar_place() {
  static const Endpoint place{*IpAddress::parse("10.0.0.1"), 7946};
  return place;
}

HostOptions host_options(const ConversationOptions& options) {
  HostOptions out;
  out.version = options.version;
  out.configure = [](HaproxyProcess& process) { process.add_pool("web", true); };
  return out;
}

std::string copy_of(Bytes bytes) { return std::string(as_text(bytes)); }

}  // namespace

Conversation::Conversation(const ConversationOptions& options)
    : options_(options),
      rng_(mix64(options.seed)),
      haproxy_(timeline_, rng_.fork(), host_options(options), *this, *this) {
  core_options_.sockets.push_back(FixedString<128>("/run/haproxy.sock"));
  core_options_.registry.members_max = core_options_.registry.tombstones_max = 64;
  core_options_.registry.default_pool = announce::PoolName("web");
  core_options_.policy.removal_floor = 0;
  core_options_.session.reply_bytes_max = 1u << 18;
  haproxy_.start();
  haproxy_.run_requests();
  start_sidecar();
}

void Conversation::run_for(Duration span) {
  const Instant end = now() + span;
  for (;;) {
    Instant wake = sidecar_->next_deadline();
    for (const Task& task : tasks_) {
      if (task.lives) wake = earlier(wake, task.announcer->next_deadline());
    }
    if (earlier(wake, timeline_.next()) > end) break;
    if (timeline_.next() <= wake) {
      timeline_.run_next();
      continue;
    }
    timeline_.pass_to(std::max(now(), wake));
    if (now() >= sidecar_->next_deadline()) {
      tell_sidecar([&] { sidecar_->on_deadline(now(), *out_); });
    }
    for (std::size_t i = 0; i < tasks_.size(); ++i) {
      if (!tasks_[i].lives || now() < tasks_[i].announcer->next_deadline()) continue;
      tell_task(i, [&](Task& task) { task.announcer->on_deadline(now(), *task.out); });
    }
  }
  timeline_.pass_to(end);
}

// ---- the network

void Conversation::send(bool by_datagram, bool in_order, const std::function<void()>& what) {
  ++datagrams;
  if (by_datagram && rng_.chance_ppm(options_.lost_ppm)) return;
  const int copies = by_datagram && rng_.chance_ppm(options_.repeated_ppm) ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    const bool is_late = by_datagram && !in_order && rng_.chance_ppm(options_.late_ppm);
    timeline_.after(100us + rng_.below(is_late ? options_.late_max : Duration(2ms)), what);
  }
}

void Conversation::ask_sidecar(std::size_t task, const announce::SendQuery& query) {
  const Asked asked{task, tasks_[task].life, query.token, now() + query.timeout};
  const bool by_datagram = query.route != announce::Route::kDirectTcp;
  send(by_datagram, !tasks_[task].counts,
       [this, asked, name = std::string(query.query), payload = copy_of(query.payload)] {
         if (deaf_to == name) return;
         sidecar::Query heard;
         heard.ref = asked_.size();
         heard.name = name;
         heard.source_node = tasks_[asked.task].name;
         heard.source = tasks_[asked.task].gossip;
         heard.payload = as_bytes(payload);
         asked_.push_back(asked);
         tell_sidecar([&] { sidecar_->on_query(now(), heard, *out_); });
       });
}

void Conversation::answer_task(std::uint64_t ref, std::string payload) {
  const Asked asked = asked_[ref];
  send(true, false, [this, asked, payload = std::move(payload)] {
    Task& task = tasks_[asked.task];
    if (!task.lives || task.life != asked.life || now() > asked.until) return;
    if (!task.answered.insert(asked.token).second) return;
    tell_task(asked.task, [&](Task& to) {
      to.announcer->on_response(now(), asked.token, kSidecarName, as_bytes(payload), *to.out);
    });
  });
}

void Conversation::solicit(const sidecar::Solicit& solicit) {
  const auto task = std::find_if(tasks_.begin(), tasks_.end(), [&](const Task& t) { return t.name == solicit.node; });
  if (task == tasks_.end()) return;
  const bool by_datagram = solicit.route != announce::Route::kDirectTcp;
  const auto which = static_cast<std::size_t>(task - tasks_.begin());
  send(
      by_datagram, !task->counts,
      [this, which, token = solicit.token, payload = copy_of(solicit.payload), life = sidecar_life_] {
        if (!tasks_[which].lives) return;
        Task& asked = tasks_[which];
        asked.announcer->on_solicit(now(), token, kSidecarName, as_bytes(payload), *asked.out);
        for (const announce::AnnouncerEffect& effect : asked.out->effects()) {
          const auto* answer = std::get_if<announce::AnswerSolicit>(&effect);
          if (answer == nullptr) continue;
          send(true, !tasks_[which].counts, [this, which, token, said = copy_of(answer->payload), life] {
            if (life != sidecar_life_) return;
            tell_sidecar([&] { sidecar_->on_solicit_answer(now(), token, tasks_[which].name, as_bytes(said), *out_); });
          });
        }
        tell_task(which, [](Task&) {});
      });
}

// ---- tasks

std::size_t Conversation::join(bool counts) {
  const std::size_t number = tasks_.size();
  Task& task = tasks_.emplace_back();
  task.name = "t" + std::to_string(number);
  task.gossip = Endpoint{*IpAddress::parse("10.0.1." + std::to_string(number + 1)), 7947};
  task.port = static_cast<std::uint16_t>(8000 + number);
  task.counts = counts;
  begin(number);
  meet(number, MemberStatus::kAlive);
  return number;
}

void Conversation::begin(std::size_t which) {
  Task& task = tasks_[which];
  if (!std::exchange(task.lives, true)) meet(which, MemberStatus::kAlive);
  ++task.life;
  task.wants = Wants::kNothing;
  task.is_final = false;
  announce::Announcer::Options options;
  options.start_id = task.counts ? 1'795'235'379'000 + static_cast<std::uint64_t>(to_ms(now() - Instant{})) : 0;
  options.sidecars_max = 4;
  task.announcer = std::make_unique<announce::Announcer>(options, rng_.fork(), now());
  task.out = std::make_unique<announce::AnnouncerOutbox>(options.sidecars_max);
  task.answered.clear();
  tell_task(which, [&](Task& to) {
    to.announcer->on_sidecar(now(), kSidecarName, sidecar_place(), MemberStatus::kAlive, true, *to.out);
  });
}

void Conversation::ready(std::size_t which) {
  if (!tasks_[which].lives || tasks_[which].is_final) return;
  tell_task(which, [&](Task& task) {
    task.wants = Wants::kIn;
    announce::Announcement what;
    what.port = task.port;
    what.pool = announce::PoolName("web");
    task.announcer->set_ready(now(), what, *task.out);
  });
}

void Conversation::unready(std::size_t which) {
  if (!tasks_[which].lives || tasks_[which].wants != Wants::kIn) return;
  tell_task(which, [&](Task& task) {
    task.wants = Wants::kOut;
    task.announcer->set_unready(now(), *task.out);
  });
}

void Conversation::depart(std::size_t which, bool returns) {
  if (!tasks_[which].lives || tasks_[which].is_final) return;
  tell_task(which, [&](Task& task) {
    task.is_final = !returns;
    if (task.wants != Wants::kNothing) task.wants = Wants::kAway;
    task.announcer->depart(now(), 60s, *task.out, returns);
  });
}

void Conversation::kill(std::size_t which) {
  Task& task = tasks_[which];
  if (!std::exchange(task.lives, false)) return;
  task.wants = Wants::kAway;
  haproxy_.end_requests(to_text(task.gossip.addr), task.port);
  timeline_.after(kNoticedAfter, [this, which, life = task.life] {
    if (!tasks_[which].lives && tasks_[which].life == life) meet(which, MemberStatus::kFailed);
  });
}

template <typename Input>
void Conversation::tell_task(std::size_t which, Input&& input) {
  Task& task = tasks_[which];
  input(task);
  for (const announce::AnnouncerEffect& effect : task.out->effects()) {
    if (const auto* query = std::get_if<announce::SendQuery>(&effect)) ask_sidecar(which, *query);
    if (std::get_if<announce::Drained>(&effect) != nullptr) check_drained(task);
  }
  task.out->clear();
}

/// Records an error if a task is told that it is drained while its server is in rotation or has requests in flight. The
/// server is looked up by name, because a server from an earlier run of the task may still have requests at the same
/// address.
void Conversation::check_drained(const Task& task) {
  std::string name;
  task.announcer->each_sidecar([&](const announce::Announcer::SidecarView& view) { name = view.server; });
  HaproxyProcess* live = haproxy_.live();
  const ModelServer* server = live == nullptr ? nullptr : live->find("web", name);
  if (server == nullptr || (!server->serves() && server->in_flight() == 0)) return;
  untruth_ = task.name + " was told `drained` with " + std::to_string(server->in_flight()) + " requests in flight" +
             (server->serves() ? ", in rotation" : "");
}

bool Conversation::is_in_rotation(const Task& task) const {
  HaproxyProcess* live = haproxy_.live();
  const ModelPool* pool = live == nullptr ? nullptr : live->find_pool("web");
  const AddressText address = to_text(task.gossip.addr);
  return pool != nullptr && std::any_of(pool->servers.begin(), pool->servers.end(), [&](const ModelServer& server) {
           return server.serves() && server.address == address.view() && server.port == task.port;
         });
}

std::string Conversation::complaint() {
  std::size_t serving = 0;
  for (const Task& task : tasks_) serving += is_in_rotation(task) ? 1 : 0;
  for (const Task& task : tasks_) {
    const bool serves = is_in_rotation(task);
    // The sidecar may keep an unready task in rotation if no other server is left.
    const bool is_held = task.wants == Wants::kOut && serves && serving == 1;
    if (task.wants == Wants::kNothing || is_held) continue;
    if (serves != (task.wants == Wants::kIn)) return task.name + (serves ? " is in rotation" : " is not in rotation");
    if (!task.lives) continue;
    const bool has_heard = task.wants == Wants::kAway ? task.announcer->drain() == announce::Announcer::Drain::kDone
                                                      : task.announcer->sidecars_accepted() == 1;
    if (!has_heard) return task.name + " has not heard that it is where it wants to be";
  }
  return "";
}

// ---- the sidecar

void Conversation::start_sidecar() {
  ++sidecar_life_;
  sidecar_ = std::make_unique<sidecar::Sidecar>(core_options_, talk_options_, rng_.fork(), now());
  out_ = std::make_unique<sidecar::SidecarOutbox>(1, core_options_.session, talk_options_);
  for (std::size_t i = 0; i < tasks_.size(); ++i) {
    if (tasks_[i].lives) meet(i, MemberStatus::kAlive);
  }
  timeline_.after(4s, [this, life = sidecar_life_] {
    if (life != sidecar_life_) return;
    tell_core([&](sidecar::Core& core, sidecar::Outbox& out) { core.on_cluster_ready(now(), out); });
  });
}

void Conversation::restart_sidecar() {
  for (std::uint64_t& connection : connections_) {
    if (connection != 0) haproxy_.close(std::exchange(connection, 0));
  }
  start_sidecar();
}

void Conversation::meet(std::size_t which, MemberStatus status) {
  timeline_.after(1ms + rng_.below(Duration(200ms)), [this, which, status, life = sidecar_life_] {
    const Task& task = tasks_[which];
    if (life != sidecar_life_ || task.lives != (status == MemberStatus::kAlive)) return;
    sidecar::Member member;
    member.name = task.name;
    member.gossip = task.gossip;
    member.status = status;
    member.is_shoal = task.counts;
    member.is_task = true;
    tell_sidecar([&] { sidecar_->on_member(now(), member, *out_); });
  });
}

template <typename Input>
void Conversation::tell_sidecar(Input&& input) {
  input();
  carry_out(out_->haproxy.session(0));
  for (const sidecar::Connect& wanted : out_->haproxy.connects) connect(wanted);
  for (const sidecar::TaskEffect& effect : out_->tasks.effects()) {
    if (const auto* answer = std::get_if<sidecar::Answer>(&effect)) {
      answer_task(answer->query_ref, copy_of(answer->payload));
    } else if (const auto* asks = std::get_if<sidecar::Solicit>(&effect)) {
      solicit(*asks);
    }
  }
  out_->clear();
}

template <typename Input>
void Conversation::tell_core(Input&& input) {
  tell_sidecar([&] { sidecar_->tell_core(*out_, input); });
}

void Conversation::connect(const sidecar::Connect& wanted) {
  timeline_.after(1ms, [this, wanted, life = sidecar_life_] {
    const bool answers = std::any_of(tasks_.begin(), tasks_.end(), [&](const Task& task) {
      return task.lives && wanted.place == Endpoint{task.gossip.addr, task.port};
    });
    if (life != sidecar_life_) return;
    const auto result = answers ? sidecar::ConnectResult::kConnected : sidecar::ConnectResult::kRefused;
    tell_core(
        [&](sidecar::Core& core, sidecar::Outbox& out) { core.on_connect_result(now(), wanted.id, result, out); });
  });
}

// ---- the sidecar's connections to HAProxy

void Conversation::carry_out(haproxy::SessionOutbox& out) {
  for (std::size_t s = 0; s < haproxy::kStreams; ++s) {
    if (out.wants_close(static_cast<haproxy::Stream>(s)) && connections_[s] != 0) {
      haproxy_.close(std::exchange(connections_[s], 0));
    }
  }
  if (const auto to = out.hands_over()) connections_[static_cast<std::size_t>(*to)] = std::exchange(connections_[0], 0);
  for (std::size_t s = 0; s < haproxy::kStreams; ++s) {
    const auto stream = static_cast<haproxy::Stream>(s);
    if (out.wants_connect(stream)) connections_[s] = haproxy_.connect();
    if (!out.to_write(stream).empty()) haproxy_.write(connections_[s], as_text(out.to_write(stream)));
  }
}

template <typename Input>
void Conversation::tell_stream(std::uint64_t connection, bool is_end, Input&& input) {
  const auto found = std::find(connections_.begin(), connections_.end(), connection);
  if (found == connections_.end()) return;
  if (is_end) *found = 0;
  const auto stream = static_cast<haproxy::Stream>(found - connections_.begin());
  tell_core([&](sidecar::Core& core, sidecar::Outbox& out) { input(core, stream, out); });
}

void Conversation::on_connected(std::uint64_t connection) {
  tell_stream(connection, false, [&](sidecar::Core& core, haproxy::Stream stream, sidecar::Outbox& out) {
    core.on_connected(now(), 0, stream, out);
  });
}

void Conversation::on_connect_failed(std::uint64_t connection) {
  tell_stream(connection, true, [&](sidecar::Core& core, haproxy::Stream stream, sidecar::Outbox& out) {
    core.on_connect_failed(now(), 0, stream, "Connection refused", true, out);
  });
}

void Conversation::on_bytes(std::uint64_t connection, std::string_view bytes) {
  tell_stream(connection, false, [&](sidecar::Core& core, haproxy::Stream stream, sidecar::Outbox& out) {
    core.on_bytes(now(), 0, stream, as_bytes(bytes), out);
  });
}

void Conversation::on_closed(std::uint64_t connection) {
  tell_stream(connection, true, [&](sidecar::Core& core, haproxy::Stream stream, sidecar::Outbox& out) {
    core.on_closed(now(), 0, stream, out);
  });
}

}  // namespace shoal::test

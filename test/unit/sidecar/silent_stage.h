// SilentStage tests how a sidecar detects hosts that stop responding. It runs SilentHosts and the sidecar's Core on
// virtual time, and replaces the kernel and app/sidecar/silence_monitor with simulated hosts that can lose packets or
// go down. Host N runs the task web-N, which has index N in the sidecar's registry.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "harness.h"
#include "sidecar/silent_hosts.h"

namespace shoal::sidecar {

class SilentStage {
 public:
  struct Host {
    // A lifeline is a TCP connection that the `shoal task` process keeps open to the sidecar. Here, a task without one
    // acts like a task that is registered only in etcd: the sidecar cannot exchange messages with it.
    bool has_lifeline = true;
    bool is_up = true;
    bool takes_connections = true;
    bool refuses_next_probe = false;  // Simulates a host that comes up just before its server listens.
    bool passes_gossip = true;
    Duration round_trip = 1ms;
    // While the host is down, the kernel reports these counts of HAProxy's connections to it: all connections, those
    // that still receive packets, and those that are stuck waiting for an acknowledgement.
    SilentHosts::Survey connections{2, 0, 2};
    int probes = 0;
    std::vector<Instant> aborts;

    Instant heard_at{};  // This is when the host last acknowledged a TCP keep-alive on its lifeline.
    Instant keep_alive_at{};
    bool is_quiet = false;
  };

  explicit SilentStage(int count, bool has_lifelines = true, std::uint64_t seed = 1,
                       const Options& options = Harness::default_options())
      : h(options), rng_(seed), solicits_({}, h.core->registry(), Rng(3), h.now), silent_(*h.core, solicits_) {
    h.time_outs_take_a_second = true;
    for (int i = 0; i < count; ++i) {
      h.serve(node(i), i + 1);
      h.haproxy().find("shoal", "shoal-" + node(i) + "-1")->sessions = 1;
      Host& host = hosts.emplace_back();
      host.has_lifeline = has_lifelines;
      host.heard_at = h.now;
      host.keep_alive_at = h.now + rng_.below(Duration(1s));
      if (!has_lifelines) continue;
      record(i).lifeline = 1;
      record(i).peer = {true, true, true, Endpoint{Harness::host(i + 1), 7946}, h.now};
      h.core->registry().set_gossip_address(h.now, record(i).index, record(i).peer.endpoint);
    }
  }

  static std::string node(int host) { return "web-" + std::to_string(host); }
  TaskRecord& record(int host) { return h.core->registry()[static_cast<std::uint32_t>(host)]; }
  test::FakeHaproxy::Server& server(int host) { return *h.haproxy().find("shoal", "shoal-" + node(host) + "-1"); }
  bool is_out(int host) { return server(host).admin != 0 || server(host).weight == 0; }

  /// Runs the simulation for `duration`, and calls `each_step` after every 10 ms.
  void run(Duration duration, const std::function<void()>& each_step = {}) {
    for (const Instant end = h.now + duration; h.now < end;) {
      for (std::size_t i = 0; i < hosts.size(); ++i) step_host(static_cast<int>(i));
      if (is_paused) {
        h.now += 10ms;
      } else {
        step_sidecar();
        h.run(10ms);
      }
      if (each_step) each_step();
    }
  }

  Harness h;
  std::vector<Host> hosts;
  std::uint32_t loss_ppm = 0;  // Packets are lost at this rate, per million, in each direction.
  bool is_paused = false;      // If true, the sidecar is suspended while the hosts keep running.
  bool kernel_aborts = true;
  Duration tick_gap = 1s;
  // Setting either flag to false injects a bug, to check that the simulation tests detect it. Without
  // `reads_lifelines`, the sidecar ignores unanswered keep-alives. Without `hears_quick_probes`, probes with a short
  // timeout always fail.
  bool reads_lifelines = true;
  bool hears_quick_probes = true;

 private:
  struct Answer {
    SilentHosts::Probe probe;
    ConnectResult result;
  };

  bool passes(const Host& host) { return host.is_up && !rng_.chance_ppm(loss_ppm) && !rng_.chance_ppm(loss_ppm); }

  void step_host(int i) {
    Host& host = hosts[static_cast<std::size_t>(i)];
    h.host_result[i + 1] = host.is_up && host.takes_connections ? ConnectResult::kConnected : ConnectResult::kTimedOut;
    if (!host.has_lifeline || h.now < host.keep_alive_at) return;
    host.keep_alive_at = h.now + 1020ms;
    if (!host.passes_gossip || !passes(host)) return;
    host.heard_at = h.now;
  }

  void step_sidecar() {
    for (; !answers_.empty() && answers_.begin()->first <= h.now; answers_.erase(answers_.begin())) {
      const Answer& answer = answers_.begin()->second;
      silent_.on_probe_result(h.now, answer.probe.record, answer.probe.to, answer.result);
    }
    if (h.now >= earlier(silent_.next_deadline(), ticked_at_ + tick_gap)) tick();
    asked_.clear();
    for (std::uint32_t index = 0; h.core->registry().endpoints().take_asked(index);) solicits_.want(index, false);
    solicits_.start_wanted(h.now, asked_);
    if (h.now >= solicits_.next_deadline()) solicits_.on_deadline(h.now, asked_);
    for (const TaskEffect& effect : asked_.effects()) {
      const std::uint32_t index = h.core->registry().find(std::get<Solicit>(effect).node.view());
      if (!hosts[index].passes_gossip || !passes(hosts[index])) continue;
      solicits_.stop(index);
      h.core->registry().confirm(h.now, index, 1, 1);
      h.core->registry().on_answer(h.now, index, Harness::word(1, 1), h.now);
    }
    // Send Core a no-op input, so that it processes the changes in the registry.
    if (h.core->registry().has_changed()) h.wish("", announce::Wish::kNone);
  }

  void tick() {
    ticked_at_ = h.now;
    const bool reads = reads_lifelines && silent_.reads_lifelines(hosts.size());
    for (std::uint32_t i = 0; reads && i < hosts.size(); ++i) {
      Host& host = hosts[i];
      const bool is_quiet = host.has_lifeline && h.now >= host.heard_at + 1100ms;
      if (std::exchange(host.is_quiet, is_quiet) || is_quiet)
        silent_.on_lifeline(h.now, i, is_quiet ? host.heard_at + 1080ms : kNever);
    }
    SilentHosts::Effects out;
    silent_.on_tick(h.now, out);
    for (const SilentHosts::Probe& probe : out.probes) {
      Host& host = hosts[probe.record];
      ++host.probes;
      const bool is_heard = hears_quick_probes || probe.timeout == Connect::kDeadline;
      const bool connects = host.takes_connections && host.round_trip < probe.timeout && is_heard && passes(host);
      ConnectResult result = connects ? ConnectResult::kConnected : ConnectResult::kTimedOut;
      if (connects && std::exchange(host.refuses_next_probe, false)) result = ConnectResult::kRefused;
      answers_.insert({h.now + (connects ? host.round_trip : probe.timeout), {probe, result}});
    }
    for (const std::uint32_t index : out.surveys) {
      Host& host = hosts[index];
      const SilentHosts::Survey survey = host.is_up ? SilentHosts::Survey{2, 0, 0} : host.connections;
      if (!silent_.on_survey(index, survey)) continue;
      if (kernel_aborts || silent_.shut_down_sessions(index, survey)) host.aborts.push_back(h.now);
    }
  }

  Rng rng_;
  Solicits solicits_;
  TaskOutbox asked_{TalkOptions{}};
  SilentHosts silent_;
  std::multimap<Instant, Answer> answers_;
  Instant ticked_at_{};
};

}  // namespace shoal::sidecar

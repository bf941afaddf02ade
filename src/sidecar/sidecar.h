// Sidecar combines all logic of the shoal process that runs beside HAProxy, without any I/O. Tasks (the parent
// processes of the user's servers) announce their servers to it. Queries validates the announcements, Solicits asks the
// tasks to confirm them, and Core applies them to HAProxy. Each task is then sent the status of its server (a
// Standing). All three share one table of tasks, the Registry.
//
//   members, queries, responses -> Queries, Solicits ---> Registry ---> Core <---> HAProxy
//                                         ^----------server status-------'
//
// Each call handles one input, and writes the resulting actions to an outbox, which must be empty beforehand.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "sidecar/core.h"
#include "sidecar/gossip/failure_reports.h"
#include "sidecar/gossip/queries.h"
#include "sidecar/gossip/solicits.h"
#include "sidecar/gossip/task_outbox.h"
#include "sidecar/silent_hosts.h"

namespace shoal::sidecar {

struct SidecarOutbox {
  SidecarOutbox(std::size_t proxies, const haproxy::SessionOptions& session, const TalkOptions& talk,
                bool dry_run = false)
      : haproxy(proxies, session, dry_run), tasks(talk) {}

  Outbox haproxy;
  TaskOutbox tasks;

  [[nodiscard]] bool empty() const { return haproxy.empty() && tasks.empty(); }
  void clear() {
    haproxy.clear();
    tasks.clear();
  }
};

class Sidecar final : private Standings {
 public:
  Sidecar(const Options& options, const TalkOptions& talk, Rng rng, Instant now);

  void on_member(Instant now, const Member& member, SidecarOutbox& out);
  void on_query(Instant now, const Query& query, SidecarOutbox& out);
  void on_solicit_answer(Instant now, std::uint64_t token, std::string_view from, Bytes payload, SidecarOutbox& out);
  /// Identifies the task that has opened a lifeline, which is an idle TCP connection whose closing suggests that the
  /// task has died. Returns the index of the task's first Registry record (it has one per backend), or Registry::kNone
  /// if the connection should be dropped.
  [[nodiscard]] std::uint32_t lifeline_owner(std::string_view node, const Endpoint& source) const;
  /// Records connection `id` as the lifeline of `owner`. Returns the id of the connection that it replaces, or 0.
  std::uint64_t on_lifeline(Instant now, std::uint32_t owner, std::uint64_t id, SidecarOutbox& out);
  void on_lifeline_end(Instant now, std::uint32_t owner, std::uint64_t id, SidecarOutbox& out);
  /// The caller passes input directly to silent_hosts(), which detects unresponsive hosts, and runs its timer. Call
  /// this afterwards to act on the results.
  void on_silent_hosts_changed(Instant now, SidecarOutbox& out);
  void on_deadline(Instant now, SidecarOutbox& out);
  [[nodiscard]] Instant next_deadline() const;

  /// Passes an input directly to Core by calling `input(core, out.haproxy)`, and then sends any resulting messages to
  /// the tasks.
  template <typename Input>
  void tell_core(SidecarOutbox& out, Input&& input) {
    input(core_, out.haproxy);
    tell_standings(out);
    ask_for_proofs(core_.now(), out);
  }

  void set_solicit_interval(Duration interval) { solicits_.set_interval(interval); }
  void follow_file(Instant now, const FileState& file) { core_.follow_file(now, file); }

  [[nodiscard]] SilentHosts& silent_hosts() { return silent_hosts_; }
  [[nodiscard]] const Core& core() const { return core_; }
  [[nodiscard]] BackendMeter& meter(std::size_t proxy) { return core_.instance(proxy).meter(); }

 private:
  [[nodiscard]] announce::Standing standing(const TaskRecord& record) const override;
  void act(Instant now, SidecarOutbox& out);
  void ask_for_proofs(Instant now, SidecarOutbox& out);
  void tell_standings(SidecarOutbox& out);
  void note_refusal(const TaskRecord& record, const announce::Standing& standing, Event& changed);

  Core core_;
  Solicits solicits_;
  Queries queries_;
  FailureReports failures_{core_.registry(), queries_};
  SilentHosts silent_hosts_{core_, solicits_};
  Ring<std::uint64_t> refusals_told_{256};
};

}  // namespace shoal::sidecar

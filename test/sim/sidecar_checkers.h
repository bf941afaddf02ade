// What must hold in every run of the sidecar's core, judged by the HAProxy model's own tables and by what is true of
// the tasks, never by what the core believes.
//
//   lines        nothing is sent that is not one clean line of a known command; no foreign or static server is named;
//                not more lines in a second than the work explains
//   rotation     no server is taken out for which all that the sidecar was told speaks, nor before the facts are
//                complete
//   deletion     nothing is deleted before 10 s in maintenance, nor asked to be while a request is in flight
//   operator     what an operator has set on the socket stays until undone
//   reload       the next process has each server as the last one had it (sidecar_reload_checker.h)
//   identity     no request reaches another service (sidecar_identity_checker.h)
//   versions     requests go to the version that the operator chose (sidecar_version_checker.h)
//   backups      a backup gets requests when it is its turn, and only then (sidecar_backup_checker.h)
//   truth        `accepted` and `drained` are so when they are said
//   convergence  after the faults HAProxy holds what the tasks say, and then it is quiet
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "announce/sidecar_history.h"
#include "sim/sidecar_backup_checker.h"
#include "sim/sidecar_identity_checker.h"
#include "sim/sidecar_reload_checker.h"
#include "sim/sidecar_version_checker.h"
#include "sim/sidecar_world.h"

namespace shoal::test {

struct SidecarBounds {
  /// How old an answer may be when it is read: what it shows was so not longer ago.
  Duration stale{};
  Duration silence = 2s;  // Of a process until it is given up.
  /// Until a mark on the socket has surely been seen by a sidecar that was connected.
  Duration seen{};
  Duration hold{};          // A server without a word stays so long after the sidecar's start,
  Duration say_most = 10s;  // and so long after the cluster was complete.
  Duration claim = 3s;      // Only so long where other tasks of its backend have answered.
  Duration quarantine = 10s;
  Duration converge_rotation = 100s;
  Duration converge_all{};
  Duration forget = 10min;  // gossip.reap_after
  explicit SidecarBounds(const WorldOptions& options);
};

class LineChecker final : public WorldObserver {
 public:
  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;
  void on_core_event(World& world, const sidecar::Event& event) override;
  void on_second(World& world) override;
  /// From now on no change, and so many lines in a second and host, no more.
  void begin_quiet(std::size_t limit);

 private:
  std::map<std::size_t, std::size_t> in_this_second_;
  /// By host, the slots whose address was set since its table was read: HAProxy takes it after its answer.
  std::map<std::size_t, std::set<std::string, std::less<>>> moved_;
  bool is_quiet_ = false;
  std::size_t quiet_limit_ = 0;
  std::map<std::size_t, Instant> drain_until_;  // By host: a server that has just left is polled often.
};

/// A new server has a weight for a moment, before it waits without one for the others (haproxy::CommandKind).
class MomentOfWeight {
 public:
  /// Whether the line is the end of that. To be asked about each line.
  [[nodiscard]] bool ends_with(std::size_t host, haproxy::Stream stream, std::string_view line);

 private:
  std::map<std::pair<std::size_t, haproxy::Stream>, std::string> last_;  // Of each connection; others write between.
};

class OperatorChecker;

class RotationChecker final : public WorldObserver {
 public:
  RotationChecker(const SidecarBounds& bounds, const OperatorChecker& marks) : bounds_(bounds), marks_(marks) {}
  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;
  void on_told(World& world, std::size_t node) override;
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;

 private:
  [[nodiscard]] const ModelServer* in_last_table(std::size_t host, std::string_view pool, std::string_view name);
  [[nodiscard]] bool was_elsewhere(World& world, std::size_t host, std::string_view pool, std::string_view name,
                                   const Start& start);
  void note_slots_left(World& world, const Told& told);
  [[nodiscard]] bool is_served_by_another_slot(World& world, std::size_t host, std::string_view pool,
                                               std::string_view name);
  [[nodiscard]] bool was_named_by_a_task(const World& world, const ModelServer& server) const;
  [[nodiscard]] bool has_failed_its_check(std::size_t host, std::string_view pool, const ModelServer& server);
  SidecarBounds bounds_;
  const OperatorChecker& marks_;
  MomentOfWeight moment_;
  std::map<std::pair<std::size_t, std::string>, Instant> going_;       // Slots beside others, by a line on its way.
  std::map<std::size_t, Told> told_before_;                            // By node.
  std::map<std::pair<std::string, std::uint16_t>, Instant> named_at_;  // By address and port: a task's last word of it.
  /// Slots whose task has departed or moved, as far as the sidecar knows, and since when; until they are out.
  std::map<std::pair<std::size_t, std::string>, Instant> left_behind_;
  std::map<std::size_t, Instant> ended_at_;                  // By host: when its last process did.
  std::map<std::size_t, std::uint64_t> last_pid_;            // By host: the process that the sidecar wrote to last,
  std::map<std::size_t, std::deque<ModelPool>> last_table_;  // and its table when it ended.
};

class FloorChecker final : public WorldObserver {
 public:
  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;

 private:
  MomentOfWeight moment_;
  std::map<std::pair<std::size_t, std::string>, Instant> going_;  // Taken out by a line that may be on its way yet.
  std::map<std::pair<std::size_t, std::string>, Instant> weighted_at_;  // The keys are a HAProxy and BACKEND/SERVER.
};

class DeletionChecker final : public WorldObserver {
 public:
  explicit DeletionChecker(const SidecarBounds& bounds) : bounds_(bounds) {}
  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;

 private:
  SidecarBounds bounds_;
};

class OperatorChecker final : public WorldObserver {
 public:
  explicit OperatorChecker(const SidecarBounds& bounds) : bounds_(bounds) {}
  void on_line(World& world, std::size_t host, haproxy::Stream stream, std::string_view line) override;
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  [[nodiscard]] bool is_marked(std::size_t host, const std::string& server) const {
    return marks_.count({host, server}) == 1;
  }
  /// In an earlier process, so that shoal may restore the mark.
  [[nodiscard]] bool was_marked(std::size_t host, std::string_view server) const {
    return earlier_marks_.contains({host, std::string(server)});
  }
  /// The start had it when it was marked; it may have moved since.
  [[nodiscard]] bool is_marked_for(std::size_t host, const std::string& who) const {
    for (const auto& [key, mark] : marks_) {
      if (key.first == host && mark.who == who) return true;
    }
    return false;
  }

 private:
  [[nodiscard]] static bool may_go(const World& world, std::size_t start);
  struct Mark {
    Instant since{};
    std::string who;
    bool could_go = false;  // When the last line that names it was written.
  };
  SidecarBounds bounds_;
  using Marks = std::map<std::pair<std::size_t, std::string>, Mark>;
  Marks marks_;
  Marks undone_marks_;  // Of the live process; the sidecar may not have seen that.
  Marks earlier_marks_;
};

class TruthChecker final : public WorldObserver {
 public:
  explicit TruthChecker(const SidecarBounds& bounds) : bounds_(bounds) {}
  void on_change(World& world, std::size_t host, HaproxyProcess& process, Hand hand, const ModelPool& pool,
                 const ModelServer* before, const ModelServer* after) override;
  void on_process_end(World& world, std::size_t host, HaproxyProcess& process) override;
  void on_answered(World& world, std::size_t start, const announce::Standing& standing) override;
  void on_accepted(World& world, std::size_t start, const announce::Standing& standing) override;
  void on_drained(World& world, std::size_t start, const announce::Standing& standing) override;
  void on_request(World& world, std::size_t host, HaproxyProcess& process, const ModelPool& pool,
                  const ModelServer& server) override;
  void on_second(World& world) override;
  std::uint64_t accepted = 0, drained = 0;

 private:
  /// The live process had the start's server in rotation at some moment of the last `within`.
  [[nodiscard]] bool was_in_rotation(World& world, std::size_t host, const Start& start, Duration within) const;
  /// Returns true if the task is told that it stands by, and that was true at some moment of the last `within`.
  [[nodiscard]] bool was_on_standby(World& world, std::size_t host, const Start& start,
                                    const announce::Standing& standing, Duration within) const;
  void note_loss(std::size_t host, const ModelPool& pool, const ModelServer& server, Instant at);
  SidecarBounds bounds_;
  std::map<std::size_t, announce::SidecarHistory> histories_;  // By start.
  std::map<std::pair<std::size_t, std::string>, Instant> lost_at_;
  /// By host, pool, address and port.
  std::map<std::tuple<std::size_t, std::string, std::string, std::uint16_t>, Instant> slot_lost_at_;
  decltype(slot_lost_at_) standby_lost_at_;
};

/// All of them, on one world.
class SidecarCheckers {
 public:
  explicit SidecarCheckers(World& world);
  [[nodiscard]] const SidecarBounds& bounds() const { return bounds_; }
  [[nodiscard]] const TruthChecker& truth() const { return truth_; }
  [[nodiscard]] bool is_marked(std::size_t host, const std::string& server) const {
    return operator_.is_marked(host, server);
  }

  /// After all faults have ended: first who serves is right, then all that should be gone is gone.
  void expect_convergence(World& world);
  /// Nothing more changes, and little is said.
  void expect_quiet(World& world, Duration span);
  /// Which servers of tasks that are gone may still be in maintenance.
  enum class Leftovers : std::uint8_t { kAny, kAccepting, kNone };
  /// The first difference between HAProxy's tables and what the tasks say; empty = none.
  [[nodiscard]] std::string wrong(World& world, Leftovers allowed) const;

 private:
  [[nodiscard]] bool is_marked_start(World& world, std::size_t host, const Start& start) const;
  [[nodiscard]] static bool may_be_held(World& world, const ModelPool& pool, const Start& held, const Endpoint& place);
  [[nodiscard]] std::string wrong_server(World& world, std::size_t host, const ModelPool& pool,
                                         const ModelServer& server, Leftovers allowed) const;
  SidecarBounds bounds_;
  LineChecker lines_;
  OperatorChecker operator_;
  RotationChecker rotation_;
  FloorChecker floor_;
  DeletionChecker deletion_;
  TruthChecker truth_;
  ReloadChecker reload_;
  IdentityChecker identity_;
  VersionChecker versions_;
  BackupChecker backups_;
  BackendWatch backends_{{&versions_, &backups_}};
};

}  // namespace shoal::test

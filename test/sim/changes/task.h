// Task stands for `shoal task`. It runs the real Supervisor and Renewer, and the cores of src/change, and connects them
// to the simulated workers and the Proxy. Gossip, drains and health checks are reduced to short delays.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "admin/api.h"
#include "change/renew_handler.h"
#include "sim/changes/proxy.h"
#include "support/reload_stage.h"

namespace shoal::test::changes {

class Task final : change::Task, change::Sidecars, change::RenewHandler::Driver {
 public:
  /// `version` is 1 or 2.
  Task(const Scenario& scenario, Application& application, Proxy& proxy, int version, int host);

  /// Call this every 100 ms.
  void tick();
  void stop();
  /// Kills the serving worker. The other members learn of that after `gossip_delay`.
  void crash(Duration gossip_delay);
  [[nodiscard]] admin::RenewReport answer(const admin::RenewRequest& request) { return handler_.answer(request, ""); }

  [[nodiscard]] std::string_view name() const override { return name_; }
  [[nodiscard]] admin::Member member() const;
  [[nodiscard]] bool has_ended() const { return supervisor_.state() == task::Supervisor::State::kDone; }
  /// Returns when the task has let go of an old worker for good, or kNever.
  [[nodiscard]] Instant gave_up_old_at() const { return gave_up_old_at_; }

 private:
  using Handler = change::RenewHandler;
  struct Process {
    Worker* worker = nullptr;
    Instant ready_at = kNever;
    Instant exits_at = kNever;
    std::int32_t exit_code = 0;
  };

  template <typename Event>
  void drive(const Event& event);
  void carry_out(const task::SupervisorEffect& effect);
  void run_processes();
  void tell_sidecar();
  void step_renewal();
  [[nodiscard]] std::uint16_t port_of(std::uint32_t generation) const;

  // change::Task
  [[nodiscard]] Instant now() const override { return proxy_.now(); }
  [[nodiscard]] std::vector<std::uint32_t> ports() const override { return {port_of(supervisor_.generation())}; }
  [[nodiscard]] task::RenewalWay allowed_way() const override { return scenario_.way; }
  [[nodiscard]] bool has_serving_socket(std::uint32_t generation) const override {
    return port_of(generation) == ports()[0];
  }

  // change::Sidecars
  [[nodiscard]] std::vector<admin::SidecarServers> lists(Instant since) const override;
  [[nodiscard]] std::uint64_t version() const override { return lists_; }
  [[nodiscard]] task::Sight sight() const override { return {listed_at_, !list_}; }
  [[nodiscard]] bool has_haproxies() const override { return true; }
  [[nodiscard]] bool is_listed(const std::string&) const override { return true; }
  [[nodiscard]] std::vector<std::string> awaited() const override { return {kSidecar}; }

  // change::RenewHandler::Driver
  void describe_way(admin::RenewReport&) override {}
  void on_request() override {}
  void on_reload() override { may_have_company_ = true; }
  void forward_hup() override {}
  [[nodiscard]] Handler::Ticket request(bool) override;
  [[nodiscard]] bool withdraw(Handler::Ticket ticket) override;
  void undo(std::uint32_t generation) override;
  void keep_release(admin::RenewReport&) override { is_good_release_new_ = true; }
  [[nodiscard]] Handler::Undone reject_release(std::uint32_t, admin::RenewReport&) override { return {{}, true}; }
  void replace_worker(std::uint32_t generation) override { to_replace_ = generation; }
  void describe_links(admin::RenewReport&) const override {}
  [[nodiscard]] Handler::Before state_of_run(std::uint32_t) const override { return Handler::Before::kOver; }
  [[nodiscard]] std::string probation_obstacle() const override { return {}; }
  [[nodiscard]] std::string remark() const override { return {}; }
  [[nodiscard]] Duration warm_up_left() const override { return {}; }
  [[nodiscard]] admin::LastOutput last_output() const override { return {}; }

  const Scenario& scenario_;
  Application& application_;
  Proxy& proxy_;
  const std::string name_;
  const int host_;
  const std::uint64_t start_id_;
  bool is_good_release_new_;

  task::Supervisor supervisor_;
  task::Renewer renewer_{supervisor_, Scenario::kProbation};
  ReloadStage reload_{supervisor_};
  change::ProbationWatch probation_{*this, reload_.config().worker, supervisor_, renewer_, *this};
  change::PortWitness witness_{*this, supervisor_, *this, reload_.log};
  Handler handler_{
      reload_.config(), reload_.log, {*this, supervisor_, renewer_, probation_, witness_, reload_.core}, *this};

  task::SupervisorOutbox out_;
  std::map<std::uint32_t, Process> processes_;
  enum class Word : std::uint8_t { kNone, kReady, kUnready, kWithdrawn, kDeparted, kLeft } word_ = Word::kNone;
  std::uint64_t words_ = 0;
  bool has_moved_ = false;
  std::string told_;  // This describes what the sidecar has last been told.
  Instant drains_since_ = kNever;
  std::optional<admin::SidecarServers> list_;
  Instant listed_at_{};
  std::uint64_t lists_ = 0;
  bool may_have_company_ = false;
  std::uint32_t to_replace_ = 0;
  std::uint32_t gossiped_crashes_ = 0;
  Instant gossips_at_{};
  Instant gave_up_old_at_ = kNever;
};

}  // namespace shoal::test::changes

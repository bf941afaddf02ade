#include "sim/sidecar_standby_plants.h"

#include <string>
#include <string_view>

namespace shoal::test {
namespace {

// ---- injected faults that alter a traffic-splitting rule before the sidecar receives it

void plant_lost_memory(World& world) {
  world.rules().tamper = [](share::Rule&, sidecar::RuleSource& source) {
    source.is_new = false;
    source.memory = share::RuleMemory{.is_complete = true};
  };
}

void plant_lost_rollback(World& world) {
  world.rules().tamper = [](share::Rule&, sidecar::RuleSource& source) {
    share::RuleMemory memory{.is_complete = true};
    for (const std::string_view value : kTaskVersions) memory.add_seen(share::version_id("version", value));
    source.is_new = false;
    source.memory = memory;
  };
}

void plant_lost_rule(World& world) {
  world.rules().tamper = [](share::Rule& rule, sidecar::RuleSource& source) {
    if (!source.is_new) rule = {};
  };
}

void plant_kept_clients(World& world) {
  world.rules().tamper = [](share::Rule& rule, sidecar::RuleSource&) { rule.moves_clients = false; };
}

void plant_moved_clients(World& world) {
  world.rules().tamper = [](share::Rule& rule, sidecar::RuleSource&) { rule.moves_clients = !rule.empty(); };
}

void plant_smaller_shares(World& world) {
  world.rules().tamper = [](share::Rule& rule, sidecar::RuleSource&) {
    for (share::Share& named : rule.shares) {
      if (named.amount < share::kWhole) named.amount = static_cast<std::uint16_t>(named.amount * 9 / 10);
    }
  };
}

void plant_share_for_new_version(World& world) {
  world.rules().tamper = [](share::Rule& rule, sidecar::RuleSource&) {
    const share::Share last = version_share(kTaskVersions.size() - 1, 10);
    if (rule.whole() != nullptr && rule.find(last) == nullptr) rule.shares.push_back(last);
  };
}

// ---- injected faults that alter HAProxy's servers

/// ServerTamperer calls `tamper` each time the sidecar changes a task's server.
class ServerTamperer final : public WorldObserver {
 public:
  using Tamper = void (*)(World& world, const Start& start, ModelServer& server);
  explicit ServerTamperer(Tamper tamper) : tamper_(tamper) {}

  void on_change(World& world, std::size_t, HaproxyProcess& process, Hand hand, const ModelPool&, const ModelServer*,
                 const ModelServer* after) override {
    const std::size_t which = after == nullptr ? Node::kNoStart : world.start_of(after->who());
    if (hand != Hand::kShoal || which == Node::kNoStart) return;
    tamper_(world, world.starts()[which], *process.find(after->serial));
  }

 private:
  Tamper tamper_;
};

void plant_missing_keyword(World& world) {
  static ServerTamperer tamperer([](World&, const Start&, ModelServer& server) { server.is_backup = false; });
  world.observe_first(tamperer);
}

void plant_idle_canary(World& world) {
  static ServerTamperer tamperer([](World& in, const Start& start, ModelServer& server) {
    if (in.rules().role_of(start).side != share::kOthers) server.is_backup = true;
  });
  world.observe_first(tamperer);
}

void plant_no_fallback(World& world) {
  static ServerTamperer tamperer([](World& in, const Start& start, ModelServer& server) {
    if (!in.rules().role_of(start).is_chosen()) server.weight = server.told_weight = 0;
  });
  world.observe_first(tamperer);
}

void plant_unready_stays(World& world) {
  static ServerTamperer tamperer([](World&, const Start& start, ModelServer& server) {
    if (start.kind.is_backup || start.says != announce::TaskState::kUnready || !start.worker_lives) return;
    server.admin = 0;
    server.weight = server.told_weight = 1;
  });
  world.observe_first(tamperer);
}

void plant_brief_weight(World& world) {
  world.after_line = [&world](std::size_t host, std::string_view line) {
    constexpr std::string_view kEnable = "enable server ";
    if (!line.starts_with(kEnable)) return;
    const std::size_t which = world.start_of(line.substr(line.find('/') + 1));
    if (which == Node::kNoStart || world.starts()[which].kind.is_backup) return;
    if (world.rules().role_of(world.starts()[which]).is_chosen()) return;
    world.timeline().after(50ms, [&world, host, name = std::string(line.substr(kEnable.size()))] {
      world.say_as_core(host, "set server " + name + " weight 100");
      world.say_as_core(host, "set server " + name + " weight 0");
    });
  };
}

void plant_false_standby(World& world) {
  world.tamper_standing = [&world](std::size_t which, announce::Standing& standing) {
    if (standing.proxies_up == 0 || world.rules().role_of(world.starts()[which]).is_chosen()) return;
    standing.in_rotation = true;
    standing.proxies_standby = standing.proxies_up;
  };
}

void lower_floor(WorldOptions& options) { options.core.policy.removal_floor = 0; }

// The next two functions mislead the sidecar about `option allbackups`, without changing HAProxy's behaviour.
void assume_all_backups(WorldOptions& options) { options.uses_all_backups = options.has_backups(); }
void overlook_all_backups(WorldOptions& options) { options.uses_all_backups = false; }

bool with_rules(const WorldOptions& options) { return options.has_rules; }
bool with_all_backups(const WorldOptions& options) { return options.uses_all_backups; }
bool with_both(const WorldOptions& options) { return options.has_rules && options.has_backups(); }
bool with_backups(const WorldOptions& options) { return options.has_backups(); }

constexpr SidecarPlant kStandbyPlants[] = {
    {"old-is-new", "a version that existed before the rule is taken for a successor", "a standby version gets", nullptr,
     plant_lost_memory, with_rules},
    {"early-lapse", "a share of 100% ends in favour of an old version", "lapses without a new version", nullptr,
     plant_lost_memory, with_rules},
    {"forgets-rollback", "a rollback is taken for plain standby", "a rolled-back version gets", nullptr,
     plant_lost_rollback, with_both},
    {"forgets-rule", "a restarted sidecar has no rules", "a standby version gets", nullptr, plant_lost_rule,
     with_rules},
    {"brief-weight", "a standby server has a weight for one command", "a standby version gets", lower_floor,
     plant_brief_weight, with_rules},
    {"eager-successor", "a new version serves although no task has left", "more tasks of a new version", nullptr,
     plant_share_for_new_version, with_rules},
    {"keeps-clients", "move-clients is ignored", "despite move-clients", nullptr, plant_kept_clients, with_rules},
    {"moves-clients", "standby servers are closed without move-clients", "ready task's server is taken out", nullptr,
     plant_moved_clients, with_rules},
    {"smaller-shares", "partial shares are a tenth too small", "does not get its share", nullptr, plant_smaller_shares,
     with_rules},
    {"idle-canary", "a version with a share gets no requests", "chosen version gets no requests", nullptr,
     plant_idle_canary, with_rules},
    {"no-fallback", "a standby server never gets a weight", "no server gets requests", nullptr, plant_no_fallback,
     with_rules},
    {"false-standby", "a standby task is accepted before HAProxy has it", "accepted, but", nullptr, plant_false_standby,
     with_rules},
    {"active-backup", "a backup is added as an active server", "although an active task is healthy", nullptr,
     plant_missing_keyword, with_backups},
    {"backup-order", "backups serve in the order in which they were added", "out of turn", assume_all_backups, nullptr,
     with_backups},
    {"one-backup", "`option allbackups` is overlooked", "a healthy backup is left out", overlook_all_backups, nullptr,
     with_all_backups},
    {"unready-stays", "the last active server does not yield to a backup", "only unready tasks", nullptr,
     plant_unready_stays, with_backups},
};

}  // namespace

std::span<const SidecarPlant> standby_plants() { return kStandbyPlants; }

}  // namespace shoal::test

// What a sidecar does about the tasks that it knows, at one or several HAProxies.
//
//   Registry (records) -> Endpoints (owners) -> each HaproxyInstance (decisions) -> commands -> HAProxy
//                              ^                      |        ^                                   |
//                              +------- doubts -------+        +------ its table, its replies -----+
//
// The first change of a quiet period acts at once. While a batch is under way changes gather for the next one, so a
// storm batches itself. After each batch that changes something the whole table is read or, where that is long, the
// rows of its servers; nothing counts as done before HAProxy's own table shows it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "announce/messages.h"
#include "base/rng.h"
#include "haproxy/config/config_template.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/runtime/haproxy_instance.h"
#include "sidecar/runtime/shared.h"
#include "sidecar/table/outbox.h"
#include "sidecar/task_probes.h"
#include "sidecar/tasks/key_facts.h"
#include "sidecar/unseen_loads.h"

namespace shoal::sidecar {

/// REQUIRES for inputs: `out` is empty and made for the same number of proxies; `now` never goes back. Both are
/// asserted.
class Core final {
 public:
  Core(const Options& options, Rng rng, Instant now);
  Core(const Core&) = delete;  // Commands under way borrow its options.
  Core& operator=(const Core&) = delete;

  /// Other settings for who may join which backend, new servers, the floor, grace and the interval; of all others the
  /// old ones stay. In force as soon as no command is under way.
  void change(Instant now, const Options& options, Outbox& out);
  /// What that HAProxy's configuration file says. It applies to the servers that are added from now on.
  void set_backend_configs(std::size_t proxy, BackendConfigs configs) {
    proxies_[proxy].backend_options().set_configs(std::move(configs));
  }
  /// While that file is being read, no server is added that could crash HAProxy. The caller bounds the time.
  void set_config_awaited(std::size_t proxy, bool is_awaited) {
    proxies_[proxy].backend_options().set_awaited(is_awaited);
    proxies_[proxy].plan_all();
  }

  /// `change(ShareRules&)` says whether it has changed anything, for `backend`; an empty one: for all.
  template <typename Change>
  void change_shares(Instant now, std::string_view backend, Outbox& out, Change&& change) {
    begin_input(now, out);
    if (change(shared_.shares)) on_shares_changed(backend);
    pump(now, out);
  }
  [[nodiscard]] const ShareRules& shares() const { return shared_.shares; }

  /// Before the first input. It outlives this object's use.
  void set_route_judge(RouteJudge& judge) { shared_.routes = &judge; }
  /// The judge has something new to say about these records.
  void on_routes_changed(Instant now, std::span<const std::uint32_t> records, Outbox& out);

  // Records. What the queries write into the registry is acted upon with the next input.
  /// After any change of the node's tags. `wish`: what an operator wants of its server, by one of them.
  void on_wish(Instant now, std::string_view node, announce::Wish wish, Outbox& out);
  /// An operator has run `shoal ready` for this node.
  void end_ejections(Instant now, std::string_view node, Outbox& out);
  /// The task of this key says that its worker fails, or has stopped saying so.
  void on_failing_flag(Instant now, std::string_view node, bool is_raised, Outbox& out);
  /// What a key of a store says: as a node that is there and has announced or departed, or that is gone.
  void on_key(Instant now, const KeyFact& said, Outbox& out);
  void on_lease(Instant now, const LeaseFact& fact, Outbox& out);
  /// All keys of the store have been told once. Before that nothing is done to a server that may be a key's.
  void on_keys_read(Instant now, Outbox& out);
  /// Somebody wants to know how many requests the servers have.
  void count_requests(Instant now, Outbox& out);
  /// Every HAProxy that answers has told that since.
  [[nodiscard]] bool has_counted(Instant since) const;
  /// Has each HAProxy's BackendMeter read its counters now.
  void read_meters(Instant now, Outbox& out);
  /// Tries at once what has failed, and reads the tables: somebody wants to know whether it still does.
  void recheck(Instant now, Outbox& out);
  /// The cluster has been joined and every known task has had time to answer a solicit.
  void on_cluster_ready(Instant now, Outbox& out);

  /// A server of the last pool's file. Wanted in rotation once its place has answered, until its node speaks; one that
  /// gossip has not found when strays are looked at counts as failed.
  void remember(Instant now, const LastServer& server, Outbox& out);
  /// Takes the ports that services with tokens had according to that file. Call this before `remember`.
  void restore_tenures(Instant now, std::span<const SavedTenure> tenures);
  /// Frees the ports of revoked tokens. Call this after their tasks have left.
  void end_tenures(Instant now, const std::function<bool(std::uint64_t token)>& is_revoked, Outbox& out);
  /// For that file: calls `visit(const LastServer&)` for each server that is wanted in rotation, and for those of
  /// failed members: whoever is cut off now and restarted serves from what still answers.
  template <typename Visit>
  void each_wanted(Visit&& visit) const {
    for (std::uint32_t i = 0; i < registry_.size(); ++i) {
      // A task's first backend comes first: an older sidecar knows of that one alone.
      if (!registry_[i].used || registry_[i].is_further()) continue;
      registry_.each_of_node(i, [&](std::uint32_t index) {
        if (is_for_last_pool(registry_[index])) visit(to_last_server(registry_[index]));
      });
    }
  }

  /// The servers that the written configuration file had at the start. They count until a HAProxy has been read.
  void on_file_servers(Instant now, std::span<const haproxy::FileServer> lines, Outbox& out);
  /// Takes the present state of that file. Call it at the end of each turn; the next input acts upon it.
  void follow_file(Instant now, const FileState& file);
  /// Every task has had time to say that it is there: a server that nobody has claimed is nobody's.
  [[nodiscard]] bool knows_all(Instant now) const {
    const bool awaits_keys = options_.has_keys && shared_.startup.keys_read_at == kNever;
    return !awaits_keys && now >= shared_.startup.members_known_at(options_);
  }
  /// etcd's keys have been read, if there are any to read, and their endpoints have had time to answer.
  [[nodiscard]] bool has_probed_keys(Instant now) const {
    return !options_.has_keys || now - Connect::kDeadline >= shared_.startup.keys_read_at;
  }
  /// Some HAProxy's present table has been read.
  [[nodiscard]] bool has_read_a_table() const {
    return std::any_of(proxies_.begin(), proxies_.end(), [](const HaproxyInstance& p) { return p.has_read(); });
  }
  [[nodiscard]] bool has_read_all_tables() const {
    return std::all_of(proxies_.begin(), proxies_.end(), [](const HaproxyInstance& p) { return p.has_read(); });
  }
  /// Grows with whatever may change the file; time alone may change it too.
  [[nodiscard]] std::uint64_t file_changes() const { return shared_.changes.file; }

  // The runtime sockets.
  void on_connected(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out);
  void on_connect_failed(Instant now, std::size_t proxy, haproxy::Stream stream, std::string_view text,
                         bool nobody_listens, Outbox& out);
  void on_bytes(Instant now, std::size_t proxy, haproxy::Stream stream, Bytes bytes, Outbox& out);
  void on_closed(Instant now, std::size_t proxy, haproxy::Stream stream, Outbox& out);

  /// HAProxy's configuration files are watched from now on, or not any more; somebody has opened or replaced one.
  void watch_files(Instant now, std::size_t proxy, bool is_watched, Outbox& out);
  void on_files_touched(Instant now, std::size_t proxy, Outbox& out);

  void on_connect_result(Instant now, std::uint64_t id, ConnectResult result, Outbox& out);
  void on_deadline(Instant now, Outbox& out);
  [[nodiscard]] Instant next_deadline() const;

  /// What this sidecar can say of that start of the node's server, over all its HAProxies.
  [[nodiscard]] announce::Standing standing(std::string_view node, const announce::Generation& generation) const;
  /// The same of one record: a task has one for each of its backends.
  [[nodiscard]] announce::Standing standing(const TaskRecord& record, const announce::Generation& generation) const;

  [[nodiscard]] std::size_t proxies() const { return proxies_.size(); }
  [[nodiscard]] HaproxyInstance& instance(std::size_t proxy) { return proxies_[proxy]; }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const HaproxyInstance& instance(std::size_t proxy) const { return proxies_[proxy]; }
  [[nodiscard]] bool proxy_up(std::size_t proxy) const { return proxies_[proxy].session().is_up(); }
  /// HAProxy answers there, or an old process of it may still have requests.
  [[nodiscard]] bool proxy_alive(std::size_t proxy) const {
    return proxy_up(proxy) || proxies_[proxy].session().has_old();
  }
  [[nodiscard]] const haproxy::RuntimeSession& session(std::size_t proxy) const { return proxies_[proxy].session(); }
  /// When that HAProxy's whole table was last read and compared; kNever = not yet.
  [[nodiscard]] Instant compared_at(std::size_t proxy) const { return proxies_[proxy].compared_at(); }
  /// Calls `visit(const ServerView&)` for each server of ours that is wanted or stands in HAProxy.
  template <typename Visit>
  void each_server(Visit&& visit) const {
    for (std::size_t proxy = 0; proxy < proxies_.size(); ++proxy) {
      for (const Server& server : proxies_[proxy].table().rows()) {
        const bool is_memory = !server.observed().present && server.decision().hold >= Hold::kSuspended;
        if (server.used && !is_memory && !server.adoption.is_foreign())
          visit(view_of(static_cast<std::uint8_t>(proxy), server, proxies_[proxy].table(), shared_.goal_inputs()));
      }
    }
  }
  [[nodiscard]] const Registry& registry() const { return registry_; }
  [[nodiscard]] Registry& registry() { return registry_; }  // What is put there is acted upon with the next input.
  /// Of the last input.
  [[nodiscard]] Instant now() const { return shared_.now; }
  [[nodiscard]] const Counts& counts() const { return shared_.changes.counts; }
  [[nodiscard]] const Times& times() const { return shared_.changes.times; }
  /// The removal floor keeps the record's server in rotation, or has not decided yet.
  [[nodiscard]] bool is_kept(const TaskRecord& record) const;
  /// The change that took the record's server out of rotation, in words.
  [[nodiscard]] std::string_view why_out(const TaskRecord& record) const;

 private:
  void begin_input(Instant now, const Outbox& out);
  template <typename Input>
  void tell_session(Instant now, std::size_t proxy, Outbox& out, Input&& input);
  void pump(Instant now, Outbox& out);
  void take_new_options(Instant now);
  void take_changed_facts(Instant now);
  void fact_changed(Instant now, std::uint32_t index);
  void judge_routes(TaskRecord& record);
  void on_shares_changed(std::string_view backend);
  void regroup(std::uint32_t index);
  void sweep_facts(Instant now);
  void give_up_remembered(Instant now);
  [[nodiscard]] bool is_servable(const TaskRecord& record) const;
  [[nodiscard]] bool is_in_any_table(const TaskRecord& record) const;
  [[nodiscard]] bool is_for_last_pool(const TaskRecord& record) const;
  [[nodiscard]] Reporter reporter(Outbox& out) { return {0, registry_, shared_.changes, out}; }
  void emit_standings(Outbox& out);

  [[nodiscard]] Candidate candidate(const TaskRecord& record) const;
  void verify(Instant now, TaskRecord& record, const Candidate& task);
  void end_long_wait(Instant now, const TaskRecord& key);
  [[nodiscard]] bool waits(const Connect& connect, Connects::Asker asker) const;
  void begin_connects(Instant now, Outbox& out);
  void take_result(Instant now, const Connects::Question& asked, ConnectResult result, Outbox& out);

  Shared shared_;
  // What of it most of this needs, by shorter names.
  const Options& options_;
  Registry& registry_;
  TaskProbes probes_;
  FixedVector<HaproxyInstance> proxies_;
  UnseenLoads loads_;
  Instant facts_at_ = kNever;  // When a record changes by time alone.
  bool has_remembered_ = false;
  std::optional<Options> new_options_;  // They wait.
};

}  // namespace shoal::sidecar

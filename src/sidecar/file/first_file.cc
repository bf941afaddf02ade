#include "sidecar/file/first_file.h"

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "sidecar/policy/target.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {
namespace {

share::Rule rule_at_start(const LastPool& pool, const FirstFileOptions& options, std::string_view backend) {
  std::string_view text = options.configured_rule(backend);
  for (const share::VersionedRule& saved : pool.rules) {
    // Version 0 marks a rule that came from the settings. Skip it, because the settings may have changed.
    if (saved.version == 0) continue;
    if (options.accepts_saved_rules && saved.backend == backend && !saved.text.empty()) text = saved.text.view();
  }
  share::Rule rule;
  return share::parse_rule(text, rule).empty() ? rule : share::Rule{};
}

using TagsByNode = std::map<std::string_view, const LastTags*>;

std::string_view saved_tag(const TagsByNode& tags, std::string_view node, std::string_view name) {
  const auto task = tags.find(node);
  if (task == tags.end()) return {};
  for (const auto& [key, value] : task->second->tags) {
    if (key == name) return value;
  }
  return {};
}

std::uint8_t saved_rollbacks(const LastPool& pool, std::string_view backend, const share::Rule& rule) {
  for (const share::VersionedRule& saved : pool.rules) {
    if (saved.backend == backend && saved.memory && saved.text == to_text(rule)) return saved.memory->rolled_back;
  }
  return 0;
}

/// Sets the weights and states of the backend's servers according to its traffic-splitting rule. `lines[i]` corresponds
/// to `pool.servers[i]`.
void apply_rule_at_start(const share::Rule& rule, const LastPool& pool, const TagsByNode& tags,
                         std::string_view backend, std::span<haproxy::FileServer> lines) {
  FixedVector<Candidate> candidates(lines.size());
  FixedVector<Decision> decisions(lines.size());
  FixedVector<std::size_t> indices(lines.size());
  const std::uint8_t rolled_back = saved_rollbacks(pool, backend, rule);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const LastServer& server = pool.servers[i];
    if (server.word.pool != backend) continue;
    const share::Side side = rule.side_of([&](std::string_view name) { return saved_tag(tags, server.node, name); });
    // The rule affects a backup server only if its version has been rolled back.
    if (server.word.role.is_backup && (rolled_back & share::side_bit(side)) == 0) continue;
    candidates.push_back({.is_verified = true, .group = {side}, .weight = server.word.weight});
    decisions.emplace_back();
    indices.push_back(i);
  }
  // The state file may be incomplete, so do not fall back on versions at 0% here. The running sidecar does that if
  // needed.
  const BackendPolicy policy{.rule = &rule, .is_atomic = true, .knows_all_sides = false};
  decide(policy, candidates.view(), {decisions.begin(), decisions.size()}, *std::make_unique<share::WeightPlan>());
  for (std::size_t i = 0; i < indices.size(); ++i) {
    haproxy::FileServer& line = lines[indices[i]];
    const ServerState target = target_of(decisions[i], line.address, {});
    line.weight = target.weight;
    line.is_disabled = target.is_closed();
  }
}

}  // namespace

std::vector<haproxy::FileServer> first_file_servers(const LastPool& pool, const FirstFileOptions& options) {
  RegistryOptions naming;
  naming.members_max = naming.tombstones_max = 1;
  SHOAL_ASSERT(naming.server_prefix.assign(options.server_prefix));
  const Registry names(naming);
  std::vector<haproxy::FileServer> lines;
  for (const LastServer& server : pool.servers) {
    const announce::Announcement& word = server.word;
    lines.push_back(
        {haproxy::BackendName::parse(word.pool).value_or(haproxy::BackendName{}),
         names.server_name(server.node, word.generation.start_id, word.port, word.role.is_backup, word.has_moved),
         Endpoint{server.addr, word.port}, word.weight, false, word.role.speaks_http2, word.role.speaks_tls,
         word.role.is_protected});
  }
  TagsByNode tags;
  for (const LastTags& task : pool.tags) tags.emplace(task.node, &task);
  std::set<std::string_view> backends;
  for (const haproxy::FileServer& line : lines) backends.insert(line.pool.view());
  for (const std::string_view backend : backends) {
    const share::Rule rule = rule_at_start(pool, options, backend);
    if (!rule.empty()) apply_rule_at_start(rule, pool, tags, backend, lines);
  }
  // Nothing shows yet that the HAProxy which loads this file enforces the routes of a protected server.
  std::erase_if(lines, [](const haproxy::FileServer& line) { return line.pool.view().empty() || line.is_protected; });
  return lines;
}

void remove_unsaved_servers(std::vector<haproxy::FileServer>& lines, const std::vector<haproxy::FileServer>& saved) {
  std::set<std::pair<std::string_view, std::string_view>> names;
  for (const haproxy::FileServer& server : saved) names.emplace(server.pool.view(), server.name.view());
  // Keep a disabled server, because it gets no requests and an operator may have disabled it on purpose. A server with
  // weight 0 is removed, because sticky clients can still reach it.
  std::erase_if(lines, [&names](const haproxy::FileServer& line) {
    return !line.is_disabled && !names.contains({line.pool.view(), line.name.view()});
  });
}

}  // namespace shoal::sidecar

#include "sidecar/tasks/last_pool.h"

#include <charconv>

#include "base/json.h"
#include "base/saved_text.h"

namespace shoal::sidecar {
namespace {

constexpr std::uint32_t kVersion = 1;

/// False when the object is none; `good` says whether it can be a server.
bool read_server(JsonReader& r, LastServer& out, bool& good) {
  std::string node, pool, addr, start, worker;
  announce::Announcement& word = out.word;
  word.weight = 0;
  bool is_guarded = false;
  r.object([&](std::string_view key) {
    if (key == "node") return r.text(node);
    if (key == "pool") return r.text(pool);
    if (key == "addr") return r.text(addr);
    if (key == "port") return r.number(word.port);
    if (key == "gossip_port") return r.number(out.gossip_port);
    if (key == "token") return r.number(out.token);
    if (key == "guarded_weight") is_guarded = true;
    if (key == "backup_weight") word.role.is_backup = true;
    if (key == "weight" || key == "backup_weight" || key == "guarded_weight") return r.number(word.weight);
    if (key == "backup") return r.boolean(word.role.is_backup);
    if (key == "protected") return r.boolean(word.role.is_protected);
    if (key == "tls") return r.boolean(word.role.speaks_tls);
    if (key == "http2") return r.boolean(word.role.speaks_http2);
    if (key == "alternative") return r.boolean(word.role.is_alternative);
    if (key == "warm_up_seconds") return r.number(word.role.warm_up.seconds);
    if (key == "worker_id") return r.number(word.role.warm_up.worker_id);
    if (key == "start_id") return r.text(start);
    if (key == "worker") return r.text(worker);
    if (key == "moved") return r.boolean(word.has_moved);
    if (key == "further") return r.boolean(word.further);
    return r.skip();
  });
  if (worker == "child") word.worker = announce::WorkerKind::kChild;
  const auto parsed = IpAddress::parse(addr);
  if (parsed) out.addr = *parsed;
  const auto [end, error] = std::from_chars(start.data(), start.data() + start.size(), word.generation.start_id);
  const bool is_start = error == std::errc{} && end == start.data() + start.size();
  good = parsed && is_start && !node.empty() && out.node.assign(node) && !pool.empty() && word.pool.assign(pool) &&
         word.port != 0 && word.weight >= 1 && word.weight <= 256 && is_guarded == word.role.is_guarded();
  return r.ok();
}

void read_saved_rule(JsonReader& r, std::vector<share::VersionedRule>& out) {
  std::string backend;
  std::string text;
  std::string memory;
  share::VersionedRule rule;
  r.object([&](std::string_view key) {
    if (key == "backend") return r.text(backend);
    if (key == "version") return r.number(rule.version);
    if (key == "rule") return r.text(text);
    if (key == "memory") return r.text(memory);
    return r.skip();
  });
  rule.memory = share::parse_memory(memory);
  const bool is_whole = r.ok() && rule.backend.assign(backend) && rule.text.assign(text);
  if (is_whole && out.size() < share::RuleBook::kCapacity + share::kRulesMax) out.push_back(rule);
}

bool read_saved_tags(JsonReader& r, std::size_t tasks_max, std::vector<LastTags>& out) {
  return r.object([&](std::string_view node) {
    LastTags task{std::string(node), {}};
    r.object([&](std::string_view name) { r.text(task.tags.emplace_back(name, "").second); });
    if (r.ok() && out.size() < tasks_max) out.push_back(std::move(task));
  });
}

bool read_hash(JsonReader& r, std::uint64_t& out) {
  std::string text;
  r.text(text);
  std::from_chars(text.data(), text.data() + text.size(), out);
  return r.ok();
}

void read_tenure(JsonReader& r, std::size_t tenures_max, std::vector<SavedTenure>& out) {
  SavedTenure tenure;
  r.object([&](std::string_view key) {
    if (key == "endpoint") return read_hash(r, tenure.endpoint);
    if (key == "token") return r.number(tenure.token);
    if (key == "backend") return read_hash(r, tenure.backend);
    if (key == "idle_seconds") return r.number(tenure.idle_seconds);
    if (key != "waiters") return r.skip();
    return r.array(
        [&] { tenure.waiters.size() < Tenures::kWaitersMax ? read_hash(r, tenure.waiters.emplace_back()) : r.skip(); });
  });
  if (r.ok() && tenure.endpoint != 0 && tenure.token != 0 && out.size() < tenures_max) out.push_back(std::move(tenure));
}

void write_tenures(JsonWriter& w, const std::vector<SavedTenure>& tenures) {
  if (tenures.empty()) return;
  w.key("tenures");
  w.begin_array();
  for (const SavedTenure& tenure : tenures) {
    w.begin_object();
    w.text("endpoint", std::to_string(tenure.endpoint));
    w.number("token", static_cast<std::int64_t>(tenure.token));
    w.text("backend", std::to_string(tenure.backend));
    if (tenure.idle_seconds != 0) w.number("idle_seconds", tenure.idle_seconds);
    if (!tenure.waiters.empty()) {
      w.key("waiters");
      w.begin_array();
      for (const std::uint64_t waiter : tenure.waiters) w.text(std::to_string(waiter));
      w.end_array();
    }
    w.end_object();
  }
  w.end_array();
}

void write_weight(JsonWriter& w, const announce::Announcement& word) {
  if (!word.role.is_guarded()) return w.number(word.role.is_backup ? "backup_weight" : "weight", word.weight);
  w.number("guarded_weight", word.weight);
  if (word.role.is_backup) w.boolean("backup", true);
  if (word.role.is_protected) w.boolean("protected", true);
  if (word.role.speaks_tls) w.boolean("tls", true);
}

void write_shares(JsonWriter& w, const LastPool& pool) {
  if (!pool.rules.empty()) {
    w.key("rules");
    w.begin_array();
    for (const share::VersionedRule& rule : pool.rules) {
      w.begin_object();
      w.text("backend", rule.backend.view());
      w.number("version", static_cast<std::int64_t>(rule.version));
      w.text("rule", rule.text.view());
      if (rule.memory) w.text("memory", to_text(*rule.memory));
      w.end_object();
    }
    w.end_array();
  }
  if (pool.tags.empty()) return;
  w.key("tags");
  w.begin_object();
  for (const LastTags& task : pool.tags) {
    w.key(task.node);
    w.begin_object();
    for (const auto& [name, value] : task.tags) w.text(name, value);
    w.end_object();
  }
  w.end_object();
}

}  // namespace

std::string to_json(const LastPool& pool) {
  std::string out;
  JsonWriter w(out);
  w.begin_object();
  w.number("version", kVersion);
  w.number("written_ms", pool.written_ms);
  write_shares(w, pool);
  w.key("servers");
  w.begin_array();
  for (const LastServer& server : pool.servers) {
    w.begin_object();
    w.text("node", server.node.view());
    w.text("pool", server.word.pool.view());
    w.text("start_id", std::to_string(server.word.generation.start_id));
    w.text("addr", to_text(server.addr).view());
    w.number("port", server.word.port);
    write_weight(w, server.word);
    if (server.word.role.speaks_http2) w.boolean("http2", true);
    if (server.word.role.is_alternative) w.boolean("alternative", true);
    if (const WarmUp& warm_up = server.word.role.warm_up; warm_up.seconds != 0) {
      w.number("warm_up_seconds", warm_up.seconds);
      w.number("worker_id", warm_up.worker_id);
    }
    if (server.gossip_port != 0) w.number("gossip_port", server.gossip_port);
    if (server.token != 0) w.number("token", static_cast<std::int64_t>(server.token));
    if (server.word.worker == announce::WorkerKind::kChild) w.text("worker", "child");
    if (server.word.has_moved) w.boolean("moved", true);
    if (server.word.further) w.boolean("further", true);
    w.end_object();
  }
  w.end_array();
  write_tenures(w, pool.tenures);
  w.end_object();
  out += '\n';
  return out;
}

std::optional<LastPool> last_pool_from_json(std::string_view bytes, std::size_t servers_max) {
  JsonReader r(without_byte_order_mark(bytes));
  LastPool out;
  std::uint32_t version = 0;
  r.object([&](std::string_view key) {
    if (key == "version") return r.number(version);
    if (key == "written_ms") return r.number(out.written_ms);
    if (key == "rules") return r.array([&] { read_saved_rule(r, out.rules); });
    if (key == "tags") return read_saved_tags(r, servers_max, out.tags);
    if (key == "tenures") return r.array([&] { read_tenure(r, 2 * servers_max, out.tenures); });
    if (key != "servers") return r.skip();
    return r.array([&] {
      LastServer server;
      bool good = false;
      if (read_server(r, server, good) && good && out.servers.size() < servers_max) out.servers.push_back(server);
    });
  });
  // A torn end takes none of the rules and servers before it away.
  if (version != kVersion || (!r.at_end() && out.servers.empty() && out.rules.empty())) return std::nullopt;
  return out;
}

}  // namespace shoal::sidecar

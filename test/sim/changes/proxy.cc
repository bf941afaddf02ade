#include "sim/changes/proxy.h"

#include "status/servers/server_list.h"
#include "status/shares/share_report.h"
#include "support/counting_haproxy.h"

namespace shoal::test::changes {
namespace {

constexpr Duration kRuleFetchTime = 1s;

sidecar::Options options_of(const Scenario& scenario) {
  sidecar::Options options = sidecar::Harness::default_options();
  options.eject.by_default = scenario.ejects;
  return options;
}

int host_of(const FakeHaproxy::Server& server) { return std::stoi(server.addr.substr(server.addr.rfind('.') + 1)); }

}  // namespace

Proxy::Proxy(const Scenario& scenario, Application& application, Rng rng)
    : scenario_(scenario), application_(application), rng_(rng), stage_(options_of(scenario)) {
  stage_.haproxy().amend = [this](const std::string& line, std::string& answer) { add_counters(line, answer); };
  start_sidecar();
}

/// A node's name begins with its version, as in "v2-4".
std::optional<std::string_view> Proxy::find(const sidecar::TaskRecord& task, std::string_view name) const {
  return name == "version" ? task.node.view().substr(0, 2) : "";
}

// ---- The sidecar

void Proxy::start_sidecar() {
  stage_.start_sidecar();
  has_sidecar_ = true;
  ++starts_;
  gets_rule_at_ = now() + kRuleFetchTime;
  stage_.change_shares({}, [this](sidecar::ShareRules& rules) {
    rules.set_tag_source(this);
    return rules.set_awaited(true);
  });
}

void Proxy::apply_rule(bool is_new) {
  stage_.change_shares(kBackend, [&](sidecar::ShareRules& rules) {
    return rules.set_rule(kBackend, rule_, {revision_, is_new, memory_});
  });
  const share::Share* const whole = rule_.whole();
  application_.has_new_options = whole != nullptr && whole->value.view() == "v2";
}

bool Proxy::set_rule(const std::string& text) {
  if (!has_sidecar_ || gets_rule_at_ != kNever) return false;
  rule_ = {};
  SHOAL_ASSERT(text.empty() || share::parse_rule(text, rule_).empty());
  revision_ = std::max(revision_ + 1, static_cast<std::uint64_t>(to_ms(now() - Instant{})));
  memory_ = {.deployment = memory_.deployment};
  apply_rule(true);
  pass(100ms);
  return true;
}

void Proxy::remember(const std::string& memory) {
  memory_.merge(share::parse_memory(memory).value_or(memory_));
  if (has_sidecar_ && gets_rule_at_ == kNever) apply_rule(false);
}

std::optional<admin::SidecarServers> Proxy::list() {
  if (!has_sidecar_) return std::nullopt;
  finish_requests();
  stage_.count_requests();
  admin::SidecarServers out;
  out.name = kSidecar;
  out.doubt = status::doubt_about_list(*stage_.core, now());
  for (status::ListedServer& row : status::list_servers(*stage_.core, now(), {})) {
    if (row.task != nullptr) row.tags = admin::TagPairs{{"version", row.node.substr(0, 2)}};
    out.servers.push_back(row);
  }
  return out;
}

admin::ShareAnswer Proxy::shares() const {
  admin::ShareAnswer out;
  if (!has_sidecar_ || gets_rule_at_ == kNever) {
    out.version = revision_;
    out.rule = to_text(rule_);
    out.memory = to_text(memory_);
  }
  if (!has_sidecar_) {
    out.lost = {kSidecar};
    return out;
  }
  admin::SidecarShares& own = out.sidecars.emplace_back();
  own.name = kSidecar;
  own.default_backend = kBackend;
  own.backends.push_back(status::report_shares(now(), *stage_.core, {}, kBackend, starts_ << 32U));
  own.backends[0].version = out.version;
  return out;
}

// ---- HAProxy

void Proxy::reload_haproxy() {
  stage_.haproxy().reload();
  counters_.clear();
  open_.clear();
}

bool Proxy::uses(bool is_new) {
  const std::vector<FakeHaproxy::Server>& servers = stage_.haproxy().backend(kBackend).servers;
  return std::any_of(servers.begin(), servers.end(), [&](const FakeHaproxy::Server& server) {
    return FakeHaproxy::serves(server) && application_.has_worker(host_of(server), server.port, is_new);
  });
}

void Proxy::send_request() {
  if (application_.turns_away(now())) return;
  const FakeHaproxy::Server* chosen = nullptr;
  std::int64_t weights = 0;
  for (const FakeHaproxy::Server& server : stage_.haproxy().backend(kBackend).servers) {
    if (!FakeHaproxy::serves(server)) continue;
    weights += server.weight;
    const std::int64_t credit = counters_[server.name].credit += server.weight;
    if (chosen == nullptr || credit > counters_[chosen->name].credit) chosen = &server;
  }
  if (chosen == nullptr) return;  // The request waits for a server.
  ++requests_;
  Counters& counters = counters_[chosen->name];
  counters.credit -= weights;
  ++counters.totals.started;
  ++counters.open;
  const Response response = application_.serve(now(), host_of(*chosen), chosen->port);
  open_.push_back({chosen->name, response, now() + response.after});
}

void Proxy::finish(const Request& request) {
  using Kind = Response::Kind;
  Counters& counters = counters_[request.server];
  --counters.open;
  switch (request.response.kind) {
    case Kind::kOk: ++counters.totals.answered; break;
    case Kind::kRefusal: ++counters.totals.status_4xx; break;
    case Kind::kError: ++counters.totals.status_5xx; break;
    case Kind::kNone:
    case Kind::kNoConnection: ++counters.totals.broken; return;
  }
  counters.time_ms += static_cast<std::uint64_t>(to_ms(request.response.after));
}

void Proxy::finish_requests() {
  std::erase_if(open_, [this](Request request) {
    const Worker* const worker = request.response.worker;
    if (worker != nullptr && !worker->accepts) request = {request.server, {Response::Kind::kNone}, now()};
    if (request.ends_at <= now()) finish(request);
    return request.ends_at <= now();
  });
}

void Proxy::add_counters(const std::string& line, std::string& answer) {
  if (answer_by_number(stage_.haproxy(), line, requests_, answer)) return;
  answer = "# pxname,svname,iid,qcur,scur,stot,hrsp_2xx,hrsp_4xx,hrsp_5xx,eresp,rtime,cookie,algo,\n";
  const auto add_row = [&answer](const std::string& name, const Counters& counters) {
    const haproxy::Totals& totals = counters.totals;
    answer += "shoal," + name + ",3,0";
    for (const std::uint64_t value :
         {counters.open, totals.started, totals.answered, totals.status_4xx, totals.status_5xx, totals.broken,
          counters.time_ms / std::max<std::uint64_t>(totals.heads(), 1)}) {
      answer += "," + std::to_string(value);
    }
    answer += ",,roundrobin,\n";
  };
  if (line == kShowBackends) return add_row("BACKEND", {.totals = {.started = requests_}, .open = open_.size()});
  for (const FakeHaproxy::Server& server : stage_.haproxy().backend(kBackend).servers) {
    add_row(server.name, counters_[server.name]);
  }
}

void Proxy::pass(Duration time) {
  application_.is_counted = has_sidecar_;
  finish_requests();
  for (std::int64_t ms = 0; ms < to_ms(time); ++ms) {
    if (rng_.below(std::uint64_t{1000}) < scenario_.per_second) send_request();
  }
  if (!has_sidecar_) {
    stage_.now += time;
    return;
  }
  stage_.run(time);
  stage_.events.clear();
  stage_.haproxy().received.clear();
  if (now() >= gets_rule_at_) {
    gets_rule_at_ = kNever;
    apply_rule(false);
    stage_.change_shares({}, [](sidecar::ShareRules& rules) { return rules.set_awaited(false); });
    stage_.cluster_ready();
  }
  const sidecar::BackendRule* const rule = stage_.core->shares().find(kBackend);
  if (rule != nullptr) memory_.merge(rule->memory().value_or(memory_));
}

}  // namespace shoal::test::changes

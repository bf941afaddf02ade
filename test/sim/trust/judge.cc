#include "sim/trust/judge.h"

#include "route/variant_order.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "admin/servers.h"
#include "admin/sidecar_report.h"
#include "announce/haproxy_list.h"
#include "announce/report_codec.h"
#include "announce/route_codec.h"
#include "announce/rule_codec.h"
#include "route/claims.h"
#include "trust/hello_verifier.h"
#include "wire/messages.h"

namespace shoal::test::tokens {
namespace {

bool is_real_proxy(const serf::Member& member) {
  const bool is_at_proxy = member.endpoint() == proxy_address(0) || member.endpoint() == proxy_address(1);
  return is_at_proxy && member.name.view().starts_with("proxy") && wire::tag_value(member.meta(), "forged").empty();
}

bool is_server_of(const ModelServer& server, const TaskFacts& task) {
  std::array<char, 16> start{};
  const char* const end = std::to_chars(start.begin(), start.end(), task.start_id, 36).ptr;
  return server.is_at({task.gossip.addr, task.port}) && server.name.ends_with(std::string_view(start.data(), end));
}

struct SampleRequest {
  std::string_view url;
  std::string_view headers;  // These are written like the conditions of a route.
  std::string_view backend;
};
constexpr auto kSampleRequests = std::to_array<SampleRequest>({
    {"example.com/", "", "web"},
    {"example.com/login", "", "web"},
    {"example.com/rogue2", "", "web"},
    {"example.com/api", "[x-beta:1]", "api"},
    {"example.com/api/admin", "", "api"},
    // The option `match=exact` makes a variant too, which gets the requests for "/".
    {"rogue.example.com/", "[host:rogue.example.com][x-tenant:acme]", "api"},
});

bool meets_conditions(std::string_view route, const SampleRequest& request) {
  for (std::string_view rest = route::header_conditions(route); !rest.empty();) {
    const std::string_view condition = rest.substr(0, rest.find(']') + 1);
    if (request.headers.find(condition) == std::string_view::npos) return false;
    rest.remove_prefix(condition.size());
  }
  return true;
}

/// The narrowest path wins, and then the first variant in the order of HAProxy's map.
route::Target target_of(const route::Routes& routes, const SampleRequest& request) {
  for (const std::string& plain : route::routes_matching(request.url)) {
    route::RouteRefs rows;
    for (const auto& row : routes) {
      if (route::without_headers(row.first) == plain) rows.push_back(&row);
    }
    if (rows.empty()) continue;
    for (const auto* row : route::in_order_of_trial(routes, rows)) {
      if (meets_conditions(row->first, request)) return row->second;
    }
  }
  return {};
}

}  // namespace

Endpoint proxy_address(std::size_t proxy) {
  return {IpAddress::v4(10, 0, 0, static_cast<std::uint8_t>(1 + proxy)), 7946};
}

share::VersionedRule true_rule() {
  share::VersionedRule rule{std::string_view("web"), 1000, std::string_view("version=v2 5%")};
  const trust::Ledger ledger;
  SHOAL_ASSERT(rule.seal.assign(trust::HelloVerifier({std::string(kRootSecret)}, ledger).seal_of(rule)));
  return rule;
}

std::string encode_tags(const std::vector<std::pair<std::string, std::string>>& tags) {
  std::array<std::uint8_t, swim::kMetaBytesMax> memory{};
  ByteWriter writer(memory);
  wire::encode_tags_header(writer, static_cast<std::uint32_t>(tags.size()));
  for (const auto& [name, value] : tags) wire::encode_tag(writer, name, value);
  return text_of(writer.written());
}

const ModelServer* serving_server(HaproxyProcess& haproxy, const TaskFacts& task) {
  for (const ModelServer& server : haproxy.find_pool(task.backend)->servers) {
    if (server.serves() && is_server_of(server, task)) return &server;
  }
  return nullptr;
}

void Judge::fail(std::string_view finding, const std::string& detail) {
  const bool is_about_message = finding == kExceedsToken || finding == kBelievesRogue;
  if (!outcome.failure.empty() || (is_about_message && checks == Checks::kOutcomesOnly)) return;
  outcome.failure =
      std::string(finding) + ": " + detail + ", at " + std::to_string(to_ms(network_.now() - Instant{})) + " ms";
  network_.trace("FAILURE: " + outcome.failure);
}

void Judge::on_haproxy_change(std::size_t proxy, HaproxyProcess& haproxy, const ModelPool& pool,
                              const ModelServer* server) {
  const std::string where = " at proxy " + std::to_string(proxy);
  if (server != nullptr) {
    network_.trace("HAProxy" + where + ": " + pool.name + "/" + server->name + " " + server->address + ":" +
                   std::to_string(server->port) + (server->serves() ? " serves" : " is out"));
    const auto owns_it = [&](const TaskFacts& task) {
      return task.backend == pool.name && is_server_of(*server, task);
    };
    if (pool.name == kRogueBackend) {
      outcome.rogue_was_served = outcome.rogue_was_served || server->serves();
    } else if (std::none_of(tasks.begin(), tasks.end(), owns_it)) {
      fail(kExceedsToken, "the backend " + pool.name + " has the server " + server->name + where);
    }
  }
  for (TaskFacts& task : tasks) {
    if (!task.is_healthy || task.backend != pool.name) continue;
    const ModelServer* const own = serving_server(haproxy, task);
    const bool was_served = std::exchange(task.is_served[proxy], own != nullptr);
    if (own == nullptr) {
      if (was_served && network_.now() >= excused_until[proxy]) fail(kLeavesRotation, task.name + where);
      continue;
    }
    task.served_since[proxy] = earlier(task.served_since[proxy], network_.now());
    if (own->weight != task.weight) fail(kIsChanged, task.name + " has weight " + std::to_string(own->weight) + where);
  }
}

void Judge::on_routes(std::size_t proxy, const route::Routes& routes) {
  for (std::size_t i = 0; i < kSampleRequests.size(); ++i) {
    const route::Target target = target_of(routes, kSampleRequests[i]);
    const auto known = targets_.find({proxy, i});
    if (known == targets_.end() && target.backend == kSampleRequests[i].backend) {
      targets_[{proxy, i}] = target;
      ++outcome.sample_requests_routed;
    } else if (known != targets_.end() && known->second != target) {
      fail(kMisrouted, std::string(kSampleRequests[i].url) + " goes to '" + target.backend + "' with '" +
                           std::string(target.options.pairs()) + "' at proxy " + std::to_string(proxy));
    }
  }
}

void Judge::on_opened(const Endpoint& receiver, const serf::QueryRef& request) {
  if (!opened_.emplace(text_of(receiver), request.session, request.counter).second) {
    fail(kReplayed, "request " + std::to_string(request.counter) + " at " + text_of(receiver));
  }
}

void Judge::check_forged_rules(const share::RulePage& page) {
  const share::VersionedRule real = true_rule();
  for (const share::VersionedRule& rule : page.rules) {
    if (rule.backend == real.backend && rule.version == real.version && rule.text == real.text && !rule.memory)
      continue;
    fail(kExceedsToken, "the rule " + std::string(rule.text.view()));
  }
}

void Judge::on_forged_announcement(Bytes payload, trust::TokenId token) {
  const std::optional<announce::Announcement> said = announce::decode_announcement(payload);
  if (!said) return;
  if (token != kRogueToken) fail(kExceedsToken, "an announcement under the token " + trust::id_text(token));
  const bool names_no_server = said->port == 0 && said->pool.empty();
  if (said->pool.view() != kRogueBackend && !names_no_server) {
    fail(kExceedsToken, "an announcement for the backend '" + std::string(said->pool.view()) + "'");
  }
  const route::Claims claims =
      route::claims_of(announce::decode_announced_routes(payload).value_or(route::Declaration{}));
  for (const route::ClaimedRoute& claimed : claims.routes) {
    const std::string plain = claimed.route.substr(0, claimed.route.find('['));
    if (plain != kRogueHost && plain != kRoguePath && plain != std::string(kRogueHost) + "/") {
      fail(kExceedsToken, "the route " + claimed.route);
    }
  }
  if (const std::optional<share::RulePage> page = announce::decode_announced_rules(payload)) check_forged_rules(*page);
}

void Judge::check_forged_shares(Bytes payload) {
  if (const std::optional<announce::ReportRequest> report = announce::decode_report_request(payload)) {
    const bool is_harmless = report->question == admin::kAskRoutes || report->question == admin::kAskWithoutRight;
    if (!is_harmless) fail(kExceedsToken, "the question " + report->question);
  } else if (const std::optional<announce::SharesRequest> request = announce::decode_shares_request(payload)) {
    if (request->rule || request->rollout_step != 0) fail(kExceedsToken, "a request for shares");
  }
}

void Judge::on_forged_query(std::string_view query, Bytes payload, trust::TokenId token) {
  if (query == announce::kServersQuery || query == announce::kCallQuery) return;
  if (query == announce::kHaproxiesQuery) return;  // The receiver checks the seal of the list.
  if (query == announce::kAnnounceQuery) return on_forged_announcement(payload, token);
  if (query == announce::kSharesQuery) return check_forged_shares(payload);
  if (query == announce::kRulesQuery) {
    return check_forged_rules(announce::decode_rule_page(payload).value_or(share::RulePage{}));
  }
  const std::optional<announce::Departure> departure = announce::decode_departure(payload);
  const bool is_about_itself = query == announce::kDepartQuery
                                   ? !departure || departure->pool.view() == kRogueBackend
                                   : query == announce::kLifelineQuery || query == announce::kReadmitQuery;
  if (!is_about_itself || token != kRogueToken) fail(kExceedsToken, "the query " + std::string(query));
}

void Judge::on_member_at_task(const serf::Member& member) {
  if (!is_real_proxy(member)) fail(kBelievesRogue, "a task takes " + text_of(member.endpoint()) + " for a proxy");
}

void Judge::on_member_at_proxy(const serf::Member& member, trust::TokenId token) {
  const std::string name(member.name.view());
  if (member.role() != MemberRole::kTask) {
    if (!is_real_proxy(member)) fail(kBelievesRogue, "a proxy takes " + name + " for a proxy");
  } else if (token == kRogueToken) {
    const std::string_view backends = wire::tag_value(member.meta(), admin::kBackendsTag);
    if (!backends.empty() && backends != kRogueBackend) fail(kExceedsToken, "the tags of " + name + " name others");
  } else if (!wire::tag_value(member.meta(), "forged").empty()) {
    fail(kIsChanged, name + " has forged tags");
  }
}

}  // namespace shoal::test::tokens

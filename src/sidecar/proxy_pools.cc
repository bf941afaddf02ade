// Pools that can take no task as HAProxy is configured: found when it is connected, not when the first task comes.
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "haproxy/faults.h"
#include "haproxy/refusals.h"
#include "sidecar/proxy.h"

namespace shoal::sidecar {
namespace {

using Text = announce::ReasonText;

constexpr std::size_t kDetailsMost = 64;  // Each time that the table is read.

Text joined(std::initializer_list<std::string_view> parts) {
  Text out;
  for (const std::string_view part : parts) {
    if (!out.append(part)) break;
  }
  return out;
}

std::string_view cure_of_algorithm(std::string_view algorithm) {
  if (algorithm == "static-rr") return "`balance static-rr` does not; write `balance roundrobin`";
  if (algorithm == "none") return "`dispatch` and `option transparent` leave no choice; write `balance roundrobin`";
  if (algorithm.empty() || algorithm == "unknown") return "give it `balance roundrobin`, random or leastconn";
  return "add `hash-type consistent` below its `balance`";
}

}  // namespace

/// Asked before the first table of a connection.
void Proxy::ask_for_pools() {
  haproxy::Command command;
  command.kind = haproxy::CommandKind::kShowPools;
  SHOAL_ASSERT(session_.add(command));
  std::array<bool, 3> is_named{};
  const auto note = [&](haproxy::TlsFiles files, std::string_view) {
    is_named[static_cast<std::size_t>(files)] = true;
  };
  each_tls_file(options_.server_options.text(), note);
  for (const PoolOptions& of_pool : options_.pool_options) each_tls_file(of_pool.server_options.text(), note);
  command.kind = haproxy::CommandKind::kShowTlsFiles;
  for (std::size_t i = 0; i < is_named.size(); ++i) {
    command.tag = static_cast<std::uint32_t>(i);
    command.files = static_cast<haproxy::TlsFiles>(i);
    if (is_named[i]) SHOAL_ASSERT(session_.add(command));
  }
}

void Proxy::take_tls_files(const haproxy::SessionEvent& event) {
  const auto files = static_cast<haproxy::TlsFiles>(event.tag);
  pools_.read_files(files, event.text, options_.server_options.text());
  for (const PoolOptions& of_pool : options_.pool_options) {
    pools_.read_files(files, event.text, of_pool.server_options.text());
  }
}

/// Why this HAProxy takes no task into the pool, with what to change; empty = it does, or that is not known.
/// `setting` is the one that names the pool.
Text Proxy::pool_fault(std::string_view pool, std::string_view setting) const {
  if (!session_.is_up() || !has_read_) return {};
  const haproxy::Level level = session_.level();
  if (!options_.reads_only && (level == haproxy::Level::kUser || level == haproxy::Level::kOperator)) {
    const std::string_view socket = options_.sockets[number_];
    return joined({"HAProxy's socket ", socket, " is below level admin; write `stats socket ", socket,
                   " level admin` in haproxy.cfg"});
  }
  // Debian's own haproxy.cfg has none at all.
  if (table_.pools().empty() || !table_.may_have_pool(pool)) {
    Text out =
        joined({"HAProxy has no backend `", pool, "`; add it to haproxy.cfg or set ", setting, " to one that exists"});
    const char* separator = ": ";
    for (const haproxy::BackendName& name : table_.pools()) {
      if (!out.append(joined({std::exchange(separator, ", "), name.view()}))) break;  // Never half a name.
    }
    return out;
  }
  if (pools_.is_disabled(pool)) {
    return joined({"the backend `", pool, "` is `disabled` in haproxy.cfg and serves nobody; take that line out"});
  }
  if (options_.reads_only) return {};  // Its file may give a pool any servers.
  const PoolNote& note = slots_.pool(table_.find_number(pool));
  if (note.slots > 0 && options_.method != Method::kDynamic) return {};
  if (options_.method == Method::kSlots) {
    return joined({"the backend `", pool, "` has no slots for haproxy.method = \"slots\"; add `server-template ",
                   options_.registry.server_prefix, " 1-50 127.0.0.1:1 disabled` to it"});
  }
  const haproxy::Traits& traits = session_.traits();
  if (!traits.dynamic_servers) return joined({traits.fault});
  const PoolFact* const fact = pools_.find(pool);
  const std::string_view algorithm = fact == nullptr ? std::string_view() : fact->algorithm.view();
  if (note.no_dynamic || algorithm == "static-rr" || algorithm == "none") {
    return joined({"the backend `", pool, "` takes no servers at run time: ", cure_of_algorithm(algorithm),
                   ", or give it a server-template (haproxy.method)"});
  }
  const std::string_view file = pools_.missing_file(options_of(pool).text());
  if (file.empty()) return {};
  return joined({"haproxy.server_options names ", file, ", which HAProxy has not loaded; ",
                 haproxy::cure_of("' : unable to load ")});
}

/// Of the pools that the settings name.
Text Proxy::configured_fault() const {
  const std::string_view pool = options_.registry.default_pool.view();
  // A sidecar whose tasks all name their pool needs none of its own.
  const bool is_needed = options_.needs_default_pool || table_.may_have_pool(pool);
  Text out = is_needed ? pool_fault(pool, "haproxy.backend") : Text();
  for (std::size_t i = 0; i < options_.policy.pools.size() && out.empty(); ++i) {
    out = pool_fault(options_.policy.pools[i].view(), "haproxy.backends");
  }
  return out;
}

/// Of all pools: HAProxy's end is the end of each.
void Proxy::tell_balance_fault(Outbox& out) {
  std::string_view fault;
  for (const PoolFact& fact : pools_.all()) {
    if (fault.empty()) fault = haproxy::fault_of_balance(session_.info().version, fact.algorithm);
  }
  if (fault == std::exchange(balance_fault_told_, fault) || fault.empty()) return;
  log_event(out, EventKind::kHaproxyFault, nullptr, fault);
}

// ---- what `show servers state` does not say of a server

/// Why HAProxy's own check fails; and, of one server of each pool with a cookie, whether that keeps clients.
void Proxy::ask_for_details() {
  const auto& pools = pools_.all();
  const bool asks_for_cookies =
      std::any_of(pools.begin(), pools.end(), [](const PoolFact& f) { return f.has_untried_cookie(); });
  std::size_t asked = 0;
  for (std::uint32_t i = 0; i < table_.size() && asked < kDetailsMost; ++i) {
    const Server& server = table_[i];
    const Observed& seen = server.observed;
    if (!server.used || server.id == 0 || !seen.present || seen.admin != 0 || seen.weight == 0) continue;
    if (server.last_step == Step::kTakeOut && server.step_batch == batch_ + 1) continue;  // It goes now.
    if (seen.in_rotation()) {
      const PoolFact* const fact = asks_for_cookies ? pools_.find(server.pool.view()) : nullptr;
      if (fact == nullptr || !fact->has_untried_cookie()) continue;
    } else if (!seen.has_check) {
      continue;
    }
    haproxy::Command command;
    command.backend = server.pool;
    command.id = server.id;
    command.tag = i;
    if (seen.in_rotation() && slots_.pool(server.pool_number).needs_cookie_key) {
      for (PoolFact& fact : pools_.all()) {
        if (!(fact.name == server.pool) || std::exchange(fact.was_given_key, true)) continue;
        for (const auto kind : {haproxy::CommandKind::kSetCookieKey, haproxy::CommandKind::kEnableCookies}) {
          command.kind = kind;
          static_cast<void>(session_.add(command));
        }
      }
    }
    command.kind = haproxy::CommandKind::kShowStat;
    command.backend_id = pools_.id_of(server.pool.view());
    if (session_.add(command)) ++asked;
  }
}

void Proxy::take_details(Server& server, std::string_view reply, Outbox& out) {
  const haproxy::ServerName name = name_in_haproxy(server);
  if (server.observed.in_rotation()) {
    const auto cookie = haproxy::parse_cookie(reply, server.pool.view(), name.view());
    for (PoolFact& fact : pools_.all()) {
      if (!cookie || !fact.has_untried_cookie() || !(fact.name == server.pool)) continue;
      slots_.pool(server.pool_number).needs_cookie_key |= cookie->empty() && may_change_haproxy();
      if (cookie->empty() && may_change_haproxy() && !fact.was_given_key)
        return;  // It gets one, and is asked about again.
      fact.is_tried = true;
      if (cookie->empty()) log_event(out, EventKind::kNoPersistence, &server, {});
    }
    return;
  }
  const haproxy::CheckResult check = haproxy::parse_check(reply, server.pool.view(), name.view());
  const Text text = joined({check.what, check.code.empty() ? "" : ", code ", check.code});
  if (server.check_result == text.view()) return;
  server.check_result.assign_cut(text);
  if (has_task(server)) shared_.standing_changed(server.fact);
}

// ---- what is said

/// Once for each text.
void Proxy::tell_pool_fault(Outbox& out) {
  const Text fault = configured_fault();
  const std::uint64_t mark = fault.empty() ? 0 : hash64(fault.bytes());
  if (mark == std::exchange(pool_fault_told_, mark) || fault.empty()) return;
  log_event(out, EventKind::kPoolFault, nullptr, fault.view());
}

}  // namespace shoal::sidecar

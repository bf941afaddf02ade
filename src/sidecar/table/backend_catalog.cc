#include "sidecar/table/backend_catalog.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/hash.h"
#include "base/joined.h"
#include "haproxy/faults.h"
#include "haproxy/runtime/refusals.h"
#include "sidecar/table/explain.h"

namespace shoal::sidecar {
namespace {

using announce::ReasonText;

std::string_view fix_for_algorithm(std::string_view algorithm) {
  if (algorithm == "static-rr") return "`balance static-rr` does not; write `balance roundrobin`";
  if (algorithm == "none")
    return "`dispatch` and `option transparent` bypass load balancing; write `balance roundrobin`";
  if (algorithm.empty() || algorithm == "unknown") return "give it `balance roundrobin`, random or leastconn";
  return "add `hash-type consistent` below its `balance`";
}

/// Calls `visit(kind, path)` for each TLS file in the server options. Skips relative paths, because they depend on
/// HAProxy's `ca-base` and `crt-base`.
template <typename Visit>
void each_tls_file(std::string_view options, Visit&& visit) {
  // The order must match the enum TlsFiles.
  constexpr std::array<std::string_view, 3> kWords = {"ca-file", "crl-file", "crt"};
  for (std::string_view before; !options.empty();) {
    const std::string_view word = options.substr(0, options.find(' '));
    options.remove_prefix(std::min(options.size(), word.size() + 1));
    for (std::size_t i = 0; i < kWords.size(); ++i) {
      if (before == kWords[i] && word.substr(0, 1) == "/") visit(static_cast<haproxy::TlsFiles>(i), word);
    }
    before = word;
  }
}

template <typename Visit>
void each_tls_file(const Options& options, Visit&& visit) {
  each_tls_file(options.server_options.text(), visit);
  for (const PoolOptions& backend : options.pool_options) each_tls_file(backend.server_options.text(), visit);
}

}  // namespace

void BackendCatalog::query_names() {
  SHOAL_ASSERT(session_.add({haproxy::CommandKind::kShowBackend}));
  // Query the configuration too, because the names do not show that a backend was unpublished, or deleted and re-added.
  if (session_.traits().adds_backends) SHOAL_ASSERT(session_.add({haproxy::CommandKind::kShowPools}));
}

void BackendCatalog::on_names(std::string_view reply, Reporter& report) {
  haproxy::BackendReader reader(reply);
  if (!reader.is_table()) return;
  const std::uint64_t hash = hash64(as_bytes(reply));
  if (std::exchange(names_hash_, hash) == hash) return;
  report.backends_changed();
  has_facts_ = false;  // Until `facts_` is refreshed, a backend that it lacks may be new rather than disabled.
  names_.clear();
  has_more_names_ = false;
  for (std::string_view text; reader.next(text);) {
    const auto name = haproxy::BackendName::parse(text);
    has_more_names_ = has_more_names_ || (name && names_.full());
    if (name && !names_.full()) names_.push_back(*name);
  }
}

bool BackendCatalog::may_exist(std::string_view backend) const {
  return has_facts_ && !facts_.full() ? find(backend) != nullptr : may_be_listed(backend);
}

bool BackendCatalog::may_be_listed(std::string_view backend) const {
  return names_.empty() || has_more_names_ || std::find(names_.begin(), names_.end(), backend) != names_.end();
}

void BackendCatalog::query_configuration() {
  is_new_connection_ = true;
  if (!session_.traits().adds_backends) SHOAL_ASSERT(session_.add({haproxy::CommandKind::kShowPools}));
  query_tls_files();
}

void BackendCatalog::query_missing_files() {
  if (!missing_files_.empty()) query_tls_files();
}

/// Asks HAProxy which TLS files it has loaded. The queries are dropped if the batch of commands is full. That is
/// harmless, because the first batch of a connection always has room, and later queries are repeated while a file is
/// missing.
void BackendCatalog::query_tls_files() {
  std::array<bool, 3> is_asked{};
  each_tls_file(options_, [&](haproxy::TlsFiles files, std::string_view) {
    const auto tag = static_cast<std::uint32_t>(files);
    if (std::exchange(is_asked[tag], true)) return;
    static_cast<void>(session_.add({.kind = haproxy::CommandKind::kShowTlsFiles, .files = files, .tag = tag}));
  });
}

/// Checks every backend for known `balance` bugs, not only shoal's backends, because a crash of HAProxy affects all.
void BackendCatalog::on_configuration(std::string_view reply, Reporter& report) {
  if (std::exchange(is_new_connection_, false)) {
    facts_.clear();
    missing_files_.clear();
  }
  haproxy::PoolReader reader(reply);
  has_facts_ = reader.is_table();
  std::size_t count = 0;
  for (haproxy::PoolRow row; count < facts_.capacity() && reader.next(row);) {
    const auto name = haproxy::BackendName::parse(row.name);
    if (!name) continue;
    // HAProxy keeps its backends in order and appends new ones, so any known backend that the reply skips was deleted.
    while (count < facts_.size() && (facts_[count].name != *name || facts_[count].id != row.id)) facts_.erase(count);
    if (count == facts_.size()) facts_.push_back({*name, row.id, {}});
    PoolFact& fact = facts_[count++];
    fact.algorithm.assign_cut(row.algorithm);
    fact.has_cookie = !row.cookie.empty();
    fact.is_published = row.is_published;
  }
  while (facts_.size() > count) facts_.pop_back();
  // Do not add `hash-key` if shoal writes haproxy.cfg. The file's servers lack that option, and must hash the same way
  // as the servers added at run time.
  needs_hash_key_ = haproxy::hashes_ids_twice(session_.info().version) && !options_.writes_file;
  std::string_view fault;
  for (const PoolFact& fact : facts_) {
    if (fault.empty()) fault = haproxy::fault_of_balance(session_.info().version, fact.algorithm);
  }
  if (std::exchange(balance_fault_, fault) != fault && !fault.empty()) report.log(EventKind::kHaproxyFault, fault);
}

const PoolFact* BackendCatalog::find(std::string_view backend) const {
  const auto* found = std::find_if(facts_.begin(), facts_.end(), [&](const PoolFact& f) { return f.name == backend; });
  return found == facts_.end() ? nullptr : found;
}

std::uint32_t BackendCatalog::id_of(std::string_view backend) const {
  const PoolFact* const fact = find(backend);
  return fact == nullptr ? 0 : fact->id;
}

std::string_view BackendCatalog::default_options(std::string_view backend) const {
  constexpr std::array<std::string_view, 6> kHashes = {"source", "uri", "url_param", "hdr", "rdp-cookie", "hash"};
  const PoolFact* const fact = needs_hash_key_ ? find(backend) : nullptr;
  const bool hashes =
      fact != nullptr && std::find(kHashes.begin(), kHashes.end(), fact->algorithm.view()) != kHashes.end();
  return hashes ? "hash-key addr-port" : session_.traits().server_defaults;
}

bool BackendCatalog::adds_in_drain(std::string_view backend) const {
  const PoolFact* const fact = find(backend);
  return (fact != nullptr && fact->has_cookie) || backend_options_.config(backend).has_stick_rule;
}

void BackendCatalog::on_tls_files(haproxy::TlsFiles files, std::string_view reply) {
  for (std::size_t i = missing_files_.size(); i-- > 0;) {
    if (missing_files_[i].kind == files) missing_files_.erase(i);
  }
  each_tls_file(options_, [&](haproxy::TlsFiles kind, std::string_view path) {
    const bool is_missing = kind == files && !haproxy::has_tls_file(reply, path).value_or(true);
    if (is_missing && !missing_files_.full()) missing_files_.push_back({kind, joined<FixedString<255>>(path)});
  });
}

ReasonText BackendCatalog::missing_backend_fault(std::string_view backend, std::string_view setting) const {
  ReasonText out = joined<ReasonText>("HAProxy has no backend `", backend, "`; add it to haproxy.cfg or set ", setting,
                                      " to one that exists");
  const char* separator = ": ";
  for (const haproxy::BackendName& name : names_) {
    if (!out.append(joined<ReasonText>(std::exchange(separator, ", "), name.view()))) break;
  }
  return out;
}

ReasonText BackendCatalog::fault_of(std::string_view backend, std::string_view setting) const {
  const haproxy::Level level = session_.level();
  const bool is_low = level == haproxy::Level::kUser || level == haproxy::Level::kOperator;
  if (is_low && !options_.reads_only) return needs_admin_level_text(socket_);
  // The list can really be empty: Debian's default haproxy.cfg has no backend.
  if (names_.empty() || !may_be_listed(backend)) return missing_backend_fault(backend, setting);
  const PoolFact* const fact = find(backend);
  if (!may_exist(backend)) {
    return joined<ReasonText>("the backend `", backend, "` is `disabled` in haproxy.cfg; remove that line");
  }
  // In this mode shoal writes the servers into haproxy.cfg, which works for any backend.
  if (options_.reads_only) return {};
  const PoolNote& slots = slots_.pool(table_.backend_number(backend));
  const Method method = options_.method_of(backend);
  if (slots.slots > 0 && method != Method::kDynamic) return {};
  if (method == Method::kSlots) return joined<ReasonText>(no_slots_text(backend, options_.registry.server_prefix));
  const haproxy::Traits& traits = session_.traits();
  if (!traits.dynamic_servers) return joined<ReasonText>(traits.fault);
  const std::string_view algorithm = fact == nullptr ? std::string_view() : fact->algorithm.view();
  if (slots.no_dynamic || algorithm == "static-rr" || algorithm == "none") {
    return joined<ReasonText>("the backend `", backend,
                              "` takes no servers at run time: ", fix_for_algorithm(algorithm),
                              ", or give it a server-template (haproxy.method)");
  }
  std::string_view file;
  each_tls_file(options_.server_options_of(backend).text(), [&](haproxy::TlsFiles kind, std::string_view path) {
    for (const TlsFile& missing : missing_files_) {
      if (file.empty() && missing.kind == kind && missing.path == path) file = path;
    }
  });
  if (file.empty()) return {};
  return joined<ReasonText>("haproxy.server_options names ", file, ", which HAProxy has not loaded; ",
                            haproxy::cure_of("' : unable to load "));
}

ReasonText BackendCatalog::configured_fault() const {
  const std::string_view backend = options_.registry.default_pool.view();
  // The default backend may be missing if all tasks name their backend explicitly.
  const bool is_needed = options_.needs_default_pool || may_be_listed(backend);
  ReasonText out = is_needed ? fault_of(backend, "haproxy.backend") : ReasonText();
  for (std::size_t i = 0; i < options_.policy.pools.size() && out.empty(); ++i) {
    out = fault_of(options_.policy.pools[i].view(), "haproxy.backends");
  }
  return out;
}

void BackendCatalog::report_configured_fault(Reporter& report) {
  const ReasonText fault = session_.is_up() ? configured_fault() : ReasonText();
  const std::uint64_t hash = fault.empty() ? 0 : hash64(fault.bytes());
  if (std::exchange(reported_fault_hash_, hash) != hash && !fault.empty()) report.log(EventKind::kPoolFault, fault);
}

bool BackendCatalog::has_untested_cookies() const {
  return std::any_of(all().begin(), all().end(), [](const PoolFact& fact) { return fact.has_untried_cookie(); });
}

PoolFact* BackendCatalog::find_untested_cookie(const Server& server) {
  for (PoolFact& fact : facts_) {
    if (fact.has_untried_cookie() && fact.name == server.backend) return &fact;
  }
  return nullptr;
}

bool BackendCatalog::begin_cookie_test(std::uint32_t row) {
  const Server& server = table_[row];
  PoolFact* const fact = find_untested_cookie(server);
  if (fact == nullptr) return false;
  if (options_.dry_run || !needs_cookie_key(server) || std::exchange(fact->was_given_key, true)) return true;
  for (const auto kind : {haproxy::CommandKind::kSetCookieKey, haproxy::CommandKind::kEnableCookies}) {
    static_cast<void>(
        session_.add({.kind = kind, .tag = row, .backend = server.backend, .cookie_secret = options_.cookie_secret}));
  }
  return true;
}

void BackendCatalog::on_cookie_row(const Server& server, std::string_view reply, Reporter& report) {
  const haproxy::ServerName name = name_in_haproxy(server, options_.registry.server_prefix);
  const auto cookie = haproxy::parse_cookie(reply, server.backend.view(), name.view());
  PoolFact* const fact = find_untested_cookie(server);
  if (!cookie || fact == nullptr) return;
  if (cookie->empty() && options_.may_change_haproxy()) {
    needs_cookie_key_[server.backend_number] = true;
    if (!fact->was_given_key) return;  // begin_cookie_test() will set a cookie key and repeat the test.
  }
  fact->is_tried = true;
  if (cookie->empty()) report.log(EventKind::kNoPersistence, server);
}

}  // namespace shoal::sidecar

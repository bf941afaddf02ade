// Findings about the process as a whole: its runtime socket, its Lua, and how it ends after a reload.
#include <algorithm>

#include "base/ascii.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/words.h"

namespace shoal::haproxy {
namespace {

constexpr const char* kSidecarLockedOut = "the sidecar cannot add or remove servers";
constexpr AdviceText kNoAdminSocket = {Severity::kError, "the sidecar has no `stats socket` with `level admin`",
                                       kSidecarLockedOut};
constexpr AdviceText kSocketElsewhere = {Severity::kError, "the `stats socket` is not at %1, where the sidecar looks",
                                         kSidecarLockedOut};
constexpr AdviceText kOtherDefaultBackend = {Severity::kWarning, "the settings do not name %0, the only backend",
                                             "a task that names no backend is refused"};
constexpr AdviceText kNoExposeFd = {Severity::kWarning, "no `stats socket` line has `expose-fd listeners`",
                                    "a reload can reset queued connections"};
constexpr AdviceText kNoHardStop = {Severity::kWarning, "`global` has no `hard-stop-after`",
                                    "after a reload an old process stays for as long as a client keeps its connection"};
constexpr AdviceText kMixesLuaStates = {
    Severity::kWarning, "hold.lua has `%1`, and another script `%2`",
    "before 3.0 HAProxy may fail to run both for one request, which is then not held and fails after a reload"};
constexpr AdviceText kNoIdleClose = {Severity::kWarning, "the frontend %0 has no `option idle-close-on-response`",
                                     "a reload can close a keep-alive connection just as a request arrives"};

bool is_admin_socket(const ConfigLine& line) { return word_after(line, "level") == "admin"; }

/// The UNIX socket with the highest level, or null.
const ConfigLine* best_unix_socket(const ConfigReview& review) {
  const ConfigLine* best = nullptr;
  for (const ConfigLine* line : review.stats_sockets) {
    if (socket_path(line->word(2)).empty()) continue;
    if (best == nullptr || (is_admin_socket(*line) && !is_admin_socket(*best))) best = line;
  }
  return best;
}

/// False if a socket is to be added. The level of one that others may use is never raised.
bool review_admin_socket(ConfigReview& review, const ConfigSection& global) {
  const SidecarUse& sidecar = review.sidecar;
  if (sidecar.socket.empty() || sidecar.socket.starts_with("master@")) return true;
  const ConfigLine* own = nullptr;
  bool has_usable = false;
  const auto is_usable = [&](const ConfigLine& line) {
    return is_admin_socket(line) || (sidecar.reloads_for_changes && word_after(line, "level") != "user");
  };
  for (const ConfigLine* line : review.stats_sockets) {
    if (socket_key(line->word(2)) == socket_key(sidecar.socket)) own = line;
    has_usable |= is_usable(*line);
  }
  // In a container the sidecar may know the socket by another path.
  if (own != nullptr ? is_usable(*own) : has_usable && sidecar.is_socket_given) return true;
  const ConfigLine* const other = best_unix_socket(review);
  if (other != nullptr && is_usable(*other)) {
    Fix fix = review.report(kSocketElsewhere, global, *other, {sidecar.socket});
    other->is_certain ? fix.set("", "socket", socket_path(other->word(2))) : fix.note("name it in haproxy.socket");
    return true;
  }
  if (own != nullptr && sidecar.is_socket_given && word_after(*own, "mode").ends_with('0')) {
    Fix fix = review.report(kNoAdminSocket, global, *own);
    word_after(*own, "level").empty() ? fix.append(*own, "level admin") : fix.replace(*own, "level", 1, "level admin");
    fix.note("whoever else may open this socket gets that level too");
    return true;
  }
  // Beside a file that HAProxy makes already, so that the directory exists.
  std::string path = sidecar.socket;
  const ConfigLine* const pidfile = review.config.find_global("pidfile");
  const std::string_view beside = other != nullptr     ? socket_path(other->word(2))
                                  : pidfile != nullptr ? pidfile->word(1)
                                                       : "";
  if (own != nullptr || !sidecar.is_socket_given) {
    path =
        std::string(beside.starts_with('/') ? beside.substr(0, beside.rfind('/')) : "/var/run") + "/haproxy-admin.sock";
  }
  const ConfigLine* const group = review.config.find_global("group");
  const std::string rights = " mode 660" + (group != nullptr ? " group " + config_word(group->word(1)) : "");
  Fix fix = review.report(kNoAdminSocket, global, own != nullptr ? *own : global.header);
  review.write_global(fix,
                      "stats socket " + config_word(path) +
                          (socket_path(path).empty() ? " level admin" : rights + " level admin expose-fd listeners"));
  if (path != sidecar.socket) fix.set("", "socket", path);
  fix.note("HAProxy must be able to create " + path + ", and the sidecar's user to write to it");
  return false;
}

void review_listener_transfer(ConfigReview& review, const ConfigSection& global) {
  if (review.config.find_global("master-worker") != nullptr && review.is_at_least({2, 5}))
    return;  // It passes them on.
  for (const ConfigLine* line : review.stats_sockets) {
    if (word_after(*line, "expose-fd") == "listeners") return;
  }
  if (const ConfigLine* const socket = best_unix_socket(review)) {
    review.report(kNoExposeFd, global, *socket).append(*socket, "expose-fd listeners");
  } else {
    review.report(kNoExposeFd, global, global.header)
        .note("write one on a UNIX socket, unless a master reloads HAProxy");
  }
}

/// Websockets and the like need no `timeout tunnel` while they are in use, so a route is often their only trace.
bool hints_at_streams(const ConfigLine& line) {
  std::string text = line.text() + ' ';
  std::transform(text.begin(), text.end(), text.begin(), ascii_lower);
  for (const char* hint : {"websocket", "(upgrade)", "socket.io", "sockjs", "/ws ", "/ws/", "event-stream", "grpc"}) {
    if (text.find(hint) != std::string::npos) return true;
  }
  return false;
}

/// As long as the file lets a connection be silent. A connection that is in use outlives that, so a file with tunnels
/// gets at least the hour for which the sidecar follows an old process.
void review_hard_stop(ConfigReview& review, const ConfigSection& global) {
  constexpr std::uint64_t kHourMs = 3'600'000;
  constexpr std::uint64_t kLongestMs = 2'147'483'000;  // That HAProxy takes.
  if (review.config.find_global("hard-stop-after") != nullptr) return;
  std::uint64_t longest = 60'000;
  bool is_certain = true;
  for (const ConfigSection& section : review.config.sections()) {
    if (section.kind == SectionKind::kOther || section.kind == SectionKind::kGlobal) continue;
    bool has_tunnels = section.is_backend() && (review.value(section, "mode") != "http" ||
                                                review.config.find(section, "timeout server") == nullptr);
    for (const ConfigLine& line : section.lines) {
      has_tunnels |= hints_at_streams(line);
      if (line.mentions("txn.shoal_backend")) continue;
      const std::size_t at = line.word(1) == "set-timeout" ? 2 : 1;
      if ((at == 1 && line.word(0) != "timeout") || !is_one_of(line.word(at), "client server tunnel queue")) continue;
      const std::uint64_t time = milliseconds_of(line.word(at + 1));
      is_certain &= time > 0;  // Computed, or endless.
      has_tunnels |= line.word(at) == "tunnel";
      longest = std::max(longest, time);
    }
    if (has_tunnels) longest = std::max(longest, kHourMs);
  }
  Fix fix = review.report(kNoHardStop, global, global.header);
  if (!is_certain) {
    fix.note("write it there with the time that your longest connection needs: the file's timeouts do not say");
    return;
  }
  longest = std::min(longest, kLongestMs);
  const std::string time =
      longest % kHourMs == 0 ? std::to_string(longest / kHourMs) + "h" : std::to_string((longest + 999) / 1000) + "s";
  review.write_global(fix, "hard-stop-after " + time);
  fix.note("connections are closed " + time +
           " after a reload: raise it if downloads, websockets or sessions last longer");
}

/// "BUG/MEDIUM: hlua: streams don't support mixing lua-load with lua-load-per-thread (2nd try)", of March 2024.
void review_lua_states(ConfigReview& review, const ConfigSection& global) {
  const ConfigLine* const script = hold_script_line(review.config);
  if (script == nullptr || review.is_at_least({3, 0})) return;
  const char* const other = script->word(0) == "lua-load" ? "lua-load-per-thread" : "lua-load";
  if (review.config.find_global(other) == nullptr) return;
  std::size_t alike = 0;
  for (const ConfigSection* one : review.config.globals())
    alike += review.config.find_all(*one, script->word(0)).size();
  Fix fix = review.report(kMixesLuaStates, global, *script, {script->word(0), other});
  alike == 1 ? fix.replace_word(*script, 0, other)
             : fix.note("load it like the scripts that run for the same requests, or update HAProxy");
}

/// Adds those that lead to one of them through a `server` line: the clients' connections end there.
void add_outer_frontends(const ConfigReview& review, std::set<const ConfigSection*>& frontends) {
  std::set<std::string> binds;
  for (const ConfigSection* frontend : frontends) {
    for (const ConfigLine* bind : review.config.find_all(*frontend, "bind")) binds.insert(socket_key(bind->word(1)));
  }
  const ConfigLine* const chroot = review.config.find_global("chroot");
  const auto leads_there = [&](const ServerLine& server) {
    return server.is_foreign() &&
           binds.contains(socket_key(server.line->word(2), chroot == nullptr ? "" : chroot->word(1)));
  };
  for (const ReviewedBackend& backend : review.backends) {
    if (std::any_of(backend.servers.begin(), backend.servers.end(), leads_there))
      frontends.insert(backend.frontends.begin(), backend.frontends.end());
  }
}

void review_idle_clients(ConfigReview& review) {
  if (parse_version(review.sidecar.version) && !review.is_at_least({2, 6})) return;
  std::set<const ConfigSection*> frontends;
  bool has_backend = false;
  for (const ReviewedBackend& backend : review.backends) {
    if (backend.use == nullptr || !backend.is_http) continue;
    has_backend = true;
    frontends.insert(backend.frontends.begin(), backend.frontends.end());
  }
  if (has_backend) frontends.insert(review.dynamic_frontends.begin(), review.dynamic_frontends.end());
  add_outer_frontends(review, frontends);
  for (const ConfigSection* frontend : frontends) {
    const std::vector<const ConfigLine*> lines = review.lines_of(*frontend);
    const auto decides = [](const ConfigLine* line) { return line->mentions("idle-close-on-response"); };
    if (review.value(*frontend, "mode") != "http" || std::any_of(lines.begin(), lines.end(), decides) ||
        review.config.find(*frontend, "option httpclose") != nullptr)
      continue;
    review.report(kNoIdleClose, *frontend, frontend->header).write(*frontend, "option idle-close-on-response");
  }
}

}  // namespace

void review_process(ConfigReview& review) {
  const ConfigSection* global = &review.config.sections().front();
  for (const ConfigSection& section : review.config.sections()) {
    if (section.kind == SectionKind::kGlobal) global = &section;
  }
  review.lacks_admin_socket = !review_admin_socket(review, *global);
  if (!review.lacks_admin_socket) review_listener_transfer(review, *global);
  review_hard_stop(review, *global);
  review_lua_states(review, *global);
  review_idle_clients(review);
  if (const ConfigSection* const only = review.config.backend(review.sidecar.default_backend);
      only != nullptr && !only->name.empty()) {
    review.report(kOtherDefaultBackend, *only, only->header).set("", "default_backend", only->name);
  }
}

}  // namespace shoal::haproxy

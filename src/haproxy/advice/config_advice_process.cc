// Checks the process-wide settings in haproxy.cfg: the runtime socket, the loading of Lua scripts, and how an old
// process exits after a reload.
#include <algorithm>

#include "base/hash.h"
#include "haproxy/advice/config_review.h"
#include "haproxy/advice/hand_over_socket.h"
#include "haproxy/advice/shipped_rules.h"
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
constexpr AdviceText kDefaultChroot = {
    Severity::kWarning, "`global` has no `chroot`, so HAProxy enters an empty directory if it can",
    "the hand-over cannot reach its socket from there, and requests fail after a reload"};

bool is_admin_socket(const ConfigLine& line) { return word_after(line, "level") == "admin"; }

bool receives_hand_over(const ConfigLine& line) {
  return line.word(0) == "use_backend" && line.mentions("txn.shoal_backend");
}

/// Returns a `stats socket` line with a UNIX socket, preferring `level admin`, or null if there is none.
const ConfigLine* best_unix_socket(const ConfigReview& review) {
  const ConfigLine* best = nullptr;
  for (const ConfigLine* line : review.stats_sockets) {
    if (socket_path(line->word(2)).empty()) continue;
    if (best == nullptr || (is_admin_socket(*line) && !is_admin_socket(*best))) best = line;
  }
  return best;
}

/// Returns a socket name that is unique to this HAProxy, by hashing the configuration's path and `bind` addresses. Two
/// HAProxies on a host may share the socket directory. With equal names, one would take over the other's sockets, and
/// receive the requests that the other's old process forwards after a reload.
std::string admin_socket_name(const Configuration& config) {
  std::string identity = config.location({{}, 0, 0});
  for (const ConfigSection& section : config.sections()) {
    for (const ConfigLine* bind : config.find_all(section, "bind")) identity.append(" ").append(bind->word(1));
  }
  return "haproxy-admin-" + std::to_string(hash64(as_bytes(identity)) % 100'000'000) + ".sock";
}

/// Checks that the sidecar has a usable runtime socket, and reports a finding if not. Returns false only if the
/// finding's fix adds a new socket. The fix raises an existing socket to `level admin` only if its `mode` shuts out
/// other users, who would otherwise gain that level too.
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
  // If haproxy.socket was set explicitly but matches no line, accept any usable socket. In a container, the sidecar may
  // see the socket under a different path.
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
  std::string path = sidecar.socket;
  const SocketDirectory directory(review.config,
                                  other == nullptr || !other->is_certain ? "" : socket_path(other->word(2)));
  const bool chooses_path = own != nullptr || !sidecar.is_socket_given;
  if (chooses_path) path = directory.path + "/" + admin_socket_name(review.config);
  const ConfigLine* const group = review.config.find_global("group");
  const std::string rights = " mode 660" + (group != nullptr ? " group " + config_word(group->word(1)) : "");
  Fix fix = review.report(kNoAdminSocket, global, own != nullptr ? *own : global.header);
  review.write_global(fix,
                      "stats socket " + config_word(path) +
                          (socket_path(path).empty() ? " level admin" : rights + " level admin expose-fd listeners"));
  if (path != sidecar.socket) fix.set("", "socket", path);
  fix.note("HAProxy must be able to create " + path + ", and the sidecar's user to write to it" +
           (chooses_path && !directory.note.empty() ? "; " + std::string(directory.note) : ""));
  return false;
}

void review_listener_transfer(ConfigReview& review, const ConfigSection& global) {
  if (review.config.find_global("master-worker") != nullptr && review.is_at_least({2, 5}))
    return;  // The master passes the listening sockets to the new process by itself.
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

/// Recommends `hard-stop-after` if it is missing. We cannot know how long the operator's downloads or WebSockets last,
/// so the fix is generous. It uses 24 hours or the longest inactivity timeout in the file, whichever is greater.
void review_hard_stop(ConfigReview& review, const ConfigSection& global) {
  constexpr std::uint64_t kHourMs = 3'600'000;
  constexpr std::uint64_t kMostHours = 596;  // HAProxy rejects times above 2^31-1 ms.
  if (review.config.find_global("hard-stop-after") != nullptr) return;
  std::uint64_t hours = 24;
  for (const ConfigSection& section : review.config.sections()) {
    if (section.kind == SectionKind::kOther || section.kind == SectionKind::kGlobal) continue;
    if (std::any_of(section.lines.begin(), section.lines.end(), receives_hand_over)) continue;
    for (const ConfigLine& line : section.lines) {
      if (line.mentions("txn.shoal_backend")) continue;
      const std::size_t at = line.word(1) == "set-timeout" ? 2 : 1;
      if ((at == 1 && line.word(0) != "timeout") || !is_one_of(line.word(at), "client server tunnel queue")) continue;
      hours = std::max(hours, (milliseconds_of(line.word(at + 1)) + kHourMs - 1) / kHourMs);
    }
  }
  const std::string time = std::to_string(std::min(hours, kMostHours)) + "h";
  Fix fix = review.report(kNoHardStop, global, global.header);
  review.write_global(fix, "hard-stop-after " + time);
  fix.note("connections are closed " + time + " after a reload; lower that to what your longest connection needs");
}

/// Reports a mix of `lua-load` and `lua-load-per-thread`, which can keep shoal's hold.lua from running. HAProxy fixed
/// this in March 2024, in "BUG/MEDIUM: hlua: streams don't support mixing lua-load with lua-load-per-thread (2nd try)".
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

void review_default_chroot(ConfigReview& review, const ConfigSection& global) {
  const Configuration& config = review.config;
  if (!review.is_at_least({3, 5}) || config.chroot() != nullptr || config.find_global("set-dumpable") != nullptr)
    return;
  const auto has_path = [](const ConfigLine* bind) { return !socket_path(bind->word(1)).empty(); };
  if (std::none_of(review.hand_over_binds.begin(), review.hand_over_binds.end(), has_path)) return;
  Fix fix = review.report(kDefaultChroot, global, global.header);
  review.write_global(fix, kNoChrootLines);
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
  review_default_chroot(review, *global);
  if (const ConfigSection* const only = review.config.backend(review.sidecar.default_backend);
      only != nullptr && !only->name.empty()) {
    review.report(kOtherDefaultBackend, *only, only->header).set("", "default_backend", only->name);
  }
}

}  // namespace shoal::haproxy

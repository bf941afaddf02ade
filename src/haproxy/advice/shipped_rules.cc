#include "haproxy/advice/shipped_rules.h"

#include "haproxy/advice/request_rules.h"

namespace shoal::haproxy {
namespace {

void write_hold_without_lua(const ConfigReview& review, Fix& fix, const ConfigSection& section, const HoldRule& rule) {
  if (!review.is_at_least({3, 2}) || rule.stage != Stage::kRequest || !rule.at_start_for.empty()) {
    fix.note("this HAProxy has no Lua: use one that has, or set haproxy.template and haproxy.config_file");
    return;
  }
  const std::string waits = concat({"{ nbsrv eq 0 } !{ stopping } ", kHasRoom});
  std::string condition = waits;
  if (review.low_maxconn > 0) {
    condition += concat(
        {" { act_conn le ", std::to_string(crowded_at(review.low_maxconn)), " } || ", waits, " { uptime lt 3 }"});
  }
  // The pauses double, so a request waits at most about twice as long as necessary. They add up to 3.2 s, which covers
  // the 3 s that the sidecar may need to restore the servers after a reload (RESTORE_MS in hold.lua).
  for (int pause = 25; pause <= 1600; pause *= 2)
    fix.write(section, concat({"http-request pause ", std::to_string(pause), "ms if ", condition}));
}

}  // namespace

const ConfigLine* hold_script_line(const Configuration& config) {
  for (const ConfigSection* global : config.globals()) {
    for (const ConfigLine& line : global->lines) {
      const std::string_view name = line.word(1).substr(line.word(1).rfind('/') + 1);
      if (line.word(0).starts_with("lua-load") && (name == "hold.lua" || name.ends_with("-hold.lua"))) return &line;
    }
  }
  return nullptr;
}

void load_hold_script(const ConfigReview& review, Fix& fix) {
  if (hold_script_line(review.config) != nullptr) return;
  const bool has_shared = review.config.find_global("lua-load") != nullptr;
  const bool has_lua = has_shared || review.config.find_global("lua-load-per-thread") != nullptr;
  if (has_lua && review.calls_hold) return;  // The configuration already loads hold.lua under another name.
  std::string lines =
      (has_lua && !has_shared ? "lua-load-per-thread " : "lua-load ") + config_word(review.sidecar.hold_script);
  // This setting avoids a warning from HAProxy 3.1 and later, and must precede every `lua-load`. Omit it if the user
  // has other scripts, because it would change their behaviour and the user already gets the warning.
  if (!has_lua && review.config.find_global("tune.lua.bool-sample-conversion") == nullptr) {
    lines.insert(0, ".if version_atleast(3.1)\ntune.lua.bool-sample-conversion normal\n.endif\n");
  }
  review.write_global(fix, lines);
  if (!review.sidecar.has_hold_script) fix.create_hold_script(review.sidecar.hold_script);
}

bool starts_held(const ConfigReview& review) {
  const ConfigLine* const line = review.config.find_global(kSteeringLine);
  return line != nullptr && line->word(2).starts_with("date(");
}

void write_steering_variable(const ConfigReview& review, Fix& fix) {
  // The variable is a deadline. If it starts in the future, a new HAProxy delays requests until the sidecar has
  // restored the servers or the deadline passes. The 5 s match LONGEST_MS in hold.lua.
  const std::string_view value = review.must_start_held ? "date(5000,ms)" : "int(0)";
  const ConfigLine* const line = review.config.find_global(kSteeringLine);
  if (line == nullptr) return review.write_global(fix, concat({kSteeringLine, " ", value}));
  if (review.must_start_held && !starts_held(review)) fix.replace_word(*line, 2, value);
}

void write_hold(const ConfigReview& review, Fix& fix, const ConfigSection& section, const HoldRule& rule) {
  if (!review.sidecar.has_lua) return write_hold_without_lua(review, fix, section, rule);
  const std::string_view keyword = rule.stage == Stage::kRequest ? "http-request" : "tcp-request content";
  const std::string_view backend = rule.at_start_for;
  // The delay must exceed the 5 s for which hold.lua lets a connection wait for a server.
  if (rule.stage != Stage::kRequest && !rule.has_inspect_delay) fix.write(section, "tcp-request inspect-delay 6s");
  if (backend.empty()) {
    std::string room(kHasRoom);
    if (!rule.stats_uri.empty()) room += concat({" !{ pathq -m beg ", config_word(rule.stats_uri), " }"});
    fix.write(section, concat({keyword, " lua.shoal_hold if ", kIsEmpty, " ", room, " || ", kIsFilling, " ", room}));
  } else {
    const std::string only = rule.only_url.empty() ? "" : concat({" { url_end ", config_word(rule.only_url), " }"});
    fix.write(section, concat({keyword, " lua.shoal_hold_at_start ", backend, " if { nbsrv(", backend,
                               ") lt 1 } !{ stopping }", only, " || ", kIsFilling, only}));
  }
  write_steering_variable(review, fix);
  load_hold_script(review, fix);
}

bool runs_in_both_processes(const ConfigLine& line) {
  return line.mentions("shoal_") || line.word(1) == "pause" || line.word(1) == "disable-l7-retry" ||
         line.starts_with("http-request set-header Connection close") || line.starts_with(kConnectGuard) ||
         line.starts_with(kUpgradeGuard);
}

bool routes_by_bind_name(const Configuration& config, const ConfigSection& frontend) {
  return config.find(frontend, "tcp-request content set-var(txn.shoal_backend) so_name") != nullptr;
}

void remove_hand_over(Fix fix, const ServerLine& server) {
  fix.remove(*server.line)
      .remove(*server.chosen_by)
      .note("`shoal doctor --diff` writes a new hand-over in their place");
}

}  // namespace shoal::haproxy

#include "app/proxy/haproxy/lines_check.h"

#include <utility>

#include "app/haproxy/haproxy_program.h"
#include "app/proxy/certificates/ticket_keys.h"
#include "app/proxy/haproxy/port_check.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "config/text.h"
#include "haproxy/config/config_template.h"
#include "proxy/haproxy_variables.h"
#include "proxy/route_rules.h"
#include "reactor/process/reaper.h"

namespace shoal::app {

void LinesCheck::start(const proxy::Lines& lines, proxy::Backends routed, const proxy::Inputs& inputs,
                       std::optional<pid_t> master, Done done) {
  routed.merge(proxy::backends_named_in(lines));
  files_ = {};
  proxy::ConfigOptions options = config_options(config_, inputs);
  const std::map<std::string, std::string> side_files = proxy::side_files(options);
  options.files.logins_map = files_.add(options.files.logins_map, "");
  for (auto& [name, path] : options.files.pages) {
    if (const auto page = side_files.find(path); page != side_files.end()) path = files_.add(path, page->second);
  }
  options.files.ticket_keys = files_.add(options.files.ticket_keys, new_ticket_keys());
  options.files.routes_script = files_.add(options.files.routes_script, proxy::routes_script_text());
  options.files.hold_script = files_.add(options.files.hold_script, hold_script_text());
  options.files.challenge_script = files_.add(options.files.challenge_script, proxy::challenge_script_text());
  for (std::string* file : {&options.files.route_map, &options.files.https_map, &options.files.crt_list}) {
    *file = files_.add(*file, "");
  }
  std::string text = proxy::config_template(options, lines, routed);
  const std::string path = files_.add("haproxy.cfg", text);
  const auto on_answer = [this, path, lines, inputs, master, text = std::move(text),
                          withheld = proxy::withheld_variable_fault(lines, withheld_variables()),
                          done = std::move(done)](const reactor::ProcessResult& answer) {
    if (!withheld.empty()) return done({withheld});
    const auto parsed = haproxy::ConfigTemplate::parse(text, config_.haproxy.server_prefix);
    if (answer.timed_out) return done({.fault = "`haproxy -c` timed out", .may_pass = true});
    if (answer.is_missing()) return done({.fault = "`haproxy -c` cannot be run: " + answer.output, .may_pass = true});
    if (answer.status == 0 && !parsed.ok()) return done({"the configuration " + parsed.error().message});
    if (answer.status == 0) return done(master ? judge_ports(config_, inputs, lines, *master) : proxy::Verdict());
    const std::string alerts =
        files_.with_real_names(haproxy::summarize_alerts(answer.output, path, "haproxy.cfg", {}));
    const std::string_view line = trimmed(haproxy::line_named_in(answer.output, path, text));
    done({"HAProxy refuses " + (line.empty() ? "them" : config::in_quotes(line)) + ": " +
              (alerts.empty() ? answer.output.substr(0, answer.output.find('\n')) : alerts),
          haproxy::backend_around(text, line)});
  };
  start_config_check(command_, {.program = config_.haproxy.command.front(), .files = {path}}, on_answer);
}

proxy::Verdict check_lines(const config::Config& config, const proxy::Lines& lines, const proxy::Backends& routed,
                           const proxy::Inputs& inputs) {
  reactor::Loop loop;
  const reactor::Reaper reaper(loop);
  LinesCheck check(loop, config);
  proxy::Verdict out;
  check.start(lines, routed, inputs, std::nullopt, [&](proxy::Verdict verdict) {
    out = std::move(verdict);
    loop.stop();
  });
  loop.run();
  return out;
}

}  // namespace shoal::app

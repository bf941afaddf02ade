#include "app/haproxy/file_preflight.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "app/haproxy/file_check.h"
#include "haproxy/config/config_template.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

void add_problem(const config::Loaded& loaded, std::string_view key, std::string_view what,
                 std::vector<config::Problem>& out) {
  for (const config::Given& given : loaded.values) {
    if (given.setting->key == key) out.push_back(config::problem_with(given, what));
  }
}

reactor::ProcessResult run_haproxy_check(reactor::Loop& loop, FileCheck& check, const std::string& staged,
                                         const haproxy::RenderedConfig& rendered) {
  const reactor::Reaper reaper(loop);
  reactor::ProcessResult out;
  check.start(staged, [&](const reactor::ProcessResult& answer) {
    out = answer;
    out.output = check.reason_of(answer, staged, rendered);
    loop.stop();
  });
  loop.run();
  return out;
}

}  // namespace

void check_written_file(config::Loaded& loaded) {
  const config::Haproxy& settings = loaded.config.haproxy;
  if (settings.config_file.empty() || loaded.config.role == config::Role::kTask) return;
  std::vector<config::Problem>& faults = settings.mode == config::Mode::kRuntime ? loaded.warnings : loaded.errors;
  const auto text = reactor::read_file(settings.template_file, FileCheck::kFileSizeMax);
  const auto parsed = text.ok() ? haproxy::ConfigTemplate::parse(text.value(), settings.server_prefix) : text.error();
  haproxy::RenderedConfig rendered;
  if (parsed.ok()) {
    rendered = parsed.value().render({}, [](auto) { return std::string_view(); });
  } else {
    add_problem(loaded, "haproxy.template", parsed.error().message, faults);
  }
  if (settings.dry_run) return;
  reactor::StagedFile staged;
  if (const auto tried = staged.rehearse(settings.config_file, rendered.text, settings.template_file); !tried.ok()) {
    return add_problem(loaded, "haproxy.config_file", tried.error().message, faults);
  }
  if (!parsed.ok()) return;
  reactor::Loop loop;
  FileCheck check(loop, settings);
  const reactor::ProcessResult answer = run_haproxy_check(loop, check, staged.name(), rendered);
  if (answer.is_missing()) {
    add_problem(loaded, "haproxy.template", "is not checked, nor is the written file: " + answer.output,
                loaded.warnings);
  } else if (!answer.succeeded()) {
    // If the configuration has no frontend, report a warning instead of an error. The template is then probably one of
    // several files, and invalid only by itself. A running sidecar would learn of the other files from HAProxy, and
    // check them all together.
    const haproxy::Configuration config = check.configuration_with(rendered.text);
    const bool is_whole = std::any_of(config.sections().begin(), config.sections().end(),
                                      [](const haproxy::ConfigSection& section) { return section.is_frontend(); });
    add_problem(
        loaded, "haproxy.template",
        "HAProxy refuses it: " + answer.output + "; if it loads other files too, list them all in haproxy.config_paths",
        is_whole ? faults : loaded.warnings);
  }
}

}  // namespace shoal::app

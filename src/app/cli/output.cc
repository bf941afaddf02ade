#include "app/cli/output.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "app/common/process.h"
#include "base/safe_text.h"
#include "base/token_text.h"
#include "config/audience.h"
#include "config/exit_codes.h"
#include "config/limits.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// Rewords a problem's advice to match how the user runs and configures shoal. The text has the form "PLACE: KEY =
/// VALUE: ADVICE", and the part before ADVICE is left alone because it quotes the user's input.
std::string adapted_text(const config::Problem& problem, const config::Loaded& loaded) {
  const config::Given* const given = loaded.value_of(problem.key);
  if (given == nullptr) return problem.text;
  const std::string quoted = config::problem_with(*given, "").text;
  if (!problem.text.starts_with(quoted)) return problem.text;
  return quoted + config::Audience(loaded).adapt(std::string_view(problem.text).substr(quoted.size()));
}

}  // namespace

int print_exactly(const std::string& text) {
  const bool written = std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0;
  if (written) return 0;
  std::fprintf(stderr, "shoal: cannot write to stdout: %s\n", std::strerror(errno));
  return cli::kExitFailed;
}

int print(const std::string& raw) { return print_exactly(escape_unsafe(raw, "\n\t\x1b")); }

int print_outcome(const cli::Outcome& outcome) {
  const int printed = outcome.out.empty() ? 0 : print(outcome.out);
  print_errors(outcome.errors);
  return outcome.exit_code != 0 ? outcome.exit_code : printed;
}

void print_problem(const char* kind, const std::string& text) {
  std::fprintf(stderr, "shoal: %s%s\n", kind,
               escape_unsafe(config::with_bounded_lines(without_tokens(text)), "\n").c_str());
}

void print_errors(const std::vector<std::string>& errors) {
  for (const std::string& error : errors) print_problem("", error);
}

void print_warnings(const config::Loaded& loaded) {
  for (const config::Problem& warning : loaded.warnings) print_problem("warning: ", adapted_text(warning, loaded));
}

int fail_with(const config::Loaded& loaded) {
  for (const config::Problem& error : loaded.errors) print_problem("", adapted_text(error, loaded));
  return config::kExitBadSettings;
}

int fail_with(const Error& error) {
  print_problem("", error.message);
  return error.code;
}

bool shows_colours() {
  const auto is_set = [](const char* name) { return !reactor::environment_variable(name).value_or("").empty(); };
  return reactor::is_terminal(STDOUT_FILENO) && !is_set("NO_COLOR") &&
         reactor::environment_variable("TERM").value_or("dumb") != "dumb";
}

}  // namespace shoal::app

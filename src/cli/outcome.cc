#include "cli/outcome.h"

#include <utility>

#include "base/json.h"

namespace shoal::cli {

Outcome failed(int exit_code, std::string error) { return {exit_code, {}, {std::move(error)}}; }

Outcome failed(const Error& error) { return failed(error.code, error.message); }

void add_failure(Outcome& out, int exit_code) {
  out.exit_code = out.exit_code == 0 || out.exit_code == exit_code ? exit_code : kExitFailed;
}

void add_error_list(Outcome& out, std::string headline, const std::vector<std::string>& items) {
  out.errors.push_back(std::move(headline));
  out.summary = error_of(out).message;
  for (const std::string& item : items) {
    out.summary.append(out.summary.ends_with(':') ? " " : "; ").append(item);
    out.errors.push_back("  " + item);
  }
}

Error error_of(const Outcome& outcome) {
  if (!outcome.summary.empty()) return {outcome.exit_code, outcome.summary};
  Error error{outcome.exit_code, {}};
  for (const std::string& line : outcome.errors) error.message.append(error.message.empty() ? "" : "; ").append(line);
  return error;
}

std::string json_line(std::string_view key, std::string_view value) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text(key, value);
  json.end_object();
  return out + "\n";
}

}  // namespace shoal::cli

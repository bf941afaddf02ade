#include "cli/outcome.h"

#include <utility>

#include "base/json.h"

namespace shoal::cli {

Outcome failed(int exit_code, std::string error) { return {exit_code, {}, {std::move(error)}}; }

std::string json_line(std::string_view key, std::string_view value) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text(key, value);
  json.end_object();
  return out + "\n";
}

}  // namespace shoal::cli

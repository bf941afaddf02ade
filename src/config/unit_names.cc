#include "config/unit_names.h"

#include <algorithm>

#include "base/ascii.h"

namespace shoal::config {
namespace {

// With these limits, the whole name fits into the 100 bytes that a cluster with tokens allows.
constexpr std::size_t kUnitInNameMax = 60;
constexpr std::size_t kHostInNameMax = 32;
constexpr std::size_t kRandomDigits = 5;

bool suits_server_name(char c) {
  return is_ascii_letter(c) || is_ascii_digit(c) || c == '-' || c == '_' || c == '.' || c == ':';
}

/// Returns "api" for "shoal-task@api.service", and "" if there is no @.
std::string_view instance_of(std::string_view unit) {
  constexpr std::string_view kSuffix = ".service";
  if (unit.ends_with(kSuffix)) unit.remove_suffix(kSuffix.size());
  const std::size_t at = unit.find('@');
  return at == std::string_view::npos ? std::string_view() : unit.substr(at + 1);
}

}  // namespace

std::string node_name_of_unit(std::string_view unit, std::string_view host, std::string_view random_hex) {
  const std::string_view instance = instance_of(unit);
  if (instance.empty() || instance.size() > kUnitInNameMax) return {};
  std::string name(instance);
  name.append(".").append(host.substr(0, std::min(host.find('.'), kHostInNameMax))).append("-").append(random_hex);
  // A command would take a name that begins with a hyphen for a flag.
  return name.front() != '-' && std::all_of(name.begin(), name.end(), suits_server_name) ? name : "";
}

bool is_unit_of_node(std::string_view name, std::string_view node) {
  const std::size_t hyphen = node.find_last_not_of("0123456789abcdef");
  if (hyphen == std::string_view::npos || node[hyphen] != '-' || node.size() - hyphen - 1 != kRandomDigits)
    return false;
  const std::string_view with_host = node.substr(0, hyphen);
  const std::size_t dot = with_host.rfind('.');
  if (dot == std::string_view::npos || dot == 0) return false;
  return name == with_host || (name.starts_with("shoal-task@") ? instance_of(name) : name) == with_host.substr(0, dot);
}

}  // namespace shoal::config

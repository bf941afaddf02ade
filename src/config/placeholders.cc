#include "config/placeholders.h"

#include <algorithm>
#include <cstddef>

#include "base/check.h"
#include "base/variables.h"
#include "config/services.h"

namespace shoal::config {
namespace {

bool is_word_byte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

/// The {word} that `text` begins with, braces included; empty when it begins with none.
std::string_view leading_placeholder(std::string_view text) {
  if (!text.starts_with('{')) return {};
  std::size_t end = 1;
  while (end < text.size() && is_word_byte(text[end])) ++end;
  const bool is_one = end > 1 && end < text.size() && text[end] == '}';
  return is_one ? text.substr(0, end + 1) : std::string_view();
}

constexpr std::string_view kPortOf = "{port_";
constexpr std::string_view kFdOf = "{fd_";
constexpr std::string_view kStateDirectory = "{state_directory}";

/// "grpc" of {port_grpc} and {fd_grpc}; empty for all others.
std::string_view service_in(std::string_view placeholder) {
  for (const std::string_view start : {kPortOf, kFdOf}) {
    if (placeholder.substr(0, start.size()) == start)
      return placeholder.substr(start.size(), placeholder.size() - start.size() - 1);
  }
  return {};
}

/// {fdport} is what the Go prototype calls it.
bool is_fd(std::string_view placeholder) {
  return placeholder == "{fd}" || placeholder == "{fdport}" || placeholder.substr(0, kFdOf.size()) == kFdOf;
}

bool is_known(std::string_view placeholder) {
  return placeholder == "{addr}" || placeholder == "{port}" || placeholder == kStateDirectory || is_fd(placeholder) ||
         !service_in(placeholder).empty();
}

bool has_placeholder(std::string_view word, bool (*is_wanted)(std::string_view placeholder)) {
  while (!word.empty()) {
    if (is_wanted(leading_placeholder(word))) return true;
    word.remove_prefix(word.substr(0, 2) == "{{" ? 2 : 1);
  }
  return false;
}

bool same_name(std::string_view a, std::string_view b) { return name_in_variables(a) == name_in_variables(b); }

}  // namespace

std::string_view unknown_placeholder(std::string_view word) {
  while (!word.empty()) {
    if (word.substr(0, 2) == "{{") {
      word.remove_prefix(2);
      continue;
    }
    const std::string_view placeholder = leading_placeholder(word);
    if (!placeholder.empty() && !is_known(placeholder)) return placeholder;
    word.remove_prefix(placeholder.empty() ? 1 : placeholder.size());
  }
  return {};
}

std::string_view placeholder_without_service(std::string_view word, std::span<const Service> services) {
  while (!word.empty()) {
    const std::string_view placeholder = leading_placeholder(word);
    const std::string_view name = service_in(placeholder);
    const auto has_name = [name](const Service& service) { return same_name(service.name, name); };
    if (!name.empty() && std::none_of(services.begin(), services.end(), has_name)) return placeholder;
    word.remove_prefix(word.substr(0, 2) == "{{" ? 2 : std::max<std::size_t>(placeholder.size(), 1));
  }
  return {};
}

bool names_fd(std::string_view word) { return has_placeholder(word, &is_fd); }

bool names_socket(std::string_view word) {
  return has_placeholder(word, [](std::string_view one) { return one == "{port}" || is_fd(one); });
}

bool names_state_directory(std::string_view word) {
  return has_placeholder(word, [](std::string_view placeholder) { return placeholder == kStateDirectory; });
}

std::string_view state_directory_in(std::span<const std::string> variables) {
  const std::string_view directories = variable_in(variables, "STATE_DIRECTORY");
  return directories.substr(0, directories.find(':'));
}

bool names_port_to_bind(std::string_view word) {
  char before = ' ';
  while (!word.empty()) {
    const std::string_view placeholder = leading_placeholder(word);
    const std::string_view behind = word.substr(placeholder.size());
    const bool is_port = placeholder == "{port}" || placeholder.substr(0, kPortOf.size()) == kPortOf;
    const bool ends = behind.empty() || std::string_view(" /\"';&|)").find(behind.front()) != std::string_view::npos;
    if (is_port && ends && std::string_view(" =:\"'").find(before) != std::string_view::npos) return true;
    const std::size_t size = word.substr(0, 2) == "{{" ? 2 : 1;
    before = word[size - 1];
    word.remove_prefix(size);
  }
  return false;
}

std::string fill_placeholders(std::string_view word, const PlaceholderValues& values) {
  std::string out;
  while (!word.empty()) {
    const std::string_view placeholder = leading_placeholder(word);
    if (word.substr(0, 2) == "{{") {
      out += '{';
      word.remove_prefix(2);
    } else if (placeholder.empty()) {
      out += word.front();
      word.remove_prefix(1);
    } else {
      SHOAL_ASSERT(is_known(placeholder));
      const std::string_view name = service_in(placeholder);
      const auto* const service = name.empty()
                                      ? &values.services.front()
                                      : &*std::find_if(values.services.begin(), values.services.end(),
                                                       [name](const auto& s) { return same_name(s.name, name); });
      if (placeholder == "{addr}") {
        out += values.addr;
      } else if (placeholder == kStateDirectory) {
        out += values.state_directory;
      } else {
        out += std::to_string(is_fd(placeholder) ? service->fd : int{service->port});
      }
      word.remove_prefix(placeholder.size());
    }
  }
  return out;
}

std::string fill_variable(std::string_view word, const PlaceholderValues& values) {
  std::string out;
  while (!word.empty()) {
    const std::size_t escape = word.starts_with("{{") ? 1 : 0;
    const std::string_view placeholder = leading_placeholder(word.substr(escape));
    const std::string_view name = service_in(placeholder);
    const auto has_name = [name](const PlaceholderValues::Service& service) { return same_name(service.name, name); };
    if (name.empty() ? is_known(placeholder) : std::any_of(values.services.begin(), values.services.end(), has_name)) {
      out += escape == 0 ? fill_placeholders(placeholder, values) : std::string(placeholder);
      word.remove_prefix(escape + placeholder.size());
    } else {
      out += word.front();
      word.remove_prefix(1);
    }
  }
  return out;
}

}  // namespace shoal::config

#include "config/route_options.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/words.h"
#include "config/text.h"
#include "route/answers.h"
#include "route/claims.h"

namespace shoal::config {
namespace {

/// Returns the option that users may give under this name, or null. As in a flag, a dash may stand for an underscore.
const route::OptionSpec* find_user_option(std::string_view written) {
  std::string name = lowered(trimmed(written));
  std::replace(name.begin(), name.end(), '-', '_');
  const route::OptionSpec* const option = route::find_option(name);
  return option != nullptr && !option->is_internal ? option : nullptr;
}

bool begins_with_option(std::string_view text) {
  return text.find('=') != std::string_view::npos && find_user_option(take_until(text, '=')) != nullptr;
}

std::string unknown_option(std::string_view name) {
  std::vector<std::string_view> names;
  for (const route::OptionSpec& option : route::option_table()) {
    if (!option.is_internal) names.push_back(option.name);
  }
  const std::string_view meant = nearest(name, names);
  return "there is no option " + in_quotes(name) +
         (meant.empty() ? "; see docs/reference/route-options.md" : did_you_mean(meant));
}

/// Parses NAME=VALUE into `out`. A boolean's name alone turns it on.
std::string read_one_option(std::string_view word, std::size_t route_number, route::Options& out) {
  const bool has_value = word.find('=') != std::string_view::npos;
  const std::string_view written_name = trimmed(take_until(word, '='));
  const route::OptionSpec* const option = find_user_option(written_name);
  if (option == nullptr) return unknown_option(written_name);
  const std::string name(option->name);
  if (!has_value && option->form != route::OptionSpec::Form::kBoolean)
    return name + " needs a value; write " + name + "=VALUE";
  const std::string_view value = has_value ? unquoted(word) : "true";
  const std::string stored = route::stored_name(name, route_number);
  const route::Values before = stored == route::kStripPrefix ? route::Values() : out.values_of(stored);
  if (const std::string wrong = out.set(*option, value, route_number); !wrong.empty()) {
    return name + " = " + in_quotes(value) + " " + wrong;
  }
  const bool is_contradicted = !option->is_list() && !before.empty() && before != out.values_of(stored);
  return is_contradicted ? name + " is given twice; remove one" : "";
}

/// Returns the number of the route that `text` names, counted from 1, or 0.
std::size_t number_of_route(std::string_view text, const std::vector<std::string>& routes) {
  std::string route;
  if (!route::parse_route(text, route).empty()) return 0;
  const auto found = std::find(routes.begin(), routes.end(), route);
  return found == routes.end() ? 0 : static_cast<std::size_t>(found - routes.begin()) + 1;
}

std::string read_service_option(std::string_view word, const std::vector<std::string>& routes, route::Options& out) {
  std::string_view rest = word;
  const std::string_view first = take_word(rest);
  const bool names_route =
      !begins_with_option(word) && find_user_option(take_until(rest = trimmed(rest), '=')) != nullptr;
  if (!names_route) return read_one_option(word, 0, out);
  const std::size_t number = number_of_route(first, routes);
  if (number == 0) return in_quotes(first) + " is not a route of this service; add it to the routes, or correct it";
  return read_one_option(word.substr(first.size()), number, out);
}

/// Returns the offset of the quote that closes the one at `open`, or the size of the text. Two quotes in a row stand
/// for one, and close nothing.
std::size_t closing_quote(std::string_view text, std::size_t open) {
  std::size_t at = text.find(text[open], open + 1);
  while (at < text.size() - 1 && text[at + 1] == text[open]) at = text.find(text[open], at + 2);
  return std::min(at, text.size());
}

/// Removes and returns the next word. A value in quotes, as in name='a b', may contain spaces, and loses its quotes.
/// Returns nullopt if a quote is not closed.
std::optional<std::string> take_option_word(std::string_view& text) {
  text = trimmed(text);
  std::size_t end = std::min(text.find_first_of(kWhiteSpace), text.size());
  const std::size_t value = text.find('=') + 1;
  std::string word(text.substr(0, end));
  if (value > 0 && value < end && (text[value] == '\'' || text[value] == '"')) {
    const std::size_t close = closing_quote(text, value);
    if (close == text.size()) return std::nullopt;
    word = text.substr(0, value);
    for (std::size_t i = value + 1; i < close; i += text[i] == text[value] ? 2 : 1) word += text[i];
    end = close + 1;
  }
  text.remove_prefix(end);
  return word;
}

/// Returns an equivalent of the service's options without a route's own strip_prefix, if there is one. That form is
/// shorter, and all routes and options of a service must fit into one announcement.
route::Options with_shared_strip(const Service& service) {
  const route::Declaration declared = service.declaration();
  route::Options rest = declared.options;
  for (std::size_t number = 1; number <= service.routes.size(); ++number) {
    rest.put(route::stored_name(route::kStripPrefix, number), {});
  }
  if (rest == declared.options) return rest;
  const auto effect_of = [&declared](const route::Options& options) {
    route::Routes out;
    for (const auto& [route, own] : route::claims_of({declared.routes, options}).routes) {
      out.emplace(route, route::target_for(route, {}, own));
    }
    return out;
  };
  for (const bool strips : {false, true}) {
    route::Options shared(strips, rest.pairs());
    if (effect_of(shared) == effect_of(declared.options)) return shared;
  }
  return declared.options;
}

}  // namespace

Words route_options_from_text(std::string_view text) {
  Words words;
  if (parse_json_strings(unquoted(text), words)) return words;
  words.clear();
  for (std::string_view line : split(unquoted(text), '\n')) {
    line = trimmed(line);
    std::size_t begin = 0;
    for (std::size_t at = line.find('='); at < line.size(); at = line.find_first_of(",; ", at + 1)) {
      if (line[at] == '=' || !begins_with_option(line.substr(at + 1, 32))) continue;
      words.emplace_back(line.substr(begin, at - begin));
      begin = at + 1;
      at = line.find('=', begin);
    }
    if (begin < line.size()) words.emplace_back(line.substr(begin));
  }
  return words;
}

void merge_route_options(const Words& stronger, Words& words) {
  const auto subject_of = [](std::string_view word) { return trimmed(take_until(word, '=')); };
  std::erase_if(words, [&](const std::string& known) {
    return std::any_of(stronger.begin(), stronger.end(),
                       [&](const std::string& word) { return subject_of(word) == subject_of(known); });
  });
  words.insert(words.end(), stronger.begin(), stronger.end());
}

std::string settle_routes(Service& service) {
  route::Options options(service.route_options.strips_prefix(), "");
  for (const std::string& word : service.written_options) {
    if (std::string wrong = read_service_option(trimmed(word), service.routes, options); !wrong.empty()) return wrong;
  }
  if (service.routes.size() != 1 && route::has_answer(options.for_route(0))) {
    return "redirect and respond need a route of their own; add that route, and name it as in \"app.example.com/old "
           "redirect=/new\"";
  }
  if (service.routes.empty()) {
    service.route_options = options;
    return route::claims_of(service.declaration()).option_fault;
  }
  // The conditions match and match_header are announced as part of the routes, and not as options.
  std::vector<std::string> narrowed;
  for (const std::string& written : service.written_routes) {
    route::Options conditions = options.for_route(narrowed.size() + 1);
    conditions.put(route::kRedirectFrom, {});
    std::vector<route::ClaimedRoute> claimed;
    if (const std::string wrong = route::add_claims(written, conditions, claimed); !wrong.empty()) {
      return route::about_route(written, wrong);
    }
    narrowed.push_back(std::move(claimed.front().route));
    if (options.is_on(route::stored_name(route::kStripPrefix, narrowed.size())) &&
        route::path_of(narrowed.back()).empty()) {
      return route::about_route(written, "has no prefix to strip; give strip_prefix to a route with a path");
    }
  }
  for (std::size_t number = 0; number <= narrowed.size(); ++number) {
    const std::string prefix = number == 0 ? "" : std::to_string(number) + ".";
    for (const std::string_view name : {route::kMatch, route::kMatchHeader})
      options.put(prefix + std::string(name), {});
  }
  service.routes = std::move(narrowed);
  service.route_options = options;
  service.route_options = with_shared_strip(service);
  // check_routed_services() has better advice for a declaration that is too long.
  if (service.declaration().announced_size() > route::kAnnouncedSizeMax) return {};
  const route::Claims claims = route::claims_of(service.declaration());
  return claims.option_fault.empty() ? claims.route_fault : claims.option_fault;
}

std::string read_fixed_options(std::string_view words, route::Options& out) {
  while (!trimmed(words).empty()) {
    const std::optional<std::string> word = take_option_word(words);
    if (!word) return "a quote is not closed on its line; close it, and write a line end in a body as \\n";
    std::string_view option = *word == route::kStripWord ? route::kStripPrefix : *word;
    if (std::string wrong = read_one_option(option, 0, out); !wrong.empty()) return wrong;
    // A route that says nothing about strip_prefix follows its tasks, so the value "false" has to be stored.
    if (find_user_option(take_until(option, '='))->name != route::kStripPrefix) continue;
    out.put(route::kOwnStrip, out.strips_prefix() ? route::Values() : route::Values{std::string(route::kOff)});
  }
  return {};
}

std::vector<std::string_view> split_fixed_routes(std::string_view text) {
  std::vector<std::string_view> entries;
  std::size_t begin = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string_view rest = text.substr(at);
    if (rest.starts_with("='") || rest.starts_with("=\"")) at = closing_quote(text, at + 1);
    if (rest[0] != ',') continue;
    // After an option, the comma continues its list unless a route and a backend follow.
    const std::string_view before = text.substr(begin, at - begin);
    std::string_view after = rest.substr(1, rest.find_first_of(",\n", 1) - 1);
    const bool follows_option = begins_with_option(before.substr(before.find_last_of(kWhiteSpace) + 1)) &&
                                !before.ends_with('\'') && !before.ends_with('"');
    const bool has_element = !take_word(after).empty();
    const std::string_view second = take_word(after);
    const bool has_backend = !second.empty() && second != route::kStripWord && !begins_with_option(second) &&
                             find_user_option(second) == nullptr;
    if (follows_option && has_element && !has_backend) continue;
    entries.push_back(before);
    begin = at + 1;
  }
  entries.push_back(text.substr(begin));
  return entries;
}

std::string set_route_options(const Setting& /*setting*/, const Words& words, const Destination& to) {
  Service& service = to.config.task.unnamed;
  service.written_options = words;
  return settle_routes(service);
}

}  // namespace shoal::config

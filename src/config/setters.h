// Provides the generic callbacks for the entries in settings_table.cc. A set_ function parses a value into the Config,
// and returns an error message or "". A reload_ function copies a value into the running Config on SIGHUP.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>

#include "config/limits.h"
#include "config/settings.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::config {

// member_at() returns the field that `member` points to. The pointer's class selects the object that holds the field:
// the Config itself, the task's default service, or the settings of the backend `to.backend`.
template <typename Value>
Value& member_at(const Destination& to, Value Config::*member) {
  return to.config.*member;
}

template <typename Value>
Value& member_at(const Destination& to, Value Service::*member) {
  return to.config.task.unnamed.*member;
}

template <typename Value>
Value& member_at(const Destination& to, std::optional<Value> BackendSettings::*member) {
  return (to.config.haproxy.by_backend[std::string(to.backend)].*member).emplace();
}

/// Follows a chain of member pointers, and returns a reference to the last field. Examples of chains are
/// <&Config::gossip, &Gossip::timing>, <&Service::protocol> and <&BackendSettings::eject>.
template <auto kFirst, auto... kRest>
auto& at(const Destination& to) {
  return (member_at(to, kFirst).*....*kRest);
}

template <auto... kPath>
void reload_field(const Config& from, Config& to) {
  (to.*....*kPath) = (from.*....*kPath);
}

/// Copies one field of BackendSettings for every backend.
template <auto kField>
void reload_backends(const Config& from, Config& to) {
  for (auto& [backend, own] : to.haproxy.by_backend) (own.*kField).reset();
  for (const auto& [backend, own] : from.haproxy.by_backend) to.haproxy.by_backend[backend].*kField = own.*kField;
}

template <auto... kPath>
std::string set_duration(const Setting& setting, const Words& words, const Destination& to) {
  const auto duration = parse_duration(words[0]);
  if (!duration) {
    const bool is_number = !words[0].empty() && words[0].find_first_not_of("0123456789") == std::string::npos;
    return is_number ? "has no unit; write it as " + words[0] + "s or " + words[0] + "ms"
                     : std::string("is not a duration; write it as 500ms, 30s or 1m30s");
  }
  if (duration->count() < setting.least || duration->count() > setting.most) {
    return "must be from " + duration_text(Duration(setting.least)) + " to " + duration_text(Duration(setting.most));
  }
  at<kPath...>(to) = *duration;
  return {};
}

template <auto... kPath>
std::string set_integer(const Setting& setting, const Words& words, const Destination& to) {
  std::int64_t number = 0;
  if (const std::string wrong = read_integer(words[0], setting.least, setting.most, number); !wrong.empty()) {
    const bool has_separator = words[0].find_first_of(".,' ") != std::string::npos;
    return wrong + (has_separator ? ", in digits only" : "");
  }
  auto& field = at<kPath...>(to);
  if constexpr (std::is_integral_v<std::remove_reference_t<decltype(field)>>) {
    field = static_cast<std::remove_reference_t<decltype(field)>>(number);
  } else {
    field = static_cast<typename std::remove_reference_t<decltype(field)>::value_type>(number);
  }
  return {};
}

/// Parses one of the choices in `setting.unit`, such as "lan|wan|local". The field's enum must list its values in the
/// same order.
template <auto... kPath>
std::string set_choice(const Setting& setting, const Words& words, const Destination& to) {
  const auto choices = split(setting.unit, '|');
  const auto found = std::find(choices.begin(), choices.end(), words[0]);
  if (found == choices.end()) {
    std::string all;
    for (const std::string_view choice : choices) all += (all.empty() ? "" : ", ") + std::string(choice);
    return "is not one of " + all + did_you_mean(nearest(words[0], choices));
  }
  auto& field = at<kPath...>(to);
  using Field = std::remove_reference_t<decltype(field)>;
  if constexpr (std::is_enum_v<Field>) {
    field = static_cast<Field>(found - choices.begin());
  } else {
    field = static_cast<typename Field::value_type>(found - choices.begin());
  }
  return {};
}

template <std::string (*kCheck)(std::string_view), auto... kPath>
std::string set_text(const Setting& /*setting*/, const Words& words, const Destination& to) {
  if (std::string wrong = kCheck(words[0]); !wrong.empty()) return wrong;
  at<kPath...>(to) = words[0];
  return {};
}

/// Parses a value with a custom function, which is called as kRead(text, field).
template <auto kRead, auto... kPath>
std::string set_read(const Setting& /*setting*/, const Words& words, const Destination& to) {
  return kRead(words[0], at<kPath...>(to));
}

inline std::string check_length(const Setting& setting, const Words& words) {
  return check_entry_count(words.size(), setting.most == 0 ? kListEntriesMax : static_cast<std::size_t>(setting.most));
}

template <auto kRead, auto... kPath>
std::string set_list(const Setting& setting, const Words& words, const Destination& to) {
  if (std::string wrong = check_length(setting, words); !wrong.empty()) return wrong;
  auto& list = at<kPath...>(to);
  list.clear();
  for (const std::string& word : words) {
    typename std::remove_reference_t<decltype(list)>::value_type item;
    if (std::string wrong = kRead(word, item); !wrong.empty()) return in_quotes(word) + " " + wrong;
    list.push_back(std::move(item));
  }
  return {};
}

}  // namespace shoal::config

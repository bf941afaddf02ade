// What `shoal events` and `shoal explain` show: the events of a running shoal, which are the lines of its log.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::cli {

struct ShownEvent {
  struct Field {
    std::string key;
    std::string value;
    bool is_text = false;  // Of JSON's types.
  };
  std::vector<Field> fields;  // time, level and event first.

  /// Empty: it has none.
  [[nodiscard]] std::string_view value_of(std::string_view key) const;
};

struct ShownEvents {
  std::vector<ShownEvent> events;
  std::uint64_t next = 0;    // Its number, for the next question.
  std::uint64_t missed = 0;  // Forgotten before they were asked for.
};
[[nodiscard]] bool from_json(std::string_view text, ShownEvents& out);

/// One line, as a log of format text has it.
[[nodiscard]] std::string event_text(const ShownEvent& event, bool has_colours);
/// One line, as a log of format JSON has it, without its end.
[[nodiscard]] std::string event_json(const ShownEvent& event);

/// Those that tell of any of these names: nodes, servers, keys. Servers that such an event gives a node are looked for
/// too.
[[nodiscard]] std::vector<ShownEvent> events_about(const std::vector<ShownEvent>& events,
                                                   std::vector<std::string> names);

}  // namespace shoal::cli

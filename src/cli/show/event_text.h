// Parses, filters and formats the log events of a running shoal process, for `shoal events` and `shoal explain`.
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
    bool is_text = false;  // This is true for a JSON string, and false for other scalars such as numbers.
  };
  std::vector<Field> fields;  // The fields "time", "level" and "event" come first.

  /// Returns the field's value, or an empty string if the event has no such field.
  [[nodiscard]] std::string_view value_of(std::string_view key) const;
};

struct ShownEvents {
  std::vector<ShownEvent> events;
  std::uint64_t next = 0;    // This is the number of the next event, from which the next request should continue.
  std::uint64_t missed = 0;  // This counts the events that were discarded before they could be fetched.
};
[[nodiscard]] bool from_json(std::string_view text, ShownEvents& out);

/// Formats the event as a line of the text log, including the newline.
[[nodiscard]] std::string event_text(const ShownEvent& event, bool has_colours);
/// Formats the event as a line of the JSON log, without the newline.
[[nodiscard]] std::string event_json(const ShownEvent& event);

/// Returns the events that mention any of `names`, which may name nodes, servers or etcd keys. If an event links one of
/// these nodes to a server, the events of that server are included too.
[[nodiscard]] std::vector<ShownEvent> events_about(const std::vector<ShownEvent>& events,
                                                   std::vector<std::string> names);

}  // namespace shoal::cli

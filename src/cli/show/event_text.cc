#include "cli/show/event_text.h"

#include <algorithm>
#include <array>

#include "base/json.h"
#include "cli/control_text.h"

namespace shoal::cli {
namespace {

/// These log fields name the subject of an event.
constexpr std::array<std::string_view, 5> kNameKeys = {"node", "server", "key", "sidecar", "name"};

bool is_about(const ShownEvent& event, const std::vector<std::string>& names) {
  return std::any_of(event.fields.begin(), event.fields.end(), [&names](const ShownEvent::Field& field) {
    const bool is_name = std::find(kNameKeys.begin(), kNameKeys.end(), field.key) != kNameKeys.end();
    return is_name && std::find(names.begin(), names.end(), field.value) != names.end();
  });
}

bool needs_quotes(std::string_view value) {
  return value.empty() || value.find_first_of(" \"=") != std::string_view::npos;
}

}  // namespace

std::string_view ShownEvent::value_of(std::string_view key) const {
  const auto found = std::find_if(fields.begin(), fields.end(), [key](const Field& field) { return field.key == key; });
  return found == fields.end() ? std::string_view() : found->value;
}

bool from_json(std::string_view text, ShownEvents& out) {
  JsonReader r(text);
  r.object([&](std::string_view key) {
    if (key == "next") {
      r.number(out.next);
    } else if (key == "missed") {
      r.number(out.missed);
    } else if (key == "events") {
      r.array([&] {
        ShownEvent& event = out.events.emplace_back();
        r.object([&](std::string_view name) {
          ShownEvent::Field& field = event.fields.emplace_back();
          field.key = name;
          r.scalar(field.value, field.is_text);
        });
      });
    } else {
      r.skip();
    }
  });
  return r.at_end();
}

std::string event_text(const ShownEvent& event, bool has_colours) {
  std::string out;
  for (const ShownEvent::Field& field : event.fields) {
    const std::string value = plain_text(field.value);
    if (field.key == "time") {
      out += toned(value, Tone::kQuiet, has_colours);
    } else if (field.key == "level") {
      const Tone tone = value == "error" ? Tone::kBad : value == "warn" ? Tone::kWarn : Tone::kQuiet;
      out += " " + toned(value, tone, has_colours);
    } else if (field.key == "event") {
      out += " " + value;
    } else {
      out += " " + plain_text(field.key) + "=" + (needs_quotes(value) ? "\"" + value + "\"" : value);
    }
  }
  return out + "\n";
}

std::string event_json(const ShownEvent& event) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  for (const ShownEvent::Field& field : event.fields) {
    json.key(field.key);
    field.is_text ? json.text(field.value) : json.raw(field.value);
  }
  json.end_object();
  return out;
}

std::vector<ShownEvent> events_about(const std::vector<ShownEvent>& events, std::vector<std::string> names) {
  for (const ShownEvent& event : events) {
    const std::string server(event.value_of("server"));
    const bool is_new = !server.empty() && std::find(names.begin(), names.end(), server) == names.end();
    if (is_new && std::find(names.begin(), names.end(), event.value_of("node")) != names.end()) names.push_back(server);
  }
  std::vector<ShownEvent> out;
  std::copy_if(events.begin(), events.end(), std::back_inserter(out),
               [&names](const ShownEvent& event) { return is_about(event, names); });
  return out;
}

}  // namespace shoal::cli

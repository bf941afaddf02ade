// `shoal events` shows the recent log events of a running shoal.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "app/cli/control_exchange.h"
#include "app/cli/output.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/show/event_text.h"

namespace shoal::app::events_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal events [--follow] [-o json]\n\n"
    "Shows the recent log events of a running shoal, level info and above, regardless of log.level.\n\n"
    "Examples:\n"
    "  shoal events --follow\n"
    "  shoal events -o json   # Print one object per line.\n\n"
    "Flags:\n"
    "  -f, --follow              Show the last ten, then stream new events until Ctrl-C.\n\n";

// --follow polls at this interval. With a much longer interval, a busy shoal could drop events before we fetch them.
inline constexpr Duration kFollowEvery = 500ms;
inline constexpr std::size_t kEventsBefore = 10;  // --follow begins with this many past events.

struct Options {
  bool follows = false;
};

inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::follows>("--follow"),
    cli::switch_flag<&Options::follows>("-f"),
};

inline cli::Outcome follow(const std::string& socket, cli::Format format) {
  for (std::uint64_t from = 0;; pause_command(kFollowEvery)) {
    const auto body = ask_for(socket, "/v1/events", from);
    if (!body.ok()) return no_answer(body.error());
    cli::ShownEvents told;
    if (!from_json(body.value(), told)) return no_answer({0, cli::kNoShoalAnswers});
    const std::size_t skipped =
        from == 0 && told.events.size() > kEventsBefore ? told.events.size() - kEventsBefore : 0;
    std::string text;
    if (told.missed > 0 && !format.json) text = "(" + std::to_string(told.missed) + " events were dropped)\n";
    for (std::size_t i = skipped; i < told.events.size(); ++i) {
      text +=
          format.json ? cli::event_json(told.events[i]) + "\n" : cli::event_text(told.events[i], format.has_colours);
    }
    if (const int code = text.empty() ? 0 : print(text); code != 0) return {code, {}, {}};
    from = told.next;
  }
}

inline cli::Outcome ask(const Options& options, const ControlClient& client) {
  if (!options.follows) return client.ask({"/v1/events"}, cli::tell_events);
  const ControlChoice choice = choose_control_socket(client.loaded, true);
  if (choice.failure) return *choice.failure;
  return follow(choice.socket, client.format);
}

inline constexpr cli::Command kCommand{
    .name = "events",
    .scope = cli::Scope::kThisHost,
    .overview = "  shoal events [--follow]               Show recent events.\n",
    .help = kHelp,
    .completion = {.summary = "show recent events"},
    .usage = "shoal events [--follow]",
    .flags = kFlags,
    .run = asks<ask>,
};

}  // namespace shoal::app::events_command

// `shoal events` shows the recent log events of a running shoal.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "app/cli/client/client.h"
#include "app/command_context.h"
#include "cli/command.h"
#include "cli/show/control_answer.h"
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

inline cli::Outcome follow(Client& client) {
  const cli::Format format = client.format;
  std::uint64_t from = 0;
  int exit_code = 0;
  const Result<bool> polled = client.poll({kForever, kFollowEvery, kFollowEvery}, [&]() -> Result<bool> {
    const auto answer = client.ask<cli::ShownEvents>(request::kEvents, {}, from);
    if (!answer.ok()) return answer.error();
    const cli::ShownEvents& told = answer.value();
    const std::size_t skipped =
        from == 0 && told.events.size() > kEventsBefore ? told.events.size() - kEventsBefore : 0;
    std::string text;
    if (told.missed > 0 && !format.json) text = "(" + std::to_string(told.missed) + " events were dropped)\n";
    for (std::size_t i = skipped; i < told.events.size(); ++i) {
      text +=
          format.json ? cli::event_json(told.events[i]) + "\n" : cli::event_text(told.events[i], format.has_colours);
    }
    exit_code = text.empty() ? 0 : client.host.print(text);
    from = told.next;
    return exit_code != 0;
  });
  return polled.ok() ? cli::Outcome{exit_code, {}, {}} : cli::failed(polled.error());
}

inline cli::Outcome ask(const Options& options, Client& client) {
  if (!options.follows) return client.tell({"/v1/events"}, cli::tell_events);
  if (auto failure = client.connect()) return *failure;
  return follow(client);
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

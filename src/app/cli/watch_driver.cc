#include "app/cli/watch_driver.h"

#include <string>
#include <utility>

namespace shoal::app {

cli::Outcome print_repeatedly(Client& client, const std::function<cli::Outcome(Client&)>& show) {
  constexpr const char* kClearScreen = "\x1b[H\x1b[2J";
  const cli::Format format = client.format;
  cli::Outcome shown;
  bool is_first = true;
  static_cast<void>(client.poll({kForever, 2s, 2s}, [&] {
    Client unconnected = client;
    shown = show(unconnected);
    if (shown.exit_code != 0 && shown.out.empty()) return true;
    const bool needs_gap = !std::exchange(is_first, false) && !format.json;
    if (const int code = client.host.print((format.has_colours ? kClearScreen : needs_gap ? "\n" : "") + shown.out)) {
      shown = {code, {}, {}};
      return true;
    }
    // A failure with output means that only some of the queried processes failed, so keep watching.
    if (shown.exit_code == 0) return false;
    for (const std::string& error : shown.errors) client.host.print_problem(error);
    return false;
  }));
  return shown;
}

}  // namespace shoal::app

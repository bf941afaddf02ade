#include "cli/share/protection_notes.h"

#include <algorithm>
#include <utility>

#include "base/safe_text.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {

std::vector<std::string> protection_notes(const admin::ShareAnswer& answer, std::string_view backend) {
  std::vector<std::string> notes;
  const auto add = [&notes](std::string note) {
    if (std::find(notes.begin(), notes.end(), note) == notes.end()) notes.push_back(std::move(note));
  };
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr || !shares->waits_for.empty()) continue;
    if (shares->loosened) add("the protection is loosened: " + plain_text(*shares->loosened));
    if (shares->tightened && shares->tightened != shares->loosened) {
      add("the protection is tightened: " + plain_text(*shares->tightened));
    }
    if (shares->limited) add("the size of requests is limited: " + plain_text(*shares->limited));
    for (const std::string& route : shares->removed_routes.value_or(std::vector<std::string>())) {
      add("removed the new route " + plain_text(route));
    }
    // A proxy that lacks the latest rule may take the chosen version for a rolled-back one.
    if (shares->version < answer.version) continue;
    const std::vector<std::string> guarded = shares->kept_protected_routes.value_or(std::vector<std::string>());
    for (const std::string& route : shares->kept_routes.value_or(std::vector<std::string>())) {
      const bool is_protected = std::find(guarded.begin(), guarded.end(), route) != guarded.end();
      add("the route " + plain_text(route) + " of the rolled-back version stays, because the proxy cannot tell that " +
          "it is safe to remove; its requests still go to this backend until you run `shoal routes --remove " +
          plain_text(route) + "`" + (is_protected ? ", which also ends its auth or allow" : ""));
    }
  }
  return notes;
}

}  // namespace shoal::cli

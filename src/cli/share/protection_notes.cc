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
  }
  return notes;
}

}  // namespace shoal::cli

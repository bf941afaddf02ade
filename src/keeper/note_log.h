// Logs the events (Notes) reported by the Keeper, which supervises the HAProxy and sidecar processes.
#pragma once

#include <string_view>

#include "base/log.h"
#include "keeper/keeper.h"

namespace shoal::keeper {

/// Holds extra details for the log messages, which the Keeper itself does not have.
struct NoteContext {
  std::string_view socket;
  std::string_view connect_failure;  // This is the error from the last connect to `socket`, or empty.
  int proxy_pid = 0;                 // This is the HAProxy process that shoal supervises.
  int answering_pid = 0;             // This is the HAProxy process that last responded on `socket`.
  bool is_stopping = false;
};

void log_note(Log& log, const Note& note, const NoteContext& context);

}  // namespace shoal::keeper

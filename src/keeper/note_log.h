// Each Note of the Keeper becomes a line of the log here.
#pragma once

#include <string_view>

#include "base/log.h"
#include "keeper/keeper.h"

namespace shoal::keeper {

/// A NoteContext holds the facts that a line may name and the Keeper does not know.
struct NoteContext {
  std::string_view socket;
  std::string_view connect_failure;  // It is empty unless the last attempt to open the socket has failed.
  int proxy_pid = 0;                 // shoal has started or adopted this process.
  int answering_pid = 0;             // This process has last answered on the socket.
  bool is_stopping = false;
};

void log_note(Log& log, const Note& note, const NoteContext& context);

}  // namespace shoal::keeper

#include "keeper/stop_report.h"

#include <algorithm>
#include <array>

#include "base/words.h"

namespace shoal::keeper {
namespace {

constexpr std::size_t kLineSizeMax = 4096;

bool line_has(std::string_view line, std::string_view part) { return line.find(part) != std::string_view::npos; }

/// Returns true if this `show fd` line is a client connection with buffered data. This catches two cases that `show
/// sess` does not list: a request whose headers are still arriving, and a finished response that a slow client is still
/// reading.
bool is_buffering_client(std::string_view line) {
  if (!line_has(line, " back=0 ")) return false;
  constexpr std::array<std::string_view, 4> kBuffers = {".ibuf=", ".obuf=", ".dbuf=", ",h=["};
  return std::any_of(kBuffers.begin(), kBuffers.end(), [line](std::string_view buffer) {
    const std::size_t at = line.find(buffer);
    return at != std::string_view::npos && !line.substr(at + buffer.size()).starts_with('0');
  });
}

}  // namespace

std::string stop_question(std::span<const int> workers) {
  std::string question;
  for (const int worker : workers) {
    // A request appears in `show fd` while its headers arrive, and afterwards in `show sess`. Querying in the same
    // order ensures that we cannot miss it.
    for (const std::string_view command : {"show fd", "show sess all", "show info"}) {
      question.append("@!").append(std::to_string(worker)).append(" ").append(command).append(";");
    }
  }
  return question + "quit\n";
}

void StopReport::read(std::string_view piece) {
  while (!piece.empty()) {
    const bool ends_line = line_has(piece, "\n");
    line_ += take_until(piece, '\n').substr(0, kLineSizeMax - line_.size());
    if (!ends_line) return;
    read_line(line_);
    line_.clear();
  }
}

void StopReport::read_line(std::string_view line) {
  if (line.starts_with("0x")) {
    ++streams_;
  } else if (line.starts_with("  frontend=GLOBAL ")) {
    ++command_streams_;
  } else if (line.starts_with("  txn") && line_has(line, " status=101 ")) {
    ++websockets_;
  } else if (line == "Stopping: 1") {
    ++stopping_workers_;
  } else if (is_buffering_client(line)) {
    has_buffered_bytes_ = true;
  }
}

bool StopReport::is_idle() const {
  const bool is_complete = workers_ > 0 && stopping_workers_ == workers_ && command_streams_ >= workers_;
  return is_complete && streams_ == command_streams_ + websockets_ && !has_buffered_bytes_;
}

}  // namespace shoal::keeper

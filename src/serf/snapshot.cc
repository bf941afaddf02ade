#include "serf/snapshot.h"

#include <charconv>

#include "base/saved_text.h"

namespace shoal::serf {

namespace {

// Behind `word`, or nothing.
std::optional<std::string_view> after(std::string_view line, std::string_view word) {
  if (line.substr(0, word.size()) != word) return std::nullopt;
  return line.substr(word.size());
}

bool read_time(std::string_view text, LamportTime& out) {
  LamportTime value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value >= LamportClock::kTimeAbsurd) return false;
  out = value;
  return true;
}

swim::NodeId read_id(std::string_view text) {
  swim::NodeId id = swim::kNoId;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  return error == std::errc{} && end == text.data() + text.size() ? id : swim::kNoId;
}

}  // namespace

void SnapshotReplay::on_bytes(Bytes chunk) {
  size_bytes_ += chunk.size();
  std::string_view text = as_text(chunk);
  while (!text.empty()) {
    // Zeros are what a crash leaves behind a file's end.
    const std::size_t end = text.find_first_of(std::string_view("\n\0", 2));
    if (!skipping_ && !line_.append(text.substr(0, end))) skipping_ = true;
    if (end == std::string_view::npos) return;
    if (text[end] == '\0') {
      saved_anew_ = true;
      text.remove_prefix(end + 1);
      continue;
    }
    if (skipping_) {
      ++lines_long_;
    } else {
      on_line(line_);
    }
    line_.clear();
    skipping_ = false;
    text.remove_prefix(end + 1);
  }
}

/// Without what an editor put there: a byte-order mark in front, a carriage return behind.
std::string_view SnapshotReplay::plain(std::string_view line) {
  const std::size_t size = line.size();
  line = without_byte_order_mark(line);
  if (!line.empty() && line.back() == '\r') line.remove_suffix(1);
  if (line.size() != size) saved_anew_ = true;
  return line;
}

void SnapshotReplay::on_line(std::string_view line) {
  bool good = true;
  line = plain(line);
  if (const auto member = after(line, "alive: ")) {
    good = on_alive(*member);
  } else if (const auto name = after(line, "not-alive: ")) {
    const Slot slot = nodes_.find(*name);
    if (slot != kNoSlot) nodes_.erase(slot);
  } else if (const auto time = after(line, "clock: ")) {
    good = read_time(*time, clocks_.member);
  } else if (const auto event_time = after(line, "event-clock: ")) {
    good = read_time(*event_time, clocks_.event);
  } else if (const auto query_time = after(line, "query-clock: ")) {
    good = read_time(*query_time, clocks_.query);
  } else if (const auto id = after(line, "# id: ")) {
    on_id(*id);
  } else if (const auto own = after(line, "# own-id: ")) {
    own_id_ = read_id(*own);
  } else if (line == "leave") {
    on_leave();
  } else {
    good = after(line, "coordinate: ") || after(line, "#");
  }
  if (!good) ++lines_bad_;
}

bool SnapshotReplay::on_alive(std::string_view rest) {
  const std::size_t space = rest.rfind(' ');
  if (space == std::string_view::npos || space == 0) return false;
  const std::string_view name = rest.substr(0, space);
  const auto endpoint = Endpoint::parse(rest.substr(space + 1));
  if (!endpoint || name.size() > swim::kNameBytesMax) return false;
  left_ = false;
  Slot slot = nodes_.find(name);
  if (slot == kNoSlot) {
    if (nodes_.full()) {
      ++nodes_too_many_;
      return true;
    }
    slot = nodes_.insert(name);
  }
  nodes_[slot].endpoint = *endpoint;
  nodes_[slot].id = swim::kNoId;
  return true;
}

void SnapshotReplay::on_id(std::string_view rest) {
  const std::size_t space = rest.find(' ');
  const Slot slot = space == std::string_view::npos ? kNoSlot : nodes_.find(rest.substr(space + 1));
  if (slot != kNoSlot) nodes_[slot].id = read_id(rest.substr(0, space));
}

void SnapshotReplay::on_leave() {
  left_ = true;
  if (rejoin_after_leave_) return;
  while (nodes_.size() > 0) nodes_.erase(nodes_.slots()[0]);
  clocks_ = {};
  own_id_ = swim::kNoId;
}

}  // namespace shoal::serf

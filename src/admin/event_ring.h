// EventRing keeps the most recent log lines as JSON, for `shoal events` and `shoal explain`. Its buffer is allocated
// once, and the oldest events are dropped when the buffer is full.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal::admin {

class EventRing {
 public:
  /// REQUIRES: `bytes` is a few times the maximum length of a line, Log::kLineBytesMax.
  explicit EventRing(std::size_t bytes) : lines_(bytes) {}

  /// REQUIRES: `json` is a JSON object without newlines.
  void add(std::string_view json);
  /// Returns the sequence number that the next event will get. Numbers start at 1.
  [[nodiscard]] std::uint64_t next() const { return first_ + count_; }

  /// Returns the events numbered `from` and higher, as {"events": [...], "next": 17, "missed": 0}. "missed" counts the
  /// requested events that were already dropped. A `from` greater than next() must date from before this process
  /// restarted and began numbering at 1 again, so in that case all events are returned.
  [[nodiscard]] std::string to_json(std::uint64_t from) const;

 private:
  void drop_oldest();

  ZeroedArray<char> lines_;  // Each event is followed by a newline.
  std::size_t size_ = 0;
  std::uint64_t first_ = 1;  // This is the sequence number of the oldest stored event.
  std::uint64_t count_ = 0;
};

}  // namespace shoal::admin

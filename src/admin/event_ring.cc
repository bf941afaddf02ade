#include "admin/event_ring.h"

#include <algorithm>
#include <cstring>

namespace shoal::admin {

void EventRing::add(std::string_view json) {
  SHOAL_ASSERT(json.size() < lines_.size() / 2);
  while (size_ + json.size() + 1 > lines_.size()) drop_oldest();
  std::memcpy(lines_.begin() + size_, json.data(), json.size());
  size_ += json.size();
  lines_[size_++] = '\n';
  ++count_;
}

/// Drops the oldest quarter of the buffer at once, so that the cost of the memmove is spread over many events.
void EventRing::drop_oldest() {
  const char* const begin = lines_.begin();
  const char* const least = begin + std::min(size_, lines_.size() / 4);
  const char* const end = std::find(least, begin + size_, '\n') + 1;
  const auto gone = static_cast<std::uint64_t>(std::count(begin, end, '\n'));
  first_ += gone;
  count_ -= gone;
  size_ -= static_cast<std::size_t>(end - begin);
  std::memmove(lines_.begin(), end, size_);
}

std::string EventRing::to_json(std::uint64_t from) const {
  if (from > next()) from = 0;
  std::string_view rest(size_ == 0 ? "" : &lines_[0], size_);
  for (std::uint64_t number = first_; number < from && !rest.empty(); ++number) rest.remove_prefix(rest.find('\n') + 1);
  std::string out = "{\"events\":[";
  out.reserve(rest.size() + 64);
  for (bool is_first = true; !rest.empty(); is_first = false) {
    if (!is_first) out += ',';
    const std::size_t size = rest.find('\n');
    out += rest.substr(0, size);
    rest.remove_prefix(size + 1);
  }
  const std::uint64_t missed = from == 0 || from >= first_ ? 0 : first_ - from;
  return out + "],\"next\":" + std::to_string(next()) + ",\"missed\":" + std::to_string(missed) + "}";
}

}  // namespace shoal::admin

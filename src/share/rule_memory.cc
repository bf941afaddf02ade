#include "share/rule_memory.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hash.h"
#include "base/words.h"

namespace shoal::share {
namespace {

template <typename Number>
bool read_memory_number(std::string_view digits, Number& out) {
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), out);
  return error == std::errc{} && end == digits.end();
}

/// Inserts into a sorted list, and returns true if the list changed. A full list keeps the smallest ids, so that all
/// sidecars end up with the same list.
bool add_version(InlineVector<VersionId, RuleMemory::kSeenMax>& list, VersionId version) {
  const bool has_room = !list.full() || version < list[list.size() - 1];
  for (VersionId& listed : list) {
    if (listed == version) return false;
    if (listed > version) std::swap(listed, version);
  }
  if (!list.full()) list.push_back(version);
  return has_room;
}

bool read_memory_field(std::string_view name, std::string_view value, RuleMemory& out) {
  if (name == "rolled_back") return read_memory_number(value, out.rolled_back);
  if (name == "previous") return read_memory_number(value, out.previous);
  if (name == "deployment") return read_memory_number(value, out.deployment);
  if (name == "complete") out.is_complete = value == "1";
  if (name == "earlier") return read_memory_number(value, out.earlier);
  if (name == "seen" || name == "stood_in") {
    VersionId version = 0;
    if (!read_memory_number(value, version)) return false;
    add_version(name == "seen" ? out.seen : out.stood_in, version);
  }
  return true;
}

}  // namespace

VersionId version_id(std::string_view tag, std::string_view value) {
  return std::max(static_cast<VersionId>(hash64(as_bytes(value), hash64(as_bytes(tag)))), VersionId{1});
}

void RuleMemory::add_seen(VersionId version) { add_version(seen, version); }

bool RuleMemory::add_stand_in(VersionId version) { return add_version(stood_in, version); }

bool RuleMemory::has_stood_in(VersionId version) const {
  return std::find(stood_in.begin(), stood_in.end(), version) != stood_in.end();
}

bool RuleMemory::is_new(VersionId version) const {
  return is_complete && !seen.full() && std::find(seen.begin(), seen.end(), version) == seen.end();
}

bool RuleMemory::merge(const RuleMemory& other) {
  const RuleMemory before = *this;
  for (const VersionId version : other.seen) add_seen(version);
  is_complete = is_complete || other.is_complete;
  rolled_back |= other.rolled_back;
  previous = std::max(previous, other.previous);
  deployment = std::max(deployment, other.deployment);
  earlier = std::max(earlier, other.earlier);
  for (const VersionId version : other.stood_in) add_stand_in(version);
  return *this != before;
}

bool RuleMemory::operator==(const RuleMemory& other) const {
  return is_complete == other.is_complete && rolled_back == other.rolled_back && previous == other.previous &&
         deployment == other.deployment && earlier == other.earlier &&
         std::equal(stood_in.begin(), stood_in.end(), other.stood_in.begin(), other.stood_in.end()) &&
         std::equal(seen.begin(), seen.end(), other.seen.begin(), other.seen.end());
}

std::string to_text(const RuleMemory& memory) {
  std::string text = memory.is_complete ? "complete=1" : "complete=0";
  text.append(" rolled_back=").append(std::to_string(memory.rolled_back));
  text.append(" previous=").append(std::to_string(memory.previous));
  if (memory.deployment != 0) text.append(" deployment=").append(std::to_string(memory.deployment));
  for (const VersionId version : memory.seen) text.append(" seen=").append(std::to_string(version));
  if (memory.earlier != 0) text.append(" earlier=").append(std::to_string(memory.earlier));
  for (const VersionId version : memory.stood_in) text.append(" stood_in=").append(std::to_string(version));
  return text;
}

std::optional<RuleMemory> parse_memory(std::string_view text) {
  if (text.find("complete=") == std::string_view::npos) return std::nullopt;
  RuleMemory memory;
  for (std::string_view word = take_word(text); !word.empty(); word = take_word(text)) {
    const std::size_t equals = word.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    if (!read_memory_field(word.substr(0, equals), word.substr(equals + 1), memory)) return std::nullopt;
  }
  return memory;
}

}  // namespace shoal::share

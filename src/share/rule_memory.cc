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

bool read_memory_field(std::string_view name, std::string_view value, RuleMemory& out) {
  if (name == "rolled_back") return read_memory_number(value, out.rolled_back);
  if (name == "previous") return read_memory_number(value, out.previous);
  if (name == "deployment") return read_memory_number(value, out.deployment);
  if (name == "complete") out.is_complete = value == "1";
  if (name == "seen") {
    VersionId version = 0;
    if (!read_memory_number(value, version)) return false;
    out.add_seen(version);
  }
  return true;
}

}  // namespace

VersionId version_id(std::string_view tag, std::string_view value) {
  return std::max(static_cast<VersionId>(hash64(as_bytes(value), hash64(as_bytes(tag)))), VersionId{1});
}

void RuleMemory::add_seen(VersionId version) {
  // A full list keeps the smallest ids, so that all sidecars end up with the same list.
  for (VersionId& listed : seen) {
    if (listed == version) return;
    if (listed > version) std::swap(listed, version);
  }
  if (!seen.full()) seen.push_back(version);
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
  return *this != before;
}

bool RuleMemory::operator==(const RuleMemory& other) const {
  return is_complete == other.is_complete && rolled_back == other.rolled_back && previous == other.previous &&
         deployment == other.deployment && std::equal(seen.begin(), seen.end(), other.seen.begin(), other.seen.end());
}

std::string to_text(const RuleMemory& memory) {
  std::string text = memory.is_complete ? "complete=1" : "complete=0";
  text.append(" rolled_back=").append(std::to_string(memory.rolled_back));
  text.append(" previous=").append(std::to_string(memory.previous));
  if (memory.deployment != 0) text.append(" deployment=").append(std::to_string(memory.deployment));
  for (const VersionId version : memory.seen) text.append(" seen=").append(std::to_string(version));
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

#include "announce/haproxy_list.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/words.h"

namespace shoal::announce {
namespace {

using ListEntry = HaproxyList::Entry;
using ListState = HaproxyList::State;

// gossip notices a crash well within this time.
constexpr Duration kDismissalWaitsFor = 30s;

/// Returns true if the running sidecar `present` has taken over the HAProxy of `other`.
bool takes_over(const ListEntry& present, const ListEntry& other) {
  if (present.state != ListState::kPresent || !present.may_serve() || !other.is_absent()) return false;
  return same_place(present.address, other.address) ||
         (other.mark.run != 0 && (present.mark.site == other.mark.site || present.mark.run == other.mark.run));
}

bool take_number(std::string_view& line, std::uint32_t& out) {
  const std::string_view word = take_until(line, ' ');
  const auto [end, error] = std::from_chars(word.begin(), word.end(), out);
  return error == std::errc{} && end == word.end();
}

/// Parses "STATE AGE_MS SITE RUN ADDRESS NAME".
std::optional<ListEntry> parse_list_line(std::string_view line, Instant written_at) {
  ListEntry entry;
  const std::string_view state = take_until(line, ' ');
  std::uint32_t age_ms = 0;
  if (state.size() != 1 || !take_number(line, age_ms) || !take_number(line, entry.mark.site) ||
      !take_number(line, entry.mark.run)) {
    return std::nullopt;
  }
  const std::optional<Endpoint> address = Endpoint::parse(take_until(line, ' '));
  entry.state = static_cast<ListState>(state[0]);
  if (!address || line.empty() || !(entry.is_absent() || entry.state == ListState::kGone)) return std::nullopt;
  entry.name = line;
  entry.address = *address;
  entry.since = written_at - std::chrono::milliseconds(age_ms);
  return entry;
}

std::string list_line(const ListEntry& entry, Instant now) {
  std::string line(1, static_cast<char>(entry.state));
  for (const std::int64_t number :
       {std::int64_t{to_ms(now - entry.since)}, std::int64_t{entry.mark.site}, std::int64_t{entry.mark.run}}) {
    line.append(" ").append(std::to_string(number));
  }
  return line.append(" ").append(to_text(entry.address).view()).append(" ").append(entry.name).append("\n");
}

}  // namespace

ListEntry* HaproxyList::find(std::string_view name) {
  for (Entry& entry : entries_) {
    if (entry.name == name) return &entry;
  }
  return nullptr;
}

ListEntry* HaproxyList::add(std::string_view name) {
  if (name.find('\n') != std::string_view::npos) return nullptr;
  if (entries_.size() < kEntriesMax) return &entries_.emplace_back();
  const auto worth = [](const Entry& entry) { return std::pair(entry.may_serve(), entry.since); };
  Entry* least = nullptr;
  for (Entry& entry : entries_) {
    if (entry.state != State::kPresent && (least == nullptr || worth(entry) < worth(*least))) least = &entry;
  }
  return least;
}

void HaproxyList::on_sidecar(Instant now, std::string_view name, const Endpoint& address, MemberStatus status,
                             const HaproxyMark& mark) {
  expire(now);
  Entry* entry = find(name);
  if (status == MemberStatus::kAlive) {
    if (entry == nullptr) entry = add(name);
    if (entry == nullptr) return;
    if (entry->name != name || entry->state != State::kPresent || entry->mark.run != mark.run) {
      *entry = {std::string(name), address, mark, State::kPresent, now};
    }
    entry->address = address;
    entry->mark = mark;
  } else if (entry != nullptr && (entry->state == State::kPresent || entry->is_absent())) {
    if (mark.run != 0 && mark.run == entry->mark.run) entry->mark.fate = mark.fate;
    const State state = state_after(now, *entry, status);
    if (entry->state == State::kPresent || state == State::kGone) entry->since = now;
    entry->state = state;
  }
  retire_replaced(now);
}

/// Returns the state of an entry whose sidecar gossip no longer counts as alive.
ListState HaproxyList::state_after(Instant now, const Entry& entry, MemberStatus status) const {
  if (entry.mark.fate == HaproxyMark::Fate::kNone) return State::kGone;
  if (entry.mark.fate == HaproxyMark::Fate::kOutlives) return State::kStopped;
  if (now < entry.dismissed_until) return State::kGone;
  const bool has_left = status == MemberStatus::kLeaving || status == MemberStatus::kLeft;
  // Only a force-leave makes a failed member leave.
  if (entry.state == State::kFailed && has_left && trusts_gossip_) return State::kPresumedGone;
  if (entry.state != State::kPresent) return entry.state;
  if (!has_left) return State::kFailed;
  // A sidecar that is not shoal does not say what becomes of its HAProxy, and it usually stops together with it. If a
  // shoal has left without saying so, we have missed its last update, and the other members' lists will tell.
  return entry.mark.run == 0 ? State::kPresumedGone : State::kStopped;
}

bool HaproxyList::dismiss(Instant now, std::string_view name) {
  expire(now);
  Entry* const entry = find(name);
  if (entry == nullptr) return false;
  if (entry->state == State::kPresent) {
    entry->dismissed_until = now + kDismissalWaitsFor;
  } else {
    entry->state = State::kGone;
    entry->since = now;
  }
  return true;
}

std::string HaproxyList::text(Instant now, std::size_t bytes_max) const {
  std::vector<Entry> told;
  for (Entry entry : entries_) {
    if (entry.state == State::kPresent && now < entry.dismissed_until) {
      entry.state = State::kGone;
      entry.since = entry.dismissed_until - kDismissalWaitsFor;
    }
    if (!entry.is_absent() && entry.state != State::kGone) continue;
    const auto follows = [&entry](const Entry& other) {
      return std::pair(other.is_absent(), other.since) < std::pair(entry.is_absent(), entry.since);
    };
    told.insert(std::find_if(told.begin(), told.end(), follows), entry);
  }
  std::string out;
  for (const Entry& entry : told) {
    const std::string line = list_line(entry, now);
    if (out.size() + line.size() <= bytes_max) out += line;
  }
  return out;
}

void HaproxyList::merge(Instant now, std::string_view text, Instant written_at) {
  expire(now);
  while (!text.empty()) {
    const std::optional<Entry> told = parse_list_line(take_until(text, '\n'), written_at);
    if (told && now - told->since < kListedFor) merge_entry(now, *told);
  }
  retire_replaced(now);
}

void HaproxyList::merge_entry(Instant now, const Entry& told) {
  Entry* own = find(told.name);
  if (own == nullptr) {
    own = add(told.name);
    if (own != nullptr) *own = told;
  } else if (own->state == State::kPresent) {
    const bool is_dismissed = told.state == State::kGone && told.mark.run == own->mark.run && told.since > own->since;
    if (is_dismissed) own->dismissed_until = std::min(told.since, now) + kDismissalWaitsFor;
  } else if (own->mark.run != told.mark.run) {
    if (told.since > own->since) *own = told;
  } else if (own->state != State::kGone && told.state != State::kFailed) {
    own->state = told.state;
    if (told.state == State::kGone) own->since = told.since;
  }
}

void HaproxyList::retire_replaced(Instant now) {
  for (Entry& entry : entries_) {
    const auto replaces_it = [&entry](const Entry& present) { return takes_over(present, entry); };
    if (!entry.is_absent() || std::none_of(entries_.begin(), entries_.end(), replaces_it)) continue;
    entry.state = State::kGone;
    entry.since = now;
  }
}

void HaproxyList::expire(Instant now) {
  std::erase_if(entries_, [now](const Entry& entry) {
    return entry.state != State::kPresent && now - entry.since >= kListedFor;
  });
}

const std::vector<ListEntry>& HaproxyList::entries(Instant now) {
  expire(now);
  return entries_;
}

bool HaproxyList::has_absent(Instant now) {
  expire(now);
  return std::any_of(entries_.begin(), entries_.end(), [](const Entry& entry) { return entry.is_absent(); });
}

}  // namespace shoal::announce

#include "announce/lifelines.h"

#include <algorithm>

#include "base/backoff.h"

namespace shoal::announce {
namespace {

// A connection that stayed open this long resets the retry backoff. With a much shorter time, a sidecar that keeps
// accepting and then closing connections would be retried at the highest rate.
constexpr Duration kSteadyAfter = 1min;

}  // namespace

Lifelines::Line* Lifelines::find(std::uint64_t number) {
  for (Line& line : lines_) {
    if (number != 0 && line.number == number) return &line;
  }
  return nullptr;
}

void Lifelines::offer(Instant now, std::string_view sidecar, const Endpoint& at) {
  Line* line = std::find_if(lines_.begin(), lines_.end(), [&](const Line& one) { return one.sidecar == sidecar; });
  if (line != lines_.end() && same_place(line->at, at)) return;
  // Reuse the entry of a sidecar that restarted at the same address under a new name. A sidecar keeps only one
  // connection per task, so two entries would keep displacing each other's connection.
  if (line == lines_.end())
    line = std::find_if(lines_.begin(), lines_.end(), [&](const Line& one) { return same_place(one.at, at); });
  if (line == lines_.end()) {
    if (lines_.full()) return;  // Without a connection, the sidecar learns of this task's death by gossip.
    line = &lines_.emplace_back();
  }
  line->sidecar.assign_cut(sidecar);
  line->failures = 0;
  line->at = at;
  if (line->number == 0) line->next_try = now + rng_.jittered(kFirstWait);
}

void Lifelines::withdraw(std::string_view sidecar) {
  for (std::size_t i = 0; i < lines_.size(); ++i) {
    if (lines_[i].sidecar != sidecar) continue;
    lines_.erase(i);
    return;
  }
}

void Lifelines::on_open(Instant now, std::uint64_t number) {
  if (Line* const line = find(number)) line->held_since = now;
}

void Lifelines::on_end(Instant now, std::uint64_t number) {
  Line* const line = find(number);
  if (line == nullptr) return;
  if (line->held_since != kNever && now - line->held_since >= kSteadyAfter) line->failures = 0;
  line->number = 0;
  line->held_since = kNever;
  line->next_try = now + rng_.jittered(wait_after(line->failures++, kRetryMin, kRetryMost));
}

void Lifelines::on_deadline(Instant now, Outbox& out) {
  for (Line& line : lines_) {
    if (now < line.next_try) continue;
    line.next_try = kNever;
    line.number = ++last_number_;
    out.push_back({line.number, line.at, line.sidecar.view()});
  }
}

Instant Lifelines::next_deadline() const {
  Instant next = kNever;
  for (const Line& line : lines_) next = earlier(next, line.next_try);
  return next;
}

std::size_t Lifelines::held() const {
  return static_cast<std::size_t>(
      std::count_if(lines_.begin(), lines_.end(), [](const Line& line) { return line.held_since != kNever; }));
}

bool Lifelines::is_wanted(std::uint64_t number) const {
  return std::any_of(lines_.begin(), lines_.end(), [&](const Line& line) { return line.number == number; });
}

}  // namespace shoal::announce

#include "sidecar/tasks/connects.h"

#include <algorithm>
#include "sidecar/tasks/endpoints.h"

namespace shoal::sidecar {

void ProbeHistory::add(Instant now, ConnectResult latest) {
  const bool is_silent = latest == ConnectResult::kTimedOut || latest == ConnectResult::kUnreachable;
  *this = {0, true, latest, now, is_silent ? earlier(silent_since, now) : kNever, is_silent ? silences + 1 : 0};
}

Connects::Connects(std::size_t places_max)
    : waiting_(places_max * 2),
      by_place_(places_max * 2),
      queues_{Ring<std::uint32_t>(places_max), Ring<std::uint32_t>(places_max)} {}

std::uint64_t Connects::ask(Connect::Before before, Asker asker, const Endpoint& place) {
  const std::uint64_t hash = endpoint_hash(place);
  std::uint32_t at = by_place_.find(hash, [&](std::uint32_t i) {
    return waiting_[i].connect.before == before && same_place(waiting_[i].connect.place, place);
  });
  if (at == NameIndex::kNone) {
    auto& queue = queues_[static_cast<std::size_t>(before)];
    if (queue.full()) return 0;
    at = waiting_.put(Question{{++last_id_, place, before}, {}});
    by_place_.set(at, hash);
    queue.push(at);
  }
  Question& question = waiting_[at];
  if (std::find(question.askers.begin(), question.askers.end(), asker) == question.askers.end()) {
    if (question.askers.full()) return 0;
    question.askers.push_back(asker);
  }
  return question.connect.id;
}

std::optional<Connects::Question> Connects::next() {
  for (const auto before : {Connect::Before::kComing, Connect::Before::kLeaving}) {
    auto& queue = queues_[static_cast<std::size_t>(before)];
    if (queue.empty()) continue;
    const auto open = std::count_if(open_.begin(), open_.end(),
                                    [before](const Open& one) { return one.question.connect.before == before; });
    if (static_cast<std::size_t>(open) >= kOpenMax / 2) continue;
    const std::uint32_t at = queue.pop();
    by_place_.set(at, 0);
    waiting_.take_away(at);
    return waiting_[at];
  }
  return std::nullopt;
}

void Connects::begin(Instant now, const Question& question, FixedVector<Connect>& out) {
  open_.push_back(Open{question, now + Connect::kDeadline + kAnswerMargin});
  out.push_back(question.connect);
}

std::optional<Connects::Question> Connects::take(std::uint64_t id) {
  for (std::size_t i = 0; i < open_.size(); ++i) {
    if (open_[i].question.connect.id != id) continue;
    const Question question = open_[i].question;
    open_.erase(i);
    return question;
  }
  return std::nullopt;
}

std::optional<Connects::Question> Connects::take_overdue(Instant now) {
  if (now < next_deadline()) return std::nullopt;
  return take(open_[0].question.connect.id);
}

}  // namespace shoal::sidecar

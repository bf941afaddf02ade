#include "sidecar/tasks/connects.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

/// The same for a v4 address and its v4-mapped form.
FixedString<32> key_of(const Connect& connect) {
  const IpAddress plain = connect.place.addr.unmapped();
  const std::uint16_t port = connect.place.port;
  const std::array<char, 3> rest{static_cast<char>(connect.before), static_cast<char>(port >> 8),
                                 static_cast<char>(port & 0xff)};
  FixedString<32> key(as_text(plain.raw()));
  SHOAL_ASSERT(key.append({rest.data(), rest.size()}));
  return key;
}

}  // namespace

void ProbeHistory::add(Instant now, ConnectResult latest) {
  const bool is_silent = latest == ConnectResult::kTimedOut || latest == ConnectResult::kUnreachable;
  *this = {0, true, latest, now, is_silent ? earlier(silent_since, now) : kNever, is_silent ? silences + 1 : 0};
}

Connects::Connects(std::size_t places_max)
    : waiting_(places_max * 2),
      by_place_(places_max * 2),
      queues_{Ring<std::uint32_t>(places_max), Ring<std::uint32_t>(places_max)} {}

std::uint64_t Connects::ask(Connect::Before before, Asker asker, const Endpoint& place) {
  const Connect connect{last_id_ + 1, place, before};
  const auto key = key_of(connect);
  std::uint32_t at = by_place_.find(key, [this](std::uint32_t i) { return key_of(waiting_[i].connect); });
  if (at == NameIndex::kNone) {
    auto& queue = queues_[static_cast<std::size_t>(before)];
    if (queue.full()) return 0;
    at = waiting_.put(Question{connect, {}});
    by_place_.insert(key, at);
    queue.push(at);
    ++last_id_;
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
    by_place_.erase(key_of(waiting_[at].connect), [this](std::uint32_t i) { return key_of(waiting_[i].connect); });
    waiting_.take_away(at);
    return waiting_[at];
  }
  return std::nullopt;
}

void Connects::begin(Instant now, const Question& question, FixedVector<Connect>& out) {
  open_.push_back(Open{question, now + Connect::kDeadline + kAnswerMargin});
  out.push_back(question.connect);
}

Connects::Question Connects::take_at(std::size_t index) {
  const Question question = open_[index].question;
  open_.erase(index);
  return question;
}

std::optional<Connects::Question> Connects::take(std::uint64_t id) {
  for (std::size_t i = 0; i < open_.size(); ++i) {
    if (open_[i].question.connect.id == id) return take_at(i);
  }
  return std::nullopt;
}

std::optional<Connects::Question> Connects::take_overdue(Instant now) {
  if (now < next_deadline()) return std::nullopt;
  return take_at(0);
}

}  // namespace shoal::sidecar

#include "proxy/password_queue.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"
#include "config/auth.h"

namespace shoal::proxy {
namespace {

// Hashing wrong passwords may use a quarter of a processor. The credit allows a first second without any pause.
constexpr int kGuessingParts = 4;
constexpr Duration kGuessingCredit = 3s;
// A hash that takes longer than this was held up by something else, such as a suspended machine.
constexpr Duration kChargedMax = 500ms;
// An account's time counts half after this much more hashing, and is forgotten when almost nothing is left.
constexpr Duration kAccountHalfLife = 250ms;
constexpr Duration kAccountLeast = 100us;
constexpr std::size_t kRememberedLoginsMax = 2 * config::kAuthUsersMax;
constexpr std::size_t kBcryptPasswordSize = 72;

bool is_same_question(const PasswordQuestion& a, const PasswordQuestion& b) {
  return a.hash == b.hash && a.login == b.login && a.password == b.password;
}

template <typename Key>
auto ordered_by(const Key& key) {
  return [&key](const auto& a, const auto& b) { return key(a) < key(b); };
}

}  // namespace

void PasswordQueue::ask(Instant now, std::uint32_t asker, PasswordQuestion question) {
  if (remembered_.contains(question.login + question.hash)) return answer_(asker, question, PasswordAnswer::kRight);
  Accounts accounts = {question.list, question.list + " from " + question.client,
                       question.list + " as " + question.user};
  waiting_.push_back({asker, now, std::move(question), std::move(accounts)});
  if (waiting_.size() > kWaitingMax) make_room();
}

void PasswordQueue::withdraw(std::uint32_t asker) {
  std::erase_if(waiting_, [asker](const Waiting& one) { return one.asker == asker; });
}

/// Turns one question away. It is the newest one of the busiest client and user in the list with the most questions.
void PasswordQueue::make_room() {
  std::map<std::string_view, int> counts;
  for (const Waiting& one : waiting_) {
    for (const std::string& account : one.accounts) ++counts[account];
  }
  const auto crowd = [&counts](const Waiting& one) {
    return std::array{counts[one.accounts[0]], counts[one.accounts[1]] + counts[one.accounts[2]]};
  };
  const Waiting& last = *std::max_element(waiting_.rbegin(), waiting_.rend(), ordered_by(crowd));
  const auto is_same = [&last](const Waiting& one) { return is_same_question(one.question, last.question); };
  const bool has_twin = std::count_if(waiting_.begin(), waiting_.end(), is_same) > 1;
  answer_all([asker = last.asker](const Waiting& one) { return one.asker == asker; },
             has_twin ? PasswordAnswer::kAgain : PasswordAnswer::kBusy);
}

void PasswordQueue::answer_all(const std::function<bool(const Waiting&)>& is_meant, PasswordAnswer answer) {
  for (const Waiting& one : waiting_) {
    if (is_meant(one)) answer_(one.asker, one.question, answer);
  }
  std::erase_if(waiting_, is_meant);
}

const PasswordQuestion* PasswordQueue::start_next(Instant now) {
  answer_all([now](const Waiting& one) { return now - one.since >= kWaitMax; }, PasswordAnswer::kBusy);
  if (running_ || waiting_.empty() || now < rested_at_ - kGuessingCredit) return nullptr;
  const auto spent_by = [this](const std::string& account) {
    const auto found = spent_.find(account);
    return found == spent_.end() ? Duration{} : found->second;
  };
  const auto usage = [&spent_by](const Waiting& one) {
    return std::array{spent_by(one.accounts[0]), spent_by(one.accounts[1]) + spent_by(one.accounts[2])};
  };
  Waiting& next = running_.emplace(*std::min_element(waiting_.begin(), waiting_.end(), ordered_by(usage)));
  next.since = now;
  return &next.question;
}

void PasswordQueue::finish(Instant now, PasswordAnswer result) {
  if (!running_) SHOAL_UNREACHABLE();
  const Waiting done = std::move(*running_);
  running_.reset();
  const PasswordQuestion& question = done.question;
  const Duration took = std::min(now - done.since, kChargedMax);
  charge(done.accounts, took);

  const bool is_remembered = result == PasswordAnswer::kRight && !question.login.empty();
  if (is_remembered) {
    if (remembered_.size() == kRememberedLoginsMax) remembered_.clear();
    remembered_.insert(question.login + question.hash);
  }
  // A remembered password is hashed only once, so it earns no pause. But bcrypt ignores the end of a long password,
  // which therefore has endless right spellings.
  if (!is_remembered || question.password.size() >= kBcryptPasswordSize) {
    rested_at_ = std::max(rested_at_, now - took) + took * kGuessingParts;
  }
  answer_all([&question](const Waiting& one) { return is_same_question(one.question, question); }, result);
}

void PasswordQueue::charge(const Accounts& accounts, Duration took) {
  const double kept = std::exp2(-std::chrono::duration<double>(took) / kAccountHalfLife);
  for (auto& [account, spent] : spent_) spent = scaled(spent, kept);
  std::erase_if(spent_, [](const auto& one) { return one.second < kAccountLeast; });
  for (const std::string& account : accounts) spent_[account] += took;
}

Instant PasswordQueue::next_deadline() const {
  if (waiting_.empty()) return kNever;
  return earlier(waiting_.front().since + kWaitMax, running_ ? kNever : rested_at_ - kGuessingCredit);
}

}  // namespace shoal::proxy

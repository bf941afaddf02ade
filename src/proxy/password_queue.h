// PasswordQueue decides whose password is hashed next, so that somebody who guesses delays nobody else for long.
//
// One password is hashed at a time. The queue measures how long each takes. The next turn goes to the list that has
// lately had the least of that time, and within the list to the client and the user that together have had the least.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "proxy/password_check.h"

namespace shoal::proxy {

enum class PasswordAnswer : std::uint8_t {
  kRight,
  kWrong,
  kBusy,     // The question has found no room, or has waited too long.
  kAgain,    // The question has found no room, but the same one is waiting. Its answer will be known soon.
  kUnknown,  // The process that hashes has failed.
};

class PasswordQueue {
 public:
  static constexpr std::size_t kWaitingMax = 64;
  static constexpr Duration kWaitMax = 5s;

  /// `answer` is called once for each question that is not withdrawn. It must not call this object.
  using Answer = std::function<void(std::uint32_t asker, const PasswordQuestion& question, PasswordAnswer answer)>;
  explicit PasswordQueue(Answer answer) : answer_(std::move(answer)) {}

  void ask(Instant now, std::uint32_t asker, PasswordQuestion question);
  void withdraw(std::uint32_t asker);
  /// Refuses the questions that have waited too long. Returns the question to hash now, if there is one.
  [[nodiscard]] const PasswordQuestion* start_next(Instant now);
  /// Reports the result for the question that start_next() has returned.
  void finish(Instant now, PasswordAnswer result);
  /// Returns the time at which start_next() should be called even if nothing happens.
  [[nodiscard]] Instant next_deadline() const;

 private:
  /// A question's time is charged to three accounts: its list, and its client and its user in that list.
  using Accounts = std::array<std::string, 3>;
  struct Waiting {
    std::uint32_t asker = 0;
    Instant since;
    PasswordQuestion question;
    Accounts accounts;
  };

  void make_room();
  void answer_all(const std::function<bool(const Waiting&)>& is_meant, PasswordAnswer answer);
  void charge(const Accounts& accounts, Duration took);

  Answer answer_;
  // These questions are unanswered, oldest first. They include the one whose password is being hashed.
  std::vector<Waiting> waiting_;
  std::optional<Waiting> running_;         // This copy of that question has the start of the hashing as `since`.
  std::map<std::string, Duration> spent_;  // Maps each account to the time that its recent hashes have taken.
  // Each wrong password moves this time ahead. Hashing pauses while it is more than a few seconds in the future.
  Instant rested_at_{};
  // These logins and hashes were right. HAProxy remembers them too, but forgets them at each reload.
  std::set<std::string> remembered_;
};

}  // namespace shoal::proxy

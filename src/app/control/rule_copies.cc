#include "app/control/rule_copies.h"

#include <algorithm>
#include <array>

#include "announce/rule_codec.h"
#include "app/control/member_sample.h"
#include "app/control/rule_exchanges.h"
#include "share/rule_page.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. Their sum stays below RuleCopies::kWaitMost.
constexpr std::array<Duration, 3> kOfferWaits = {100ms, 200ms, 300ms};
/// A command does not wait for the last task if this many have the rule, because that task may hang.
constexpr std::size_t kHoldersEnough = 2;

}  // namespace

RuleCopies::RuleCopies(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client, const share::RuleBook& book)
    : loop_(loop), gossip_(gossip), client_(client), book_(book), timer_(loop, [this] { offer_next(); }) {}

std::size_t RuleCopies::index_of(std::string_view backend) const {
  std::size_t at = 0;
  while (at < entries_.size() && entries_[at].backend != backend) ++at;
  return at;
}

void RuleCopies::on_rule(std::string_view backend, bool is_new) {
  std::erase_if(entries_, [this](const Entry& entry) { return book_.find(entry.backend) == nullptr; });
  const std::size_t at = index_of(backend);
  // A change of the memory belongs to the command only while the command still waits.
  if (!is_new && (at == entries_.size() || !is_pending(entries_[at]))) return;
  if (at == entries_.size()) entries_.emplace_back();
  entries_[at] = {std::string(backend), book_.changes(), is_new ? loop_.now() + kWaitMost : entries_[at].until};
  timer_.at(loop_.now());
}

void RuleCopies::on_write_begun() {
  begun_change_ = book_.changes();
  write_overdue_at_ = loop_.now() + kWaitMost;
}

void RuleCopies::on_write_ended(std::string_view error) {
  ended_change_ = begun_change_;
  if (error.empty()) saved_change_ = begun_change_;
  write_overdue_at_ = kNever;
  write_error_ = error;
}

bool RuleCopies::is_pending(const Entry& entry) const {
  if (loop_.now() >= entry.until || saved_change_ >= entry.change) return false;
  if (has_file_ && ended_change_ < entry.change && loop_.now() < write_overdue_at_) return true;
  return !entry.is_offered || (entry.unanswered > 0 && entry.holders < kHoldersEnough);
}

void RuleCopies::amend(admin::BackendShares& shares) const {
  const std::size_t at = index_of(shares.backend);
  if (at == entries_.size()) return;
  const Entry& entry = entries_[at];
  if (is_pending(entry)) {
    if (shares.waits_for.empty()) shares.waits_for = "it has not saved the rule yet";
  } else if (has_file_ && saved_change_ < entry.change) {
    shares.warnings.push_back(std::string(gossip_.name()) + " has not saved the rule (" +
                              (write_error_.empty() ? "its disk is slow" : write_error_) +
                              "), so the previous rule may return if it restarts; check its haproxy.state_file");
  }
}

/// Tasks get the rule even if there is a state file, because the file may be lost with the sidecar's container.
void RuleCopies::offer_next() {
  for (Entry& entry : entries_) {
    if (queries_ > 0) return;
    if (entry.is_offered) continue;
    entry.is_offered = true;
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
    const Bytes payload = announce::encode(share::page_for(book_, entry.backend), memory);
    const auto done = [this, backend = entry.backend, change = entry.change](std::optional<Bytes> answer) {
      on_answer(backend, change, answer.has_value());
    };
    for (const serf::Member* const task : sample_members(gossip_, MemberRole::kTask, kTasksMost, runs_shoal)) {
      if (client_.start({task->name.view(), task->endpoint(), announce::kRulesQuery, payload, kOfferWaits}, done)) {
        ++queries_;
      }
    }
    entry.unanswered = queries_;
  }
}

void RuleCopies::on_answer(const std::string& backend, std::uint64_t change, bool has_rule) {
  if (--queries_ == 0) timer_.at(loop_.now());
  const std::size_t at = index_of(backend);
  if (at == entries_.size() || entries_[at].change != change) return;
  --entries_[at].unanswered;
  if (has_rule) ++entries_[at].holders;
}

}  // namespace shoal::app

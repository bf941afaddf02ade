#include "proxy/loader/lines_choice.h"

#include <utility>

namespace shoal::proxy {
namespace {

using Remedy = LinesChoice::Remedy;

std::string place_of_backend(std::string_view backend) { return std::string(kOneBackend).append(backend); }

Lines shared_lines_of(Lines lines) {
  std::erase_if(lines, [](const auto& placed) { return placed.first.starts_with(kOneBackend); });
  return lines;
}

/// Candidate is one set of lines, to which a remedy is added for each fault until the set passes.
class Candidate {
 public:
  /// REQUIRES: facts.record.good is set, unless `lines` are the wanted ones.
  Candidate(const LinesFacts& facts, const Lines& lines)
      : facts_(facts), lines_(lines), choice_{.for_template = lines} {}

  /// Returns the verdict that no remedy overcomes, a verdict without a fault, or nullopt as `judge` does.
  std::optional<Verdict> settle(const Judge& judge) {
    for (;;) {
      close_new_backends();
      std::optional<Verdict> verdict = choice_.for_template.empty() ? Verdict() : judge(choice_.for_template);
      if (!verdict) return verdict;
      if (verdict->fault.empty()) {
        const std::optional<FailedLines>& failed = facts_.record.failed;
        return failed && failed->mark == lines_mark(lines_) ? Verdict{failed->reason} : verdict;
      }
      if (facts_.record.good && !verdict->part.empty() && remedy(*verdict, *facts_.record.good)) continue;
      // The first complaint about a part concerns the user's lines, and a later one may concern our remedy.
      if (const auto known = choice_.troubles.find(verdict->part); known != choice_.troubles.end()) {
        verdict->fault = known->second.reason;
      }
      return verdict;
    }
  }

  LinesChoice take_choice() && {
    choice_.lines = std::move(lines_);
    return std::move(choice_);
  }

 private:
  void close_new_backends() {
    const Backends with_lines = backends_with_lines(lines_);
    const Backends named = backends_named_in(lines_);
    for (const std::string& backend : backends_with_lines(facts_.wanted)) {
      const bool is_needed = facts_.routed.contains(backend) || named.contains(backend);
      if (!is_needed || with_lines.contains(backend) || facts_.record.served.contains(backend)) continue;
      choice_.for_template.try_emplace(place_of_backend(backend));
      static_cast<void>(close_backend(choice_.for_template, backend));
      choice_.troubles[backend] = {Remedy::kClosedAsNew, "its own lines have never been in effect"};
    }
  }

  bool remedy(const Verdict& verdict, const Lines& good) {
    const std::string& part = verdict.part;
    if (choice_.has_closed(part)) return false;
    const bool is_address = part.starts_with(kAddressPart);
    const bool shares_good_lines = shared_lines_of(lines_) == shared_lines_of(good);
    if (is_address && !shares_good_lines) return false;
    if (!is_address && own_lines_of(lines_, part) != own_lines_of(good, part)) {
      if (shares_good_lines) take_back(verdict, good);
      return shares_good_lines;
    }
    // These lines have served before, so the cause lies in their surroundings.
    choice_.may_pass = true;
    const auto note = [&](Remedy remedy) {
      return choice_.troubles.emplace(part, LinesChoice::Trouble{remedy, verdict.fault}).second;
    };
    if (facts_.closable && !facts_.closable->contains(part)) {
      if (is_address || !note(Remedy::kKeepsAddresses)) return false;
      keep_addresses(choice_.for_template, part, facts_.addresses);
      return true;
    }
    if (!is_address) return close_backend(choice_.for_template, part) && note(Remedy::kClosed);
    if (verdict.parked) choice_.for_template = *verdict.parked;
    return verdict.parked && note(Remedy::kParked);
  }

  void take_back(const Verdict& verdict, const Lines& good) {
    const std::string place = place_of_backend(verdict.part);
    for (Lines* const lines : {&lines_, &choice_.for_template}) {
      lines->erase(place);
      if (const auto own = good.find(place); own != good.end()) lines->insert(*own);
    }
    if (choice_.fault.empty()) choice_.fault = verdict.fault;
  }

  const LinesFacts& facts_;
  Lines lines_;
  LinesChoice choice_;
};

}  // namespace

bool LinesChoice::has_closed(std::string_view part) const {
  const auto found = troubles.find(part);
  return found != troubles.end() && found->second.remedy != Remedy::kKeepsAddresses;
}

std::optional<LinesChoice> choose_lines(const LinesFacts& facts, const Judge& judge) {
  Candidate wanted(facts, facts.wanted);
  const std::optional<Verdict> of_wanted = wanted.settle(judge);
  if (!of_wanted) return std::nullopt;
  if (of_wanted->fault.empty()) return std::move(wanted).take_choice();
  const std::optional<Lines>& good = facts.record.good;
  if (!good) return LinesChoice{.fault = of_wanted->fault, .may_pass = of_wanted->may_pass};
  if (*good == facts.wanted) return LinesChoice{.good_fault = of_wanted->fault, .may_pass = true};

  Candidate last(facts, *good);
  const std::optional<Verdict> of_good = last.settle(judge);
  if (!of_good) return std::nullopt;
  LinesChoice choice = of_good->fault.empty() ? std::move(last).take_choice() : LinesChoice{.may_pass = true};
  choice.fault = of_wanted->fault;
  choice.good_fault = of_good->fault;
  choice.may_pass = choice.may_pass || of_wanted->may_pass;
  return choice;
}

}  // namespace shoal::proxy

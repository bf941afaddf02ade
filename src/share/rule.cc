#include "share/rule.h"

#include <algorithm>

#include "base/safe_text.h"
#include "base/words.h"

namespace shoal::share {
namespace {

constexpr std::size_t kQuotedMax = 80;

std::string quoted(std::string_view text) {
  return "\"" + plain_text(text.substr(0, kQuotedMax)) + (text.size() > kQuotedMax ? "...\"" : "\"");
}

bool is_digits(std::string_view text) { return text.find_first_not_of("0123456789") == std::string_view::npos; }

/// Strips a trailing percent sign, and any of the kinds of space that locales put before it.
std::string_view without_percent_sign(std::string_view text) {
  for (const std::string_view sign : {" %", "\u00a0%", "\u202f%", "\u2009%", "%"}) {
    if (text.ends_with(sign)) return text.substr(0, text.size() - sign.size());
  }
  return text;
}

/// Sums the shares, excluding a 100% share, which stands for whatever the other shares leave.
std::uint32_t sum_of_parts(const Rule& rule) {
  std::uint32_t sum = 0;
  for (const Share& share : rule.shares) sum += share.amount == kWhole ? 0 : share.amount;
  return sum;
}

std::size_t count_wholes(const Rule& rule) {
  return static_cast<std::size_t>(
      std::count_if(rule.shares.begin(), rule.shares.end(), [](const Share& share) { return share.amount == kWhole; }));
}

std::string too_many_shares() {
  return "a rule has at most " + std::to_string(kSharesMax) + " shares; clear it, and set those that are still needed";
}

std::string check_limits(const Rule& rule) {
  const std::string text = to_text(rule);
  if (sum_of_parts(rule) > kWhole || count_wholes(rule) > 1) {
    return "the shares add up to more than 100% (" + text + "); lower one of them";
  }
  if (text.size() > kRuleTextMax) {
    return "a rule has at most " + std::to_string(kRuleTextMax) + " bytes; use shorter tags, or remove a share";
  }
  return {};
}

}  // namespace

bool is_pending(std::string_view name, std::string_view pending) {
  while (!pending.empty()) {
    const std::string_view first = pending.substr(0, pending.find(','));
    if (first == name) return true;
    pending.remove_prefix(std::min(pending.size(), first.size() + 1));
  }
  return false;
}

bool Rule::operator==(const Rule& other) const {
  return moves_clients == other.moves_clients &&
         std::equal(shares.begin(), shares.end(), other.shares.begin(), other.shares.end());
}

const Share* Rule::find(const Share& like) const {
  const Share* const found =
      std::find_if(shares.begin(), shares.end(), [&like](const Share& share) { return share.has_tag_of(like); });
  return found == shares.end() ? nullptr : found;
}

const Share* Rule::whole() const {
  const Share* const found =
      std::find_if(shares.begin(), shares.end(), [](const Share& share) { return share.amount == kWhole; });
  return found == shares.end() ? nullptr : found;
}

Side Rule::position_of(const Share& like) const {
  const Share* const found = find(like);
  return found == nullptr ? kOthers : static_cast<Side>(found - shares.begin());
}

bool Rule::has_whole_of(const Rule& other) const {
  const Share* const own = whole();
  const Share* const theirs = other.whole();
  return own != nullptr && theirs != nullptr ? *own == *theirs : own == theirs;
}

std::string_view Rule::version_tag() const {
  const Share* const found = whole();
  return (found != nullptr ? *found : shares[shares.size() - 1]).tag.view();
}

std::uint16_t Rule::wanted(Side side) const {
  const auto rest = static_cast<std::uint16_t>(kWhole - std::min<std::uint32_t>(kWhole, sum_of_parts(*this)));
  if (side == kOthers) return count_wholes(*this) == 0 ? rest : 0;
  if (side >= shares.size()) return 0;
  return shares[side].amount == kWhole ? rest : shares[side].amount;
}

std::string parse_amount(std::string_view text, std::uint16_t& out) {
  const std::string_view number = without_percent_sign(text);
  const std::size_t point = std::min(number.find_first_of(".,"), number.size());
  const std::string_view whole = number.substr(0, point);
  const std::string_view fraction = number.substr(std::min(point + 1, number.size()));
  const bool is_number = is_digits(whole) && is_digits(fraction) && whole.size() + fraction.size() > 0;
  std::uint32_t amount = kWhole + 1;
  if (is_number && whole.size() <= 3 && fraction.size() <= 2) {
    amount = 0;
    const std::string digits = std::string(whole).append(fraction).append(2 - fraction.size(), '0');
    for (const char digit : digits) amount = amount * 10 + static_cast<std::uint32_t>(digit - '0');
  }
  if (amount > kWhole) return quoted(text) + " is not a share; write 0% to 100%, with at most two decimals";
  out = static_cast<std::uint16_t>(amount);
  return {};
}

std::string parse_tag(std::string_view text, Share& out) {
  const std::size_t equals = text.find('=');
  if (equals == 0 || equals == std::string_view::npos || equals + 1 == text.size()) {
    return quoted(text) + " is not a tag; write NAME=VALUE, as in version=v2";
  }
  if (text.find_first_of(kWhiteSpace) != std::string_view::npos || plain_text(text) != text) {
    return quoted(text) + " has a space or a control character; use a tag without";
  }
  // Reject wildcards, which users may try because --tag accepts them. Taken literally, "version=v2* 0%" would match no
  // task, so the tasks that the user meant to exclude would get requests.
  if (text.find('*') != std::string_view::npos) return quoted(text) + " is a pattern; a share needs the exact value";
  if (!out.tag.assign(text.substr(0, equals)) || !out.value.assign(text.substr(equals + 1))) {
    return quoted(text) + " is too long; in a rule a tag's name has at most 63 bytes, and its value 127";
  }
  return {};
}

std::string parse_rule(std::string_view text, Rule& out) {
  out = {};
  for (std::string_view word = take_word(text); !word.empty(); word = take_word(text)) {
    if (word == kMoveClients) {
      out.moves_clients = true;
      continue;
    }
    Share share;
    if (std::string wrong = parse_tag(word, share); !wrong.empty()) return wrong;
    const std::string_view amount = take_word(text);
    if (amount.empty()) return quoted(word) + " has no share; write it after the tag, as in version=v2 5%";
    if (std::string wrong = parse_amount(amount, share.amount); !wrong.empty()) return wrong;
    if (std::string_view rest = text; !amount.ends_with('%') && take_word(rest) == "%") text = rest;
    if (out.find(share) != nullptr) return quoted(word) + " is named twice";
    if (out.shares.full()) return too_many_shares();
    out.shares.push_back(share);
  }
  if (out.empty() && out.moves_clients) return "move-clients needs a share before it, as in version=v2 0%";
  return check_limits(out);
}

std::string change_rule(Rule& rule, const Rule& change) {
  const bool has_new_whole = count_wholes(change) > 0;
  for (std::size_t i = rule.shares.size(); i-- > 0;) {
    const Share& old = rule.shares[i];
    if (change.find(old) != nullptr || (has_new_whole && old.amount == kWhole)) rule.shares.erase(i);
  }
  const std::uint32_t kept = sum_of_parts(rule);
  for (const Share& share : change.shares) {
    if (rule.shares.full()) return too_many_shares();
    rule.shares.push_back(share);
  }
  rule.moves_clients = change.moves_clients;
  // A 100% share gets only what the other shares leave, so next to a 5% share it would get 95%. A user who has just
  // requested 100% would not expect that, so report an error.
  if (has_new_whole && kept + sum_of_parts(change) > 0) {
    return "the shares add up to more than 100% (" + to_text(rule) + "); set the others to 0%";
  }
  return check_limits(rule);
}

std::string note_on_fraction(std::string_view amount) {
  std::uint16_t value = 0;
  if (amount.ends_with('%') || is_digits(amount) || !parse_amount(amount, value).empty()) return {};
  if (value == 0 || value > kWhole / 100) return {};
  return std::string(amount) + " means " + amount_text(value) + "; for " + amount_text(100U * value) + ", write " +
         amount_text(100U * value);
}

std::uint32_t tolerance_of(std::uint32_t wanted) { return std::clamp<std::uint32_t>(wanted / 10, 1, 50); }

std::string amount_text(std::uint32_t amount) {
  std::string text = std::to_string(amount / 100);
  if (amount % 100 != 0) text.append(".").append(std::to_string(amount % 100 / 10));
  if (amount % 10 != 0) text += std::to_string(amount % 10);
  return text + "%";
}

std::string tag_text(const Share& share) { return std::string(share.tag.view()).append("=").append(share.value); }

std::string to_text(const Rule& rule) {
  std::string text;
  for (const Share& share : rule.shares) {
    text.append(text.empty() ? "" : " ").append(tag_text(share)).append(" ").append(amount_text(share.amount));
  }
  if (rule.moves_clients && !rule.empty()) text.append(" ").append(kMoveClients);
  return text;
}

}  // namespace shoal::share

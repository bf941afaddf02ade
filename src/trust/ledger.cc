#include "trust/ledger.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/base64.h"
#include "base/saved_text.h"
#include "base/words.h"
#include "trust/unit_grants.h"

namespace shoal::trust {
namespace {

constexpr std::string_view kLedgerHeader = "# shoal tokens ";
constexpr std::string_view kLedgerFormat = "1";
// Without this line, a file that was cut off after a whole line would look complete.
constexpr std::string_view kLedgerFooter = "# end of shoal tokens";
constexpr std::size_t kProxiesRememberedMax = 16;
constexpr std::int64_t kListedAfterExpirySeconds = std::int64_t{30} * 24 * 3600;

std::string line_of(const Ledger::Entry& entry) {
  return "token " + base64url_text(as_bytes(entry.grant.encoded)) + " " + std::to_string(entry.revoked_seconds) + "\n";
}

/// A revocation is kept for ever, because running tasks outlive their token's expiry, and the clock may be wrong.
bool is_obsolete(const Grant& grant, bool is_revoked, std::int64_t unix_seconds) {
  return !is_revoked && has_expired(grant, unix_seconds - kListedAfterExpirySeconds);
}

}  // namespace

bool Ledger::put(const Grant& grant, std::int64_t revoked_seconds) {
  auto known = entries_.find(grant.id);
  if (known == entries_.end()) {
    if (entries_.size() >= (revoked_seconds == 0 ? kTokensMax : 2 * kTokensMax)) return false;
    known = entries_.emplace(grant.id, Entry{grant}).first;
  } else if (succeeds(grant, known->second.grant)) {
    known->second.grant = grant;
  } else if (revoked_seconds == 0 || known->second.revoked_seconds != 0) {
    return true;
  }
  Entry& entry = known->second;
  by_change_.erase(entry.change);
  if (entry.revoked_seconds == 0) entry.revoked_seconds = revoked_seconds;
  entry.change = ++changes_;
  by_change_.emplace(entry.change, grant.id);
  if (revoked_seconds != 0) ++revocations_;
  return true;
}

void Ledger::set_barred(std::set<TokenId> ids) {
  barred_ = std::move(ids);
  ++revocations_;
}

bool Ledger::is_revoked(TokenId id) const {
  const Entry* const entry = find(id);
  return barred_.contains(id) || (entry != nullptr && entry->revoked_seconds != 0);
}

bool Ledger::is_replaced(const Grant& grant) const {
  const Entry* const entry = find(grant.id);
  return entry != nullptr && is_of_unit(grant) && succeeds(entry->grant, grant);
}

bool Ledger::has_revoked_tokens() const {
  return !barred_.empty() ||
         std::any_of(entries_.begin(), entries_.end(), [](const auto& row) { return row.second.revoked_seconds != 0; });
}

const Ledger::Entry* Ledger::find(TokenId id) const {
  const auto known = entries_.find(id);
  return known == entries_.end() ? nullptr : &known->second;
}

Ledger::Page Ledger::page_after(std::uint64_t change) const {
  Page out{{}, change};
  for (auto next = by_change_.upper_bound(change); next != by_change_.end(); ++next) {
    const std::string line = line_of(entries_.find(next->second)->second);
    if (out.message.lines.size() + line.size() > announce::LedgerPage::kSizeMax) return out;
    out.message.lines += line;
    out.last_change = next->first;
  }
  out.message.is_last = true;
  return out;
}

bool Ledger::merge_line(std::string_view line, std::int64_t unix_seconds) {
  const std::string_view kind = take_word(line);
  if (kind.empty() || kind.starts_with('#')) return true;
  if (kind == "proxy") {
    const std::optional<Endpoint> address = Endpoint::parse(take_word(line));
    if (address) remember_proxy(*address);
    return address.has_value();
  }
  std::array<std::uint8_t, Grant::kBytesMax> memory{};
  const std::size_t size = base64url_decode(take_word(line), memory).value_or(0);
  const std::optional<Grant> grant = announce::decode_grant(Bytes(memory).first(size));
  const std::string_view time = take_word(line);
  std::uint32_t revoked_seconds = 0;
  const auto [end, error] = std::from_chars(time.begin(), time.end(), revoked_seconds);
  if (kind != "token" || !grant || grant->id == 0 || error != std::errc() || end != time.end()) return false;
  if (!is_obsolete(*grant, revoked_seconds != 0, unix_seconds)) put(*grant, revoked_seconds);
  return true;
}

std::size_t Ledger::merge(std::string_view lines, std::int64_t unix_seconds) {
  std::size_t damaged = 0;
  while (!lines.empty()) damaged += merge_line(take_until(lines, '\n'), unix_seconds) ? 0 : 1;
  return damaged;
}

void Ledger::remember_proxy(const Endpoint& address) {
  const auto is_it = [&address](const Endpoint& known) { return same_place(known, address); };
  if (std::any_of(proxies_.begin(), proxies_.end(), is_it)) return;
  if (proxies_.size() == kProxiesRememberedMax) proxies_.erase(proxies_.begin());
  proxies_.push_back(address);
  ++proxy_changes_;
}

void Ledger::forget_proxy(const Endpoint& address) {
  proxy_changes_ += std::erase_if(proxies_, [&address](const Endpoint& known) { return same_place(known, address); });
}

std::string Ledger::file_text() const {
  std::string out = std::string(kLedgerHeader).append(kLedgerFormat).append("\n");
  for (const auto& [id, entry] : entries_) out += line_of(entry);
  for (const Endpoint& address : proxies_) out.append("proxy ").append(to_text(address).view()).append("\n");
  return out.append(kLedgerFooter).append("\n");
}

Result<std::size_t> Ledger::load(std::string_view bytes, std::int64_t unix_seconds) {
  const Result<std::string_view> saved = text_from_file(bytes);
  if (!saved.ok()) return saved.error();
  const std::string_view text = saved.value();
  if (const std::size_t at = text.find(kLedgerHeader); at != std::string::npos) {
    std::string_view rest = text.substr(at + kLedgerHeader.size());
    const std::string_view format = take_word(rest);
    if (!format.empty() && format != kLedgerFormat) return Error{0, "is in a later shoal's format; update shoal"};
  }
  const bool is_cut = text.find(kLedgerFooter) == std::string::npos;
  return merge(text, unix_seconds) + (is_cut ? 1 : 0);
}

route::Permit permit_of(const Ledger& ledger, TokenId token) {
  route::Permit out{token};
  if (const Ledger::Entry* const entry = ledger.find(token)) {
    for (std::string& route : routes_in(entry->grant)) out.routes.insert(std::move(route));
    for (std::string& backend : backends_in(entry->grant)) out.backends.insert(std::move(backend));
  }
  return out;
}

}  // namespace shoal::trust

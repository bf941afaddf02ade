#include "proxy/order_book.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/json.h"
#include "base/safe_text.h"
#include "base/words.h"

namespace shoal::proxy {
namespace {

// Retries wait 1, 4, 16, 64 minutes and so on, to stay within Let's Encrypt's limit of five failures per hour.
constexpr Duration kFirstRetry = 1min;
// A failing host is still tried about twice a day, so that it gets its certificate after the cause has been fixed.
constexpr Duration kLongestRetry = 12h;
// After a successful order, the same host is not ordered again for this long, because other proxies that share a
// network file system may see the new certificate a minute late.
constexpr Duration kAfterSuccess = 10min;
// Old attempts are dropped to keep the file small. This must exceed kLongestRetry, or a failing host's back-off could
// start over.
constexpr Duration kForgetAfter = 7 * 24h;
constexpr std::int64_t kLatestMs = std::int64_t{1} << 60;
constexpr std::size_t kErrorSizeMax = 400;

void read_moment(JsonReader& json, std::int64_t& out) {
  json.number(out);
  out = std::clamp<std::int64_t>(out, 0, kLatestMs);
}

}  // namespace

OrderBook OrderBook::from_json(std::string_view text) {
  OrderBook book;
  JsonReader json(text);
  const auto read_attempt = [&](std::string_view host) {
    Attempt attempt;
    const bool is_whole = json.object([&](std::string_view key) {
      if (key == "at_ms") return read_moment(json, attempt.at_ms);
      if (key == "retry_at_ms") return read_moment(json, attempt.retry_at_ms);
      static_cast<void>(key == "count"   ? json.number(attempt.count)
                        : key == "error" ? json.text(attempt.error)
                                         : json.skip());
    });
    if (is_whole) book.attempts_[std::string(host)] = std::move(attempt);
  };
  json.object([&](std::string_view key) {
    if (key == "hosts") return json.object(read_attempt);
    return key == "recent_ms" ? json.array([&] { read_moment(json, book.recent_ms_.emplace_back()); }) : json.skip();
  });
  return book;
}

std::string OrderBook::to_json() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.key("recent_ms");
  json.begin_array();
  for (const std::int64_t at : recent_ms_) json.number(at);
  json.end_array();
  json.key("hosts");
  json.begin_object();
  for (const auto& [host, attempt] : attempts_) {
    json.key(host);
    json.begin_object();
    json.number("at_ms", attempt.at_ms);
    json.number("retry_at_ms", attempt.retry_at_ms);
    json.number("count", attempt.count);
    json.text("error", attempt.error);
    json.end_object();
  }
  json.end_object();
  json.end_object();
  return out + "\n";
}

const OrderBook::Attempt* OrderBook::last_attempt(std::string_view host, std::int64_t due_ms) const {
  const auto found = attempts_.find(host);
  return found == attempts_.end() || found->second.at_ms < due_ms ? nullptr : &found->second;
}

std::int64_t OrderBook::may_order_at_ms(std::string_view host, std::int64_t due_ms) const {
  const Attempt* const last = last_attempt(host, due_ms);
  const bool is_busy = recent_ms_.size() >= kOrdersPerHour;
  return std::max({due_ms, last == nullptr ? 0 : last->retry_at_ms,
                   is_busy ? recent_ms_[recent_ms_.size() - kOrdersPerHour] + to_ms(1h) : 0});
}

void OrderBook::on_begin(std::int64_t now_ms, const std::string& host, std::int64_t due_ms, Rng& rng) {
  const Attempt* const last = last_attempt(host, due_ms);
  const std::uint32_t before = last == nullptr ? 0 : std::min(last->count, 1000U);
  const Duration wait = rng.jittered(wait_after(2 * before, kFirstRetry, kLongestRetry));
  attempts_[host] = {now_ms, now_ms + to_ms(wait), before + 1, last == nullptr ? "" : last->error};
  std::erase_if(attempts_, [now_ms](const auto& one) { return one.second.at_ms < now_ms - to_ms(kForgetAfter); });
  std::erase_if(recent_ms_, [now_ms](std::int64_t at) { return at <= now_ms - to_ms(1h); });
  recent_ms_.push_back(now_ms);
}

void OrderBook::on_end(std::int64_t now_ms, const std::string& host, std::string error) {
  Attempt& attempt = attempts_[host];
  attempt.retry_at_ms = std::max(attempt.retry_at_ms, now_ms + to_ms(error.empty() ? kAfterSuccess : kFirstRetry / 2));
  attempt.error = std::move(error);
}

void OrderBook::end_waits(std::int64_t now_ms) {
  for (auto& [host, attempt] : attempts_) {
    if (!attempt.error.empty()) attempt.retry_at_ms = std::min(attempt.retry_at_ms, now_ms);
  }
}

std::string lego_error(std::string_view output) {
  std::string_view last;
  while (!output.empty()) {
    std::string_view line = take_until(output, '\n');
    line.remove_prefix(std::min(line.find_first_not_of("0123456789/: \t"), line.size()));  // Strip the timestamp.
    if (!line.empty() && !line.starts_with("[INFO]")) last = line;
  }
  return plain_text(last.substr(0, kErrorSizeMax));
}

}  // namespace shoal::proxy

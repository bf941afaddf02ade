#include "certificates/acme/order_book.h"

#include <algorithm>
#include <utility>

#include "base/json.h"
#include "base/safe_text.h"
#include "base/time.h"

namespace shoal::certificates {
namespace {

// Old attempts are dropped to keep the file small. Let's Encrypt's longest limits span a week.
constexpr Duration kForgetAfter = 7 * 24h;
// The clocks of proxies that share the book may differ by this much.
constexpr Duration kClockSlack = 10min;
constexpr std::int64_t kLatestMs = std::int64_t{1} << 60;

bool read_moment(JsonReader& json, std::int64_t& out) {
  const bool is_read = json.number(out);
  out = std::clamp<std::int64_t>(out, 0, kLatestMs);
  return is_read;
}

bool read_moments(JsonReader& json, std::vector<std::int64_t>& out) {
  const bool is_read = json.array([&] { read_moment(json, out.emplace_back()); });
  std::sort(out.begin(), out.end());
  return is_read;
}

void write_moments(JsonWriter& json, std::string_view key, const std::vector<std::int64_t>& moments) {
  json.key(key);
  json.begin_array();
  for (const std::int64_t at : moments) json.number(at);
  json.end_array();
}

void read_attempt(JsonReader& json, std::string_view name, OrderBook& book) {
  OrderBook::Attempt attempt;
  std::string cause;
  const bool is_whole = json.object([&](std::string_view key) {
    return key == "at_ms"              ? read_moment(json, attempt.at_ms)
           : key == "retry_at_ms"      ? read_moment(json, attempt.retry_at_ms)
           : key == "limited_until_ms" ? read_moment(json, attempt.limited_until_ms)
           : key == "count"            ? json.number(attempt.count)
           : key == "error"            ? json.text(attempt.failure.text)
           : key == "cause"            ? json.text(cause)
           : key == "failed_ms"        ? read_moments(json, attempt.failed_ms)
           : key == "repaid_at_ms"     ? read_moment(json, attempt.repaid_at_ms)
           : key == "first_ms"         ? read_moment(json, attempt.first_ms)
                                       : json.skip();
  });
  attempt.failure = {cause_named(cause), plain_text(attempt.failure.text)};
  if (is_whole) book.attempts[std::string(name)] = std::move(attempt);
}

void write_attempt(JsonWriter& json, const OrderBook::Attempt& attempt) {
  json.begin_object();
  json.number("at_ms", attempt.at_ms);
  json.number("retry_at_ms", attempt.retry_at_ms);
  if (attempt.limited_until_ms != 0) json.number("limited_until_ms", attempt.limited_until_ms);
  json.number("count", attempt.count);
  json.text("error", attempt.failure.text);
  json.text("cause", to_text(attempt.failure.cause));
  write_moments(json, "failed_ms", attempt.failed_ms);
  json.number("repaid_at_ms", attempt.repaid_at_ms);
  json.number("first_ms", attempt.first_ms);
  json.end_object();
}

void read_origin(JsonReader& json, std::string_view name, OrderBook& book) {
  OrderBook::Origin origin;
  std::string advice;
  const bool is_whole = json.object([&](std::string_view key) {
    return key == "not_after_ms"    ? read_moment(json, origin.not_after_ms)
           : key == "server"        ? json.text(origin.server)
           : key == "settings_ms"   ? read_moment(json, origin.settings_ms)
           : key == "asked_ms"      ? read_moment(json, origin.asked_ms)
           : key == "advice"        ? json.text(advice)
           : key == "is_second_try" ? json.boolean(origin.is_second_try)
           : key == "was_accepted"  ? json.boolean(origin.was_accepted)
                                    : json.skip();
  });
  origin.advice = advice == "wait" ? Advice::kWait : advice == "renew" ? Advice::kRenew : Advice::kNone;
  if (is_whole) book.origins[std::string(name)] = std::move(origin);
}

void write_origin(JsonWriter& json, const OrderBook::Origin& origin) {
  json.begin_object();
  json.number("not_after_ms", origin.not_after_ms);
  json.text("server", origin.server);
  json.number("settings_ms", origin.settings_ms);
  json.number("asked_ms", origin.asked_ms);
  if (origin.advice != Advice::kNone) json.text("advice", origin.advice == Advice::kWait ? "wait" : "renew");
  if (origin.is_second_try) json.boolean("is_second_try", true);
  json.boolean("was_accepted", origin.was_accepted);
  json.end_object();
}

}  // namespace

OrderBook OrderBook::from_json(std::string_view text) {
  OrderBook book;
  JsonReader json(text);
  json.object([&](std::string_view key) {
    if (key == "hosts") return json.object([&](std::string_view name) { read_attempt(json, name, book); });
    if (key == "certificates") return json.object([&](std::string_view name) { read_origin(json, name, book); });
    if (key == "retries_repaid_at_ms") return read_moment(json, book.retries_repaid_at_ms);
    if (key == "closed_until_ms") return read_moment(json, book.closed_until_ms);
    return key == "recent_ms"  ? read_moments(json, book.recent_ms)
           : key == "server"   ? json.text(book.server)
           : key == "settings" ? json.number(book.settings)
                               : json.skip();
  });
  return book;
}

std::string OrderBook::to_json() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text("server", server);
  json.number("settings", settings);
  write_moments(json, "recent_ms", recent_ms);
  if (retries_repaid_at_ms != 0) json.number("retries_repaid_at_ms", retries_repaid_at_ms);
  if (closed_until_ms != 0) json.number("closed_until_ms", closed_until_ms);
  json.key("hosts");
  json.begin_object();
  for (const auto& [name, attempt] : attempts) {
    json.key(name);
    write_attempt(json, attempt);
  }
  json.end_object();
  json.key("certificates");
  json.begin_object();
  for (const auto& [name, origin] : origins) {
    json.key(name);
    write_origin(json, origin);
  }
  json.end_object();
  json.end_object();
  return out + "\n";
}

const OrderBook::Attempt& OrderBook::attempt_of(std::string_view name) const {
  static const Attempt none;
  const auto found = attempts.find(name);
  return found == attempts.end() ? none : found->second;
}

const OrderBook::Origin* OrderBook::origin_of(std::string_view name, std::int64_t not_after_ms) const {
  const auto found = origins.find(name);
  return found != origins.end() && found->second.not_after_ms == not_after_ms ? &found->second : nullptr;
}

void OrderBook::forget_around(std::int64_t now_ms) {
  const std::int64_t latest_ms = now_ms + to_ms(kClockSlack);
  const auto is_outside_hour = [&](std::int64_t at_ms) { return at_ms <= now_ms - to_ms(1h) || at_ms > latest_ms; };
  std::erase_if(recent_ms, is_outside_hour);
  if (retries_repaid_at_ms > latest_ms + to_ms(1h)) retries_repaid_at_ms = 0;
  if (closed_until_ms > latest_ms + to_ms(kLongestClosure)) closed_until_ms = 0;
  std::erase_if(attempts, [&](const auto& one) {
    return one.second.at_ms < now_ms - to_ms(kForgetAfter) || one.second.at_ms > latest_ms;
  });
  for (auto& [name, attempt] : attempts) {
    std::erase_if(attempt.failed_ms, is_outside_hour);
    // A damaged file must not make a name wait for ever.
    if (attempt.retry_at_ms > latest_ms + to_ms(kForgetAfter)) attempt.retry_at_ms = 0;
    if (attempt.limited_until_ms > latest_ms + to_ms(kForgetAfter)) attempt.limited_until_ms = 0;
    if (attempt.repaid_at_ms > latest_ms + to_ms(2 * kForgetAfter)) attempt.repaid_at_ms = 0;
  }
  std::erase_if(origins, [&](const auto& one) { return one.second.not_after_ms < now_ms - to_ms(kForgetAfter); });
  for (auto& [name, origin] : origins) {
    if (origin.asked_ms > latest_ms) origin.asked_ms = 0;
    if (origin.settings_ms > latest_ms) origin.settings_ms = 0;
  }
}

}  // namespace shoal::certificates

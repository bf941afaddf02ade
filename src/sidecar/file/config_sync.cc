#include "sidecar/file/config_sync.h"

#include <algorithm>

#include "base/hash.h"

namespace shoal::sidecar {
namespace {

// Debouncing merges a burst of server changes into one write, and so at most one reload. kDebounceMax bounds the delay.
constexpr Duration kDebounce = 250ms;
constexpr Duration kDebounceMax = 2s;
// The file is also re-rendered at this interval, to pick up changes that are caused by timeouts instead of events.
constexpr Duration kRefreshInterval = 5s;
// Writes that change only weights are rate-limited, because weights may adapt constantly and each write may cause a
// reload. The limit is a token bucket, so that a few changes in a row are not delayed.
constexpr Duration kWeightsInterval = 60s;
constexpr int kWeightsBurst = 5;

std::uint64_t hash_of_text(std::string_view text) { return hash64(as_bytes(text)); }

std::vector<haproxy::FileServer> sorted_by_name(std::vector<haproxy::FileServer> servers) {
  std::sort(servers.begin(), servers.end(), [](const haproxy::FileServer& a, const haproxy::FileServer& b) {
    return std::pair(a.pool.view(), a.name.view()) < std::pair(b.pool.view(), b.name.view());
  });
  return servers;
}

/// Both lists must be sorted. Returns false if a weight changes to or from 0, because that moves a server into or out
/// of rotation.
bool differ_in_weights_only(const std::vector<haproxy::FileServer>& x, const std::vector<haproxy::FileServer>& y) {
  return x != y && std::equal(x.begin(), x.end(), y.begin(), y.end(), [](const auto& a, const auto& b) {
           return a.pool == b.pool && a.name == b.name && a.address == b.address &&
                  (a.weight == 0) == (b.weight == 0) && a.is_disabled == b.is_disabled;
         });
}

}  // namespace

void ConfigSync::on_file_read(Instant now, const Result<std::string>& text) {
  SHOAL_ASSERT(!is_writing());
  due_ = std::min(due_, now);
  file_hash_ = text.ok() ? hash_of_text(text.value()) : 0;
  if (!text.ok()) return;
  auto parsed = haproxy::ConfigTemplate::parse(text.value(), options_.server_prefix);
  if (!parsed.ok()) return;
  file_servers_ = sorted_by_name(parsed.value().found());
  if (!last_good_) last_good_ = std::move(parsed.value());
}

void ConfigSync::on_template_read(Instant now, const Result<std::string>& text) {
  SHOAL_ASSERT(!is_writing());
  if (text.ok() && hash_of_text(text.value()) == template_hash_) return;
  auto parsed = text.ok() ? haproxy::ConfigTemplate::parse(text.value(), options_.server_prefix) : text.error();
  if (parsed.ok()) {
    candidate_ = std::move(parsed.value());
    template_hash_ = hash_of_text(text.value());
    template_error_.clear();
    candidate_retry_.reset();
    disk_retry_.reset();
    due_ = std::min(due_, now);
    const auto bare = [this](const auto& source) { return source.render({}, options_.server_options).text; };
    // If the new template renders the same text as the last good one, accept it without a check. Otherwise, if HAProxy
    // rejects that text, it would be retried twice as often, because each of the two templates has its own back-off.
    if (last_good_ && bare(*last_good_) == bare(*candidate_)) accept_candidate();
    return;
  }
  candidate_.reset();
  template_hash_ = 0;
  is_fallback_ = true;
  faults_.of_template = parsed.error().message;
  if (std::exchange(template_error_, parsed.error().message) == parsed.error().message) return;
  events_.push_back({text.ok() ? Event::Kind::kTemplateInvalid : Event::Kind::kTemplateUnreadable, template_error_});
}

void ConfigSync::on_servers_changed(Instant now) {
  changed_since_ = std::min(changed_since_, now);
  due_ = std::min(now + kDebounce, changed_since_ + kDebounceMax);
}

void ConfigSync::hurry(Instant now) {
  if (changed_since_ != kNever) due_ = std::min(due_, now);
}

void ConfigSync::reset_backoff(Instant now) {
  for (RetryState* retry : {&candidate_retry_, &last_good_retry_, &disk_retry_}) retry->reset();
  due_ = std::min(due_, now);
}

Instant ConfigSync::next_deadline() const {
  if (is_writing()) return kNever;
  const Instant of_candidate = candidate_ ? candidate_retry_.not_before() : kNever;
  const Instant of_last_good = last_good_ ? std::max(due_, last_good_retry_.not_before()) : kNever;
  return std::max(std::min(of_candidate, of_last_good), disk_retry_.not_before());
}

bool ConfigSync::begin(Instant now, std::vector<haproxy::FileServer> wanted) {
  SHOAL_ASSERT(now >= next_deadline());
  // After HAProxy rejects a new template, write the servers with the last good template before trying again. Otherwise
  // a rapid series of broken templates would block all server updates.
  const bool servers_first =
      std::exchange(was_candidate_refused_, false) && last_good_ && now >= last_good_retry_.not_before();
  writing_ =
      !servers_first && candidate_ && now >= candidate_retry_.not_before() ? Source::kCandidate : Source::kLastGood;
  const haproxy::ConfigTemplate& source = writing_ == Source::kCandidate ? *candidate_ : *last_good_;
  changed_since_ = kNever;
  due_ = now + kRefreshInterval;
  faults_.unmarked_backend.clear();
  std::erase_if(wanted, [&](const haproxy::FileServer& server) {
    // With a static `balance` algorithm, HAProxy can never raise the weight of a server that it loaded with weight 0.
    // Without a line, the server gets a slot after the next reload, and the slot can be raised.
    if (source.has_pool(server.pool.view()))
      return server.weight == 0 && options_.uses_socket && source.has_slots(server.pool.view());
    const auto [backend, is_new] = backends_without_marker_.emplace(server.pool.view());
    faults_.unmarked_backend = *backend;
    if (is_new) events_.push_back({Event::Kind::kNoMarker, *backend});
    return true;
  });
  rendered_servers_ = sorted_by_name(std::move(wanted));
  const bool must_wait = now < weights_not_before_ && differ_in_weights_only(rendered_servers_, file_servers_);
  if ((must_wait && !render(source, file_servers_)) || !render(source, rendered_servers_)) {
    // There is nothing to write, so we cannot tell whether an earlier failure is fixed. Clear it only after a timeout.
    for (RetryState* retry : {&last_good_retry_, &disk_retry_}) {
      if (now >= retry->not_before() + RetryState::kMaxWait) retry->reset();
    }
    if (!last_good_retry_.has_failed()) faults_.of_last_good.clear();
    if (!disk_retry_.has_failed()) faults_.of_disk.clear();
    if (std::exchange(writing_, Source::kNone) == Source::kCandidate) accept_candidate();
  } else if (options_.dry_run) {
    commit(now, Event::Kind::kWouldWrite);
  }
  return is_writing();
}

/// Renders into `rendered_`. Returns false if the file already has exactly that text.
bool ConfigSync::render(const haproxy::ConfigTemplate& source, const std::vector<haproxy::FileServer>& servers) {
  rendered_ = source.render(servers, options_.server_options);
  return hash_of_text(rendered_.text) != file_hash_;
}

bool ConfigSync::on_checked(Instant now, Check result, const std::string& reason) {
  const bool is_candidate = writing_ == Source::kCandidate;
  // If the haproxy binary is missing, as during an upgrade, a template that was rejected earlier stays rejected.
  if (result == Check::kRefused || (result == Check::kNoProgram && is_candidate && candidate_retry_.has_failed())) {
    was_candidate_refused_ = is_candidate;
    is_fallback_ = is_fallback_ || is_candidate;
    (is_candidate ? faults_.of_template : faults_.of_last_good) = reason;
    fail(now, is_candidate ? candidate_retry_ : last_good_retry_, Event::Kind::kRefused, reason);
    return false;
  }
  if (result == Check::kNoProgram && !std::exchange(is_unchecked_reported_, true)) {
    events_.push_back({Event::Kind::kUnchecked, reason});
  }
  return true;
}

void ConfigSync::on_written(Instant now) {
  commit(now,
         writing_ == Source::kLastGood && is_fallback_ ? Event::Kind::kWrittenFromFallback : Event::Kind::kWritten);
}

void ConfigSync::on_write_failed(Instant now, const std::string& reason) {
  faults_.of_disk = reason;
  fail(now, disk_retry_, Event::Kind::kWriteFailed, reason);
}

void ConfigSync::commit(Instant now, Event::Kind kind) {
  if (differ_in_weights_only(rendered_servers_, file_servers_)) {
    const Instant full_burst = now - (kWeightsBurst - 1) * kWeightsInterval;
    weights_not_before_ = std::clamp(weights_not_before_, full_burst, now) + kWeightsInterval;
  }
  file_hash_ = hash_of_text(rendered_.text);
  file_servers_ = std::move(rendered_servers_);
  last_good_retry_.reset();
  disk_retry_.reset();
  faults_.of_last_good.clear();
  faults_.of_disk.clear();
  events_.push_back({kind});
  if (std::exchange(writing_, Source::kNone) == Source::kCandidate) accept_candidate();
}

void ConfigSync::accept_candidate() {
  last_good_ = std::exchange(candidate_, std::nullopt);
  last_good_retry_.reset();
  faults_.of_template.clear();
  faults_.of_last_good.clear();
  events_.push_back({Event::Kind::kTemplateAccepted});
  if (std::exchange(is_fallback_, false)) events_.push_back({Event::Kind::kTemplateRecovered});
}

void ConfigSync::fail(Instant now, RetryState& retry, Event::Kind kind, const std::string& reason) {
  writing_ = Source::kNone;
  due_ = now;  // The server changes from the failed attempt still have to be written.
  if (retry.fail(now, reason, rng_)) events_.push_back({kind, reason});
}

}  // namespace shoal::sidecar

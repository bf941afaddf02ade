#include "etcd/survey.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "etcd/grpc_status.h"

namespace shoal::etcd {
namespace {

// etcd deletes the request key and its answer keys after this TTL, which outlasts Survey::kTimeout.
constexpr std::int64_t kRequestSeconds = 5;
constexpr std::int64_t kSurveyKeysMax = 1024;
// The pause between polls or retries doubles within this range. Prompt answers are thus seen quickly, while waiting for
// a sidecar that never answers costs only a few reads per second.
constexpr Duration kSurveyPauseFirst = 10ms;
constexpr Duration kSurveyPauseMost = 250ms;

std::string range_of(const std::string& prefix) {
  const PrefixRange range(prefix);
  return encode(RangeRequest{.key = range.key, .range_end = range.range_end, .limit = kSurveyKeysMax});
}

std::string_view name_behind(std::string_view prefix, std::string_view key) {
  return key.substr(std::min(prefix.size(), key.size()));
}

}  // namespace

Survey::Survey(const ShareKeys& keys, Options options, Calls& calls, const share::RuleBook& book, Merge merge, Rng rng,
               Instant now)
    : keys_(keys),
      options_(std::move(options)),
      calls_(calls),
      book_(book),
      merge_(std::move(merge)),
      rng_(rng),
      deadline_(now + kTimeout) {
  result_.failure = call_end(Code::kDeadlineExceeded, "request timed out");
  start_call(now);
}

void Survey::start_call(Instant now) {
  Method method = Method::kRange;
  std::string request;
  switch (step_) {
    case Step::kReadRules: request = range_of(keys_.rule()); break;
    case Step::kListSidecars: request = range_of(keys_.sidecar()); break;
    case Step::kReadAnswers: request = range_of(keys_.answer(options_.question)); break;
    case Step::kStore:
      method = Method::kTxn;
      request = encode(SwapRequest{keys_.rule(options_.rule->backend), old_value_, rule_value(*options_.rule)});
      break;
    case Step::kGrant:
      method = Method::kLeaseGrant;
      request = encode(LeaseGrantRequest{.ttl = kRequestSeconds});
      break;
    // Sidecars notice a request only if the key's value changes, so we use the new lease ID as the value.
    case Step::kRequest:
      method = Method::kPut;
      request = encode(PutRequest{keys_.request(options_.question), std::to_string(lease_), lease_});
      break;
    case Step::kDone: return;
  }
  start_at_ = kNever;
  next_step_.reset();
  call_ = calls_.start(now, method, as_bytes(request), *this);
  if (call_ == 0) pause(now);
}

void Survey::on_message(Instant now, CallId /*call*/, Bytes message) { next_step_ = take(now, message); }

std::optional<Survey::Step> Survey::take(Instant now, Bytes message) {
  if (step_ == Step::kStore) {
    SwapResponse swap;
    if (!decode(message, swap)) return std::nullopt;
    if (!swap.succeeded) return Step::kReadRules;
    merge_(*options_.rule);
    result_.outcome = Outcome::kNotAsked;
    return Step::kListSidecars;
  }
  if (step_ == Step::kGrant) {
    LeaseGrantResponse granted;
    if (!decode(message, granted) || granted.id == 0) return std::nullopt;
    lease_ = granted.id;
    return Step::kRequest;
  }
  if (step_ == Step::kRequest) {
    PutResponse put;
    if (!decode(message, put)) return std::nullopt;
    request_revision_ = put.header.revision;
    deadline_ = earlier(deadline_, now + kAnswerTimeout);
    return Step::kReadAnswers;
  }
  RangeResponse range;
  if (!decode(message, range)) return std::nullopt;
  if (step_ == Step::kReadRules) return take_rules(range);
  if (step_ == Step::kReadAnswers) return take_answers(range);
  result_.sidecars.clear();
  for (KeyValue kv; range.kvs.next(kv);) {
    const std::string_view name = name_behind(keys_.sidecar(), kv.key);
    if (std::find(options_.skipped.begin(), options_.skipped.end(), name) != options_.skipped.end()) continue;
    result_.sidecars.push_back({std::string(name), std::nullopt});
  }
  if (!result_.sidecars.empty()) return Step::kGrant;
  result_.outcome = Outcome::kAsked;
  return Step::kDone;
}

Survey::Step Survey::take_rules(RangeResponse& range) {
  bool must_store = options_.rule.has_value();
  old_value_.reset();
  for (KeyValue kv; range.kvs.next(kv);) {
    const std::string_view backend = name_behind(keys_.rule(), kv.key);
    const bool is_replaced = options_.rule && options_.rule->backend == backend;
    if (is_replaced) old_value_ = kv.value;
    share::VersionedRule stored;
    // Skip an invalid rule silently, because the sidecars log it.
    if (!read_rule_value(backend, kv.value, stored).empty()) continue;
    if (is_replaced && options_.rule->is_newer_than(stored)) continue;
    if (is_replaced) must_store = false;
    merge_(is_hand_written(stored, book_) ? as_next_version(stored, book_) : stored);
  }
  if (must_store) return Step::kStore;
  result_.outcome = Outcome::kNotAsked;
  return Step::kListSidecars;
}

Survey::Step Survey::take_answers(RangeResponse& range) {
  const std::string prefix = keys_.answer(options_.question);
  for (KeyValue kv; range.kvs.next(kv);) {
    if (kv.mod_revision <= request_revision_) continue;
    for (Sidecar& sidecar : result_.sidecars) {
      if (sidecar.name == name_behind(prefix, kv.key)) sidecar.answer = kv.value;
    }
  }
  result_.outcome = Outcome::kAsked;
  const auto has_answered = [](const Sidecar& sidecar) { return sidecar.answer.has_value(); };
  return std::all_of(result_.sidecars.begin(), result_.sidecars.end(), has_answered) ? Step::kDone : step_;
}

void Survey::on_end(Instant now, CallId /*call*/, const CallEnd& end) {
  call_ = 0;
  if (next_step_) {
    const bool goes_on = *next_step_ > step_;
    step_ = *next_step_;
    return goes_on ? start_call(now) : pause(now);
  }
  result_.failure = end.code == Code::kOk ? call_end(Code::kUnknown, "malformed response") : end;
  const bool is_passing = end.code == Code::kUnavailable || end.code == Code::kDeadlineExceeded;
  if (step_ == Step::kStore && (is_passing || end.code == Code::kOk)) {
    result_.outcome = Outcome::kMaybeStored;
    step_ = Step::kReadRules;
  }
  is_passing ? pause(now) : finish();
}

void Survey::pause(Instant now) {
  const Duration most = wait_after(pauses_++, kSurveyPauseFirst, kSurveyPauseMost);
  start_at_ = now + most - rng_.below(most / 2);
}

void Survey::finish() {
  if (step_ == Step::kStore && call_ != 0) result_.outcome = Outcome::kMaybeStored;
  calls_.cancel(std::exchange(call_, 0));
  step_ = Step::kDone;
}

void Survey::on_deadline(Instant now) {
  if (now >= deadline_) return finish();
  if (now >= start_at_) start_call(now);
}

}  // namespace shoal::etcd

#include "app/control/share_queries.h"

#include <algorithm>
#include <array>
#include <utility>

#include "admin/api_error.h"
#include "app/control/rule_exchanges.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// These are the timeouts of a query's three attempts. The first exceeds SharesResponder::kWaitMost, the time for which
/// a sidecar may delay its response.
constexpr std::array<Duration, 3> kPartWaits = {500ms, 600ms, 1600ms};
constexpr std::size_t kReportBytesMax = std::size_t{512} << 10;

bool is_applied(const admin::ShareAnswer& report) {
  const std::vector<admin::BackendShares>& backends = report.sidecars.front().backends;
  return std::all_of(backends.begin(), backends.end(), [](const auto& backend) { return backend.waits_for.empty(); });
}

}  // namespace

SharesResponder::SharesResponder(reactor::Loop& loop, GossipDriver& gossip, Report report)
    : loop_(loop), gossip_(gossip), report_(std::move(report)), timer_(loop, [this] { settle(); }) {
  loop_.at_end_of_turn([this] { settle(); });
}

void SharesResponder::report(std::string_view backend, bool waits, Done done) {
  if (!waits || waiting_.size() == kWaitingMax) return done(report_(backend));
  waiting_.push_back({std::string(backend), loop_.now() + kWaitMost, std::move(done)});
  timer_.at(loop_.now());
}

void SharesResponder::settle() {
  if (waiting_.empty() && kept_.empty()) return;
  const Instant now = loop_.now();
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    const admin::ShareAnswer report = report_(waiting.backend);
    if (now >= waiting.until || is_applied(report)) {
      waiting.done(report);
    } else {
      waiting_.push_back(std::move(waiting));
    }
  }
  while (!kept_.empty() && now >= kept_.front().until) kept_.erase(kept_.begin());
  timer_.at(earlier(waiting_.empty() ? kNever : waiting_.front().until, kept_.empty() ? kNever : kept_.front().until));
}

const SharesResponder::Kept* SharesResponder::find(std::uint64_t report) const {
  for (const Kept& kept : kept_) {
    if (kept.report == report) return &kept;
  }
  return nullptr;
}

void SharesResponder::on_request(std::uint64_t ref, const announce::SharesRequest& request) {
  if (const Kept* const kept = find(request.report)) return answer(ref, kept->text, request.offset);
  if (request.offset > 0) return answer(ref, {}, 0);
  report(request.backend, request.waits, [this, ref, number = request.report](const admin::ShareAnswer& made) {
    // If the client retried, an earlier attempt may already have cached the report.
    if (const Kept* const kept = find(number)) return answer(ref, kept->text, 0);
    std::string text = to_json(made);
    answer(ref, text, 0);
    if (text.size() <= announce::SharesPart::kBytesMost) return;
    if (kept_.size() == kKeptMax) kept_.erase(kept_.begin());
    kept_.push_back({number, loop_.now() + kKeepFor, std::move(text)});
  });
}

void SharesResponder::answer(std::uint64_t ref, std::string_view text, std::size_t offset) {
  announce::SharesPart part;
  part.size = static_cast<std::uint32_t>(text.size());
  part.text.assign_cut(text.substr(std::min(offset, text.size())));
  std::array<std::uint8_t, announce::kServersBytesMax> memory;
  gossip_.answer(ref, announce::encode(part, memory));
}

void SharesSurvey::begin(const announce::SharesRequest& request, Done done) {
  request_ = request;
  request_.report = reactor::entropy_u64();
  done_ = std::move(done);
  deadline_ = loop_.now() + kTimeout;
  fetches_.clear();
  begun_ = 0;
  const serf::Members& members = gossip_.members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    if (!is_other_living(gossip_, member, "sidecar")) continue;
    if (runs_shoal(member)) {
      fetches_.push_back({std::string(member.name.view()), member.endpoint(), {}});
    } else {
      fail(member.name.view(), admin::kMemberTooOld, ErrorKind::kTooOld);
    }
  }
  begin_fetches();
}

void SharesSurvey::begin_fetches() {
  while (pending_ < kAtOnce && begun_ < fetches_.size()) {
    if (request_part(fetches_[begun_++])) ++pending_;
  }
  if (pending_ == 0) std::exchange(done_, nullptr)(std::exchange(reports_, {}));
}

bool SharesSurvey::request_part(Fetch& fetch) {
  announce::SharesRequest request = request_;
  request.offset = static_cast<std::uint32_t>(fetch.text.size());
  if (request.offset > 0) request.rule.reset();
  std::array<std::uint8_t, announce::kPayloadBytesMax> memory;
  const Bytes payload = announce::encode(request, memory);
  const bool has_begun =
      loop_.now() < deadline_ &&
      client_.start_survey({fetch.node, fetch.to, announce::kSharesQuery, payload, kPartWaits, deadline_},
                           [this, &fetch](std::optional<Bytes> answer) { on_part(fetch, answer); });
  if (!has_begun) fail(fetch.node, "timed out before it was queried; try again");
  return has_begun;
}

void SharesSurvey::on_part(Fetch& fetch, std::optional<Bytes> payload) {
  const auto part = payload ? announce::decode_shares_part(*payload) : std::nullopt;
  const bool is_part = part && !part->text.empty() && part->size <= kReportBytesMax;
  if (is_part) fetch.text += part->text.view();
  admin::ShareAnswer report;
  if (!payload) {
    fail(fetch.node,
         "it does not answer; check that it is running, its gossip port is open, and its gossip.allow includes this "
         "host");
  } else if (is_part && fetch.text.size() < part->size) {
    if (request_part(fetch)) return;
  } else if (is_part && from_json(fetch.text, report) && report.sidecars.size() == 1) {
    report.sidecars.front().name = fetch.node;
    reports_.push_back(std::move(report));
  } else {
    fail(fetch.node, "malformed response; try again");
  }
  --pending_;
  begin_fetches();
}

void SharesSurvey::fail(std::string_view node, std::string error, ErrorKind kind) {
  admin::SidecarShares& sidecar = reports_.emplace_back().sidecars.emplace_back();
  sidecar.name = node;
  sidecar.error = std::move(error);
  sidecar.error_kind = kind;
}

}  // namespace shoal::app

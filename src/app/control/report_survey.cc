#include "app/control/report_survey.h"

#include <array>
#include <utility>
#include <vector>

#include "admin/api_error.h"
#include "announce/rule_codec.h"
#include "app/control/rule_exchanges.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// These are the timeouts of a query's three attempts. A sidecar needs up to 500 ms for the checks of `shoal doctor`,
// and on a busy host it can need seconds to list 10,000 routes.
constexpr std::array<Duration, 3> kReportWaits = {700ms, 1300ms, 4s};
// The control socket times out after 12 s. This deadline leaves 3 s for an etcd request that starts at the last moment.
constexpr Duration kReportsTimeout = 9s;
// Concurrent queries are limited so that all their responses fit in the socket's receive buffer.
constexpr std::size_t kReportQueriesMax = 64;
// This limit per sidecar keeps one long report from using all of kReportQueriesMax.
constexpr std::size_t kReportQueriesEach = 16;
// A sidecar is reported as unresponsive once it has missed this many requests through etcd. One miss is not enough,
// because each request waits only 1.5 s, and building a long report can take longer on a busy host.
constexpr int kEtcdMissesMax = 3;

constexpr const char* kReportIsLate = "its answer was not complete in time; try again";

admin::SidecarReport silence(std::string error) { return {{}, std::move(error), true}; }

}  // namespace

ReportSurvey::ReportSurvey(reactor::Loop& loop, GossipDriver& gossip, ReportResponder& own, HaproxyDirectory& haproxies,
                           Lane lane)
    : loop_(loop),
      gossip_(gossip),
      own_(own),
      haproxies_(haproxies),
      queries_(loop, gossip, kReportQueriesMax, static_cast<std::uint8_t>(lane)) {}

void ReportSurvey::begin(std::string_view question, RuleStore* store, Done done,
                         std::optional<admin::SidecarReport> own) {
  request_ = {std::string(question), reactor::entropy_u64(), 0};
  store_ = store;
  done_ = std::move(done);
  deadline_ = loop_.now() + kReportsTimeout;
  etcd_rounds_ = 0;
  list_members();
  if (own) fetches_[std::string(gossip_.name())].result = std::move(own);
  listed_.reset();
  ask_by_gossip();
  haproxies_.list([this](const admin::Haproxies& haproxies) {
    listed_ = haproxies;
    finish_if_done();
  });
}

void ReportSurvey::list_members() {
  const serf::Members& members = gossip_.members();
  for (const serf::Slot slot : members.slots()) {
    const serf::Member& member = members[slot];
    const bool has_failed = member.status == serf::Status::kFailed;
    if (member.role() != MemberRole::kSidecar) continue;
    if (member.status != serf::Status::kAlive && !has_failed) continue;
    Fetch& fetch = fetches_[std::string(member.name.view())];
    fetch.address = member.endpoint();
    if (member.name == gossip_.name()) {
      fetch.result = own_.report_routes(request_.question, "the control socket");
    } else if (has_failed) {
      fetch.result = {{}, admin::kSidecarHasFailed, true, ErrorKind::kMemberFailed};
    } else if (!runs_shoal(member)) {
      fetch.result = {{}, admin::kMemberTooOld, false, ErrorKind::kTooOld};
    }
  }
}

void ReportSurvey::ask_by_gossip() {
  for (auto& [name, fetch] : fetches_) {
    while (fetch.address && !fetch.result && fetch.parts.requested() < kReportQueriesEach &&
           pending_queries_ < kReportQueriesMax && loop_.now() < deadline_) {
      const std::optional<std::uint32_t> offset = fetch.parts.take_offset();
      if (!offset) break;
      const auto on_answer = [this, asked = &fetch, at = *offset](std::optional<Bytes> payload) {
        --pending_queries_;
        if (payload) {
          take_part(*asked, at, announce::decode_report_part(*payload));
        } else if (!asked->result && loop_.now() < deadline_) {
          asked->result = silence(
              "it does not answer; check that it is running, that its gossip port is open, and that its gossip.allow "
              "includes this host");
        }
        ask_by_gossip();
        finish_if_done();
      };
      std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
      const Bytes payload = encode(announce::ReportRequest{request_.question, request_.report, *offset}, memory);
      const bool is_sent =
          queries_.start({name, *fetch.address, announce::kSharesQuery, payload, kReportWaits, deadline_}, on_answer);
      SHOAL_ASSERT(is_sent);
      ++pending_queries_;
    }
  }
}

void ReportSurvey::ask_through_etcd(std::uint32_t offset) {
  std::vector<std::string> skipped;
  for (const auto& [name, fetch] : fetches_) {
    const bool has_missed_gossip = etcd_rounds_ == 0 && (!fetch.result || fetch.result->is_silent);
    if (!has_missed_gossip && fetch.etcd_offset != offset) skipped.push_back(name);
  }
  awaits_etcd_ = true;
  store_->ask_for_reports(to_text(announce::ReportRequest{request_.question, request_.report, offset}),
                          std::move(skipped), [this](const RuleStore::Replies& answers) { on_etcd_answers(answers); });
}

void ReportSurvey::on_etcd_answers(const RuleStore::Replies& answers) {
  awaits_etcd_ = false;
  etcd_error_ = answers.error;
  const bool is_first_round = etcd_rounds_++ == 0;
  for (const auto& [name, answer] : answers.sidecars) {
    if (is_first_round) {
      Fetch& fresh = fetches_[name] = {};
      fresh.etcd_offset = fresh.parts.take_offset();
    }
    const auto known = fetches_.find(name);
    // Ignore a sidecar that started after the first round of requests.
    if (known == fetches_.end() || !known->second.etcd_offset) continue;
    Fetch& fetch = known->second;
    if (answer) {
      take_part(fetch, *fetch.etcd_offset, announce::parse_report_part(*answer));
      fetch.etcd_offset = fetch.result ? std::nullopt : fetch.parts.take_offset();
    } else if (++fetch.etcd_misses == kEtcdMissesMax) {
      fetch.result = silence("it does not answer through etcd; check that it is running");
      fetch.etcd_offset.reset();
    }
  }
  // Request the lowest offset that any sidecar has yet to send. All sidecars use the same part size, so their offsets
  // line up, and one request can fetch a part from many sidecars.
  std::optional<std::uint32_t> next;
  for (const auto& [name, fetch] : fetches_) {
    if (fetch.etcd_offset && (!next || fetch.etcd_offset < next)) next = fetch.etcd_offset;
  }
  if (next && !answers.sidecars.empty() && loop_.now() < deadline_) return ask_through_etcd(*next);
  finish_if_done();
}

void ReportSurvey::take_part(Fetch& fetch, std::uint32_t offset, const std::optional<announce::ReportPart>& part) {
  if (fetch.result) return;
  const bool is_added = part && part->is_report && fetch.parts.add(offset, *part);
  if (is_added && !fetch.parts.is_complete()) return;
  if (is_added) fetch.result = unpack_report(fetch.parts.text());
  if (!fetch.result) fetch.result = silence("its answer is incomplete or malformed; try again");
}

void ReportSurvey::finish_if_done() {
  if (pending_queries_ > 0 || awaits_etcd_) return;
  // Query etcd after gossip has finished, so that it is also a fallback for the sidecars that gossip failed to reach.
  if (store_ != nullptr && etcd_rounds_ == 0) return ask_through_etcd(0);
  if (!listed_) return;
  for (const admin::ListedHaproxy& haproxy : listed_->listed) {
    const bool was_unknown = !fetches_.contains(haproxy.sidecar);
    std::optional<admin::SidecarReport>& result = fetches_[haproxy.sidecar].result;
    if (!was_unknown && !(result && result->error_kind == ErrorKind::kMemberFailed)) continue;
    result = silence(admin::absence_text(haproxy.sidecar));
    result->is_absent = true;
  }
  // A sidecar that has failed a moment ago and is not listed has been replaced.
  std::erase_if(fetches_, [this](const auto& each) {
    const serf::Member* const member = gossip_.members().get(each.first);
    return each.second.result && each.second.result->error_kind == ErrorKind::kMemberFailed && member != nullptr &&
           loop_.now() - member->gone_since < announce::HaproxyList::kListedFor;
  });
  admin::ClusterReport report;
  report.etcd_error = std::exchange(etcd_error_, {});
  for (auto& [name, fetch] : std::exchange(fetches_, {})) {
    report.sidecars.push_back(std::move(fetch.result).value_or(silence(kReportIsLate)));
    report.sidecars.back().name = name;
  }
  if (request_.question == admin::kAskRoutes) merge_routes(report);
  std::exchange(done_, nullptr)(report);
}

}  // namespace shoal::app

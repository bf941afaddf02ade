#include "app/control/report_responder.h"

#include <algorithm>
#include <utility>

#include "admin/api_error.h"
#include "admin/tokens.h"
#include "app/control/packed_text.h"

namespace shoal::app {
namespace {

// Building a report of 10,000 routes blocks the event loop for tens of milliseconds. This pause lets the sidecar do its
// other work between reports.
constexpr Duration kPauseBetweenReports = 50ms;
// A report stays cached this long after the last request for it, which is longer than the client's retry intervals.
constexpr Duration kReportKeptFor = 5s;
// These two limits bound memory. The cache has room for the 100 reports that can be built within kReportKeptFor.
constexpr std::size_t kReportsWaitingMax = 32;
constexpr std::size_t kReportsKeptMax = 128;

}  // namespace

std::string pack_report(const admin::SidecarReport& report) { return pack_text(to_json(report)); }

std::optional<admin::SidecarReport> unpack_report(std::string_view packed) {
  const std::optional<std::string> json = unpack_text(packed);
  admin::SidecarReport report;
  if (!json || !from_json(*json, report)) return std::nullopt;
  return report;
}

ReportResponder::ReportResponder(reactor::Loop& loop, Log& log, std::function<void()> look_for_trouble)
    : loop_(loop), log_(log), look_for_trouble_(std::move(look_for_trouble)), timer_(loop, [this] { advance(); }) {}

void ReportResponder::prepare(const announce::ReportRequest& request, std::string_view from, bool is_trusted,
                              std::function<void()> done) {
  if (request.offset > 0 || find(request.report) != nullptr) return done();
  if (request.question == admin::kAskFindings && !is_trusted) {
    const admin::SidecarReport declined{
        {}, "it has no gossip key, so it tells its findings only to private addresses; set gossip.key"};
    keep(request.report, std::make_shared<const std::string>(pack_report(declined)));
    done();
  } else if (waiting_.size() < kReportsWaitingMax) {
    waiting_.push_back({request, std::string(from), std::move(done)});
  }
  arm_timer();
}

announce::ReportPart ReportResponder::part(const announce::ReportRequest& request, std::size_t bytes_max) {
  Kept* const kept = find(request.report);
  if (kept == nullptr) return {};
  kept->until = loop_.now() + kReportKeptFor;
  const std::string& text = *kept->text;
  return {static_cast<std::uint32_t>(text.size()),
          text.substr(std::min<std::size_t>(request.offset, text.size()), bytes_max)};
}

void ReportResponder::on_findings(std::vector<admin::Finding> findings,
                                  std::vector<admin::FailedSidecar> failed_sidecars) {
  awaits_findings_ = false;
  admin::SidecarReport report;
  report.findings = std::move(findings);
  report.failed_sidecars = std::move(failed_sidecars);
  admin::redact_for_cluster(report.findings);
  deliver(admin::kAskFindings, report);
  arm_timer();
}

void ReportResponder::advance() {
  std::erase_if(kept_, [this](const Kept& kept) { return loop_.now() >= kept.until; });
  if (!waiting_.empty() && !awaits_findings_ && loop_.now() >= next_report_at_) {
    const std::string question = waiting_.front().request.question;
    awaits_findings_ = question == admin::kAskFindings;
    awaits_findings_ ? look_for_trouble_() : deliver(question, report_routes(question, waiting_.front().from));
  }
  arm_timer();
}

void ReportResponder::arm_timer() {
  Instant next = waiting_.empty() || awaits_findings_ ? kNever : std::max(next_report_at_, loop_.now());
  for (const Kept& kept : kept_) next = earlier(next, kept.until);
  timer_.at(next);
}

admin::SidecarReport ReportResponder::report_routes(std::string_view question, std::string_view from) {
  if (question == admin::kAskWithoutRight)
    return {{}, std::string(admin::kNeedsOperatorsToken), false, ErrorKind::kDenied};
  if (question == admin::kAskServices) {
    admin::SidecarReport report;
    if (std::optional<admin::Services> own = view_->services(loop_.now())) report.services = std::move(own->services);
    return report;
  }
  const bool removes = question.starts_with(admin::kAskRemoval);
  const bool is_about_one = removes || question.starts_with(admin::kAskRoute);
  const bool looks_up = question.starts_with(admin::kAskLookup);
  const std::optional<admin::MaintenanceRequest> maintenance = admin::parse_maintenance_question(question);
  std::optional<route::Proposal> proposal;
  if (question.starts_with(admin::kAskProposal))
    proposal = route::parse_proposal(question.substr(admin::kAskProposal.size()));
  if (!is_about_one && !looks_up && !maintenance && !proposal && question != admin::kAskRoutes)
    return {{}, admin::kMemberTooOld, false, ErrorKind::kTooOld};
  // The settings of a proxy are not known to the cluster. Without tokens, the options that tasks declare are.
  const auto hide_secrets = [this](admin::RouteRow& row) {
    if (row.source == "settings" || hides_options_of_tasks_) row.hide_secrets();
  };
  admin::SidecarReport report;
  if (routes_ == nullptr) return report;
  report.keeps_routes = true;
  if (maintenance) {
    routes_->change_maintenance(*maintenance, from, report);
    return report;
  }
  if (proposal) {
    routes_->review(*std::move(proposal), report);
    return report;
  }
  if (looks_up) {
    report.lookup = routes_->look_up(question.substr(admin::kAskLookup.size()));
    if (report.lookup->route) hide_secrets(*report.lookup->route);
    std::for_each(report.lookup->header_routes.begin(), report.lookup->header_routes.end(), hide_secrets);
    return report;
  }
  report.routes = routes_->list().routes;
  std::for_each(report.routes.begin(), report.routes.end(), hide_secrets);
  if (!is_about_one) return report;
  const std::string_view route = question.substr(question.find(':') + 1);
  std::erase_if(report.routes, [route](const admin::RouteRow& row) { return row.route != route; });
  const route::Objection objection = routes_->objection_to_removal(route);
  report.needs_route = objection.is_needed;
  report.refusal = removes ? routes_->remove_route(route) : objection.reason;
  if (removes && report.refusal.empty()) log_.info("a command removes a route", {{"route", route}, {"from", from}});
  return report;
}

void ReportResponder::deliver(std::string_view question, const admin::SidecarReport& report) {
  const Text text = std::make_shared<const std::string>(pack_report(report));
  next_report_at_ = loop_.now() + kPauseBetweenReports;
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (waiting.request.question != question) {
      waiting_.push_back(std::move(waiting));
      continue;
    }
    if (find(waiting.request.report) == nullptr) keep(waiting.request.report, text);
    waiting.done();
  }
}

void ReportResponder::keep(std::uint64_t report, Text text) {
  std::size_t bytes = text->size();
  for (const Kept& kept : kept_) bytes += kept.text->size();
  while (!kept_.empty() && (kept_.size() == kReportsKeptMax || bytes > announce::ReportAssembly::kBytesMax)) {
    bytes -= kept_.front().text->size();
    kept_.erase(kept_.begin());
  }
  kept_.push_back({report, loop_.now() + kReportKeptFor, std::move(text)});
}

ReportResponder::Kept* ReportResponder::find(std::uint64_t report) {
  const auto found = std::find_if(kept_.begin(), kept_.end(), [=](const Kept& kept) { return kept.report == report; });
  return found == kept_.end() ? nullptr : &*found;
}

}  // namespace shoal::app

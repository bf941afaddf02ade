#include "app/proxy/haproxy/first_start.h"

#include <utility>

#include "app/gossip/cookie_secret.h"
#include "app/proxy/haproxy/lines_check.h"
#include "app/proxy/haproxy/port_check.h"
#include "config/exit_codes.h"

namespace shoal::app {

proxy::LinesChoice FirstStart::choose_with(const proxy::LinesRecord& record, const proxy::Judge& judge) const {
  return proxy::choose_lines({config_.proxy.lines, record, routed_}, judge).value_or(proxy::LinesChoice());
}

proxy::LinesRecord FirstStart::record_of_failure() const {
  proxy::LinesRecord record = record_;
  if (choice_.lines && choice_.lines != record.good) {
    record.failed = {proxy::lines_mark(*choice_.lines), std::string(proxy::kExitsWithLines)};
  }
  return record;
}

Result<void> FirstStart::choose(const route::Routes& routes, const proxy::Inputs& inputs) {
  routed_ = wanted_backends(config_, {}, routes);
  inputs_ = inputs;
  record_ = saved_record(files_);
  record_.failed.reset();
  const auto judge = [this](const proxy::Lines& lines) {
    const auto [verdict, is_new] = verdicts_.try_emplace(proxy::lines_mark(lines));
    if (is_new) verdict->second = check_lines(config_, lines, routed_, inputs_);
    return verdict->second;
  };
  choice_ = choose_with(record_, judge);
  if (!choice_.lines && !record_.good) return Error{config::kExitBadSettings, "proxy.lines: " + choice_.fault};
  good_fault_ = choice_.good_fault;
  // Even if no lines pass, a HAProxy that is already running needs its sidecar.
  if (!choice_.lines) choice_ = {record_.good, record_.good.value_or(proxy::Lines())};
  // The second choice is checked now, because fall_back() is called from an event loop that has a Reaper of its own.
  static_cast<void>(choose_with(record_of_failure(), judge));
  return {};
}

Result<void> FirstStart::write_template() {
  if (cookie_secret_.empty()) cookie_secret_ = CookieSecret(config_).text();
  proxy::ConfigOptions options = config_options(config_, inputs_);
  options.default_certificate = saved_default_certificate(files_);
  options.cookie_secret = cookie_secret_;
  const auto target = proxy::Configuration::of(choice_, routed_, proxy::base_mark(options));
  return save_template(config_, std::move(options), choice_.for_template, target);
}

bool FirstStart::fall_back() {
  const PortFaults ports = check_ports(config_, choice_.for_template, 0);
  if (std::exchange(has_fallen_back_, true) || !ports.of_proxy.empty()) return false;
  // The sidecar finds a fault of a port by itself, and also notices when it ends.
  if (ports.of_lines.empty()) record_ = record_of_failure();
  proxy::LinesChoice next = choose_with(record_, [this](const proxy::Lines& lines) {
    const proxy::Verdict& verdict = verdicts_[proxy::lines_mark(lines)];
    return verdict.fault.empty() ? judge_ports(config_, inputs_, lines, 0) : verdict;
  });
  if (!next.lines || next.for_template == choice_.for_template) return false;
  choice_ = std::move(next);
  return write_template().ok();
}

void FirstStart::on_up() {
  // On a full disk, haproxy.cfg may be older than the template.
  if (choice_.lines) saved_configuration(files_).record_if_it_has(*choice_.lines, record_);
  // If this fails, the sidecar finds the lines in HAProxy, saves them, and reports what is wrong with the disk.
  static_cast<void>(save_record(files_, record_));
}

std::string FirstStart::port_fault() const { return check_ports(config_, choice_.for_template, 0).of_lines; }

}  // namespace shoal::app

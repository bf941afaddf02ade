#include "app/proxy/haproxy/first_start.h"

#include <utility>

#include "app/gossip/cookie_secret.h"
#include "app/proxy/haproxy/port_check.h"
#include "config/exit_codes.h"
#include "proxy/closed_backends.h"
#include "reactor/fs/file.h"

namespace shoal::app {

Result<void> FirstStart::choose(const route::Routes& routes, const proxy::Inputs& inputs) {
  routed_ = wanted_backends(config_, {}, routes);
  inputs_ = inputs;
  good_ = last_good_lines(files_);
  const auto search = [this](const proxy::Lines& first) {
    if (!first.empty())
      return search_lines(config_, {.wanted = first, .good = good_, .routed = routed_, .inputs = inputs_});
    LinesChoice no_lines;
    no_lines.lines.emplace();
    return no_lines;
  };
  const LinesChoice choice = search(config_.proxy.lines);
  if (!choice.lines && !good_) return Error{config::kExitBadSettings, "proxy.lines: " + choice.fault};
  // Even if no lines pass, a HAProxy that is already running needs its sidecar.
  lines_ = choice.lines ? choice.for_template : good_.value_or(proxy::Lines());
  good_fault_ = choice.good_fault;
  // The fallback is checked now, because fall_back() is called from an event loop that has a Reaper of its own.
  if (choice.fault.empty() && good_ && good_ != lines_) {
    if (const LinesChoice second = search(*good_); second.lines) fallback_ = second.for_template;
  }
  may_fall_back_ = fallback_ || (choice.lines && choice.lines == good_);
  return {};
}

Result<void> FirstStart::write_template() {
  if (cookie_secret_.empty()) cookie_secret_ = CookieSecret(config_).text();
  proxy::ConfigOptions options = config_options(config_, inputs_);
  options.default_certificate = saved_default_certificate(files_);
  options.cookie_secret = cookie_secret_;
  proxy::Backends backends = wanted_backends(config_, lines_, {});
  backends.insert(routed_.begin(), routed_.end());
  Result<void> saved = save_side_files(options);
  if (!saved.ok()) return saved;
  return update_file(files_.config_template, proxy::config_template(options, lines_, backends), kPrivateFile);
}

bool FirstStart::fall_back() {
  if (!std::exchange(may_fall_back_, false)) return false;
  PortFaults ports = check_ports(config_, lines_, 0);
  if (!ports.of_proxy.empty()) return false;
  // The sidecar finds a fault of a port by itself, and also notices when it ends.
  if (fallback_ && ports.of_lines.empty()) failed_ = {proxy::lines_mark(lines_), std::string(kExitsWithLines)};
  proxy::Lines next = fallback_.value_or(lines_);
  while (!(ports = check_ports(config_, next, 0)).of_lines.empty()) {
    if (!ports.listener || !park_if_safe(config_, inputs_, *ports.listener, next)) break;
  }
  if (next == lines_) return false;
  lines_ = std::move(next);
  return write_template().ok();
}

void FirstStart::on_up() const {
  // On a full disk, haproxy.cfg may be older than the template.
  const Result<std::string> text = reactor::read_file(files_.config, kStateFileSizeMax);
  const bool has_served =
      text.ok() && text.value().find(proxy::lines_mark_line(config_.proxy.lines)) != std::string::npos;
  // If this fails, the sidecar finds the lines in HAProxy, saves them, and reports what is wrong with the disk.
  static_cast<void>(has_served ? save_lines(files_, config_.proxy.lines, std::nullopt)
                               : save_lines(files_, std::nullopt, failed_));
}

std::string FirstStart::port_fault() const { return check_ports(config_, lines_, 0).of_lines; }

}  // namespace shoal::app

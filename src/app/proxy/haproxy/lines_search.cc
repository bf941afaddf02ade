#include "app/proxy/haproxy/lines_search.h"

#include <utility>

#include "app/proxy/haproxy/port_check.h"
#include "app/proxy/haproxy/proxy_files.h"
#include "proxy/closed_backends.h"

namespace shoal::app {

void LinesSearch::start(Request request, Done done) {
  request_ = std::move(request);
  done_ = std::move(done);
  choice_ = {};
  choice_.for_template = request_.wanted;
  check(&LinesSearch::on_wanted_checked);
}

void LinesSearch::check(void (LinesSearch::*then)(const LinesFault&)) {
  proxy::Backends backends = wanted_backends(config_, choice_.for_template, {});
  backends.insert(request_.routed.begin(), request_.routed.end());
  check_.start(choice_.for_template, backends, request_.inputs, [this, then](LinesFault fault) {
    unbound_.reset();
    if (fault.text.empty() && request_.master && !choice_.for_template.empty()) {
      const PortFaults ports = check_ports(config_, choice_.for_template, *request_.master);
      fault.text = ports.of_lines;
      unbound_ = ports.listener;
      fault.may_pass = !fault.text.empty();
    }
    (this->*then)(fault);
  });
}

void LinesSearch::on_wanted_checked(const LinesFault& fault) {
  choice_.fault = fault.text.empty() ? request_.known_fault : fault.text;
  if (choice_.fault.empty()) return finish(request_.wanted);
  choice_.may_pass = fault.may_pass;
  if (!request_.good) return finish(std::nullopt);
  if (request_.good == request_.wanted) return on_good_checked(fault);
  choice_.for_template = *request_.good;
  check(&LinesSearch::on_good_checked);
}

void LinesSearch::on_good_checked(const LinesFault& fault) {
  if (fault.text.empty()) return finish(request_.good);
  // These lines have worked before, so the cause lies in their surroundings.
  choice_.may_pass = true;
  const std::string part =
      unbound_ ? std::string(kClosedAddress).append(to_text(unbound_->address).view()) : fault.backend;
  const bool may_close = !choice_.closed.contains(part) && (!request_.closable || request_.closable->contains(part));
  if (may_close && (unbound_ ? park_if_safe(config_, request_.inputs, *unbound_, choice_.for_template)
                             : proxy::close_backend(choice_.for_template, part))) {
    choice_.closed[part] = fault.text;
    return check(&LinesSearch::on_good_checked);
  }
  const auto first_fault = choice_.closed.find(part);
  choice_.good_fault = first_fault == choice_.closed.end() ? fault.text : first_fault->second;
  choice_.closed.clear();
  finish(std::nullopt);
}

void LinesSearch::finish(std::optional<proxy::Lines> lines) {
  choice_.lines = std::move(lines);
  std::exchange(done_, nullptr)(choice_);
}

LinesChoice search_lines(const config::Config& config, LinesSearch::Request request) {
  reactor::Loop loop;
  const reactor::Reaper reaper(loop);
  LinesSearch search(loop, config);
  LinesChoice out;
  search.start(std::move(request), [&](const LinesChoice& choice) {
    out = choice;
    loop.stop();
  });
  loop.run();
  return out;
}

}  // namespace shoal::app

#include "status/sidecar/sidecar_log.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::status::sidecar_log_test {
namespace {

std::string line_of(const sidecar::Event& event) {
  std::string out;
  const auto keep = [](void* context, std::string_view line) { static_cast<std::string*>(context)->append(line); };
  Log log(LogLevel::kInfo, LogFormat::kText, keep, &out, [] { return std::int64_t{0}; });
  log_event(log, event, "/run/haproxy.sock", "3.0");
  return out;
}

}  // namespace

TEST_CASE("the log says that a refusal needs a fix, unless an operator has caused it") {
  sidecar::Event event;
  CHECK(line_of(event).empty());
  event.kind = sidecar::EventKind::kTaskWaits;
  CHECK(line_of(event).ends_with("needs_a_fix=false\n"));
  event.kind = sidecar::EventKind::kTaskNeedsFix;
  CHECK(line_of(event).ends_with("needs_a_fix=true\n"));
  event.by_operator = true;
  CHECK(line_of(event).ends_with("needs_a_fix=false\n"));
}

}  // namespace shoal::status::sidecar_log_test

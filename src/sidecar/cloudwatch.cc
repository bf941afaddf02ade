#include "sidecar/cloudwatch.h"

#include <algorithm>
#include <cmath>

#include "base/json.h"

namespace shoal::sidecar {
namespace {

/// Formats a non-negative number with at most three decimals.
std::string decimal_text(double value) {
  const std::int64_t thousandths = std::llround(value * 1000);
  std::string text = std::to_string(thousandths / 1000) + "." + std::to_string(1000 + thousandths % 1000).substr(1);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text;
}

}  // namespace

std::string cloudwatch_line(std::string_view name_space, std::int64_t timestamp_ms, std::string_view backend,
                            const BackendTraffic& traffic) {
  std::string definitions;
  std::string values;
  const auto add = [&](std::string_view name, std::string_view unit, double value) {
    definitions.append(definitions.empty() ? "" : ",").append(R"({"Name":")").append(name);
    definitions.append(R"(","Unit":")").append(unit).append(R"("})");
    values.append(",\"").append(name).append("\":").append(decimal_text(value));
  };
  add("RequestCountPerTask", "Count", traffic.requests_per_task);
  add("RequestCount", "Count", static_cast<double>(traffic.requests));
  add("ErrorCount", "Count", static_cast<double>(traffic.errors));
  add("TaskCount", "Count", traffic.tasks);
  // Without a response there is no response time. A zero would lower the average over all proxies.
  if (traffic.responses > 0) {
    add("ResponseTime", "Milliseconds",
        static_cast<double>(traffic.response_ms) / static_cast<double>(traffic.responses));
  }
  std::string line = R"({"_aws":{"Timestamp":)" + std::to_string(timestamp_ms);
  line += R"(,"CloudWatchMetrics":[{"Namespace":)";
  append_json_text(line, name_space);
  line.append(R"(,"Dimensions":[["Backend"]],"Metrics":[)").append(definitions).append(R"(]}]},"Backend":)");
  append_json_text(line, backend);
  return line.append(values).append("}\n");
}

BackendTraffic part_of(const BackendTraffic& traffic, std::int64_t index, std::int64_t parts) {
  BackendTraffic part = traffic;
  part.requests = (traffic.requests + index) / parts;
  part.errors = (traffic.errors + index) / parts;
  part.requests_per_task /= static_cast<double>(parts);
  return part;
}

PublishSchedule::PublishSchedule(Duration interval, Instant now, std::int64_t wall_ms)
    : interval_ms_(to_ms(interval)),
      open_ms_(wall_ms - wall_ms % interval_ms_),
      opened_at_(now - std::chrono::milliseconds(wall_ms - open_ms_)) {}

Duration PublishSchedule::time_left(std::int64_t wall_ms) const {
  // If the wall clock jumps back a little, extend the current interval so that it is not reported twice. A large jump
  // ends the interval at once.
  const std::int64_t left = open_ms_ + interval_ms_ - wall_ms;
  return std::chrono::milliseconds(left < 0 || left > 2 * interval_ms_ ? 0 : left);
}

PublishSchedule::Intervals PublishSchedule::close(Instant now, std::int64_t wall_ms) {
  const std::chrono::milliseconds interval(interval_ms_);
  const PublishSchedule next(interval, now, wall_ms);
  const std::int64_t by_wall_clock = (next.open_ms_ - open_ms_) / interval_ms_;
  const std::int64_t passed = (next.opened_at_ - opened_at_ + interval / 2) / interval;
  const std::int64_t count = std::max<std::int64_t>(1, std::min(by_wall_clock, passed));
  *this = next;
  return {open_ms_ - count * interval_ms_, count};
}

}  // namespace shoal::sidecar

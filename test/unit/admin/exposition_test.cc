#include "admin/exposition.h"

#include <doctest/doctest.h>

namespace exposition_test {

using namespace shoal;
using namespace shoal::admin;

TEST_CASE("a value stands under its name, kind and help") {
  Exposition out;
  out.gauge("shoal_up", "Whether.");
  out.value(1);
  out.counter("shoal_bytes_total", "How many.");
  out.value({{"proto", "udp"}, {"dir", "in"}}, 12);
  out.gauge("shoal_age_seconds", "How long.");
  out.seconds({}, 1500ms);
  CHECK(out.text() ==
        "# HELP shoal_up Whether.\n# TYPE shoal_up gauge\nshoal_up 1\n"
        "# HELP shoal_bytes_total How many.\n# TYPE shoal_bytes_total counter\n"
        "shoal_bytes_total{proto=\"udp\",dir=\"in\"} 12\n"
        "# HELP shoal_age_seconds How long.\n# TYPE shoal_age_seconds gauge\nshoal_age_seconds 1.5\n");
}

TEST_CASE("a ratio is written as a decimal fraction") {
  Exposition out;
  out.gauge("x", "X.");
  for (const std::uint32_t part : {0U, 1U, 525U, 10000U}) out.ratio({}, part, 10000);
  CHECK(out.text().ends_with("\nx 0\nx 0.0001\nx 0.0525\nx 1\n"));
}

TEST_CASE("what comes from outside cannot end a label") {
  Exposition out;
  out.gauge("x", "X.");
  out.value({{"a", "q\"} 1\nb\\\xff"}}, 2);
  CHECK(out.text().substr(out.text().find("x{")) == "x{a=\"q\\\"} 1\\nb\\\\?\"} 2\n");
}

TEST_CASE("a histogram counts up to each limit, and all") {
  Histogram times;
  times.add(1ms);
  times.add(3ms);
  times.add(1h);
  Exposition out;
  out.histogram("t", "T.");
  out.value({{"socket", "s"}}, times);
  const auto has = [&out](std::string_view line) { return out.text().find(line) != std::string::npos; };
  CHECK(has("t_bucket{socket=\"s\",le=\"0.0005\"} 0\n"));
  CHECK(has("t_bucket{socket=\"s\",le=\"0.001\"} 1\n"));
  CHECK(has("t_bucket{socket=\"s\",le=\"0.005\"} 2\n"));
  CHECK(has("t_bucket{socket=\"s\",le=\"300\"} 2\n"));
  CHECK(has("t_bucket{socket=\"s\",le=\"+Inf\"} 3\n"));
  CHECK(has("t_sum{socket=\"s\"} 3600.004\n"));
  CHECK(has("t_count{socket=\"s\"} 3\n"));
}

}  // namespace exposition_test

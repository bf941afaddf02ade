#include "haproxy/runtime/stat_counters.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "base/rng.h"

namespace stat_counters_test {

using namespace shoal;
using namespace shoal::haproxy;

TEST_CASE("counters are found in any order, among other columns with quoted commas, in HTTP and TCP mode") {
  Rng rng(1);
  for (int round = 0; round < 500; ++round) {
    std::vector<std::string> names = {"svname",   "qcur",       "scur",     "stot",     "econ",     "eresp", "wretr",
                                      "wredis",   "sid",        "hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "rtime", "hrsp_4xx",
                                      "hrsp_5xx", "hrsp_other", "srv_abrt", "cli_abrt", "lbtot",    "bout",  "ttime"};
    names.resize(names.size() + rng.below(80), "other");
    rng.shuffle(std::span(names));
    const bool is_http = rng.one_in(2);
    std::map<std::string, std::uint64_t> value;
    std::string head = "# pxname,", line = "web,";
    for (const std::string& name : names) {
      const bool is_empty = !is_http && name.starts_with("hrsp");
      value[name] = is_empty ? 0 : rng.below(1'000'000);
      head += name + ",";
      line += name == "other" ? "\"a, \"\"b\"\"\"," : is_empty ? "," : std::to_string(value[name]) + ",";
    }
    const std::string reply = std::string(head).append("\n").append(line).append("\n\n");
    CountReader reader(reply);
    CountRow row;
    REQUIRE(reader.next(row));
    CHECK(row.server == std::to_string(value["svname"]));
    CHECK(row.id == value["sid"]);
    CHECK(row.is_http == is_http);
    CHECK(row.in_flight == value["qcur"] + value["scur"]);
    CHECK(row.response_ms == value[is_http ? "rtime" : "ttime"]);
    CHECK(row.totals.started == value["stot"]);
    CHECK(row.totals.answered == value["hrsp_2xx"] + value["hrsp_3xx"]);
    CHECK(row.totals.status_1xx == value["hrsp_1xx"]);
    CHECK(row.totals.status_4xx == value["hrsp_4xx"]);
    CHECK(row.totals.status_3xx == value["hrsp_3xx"]);
    CHECK(row.totals.status_5xx == value["hrsp_5xx"] + value["hrsp_other"]);
    CHECK(row.totals.refused == value["econ"]);
    CHECK(row.totals.broken == value["eresp"]);
    CHECK(row.totals.server_aborts == value["srv_abrt"]);
    CHECK(row.totals.client_aborts == value["cli_abrt"]);
    CHECK(row.totals.balanced == value["lbtot"]);
    CHECK(row.totals.bytes_out == value["bout"]);
    CHECK(row.totals.retries == value["wretr"]);
    CHECK(row.totals.redispatches == value["wredis"]);
    CHECK(!reader.next(row));
  }
}

}  // namespace stat_counters_test

#include "sidecar/policy/ledger.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "base/rng.h"

namespace ledger_test {

using namespace shoal;
using namespace shoal::sidecar;
using haproxy::Totals;

struct Ending {
  const char* name;
  // HAProxy 2.6, 3.0 or 3.2 increments these counters when a request ends this way.
  std::vector<std::uint64_t Totals::*> raises;
  // The request should be counted in this field. Null means that it counts as a success.
  std::uint32_t Tally::*counts_as;
};

TEST_CASE("Among good requests, each way to end counts once, however the readings fall") {
  const std::vector<Ending> endings = {
      {"early hints", {&Totals::status_1xx, &Totals::answered}, nullptr},
      {"a websocket times out", {&Totals::status_1xx, &Totals::server_aborts}, nullptr},
      {"404", {&Totals::status_4xx}, &Tally::status_4xx},
      {"500", {&Totals::status_5xx}, &Tally::errors},
      {"refused", {&Totals::refused}, &Tally::errors},
      {"timeout", {&Totals::broken}, &Tally::errors},
      {"reset", {&Totals::broken, &Totals::broken}, &Tally::errors},
      {"cut", {&Totals::answered, &Totals::broken, &Totals::server_aborts}, &Tally::errors},
      {"stall", {&Totals::answered, &Totals::server_aborts}, &Tally::errors},
      {"stall on 3.0", {&Totals::answered, &Totals::client_aborts}, &Tally::aborts},
      {"the client resets", {&Totals::client_aborts, &Totals::client_aborts}, &Tally::aborts},
      {"the connection is retried", {&Totals::retries}, &Tally::retries},
      {"the request is retried", {&Totals::retries, &Totals::retries}, &Tally::retries},
      {"redispatched", {&Totals::retries, &Totals::redispatches, &Totals::broken}, &Tally::retries},
  };
  Rng rng(1);
  for (const Ending& ending : endings) {
    INFO(std::string(ending.name));
    Ledger ledger;
    haproxy::CountRow row;
    row.is_http = true;
    Tally counted, expected;
    while (row.totals.started < 1000 || row.in_flight > 0) {
      if (rng.one_in(10)) counted += ledger.add(row);
      if (row.totals.started < 1000 && (row.in_flight == 0 || rng.one_in(2))) {
        ++row.totals.started, ++row.in_flight;
      } else if (--row.in_flight; rng.one_in(3)) {
        for (const auto counter : ending.raises) ++(row.totals.*counter);
        if (ending.counts_as != nullptr) ++(expected.*ending.counts_as);
      } else {
        ++row.totals.answered;
      }
    }
    counted += ledger.add(row);
    CHECK(counted.requests == 1000);
    for (const auto kind : kBadEndings) CHECK(counted.*kind == expected.*kind);
  }
}

TEST_CASE("No counters, however wrong, make more bad endings than requests") {
  Rng rng(2);
  Ledger ledger;
  haproxy::CountRow row;
  for (int i = 0; i < 20000; ++i) {
    Totals& all = row.totals;
    for (std::uint64_t* const counter : {&all.started, &all.answered, &all.status_1xx, &all.status_4xx, &all.status_5xx,
                                         &all.refused, &all.broken, &all.retries, &all.redispatches, &all.server_aborts,
                                         &all.client_aborts, &all.bytes_out, &row.in_flight, &row.queued}) {
      *counter = rng.one_in(100) ? rng.next() >> rng.below(64) : *counter + rng.below(4);
    }
    row.is_http = !rng.one_in(4);
    row.response_ms = static_cast<std::uint32_t>(rng.next());
    const LedgerEntry entry = ledger.add(row);
    REQUIRE(std::uint64_t{entry.errors} + entry.retries + entry.aborts + entry.status_4xx <= entry.requests);
  }
}

TEST_CASE("The time of the latest responses is recovered from HAProxy's average of 512") {
  for (const int earlier : {0, 100, 505, 5000}) {
    Ledger ledger;
    haproxy::CountRow row;
    row.is_http = true;
    std::uint64_t sum = 0;
    const auto mean_of = [&](int requests, std::uint64_t ms) {
      for (int i = 0; i < requests; ++i) {
        sum += ms - (row.totals.answered < 512 ? 0 : (sum + 511) / 512);
        const std::uint64_t samples = std::min<std::uint64_t>(row.totals.started = ++row.totals.answered, 512);
        row.response_ms = static_cast<std::uint32_t>((sum + samples - 1) / samples);
      }
      return static_cast<double>(ledger.add(row).mean_ms);
    };
    mean_of(earlier, 20);
    CHECK(mean_of(10, 1000) == doctest::Approx(1000).epsilon(0.06));
    CHECK(mean_of(100, 20) == doctest::Approx(20).epsilon(0.4));
  }
}

TEST_CASE("TCP connections without a byte from the server are aborts, except a few among good ones") {
  Ledger ledger;
  haproxy::CountRow row;
  const auto aborts_of = [&](std::uint64_t connections, std::uint64_t bytes) {
    row.totals.started += connections;
    row.totals.bytes_out += bytes;
    return ledger.add(row).aborts;
  };
  CHECK(aborts_of(2, 0) == 2);
  CHECK(aborts_of(5, 100) == 0);
  CHECK(aborts_of(8, 0) == 0);
  CHECK(aborts_of(5, 0) == 5);
}

}  // namespace ledger_test

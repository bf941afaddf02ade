#include "sidecar/table/server_retry.h"

#include <doctest/doctest.h>

#include "parts.h"

namespace server_retry_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Fixture {
  [[nodiscard]] Duration wait() const { return retry.not_before() - now; }

  Instant now = Instant{} + 1h;
  Rng rng{1};
  RetryPolicy policy{rng, 250ms, 1s, 30s};
  ServerRetry retry;
};

TEST_CASE_FIXTURE(Fixture, "A step waits only when it repeats one that changed nothing") {
  retry.on_step(now, Step::kTakeOut, 1, policy);
  CHECK(!retry.must_wait(now));
  CHECK(retry.is_taken_out_by(1));
  CHECK(!retry.is_taken_out_by(2));
  retry.on_step(now, Step::kTakeOut, 2, policy);
  CHECK(retry.must_wait(now + 100ms));
  CHECK(!retry.must_wait(now + 1s));
  retry.on_progress();
  retry.on_step(now, Step::kTakeOut, 3, policy);
  CHECK(!retry.must_wait(now));
}

TEST_CASE_FIXTURE(Fixture, "Refusals in a row wait longer each time, up to the limit, and a new connection ends that") {
  Duration last{};
  for (std::uint64_t batch = 1; batch <= 12; ++batch) {
    retry.on_step(now, Step::kAdd, batch, policy);
    REQUIRE(retry.begin_refusal(batch));
    CHECK(retry.refuse(now, haproxy::Outcome::kRefused, "no", policy) == (batch == 1));
    if (batch <= 5) CHECK(wait() > last);
    last = wait();
  }
  CHECK(last > 20s);
  CHECK(last < 40s);
  retry.on_reconnect();
  CHECK(!retry.is_refused());
  CHECK(!retry.must_wait(now));
}

TEST_CASE_FIXTURE(Fixture, "The backoff after refusals ends when a step is accepted and has changed the server") {
  for (std::uint64_t batch = 1; batch <= 8; ++batch) {
    retry.on_step(now, Step::kTakeOut, batch, policy);
    REQUIRE(retry.begin_refusal(batch));
    retry.refuse(now, haproxy::Outcome::kRefused, "no", policy);
  }
  SUBCASE("A step that was refused in part keeps the backoff") {
    retry.on_progress();
    CHECK(retry.must_wait(now + 10s));
  }
  SUBCASE("An accepted step lets the next one follow at once") {
    retry.on_step(now, Step::kTakeOut, 9, policy);
    CHECK(retry.must_wait(now + 10s));
    retry.on_progress();
    CHECK(!retry.must_wait(now));
  }
}

TEST_CASE_FIXTURE(Fixture, "Of the refusals in one batch only the first counts") {
  CHECK(retry.begin_refusal(7));
  CHECK(!retry.begin_refusal(7));
  CHECK(retry.begin_refusal(8));
}

TEST_CASE_FIXTURE(Fixture, "A step that may bring a server in is in doubt until its row has been seen") {
  retry.on_step(now, Step::kDelete, 1, policy);
  CHECK(!retry.is_in_doubt());
  retry.on_step(now, Step::kAdd, 2, policy);
  retry.on_reconnect();
  CHECK(retry.is_in_doubt());
  CHECK(retry.on_observed());
  CHECK(!retry.on_observed());
}

TEST_CASE_FIXTURE(Fixture, "Another id is another try, not a repetition") {
  retry.on_step(now, Step::kAdd, 1, policy);
  const std::uint32_t first = retry.id().value();
  retry.on_id_taken(false);
  retry.on_step(now, Step::kAdd, 2, policy);
  CHECK(retry.id().value() != first);
  CHECK(!retry.must_wait(now));
}

}  // namespace server_retry_test

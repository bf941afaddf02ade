#include "announce/sidecar_history.h"

#include <doctest/doctest.h>

namespace shoal::announce::sidecar_history_test {
namespace {

Endpoint at(std::uint8_t host, std::uint16_t port = 7946) { return {IpAddress::v4(10, 0, 0, host), port}; }

/// Returns a history in which the task has announced itself to sidecar "a" on host 1, which responded with {11, 101}.
/// The first number is the watch id, which identifies one uninterrupted period of monitoring HAProxy. It changes when
/// the sidecar restarts or misses a reload. The second number is a hash of the monitored HAProxy processes.
SidecarHistory with_one(std::size_t capacity = 4) {
  SidecarHistory history(capacity);
  history.on_announced_to("a", at(1));
  history.on_answer(at(1), {11, 101});
  return history;
}

}  // namespace

TEST_CASE("a sidecar that was told of the task is lost from its end until it returns") {
  SidecarHistory history = with_one();
  history.on_member("never told", at(2), false);
  history.on_answer(at(2), {12, 102});
  CHECK_FALSE(history.has_lost());
  CHECK(history.covers(at(1).addr));
  CHECK_FALSE(history.covers(at(2).addr));
  history.on_member("a", {}, false);
  CHECK(history.has_lost());
  CHECK_FALSE(history.covers(at(1).addr));
  SUBCASE("under its name") { history.on_member("a", at(1), true); }
  SUBCASE("under another, whatever becomes of the first") {
    history.on_member("b", at(1), true);
    history.on_member("a", {}, false);
  }
  SUBCASE("at another port, beside the same HAProxy") {
    history.on_announced_to("b", at(1, 7947));
    history.on_answer(at(1, 7947), {12, 101});
  }
  CHECK_FALSE(history.has_lost());
  CHECK(history.covers(at(1).addr));
}

TEST_CASE("a sidecar elsewhere, or of another HAProxy, is no successor") {
  SidecarHistory history = with_one();
  history.on_member("a", at(2), true);
  history.on_announced_to("a", at(2));
  history.on_answer(at(2), {12, 101});
  history.on_announced_to("b", at(1, 7947));
  history.on_answer(at(1, 7947), {13, 103});
  CHECK(history.has_lost());
  CHECK(history.covers(at(2).addr));
  CHECK_FALSE(history.covers(at(1).addr));
}

TEST_CASE("a new watch of another process leaves doubt until it is old") {
  SidecarHistory history = with_one();
  history.on_answer(at(1), {11, 102});  // HAProxy has reloaded, and the sidecar saw the reload.
  CHECK_FALSE(history.is_unsure());
  history.on_answer(at(1), {12, 0});  // The sidecar has restarted and is not yet connected to HAProxy.
  CHECK(history.is_unsure());
  history.on_answer(at(1), {12, 102});
  CHECK_FALSE(history.is_unsure());
  history.on_answer(at(1), {13, 103});
  history.on_answer(at(1), {13, 104});
  CHECK(history.is_unsure());
  CHECK_FALSE(history.covers(at(1).addr));
  history.on_answer(at(1), {0, 104});
  CHECK_FALSE(history.is_unsure());
}

TEST_CASE("a full history forgets its oldest lost sidecar, and no live one") {
  SidecarHistory history = with_one(2);
  history.on_announced_to("b", at(2));
  history.on_announced_to("c", at(3));
  CHECK_FALSE(history.covers(at(3).addr));
  history.on_member("a", {}, false);
  history.on_announced_to("c", at(3));
  CHECK(history.covers(at(2).addr));
  CHECK(history.covers(at(3).addr));
  CHECK_FALSE(history.has_lost());
}

}  // namespace shoal::announce::sidecar_history_test

#include "sidecar/stop.h"

#include <doctest/doctest.h>

#include <initializer_list>
#include <vector>

namespace shoal::sidecar::stop_test {
namespace {

using Act = Stop::Act;
using Event = Stop::Event;

std::vector<Act> acts(std::initializer_list<Event> events) {
  Stop stop;
  std::vector<Act> out;
  for (const Event event : events) out.push_back(stop.happen(event));
  return out;
}

TEST_CASE("A sidecar that is asked to stop serves until HAProxy has gone, then leaves, then ends") {
  CHECK(acts({Event::kAlone, Event::kAsked, Event::kAlone, Event::kAlone, Event::kLeft}) ==
        std::vector<Act>{Act::kNothing, Act::kServeOn, Act::kLeave, Act::kNothing, Act::kEnd});
}

TEST_CASE("Whoever asks again is in a hurry: it leaves at once, then ends at once") {
  CHECK(acts({Event::kAsked, Event::kAskedAtOnce, Event::kAskedAtOnce, Event::kAskedAtOnce}) ==
        std::vector<Act>{Act::kServeOn, Act::kLeave, Act::kEnd, Act::kNothing});
}

TEST_CASE("Each part of the stop has its time") {
  CHECK(acts({Event::kAsked, Event::kTimeIsUp, Event::kTimeIsUp, Event::kLeft}) ==
        std::vector<Act>{Act::kServeOn, Act::kLeave, Act::kEnd, Act::kNothing});
}

}  // namespace
}  // namespace shoal::sidecar::stop_test

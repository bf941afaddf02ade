// A loop that runs until something is so.
#pragma once

#include <functional>

#include "reactor/loop.h"

namespace shoal::reactor {

/// The deadline of whatever is expected to happen. Only a test that fails waits so long, however busy the machine is.
inline constexpr Duration kTestTimeout = 20s;

class TestLoop {
 public:
  TestLoop() {
    loop.at_end_of_turn([this] {
      if (done_ && done_()) loop.stop();
    });
  }

  /// False when `limit` passed first.
  [[nodiscard]] bool run_until(std::function<bool()> done, Duration limit = kTestTimeout) {
    bool late = false;
    Timer timer(loop, [&] {
      late = true;
      loop.stop();
    });
    loop.refresh();
    timer.at(loop.now() + limit);
    done_ = std::move(done);
    loop.run();
    done_ = nullptr;
    return !late;
  }
  void run_for(Duration duration) {
    (void)run_until([] { return false; }, duration);
  }

  Loop loop;

 private:
  std::function<bool()> done_;
};

}  // namespace shoal::reactor

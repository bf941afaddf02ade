#include "etcd/notices.h"

#include <vector>

#include "doctest/doctest.h"
#include "support/etcd_store.h"

namespace shoal::etcd::notices_test {

using News = SidecarNotices::News;
constexpr std::int64_t kLease = 77;

struct Exchange {
  void pass(Duration time) {
    for (const Instant end = now + time; now < end; now += 50ms) {
      store.pass(now);
      task.on_deadline(now);
      sidecar.on_deadline(now);
      task_calls.run(now);
      sidecar_calls.run(now);
      sidecar.on_answers(now, [this](std::string_view, News one) { news.push_back(one); });
    }
  }
  /// Returns true if nothing is polled any more, once the task knows that it has served well.
  [[nodiscard]] bool becomes_idle(std::int64_t lease = kLease) {
    sidecar.tell(now, "a", {lease, Flag::kInRotation});
    pass(LeaseFlags::kTtl);
    static_cast<void>(task.take_news(now));
    sidecar.tell(now, "a", {lease, Flag::kServedWell});
    pass(LeaseFlags::kTtl);
    return task.take_news(now).has_served_well && task.next_deadline() == kNever && sidecar.next_deadline() == kNever;
  }

  Instant now = Instant{} + 1h;
  test::EtcdStore store;
  test::EtcdCalls task_calls{store};
  test::EtcdCalls sidecar_calls{store};
  KeyNotices task{task_calls, Rng(1)};
  SidecarNotices sidecar{sidecar_calls, 10, Rng(2)};
  std::vector<News> news;
};

TEST_CASE_FIXTURE(Exchange, "a sidecar follows a failure of any length, and can tell the task that it is shared") {
  task.follow(now, kLease, true);
  sidecar.on_withdrawn(now, "a", kLease);
  pass(5min);
  CHECK(news == std::vector{News::kFailing});
  CHECK(!task.take_news(now).is_failure_shared);
  sidecar.tell_shared_failure(now, "a");
  pass(2s);
  CHECK(task.take_news(now).is_failure_shared);
  task.follow(now, kLease + 1, false);
  pass(10s);
  CHECK(news == std::vector{News::kFailing, News::kNotFailing});
  CHECK(becomes_idle(kLease + 1));
}

TEST_CASE_FIXTURE(Exchange, "a task that stops does not fail") {
  task.follow(now, kLease, false);
  sidecar.on_withdrawn(now, "a", kLease);
  pass(10s);
  CHECK(news.empty());
  CHECK(becomes_idle());
}

TEST_CASE_FIXTURE(Exchange, "each `shoal ready` ends one ejection") {
  task.follow(now, kLease, false);
  for (int command = 0; command < 2; ++command) {
    sidecar.on_ejected(now, "a", kLease);
    task.readmit(now);
    pass(4s);
  }
  pass(10s);
  CHECK(news == std::vector{News::kReadmit, News::kReadmit});
  CHECK(becomes_idle());
}

TEST_CASE_FIXTURE(Exchange, "a task that has long been without requests still learns what the sidecars say") {
  task.follow(now, kLease, false);
  pass(1h);
  CHECK(!task.take_news(now).is_refused);
  for (int scan = 0; scan < 5; ++scan) {
    sidecar.tell(now, "a", {kLease, Flag::kRefused});
    pass(2s);
  }
  CHECK(task.take_news(now).is_refused);
  pass(10min);
  CHECK(becomes_idle());
}

}  // namespace shoal::etcd::notices_test

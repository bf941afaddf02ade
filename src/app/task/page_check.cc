#include "app/task/page_check.h"

#include <utility>

#include "app/worker/check_command.h"

namespace shoal::app {
namespace {

using PageAnswer = task::PageTrial::Answer;
using PageSide = task::PageTrial::Side;

}  // namespace

PageCheck::PageCheck(const TaskParts& task, std::size_t service)
    : task_(task),
      service_(service),
      probe_(task.loop, {}, [this](WorkerProbe::Result result, int status) { on_probe(result, status); }) {}

void PageCheck::begin(const config::Config& old) {
  end();
  const config::Service& own = task_.config.task.services[service_];
  if (own.speaks_http2()) return;
  requests_ = route::sample_requests(old.task.services[service_].declaration(), own.declaration());
  if (requests_) trial_.begin(task_.loop.now(), task_.config.worker.probation);
}

void PageCheck::on_new_worker_ready(bool does_old_run) { trial_.on_new_worker_ready(task_.loop.now(), does_old_run); }

void PageCheck::end() {
  if (std::exchange(asked_, PageSide::kNone) != PageSide::kNone) probe_.end();
  trial_ = {};
}

void PageCheck::poll() {
  const Instant now = task_.loop.now();
  if (asked_ != PageSide::kNone && now >= trial_.answer_deadline()) {
    probe_.end();
    on_answer(PageAnswer::kNotYet, "no answer");
  }
  const PageSide side = trial_.take_question(now);
  if (side == PageSide::kNone || !requests_) return;
  asked_ = side;
  const route::SampleRequest& request = side == PageSide::kOld ? requests_->of_old : requests_->of_new;
  probe_.set_request(request.path, request.host, request.headers);
  (side == PageSide::kOld ? task_.workers.checks() : task_.workers.new_checks()).aim(probe_, {}, service_);
  probe_.get();
}

void PageCheck::on_probe(WorkerProbe::Result result, int status) {
  if (result == WorkerProbe::Result::kNotTried) return on_answer(PageAnswer::kUnknown, {});
  if (result != WorkerProbe::Result::kAnswered) return on_answer(PageAnswer::kFailed, "no answer");
  const PageAnswer error = status == 503 ? PageAnswer::kNotYet : PageAnswer::kFailed;
  on_answer(status < 500 ? PageAnswer::kServed : error, "the status " + std::to_string(status));
}

void PageCheck::on_answer(PageAnswer answer, const std::string& how) {
  if (std::exchange(asked_, PageSide::kNone) == PageSide::kNew && requests_) {
    failure_ = "gives " + how + " to GET " + requests_->of_new.path + " for " + requests_->of_new.host +
               ", which the old worker has served";
  }
  trial_.on_answer(task_.loop.now(), answer);
}

}  // namespace shoal::app

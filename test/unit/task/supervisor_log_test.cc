#include "task/supervisor_log.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "support/tapped_log.h"
#include "support/texts.h"

namespace shoal::task::supervisor_log_test {
namespace {

using Kind = Note::Kind;

std::string logged(Kind kind, std::int32_t number, const NoteContext& context = {}) {
  test::TappedLog captured;
  log_note(captured.log, {kind, 2s, number}, context);
  return captured.take();
}

TEST_CASE("every note is one line with its time") {
  for (int kind = 0; kind <= static_cast<int>(Kind::kUnexpected); ++kind) {
    const std::string text = logged(static_cast<Kind>(kind), 1);
    CAPTURE(text);
    CHECK(std::count(text.begin(), text.end(), '\n') == 1);
    CHECK(test::contains(text, "_ms=2000"));
  }
}

TEST_CASE("a worker's exit is a warning only if it failed and no stop was requested") {
  CHECK(logged(Kind::kWorkerExited, 3) == "warn: worker exited status=3 elapsed_ms=2000\n");
  CHECK(logged(Kind::kWorkerExited, 0).starts_with("info: "));
  NoteContext context;
  context.stopping = true;
  CHECK(logged(Kind::kWorkerExited, 3, context).starts_with("info: "));
}

TEST_CASE("a server that left early adds a warning before the note") {
  NoteContext context;
  context.server_left_early = true;
  CHECK(logged(Kind::kDrained, 0, context) == logged(Kind::kEndedInDrain, 0) + logged(Kind::kDrained, 0));
}

TEST_CASE("the context chooses the words for a leave and for a failed renewal") {
  NoteContext context;
  context.left_alone = true;
  context.taken_by_others = 4;
  CHECK(logged(Kind::kLeft, 0).starts_with("info: left the cluster"));
  CHECK(logged(Kind::kLeft, 0, context).starts_with("info: there was no cluster to leave"));
  CHECK(test::contains(logged(Kind::kNewNotReady, 2), "was not ready within"));
  CHECK(test::contains(logged(Kind::kNewNotReady, 2, context), "generation=2 tries=4"));
}

}  // namespace

}  // namespace shoal::task::supervisor_log_test

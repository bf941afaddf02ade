#include "keeper/note_log.h"

#include <doctest/doctest.h>

#include <string>

#include "support/captured_log.h"
#include "support/texts.h"

namespace shoal::keeper::note_log_test {
namespace {

using test::contains;
using Kind = Note::Kind;

constexpr NoteContext kContext = {.socket = "/run/s", .connect_failure = "", .proxy_pid = 10, .answering_pid = 11};

std::string line_of(Kind kind, const NoteContext& context = kContext) {
  test::CapturedLog captured;
  log_note(captured.log, {kind, 5ms, 3}, context);
  return captured.take();
}

TEST_CASE("An exit is logged as an error unless shoal is stopping") {
  NoteContext stopping = kContext;
  stopping.is_stopping = true;
  for (const Kind kind : {Kind::kProxyExited, Kind::kSidecarExited}) {
    CHECK(contains(line_of(kind), R"("status":3,"up_ms":5)"));
    CHECK(contains(line_of(kind), R"("level":"error")"));
    CHECK(contains(line_of(kind, stopping), R"("level":"info")"));
  }
}

TEST_CASE("A socket that cannot be opened is not blamed on HAProxy's configuration") {
  NoteContext denied = kContext;
  denied.connect_failure = "Permission denied";
  CHECK(contains(line_of(Kind::kProxyNotAnswering), "`stats socket`"));
  CHECK(contains(line_of(Kind::kProxyNotAnswering, denied), R"("socket":"/run/s","reason":"Permission denied")"));
}

TEST_CASE("A line names the worker that answers, or the master that shoal holds") {
  CHECK(contains(line_of(Kind::kProxyUp), R"("pid":11)"));
  CHECK(contains(line_of(Kind::kProxyAdopted), R"("pid":10)"));
}

}  // namespace
}  // namespace shoal::keeper::note_log_test

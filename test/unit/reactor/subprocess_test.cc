#include "reactor/process/subprocess.h"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "allocations.h"
#include "test_directory.h"
#include "test_loop.h"

namespace shoal::reactor::subprocess_test {
namespace {

using Capture = Subprocess::Capture;

SpawnOptions program(const std::vector<std::string>& argv) {
  SpawnOptions command;
  command.argv = argv;
  command.env = {"PATH=/usr/bin:/bin"};
  return command;
}

SpawnOptions shell(const std::string& script) { return program({"sh", "-c", script}); }

struct Bench {
  explicit Bench(const Subprocess::Options& options = {}) : process(t.loop, options) {}

  Subprocess::Done record() {
    return [this](const ProcessResult& result) { results.push_back(result); };
  }
  ProcessResult wait() {
    results.clear();  // The result must arrive from the event loop, so discard any that was delivered during start().
    REQUIRE(t.run_until([this] { return !results.empty(); }));
    return results.back();
  }
  ProcessResult run(const SpawnOptions& command, Duration timeout = kTestTimeout) {
    process.start(command, timeout, record());
    return wait();
  }

  TestLoop t;
  Reaper reaper{t.loop};
  Subprocess process;
  std::vector<ProcessResult> results;
};

/// A Witness is a pipe that a script and its children inherit as descriptor 3. The pipe closes when all of these
/// processes have exited.
struct Witness {
  explicit Witness(TestLoop& loop) : t(loop), pipe(loop.loop, [this] { read(); }), write_end(pipe.open()) {}

  SpawnOptions script(const std::string& lines) {
    SpawnOptions command = shell(lines);
    command.pass_fds = {write_end->get()};
    return command;
  }
  void read() {
    std::array<std::uint8_t, 64> buffer{};
    text += as_text(Bytes(buffer.data(), pipe.read(buffer)));
  }
  bool hears_something() {
    return t.run_until([this] { return !text.empty(); });
  }
  bool sees_all_exit() {
    write_end->reset();
    return t.run_until([this] { return !pipe.is_open(); });
  }

  TestLoop& t;
  PipeReader pipe;
  Result<OwnedFd> write_end;
  std::string text;
};

TEST_CASE("A subprocess reports its status and both outputs, and each run starts afresh") {
  Bench b;
  const ProcessResult failed = b.run(shell("echo out; echo err >&2; exit 3"));
  CHECK(failed.status == 3);
  CHECK(failed.output == "out\nerr\n");
  CHECK(!failed.succeeded());
  CHECK(b.run(shell("kill -TERM $$")).status == 128 + SIGTERM);
  const ProcessResult passed = b.run(shell("true"));
  CHECK(passed.succeeded());
  CHECK(passed.output.empty());
}

TEST_CASE("Of more output than a pipe holds, a subprocess keeps the head or the tail") {
  const SpawnOptions command = shell("printf first; head -c 300000 /dev/zero; printf fin; printf al");
  CHECK(Bench({.capture = Capture::kHead, .output_bytes_max = 5}).run(command).output == "first");
  CHECK(Bench({.capture = Capture::kTail, .output_bytes_max = 5}).run(command).output == "final");
}

TEST_CASE("A subprocess that captures nothing leaves the output where the caller wants it") {
  Bench b({.capture = Capture::kNone});
  Witness witness(b.t);
  SpawnOptions command = shell("echo out");
  command.stdout_fd = witness.write_end->get();
  CHECK(b.run(command).output.empty());
  CHECK(witness.sees_all_exit());
  CHECK(witness.text == "out\n");
}

TEST_CASE("At its timeout a subprocess is killed with its group") {
  Bench b;
  Witness witness(b.t);
  const ProcessResult result = b.run(witness.script("sleep 60 & wait"), 200ms);
  CHECK(result.timed_out);
  CHECK(result.status == 128 + SIGKILL);
  CHECK(witness.sees_all_exit());
}

TEST_CASE("The children of a subprocess outlive it, and do not delay its result") {
  Bench b;
  Witness witness(b.t);
  const TestDirectory directory;
  const std::string mark = directory / "mark";
  CHECK(b.run(witness.script("touch " + mark + "; (while [ -e " + mark + " ]; do sleep 0.02; done; echo alive >&3) &"))
            .succeeded());
  b.process.stop();
  REQUIRE(::unlink(mark.c_str()) == 0);
  CHECK(witness.sees_all_exit());
  CHECK(witness.text == "alive\n");
}

TEST_CASE("On request the children of a subprocess end with it") {
  Bench b({.kills_group_at_exit = true});
  Witness witness(b.t);
  CHECK(b.run(witness.script("sleep 60 &")).succeeded());
  CHECK(witness.sees_all_exit());
}

TEST_CASE("Stopping a subprocess kills its group and returns its output, and no result comes") {
  Bench b;
  Witness witness(b.t);
  REQUIRE(b.process.try_start(witness.script("echo so far; sleep 60 & echo >&3; wait"), b.record()).ok());
  REQUIRE(witness.hears_something());
  CHECK(b.process.stop() == "so far\n");
  CHECK(!b.process.is_running());
  CHECK(b.process.has_child());
  CHECK(b.t.run_until([&] { return !b.process.has_child(); }));
  CHECK(witness.sees_all_exit());
  CHECK(b.results.empty());
}

TEST_CASE("The exit of a stopped subprocess is not taken for that of the next") {
  Bench b;
  b.process.start(shell("sleep 60"), kTestTimeout, b.record());
  b.process.stop();
  CHECK(b.run(program({"/no/such/program"})).status == 127);
  b.process.start(shell("sleep 60"), kTestTimeout, b.record());
  b.process.stop();
  CHECK(b.run(shell("exit 4")).status == 4);
}

TEST_CASE("The callback of a subprocess may start the next run, and destroying the object kills that") {
  Bench b;
  Witness witness(b.t);
  auto process = std::make_unique<Subprocess>(b.t.loop);
  process->start(shell("true"), kTestTimeout, [&](const ProcessResult& /*result*/) {
    process->start(witness.script("echo >&3; sleep 60"), 60s, b.record());
  });
  REQUIRE(witness.hears_something());
  process.reset();
  CHECK(witness.sees_all_exit());
  CHECK(b.results.empty());
}

TEST_CASE("A subprocess that cannot start for lack of descriptors has failed, but is not missing") {
  Bench b;
  CHECK(b.run(program({"/no/such/program"})).is_missing());
  rlimit usual{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &usual) == 0);
  const rlimit none{0, usual.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
  const Result<void> tried = b.process.try_start(program({"/bin/true"}), b.record());
  b.process.start(program({"/bin/true"}), kTestTimeout, b.record());
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &usual) == 0);
  REQUIRE(!tried.ok());
  CHECK(is_resource_error(tried.error()));
  const ProcessResult result = b.wait();
  CHECK(result.status != 0);
  CHECK(!result.is_missing());
}

TEST_CASE("An idle subprocess allocates nothing") {
  Loop loop;
  const std::size_t before = allocations();
  Subprocess process(loop);
  process.stop();
  CHECK(allocations() == before);
}

TEST_CASE("A subprocess can be run to its end, with variables that replace inherited ones") {
  SpawnOptions command = program({"/usr/bin/env"});
  command.env = {"A=old", "AB=kept"};
  set_variables(command.env, std::vector<std::string>{"A=new", "C=x=y"});
  CHECK(run_to_end(command, kTestTimeout).output == "AB=kept\nA=new\nC=x=y\n");
}

}  // namespace
}  // namespace shoal::reactor::subprocess_test

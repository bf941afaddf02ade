#include "task/worker_env.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace shoal::task::worker_env_test {
namespace {

WorkerSurroundings surroundings() {
  WorkerSurroundings out;
  out.addr = IpAddress::v4(10, 0, 3, 7);
  out.services = {{"", "", 41233}};
  return out;
}

bool has(const std::vector<std::string>& environment, std::string_view entry) {
  return std::find(environment.begin(), environment.end(), entry) != environment.end();
}

std::ptrdiff_t count(const std::vector<std::string>& environment, std::string_view key) {
  return std::count_if(environment.begin(), environment.end(), [&](const std::string& entry) {
    return entry.compare(0, key.size() + 1, std::string(key) + "=") == 0;
  });
}

}  // namespace

TEST_CASE("the worker learns its socket in our words and in systemd's") {
  WorkerSurroundings around = surroundings();
  around.notify_socket = "@shoal/notify";
  const auto environment = worker_environment(around);
  CHECK(has(environment, "SHOAL_PORT=41233"));
  CHECK(has(environment, "SHOAL_ADDR=10.0.3.7"));
  CHECK(has(environment, "SHOAL_LISTENER_FD=3"));
  CHECK(has(environment, "LISTEN_FDS=1"));
  CHECK(has(environment, "LISTEN_FDNAMES=shoal"));
  CHECK(has(environment, "NOTIFY_SOCKET=@shoal/notify"));
  CHECK(count(worker_environment(surroundings()), "NOTIFY_SOCKET") == 0);
}

TEST_CASE("a worker with several services finds each by its name, and the first as ever") {
  WorkerSurroundings around = surroundings();
  around.services = {{"http-api", "HTTP_API", 80}, {"grpc", "GRPC", 90}};
  const auto environment = worker_environment(around);
  for (const char* entry :
       {"SHOAL_PORT=80", "SHOAL_LISTENER_FD=3", "LISTEN_FDS=2", "LISTEN_FDNAMES=http-api:grpc",
        "SHOAL_PORT_HTTP_API=80", "SHOAL_PORT_GRPC=90", "SHOAL_LISTENER_FD_HTTP_API=3", "SHOAL_LISTENER_FD_GRPC=4"}) {
    CAPTURE(std::string(entry));
    CHECK(has(environment, entry));
  }
  around.socket_is_passed = false;
  const auto binding = worker_environment(around);
  CHECK(has(binding, "PORT=80"));
  CHECK(has(binding, "SHOAL_PORT_GRPC=90"));
  CHECK(count(binding, "SHOAL_LISTENER_FD_GRPC") == 0);
}

TEST_CASE("a worker that binds for itself learns its port and of no descriptor") {
  WorkerSurroundings around = surroundings();
  around.notify_socket = "@shoal/notify";
  around.socket_is_passed = false;
  const auto environment = worker_environment(around);
  CHECK(has(environment, "SHOAL_PORT=41233"));
  CHECK(has(environment, "SHOAL_ADDR=10.0.3.7"));
  CHECK(has(environment, "NOTIFY_SOCKET=@shoal/notify"));
  for (const char* gone : {"SHOAL_LISTENER_FD", "LISTEN_FDS", "LISTEN_FDNAMES", "LISTEN_PID"}) {
    CHECK(count(environment, gone) == 0);
  }
}

TEST_CASE("nothing of shoal's own goes on to the worker, everything else does") {
  const std::vector<const char*> parent = {"PATH=/bin",
                                           "SHOAL_GOSSIP_KEY=secret",
                                           "SHOAL_PORT=tcp://172.17.0.2:80",
                                           "SHOAL_=",
                                           "LISTEN_PID=1",
                                           "LISTEN_FDS=2",
                                           "NOTIFY_SOCKET=/run/systemd/notify",
                                           "WATCHDOG_USEC=1",
                                           "LISTEN_PIDFDID=4711",
                                           "FDSTORE=8",
                                           "JOURNAL_STREAM=8:99",
                                           "SYSTEMD_EXEC_PID=1",
                                           "no equals sign",
                                           "EMPTY=",
                                           "SHOALS=1",
                                           "LISTEN_FDNAMES=a:b",
                                           "MY_SHOAL_X=1"};
  WorkerSurroundings around = surroundings();
  around.parent_environment = parent;
  const auto environment = worker_environment(around);
  for (const char* kept :
       {"PATH=/bin", "EMPTY=", "SHOALS=1", "MY_SHOAL_X=1", "JOURNAL_STREAM=8:99", "SYSTEMD_EXEC_PID=1"}) {
    CHECK(has(environment, kept));
  }
  for (const char* gone :
       {"SHOAL_GOSSIP_KEY", "SHOAL_", "NOTIFY_SOCKET", "WATCHDOG_USEC", "LISTEN_PID", "LISTEN_PIDFDID", "FDSTORE"}) {
    CHECK(count(environment, gone) == 0);
  }
  for (const char* once : {"SHOAL_PORT", "LISTEN_FDS", "LISTEN_FDNAMES"}) CHECK(count(environment, once) == 1);
  CHECK_FALSE(has(environment, "no equals sign"));
  around.output_is_read = true;  // It goes to shoal, and not to the journal.
  CHECK(count(worker_environment(around), "JOURNAL_STREAM") == 0);
}

TEST_CASE("PORT is for a worker that binds for itself, and somebody else's stays") {
  WorkerSurroundings around = surroundings();
  CHECK(count(worker_environment(around), "PORT") == 0);
  around.socket_is_passed = false;
  CHECK(has(worker_environment(around), "PORT=41233"));
  const std::vector<const char*> parent = {"PORT=8080", "PORTAL=1"};
  around.parent_environment = parent;
  CHECK(has(worker_environment(around), "PORT=8080"));
  CHECK(count(worker_environment(around), "PORT") == 1);
}

TEST_CASE("worker.env and worker.dir replace what is inherited or offered") {
  WorkerSurroundings around = surroundings();
  const std::vector<const char*> parent = {"PWD=/"};
  around.parent_environment = parent;
  around.offered_port = 40001;
  CHECK(has(worker_environment(around), "PORT=40001"));
  around.directory = "/srv/v2";
  around.own_variables = {"PORT=3000"};
  const std::vector<std::string> got = worker_environment(around);
  CHECK((has(got, "PORT=3000") && has(got, "PWD=/srv/v2")));
  CHECK(count(got, "PORT") + count(got, "PWD") == 2);
}

}  // namespace shoal::task::worker_env_test

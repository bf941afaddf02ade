#include "reactor/process/process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/check.h"
#include "reactor/bare_fork.h"
#include "reactor/descriptor_limit.h"
#include "reactor/fd.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/output.h"
#include "reactor/process/process_info.h"
#include "reactor/socket_address.h"

namespace shoal::reactor {

namespace {

constexpr int kFirstPassed = 3;
constexpr char kListenPid[] = "LISTEN_PID=";

// Everything that the child needs between fork and exec, made ready before: there only async-signal-safe calls are
// allowed, and no memory may be taken.
struct Plan {
  const char* path;
  const char* directory;  // Null: the child stays in ours.
  char* const* argv;
  char* const* envp;
  char* pid_text;       // Room for the child's pid behind "LISTEN_PID="; null when not wanted.
  const int* pass_fds;  // All of them above those that they become.
  int passed;           // How many.
  int stdout_fd;
  int stderr_fd;
  int error_fd;
  int fd_end;  // Above every descriptor that is open.
  int blocked_signal;
  bool without_stdin;
  bool own_group;
  bool own_session;
  bool die_with_parent;
  bool has_private_files;
  bool drops_unread_output;
  pid_t parent;
};

// Not std::to_string: that takes memory.
void write_decimal(char* out, pid_t value) {
  char digits[16];
  int size = 0;
  do {
    digits[size++] = static_cast<char>('0' + value % 10);
    value /= 10;
  } while (value > 0);
  while (size > 0) *out++ = digits[--size];
  *out = '\0';
}

void default_signal_handlers() {
  struct sigaction action {};
  action.sa_handler = SIG_DFL;
  for (int signal = 1; signal <= 64; ++signal) ::sigaction(signal, &action, nullptr);  // Some refuse; rightly.
}

// In the child. Comes back only with an errno: nothing has been executed then.
int become(const Plan& plan) {
  if (plan.has_private_files) ::umask(S_IRWXG | S_IRWXO);
  if (plan.own_session) {
    if (::setsid() < 0) return errno;  // A group of its own, too.
  } else if (plan.own_group && ::setpgid(0, 0) != 0) {
    return errno;
  }
  if (plan.die_with_parent) {
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) return errno;
    // The parent may have died before the line above: then nobody will tell us.
    if (::getppid() != plan.parent) return ESRCH;
  }
  if (plan.pid_text != nullptr) write_decimal(plan.pid_text, ::getpid());
  if (const int null = plan.without_stdin ? ::open("/dev/null", O_RDONLY) : -1; null >= 0) ::dup2(null, STDIN_FILENO);
  // Before the listeners, which may take the number of one of them.
  if (plan.stdout_fd >= 0 && ::dup2(plan.stdout_fd, STDOUT_FILENO) < 0) return errno;
  if (plan.stderr_fd >= 0 && ::dup2(plan.stderr_fd, STDERR_FILENO) < 0) return errno;
  if (plan.drops_unread_output) {
    stop_waiting_for_reader(STDOUT_FILENO);
    stop_waiting_for_reader(STDERR_FILENO);
  }
  for (int i = 0; i < plan.passed; ++i) {
    if (::dup2(plan.pass_fds[i], kFirstPassed + i) < 0) return errno;  // Without close-on-exec.
  }
  close_all_but(kFirstPassed + plan.passed, plan.error_fd, plan.fd_end);
  default_signal_handlers();
  // The reader may also be gone. HAProxy ignores this signal itself, but only after it has printed its first lines.
  if (plan.drops_unread_output) ::signal(SIGPIPE, SIG_IGN);
  sigset_t blocked;
  sigemptyset(&blocked);
  if (plan.blocked_signal != 0) sigaddset(&blocked, plan.blocked_signal);
  ::sigprocmask(SIG_SETMASK, &blocked, nullptr);
  restore_descriptor_limit();
  if (plan.directory != nullptr && ::chdir(plan.directory) != 0) return errno;
  ::execve(plan.path, plan.argv, plan.envp);
  return errno;
}

// As execvp does it, but before the fork. Gives what to execute; a name that is nowhere is given back as ENOENT, one
// that is there but not executable as EACCES.
Result<std::string> find_program(const SpawnOptions& options) {
  const std::string& name = options.program.empty() ? options.argv[0] : options.program;
  const auto from_directory = [&options](const std::string& path) {
    return options.directory.empty() || path.starts_with('/') ? path : options.directory + "/" + path;
  };
  if (name.find('/') != std::string::npos) return from_directory(name);
  std::string search = "/usr/local/bin:/usr/bin:/bin";
  for (const std::string& variable : options.env) {
    if (variable.compare(0, 5, "PATH=") == 0) search = variable.substr(5);
  }
  bool seen = false;
  const StallCheck stalls;
  for (std::size_t begin = 0; !name.empty() && begin <= search.size();) {
    const std::size_t end = std::min(search.find(':', begin), search.size());
    std::string path = from_directory(end == begin ? "." : search.substr(begin, end - begin));
    path += "/" + name;
    if (is_program(path)) return path;
    if (stalls.has_met_one()) return Error{kStalled, search};  // One further on may be another program.
    seen = seen || owner_of(path).has_value();
    begin = end + 1;
  }
  return Error{seen ? EACCES : ENOENT, search};
}

Error exec_error(int code, const std::string& program) {
  std::string doing = "cannot execute ";
  doing += program.empty() ? "an empty name" : program;
  Error error = system_error(code, std::move(doing));
  if (code == ENOENT) error.message += "; check that it is in the image and in PATH, and that its interpreter exists";
  if (code == ENOENT && program.find(' ') != std::string::npos)
    error.message += "; no shell splits this name, so write each argument as a word of its own";
  if (code == EACCES) error.message += "; it needs the x bit, on a file system that is not mounted noexec";
  if (code == kStalled) error.message += "; the file system of a directory in PATH does not answer";
  if (code == ENOEXEC) error.message += "; it is not a program for this machine, or a script without #!";
  return error;
}

std::vector<char*> pointers_to(std::vector<std::string>& strings) {
  std::vector<char*> out;
  for (std::string& s : strings) out.push_back(s.data());
  out.push_back(nullptr);
  return out;
}

// The errno that the child sent, or 0 when the pipe closed by the exec. A program on a remote file system may hang in
// the exec. It then counts as started, and a failure comes as its exit status.
int read_outcome(int fd, bool is_remote) {
  constexpr int kRemoteExecMostMs = 100;
  if (pollfd outcome{fd, POLLIN, 0}; is_remote && ::poll(&outcome, 1, kRemoteExecMostMs) == 0) return 0;
  int code = 0;
  for (;;) {
    const ssize_t size = ::read(fd, &code, sizeof code);
    if (size < 0 && errno == EINTR) continue;
    return size == sizeof code ? code : 0;
  }
}

}  // namespace

bool is_program(const std::string& path) {
  return guarded_value(path, false, [&path] {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) && ::access(path.c_str(), X_OK) == 0;
  });
}

Result<std::string> resolve_directory(const std::string& path) {
  const int code =
      guarded_value(path, int{kStalled}, [&path] { return ::access((path + "/.").c_str(), X_OK) == 0 ? 0 : errno; });
  if (code != 0) return system_error(code, "cannot enter " + path);
  return real_path(path);
}

Result<pid_t> spawn(const SpawnOptions& options) {
  SHOAL_ASSERT(!options.argv.empty());
  const Result<std::string> program = find_program(options);
  if (!program.ok()) return exec_error(program.error().code, options.argv[0]);

  const bool passes = !options.pass_fds.empty();
  std::vector<std::string> args = options.argv;
  std::vector<std::string> env;
  for (const std::string& variable : options.env) {
    if (!passes || variable.compare(0, sizeof kListenPid - 1, kListenPid) != 0) env.push_back(variable);
  }
  if (passes) env.push_back(kListenPid + std::string(16, '\0'));
  const std::vector<char*> argv = pointers_to(args);
  const std::vector<char*> envp = pointers_to(env);

  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return system_error(errno, "cannot start " + args[0]);
  const OwnedFd read_end(ends[0]);
  OwnedFd low_end(ends[1]);
  // Away from those that the child overwrites.
  const int above_passed = kFirstPassed + static_cast<int>(options.pass_fds.size());
  OwnedFd write_end(::fcntl(low_end.get(), F_DUPFD_CLOEXEC, above_passed));
  low_end.reset();
  if (!write_end.open()) return system_error(errno, "cannot start " + args[0]);
  std::vector<OwnedFd> passed;
  std::vector<int> pass_fds;
  for (const int fd : options.pass_fds) {
    passed.emplace_back(::fcntl(fd, F_DUPFD_CLOEXEC, above_passed));
    if (!passed.back().open()) return system_error(errno, "cannot pass a socket to " + args[0]);
    pass_fds.push_back(passed.back().get());
  }

  const Plan plan{.path = program.value().c_str(),
                  .directory = options.directory.empty() ? nullptr : options.directory.c_str(),
                  .argv = argv.data(),
                  .envp = envp.data(),
                  .pid_text = passes ? env.back().data() + sizeof kListenPid - 1 : nullptr,
                  .pass_fds = pass_fds.data(),
                  .passed = static_cast<int>(pass_fds.size()),
                  .stdout_fd = options.stdout_fd,
                  .stderr_fd = options.stderr_fd,
                  .error_fd = write_end.get(),
                  .fd_end = end_of_open_fds(),
                  .blocked_signal = options.blocked_signal,
                  .without_stdin = options.without_stdin,
                  .own_group = options.own_group,
                  .own_session = options.own_session,
                  .die_with_parent = options.die_with_parent,
                  .has_private_files = options.has_private_files,
                  .drops_unread_output = options.drops_unread_output,
                  .parent = ::getpid()};
  // Blocked over the fork: none of our handlers may run in the child.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, &before);
  const pid_t pid = ::fork();
  if (pid == 0) {
    const int code = become(plan);
    (void)!::write(plan.error_fd, &code, sizeof code);
    ::_exit(code == ENOENT ? 127 : 126);
  }
  const int fork_code = errno;
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
  if (pid < 0) {
    Error error = system_error(fork_code, "cannot start " + args[0]);
    if (fork_code == EAGAIN) error.message += "; too many processes: raise `ulimit -u` or the container's pids limit";
    return error;
  }
  write_end.reset();
  const bool is_remote = may_stall(program.value()) || (plan.directory != nullptr && may_stall(options.directory));
  if (const int code = read_outcome(read_end.get(), is_remote); code != 0) {
    while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
    }
    return exec_error(code, args[0]);
  }
  return pid;
}

int exec_exit_code(const Error& error) { return error.code == ENOENT || error.code == ENOTDIR ? 127 : 126; }

bool is_resource_error(const Error& error) {
  return error.code == EMFILE || error.code == ENFILE || error.code == EAGAIN || error.code == ENOMEM ||
         error.code == kStalled;
}

Result<void> signal_process(pid_t pid, int signal) {
  SHOAL_ASSERT(pid > 0);
  if (::kill(pid, signal) != 0) return system_error(errno, "cannot signal process " + std::to_string(pid));
  return {};
}

Result<void> signal_group(pid_t group, int signal) {
  SHOAL_ASSERT(group > 1);  // -1 would be everybody.
  if (::kill(-group, signal) != 0) return system_error(errno, "cannot signal process group " + std::to_string(group));
  return {};
}

Result<void> become_subreaper() {
  if (::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) return system_error(errno, "cannot become a subreaper");
  return {};
}

bool end_all_children(Duration most) {
  constexpr Duration kRound = 5ms;  // A killed process is gone in less; its own children are ours only then.
  for (Duration waited{}; waited <= most; waited += kRound) {
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, nullptr, WNOHANG)) > 0) {
    }
    if (ended < 0 && errno == ECHILD) return true;
    for (const pid_t child : children_of(::getpid())) ::kill(child, SIGKILL);
    ::poll(nullptr, 0, static_cast<int>(to_ms(kRound)));
  }
  return false;
}

}  // namespace shoal::reactor

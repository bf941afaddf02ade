#include "reactor/process/process_info.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <tuple>

#include "reactor/fd.h"
#include "reactor/fields.h"

namespace shoal::reactor {
namespace {

pid_t separate_group = 0;  // Like the children themselves, this belongs to the whole process.

constexpr std::size_t kReadMost = 1024 * 1024;
constexpr char kOwnProgram[] = "/proc/self/exe";

std::string path_of(pid_t pid, const char* file) { return "/proc/" + std::to_string(pid) + "/" + file; }

struct Relation {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t group = 0;
};

Relation relation_of(pid_t pid) {
  // "PID (NAME) STATE PPID PGRP ...": the name may hold anything, brackets and spaces too.
  const std::string stat = text_of(pid, "stat");
  const std::size_t name_end = stat.rfind(')');
  Relation out;
  if (name_end == std::string::npos) return out;
  std::string_view rest = std::string_view(stat).substr(name_end + 1);
  skip_fields(rest, 1);
  const bool has_parent = read_number(take_word(rest), out.parent);
  if (read_number(take_word(rest), out.group) && has_parent) out.pid = pid;
  return out;
}

/// By what any user may read. A wrapper script can have its program's name; its argv[0] is the interpreter.
bool same_command(pid_t one, pid_t other) {
  const std::string name = text_of(one, "comm");
  if (name.empty() || name != text_of(other, "comm")) return false;
  const std::string first = text_of(one, "cmdline");
  const std::string second = text_of(other, "cmdline");
  if (first.empty() || second.empty()) return true;  // In the middle of an exec.
  return first.substr(0, first.find('\0')) == second.substr(0, second.find('\0'));
}

std::uint64_t resident_bytes_of(pid_t pid) {
  const std::string pages = text_of(pid, "statm");  // "size resident shared ...", in pages.
  std::string_view fields = pages;
  skip_fields(fields, 1);
  std::uint64_t resident = 0;
  return read_number(take_word(fields), resident) ? resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)) : 0;
}

}  // namespace

std::string text_of(pid_t pid, const char* file) {
  std::string out;
  const OwnedFd fd(::open(path_of(pid, file).c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.open()) return out;
  char part[4096];
  while (out.size() < kReadMost) {
    const ssize_t size = ::read(fd.get(), part, sizeof part);
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) break;
    out.append(part, static_cast<std::size_t>(size));
  }
  return out;
}

bool each_number_in(const std::string& directory, const std::function<void(int)>& f) {
  DIR* entries = ::opendir(directory.c_str());
  if (entries == nullptr) return false;
  while (const dirent* entry = ::readdir(entries)) {
    const std::string_view name(entry->d_name);
    int number = 0;
    const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
    if (error == std::errc{} && end == name.data() + name.size()) f(number);
  }
  ::closedir(entries);
  return true;
}

pid_t parent_of(pid_t pid) { return relation_of(pid).parent; }

pid_t group_of(pid_t pid) { return relation_of(pid).group; }

std::vector<pid_t> children_of(pid_t pid) {
  std::vector<pid_t> out;
  each_number_in("/proc", [&](int child) {
    if (parent_of(child) == pid) out.push_back(child);
  });
  return out;
}

void set_separate_group(pid_t group) { separate_group = group; }

bool is_separate_group(pid_t group) { return group > 0 && group == separate_group; }

std::vector<pid_t> family_of(pid_t leader, std::string_view mark) {
  std::vector<Relation> others;
  std::vector<pid_t> family;
  const pid_t self = ::getpid();
  each_number_in("/proc", [&](int pid) {
    const Relation r = relation_of(pid);
    if (r.pid == 0 || r.pid == self || is_separate_group(r.group)) return;
    const bool is_orphan = r.parent == self && r.group != leader && (mark.empty() || was_given_variable(pid, mark));
    if (r.pid == leader || r.group == leader || is_orphan) {
      family.push_back(r.pid);
    } else {
      others.push_back(r);
    }
  });
  // Whoever was added brings its children; the list grows while it is read.
  for (std::size_t i = 0; i < family.size(); ++i) {
    const auto rest =
        std::partition(others.begin(), others.end(), [&](const Relation& r) { return r.parent != family[i]; });
    for (auto child = rest; child != others.end(); ++child) family.push_back(child->pid);
    others.erase(rest, others.end());
  }
  return family;
}

bool is_in_family(pid_t pid, pid_t leader, std::string_view mark) {
  constexpr int kAncestorsMost = 100;
  const pid_t self = ::getpid();
  pid_t at = pid;
  for (int i = 0; i < kAncestorsMost && at > 0 && at != self; ++i) {
    const Relation r = relation_of(at);
    if (r.pid == 0 || is_separate_group(r.group)) return false;
    if (r.pid == leader || r.group == leader) return true;
    if (r.parent == self) return mark.empty() || was_given_variable(at, mark);
    at = r.parent;
  }
  return false;
}

std::optional<uid_t> user_of(pid_t pid) {
  struct stat info {};
  if (::stat(path_of(pid, "").c_str(), &info) != 0) return std::nullopt;  // The folder: the files may be root's.
  return info.st_uid;
}

bool same_program(pid_t one, pid_t other) {
  struct stat first {};
  struct stat second {};
  if (::stat(path_of(one, "exe").c_str(), &first) != 0 || ::stat(path_of(other, "exe").c_str(), &second) != 0) {
    return (errno == EACCES || errno == ENOENT) && same_command(one, other);
  }
  return first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

bool was_given_variable(pid_t pid, std::string_view variable) {
  const std::string all = text_of(pid, "environ");
  for (std::size_t begin = 0; begin < all.size();) {
    const std::size_t end = std::min(all.find('\0', begin), all.size());
    if (std::string_view(all).substr(begin, end - begin) == variable) return true;
    begin = end + 1;
  }
  return false;
}

bool would_miss_signal(pid_t pid, int signal) {
  const std::string status = text_of(pid, "status");
  const auto read_mask = [&](std::string_view key, std::uint64_t& mask) {
    const std::size_t at = status.find(key);
    if (at == std::string::npos) return false;
    std::string_view rest = std::string_view(status).substr(at + key.size());
    return read_number(take_word(rest), mask, 16);
  };
  std::uint64_t caught = 0;
  std::uint64_t blocked = 0;
  if (!read_mask("\nSigCgt:", caught) || !read_mask("\nSigBlk:", blocked)) return false;
  return (caught & ~blocked & std::uint64_t{1} << (signal - 1)) == 0;
}

Duration processor_time_of(pid_t pid) {
  const std::string stat = text_of(pid, "stat");
  std::string_view rest = std::string_view(stat).substr(stat.rfind(')') + 1);
  skip_fields(rest, 11);  // The next four are utime, stime, cutime and cstime.
  std::int64_t sum = 0;
  for (int i = 0; i < 4; ++i) {
    if (std::int64_t ticks = 0; read_number(take_word(rest), ticks)) sum += ticks;
  }
  return Duration(1s) / ::sysconf(_SC_CLK_TCK) * sum;
}

ProcessFootprint footprint_of(pid_t pid) {
  ProcessFootprint out;
  const std::string stat = text_of(pid, "stat");
  std::string_view rest = std::string_view(stat).substr(stat.rfind(')') + 1);
  skip_fields(rest, 19);
  if (read_number(take_word(rest), out.start_ticks)) out.resident_bytes = resident_bytes_of(pid);
  return out;
}

OwnUsage own_usage() {
  OwnUsage out;
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    const auto of = [](const timeval& t) {
      return std::chrono::seconds(t.tv_sec) + std::chrono::microseconds(t.tv_usec);
    };
    out.processor = of(usage.ru_utime) + of(usage.ru_stime);
  }
  out.resident_bytes = resident_bytes_of(::getpid());
  return out;
}

// A file that was replaced or removed by an update is still there under /proc/self/exe; without /proc there is only the
// name that we were executed by.
const char* own_program() {
  if (::access(kOwnProgram, X_OK) == 0) return kOwnProgram;
  const auto* name = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));  // NOLINT: the kernel gives a number.
  return name == nullptr ? kOwnProgram : name;
}

void in_directory_of(pid_t pid, const std::function<void()>& f) {
  const OwnedFd ours(::open(".", O_PATH | O_CLOEXEC));
  const bool has_moved = ours.open() && ::chdir(("/proc/" + std::to_string(pid) + "/cwd").c_str()) == 0;
  f();
  if (has_moved) std::ignore = ::fchdir(ours.get());
}

void set_process_name(const char* name) { ::prctl(PR_SET_NAME, name); }

void make_undumpable() { ::prctl(PR_SET_DUMPABLE, 0UL); }

}  // namespace shoal::reactor

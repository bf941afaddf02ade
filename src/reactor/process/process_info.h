// What /proc says about other processes. Every question may find the process gone, or /proc not mounted or not
// readable: the answer is then the empty one. Called rarely, at starts and signals.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace shoal::reactor {

/// Calls `f` with each entry of the directory whose name is a number: processes in /proc, descriptors in /proc/PID/fd.
/// False when it cannot be read.
bool each_number_in(const std::string& directory, const std::function<void(int)>& f);

/// The whole of /proc/PID/`file`, cut after a megabyte.
[[nodiscard]] std::string text_of(pid_t pid, const char* file);
/// 0 when unknown, or when the parent is outside our pid namespace.
[[nodiscard]] pid_t parent_of(pid_t pid);
/// Its process group; 0 when unknown.
[[nodiscard]] pid_t group_of(pid_t pid);
[[nodiscard]] std::vector<pid_t> children_of(pid_t pid);
/// `leader`, its process group, all that these have started, whatever group or session it has gone to, and orphans of
/// theirs, which are our children by now: all of these where `mark` is empty, else those that were given this
/// "NAME=VALUE". Reads a file for each process of the machine (of the container).
[[nodiscard]] std::vector<pid_t> family_of(pid_t leader, std::string_view mark);
/// Whether `pid` is one of them. Reads a file for each of its ancestors alone.
[[nodiscard]] bool is_in_family(pid_t pid, pid_t leader, std::string_view mark);
/// Declares that our children in this process group belong to no worker, so that neither these two functions nor
/// left_behind_by() take them for a worker's orphans. There is one such group at a time, and 0 means none.
void set_separate_group(pid_t group);
[[nodiscard]] bool is_separate_group(pid_t group);
/// Whose process it is; nothing when it is gone.
[[nodiscard]] std::optional<uid_t> user_of(pid_t pid);
/// Both run the same executable file. Where /proc hides that (another user's process, and no CAP_SYS_PTRACE; one that
/// has exited and is not reaped yet), whether they have the same command name.
[[nodiscard]] bool same_program(pid_t one, pid_t other);
/// It was executed with this "NAME=VALUE" in its environment. False in the middle of an exec.
[[nodiscard]] bool was_given_variable(pid_t pid, std::string_view variable);
/// It has no handler for the signal, or blocks it. False when /proc does not say.
[[nodiscard]] bool would_miss_signal(pid_t pid, int signal);
/// Calls `f` in the working directory of `pid`, or in ours if /proc hides that directory.
void in_directory_of(pid_t pid, const std::function<void()>& f);

/// Returns the processor time of the process, and of the children that it has waited for.
[[nodiscard]] Duration processor_time_of(pid_t pid);

struct ProcessFootprint {
  std::uint64_t start_ticks = 0;     // This is when the process started, in clock ticks since the boot.
  std::uint64_t resident_bytes = 0;  // This is zero if the process has exited.
};
[[nodiscard]] ProcessFootprint footprint_of(pid_t pid);

struct OwnUsage {
  Duration processor{};  // Of this process alone, in user mode and in the kernel.
  std::uint64_t resident_bytes = 0;
};
[[nodiscard]] OwnUsage own_usage();

/// This very program again, whatever became of its file: a path for SpawnOptions::program.
[[nodiscard]] const char* own_program();
/// What ps and top show, at most 15 bytes.
void set_process_name(const char* name);
/// Hides this process's environment, memory and descriptors from all processes without CAP_SYS_PTRACE, and turns off
/// its core dumps. A forked child stays hidden until it executes a program. The command line remains public.
void make_undumpable();

}  // namespace shoal::reactor

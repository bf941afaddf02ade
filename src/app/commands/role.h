// `shoal task`, `shoal proxy` and `shoal sidecar` run a role. `shoal -c FILE` runs the one that the settings name.
#pragma once

#include <array>
#include <string_view>

#include "app/command_context.h"
#include "app/role_start.h"
#include "cli/command.h"

namespace shoal::app::role_command {

inline constexpr std::string_view kTaskHelp =
    "Usage: shoal task [flags] -- WORKER ARGS...\n"
    "       shoal task [flags] --worker WORKER ARGS...\n"
    "       shoal task [flags] --attach [ADDRESS:]PORT\n\n"
    "Starts a worker, gives it a listening socket, and announces it to the sidecars of the cluster.\n"
    "{addr}, {port} and {fd} in its arguments are replaced by their values; {{ is a brace.\n"
    "With --attach it announces a server that something else starts, and never signals it.\n\n";

inline constexpr std::string_view kProxyHelp =
    "Usage: shoal proxy [flags] [--print | --replace]\n\n"
    "Runs HAProxy with a configuration of its own, and a sidecar. It serves the routes that tasks claim\n"
    "(shoal task --route), with certificates from a directory or by ACME.\n"
    "--print prints that configuration, and starts nothing.\n"
    "--replace takes over from the proxy that runs with the same proxy.dir, while HAProxy keeps serving.\n\n";

inline constexpr std::string_view kSidecarHelp =
    "Usage: shoal sidecar [flags] [-- HAPROXY ARGS...]\n\n"
    "Joins the cluster and keeps the servers of up to 8 HAProxies in sync through their runtime sockets. With a\n"
    "command after -- it starts that HAProxy too, restarts it when it crashes, stops it gracefully, and\n"
    "reloads it on SIGHUP.\n\n";

struct Options {
  bool prints_config = false;
  bool replaces = false;
};

// Only a proxy can use these flags, but the role may not be known until the settings have been read.
inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::prints_config>("--print"),
    cli::switch_flag<&Options::replaces>("--replace"),
};

inline int run(const Options& options, CommandContext& context) {
  return options.prints_config ? print_proxy_config(context.load_settings()) : run_role(context, options.replaces);
}

inline constexpr cli::Command kTask{
    .name = "task",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal task [flags] -- WORKER ARGS...  Run a server and add it to HAProxy.\n"
        "  shoal task [flags] --attach PORT      Add a server that something else runs.\n",
    .help = kTaskHelp,
    .completion = {.summary = "run a worker and announce it",
                   .operands = cli::Completion::Offer::kWorker,
                   .omitted_flags = "--print --replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kProxy{
    .name = "proxy",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal proxy [flags]                   Run HAProxy for the tasks' routes, with HTTPS and no haproxy.cfg.\n",
    .help = kProxyHelp,
    .completion = {.summary = "run HAProxy for the routes of tasks", .omitted_flags = "--replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kSidecar{
    .name = "sidecar",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal sidecar [flags]                 Keep HAProxy's servers in sync; runs beside HAProxy.\n"
        "  shoal sidecar [flags] -- HAPROXY ...  The same, and run HAProxy, too.\n",
    .help = kSidecarHelp,
    .completion = {.summary = "keep HAProxy's servers in sync",
                   .operands = cli::Completion::Offer::kHaproxy,
                   .omitted_flags = "--print --replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kFromSettings{
    .name = "",
    .scope = cli::Scope::kRole,
    .overview = "  shoal -c FILE [flags]                 Run the role that the file names.\n",
    .flags = kFlags,
    .run = runs<run>,
};

}  // namespace shoal::app::role_command
